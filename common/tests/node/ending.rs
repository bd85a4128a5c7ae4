//! Accepted messages reach the group at the end of a stay, or are reported.

use std::process::{self, Command};
use std::time::{Duration, Instant};
use std::{env, thread};

use decury::{Event, GroupOptions, Node, Order};

use crate::{next_text, pair, until};

const COUNT: usize = 200;

/// Returns a message of which the protocol's queues hold about 50.
fn message(number: usize) -> Vec<u8> {
    vec![number as u8; 60_000]
}

/// Reads until the other member has left. Returns the messages.
fn read_until_alone(node: &Node) -> Vec<bytes::Bytes> {
    let mut messages = Vec::new();
    until(node, |event| match event {
        Event::Message(message) => {
            messages.push(message.payload);
            None
        }
        Event::View { view, .. } => (view.members.len() == 1).then_some(()),
        _ => None,
    });
    messages
}

#[test]
fn all_accepted_messages_arrive_however_the_sender_ends_and_although_it_reads_nothing() {
    for how in ["shutdown", "drop", "leave"] {
        let (ann, bob, group) = pair(Order::Total);
        (0..COUNT).for_each(|number| ann.send(group, message(number)).unwrap());
        let ending = thread::spawn(move || {
            match how {
                "shutdown" => assert_eq!(ann.shutdown().unwrap(), []),
                "drop" => drop(ann),
                _ => return ann.leave(group).map(|()| ann).ok(),
            }
            None
        });
        assert!(read_until_alone(&bob).into_iter().eq((0..COUNT).map(message)), "{how}");
        ending.join().unwrap();
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn shutdown_returns_what_a_member_that_does_not_read_had_no_room_for() {
    let (ann, bob, group) = pair(Order::Fifo);
    (0..COUNT).for_each(|number| ann.send(group, message(number)).unwrap());
    let [given_up] = <[_; 1]>::try_from(ann.shutdown().unwrap()).unwrap();
    assert_eq!((given_up.group, given_up.unconfirmed), (group, 0));
    assert!(read_until_alone(&bob).into_iter().chain(given_up.unsent).eq((0..COUNT).map(message)));
}

#[test]
fn shutdown_returns_the_messages_for_a_group_that_refuses_the_node() {
    let (ann, _bob, group) = pair(Order::Fifo);
    let twin = Node::builder("bob").bind("127.0.0.1:0").peer(&ann.address().to_string()).start().unwrap();
    twin.join("lobby", Order::Fifo).unwrap();
    twin.send(group, "hello").unwrap();
    assert_eq!(twin.shutdown().unwrap()[0].unsent, ["hello"]);
}

/// The test runs itself as the program that ends.
#[test]
fn a_program_that_returns_from_main_delivers_its_last_message() {
    const NAME: &str = "ending::a_program_that_returns_from_main_delivers_its_last_message";
    if let Ok(peer) = env::var("ANN") {
        let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&peer).start().unwrap();
        let lobby = bob.open("lobby", GroupOptions::new(Order::Total).never_found()).unwrap();
        lobby.send("last words").wait().unwrap();
        let began = Instant::now();
        drop((bob, lobby));
        process::exit(i32::from(began.elapsed() >= Duration::from_secs(1)));
    }
    let ann = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    ann.join("lobby", Order::Total).unwrap();
    until(&ann, |event| matches!(event, Event::Joined { .. }).then_some(()));
    let mut bob = Command::new(env::current_exe().unwrap());
    bob.args(["--exact", NAME]).env("ANN", ann.address().to_string());
    // A machine that stalls for the whole second makes the program give up, as it should.
    assert!((0..10).any(|_| bob.output().unwrap().status.success()));
    assert_eq!(next_text(&ann), "last words");
}
