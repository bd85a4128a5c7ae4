//! Private messages arrive in order and exactly once between running nodes.

use bytes::Bytes;
use decury::base::id::{Incarnation, UserName};
use decury::base::limits::{CONVERSATIONS_MAX, MESSAGE_MAX};
use decury::endpoint::{Correspondent, Event, SendError};

use crate::net::{EndpointNet, addresses, ms};

/// Creates two nodes that share no group and do not know each other.
pub(crate) fn strangers() -> EndpointNet {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    net.start(2, &[]);
    net.run_until(ms(1000), |net| (1..=2).all(|n| net.members(n).len() == 1));
    net
}

fn node(n: u64) -> Correspondent {
    Correspondent {
        name: format!("user{n}").parse().unwrap(),
        incarnation: Incarnation(n),
        addresses: addresses(n),
    }
}

pub(crate) fn send(net: &mut EndpointNet, from: u64, to: u64, text: &str) -> Result<(), SendError> {
    let now = net.now;
    net.node(from).send_private(now, &node(to), Bytes::from(text.to_owned())).map(|_| ())
}

pub(crate) fn heard(net: &EndpointNet, n: u64) -> Vec<String> {
    let text = |event: &Event| match event {
        Event::Private { payload, .. } => Some(String::from_utf8(payload.to_vec()).unwrap()),
        _ => None,
    };
    net.events(n).iter().filter_map(text).collect()
}

pub(crate) fn confirmed(net: &EndpointNet, n: u64) -> usize {
    net.events(n).iter().filter(|event| matches!(event, Event::Confirmed { .. })).count()
}

pub(crate) fn unconfirmed(net: &EndpointNet, n: u64) -> usize {
    let lost = |event: &Event| match event {
        Event::Unconfirmed { ids, .. } => ids.len(),
        _ => 0,
    };
    net.events(n).iter().map(lost).sum()
}

fn numbers(first: usize, last: usize) -> Vec<String> {
    (first..=last).map(|n| n.to_string()).collect()
}

#[test]
fn two_users_without_a_common_group_exchange_messages_in_order_and_once() {
    let mut net = strangers();
    for n in 1..=200 {
        send(&mut net, 1, 2, &n.to_string()).unwrap();
        send(&mut net, 2, 1, &n.to_string()).unwrap();
    }
    net.run_until(ms(1000), |net| (1..=2).all(|n| confirmed(net, n) == 200));
    assert_eq!(heard(&net, 1), numbers(1, 200));
    assert_eq!(heard(&net, 2), numbers(1, 200));
    assert!(!net.node(1).has_unconfirmed());
    assert_eq!(net.node(1).find("user2".parse().unwrap()), Some(node(2)));
    assert_eq!(net.members(1), [1], "to talk in private is not to meet in a group");
}

#[test]
fn the_largest_message_arrives_and_more_than_the_window_is_refused_for_the_moment() {
    let mut net = strangers();
    let largest = "x".repeat(MESSAGE_MAX);
    let mut taken = 0;
    while send(&mut net, 1, 2, &largest).is_ok() {
        taken += 1;
    }
    assert_eq!(send(&mut net, 1, 2, &largest), Err(SendError::Busy));
    assert!(taken > 1);
    let writable = |event: &Event| matches!(event, Event::PrivateWritable { .. });
    net.run_until(ms(5000), |net| net.events(1).iter().any(writable));
    send(&mut net, 1, 2, "more").unwrap();
    net.run_until(ms(5000), |net| heard(net, 2).len() == taken + 1);
    assert!(heard(&net, 2)[..taken].iter().all(|text| *text == largest));
    assert_eq!(send(&mut net, 1, 1, "myself"), Err(SendError::NotAMember));
    assert_eq!(send(&mut net, 1, 2, ""), Err(SendError::Size));
}

#[test]
fn a_short_cut_delays_and_loses_nothing() {
    let mut net = strangers();
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1000), |net| confirmed(net, 1) == 1);
    net.dead = vec![(1, 2)];
    for n in 2..=20 {
        send(&mut net, 1, 2, &n.to_string()).unwrap();
    }
    net.run_for(ms(6000));
    assert_eq!((confirmed(&net, 1), unconfirmed(&net, 1)), (1, 0));
    assert_eq!(net.node(1).find("user2".parse().unwrap()), None, "it is out of reach");
    net.dead.clear();
    net.run_until(ms(5000), |net| confirmed(net, 1) == 20);
    assert_eq!(heard(&net, 2), numbers(1, 20));
}

#[test]
fn messages_that_a_long_cut_left_unconfirmed_are_reported_and_never_arrive_late() {
    let mut net = strangers();
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1000), |net| confirmed(net, 1) == 1);
    net.dead = vec![(1, 2)];
    send(&mut net, 1, 2, "2").unwrap();
    send(&mut net, 1, 2, "3").unwrap();
    net.run_until(ms(15_000), |net| unconfirmed(net, 1) == 2);
    net.dead.clear();
    net.run_for(ms(3000));
    send(&mut net, 1, 2, "4").unwrap();
    net.run_until(ms(5000), |net| confirmed(net, 1) == 2);
    assert_eq!(heard(&net, 2), ["1", "4"]);
}

#[test]
fn nothing_overtakes_what_a_user_s_former_node_left_unconfirmed() {
    let mut net = strangers();
    net.accepts_private = false;
    send(&mut net, 1, 2, "1").unwrap();
    send(&mut net, 1, 2, "2").unwrap();
    net.run_until(ms(1000), |net| heard(net, 2).len() == 2);
    net.start_as(3, 2, &[]);
    let next = Correspondent { name: "user2".parse().unwrap(), ..node(3) };
    let send = |net: &mut EndpointNet| {
        let now = net.now;
        net.node(1).send_private(now, &next, Bytes::from_static(b"3")).map(|_| ())
    };
    net.lazy = vec![1];
    for _ in 0..3 {
        assert_eq!(send(&mut net), Err(SendError::Busy), "the application has not taken the first two back");
        net.run_for(ms(1000));
    }
    net.lazy.clear();
    let is_writable = |event: &Event| matches!(event, Event::PrivateWritable { .. });
    net.run_until(ms(5000), |net| net.events(1).iter().any(is_writable));
    let events: Vec<&Event> =
        net.events(1).iter().filter(|event| !matches!(event, Event::Back { .. })).collect();
    let private = |event: &&&Event| is_writable(event) || matches!(event, Event::Unconfirmed { .. });
    let private: Vec<_> = events.iter().filter(private).collect();
    assert!(
        matches!(private[..], [Event::Unconfirmed { ids, .. }, Event::PrivateWritable { .. }] if ids.len() == 2)
    );
    send(&mut net).unwrap();
    net.run_until(ms(5000), |net| heard(net, 3) == ["3"]);
}

#[test]
fn a_node_that_ends_informs_its_peers_and_its_successor_is_another_node() {
    let mut net = strangers();
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1000), |net| confirmed(net, 1) == 1);
    net.node(2).close_conversations();
    net.run_for(ms(5));
    net.nodes.remove(&crate::net::address(2));
    assert_eq!(net.node(1).find("user2".parse().unwrap()), None, "it has said that it ends");
    send(&mut net, 1, 2, "2").unwrap();
    assert_eq!(
        net.node(1).find("user2".parse().unwrap()),
        None,
        "a late conversation does not bring it back"
    );
    net.run_until(ms(15_000), |net| unconfirmed(net, 1) == 1);
}

#[test]
fn an_idle_conversation_adds_nothing_to_heartbeats() {
    let mut net = EndpointNet::new();
    net.start(1, &[]);
    net.start(2, &[1]);
    let largest_datagram = |net: &mut EndpointNet| {
        net.run_for(ms(3000));
        net.log.clear();
        net.run_for(ms(3000));
        net.log.iter().map(|(.., datagram)| datagram.len()).max().unwrap()
    };
    let before = largest_datagram(&mut net);
    send(&mut net, 1, 2, "1").unwrap();
    // Counters grow by a few bytes. An acknowledgement has over 30.
    assert!(largest_datagram(&mut net) < before + 16);
    assert_eq!(confirmed(&net, 1), 1);
}

#[test]
fn a_conversation_that_is_over_leaves_nothing_behind() {
    let mut net = strangers();
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1000), |net| confirmed(net, 1) == 1);
    net.run_for(ms(45_000));
    assert!(net.node(1).find("user2".parse().unwrap()).is_some(), "they have met, and are still there");
    send(&mut net, 1, 2, "2").unwrap();
    net.run_until(ms(1000), |net| confirmed(net, 1) == 2);
    assert_eq!(heard(&net, 2), ["1", "2"]);
}

#[test]
fn a_listener_that_does_not_listen_slows_the_speaker_and_loses_nothing() {
    let mut net = strangers();
    net.lazy = vec![2];
    let mut said = 0;
    for _ in 0..400 {
        while send(&mut net, 1, 2, &(said + 1).to_string()).is_ok() {
            said += 1;
        }
        net.run_for(ms(5));
    }
    assert!(said < 10_000, "{said} messages were taken for one who does not listen");
    net.lazy.clear();
    net.run_until(ms(20_000), |net| heard(net, 2).len() == said);
    assert_eq!(heard(&net, 2), numbers(1, said));
}

#[test]
fn unaccepted_messages_are_not_confirmed() {
    let mut net = strangers();
    net.accepts_private = false;
    for n in 1..=3 {
        send(&mut net, 1, 2, &n.to_string()).unwrap();
    }
    net.run_until(ms(1000), |net| heard(net, 2).len() == 3);
    net.run_for(ms(1000));
    assert_eq!(confirmed(&net, 1), 0);
    let ids: Vec<_> = net
        .events(2)
        .iter()
        .filter_map(|event| match event {
            Event::Private { id, .. } => Some(*id),
            _ => None,
        })
        .collect();
    let now = net.now;
    net.node(2).accept_private(now, ids[1]);
    net.run_until(ms(100), |net| confirmed(net, 1) == 2);
    net.run_for(ms(1000));
    assert_eq!(confirmed(&net, 1), 2);
}

/// A cut made the speaker give up messages that had already arrived. Its next messages come after them.
#[test]
fn events_of_a_former_conversation_come_before_those_of_the_next() {
    let mut net = strangers();
    net.lazy = vec![2];
    send(&mut net, 1, 2, "1").unwrap();
    send(&mut net, 1, 2, "2").unwrap();
    net.step();
    net.run_for(ms(1000));
    net.dead = vec![(1, 2)];
    net.run_until(ms(15_000), |net| unconfirmed(net, 1) == 2);
    net.dead.clear();
    net.run_for(ms(3000));
    send(&mut net, 1, 2, "3").unwrap();
    net.run_for(ms(1000));
    net.lazy.clear();
    net.run_until(ms(5000), |net| heard(net, 2).len() == 3);
    assert_eq!(heard(&net, 2), ["1", "2", "3"]);
}

fn writable(net: &EndpointNet, n: u64) -> Vec<UserName> {
    let room = |event: &Event| match event {
        Event::PrivateWritable { to } => Some(*to),
        _ => None,
    };
    net.events(n).iter().filter_map(room).collect()
}

#[test]
fn a_finished_conversation_makes_room_for_a_new_one_and_room_is_reported() {
    let mut net = strangers();
    let others = 10..10 + CONVERSATIONS_MAX as u64;
    for n in others.clone() {
        net.start(n, &[]);
        send(&mut net, 1, n, "1").unwrap();
    }
    assert_eq!(send(&mut net, 1, 2, "1"), Err(SendError::Busy), "none of them is confirmed");
    assert_eq!(writable(&net, 1), []);
    net.run_until(ms(2000), |net| confirmed(net, 1) == CONVERSATIONS_MAX && !writable(net, 1).is_empty());
    assert_eq!(writable(&net, 1), ["user2".parse().unwrap()]);
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(2000), |net| heard(net, 2) == ["1"]);
    // The node that made room starts again, at the cost of another one.
    for n in others.clone() {
        send(&mut net, 1, n, "2").unwrap();
        net.run_until(ms(2000), |net| heard(net, n) == ["1", "2"]);
    }
    assert_eq!(unconfirmed(&net, 1), 0);
}

#[test]
fn a_node_that_has_ended_its_conversations_begins_and_takes_up_none() {
    let mut net = strangers();
    net.node(2).close_conversations();
    assert_eq!(send(&mut net, 2, 1, "1"), Err(SendError::NotAMember));
    send(&mut net, 1, 2, "1").unwrap();
    net.run_until(ms(1000), |net| unconfirmed(net, 1) == 1);
    assert_eq!((heard(&net, 2), confirmed(&net, 1)), (vec![], 0));
}
