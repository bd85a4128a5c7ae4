//! `Traffic`, idle mode, IP multicast, and the other additions to `Node`, `Endpoint` and the module `io`.

use super::*;

const _: fn(NodeBuilder) -> NodeBuilder = NodeBuilder::multicast;
const _: fn(NodeBuilder) -> NodeBuilder = NodeBuilder::rest_when_idle;
const _: fn(&Node, GroupName) -> Vec<UserName> = Node::reached_by_multicast;
const _: fn(&Node) -> Traffic = Node::traffic;

const _: fn(&Endpoint, GroupName) -> Vec<UserName> = Endpoint::reached_by_multicast;
const _: fn(&mut Endpoint, GroupName, Former, Vec<MemberId>) = Endpoint::remember_in_order;
const _: fn(&mut Endpoint) = Endpoint::rest_when_idle;
const _: fn(&Endpoint) -> Traffic = Endpoint::traffic;
const _: fn(&mut Endpoint) = Endpoint::use_multicast;

const _: fn(&mut Driver) -> io::Result<()> = Driver::open_multicast;
const _: fn(bool) -> Option<IpAddr> = decury::io::nearby_address;
const _: mio::Token = decury::io::token::CASTS_V4;
const _: mio::Token = decury::io::token::CASTS_V6;

implements!(Traffic: Copy + Debug + Default + Eq);
fn traffic(it: Traffic) -> (u64, u64) {
    (it.bytes_sent, it.bytes_received)
}

#[test]
fn nodes_that_rest_when_idle_talk_and_count_their_bytes() -> Result<(), Box<dyn StdError>> {
    let builder = |name| Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE).rest_when_idle();
    let ann = builder("ann").start()?;
    let hers = ann.open("lobby", Order::Causal)?;
    let text = "x".repeat(10_000);
    hers.send(&text).within(PATIENCE)?;

    let bob = builder("bob").peer(&ann.address().to_string()).start()?;
    let his = bob.open("lobby", GroupOptions::new(Order::Causal).never_found())?;
    let message = loop {
        if let GroupEvent::Message(message) | GroupEvent::History(message) = his.next().within(PATIENCE)? {
            break message;
        }
    };
    assert_eq!(message.text(), text);
    assert!(ann.traffic().bytes_sent >= 10_000);
    assert!(bob.traffic().bytes_received >= 10_000);
    assert!(ann.reached_by_multicast(hers.name()).is_empty());
    Ok(())
}
