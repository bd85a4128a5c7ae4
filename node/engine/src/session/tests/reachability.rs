//! Tests of users without a direct way: they talk over the tracker, or learn the reason why they cannot.

use std::time::Duration;

use decury::base::address::outside_address;
use decury::base::id::Incarnation;
use decury::endpoint::Reached;
use decury::machine::Machine as _;
use decury_model::in_private;
use decury_model::{MemberSummary, Notice, Obstacle, SessionEvent};

use super::world::SessionWorld;
use super::{SECOND, is_notice};

/// Time within which the user must be informed.
const TOLD_WITHIN: Duration = Duration::from_secs(3);

/// Returns the users that a node has reported as unreachable.
fn unreachable(world: &SessionWorld, node: usize) -> Vec<String> {
    let user = |event: &SessionEvent| match event {
        SessionEvent::Notice { notice: Notice::Unreachable { user, .. }, .. } => Some(user.to_string()),
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(user).collect()
}

fn members(world: &mut SessionWorld, node: usize) -> Vec<MemberSummary> {
    let SessionEvent::Members { members, .. } = world.answer(node, "!lm") else { panic!() };
    members
}

/// Returns how a node reaches the other member of its group, as it shows its user.
fn reached(world: &mut SessionWorld, node: usize) -> Vec<Reached> {
    members(world, node)
        .iter()
        .map(|member| member.reached)
        .filter(|reached| *reached != Reached::Me)
        .collect()
}

/// Waits until a node has a view with this many members.
fn wait_for_view(world: &mut SessionWorld, node: usize, size: usize) {
    let seen = world.nodes[node].events.len();
    world.nodes[node].events.clear();
    assert!(seen > 0);
    world.wait(node, |event| matches!(event, SessionEvent::View { view, .. } if view.members.len() == size));
}

#[test]
fn a_slow_first_meeting_is_not_reported_as_an_obstacle() {
    let mut world = SessionWorld::with(&[]);
    let nodes = ["ann", "bob"].map(|name| world.add_in_lab(name, true, &["delay=500ms"]));
    for node in nodes {
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
        world.type_line(node, "!j lobby");
    }
    world.pass(20 * SECOND);
    for node in nodes {
        assert_eq!((unreachable(&world, node), reached(&mut world, node)), (vec![], vec![Reached::Direct]));
    }
}

/// Creates a world with ann and bob in one group, who can only talk over the tracker.
fn relayed() -> SessionWorld {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.blocked.insert((0, 1));
    world.join(0, "!j lobby");
    world.type_line(1, "!j lobby");
    world.pass(TOLD_WITHIN);
    world
}

/// Sends a message and a private one from each node to the other.
fn all_talk(world: &mut SessionWorld) {
    for (from, to, name) in [(0, 1, "bob"), (1, 0, "ann")] {
        world.type_line(from, &format!("to {name}"));
        let line = world.type_line(from, &format!("!p {name} to {name} alone"));
        world.wait(
            from,
            |event| matches!(event, SessionEvent::PrivateSent { re: Some(re), .. } if *re == line),
        );
        world.wait(from, |event| matches!(event, SessionEvent::Receipt { .. }));
        world.pass(SECOND);
        assert!(world.nodes[to].texts().contains(&format!("to {name}")));
        assert!(world.nodes[to].events.iter().any(|event| matches!(event, in_private!())));
    }
}

#[test]
fn users_without_a_direct_way_talk_over_the_tracker() {
    let mut world = relayed();
    for node in [0, 1] {
        assert_eq!(reached(&mut world, node), [Reached::Relay]);
    }
    all_talk(&mut world);
    world.pass(60 * SECOND);
    assert!((0..2).all(|node| unreachable(&world, node).is_empty()));
    assert_eq!(reached(&mut world, 0), [Reached::Relay]);
    assert!(!world.nodes[0].events.iter().any(|event| is_notice(event, "peer_suspected")));
}

#[test]
fn a_udp_datagram_never_counts_as_relayed() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    let (now, forged) = (world.now, outside_address(Incarnation(2)));
    let before = world.nodes[0].session.endpoint().stats();
    world.nodes[0].session.handle_datagram(now, forged, &mut [0; 100]);
    assert_eq!(world.nodes[0].session.endpoint().stats(), before);
}

#[test]
fn relayed_users_return_to_the_direct_way_when_it_works() {
    let mut world = relayed();
    world.pass(10 * SECOND);
    world.blocked.clear();
    // The link has a probation to pass.
    world.pass(15 * SECOND);
    for node in [0, 1] {
        assert_eq!(reached(&mut world, node), [Reached::Direct]);
    }
    world.stop_tracker();
    world.pass(10 * SECOND);
    all_talk(&mut world);
    assert!(!world.nodes[0].events.iter().any(|event| is_notice(event, "peer_suspected")));
}

#[test]
fn members_that_lose_the_direct_way_meet_again_over_the_tracker() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.blocked.insert((0, 1));
    wait_for_view(&mut world, 0, 1);
    wait_for_view(&mut world, 0, 2);
    assert_eq!(reached(&mut world, 0), [Reached::Relay]);
    all_talk(&mut world);
    world.stop_tracker();
    wait_for_view(&mut world, 0, 1);
    world.start_tracker();
    wait_for_view(&mut world, 0, 2);
}

/// Creates a world with ann and bob in one group, and no connection between them.
fn apart() -> SessionWorld {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.blocked.insert((0, 1));
    // The tracker would relay their datagrams.
    world.answer(0, "!fault from=bob,cut");
    world.answer(1, "!fault from=ann,cut");
    world.join(0, "!j lobby");
    world.type_line(1, "!j lobby");
    world.pass(TOLD_WITHIN);
    world
}

#[test]
fn two_users_who_cannot_reach_each_other_get_one_notice_with_the_reason() {
    let mut world = apart();
    for (node, other) in [(0, "bob"), (1, "ann")] {
        assert_eq!(unreachable(&world, node), [other]);
        let listed = members(&mut world, node);
        assert_eq!((listed.len(), listed[1].name.as_str(), listed[1].reached), (2, other, Reached::No));
        assert_eq!(listed[1].obstacle, Some(Obstacle::Blocked { port: 5000 }));
    }
    world.pass(60 * SECOND);
    assert_eq!([unreachable(&world, 0).len(), unreachable(&world, 1).len()], [1, 1]);
    world.join(0, "!j ops");
    world.join(1, "!j ops");
    world.pass(TOLD_WITHIN);
    assert_eq!(unreachable(&world, 0), ["bob", "bob"], "in each group once");
}

#[test]
fn members_that_come_into_reach_late_are_in_one_view() {
    let mut world = apart();
    world.blocked.clear();
    world.answer(0, "!fault clear");
    world.answer(1, "!fault clear");
    world.wait(0, |event| matches!(event, SessionEvent::View { view, .. } if view.members.len() == 2));
    assert!(members(&mut world, 0).iter().all(|member| member.reached != Reached::No));
}

#[test]
fn a_third_member_whom_both_reach_is_enough() {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    world.blocked.insert((0, 1));
    for node in [2, 0, 1] {
        world.join(node, "!j lobby");
    }
    world.pass(10 * SECOND);
    assert!((0..3).all(|node| unreachable(&world, node).is_empty()));
}

#[test]
fn a_crashed_sleeping_or_former_member_is_not_reported_as_unreachable() {
    for vanishes in [false, true] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.join(0, "!j lobby");
        match vanishes {
            // The tracker treats the node as connected until its lease expires.
            true => world.nodes[0].asleep = true,
            false => world.kill(0),
        }
        world.type_line(1, "!j lobby");
        world.pass(60 * SECOND);
        assert_eq!(unreachable(&world, 1), [""; 0]);
        assert_eq!(members(&mut world, 1).len(), 1);
    }
    let mut world = apart();
    world.type_line(0, "!e lobby");
    world.pass(SECOND);
    assert_eq!(members(&mut world, 1).len(), 1);
}

#[test]
fn joins_and_departures_in_an_ordinary_network_cause_no_notices() {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    for _ in 0..5 {
        (0..3).for_each(|node| world.join(node, "!j lobby"));
        world.pass(SECOND);
        (0..3).for_each(|node| _ = world.answer(node, "!e"));
    }
    world.pass(10 * SECOND);
    assert!((0..3).all(|node| !world.nodes[node].events.iter().any(|event| is_notice(event, "unreachable"))));
}

#[test]
fn a_search_for_a_node_causes_little_traffic() {
    let mut world = apart();
    world.type_line(0, "!e lobby");
    world.pass(60 * SECOND);
    let before = world.sent;
    for _ in 0..1_000 {
        world.type_line(0, "!p bob are you there?");
        world.pass(SECOND / 100);
    }
    assert!(world.sent - before < 100, "{} datagrams", world.sent - before);
}

#[test]
fn a_path_that_drops_large_datagrams_is_named_once_and_the_tracker_relays() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby total");
    world.join(1, "!j lobby");
    world.largest = 1_000;
    let long = "x".repeat(3_000);
    world.type_line(0, &long);
    world.pass(60 * SECOND);
    let named = world.nodes[0].events.iter().filter_map(|event| match event {
        SessionEvent::Notice { notice: Notice::NarrowPath { user }, .. } => Some(user.as_str()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(named), ["bob"]);
    assert_eq!(reached(&mut world, 0), [Reached::Relay]);
    world.type_line(0, &long.to_uppercase());
    world.pass(SECOND);
    assert_eq!(world.nodes[1].texts().last(), Some(&long.to_uppercase()));
}

#[test]
fn screens_stop_calling_a_user_unreachable_who_has_quit() {
    let mut world = apart();
    let kinds = |world: &mut SessionWorld| {
        Vec::from_iter(super::timeline::open(world, 0, "#lobby").notices.iter().map(|notice| notice.kind))
    };
    assert_eq!(kinds(&mut world), ["unreachable"]);
    super::quit(&mut world, 1);
    assert_eq!(kinds(&mut world), [""; 0]);
}
