//! Tests of nodes that find each other through peers, without a tracker or after its permanent loss.

use std::collections::BTreeMap;

use decury::endpoint::{Cause, Reached};
use decury_model::UserSummary;
use decury_model::{in_group, in_private};

use super::world::{SessionWorld, address, group};
use super::*;

/// Creates nodes without a tracker, each of which knows the one before it.
fn chain(names: &[&str]) -> SessionWorld {
    let mut world = SessionWorld::deserted();
    world.trackers.clear();
    for (node, name) in names.iter().enumerate() {
        world.peers = node.checked_sub(1).into_iter().map(address).collect();
        world.add(name, true);
    }
    world
}

/// Waits until a node's view of the group has this many members.
fn together(world: &mut SessionWorld, node: usize, members: usize) {
    world.wait(node, |event| match event {
        SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => view.members.len() == members,
        _ => false,
    });
}

fn notice(world: &mut SessionWorld, node: usize, kind: &str) -> SessionEvent {
    world.wait(node, |event| is_notice(event, kind))
}

#[test]
fn a_session_without_a_tracker_is_ready_at_once_and_founds_groups() {
    let mut world = chain(&["ann"]);
    assert!(world.nodes[0].session.wants_input());
    assert_eq!(world.answer(0, "!g"), SessionEvent::Groups { re: Some(1), groups: Vec::new() });
    let before = world.now;
    world.join(0, "!j lobby total");
    assert_eq!(world.now, before, "there is nobody to wait for");
    let SessionEvent::Groups { groups, .. } = world.answer(0, "!g") else { panic!() };
    assert_eq!((groups[0].name, groups[0].members), (group("lobby"), 1));
    let refused = world.answer(0, "!lm attic");
    assert_eq!(code(&refused), Some(ErrorCode::NoSuchGroup));
}

#[test]
fn two_fresh_nodes_that_name_each_other_deliver_their_first_line_within_400_ms() {
    first_line_is_quick(chain(&[]));
}

fn without_the_default_tracker() -> SessionWorld {
    let mut world = chain(&[]);
    world.trackers = vec!["127.0.0.1:7400".parse().unwrap()];
    world.tracker_choice = crate::session::TrackerChoice::Open;
    world
}

#[test]
fn named_peers_do_not_wait_for_a_default_tracker_that_does_not_run() {
    first_line_is_quick(without_the_default_tracker());
}

#[test]
fn a_named_peer_that_starts_late_gets_the_earlier_lines() {
    let mut world = without_the_default_tracker();
    world.is_sealed = true;
    world.peers = vec![address(0), address(1)];
    for name in ["ann", "bob"] {
        let node = world.add(name, true);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
        world.join(node, "!j lobby");
        world.type_line(node, name);
        world.pass(12 * SECOND);
    }
    assert_eq!(super::stories::stored(&mut world, 1, "#lobby"), ["ann", "bob"]);
}

fn first_line_is_quick(mut world: SessionWorld) {
    world.is_sealed = true;
    world.peers = vec![address(0), address(1)];
    let began = world.now;
    for name in ["ann", "bob"] {
        let node = world.add(name, true);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
        world.type_line(node, "!j lobby");
    }
    together(&mut world, 0, 2);
    world.type_line(0, "hello");
    world.wait(1, |event| matches!(event, in_group!()));
    assert!(world.now.since(began) <= Duration::from_millis(400), "{:?}", world.now.since(began));
}

#[test]
fn only_so_many_addresses_are_tried() {
    let mut world = chain(&["ann"]);
    for port in 1..=64 {
        let answer = world.answer(0, &format!("!peer 192.0.2.9:{port}"));
        assert!(is_notice(&answer, "peer_tried"), "{answer:?}");
    }
    assert_eq!(code(&world.answer(0, "!peer 192.0.2.9:65")), Some(ErrorCode::TooManyPeers));
    assert!(is_notice(&world.answer(0, "!peer 192.0.2.9:64"), "peer_tried"), "it is tried already");
}

#[test]
fn one_known_peer_of_a_chain_is_enough_to_join_through_any_member() {
    let mut world = chain(&["ann", "bob", "cid", "dan"]);
    world.join(0, "!j lobby fifo");
    world.pass(SECOND);
    let SessionEvent::Groups { groups, .. } = world.answer(3, "!g") else { panic!() };
    assert_eq!((groups.len(), groups[0].order.as_str(), groups[0].members), (1, "fifo", 1));
    assert_eq!(code(&world.answer(3, "!w lobby")), Some(ErrorCode::NotAMember));
    let SessionEvent::Members { members, .. } = world.answer(3, "!lm lobby") else { panic!() };
    let named: Vec<_> = members.iter().map(|member| (member.name.as_str(), member.reached)).collect();
    assert_eq!(named, [("ann", Reached::Direct)], "the peers say so");
    let differs = world.type_line(3, "!j lobby total");
    together(&mut world, 3, 2);
    world.wait(3, |event| is_notice(event, "order_differs") && answered(event) == Some(differs));
    world.join(2, "!j lobby");
    world.join(1, "!j lobby");
    for node in 0..4 {
        together(&mut world, node, 4);
    }
    world.type_line(3, "hello");
    world.wait(0, |event| matches!(event, in_group!()));
}

#[test]
fn the_same_name_created_on_two_sides_becomes_one_group_when_they_meet() {
    let mut world = chain(&["ann"]);
    world.peers.clear();
    for name in ["bob", "cid"] {
        world.add(name, true);
    }
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.type_line(0, "alone");
    world.pass(SECOND);
    let tried = world.submit(1, Command::Peer { host: address(0).into() });
    world.wait(1, |event| is_notice(event, "peer_tried") && answered(event) == Some(tried));
    notice(&mut world, 1, "peer_met");
    for node in [0, 1] {
        together(&mut world, node, 2);
    }
    world.submit(2, Command::Peer { host: address(1).into() });
    world.join(2, "!j lobby");
    together(&mut world, 0, 3);
}

#[test]
fn groups_with_one_name_and_two_orders_stay_apart_and_one_side_gets_a_notice() {
    let mut world = chain(&["ann"]);
    world.peers.clear();
    world.add("bob", true);
    world.add("cid", true);
    world.join(0, "!j lobby causal");
    world.join(1, "!j lobby fifo");
    world.submit(1, Command::Peer { host: address(0).into() });
    world.submit(2, Command::Peer { host: address(0).into() });
    world.pass(20 * SECOND);
    let reported = |node: &super::world::SessionNode| {
        node.events.iter().filter(|event| is_notice(event, "order_conflict")).count()
    };
    assert_eq!(world.nodes.iter().map(reported).collect::<Vec<_>>(), [1, 0, 0]);
    world.join(2, "!j lobby");
    together(&mut world, 1, 2);
    world.type_line(0, "still here");
    world.wait(0, |event| matches!(event, in_group!()));
}

#[test]
fn a_member_returns_to_its_friends_although_another_group_has_the_name() {
    let mut world = chain(&["ann", "bob", "cid"]);
    world.peers.clear();
    world.add("dan", true);
    for (node, order) in [(0, "causal"), (1, "causal"), (2, "causal"), (3, "fifo")] {
        world.join(node, &format!("!j lobby {order}"));
    }
    together(&mut world, 0, 3);
    world.submit(3, Command::Peer { host: address(0).into() });
    notice(&mut world, 0, "order_conflict");
    world.kill(1);
    let bob = world.restart_in_place(1);
    let joined = world.wait(bob, |event| matches!(event, SessionEvent::Joined { .. }));
    let SessionEvent::Joined { view, .. } = joined else { unreachable!() };
    assert_eq!((view.order.as_str(), view.members.len()), ("causal", 3));
}

#[test]
fn a_node_with_a_dead_tracker_joins_through_a_peer_and_founds_nothing_alone() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for node in [0, 1] {
        world.join(node, "!j lobby");
    }
    world.stop_tracker();
    world.peers = vec![address(1)];
    let cid = world.add("cid", true);
    world.wait(cid, |event| matches!(event, SessionEvent::Ready { tracker: None, .. }));
    world.join(cid, "!j lobby");
    for node in 0..3 {
        together(&mut world, node, 3);
    }
    world.join(cid, "!j attic");
    world.pass(SECOND);
    let SessionEvent::Groups { groups, .. } = world.answer(0, "!g") else { panic!() };
    assert_eq!(groups.len(), 2, "{groups:?}");
    world.peers.clear();
    let dan = world.add("dan", true);
    world.wait(dan, |event| matches!(event, SessionEvent::Ready { .. }));
    let refused = world.answer(dan, "!j lobby");
    assert_eq!(code(&refused), Some(ErrorCode::TrackerUnavailable));
    world.start_tracker();
    world.wait(dan, |event| is_notice(event, "tracker_back"));
    world.join(dan, "!j lobby");
    together(&mut world, 0, 4);
}

#[test]
fn the_name_of_a_live_member_is_refused_and_that_of_a_crashed_one_is_taken_over() {
    let mut world = chain(&["ann", "bob", "ann"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    let refused = world.answer(2, "!j lobby");
    assert_eq!(code(&refused), Some(ErrorCode::NameTaken));
    world.kill(0);
    world.join(2, "!j lobby");
    let SessionEvent::Members { members, .. } = world.answer(2, "!lm") else { panic!() };
    assert_eq!(members.len(), 2);
}

#[test]
fn users_are_found_among_peers_and_absent_ones_are_reported_after_a_moment() {
    let mut world = chain(&["ann", "bob", "cid"]);
    let hello = world.type_line(2, "!p ann hello");
    world.wait(2, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(hello)));
    world.wait(0, |event| matches!(event, in_private!()));
    let nobody = world.answer(2, "!p eve hello");
    assert_eq!(code(&nobody), Some(ErrorCode::NoSuchUser));
    world.kill(0);
    // In idle mode, a crash takes up to a minute to show.
    world.pass(65 * SECOND);
    let SessionEvent::Users { users, .. } = world.answer(2, "!u *n*") else { panic!() };
    assert_eq!(
        users,
        [UserSummary { name: "ann".parse().unwrap(), is_online: false, seen_us: None, page_closed_at: None }]
    );
    let SessionEvent::Users { users, .. } = world.answer(2, "!u /^(bob|cid)$/") else { panic!() };
    assert!(users.len() == 2 && users.iter().all(|user| user.is_online));
    let away = world.answer(2, "!p ann are you there?");
    assert_eq!(code(&away), Some(ErrorCode::NotHere));
}

#[test]
fn the_list_of_users_takes_an_expression_for_the_start_of_a_name() {
    let mut world = SessionWorld::with(&["dan", "eve"]);
    for (line, name) in [("/list e", "eve"), ("/list .a", "dan")] {
        let SessionEvent::Users { users, .. } = world.answer(0, line) else { panic!() };
        assert_eq!(Vec::from_iter(users.iter().map(|user| user.name.as_str())), [name]);
    }
    assert_eq!(code(&world.answer(0, "/list (e")), Some(ErrorCode::BadCommand));
}

#[test]
fn every_other_spelling_takes_a_name_as_that_name() {
    let mut world = SessionWorld::with(&["cidney", "a-b"]);
    for line in ["!u cid", "!u a.b", "!u (x", "!list cid", "/u cid", "/users cid", "!whois cid"] {
        let SessionEvent::Users { users, .. } = world.answer(0, line) else { panic!("{line}") };
        assert_eq!(users, [], "{line}");
    }
}

#[test]
fn a_silent_local_network_is_reported_once_unless_a_peer_is_known() {
    let mut world = SessionWorld::deserted();
    world.trackers.clear();
    world.discover = true;
    world.add("ann", true);
    let reported = notice(&mut world, 0, "nobody_near");
    let SessionEvent::Notice { notice, .. } = reported else { panic!() };
    assert!(notice.to_string().contains(&address(0).to_string()) && notice.to_string().contains("!peer"));
    world.peers = vec![address(0)];
    world.add("bob", true);
    world.pass(20 * SECOND);
    let reported =
        |node: usize| world.nodes[node].events.iter().filter(|e| is_notice(e, "nobody_near")).count();
    assert_eq!([reported(0), reported(1)], [1, 0]);
}

#[test]
fn a_silent_named_peer_is_reported_once_and_found_when_it_starts() {
    let mut world = chain(&["ann"]);
    world.peers = vec![address(3), address(1)];
    world.add("bob", true);
    notice(&mut world, 1, "peer_silent");
    world.pass(20 * SECOND);
    let of = |kind: &str, node: &super::world::SessionNode| {
        node.events.iter().filter(|event| is_notice(event, kind)).count()
    };
    assert_eq!(of("peer_silent", &world.nodes[1]), 1, "of the own address nothing is said");
    world.peers.clear();
    world.add("cid", true);
    world.add("dan", true);
    notice(&mut world, 1, "peer_met");
    let own = world.submit(1, Command::Peer { host: address(1).into() });
    let refused = world.wait(1, |event| answered(event) == Some(own));
    assert_eq!(code(&refused), Some(ErrorCode::BadCommand));
    let there = world.submit(1, Command::Peer { host: address(3).into() });
    world.wait(1, |event| is_notice(event, "peer_met") && answered(event) == Some(there));
}

#[test]
fn nodes_that_all_crashed_find_each_other_where_they_met_and_their_group() {
    let mut world = chain(&["ann", "bob", "cid"]);
    for node in 0..3 {
        world.join(node, "!j lobby total");
    }
    together(&mut world, 0, 3);
    world.pass(2 * SECOND);
    let met = |world: &SessionWorld, node: usize| {
        let met = world.nodes[node].restored().known_peers;
        met.iter().map(|met| (met.user.to_string(), met.address)).collect::<BTreeMap<_, _>>()
    };
    let is_at = |name: &str, node| (name.to_owned(), address(node));
    assert_eq!(met(&world, 0), BTreeMap::from([is_at("bob", 1), is_at("cid", 2)]));
    assert_eq!(world.nodes[0].restored().port, Some(address(0).port()));
    (0..3).for_each(|node| world.kill(node));
    world.pass(60 * SECOND);
    world.peers.clear();
    // Two of the nodes return at their former addresses.
    let (ann, cid) = (world.restart_in_place(0), world.restart_in_place(2));
    for node in [ann, cid] {
        together(&mut world, node, 2);
    }
    let SessionEvent::Users { users, .. } = world.answer(ann, "!u") else { panic!() };
    let users: Vec<_> = users.iter().map(|user| (user.name.as_str(), user.is_online)).collect();
    assert_eq!(users, [("ann", true), ("bob", false), ("cid", true)]);
    assert_eq!(met(&world, ann).len(), 2, "who was not found is not forgotten");
}

#[test]
fn peers_in_touch_are_stored_once() {
    let mut world = chain(&["ann", "bob"]);
    world.pass(10 * SECOND);
    let before = world.nodes[0].records();
    world.pass(100 * SECOND);
    assert_eq!(world.nodes[0].records(), before);
    world.peers = vec![address(1)];
    world.add("cid", true);
    world.pass(10 * SECOND);
    assert_eq!(world.nodes[0].records(), before + 1);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_name_conflict_between_two_sides_is_reported_once() {
    let mut world = chain(&["ann"]);
    world.peers.clear();
    for name in ["bob", "ann", "bob"] {
        world.add(name, true);
    }
    for node in 0..4 {
        if node % 2 == 1 {
            world.submit(node, Command::Peer { host: address(node - 1).into() });
            world.pass(SECOND);
        }
        world.join(node, "!j lobby");
    }
    together(&mut world, 0, 2);
    together(&mut world, 2, 2);
    world.submit(2, Command::Peer { host: address(0).into() });
    world.pass(60 * SECOND);
    for node in &world.nodes {
        let reported = node.events.iter().filter_map(|event| match event {
            SessionEvent::Notice { notice: notice @ Notice::NameConflict { user, .. }, .. } => {
                assert_eq!(notice.kind(), "merge_refused");
                Some(user.as_str())
            }
            _ => None,
        });
        assert_eq!(reported.collect::<Vec<_>>(), ["ann", "bob"]);
    }
    world.kill(0);
    world.kill(3);
    world.wait(1, |event| matches!(event, SessionEvent::View { cause: Cause::Merge, .. }));
}

#[test]
fn a_restarted_member_is_no_name_conflict() {
    let mut world = chain(&["ann", "bob", "cid"]);
    for node in 0..3 {
        world.join(node, "!j lobby");
    }
    together(&mut world, 0, 3);
    world.kill(2);
    let cid = world.restart_in_place(2);
    together(&mut world, cid, 3);
    world.pass(20 * SECOND);
    let reported =
        |node: &super::world::SessionNode| node.events.iter().any(|event| is_notice(event, "merge_refused"));
    assert!(!world.nodes.iter().any(reported));
}
