//! Members of one view, connected by hand: each test decides which frames arrive, and when.

mod repetition;
mod safe;

use bytes::Bytes;

use super::*;
use crate::base::id::{GroupId, Incarnation};
use crate::base::time::Instant;
use crate::order::Awaited;
use crate::wire::multicast::Head;
use crate::wire::{Frame, Header, Outgoing, Packer, Section, Unpacker};

fn members(count: usize) -> Vec<Total> {
    (0..count).map(|me| Total::new(false, me, count, 0)).collect()
}

/// Creates a member's next message, in the form in which it arrives.
fn message(total: &mut Total) -> Arrived {
    let OrderStamp { deps, proposal } = total.stamp(1);
    let (sender, index) = (total.me, total.sent);
    Arrived {
        sender,
        index,
        head: Head { count: index, earlier: 0, deps, proposal, sent_at: None, proof: None },
        payload: Bytes::new(),
        is_repair: false,
    }
}

/// Passes all frames about the order that are due from one member to another.
fn tell(all: &mut [Total], from: Rank, to: Rank) {
    tell_at(all, Instant::ZERO, from, to);
}

fn tell_at(all: &mut [Total], now: Instant, from: Rank, to: Rank) {
    let section = Section { group: GroupId(1), view: None };
    let mut packer = Packer::new(Header { from: Incarnation(1), to: None, hops: 0 });
    assert!(!all[from].write(&mut Outgoing { now, to, section, packer: &mut packer }));
    let bytes = packer.finish();
    let (_, mut frames) = Unpacker::new(&bytes).unwrap();
    while let Some((_, frame)) = frames.next_frame().unwrap() {
        match frame {
            Frame::Proposals(proposals) => all[to].handle_proposals(from, &proposals.ranges),
            Frame::Decisions(decisions) => all[to].handle_decisions(from, &decisions.ranges),
            Frame::Decided(decided) => all[to].handle_decided(from, &decided.upto, decided.ask),
            frame => panic!("{frame:?}"),
        }
    }
}

fn tell_all(all: &mut [Total]) {
    for from in 0..all.len() {
        for to in (0..all.len()).filter(|&to| to != from) {
            tell(all, from, to);
        }
    }
}

fn delivered(total: &mut Total) -> Vec<(Rank, u64)> {
    std::iter::from_fn(|| total.poll_deliver()).map(|ordered| (ordered.sender, ordered.index)).collect()
}

#[test]
fn concurrent_messages_have_one_order_at_all_members() {
    let mut all = members(3);
    let messages: Vec<Arrived> = all.iter_mut().map(message).collect();
    for (rank, total) in all.iter_mut().enumerate() {
        // Each member accepts its own message first, and the others' in a different order.
        for step in 0..3 {
            total.accept(messages[(rank + 2 * step) % 3].clone());
        }
    }
    tell_all(&mut all);
    tell_all(&mut all);
    let first = delivered(&mut all[0]);
    assert_eq!(first.len(), 3);
    assert_eq!(first, delivered(&mut all[1]));
    assert_eq!(first, delivered(&mut all[2]));
}

#[test]
fn nothing_is_delivered_before_all_have_proposed() {
    let mut all = members(3);
    let first = message(&mut all[0]);
    all[0].accept(first.clone());
    all[1].accept(first.clone());
    tell(&mut all, 1, 0);
    assert_eq!(delivered(&mut all[0]), []);
    assert_eq!(all[0].first_held(), all[0].held().first().copied());
    assert_eq!(all[0].first_held().map(|held| held.waits_for), Some(Awaited::Proposal(2)));
    assert_eq!(all[2].first_held(), None);
    all[2].accept(first);
    tell(&mut all, 2, 0);
    tell(&mut all, 0, 1);
    assert_eq!(delivered(&mut all[1]), [(0, 1)]);
}

#[test]
fn a_sender_delivers_after_sending_its_decision_to_all() {
    let mut all = members(3);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    tell(&mut all, 1, 0);
    tell(&mut all, 2, 0);
    tell(&mut all, 0, 1);
    assert_eq!(delivered(&mut all[0]), []);
    tell(&mut all, 0, 2);
    assert_eq!(delivered(&mut all[0]), [(0, 1)]);
}

/// The multicast returns a member's own message later, when the application has room for it.
#[test]
fn a_members_own_message_is_in_the_queue_before_it_is_accepted() {
    let mut all = members(3);
    let other = message(&mut all[1]);
    all[1].accept(other.clone());
    all[0].accept(other.clone());
    let own = message(&mut all[0]);
    // Member 2 gets them in the opposite order, and its proposals decide.
    all[2].accept(own.clone());
    all[2].accept(other);
    all[1].accept(own.clone());
    tell(&mut all, 0, 1);
    tell(&mut all, 2, 1);
    tell(&mut all, 1, 0);
    assert_eq!(delivered(&mut all[0]), []);
    all[0].accept(own);
    (0..3).for_each(|_| tell_all(&mut all));
    for total in &mut all {
        assert_eq!(delivered(total), [(0, 1), (1, 1)]);
    }
}

/// Runs a view change with all members but `gone`: report, decide, adopt, finish.
fn change(all: &mut [Total], gone: Rank) {
    let going: Vec<Rank> = (0..all.len()).filter(|&rank| rank != gone).collect();
    let reports: Vec<_> = going.iter().map(|&rank| (rank, all[rank].report())).collect();
    let table = decide(false, &reports.iter().map(|(rank, report)| (*rank, report)).collect::<Vec<_>>());
    for rank in going {
        all[rank].adopt(&table);
        all[rank].finish();
    }
}

#[test]
fn lacker() {
    // m0 is undecided at member 1 and unknown to member 2. m1 is final and delivered at member 2. Member 0, the
    // sender of m0, dies.
    let mut all = members(3);
    let (m0, m1) = (message(&mut all[0]), message(&mut all[1]));
    all[1].accept(m0.clone());
    for total in &mut all {
        total.accept(m1.clone());
    }
    tell(&mut all, 0, 1);
    tell(&mut all, 2, 1);
    tell(&mut all, 1, 2);
    assert_eq!(delivered(&mut all[2]), [(1, 1)]);
    let reports = [(1, all[1].report()), (2, all[2].report())];
    let table = decide(false, &reports.each_ref().map(|(rank, report)| (*rank, report)));
    all[2].accept(m0);
    for rank in [1, 2] {
        all[rank].adopt(&table);
        all[rank].finish();
    }
    assert_eq!(delivered(&mut all[1]), [(1, 1), (0, 1)]);
    assert_eq!(delivered(&mut all[2]), [(0, 1)]);
}

#[test]
fn forgotten_final() {
    // Member 2 delivers the first message by its sender's decision, which member 1 never gets. The sender dies.
    let mut all = members(3);
    let (first, other) = (message(&mut all[0]), message(&mut all[1]));
    for total in &mut all {
        total.accept(first.clone());
        total.accept(other.clone());
    }
    tell(&mut all, 1, 0);
    tell(&mut all, 2, 0);
    tell(&mut all, 0, 2);
    let before = delivered(&mut all[2]);
    change(&mut all, 0);
    let after: Vec<_> = before.into_iter().chain(delivered(&mut all[2])).collect();
    assert_eq!(delivered(&mut all[1]), after);
    assert_eq!(after.len(), 2);
}

#[test]
fn fifo_raise() {
    // m1 is final with a high priority proposed by a member that is now absent. m2 of the same sender is undecided.
    // m1 stays first.
    let mut all = members(3);
    all[2].counters.see_agreed(1000);
    let (m1, m2) = (message(&mut all[0]), message(&mut all[0]));
    for total in &mut all {
        total.accept(m1.clone());
    }
    tell(&mut all, 1, 0);
    tell(&mut all, 2, 0);
    for rank in [0, 1] {
        all[rank].accept(m2.clone());
    }
    change(&mut all, 2);
    for rank in [0, 1] {
        assert_eq!(delivered(&mut all[rank]), [(0, 1), (0, 2)]);
    }
}

#[test]
fn adopt_rank() {
    // The members were ready for a cut whose coordinator vanished. The next attempt keeps the exact priorities.
    let mut all = members(3);
    let (m0, m1) = (message(&mut all[0]), message(&mut all[1]));
    for total in &mut all {
        total.accept(m1.clone());
        total.accept(m0.clone());
    }
    let reports: Vec<_> = (0..3).map(|rank| (rank, all[rank].report())).collect();
    let table = decide(false, &reports.iter().map(|(rank, report)| (*rank, report)).collect::<Vec<_>>());
    all.iter_mut().for_each(|total| total.adopt(&table));
    let first: Vec<_> = all.iter().map(|total| total.adopted.clone()).collect();
    change(&mut all, 2);
    for rank in [0, 1] {
        assert_eq!(all[rank].adopted, first[rank]);
    }
}

#[test]
fn hostile_counters_and_ranks_are_ignored() {
    let mut all = members(2);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    let range = |counter, rank| Agreed { first: 1, len: u32::MAX, counter, rank };
    all[0].handle_proposals(1, &[range(u64::MAX, 0)]);
    all[1].handle_decisions(0, &[range(1, 200)]);
    all[1].handle_decided(0, &[u64::MAX, u64::MAX, 7], false);
    assert_eq!((all[0].refused, all[1].refused), (1, 1));
    tell_all(&mut all);
    tell_all(&mut all);
    assert_eq!(delivered(&mut all[1]), [(0, 1)]);
}

#[test]
fn the_head_waits_for_a_proposal_or_a_decision_and_the_others_wait_for_the_head() {
    let lacks = |total: &Total| -> Vec<(Rank, u64, Awaited)> {
        total.held().into_iter().map(|held| (held.sender, held.index, held.waits_for)).collect()
    };
    let mut all = members(3);
    let messages = [message(&mut all[0]), message(&mut all[0])];
    for rank in [0, 1] {
        messages.iter().for_each(|message| all[rank].accept(message.clone()));
    }
    tell(&mut all, 1, 0);
    let behind = (0, 2, Awaited::Message(0, 1));
    assert_eq!(lacks(&all[0]), [(0, 1, Awaited::Proposal(2)), behind]);
    assert_eq!(lacks(&all[1]), [(0, 1, Awaited::Decision(0)), behind]);
    messages.iter().for_each(|message| all[2].accept(message.clone()));
    tell(&mut all, 2, 0);
    // Decided, but not announced yet.
    assert_eq!(lacks(&all[0]), [(0, 1, Awaited::Decision(0)), behind]);
    tell(&mut all, 0, 1);
    tell(&mut all, 0, 2);
    for total in &mut all {
        assert_eq!(delivered(total), [(0, 1), (0, 2)]);
        assert_eq!(lacks(total), []);
    }
}

/// No correct coordinator makes such a table, but the table comes from the wire.
#[test]
fn messages_of_senders_missing_in_the_table_are_still_delivered() {
    for uniform in [false, true] {
        let mut all: Vec<Total> = (0..3).map(|me| Total::new(uniform, me, 3, 0)).collect();
        let messages: Vec<Arrived> = all.iter_mut().map(message).collect();
        let total = &mut all[1];
        messages.iter().for_each(|message| total.accept(message.clone()));
        total.report();
        total.adopt(&crate::wire::order_report::TotalTable::default());
        total.finish();
        assert_eq!(delivered(total).len(), 3);
    }
}
