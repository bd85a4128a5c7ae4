use super::*;
use crate::wire::order_report::TotalTable;

fn members(count: usize) -> Vec<Total> {
    (0..count).map(|me| Total::new(true, me, count, 0)).collect()
}

fn lacks(total: &Total) -> Vec<(Rank, u64, Awaited)> {
    total.held().into_iter().map(|held| (held.sender, held.index, held.waits_for)).collect()
}

/// Delivers all that is ready; returns each message's sender and index, and whether it is within the promise.
fn marks(total: &mut Total) -> Vec<(Rank, u64, bool)> {
    let ordered = std::iter::from_fn(|| total.poll_deliver());
    ordered.map(|ordered| (ordered.sender, ordered.index, ordered.uniform.unwrap())).collect()
}

/// Makes the members in `going` promise, which freezes them, and returns their table.
fn promise(all: &mut [Total], going: &[Rank]) -> TotalTable {
    let reports: Vec<_> = going.iter().map(|&rank| (rank, all[rank].report())).collect();
    decide(true, &reports.iter().map(|(rank, report)| (*rank, report)).collect::<Vec<_>>())
}

/// Makes the members in `going` ready, and installs.
fn install(all: &mut [Total], going: &[Rank], table: &TotalTable) {
    for &rank in going {
        all[rank].adopt(table);
        all[rank].finish();
    }
}

#[test]
fn delivery_waits_until_all_members_acknowledge_message_and_priority() {
    let mut all = members(3);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    tell(&mut all, 1, 0);
    tell(&mut all, 2, 0);
    tell(&mut all, 0, 1);
    assert_eq!(lacks(&all[0]), [(0, 1, Awaited::Acknowledgement(1))]);
    assert_eq!(lacks(&all[1]), [(0, 1, Awaited::Acknowledgement(2))]);
    tell(&mut all, 1, 0);
    assert_eq!((lacks(&all[0]), delivered(&mut all[0])), (vec![(0, 1, Awaited::Acknowledgement(2))], vec![]));
    tell(&mut all, 0, 2);
    tell(&mut all, 2, 0);
    assert_eq!(marks(&mut all[0]), [(0, 1, true)]);
    assert_eq!(delivered(&mut all[1]), []);
    tell(&mut all, 2, 1);
    assert_eq!(delivered(&mut all[1]), [(0, 1)]);
    assert_eq!(lacks(&all[2]), [(0, 1, Awaited::Acknowledgement(1))]);
}

#[test]
fn a_single_member_delivers_at_once() {
    let mut all = members(1);
    let first = message(&mut all[0]);
    all[0].accept(first);
    assert_eq!(marks(&mut all[0]), [(0, 1, true)]);
}

#[test]
fn no_acknowledgement_is_given_after_a_promise() {
    let mut all = members(3);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    tell(&mut all, 1, 0);
    tell(&mut all, 2, 0);
    all[1].report();
    for (from, to) in [(0, 1), (0, 2), (1, 0), (2, 0), (1, 2)] {
        tell(&mut all, from, to);
    }
    assert_eq!(lacks(&all[0]), [(0, 1, Awaited::Acknowledgement(1))]);
    assert_eq!(delivered(&mut all[2]), []);
    // Member 1 still takes the final priority, and reports it.
    assert_eq!(all[1].report().of[0].finals.len(), 1);
}

#[test]
fn a_message_delivered_by_one_member_keeps_its_position_at_all() {
    let mut all = members(3);
    let (m0, m1) = (message(&mut all[0]), message(&mut all[1]));
    all.iter_mut().for_each(|total| total.accept(m1.clone()));
    [0, 1].into_iter().for_each(|rank| all[rank].accept(m0.clone()));
    // Member 1 decides about m1. Member 2, which does not know m0, delivers m1 and vanishes.
    for (from, to) in [(0, 1), (2, 1), (1, 0), (1, 2), (0, 2), (1, 2)] {
        tell(&mut all, from, to);
    }
    assert_eq!(marks(&mut all[2]), [(1, 1, true)]);
    let table = promise(&mut all, &[0, 1]);
    install(&mut all, &[0, 1], &table);
    for rank in [0, 1] {
        assert_eq!(marks(&mut all[rank]), [(1, 1, false), (0, 1, false)]);
    }
}

#[test]
fn a_member_that_is_cut_off_marks_what_the_others_have_not_acknowledged() {
    let mut all = members(3);
    let first = message(&mut all[0]);
    all[0].accept(first);
    let table = promise(&mut all, &[0]);
    install(&mut all, &[0], &table);
    assert_eq!(marks(&mut all[0]), [(0, 1, false)]);
}

#[test]
fn a_message_that_a_participant_has_delivered_is_unmarked_at_all_participants() {
    let mut all = members(3);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    for (from, to) in [(1, 0), (2, 0), (0, 1), (0, 2), (1, 0), (2, 0)] {
        tell(&mut all, from, to);
    }
    assert_eq!((marks(&mut all[0]), marks(&mut all[1])), (vec![(0, 1, true)], vec![]));
    let table = promise(&mut all, &[0, 1]);
    install(&mut all, &[0, 1], &table);
    assert_eq!(marks(&mut all[1]), [(0, 1, true)]);
}

/// Returns three members that hold an undecided message of member 0 and one of member 1.
fn undecided() -> Vec<Total> {
    let mut all = members(3);
    let both = [message(&mut all[0]), message(&mut all[1])];
    all.iter_mut().for_each(|total| both.iter().for_each(|message| total.accept(message.clone())));
    all
}

#[test]
fn a_member_that_misses_an_install_of_the_whole_view_keeps_its_sequence() {
    let mut all = undecided();
    let whole = promise(&mut all, &[0, 1, 2]);
    all[1].adopt(&whole);
    install(&mut all, &[0, 2], &whole);
    assert_eq!(marks(&mut all[0]), [(0, 1, true), (1, 1, true)]);
    let alone = promise(&mut all, &[1]);
    install(&mut all, &[1], &alone);
    assert_eq!(marks(&mut all[1]), [(0, 1, false), (1, 1, false)]);
}

#[test]
fn a_cut_of_the_whole_view_replaces_the_decisions_of_failed_attempts() {
    let mut all = undecided();
    // Only member 0 gets ready for the first attempt. Then member 1 tries alone, and puts its own message first.
    all[2].counters.see_agreed(1000);
    let first = promise(&mut all, &[0, 1, 2]);
    all[0].adopt(&first);
    let second = promise(&mut all, &[1]);
    all[1].adopt(&second);
    let whole = promise(&mut all, &[0, 1, 2]);
    all[1].adopt(&whole);
    install(&mut all, &[0, 2], &whole);
    assert_eq!(marks(&mut all[0]), [(0, 1, true), (1, 1, true)]);
    let alone = promise(&mut all, &[1]);
    install(&mut all, &[1], &alone);
    assert_eq!(marks(&mut all[1]), [(0, 1, false), (1, 1, false)]);
}

#[test]
fn undecided_messages_of_an_absent_sender_come_last() {
    let mut all = members(4);
    // Member 0 decides about its first message, and only member 1 learns it. Then member 0 sends two more.
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    [1, 2, 3].into_iter().for_each(|rank| tell(&mut all, rank, 0));
    tell(&mut all, 0, 1);
    let more = [message(&mut all[0]), message(&mut all[0])];
    let later = message(&mut all[2]);
    for total in &mut all[1..] {
        more.iter().for_each(|message| total.accept(message.clone()));
        total.accept(later.clone());
    }
    let going = [1, 2, 3];
    let table = promise(&mut all, &going);
    install(&mut all, &going, &table);
    let sequence = [(0, 1, false), (2, 1, false), (0, 2, false), (0, 3, false)];
    for rank in going {
        assert_eq!(marks(&mut all[rank]), sequence);
        assert_eq!(all[rank].position, 4, "marked messages count, so there is no gap");
    }
}

#[test]
fn a_sender_that_was_ready_takes_the_decision_of_that_cut_as_final() {
    // Member 0 sends m0, which stays undecided. Members 0, 1 and 2 are ready for cut Y, which member 2 installs. Then
    // member 0 continues with member 3, which was not in Y.
    let mut all = members(4);
    let (m0, m3) = (message(&mut all[0]), message(&mut all[3]));
    for total in &mut all {
        total.accept(m3.clone());
        total.accept(m0.clone());
    }
    let y = promise(&mut all, &[0, 1, 2]);
    [0, 1, 2].into_iter().for_each(|rank| all[rank].adopt(&y));
    all[2].finish();
    // No participant of Y can decide about m3, because member 3 is absent.
    assert_eq!(marks(&mut all[2]), [(0, 1, false), (3, 1, false)]);
    all[3].counters.see_agreed(1000);
    let x = promise(&mut all, &[0, 3]);
    install(&mut all, &[0, 3], &x);
    assert_eq!(
        marks(&mut all[0]),
        [(0, 1, false), (3, 1, false)],
        "m0 must keep the priority that Y gave it"
    );
    assert_eq!(marks(&mut all[3]), [(0, 1, false), (3, 1, false)]);
    // Member 1 was ready for Y too, but only a sender decides. Without member 0, no participant knows whether the
    // priority became final.
    let alone = promise(&mut all, &[1]);
    install(&mut all, &[1], &alone);
    assert_eq!(marks(&mut all[1]), [(0, 1, false), (3, 1, false)]);
}

#[test]
fn a_decision_listed_in_a_cut_is_kept() {
    // Only member 3 has learned the decision of member 0. Member 3 was in Y with member 1, which then continues
    // without both.
    let mut all = members(4);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    [1, 2, 3].into_iter().for_each(|rank| tell(&mut all, rank, 0));
    tell(&mut all, 0, 3);
    let y = promise(&mut all, &[1, 3]);
    [1, 3].into_iter().for_each(|rank| all[rank].adopt(&y));
    let x = promise(&mut all, &[1, 2]);
    install(&mut all, &[1, 2], &x);
    for rank in [1, 2] {
        assert_eq!(all[rank].poll_deliver().unwrap().placed, Some(Placed::AtTheEnd));
    }
}

#[test]
fn a_member_requests_a_missing_acknowledgement() {
    let mut all = members(2);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    tell(&mut all, 1, 0);
    tell(&mut all, 0, 1);
    // The frames from member 1 are lost.
    let section = Section { group: GroupId(1), view: None };
    let lost = &mut Packer::new(Header { from: Incarnation(2), to: None, hops: 0 });
    assert!(!all[1].write(&mut Outgoing { now: Instant::ZERO, to: 0, section, packer: lost }));
    tell(&mut all, 1, 0);
    assert_eq!(delivered(&mut all[0]), []);
    let at = all[0].poll_timeout().unwrap().at;
    tell_at(&mut all, at, 0, 1);
    tell_at(&mut all, at, 1, 0);
    assert_eq!(delivered(&mut all[0]), [(0, 1)]);
    // No overdue deadline is left when everything is settled.
    tell_at(&mut all, at, 0, 1);
    assert!(all.iter().all(|total| total.poll_timeout().is_none_or(|wakeup| wakeup.at > at)));
}
