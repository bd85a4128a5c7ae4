//! A program written against the crate `decury` 0.7.0. It must compile unchanged against every later version.
//!
//! It names all that 0.7.0 has added to the documented items, and to the types in their signatures. `library` to
//! `library_0_6` do that for the earlier releases. `Meeting` and the module `io` have no additions. If this does not
//! compile or pass, change the library, never this file.
#![allow(clippy::result_large_err, reason = "the signatures are the release's")]

use std::error::Error as StdError;
use std::net::SocketAddr;

use decury::{Node, NodeBuilder, Replica, ReplicaInfo, ReplicaOptions, UserName};

use super::map::Map;
use crate::process::PATIENCE;

const _: fn(ReplicaInfo) -> u64 = |info| info.term;

fn builder(name: &str) -> NodeBuilder {
    Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE)
}

#[test]
fn a_node_advertises_a_host_name_with_and_without_a_port() -> Result<(), Box<dyn StdError>> {
    let ann = builder("ann").advertise("localhost:7401").start()?;
    let bob = builder("bob").advertise("localhost").start()?;
    for (node, port) in [(&ann, 7401), (&bob, bob.address().port())] {
        // The name may also stand for `::1`.
        assert!(node.addresses().contains(&SocketAddr::from(([127, 0, 0, 1], port))));
        assert!(node.addresses().iter().all(|address| address.ip().is_loopback() && address.port() == port));
    }
    Ok(())
}

#[test]
fn the_successor_of_a_leader_has_a_higher_term() -> Result<(), Box<dyn StdError>> {
    const VOTERS: [&str; 3] = ["ann", "bob", "cid"];
    let ann = builder("ann").start()?;
    let peer = ann.address().to_string();
    let nodes = [ann, builder("bob").peer(&peer).start()?, builder("cid").peer(&peer).start()?];
    let mut replicas = Vec::new();
    for node in &nodes {
        let options = ReplicaOptions::new(VOTERS).give_up_after(PATIENCE);
        replicas.push((node.name(), Replica::start(node, "map", options, Map::default())?));
    }
    // A voter that has started empty counts only once it holds the state.
    for (_, replica) in &replicas {
        while replica.info()?.holders.len() < VOTERS.len() {
            replica.submit(&("key".to_owned(), "value".to_owned())).within(PATIENCE)?;
        }
    }
    let first = leader_after(&replicas[0].1, None)?;
    let place = replicas.iter().position(|(name, _)| Some(*name) == first.leader).ok_or("no voter leads")?;
    replicas.remove(place).1.shutdown().wait()?;

    let second = leader_after(&replicas[0].1, first.leader)?;
    assert!(0 < first.term && first.term < second.term, "{first:?}, and then {second:?}");
    Ok(())
}

/// Waits until there is a leader, and it is not the former one.
fn leader_after(replica: &Replica<Map>, former: Option<UserName>) -> Result<ReplicaInfo, Box<dyn StdError>> {
    loop {
        let info = replica.info()?;
        if info.leader.is_some() && info.leader != former {
            return Ok(info);
        }
        replica.leader_changed(info.leader).within(PATIENCE)?;
    }
}
