//! Tests of injected faults, as users request them.

use std::time::Duration;

use decury::endpoint::Cause;
use decury::membership::Exclusion;
use decury_model::in_group;
use decury_model::{ErrorCode, MemberSummary, Notice, Obstacle, SessionEvent};

use super::world::SessionWorld;
use super::{SECOND, answered, code, is_notice};
use crate::session::network::faults::RULES_MAX;

fn rules(event: &SessionEvent) -> Vec<String> {
    match event {
        SessionEvent::Faults { rules, .. } => rules.iter().map(ToString::to_string).collect(),
        other => panic!("{other:?}"),
    }
}

fn rtt(world: &mut SessionWorld, node: usize, name: &str) -> Duration {
    let SessionEvent::Members { members, .. } = world.answer(node, "!lm") else { panic!() };
    let member: Vec<&MemberSummary> = members.iter().filter(|member| member.name.as_str() == name).collect();
    member[0].rtt.unwrap()
}

#[test]
fn faults_are_shown_added_and_cleared() {
    let mut world = SessionWorld::with(&["ann"]);
    assert!(rules(&world.answer(0, "!fault")).is_empty());
    world.answer(0, "!fault from=bob,delay=5s");
    assert_eq!(rules(&world.answer(0, "!fault loss=0.10")), ["from=bob,delay=5s", "loss=0.1"]);
    assert!(rules(&world.answer(0, "!fault clear")).is_empty());
    for _ in 0..RULES_MAX {
        world.answer(0, "!fault cut");
    }
    assert_eq!(code(&world.answer(0, "!fault cut")), Some(ErrorCode::BadCommand));
    assert_eq!(rules(&world.answer(0, "!fault")).len(), RULES_MAX);
}

#[test]
fn delays_that_add_up_to_more_than_the_suspicion_time_allows_get_a_warning() {
    let mut world = SessionWorld::with(&["ann"]);
    let mut warnings_after = |line| {
        world.answer(0, line);
        world.pass(SECOND);
        world.nodes[0].events.iter().filter(|event| is_notice(event, "fault_too_slow")).count()
    };
    let lines =
        ["!fault from=bob,delay=1s", "!fault from=cid,delay=1s", "!fault delay=600ms", "!fault loss=0.1"];
    assert_eq!(lines.map(&mut warnings_after), [0, 0, 1, 1]);
}

#[test]
fn the_list_of_members_has_the_loss_at_both_ends_of_a_link() {
    let mut world = SessionWorld::sealed_with(&["ann", "bob"]);
    for node in 0..2 {
        world.join(node, "!j lobby");
    }
    world.answer(1, "!fault loss=0.3");
    // Resting nodes have only their keepalives to count.
    world.pass(600 * SECOND);
    for node in 0..2 {
        let SessionEvent::Members { members, .. } = world.answer(node, "!lm") else { panic!() };
        let losses = Vec::from_iter(members.iter().filter_map(|member| member.loss));
        assert!(matches!(losses[..], [5..=60]), "{members:?}");
    }
}

#[test]
fn the_list_of_members_says_who_gets_copies() {
    let mut world = before_cid_joins(false);
    world.join(2, "!j lobby total");
    world.answer(1, "!fault from=ann,loss=0.15");
    world.pass(30 * SECOND);
    let SessionEvent::Members { members, .. } = world.answer(0, "!lm") else { panic!() };
    let copied = members.iter().filter(|member| member.has_copies).map(|member| member.name.to_string());
    assert_eq!(Vec::from_iter(copied), ["bob"]);
}

#[test]
fn a_relayed_member_is_not_given_the_loss_of_the_unused_direct_link() {
    let mut world = before_cid_joins(false);
    world.join(2, "!j lobby total");
    for (node, line) in [(0, "!fault from=cid,cut"), (2, "!fault from=ann,cut")] {
        world.answer(node, line);
    }
    world.pass(30 * SECOND);
    world.answer(2, "!fault loss=0.75");
    world.pass(120 * SECOND);
    let reason = |event: &SessionEvent| match *event {
        SessionEvent::Notice { notice: Notice::KeptOut { exclusion, .. }, .. } => Some(exclusion),
        _ => None,
    };
    let reasons = Vec::from_iter(world.nodes[0].events.iter().filter_map(reason));
    assert!(!reasons.is_empty() && !reasons.contains(&Exclusion::Lossy(100)), "{reasons:?}");
}

#[test]
fn a_slow_member_is_listed_with_his_round_trip_and_no_firewall_is_blamed() {
    let mut world = before_cid_joins(false);
    world.join(2, "!j lobby total");
    world.pass(5 * SECOND);
    world.answer(2, "!fault delay=3s");
    world.pass(30 * SECOND);
    for (node, expected) in [(0, 1), (2, 2)] {
        let count = |kind| world.nodes[node].events.iter().filter(|event| is_notice(event, kind)).count();
        assert_eq!((count("kept_out"), count("unreachable")), (1, 0));
        let SessionEvent::Members { members, .. } = world.answer(node, "!lm") else { panic!() };
        let is_slow =
            |it: &&MemberSummary| matches!(it.obstacle, Some(Obstacle::BadLink(Exclusion::Slow(_))));
        assert_eq!(members.iter().filter(is_slow).count(), expected, "{members:?}");
    }
}

/// Returns the kinds of the notices about bad links that a node's screen shows.
fn link_notices(world: &mut SessionWorld, node: usize) -> Vec<&'static str> {
    let notices = super::timeline::open(world, node, "#lobby").notices;
    notices.iter().map(|it| it.kind).filter(|kind| ["kept_out", "unreachable"].contains(kind)).collect()
}

/// Creates a world of three. Ann and Bob are in a group with total order.
fn before_cid_joins(rests: bool) -> SessionWorld {
    let mut world = SessionWorld::deserted();
    (world.is_sealed, world.rests) = (true, rests);
    let mut world = world.settled_by(&["ann", "bob", "cid"]);
    for node in 0..2 {
        world.join(node, "!j lobby total");
    }
    world
}

#[test]
fn screens_give_one_reason_for_a_slow_newcomer_until_he_quits() {
    let mut world = before_cid_joins(false);
    world.answer(2, "!fault delay=3s");
    world.type_line(2, "!j lobby total");
    world.pass(60 * SECOND);
    for node in 0..3 {
        assert_eq!(link_notices(&mut world, node), ["kept_out"], "at node {node}");
    }
    super::quit(&mut world, 2);
    world.pass(30 * SECOND);
    assert_eq!(link_notices(&mut world, 0), [""; 0]);
}

/// Lets Cid type these lines in turn, one every three seconds. Screens show `kept_out` while `!lm` has a bad link.
fn assert_all_keep_a_reason(mut world: SessionWorld, lines: [&str; 2]) {
    let mut has_reason = [false; 3];
    for (turn, line) in lines.repeat(20).into_iter().enumerate() {
        world.answer(2, "!fault clear");
        world.answer(2, line);
        if turn % 2 == 0 {
            world.type_line(turn % 3, "hello");
        }
        for node in [0, 1, 2].repeat(4) {
            world.pass(SECOND / 4);
            let SessionEvent::Members { members, .. } = world.answer(node, "!lm") else { panic!() };
            let is_listed = members.iter().any(|it| matches!(it.obstacle, Some(Obstacle::BadLink(_))));
            let is_back = members.iter().filter(|it| it.obstacle.is_none()).count() == 3;
            assert!(is_listed || is_back || !has_reason[node], "{lines:?}, turn {turn}: {members:?}");
            has_reason[node] = is_listed;
        }
        // He is let in again a few times at first.
        assert!(turn < 12 || has_reason == [true; 3], "{lines:?}, turn {turn}: {has_reason:?}");
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn everyone_has_a_reason_for_as_long_as_a_bad_link_keeps_a_member_out() {
    for lines in [["!fault cut", "!fault clear"], ["!fault loss=0.9"; 2]] {
        for (rests, delay, start) in [(false, 1, 0), (true, 27, 1_530), (true, 25, 5_100)] {
            let mut world = before_cid_joins(rests);
            world.join(2, "!j lobby total");
            world.delay = Duration::from_millis(delay);
            world.pass(Duration::from_millis(start));
            assert_all_keep_a_reason(world, lines);
        }
    }
}

#[test]
fn configured_faults_are_reported_when_the_session_is_ready() {
    let mut world = SessionWorld::with(&[]);
    let ann = world.add_in_lab("ann", true, &["from=bob,delay=5s"]);
    let reported = world.wait(ann, |event| matches!(event, SessionEvent::Faults { .. }));
    assert_eq!((rules(&reported), answered(&reported)), (vec!["from=bob,delay=5s".to_owned()], None));
    assert!(matches!(world.nodes[ann].events[0], SessionEvent::Ready { .. }));
}

#[test]
fn a_user_is_known_by_name_before_the_first_common_view() {
    for observer_first in [true, false] {
        let mut world = SessionWorld::with(&[]);
        let mut add = |names: &[&str]| {
            for name in names {
                let faults: &[&str] = if *name == "cid" { &["from=ann,delay=300ms"] } else { &[] };
                let node = world.add_in_lab(name, true, faults);
                world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
                world.join(node, "!j lobby");
            }
        };
        match observer_first {
            true => add(&["cid", "bob", "ann"]),
            false => add(&["ann", "bob", "cid"]),
        }
        world.pass(5 * SECOND);
        let cid = if observer_first { 0 } else { 2 };
        // A single datagram without the delay would have shown in the first measurement.
        assert!(rtt(&mut world, cid, "ann") >= Duration::from_millis(300));
        assert!(rtt(&mut world, cid, "bob") < Duration::from_millis(20));
        let suspected = |event: &SessionEvent| is_notice(event, "peer_suspected");
        assert!(!world.nodes.iter().flat_map(|node| &node.events).any(suspected));
    }
}

#[test]
fn a_cut_is_noticed_and_its_end_too() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.answer(1, "!fault from=10.0.1.0:5000,cut");
    world.wait(1, |event| is_notice(event, "alone"));
    assert!(rules(&world.answer(1, "!fault clear")).is_empty());
    for node in [0, 1] {
        world.wait(node, |event| matches!(event, SessionEvent::View { cause: Cause::Merge, .. }));
    }
}

#[test]
fn delayed_datagrams_arrive_when_the_faults_end() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.answer(1, "!fault from=ann,delay=1s");
    world.type_line(0, "hello");
    world.pass(SECOND / 2);
    assert!(world.nodes[1].texts().is_empty());
    world.answer(1, "!fault clear");
    world.pass(Duration::from_millis(10));
    assert_eq!(world.nodes[1].texts(), ["hello"]);
}

#[test]
fn an_answer_that_arrives_before_its_question_is_held_with_the_reason() {
    let mut world = SessionWorld::with(&[]);
    for (name, faults) in [("cid", &["from=ann,delay=300ms"][..]), ("bob", &[]), ("ann", &[])] {
        let node = world.add_in_lab(name, true, faults);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
        world.join(node, "!j lobby");
    }
    let (cid, bob, ann) = (0, 1, 2);
    world.pass(10 * SECOND);
    let SessionEvent::Held { waiting, .. } = world.answer(cid, "!why") else { panic!() };
    assert_eq!(waiting, []);
    world.type_line(ann, "anybody there?");
    world.wait(bob, |event| matches!(event, in_group!()));
    let SessionEvent::Sent { id, .. } = world.answer(bob, "yes, me") else { panic!() };
    world.pass(Duration::from_millis(50));
    let SessionEvent::Held { waiting, state, .. } = world.answer(cid, "!why lobby") else { panic!() };
    let sum = |clock: &decury::endpoint::VectorClock| clock.iter().map(|(_, count)| count).sum::<u64>();
    assert_eq!((sum(&state.queue[0].clock), sum(&state.queue[0].needs), sum(&state.clock)), (2, 1, 0));
    let words: Vec<_> = waiting.iter().map(|held| (held.id, held.waits_for.to_string())).collect();
    assert_eq!(words, [(id, "ann-1".to_owned())]);
    world.wait(cid, |event| matches!(event, in_group!(message) if message.from.as_str() == "bob"));
    assert_eq!(world.nodes[cid].texts(), ["anybody there?", "yes, me"]);
    assert!(
        !world.nodes.iter().flat_map(|node| &node.events).any(|event| is_notice(event, "peer_suspected"))
    );
}
