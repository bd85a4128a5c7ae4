//! Tests when nodes that join a group by its name found it.

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::endpoint::{Cause, Event, Opening};
use decury::identity::GroupKey;
use decury::order::Order;

use crate::net::{EndpointNet, address, ms, texts};

fn lobby() -> GroupName {
    "lobby".parse().unwrap()
}

fn sealed_net() -> EndpointNet {
    EndpointNet { is_sealed: true, ..EndpointNet::new() }
}

fn total() -> Opening {
    Opening::new(Order::Total)
}

fn boot(net: &mut EndpointNet, n: u64, named: &[u64]) {
    net.boot(n, n);
    let now = net.now;
    for &peer in named {
        net.node(n).add_peer(now, address(peer));
    }
}

fn open(net: &mut EndpointNet, n: u64, opening: Opening) {
    let now = net.now;
    net.node(n).open(now, lobby(), opening).unwrap();
}

fn send(net: &mut EndpointNet, n: u64, text: &'static str) {
    let now = net.now;
    net.node(n).send(now, lobby(), Bytes::from_static(text.as_bytes())).unwrap();
}

fn has_merged(net: &EndpointNet, n: u64) -> bool {
    net.events(n).iter().any(|event| matches!(event, Event::View { cause: Cause::Merge, .. }))
}

/// Returns the numbers of two nodes: that of the one that may found early, and the other.
fn ranked(net: &EndpointNet) -> [u64; 2] {
    if net.incarnation(1) < net.incarnation(2) { [1, 2] } else { [2, 1] }
}

#[test]
fn fresh_nodes_that_name_each_other_deliver_within_400_ms() {
    let closed = Opening { key: Some(GroupKey::from_bytes([7; 32])), ..total() };
    for opening in [total(), closed] {
        for nodes in [&[1, 2][..], &[2, 1], &[1, 2, 3]] {
            for apart in [0, 1, 30, 600] {
                let mut net = sealed_net();
                for (place, &n) in nodes.iter().enumerate() {
                    if place == 1 {
                        net.run_for(ms(apart));
                    }
                    boot(&mut net, n, nodes);
                    open(&mut net, n, opening);
                }
                let end = net.now + ms(400);
                net.run_until(ms(400), |net| nodes.iter().all(|&n| net.members(n).len() == nodes.len()));
                send(&mut net, 1, "first");
                net.run_until(end.since(net.now), |net| texts(net.events(2)) == ["first"]);
                assert!(nodes.iter().all(|&n| !has_merged(&net, n)), "only one has founded the group");
            }
        }
    }
}

#[test]
fn nodes_that_have_just_met_found_a_group_early_too() {
    let mut net = sealed_net();
    boot(&mut net, 1, &[2]);
    boot(&mut net, 2, &[]);
    net.run_for(ms(20));
    open(&mut net, 1, total());
    open(&mut net, 2, total());
    net.run_until(ms(300), |net| net.members(1).len() == 2);
}

#[test]
fn a_node_waits_while_a_member_may_still_appear() {
    let reasons: [fn(&mut EndpointNet, u64); 4] = [
        |net, n| {
            let now = net.now;
            net.node(n).add_peer(now, address(9));
        },
        |net, n| {
            let now = net.now;
            net.node(n).start_announcing(now);
        },
        |net, n| net.node(n).expect_peers(),
        |net, _| net.run_for(ms(1_100)),
    ];
    for give_reason in reasons {
        let mut net = sealed_net();
        let [first, other] = ranked(&net);
        boot(&mut net, first, &[other]);
        boot(&mut net, other, &[first]);
        give_reason(&mut net, first);
        open(&mut net, first, total());
        net.run_for(ms(900));
        assert_eq!(net.members(first), []);
        net.run_until(ms(700), |net| net.members(first) == [first]);
    }
}

#[test]
fn a_node_that_must_not_found_does_not_do_so_early() {
    let mut net = sealed_net();
    for n in [1, 2] {
        boot(&mut net, n, &[1, 2]);
        open(&mut net, n, Opening { may_found: false, ..total() });
    }
    net.run_for(ms(3_000));
    assert!(net.events(1).is_empty() && net.events(2).is_empty());
}

#[test]
fn a_newcomer_waits_for_the_groups_of_a_peer_that_has_founded_one() {
    for key in [None, Some(GroupKey::from_bytes([7; 32]))] {
        let mut net = sealed_net();
        let [first, other] = ranked(&net);
        boot(&mut net, other, &[]);
        open(&mut net, other, Opening { key, ..total() });
        boot(&mut net, first, &[other]);
        open(&mut net, first, Opening { key, ..total() });
        net.run_until(ms(400), |net| !net.members(first).is_empty());
        assert_eq!(net.members(first), [other, first]);
    }
}

#[test]
fn a_group_that_was_founded_early_merges_with_a_late_one_and_no_line_is_lost() {
    let mut net = sealed_net();
    for n in [1, 2] {
        boot(&mut net, n, &[1, 2]);
        open(&mut net, n, total());
    }
    net.run_until(ms(400), |net| net.members(1).len() == 2);
    send(&mut net, 1, "early");
    net.dead = vec![(1, 3), (2, 3)];
    boot(&mut net, 3, &[1, 2]);
    open(&mut net, 3, total());
    net.run_until(ms(1_600), |net| net.members(3) == [3]);
    send(&mut net, 3, "late");
    net.dead.clear();
    net.run_until(ms(5_000), |net| (1..=3).all(|n| texts(net.events(n)).len() == 2));
    for n in 1..=3 {
        let mut lines = texts(net.events(n));
        lines.sort();
        assert_eq!((lines, net.members(n).len()), (vec!["early".to_owned(), "late".to_owned()], 3));
    }
}
