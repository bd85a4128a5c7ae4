//! Tests [`Node`] over real sockets on the loopback interface.

#![allow(clippy::unwrap_used, reason = "a setup that fails is a test that fails")]

mod ending;
mod flow;
mod groups;
mod key_file;
mod replicas;
mod requests;
mod waiting;

use std::fmt::Debug;
use std::net::UdpSocket;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Wake};
use std::time::{Duration, Instant};

use decury::{Cause, Error, Event, GroupError, GroupName, Node, Order};

const PATIENCE: Duration = Duration::from_secs(20);

/// Waits for an event that `pick` accepts.
fn until<T>(node: &Node, mut pick: impl FnMut(Event) -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let Some(event) = node.next_event_within(left).unwrap() else { panic!("it did not happen") };
        if let Some(found) = pick(event) {
            return found;
        }
    }
}

fn next_text(node: &Node) -> String {
    until(node, |event| match event {
        Event::Message(message) => Some(message.text().into_owned()),
        _ => None,
    })
}

/// Compiles only if a runtime with several threads can await the call. No signature says that.
fn sendable<F: Future + Debug + Send + Unpin>(call: F) -> F {
    call
}

/// Starts ann and bob, and waits until both are in the group.
fn pair(order: Order) -> (Node, Node, GroupName) {
    let ann = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&ann.address().to_string()).start().unwrap();
    let group = ann.join("Lobby", order).unwrap();
    assert_eq!(bob.join("lobby", order).unwrap(), group);
    for node in [&ann, &bob] {
        until(node, |event| match event {
            Event::Joined { view, .. } | Event::View { view, .. } => (view.members.len() == 2).then_some(()),
            _ => None,
        });
    }
    (ann, bob, group)
}

#[test]
fn messages_sent_before_the_join_and_faster_than_the_group_arrive_in_order() {
    const COUNT: usize = 5_000;
    let ann = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let group = ann.join("lobby", Order::Total).unwrap();
    let sender = ann.clone();
    let sending = std::thread::spawn(move || {
        for number in 1..=COUNT {
            sender.send(group, number.to_string()).unwrap();
        }
    });
    for number in 1..=COUNT {
        assert_eq!(next_text(&ann), number.to_string());
    }
    sending.join().unwrap();
}

#[test]
fn a_node_that_is_closed_leaves_its_groups_after_what_it_has_sent() {
    let (ann, bob, group) = pair(Order::Causal);
    bob.send(group, "goodbye").unwrap();
    bob.close();
    until(&ann, |event| {
        matches!(event, Event::Message(message) if message.text() == "goodbye").then_some(())
    });
    let cause = until(&ann, |event| match event {
        Event::View { cause, left, .. } if !left.is_empty() => Some(cause),
        _ => None,
    });
    assert_eq!(cause, Cause::Leave);
    assert_eq!(ann.members(group).len(), 1);
}

#[test]
fn a_node_whose_last_handle_is_dropped_leaves_its_groups_too() {
    let (ann, bob, _) = pair(Order::Causal);
    drop(bob);
    let cause = until(&ann, |event| match event {
        Event::View { cause, left, .. } if !left.is_empty() => Some(cause),
        _ => None,
    });
    assert_eq!(cause, Cause::Leave);
}

#[test]
fn leaving_ends_a_stay_also_while_the_group_is_being_looked_for() {
    let node = Node::builder("ann").bind("127.0.0.1:0").peer("127.0.0.1:9").start().unwrap();
    let group = node.join("lobby", Order::Causal).unwrap();
    node.leave(group).unwrap();
    until(&node, |event| matches!(event, Event::Left { .. }).then_some(()));
    assert!(matches!(node.send(group, "late"), Err(Error::NotAMember(_))));
    assert_eq!(node.join("lobby", Order::Causal).unwrap(), group, "the way back is open");
    node.leave(group).unwrap();
    node.join("lobby", Order::Causal).unwrap();
    until(&node, |event| matches!(event, Event::Left { .. }).then_some(()));
    node.send(group, "the end of the former stay does not end this one").unwrap();
}

#[test]
fn mistakes_are_explained() {
    let explain = |error: Error| error.to_string();
    assert!(explain(Node::builder("a b").start().unwrap_err()).contains("\"a b\""));
    assert!(explain(Node::builder("ann").bind("nowhere").start().unwrap_err()).contains("write it like"));
    for peer in ["", "ann.example", "ann.example:0", "ann.example:70000", "a b:7401", ":7401", "::1"] {
        let refused = Node::builder("ann").bind("127.0.0.1:0").peer(peer).start().unwrap_err();
        assert!(matches!(refused, Error::Address { address, .. } if address == peer), "{peer}");
    }
    let node = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let taken = Node::builder("bob").bind(&node.address().to_string()).start().unwrap_err();
    assert!(explain(taken).contains("port 0 takes any free port"));
    let group = node.join("lobby", Order::Causal).unwrap();
    assert!(explain(node.join("lobby", Order::Causal).unwrap_err()).contains("already in that group"));
    assert!(explain(node.send(group, "").unwrap_err()).ends_with("this one has 0"));
    assert!(explain(node.leave("cinema".parse().unwrap()).unwrap_err()).contains("not in #cinema"));
    let other = node.clone();
    node.close();
    assert!(matches!(other.send(group, "late"), Err(Error::Stopped(_))));
    assert!(matches!(other.join("cinema", Order::Causal), Err(Error::Stopped(_))));
    assert!(matches!(other.leave(group), Err(Error::Stopped(_))));
}

#[test]
fn a_node_reports_the_link_to_each_peer() {
    let (ann, bob, _) = pair(Order::Causal);
    let [link] = ann.links()[..] else { panic!("{:?}", ann.links()) };
    assert_eq!((link.name, link.route), (bob.name(), decury::details::Reached::Direct));
    assert!(link.round_trip.is_some() && link.loss.is_some_and(|loss| loss < 1.0), "{link:?}");
}

#[test]
fn nodes_that_rest_when_idle_talk_and_count_their_bytes() {
    let builder = |name| Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE).rest_when_idle();
    let ann = builder("ann").start().unwrap();
    let bob = builder("bob").peer(&ann.address().to_string()).start().unwrap();
    meet(&ann, &bob);
    let lobby = "lobby".parse().unwrap();
    let text = "x".repeat(10_000);
    bob.send(lobby, text.clone()).unwrap();
    assert_eq!(next_text(&ann), text);
    assert!(bob.traffic().bytes_sent >= 10_000);
    assert!(ann.traffic().bytes_received >= 10_000);
    assert!(bob.reached_by_multicast(lobby).is_empty());
}

#[test]
fn advertised_addresses_replace_those_of_the_machine() {
    let builder = || Node::builder("ann").bind("127.0.0.1:0");
    let node = builder().advertise("192.0.2.1").advertise("[2001:db8::1]:7").start().unwrap();
    let expected = [format!("192.0.2.1:{}", node.address().port()), "[2001:db8::1]:7".to_owned()];
    assert_eq!(node.addresses(), expected.map(|address| address.parse().unwrap()));
    for (name, port) in [("localhost:7401", Some(7401)), ("localhost", None)] {
        let node = builder().advertise(name).start().unwrap();
        let expected = ([127, 0, 0, 1], port.unwrap_or(node.address().port())).into();
        assert!(node.addresses().contains(&expected), "{:?}", node.addresses());
    }
    for wrong in ["", "no where", "0.0.0.0", "224.0.0.1:7", "192.0.2.1:70000"] {
        let refused = builder().advertise(wrong).start().unwrap_err();
        assert!(matches!(refused, Error::Address { address, .. } if address == wrong), "{wrong}");
    }
    let nine = (1..=9).fold(builder(), |builder, n| builder.advertise(&format!("127.0.0.{n}")));
    assert!(matches!(nine.start(), Err(Error::Address { .. })));
}

#[test]
fn numbers_that_are_no_address_are_not_advertised() {
    for wrong in ["7401", "7401:7401", "192.168.1.010", "192.168.1.010:7401", "192.168.1", "0X7f.0.0.1"] {
        let refused = Node::builder("ann").bind("127.0.0.1:0").advertise(wrong).start().unwrap_err();
        let Error::Address { address, reason } = refused else { panic!("{wrong}: {refused}") };
        assert_eq!(address, wrong);
        assert!(reason.to_string().starts_with("not an IP address"), "{wrong}: {reason}");
    }
}

fn meet(ann: &Node, bob: &Node) {
    for node in [ann, bob] {
        node.join("lobby", Order::Causal).unwrap();
    }
    until(bob, |event| match event {
        Event::Joined { view, .. } | Event::View { view, .. } => (view.members.len() == 2).then_some(()),
        _ => None,
    });
}

#[test]
fn the_address_of_a_node_with_the_default_socket_is_a_peer_also_by_name() {
    for by_name in [false, true] {
        let ann = Node::builder("ann").start().unwrap();
        let peer =
            if by_name { format!("localhost:{}", ann.address().port()) } else { ann.address().to_string() };
        meet(&ann, &Node::builder("bob").bind("127.0.0.1:0").peer(&peer).start().unwrap());
    }
}

#[test]
fn extreme_arguments_work() {
    let limits =
        |n| decury::PeerLimits { network_nodes: n, user_nodes: n, handshakes: n, network_handshakes: n };
    let builder = |name| Node::builder(name).bind("127.0.0.1:0");
    let ann = builder("ann").suspect_after(Duration::MAX).limits(limits(u32::MAX)).start().unwrap();
    let peer = ann.address().to_string();
    let cid = builder("cid").suspect_after(Duration::ZERO).limits(limits(0)).peer(&peer).start().unwrap();
    let bob = builder("bob").suspect_after(Duration::MAX).peer(&peer).start().unwrap();
    meet(&ann, &bob);
    assert!(matches!(cid.next_event_within(Duration::ZERO), Ok(None)));
    assert!(matches!(ann.next_event_within(Duration::MAX), Ok(Some(_))));
    let events = cid.clone().into_channel(usize::MAX).unwrap();
    cid.join("cinema", Order::Safe).unwrap();
    assert!(matches!(events.recv_timeout(PATIENCE), Ok(Event::Joined { .. })));
    [ann, bob, cid].into_iter().for_each(|node| assert_eq!(node.shutdown().unwrap(), []));
}

/// A waker that panics on the node's thread, once it is armed.
#[derive(Default)]
struct Bomb(AtomicBool);

impl Wake for Bomb {
    fn wake(self: Arc<Self>) {
        assert!(!self.0.load(Ordering::SeqCst), "a bomb");
    }
}

#[test]
fn a_panic_of_the_nodes_thread_ends_all_waits() {
    // While the node waits for this silent peer, its groups have no events.
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let node = Node::builder("ann").bind("127.0.0.1:0").peer(&silent.local_addr().unwrap().to_string());
    let node = node.start().unwrap();
    let mined = node.open("mined", Order::Causal).unwrap();
    let bomb = Arc::new(Bomb::default());
    assert!(pin!(mined.next()).poll(&mut Context::from_waker(&bomb.clone().into())).is_pending());
    let group = node.join("lobby", Order::Causal).unwrap();
    let events = node.clone().into_channel(10).unwrap();
    bomb.0.store(true, Ordering::SeqCst);
    let errors = std::thread::scope(|scope| {
        let sender = scope.spawn(|| std::iter::repeat_with(|| node.send(group, "x")).find_map(Result::err));
        [
            std::iter::repeat_with(|| node.next_event()).find_map(Result::err).unwrap(),
            sender.join().unwrap().unwrap(),
        ]
    });
    events.iter().for_each(drop);
    assert_eq!(node.members(group), []);
    assert!(matches!(mined.next().wait(), Err(GroupError::Failed(_))));
    for error in errors.into_iter().chain([node.shutdown().unwrap_err()]) {
        assert!(matches!(&error, Error::Stopped(reason) if reason.contains("panicked")), "{error}");
    }
}
