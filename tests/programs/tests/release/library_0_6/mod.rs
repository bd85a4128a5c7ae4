//! A program written against the crate `decury` 0.6.0. It must compile unchanged against every later version.
//!
//! It names all that 0.6.0 has added to the documented items, and to the types in their signatures. `library` to
//! `library_0_5` do that for the earlier releases. `Meeting` and the module `io` have no additions. If this does not
//! compile or pass, change the library, never this file.
#![allow(dead_code, reason = "compiling is the test")]
#![allow(clippy::result_large_err, reason = "the signatures are the release's")]

use std::error::Error as StdError;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Duration;

use decury::details::Reached;
use decury::{
    Call, Error, GroupEvent, GroupOptions, Node, NodeBuilder, Order, PeerLink, Replica, ReplicaError,
    ReplicaOptions, StateMachine, UserName,
};

use super::map::Map;
use crate::process::PATIENCE;

/// Compiles only if the value has this type.
fn is<T>(_: T) {}

/// Compiles only if the call has this result.
fn gives<T, E>(_: Call<impl Future<Output = Result<T, E>> + Unpin>) {}

const _: fn(NodeBuilder, &str) -> NodeBuilder = NodeBuilder::advertise;
const _: fn(&Node) -> Vec<PeerLink> = Node::links;

fn link(it: PeerLink) -> impl Copy + Debug + PartialEq + Send + Sync + Unpin + 'static {
    is::<UserName>(it.name);
    is::<Reached>(it.route);
    is::<Option<Duration>>(it.round_trip);
    is::<Option<f64>>(it.loss);
    it
}

fn leader<S>(replica: &Replica<S>, known: Option<UserName>)
where
    S: StateMachine<Output: Send> + Send + 'static,
{
    gives::<Option<UserName>, ReplicaError>(replica.leader_changed(known));
}

/// Compiles only if a runtime with several threads can await the call.
fn leader_in_a_task(replica: &Replica<Map>) -> impl Future + Debug + Send + Unpin {
    replica.leader_changed(None)
}

fn builder(name: &str) -> NodeBuilder {
    Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE)
}

#[test]
fn a_node_lists_its_link_to_a_member() -> Result<(), Box<dyn StdError>> {
    let ann = builder("ann").start()?;
    assert_eq!(ann.links(), []);
    let hers = ann.open("lobby", Order::Causal)?;
    hers.send("anyone?").within(PATIENCE)?;

    let bob = builder("bob").peer(&ann.address().to_string()).start()?;
    let his = bob.open("lobby", GroupOptions::new(Order::Causal).never_found())?;
    his.send("hello").within(PATIENCE)?;
    while !matches!(hers.next().within(PATIENCE)?, GroupEvent::Message(it) if it.from == bob.name()) {}
    let [link] = ann.links()[..] else { panic!("{:?}", ann.links()) };
    assert_eq!((link.name, link.route), (bob.name(), Reached::Direct));
    assert!(link.loss.is_none_or(|share| (0.0..=1.0).contains(&share)));
    Ok(())
}

#[test]
fn a_node_advertises_addresses_with_and_without_a_port() -> Result<(), Box<dyn StdError>> {
    let ann = builder("ann").advertise("127.0.0.2:7401").advertise("127.0.0.3").start()?;
    let own_port = SocketAddr::new("127.0.0.3".parse()?, ann.address().port());
    assert_eq!(ann.addresses(), ["127.0.0.2:7401".parse()?, own_port]);

    assert!(matches!(builder("bob").advertise("0.0.0.0").start(), Err(Error::Address { .. })));
    let nine = (1..=9).fold(builder("bob"), |builder, n| builder.advertise(&format!("127.0.0.{n}")));
    assert!(matches!(nine.start(), Err(Error::Address { .. })));
    Ok(())
}

#[test]
fn a_replica_reports_its_leader_and_then_waits() -> Result<(), ReplicaError> {
    let ann = builder("ann").start()?;
    let options = ReplicaOptions::new(["ann"]).give_up_after(PATIENCE);
    let replica = Replica::start(&ann, "map", options, Map::default())?;
    let leader = replica.leader_changed(None).wait()?;
    assert_eq!(leader, Some(ann.name()));
    assert!(replica.leader_changed(leader).within(Duration::from_millis(10)).is_err());
    replica.shutdown().wait()
}
