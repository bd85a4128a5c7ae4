//! Memories of former nodes do not keep a node from meeting new ones.

use std::net::SocketAddr;

use decury::base::limits::SESSIONS_MAX;
use decury::{Config, Endpoint, Event, GroupName, Machine, Order, PeerLimits};

use crate::net::{EndpointNet, address, ms};

fn hall() -> GroupName {
    "hall".parse().unwrap()
}

/// Starts a node with a new key, in place of the one that was at this address.
fn start(net: &mut EndpointNet, at: SocketAddr, name: &str, peer: Option<SocketAddr>) {
    let mut random = [0; 32];
    random[..8].copy_from_slice(&net.now.as_micros().to_le_bytes());
    random[8..8 + name.len()].copy_from_slice(name.as_bytes());
    let mut config = Config::new(name.parse().unwrap(), random);
    config.addresses.push(at);
    let mut node = Endpoint::new(config, net.now);
    peer.into_iter().for_each(|peer| assert!(node.add_peer(net.now, peer)));
    node.join(net.now, hall(), Order::Causal).unwrap();
    net.nodes.insert(at, node);
    net.events.insert(at, Vec::new());
}

fn sees(net: &EndpointNet, at: SocketAddr, name: &str) -> bool {
    net.nodes[&at].view(hall()).is_some_and(|view| view.names().any(|member| member.as_str() == name))
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum NodeEnd {
    Crash,
    Leave,
    /// Leaves, and announces its end.
    Close,
}

fn end(net: &mut EndpointNet, at: SocketAddr, how: NodeEnd) {
    if how != NodeEnd::Crash {
        net.nodes.get_mut(&at).unwrap().leave(net.now, hall()).unwrap();
        net.run_until(ms(1_000), |net| {
            net.events[&at].iter().any(|event| matches!(event, Event::Left { .. }))
        });
    }
    if how == NodeEnd::Close {
        net.nodes.get_mut(&at).unwrap().close_conversations();
        net.step();
    }
    net.nodes.remove(&at);
    net.log.clear();
}

#[test]
fn a_restarted_node_is_back_in_about_a_second_if_another_names_its_address() {
    let (ann, bob) = (address(1), address(2));
    for how in [NodeEnd::Crash, NodeEnd::Leave, NodeEnd::Close] {
        for away in [0, 300, 1_100, 2_100, 3_000, 4_700, 7_000, 9_000, 20_000] {
            let mut net = EndpointNet::new();
            start(&mut net, ann, "ann", None);
            start(&mut net, bob, "bob", Some(ann));
            net.run_until(ms(2_000), |net| sees(net, ann, "bob"));
            net.run_for(ms(3_000));
            end(&mut net, ann, how);
            net.run_for(ms(away));
            start(&mut net, ann, "ann", None);
            let started = net.now;
            net.run_until(ms(20_000), |net| sees(net, ann, "bob"));
            // The name of a crashed member is free once it is suspected.
            let taken = if how == NodeEnd::Crash { 2_000_u64.saturating_sub(away) } else { 0 };
            let took = net.now - started;
            assert!(took < ms(1_400.max(taken + 400)), "{how:?}, away for {away} ms: {took:?}");
        }
    }
}

/// Lets one short-lived node after the other join a lasting one. Returns the longest wait in milliseconds.
fn longest_wait(count: u16, at: impl Fn(u16) -> SocketAddr, how: NodeEnd, pause: u64) -> u128 {
    let mut net = EndpointNet::new();
    start(&mut net, address(1), "ann", None);
    let waits = (0..count).map(|n| {
        let started = net.now;
        start(&mut net, at(n), &format!("job{n}"), Some(address(1)));
        net.run_until(ms(20_000), |net| sees(net, at(n), "ann"));
        let waited = net.now - started;
        end(&mut net, at(n), how);
        net.run_for(ms(pause));
        waited.as_millis()
    });
    waits.max().unwrap()
}

#[test]
fn short_lived_nodes_of_one_network_do_not_use_up_its_share() {
    let count = 2 * PeerLimits::default().network_nodes as u16;
    let port = |n| SocketAddr::from(([10, 9, 9, 9], 1_000 + n));
    for (case, longest) in [
        ("they announce their ends", longest_wait(count, port, NodeEnd::Close, 5)),
        ("they fall silent", longest_wait(count, port, NodeEnd::Leave, 70)),
        ("they have one port", longest_wait(count, |_| port(0), NodeEnd::Leave, 5)),
    ] {
        assert!(longest < 1_000, "{case}: {longest} ms");
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn short_lived_nodes_of_this_machine_do_not_use_up_the_tables() {
    let port = |n| SocketAddr::from(([127, 0, 0, 1], 1_000 + n));
    let longest = longest_wait(SESSIONS_MAX as u16 + 20, port, NodeEnd::Close, 5);
    assert!(longest < 1_000, "{longest} ms");
}

#[test]
fn datagrams_for_a_former_node_get_few_answers() {
    let mut net = EndpointNet::new();
    start(&mut net, address(1), "ann", None);
    start(&mut net, address(2), "bob", Some(address(1)));
    net.run_until(ms(2_000), |net| sees(net, address(1), "bob"));
    let of_bob = net.log.iter().rfind(|(_, from, ..)| *from == address(2)).unwrap().3.clone();
    start(&mut net, address(1), "ann", None);
    let mut answers = 0;
    for n in 0..1_000 {
        let (now, from) = (net.now + ms(n), SocketAddr::from(([10, 9, 9, 9], 1 + n as u16)));
        net.node(1).handle_datagram(now, from, &mut of_bob.clone());
        answers += std::iter::from_fn(|| net.node(1).poll_transmit(now)).count();
    }
    assert_eq!(answers, 10);
}

#[test]
fn every_suspicion_time_works() {
    for time in [std::time::Duration::ZERO, std::time::Duration::MAX] {
        let mut net = EndpointNet::new();
        let config = Config { suspect_after: time, ..Config::new("ann".parse().unwrap(), [1; 32]) };
        let mut ann = Endpoint::new(config, net.now);
        ann.join(net.now, hall(), Order::Causal).unwrap();
        net.nodes.insert(address(1), ann);
        net.events.insert(address(1), Vec::new());
        start(&mut net, address(2), "bob", Some(address(1)));
        net.run_until(ms(5_000), |net| sees(net, address(2), "ann"));
    }
}

#[test]
fn jobs_that_have_closed_are_gone_from_the_links_and_cost_nothing() {
    for leaves_first in [true, false] {
        let mut net = EndpointNet::new();
        let (ann, bob) = (address(1), address(2));
        start(&mut net, ann, "ann", None);
        start(&mut net, bob, "bob", Some(ann));
        let sent_in_ten_seconds = |net: &mut EndpointNet| {
            net.run_for(ms(30_000));
            let before = net.nodes[&ann].stats().datagrams_sent;
            net.run_for(ms(10_000));
            net.nodes[&ann].stats().datagrams_sent - before
        };
        let usual = sent_in_ten_seconds(&mut net);
        for n in 0..30 {
            let (job, name) = (address(10 + n), format!("job{n}"));
            start(&mut net, job, &name, Some(ann));
            net.run_until(ms(20_000), |net| sees(net, job, "bob"));
            net.run_for(ms(n * 7));
            if leaves_first {
                end(&mut net, job, NodeEnd::Close);
            } else {
                net.nodes.get_mut(&job).unwrap().close_conversations();
                net.step();
                end(&mut net, job, NodeEnd::Crash);
                net.run_until(ms(20_000), |net| !sees(net, ann, &name));
                // Each has its place reserved for a while.
                net.run_for(ms(2_000));
            }
        }
        let afterwards = sent_in_ten_seconds(&mut net);
        for at in [ann, bob] {
            assert_eq!(net.nodes[&at].links(net.now).len(), 1, "{:?}", net.nodes[&at].links(net.now));
        }
        assert!(afterwards <= usual + usual / 10, "{afterwards} after {usual}");
    }
}
