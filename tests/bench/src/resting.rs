//! The traffic of ten library nodes that rest, each with a replica, on real sockets.

use std::thread;
use std::time::Duration;

use decury::{Node, Replica, ReplicaOptions};

use super::durable::voter::Map;
use super::member::Outcome;

/// The bytes of Ethernet, IPv4 and UDP around a datagram.
const HEADERS: u64 = 42;
/// The time in which the gossip slows down.
const SETTLES_IN: Duration = Duration::from_secs(60);
/// It covers the two minutes after which sessions and statuses are renewed.
const MEASURED_FOR: Duration = Duration::from_secs(120);

pub(crate) fn measure() -> Outcome<()> {
    let names = Vec::from_iter((0..10).map(|number| format!("m{number}")));
    let mut nodes: Vec<Node> = Vec::new();
    let mut replicas = Vec::new();
    for name in &names {
        let node = Node::builder(name).bind("127.0.0.1:0").rest_when_idle().start()?;
        if let Some(first) = nodes.first() {
            node.add_peer(&first.address().to_string())?;
        }
        replicas.push(Replica::start(&node, "map", ReplicaOptions::new(&names), Map::default())?);
        nodes.push(node);
    }
    let leader = replicas[0].leader_changed(None).wait()?;
    replicas[0].submit(&("key".to_owned(), "value".to_owned())).wait()?;
    thread::sleep(SETTLES_IN);

    let sent = |node: &Node| node.traffic().bytes_sent + node.stats().datagrams_sent * HEADERS;
    let before = Vec::from_iter(nodes.iter().map(sent));
    thread::sleep(MEASURED_FOR);
    for (node, before) in nodes.iter().zip(before) {
        let role = if Some(node.name()) == leader { "leader" } else { "follower" };
        println!(
            "{} {role:8} {:5} bytes a second",
            node.name(),
            (sent(node) - before) / MEASURED_FOR.as_secs()
        );
    }
    Ok(())
}
