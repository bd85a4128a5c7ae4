//! Sending and reading never block each other for ever, and a slow reader slows the senders.

use std::io::ErrorKind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use decury::{Error, Event, Node, Order};

use crate::{PATIENCE, next_text, pair};

/// More than all queues of the protocol hold.
const COUNT: usize = 8_000;

#[test]
fn all_members_send_first_and_read_later() {
    for order in [Order::Causal, Order::Safe] {
        let (ann, bob, group) = pair(order);
        let talk = |node: &Node, name: &str| {
            (0..COUNT).for_each(|number| node.send(group, format!("{name} {number}")).unwrap());
            let texts: Vec<String> = (0..2 * COUNT).map(|_| next_text(node)).collect();
            for sender in ["ann", "bob"] {
                let of_sender = texts.iter().filter(|text| text.starts_with(sender)).cloned();
                assert!(of_sender.eq((0..COUNT).map(|number| format!("{sender} {number}"))), "{order}");
            }
        };
        thread::scope(|scope| {
            scope.spawn(|| talk(&ann, "ann"));
            talk(&bob, "bob");
        });
    }
}

#[test]
fn a_thread_that_only_sends_gets_an_error_at_the_limit_and_continues_after_reading() {
    const SIZE: usize = 60_000;
    let node = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let group = node.join("lobby", Order::Total).unwrap();
    let send = || node.send(group, vec![b'x'; SIZE]);
    let (accepted, error) = (0..2_000).find_map(|accepted| Some((accepted, send().err()?))).unwrap();
    assert!(matches!(&error, Error::System(error) if error.kind() == ErrorKind::WouldBlock), "{error}");
    assert!(accepted * SIZE > 64 << 20);
    (0..accepted).for_each(|_| assert_eq!(next_text(&node).len(), SIZE));
    node.send(group, "last").unwrap();
    assert_eq!(next_text(&node), "last");
}

/// Lets Ann ask many questions, which Bob answers twice from the loop that reads his events.
fn ask_and_answer(order: Order, through_channel: bool) {
    let (ann, bob, group) = pair(order);
    let events = through_channel.then(|| bob.clone().into_channel(10).unwrap());
    let next_of_bob = move |bob: &Node| match &events {
        Some(events) => events.recv_timeout(PATIENCE).ok(),
        None => bob.next_event_within(PATIENCE).ok().flatten(),
    };
    thread::scope(|scope| {
        scope.spawn(|| (0..COUNT).for_each(|_| ann.send(group, "?").unwrap()));
        let answering = bob.clone();
        scope.spawn(move || {
            while let Some(event) = next_of_bob(&answering) {
                if matches!(event, Event::Message(message) if message.text() == "?") {
                    (0..2).for_each(|_| answering.send(group, "!").unwrap());
                }
            }
        });
        let answers = (0..3 * COUNT).filter(|_| next_text(&ann) == "!").count();
        assert_eq!(answers, 2 * COUNT);
        bob.close();
    });
}

#[test]
fn a_member_answers_from_its_event_loop() {
    ask_and_answer(Order::Causal, false);
    ask_and_answer(Order::Total, false);
}

#[test]
fn a_member_answers_from_the_loop_over_its_channel() {
    ask_and_answer(Order::Total, true);
}

#[test]
fn a_reader_on_another_thread_slows_the_sender() {
    const ALL: usize = 5 * COUNT;
    let node = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let group = node.join("lobby", Order::Causal).unwrap();
    let (sender, sent) = (node.clone(), AtomicUsize::new(0));
    thread::scope(|scope| {
        scope.spawn(|| {
            for _ in 0..ALL {
                sender.send(group, vec![b'x'; 1_090]).unwrap();
                sent.fetch_add(1, Ordering::Relaxed);
            }
        });
        let mut most = 0;
        for read in 0..ALL {
            // The reader is the slower one: it lets the sender fill the group's queue first.
            while sent.load(Ordering::Relaxed) < ALL.min(read + 2_000) {
                thread::yield_now();
            }
            next_text(&node);
            most = most.max(sent.load(Ordering::Relaxed) - read);
        }
        // Each limit may be exceeded by one batch.
        assert!(most <= 1_024 + 1_536 + 512 + 5 * 15, "{most}");
    });
}
