//! Tests what a sender learns about members that read slowly or not at all.

use bytes::Bytes;
use decury::base::limits::{DELIVERIES_MAX, QUEUE_MESSAGES, UNDELIVERED_MAX};
use decury::{Event, GroupName, Order};

use crate::net::{EndpointNet, ms, texts};

fn lobby() -> GroupName {
    "lobby".parse().unwrap()
}

fn three(order: Order) -> EndpointNet {
    let mut net = EndpointNet { order, ..EndpointNet::new() };
    for n in 1..=3 {
        net.start(n, if n == 1 { &[] } else { &[1] });
    }
    net.run_until(ms(1000), |net| (1..=3).all(|n| net.members(n).len() == 3));
    net
}

/// Keeps a node's queue full for 50 ms. Returns the number of messages that it has accepted.
fn flood(net: &mut EndpointNet, n: u64, size: usize) -> usize {
    let mut sent = 0;
    for _ in 0..10 {
        let now = net.now;
        while net.node(n).send(now, lobby(), Bytes::from(vec![b'x'; size])).is_ok() {
            sent += 1;
        }
        net.run_for(ms(5));
    }
    net.log.clear();
    sent
}

fn awaited(net: &EndpointNet) -> Vec<String> {
    let member = |event: &Event| match event {
        Event::WaitingFor { member, .. } => Some(member.to_string()),
        _ => None,
    };
    net.events(1).iter().filter_map(member).collect()
}

#[test]
fn a_sender_names_the_member_that_has_stopped_reading_once_for_each_wait() {
    for order in [Order::Fifo, Order::Causal, Order::Total, Order::Safe] {
        for size in [10, 60_000] {
            let mut net = three(order);
            for waits in 1..=2 {
                net.lazy = vec![3];
                (0..40).for_each(|_| _ = flood(&mut net, 1, size));
                assert_eq!(awaited(&net), vec!["user3"; waits], "{order}, {size} bytes");
                net.lazy.clear();
                net.run_for(ms(1_000));
            }
        }
    }
}

#[test]
fn a_sender_names_the_member_that_acknowledges_nothing() {
    let mut net = three(Order::Causal);
    net.dead = vec![(1, 3), (2, 3)];
    (0..20).for_each(|_| _ = flood(&mut net, 1, 10));
    assert_eq!(awaited(&net), ["user3"]);
}

#[test]
fn a_slow_reader_is_not_named_and_shows_progress_until_it_stops() {
    let mut net = three(Order::Causal);
    net.lazy = vec![3];
    let progress = |net: &mut EndpointNet| net.node(1).outstanding(lobby()).unwrap().progress;
    for _ in 0..20 {
        let before = progress(&mut net);
        net.node(3).poll_event();
        [1, 2, 1, 2, 1, 2].into_iter().for_each(|n| _ = flood(&mut net, n, 10));
        assert_ne!(progress(&mut net), before);
    }
    assert_eq!(awaited(&net), [""; 0]);
    net.run_for(ms(300));
    let last = progress(&mut net);
    net.run_for(ms(3_000));
    assert_eq!(progress(&mut net), last);
}

#[test]
#[ignore = "slow: .ci/run"]
fn withheld_room_slows_the_others_but_not_the_member_itself() {
    let mut net = three(Order::Total);
    // The limits count fragments, and `Endpoint::send` packs four short messages into one.
    let (now, most) = (net.now, 4 * (UNDELIVERED_MAX + DELIVERIES_MAX) + QUEUE_MESSAGES);
    net.node(3).withhold(now, lobby(), usize::MAX);
    let sent = |net: &mut EndpointNet, n| (0..10).map(|_| flood(net, n, 10)).sum::<usize>();
    assert_eq!(sent(&mut net, 1), 4 * UNDELIVERED_MAX + QUEUE_MESSAGES);
    assert!(sent(&mut net, 3) > most);
    let now = net.now;
    net.node(3).withhold(now, lobby(), 0);
    assert!(sent(&mut net, 1) > most);
}

#[test]
fn a_member_that_abandons_its_queue_gets_it_back_and_the_rest_arrives() {
    let mut net = three(Order::Causal);
    net.lazy = vec![3];
    let sent: usize = (0..10).map(|_| flood(&mut net, 1, 10)).sum();
    let now = net.now;
    assert_eq!(net.node(1).abandon(now, lobby()).len(), QUEUE_MESSAGES);
    net.run_until(ms(1_000), |net| net.events(1).contains(&Event::Left { group: lobby(), clean: true }));
    net.lazy.clear();
    net.run_for(ms(100));
    assert_eq!(texts(net.events(3)).len(), sent - QUEUE_MESSAGES);
}
