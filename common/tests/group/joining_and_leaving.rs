//! Tests the life of a group, from founding to leaving.

use bytes::Bytes;
use decury::base::id::{GroupId, Incarnation};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::{Cause, Config, Endpoint, Event, JoinGroup, Protection};
use decury::machine::Machine;
use decury::order::Order;
use decury::wire::membership::Refusal;

use crate::net::{EndpointNet, address, addresses, ms, texts};

#[test]
fn three_nodes_join_talk_and_part() {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    net.start(2, &[1]);
    net.start(3, &[2, 1]);
    net.run_until(ms(1000), |net| (1..=3).all(|n| net.members(n).len() == 3));

    let lobby = "lobby".parse().unwrap();
    for n in 1..=3 {
        let now = net.now;
        net.node(n).send(now, lobby, Bytes::from(format!("hello from {n}"))).unwrap();
    }
    net.run_until(ms(1000), |net| (1..=3).all(|n| texts(net.events(n)).len() == 3));

    let now = net.now;
    net.node(3).send(now, lobby, Bytes::from_static(b"bye")).unwrap();
    net.node(3).leave(now, lobby).unwrap();
    let parted = |event: &Event| matches!(event, Event::View { cause: Cause::Leave, .. });
    net.run_until(ms(100), |net| (1..=2).all(|n| net.events(n).last().is_some_and(parted)));
    for n in 1..=2 {
        assert_eq!(net.members(n), [1, 2]);
        assert_eq!(texts(net.events(n)).last().unwrap(), "bye");
    }
    net.run_until(ms(1000), |net| matches!(net.events(3).last(), Some(Event::Left { clean: true, .. })));
}

#[test]
fn a_message_that_answers_an_event_leaves_at_once() {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    net.start(2, &[1]);
    net.run_until(ms(1000), |net| (1..=2).all(|n| net.members(n).len() == 2));
    let now = net.now;
    let node = net.node(1);
    // The driver has sent everything, and then the application handles an event.
    while node.poll_transmit(now).is_some() {}
    node.send(now, "lobby".parse().unwrap(), Bytes::from_static(b"answer")).unwrap();
    assert!(node.poll_timeout().is_some_and(|wakeup| wakeup.at <= now));
    assert!(node.poll_transmit(now).is_some());
}

#[test]
fn a_crash_is_suspected_and_the_rest_goes_on() {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    for n in 2..=5 {
        net.start(n, &[1]);
    }
    net.run_until(ms(1000), |net| (1..=5).all(|n| net.members(n).len() == 5));
    net.nodes.remove(&address(1));
    net.run_until(ms(2300), |net| (2..=5).all(|n| net.members(n) == [2, 3, 4, 5]));
    let suspected = |event: &Event| matches!(event, Event::View { cause: Cause::Suspected, .. });
    net.run_until(ms(1), |net| (2..=5).all(|n| net.events(n).last().is_some_and(suspected)));
}

#[test]
fn a_frame_of_random_bytes_is_harmless() {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    net.run_until(ms(100), |net| net.members(1) == [1]);
    let mut rng = Rng::from_seed(1);
    for _ in 0..10_000 {
        let mut bytes: Vec<u8> = (0..rng.below(200)).map(|_| rng.below(24) as u8).collect();
        bytes.splice(..0, [1, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
        let now = net.now;
        net.node(1).handle_datagram(now, address(9), &mut bytes);
        while net.node(1).poll_transmit(now).is_some() {}
    }
    assert_eq!(net.members(1), [1]);
}

#[test]
fn a_lone_leaver_gets_all_its_own_messages_however_slowly_it_reads() {
    const SAID: u64 = 20;
    let (now, lobby) = (Instant::from_micros(1_000), "lobby".parse().unwrap());
    let config = Config {
        protection: Protection::Plain(Incarnation(1)),
        name: "ann".parse().unwrap(),
        addresses: addresses(1),
        suspect_after: ms(2000),
        history: 0,
        store: 0,
        deliveries: 2,
        limits: decury::PeerLimits::default(),
        seed: 1,
    };
    let mut endpoint = Endpoint::new(config, now);
    let join = JoinGroup { name: lobby, id: GroupId(7), order: Order::Causal, contacts: vec![] };
    endpoint.join_through(now, join).unwrap();
    endpoint.handle_timeout(now);
    for _ in 0..SAID {
        endpoint.send(now, lobby, Bytes::from_static(b"x")).unwrap();
    }
    endpoint.leave(now, lobby).unwrap();
    let events: Vec<Event> = std::iter::from_fn(|| endpoint.poll_event()).collect();
    assert_eq!(texts(&events).len() as u64, SAID);
    assert!(matches!(events.last(), Some(Event::Left { clean: true, .. })), "{events:?}");
}

#[test]
fn a_join_that_requires_members_founds_no_group() {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    net.start(2, &[1]);
    net.run_until(ms(1000), |net| net.members(2).len() == 2);
    let (now, attic) = (net.now, "attic".parse().unwrap());
    let join = JoinGroup { name: attic, id: GroupId(8), order: Order::Total, contacts: vec![net.contact(1)] };
    net.node(2).join_through(now, join).unwrap();
    net.node(2).require_members(attic);
    let is_refused = |event: &Event| matches!(event, Event::Refused { group, reason: Refusal::NotHere } if *group == attic);
    net.run_until(ms(2000), |net| net.events[&address(2)].iter().any(is_refused));
    assert!(net.node(2).view(attic).is_none());
}

#[test]
fn a_joining_node_takes_no_other_order_than_that_of_its_group() {
    let mut net = EndpointNet::new();
    net.order = Order::Fifo;
    net.start(1, &[]);
    net.order = Order::Total;
    net.start(2, &[1]);
    net.run_for(ms(500));
    assert_eq!(net.members(1), [1]);
}
