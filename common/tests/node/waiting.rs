//! Several threads and tasks that wait at one node.

use std::pin::pin;
use std::sync::{Arc, mpsc};
use std::task::{Context, Wake, Waker};
use std::thread;
use std::time::Duration;

use decury::{GroupError, GroupEvent, Node, Order};

use crate::{PATIENCE, next_text, pair};

#[test]
fn a_reader_that_stalls_after_each_wait_holds_up_no_one() {
    let (ann, bob, group) = pair(Order::Total);
    for number in 0..50 {
        while ann.next_event_within(Duration::from_millis(2)).unwrap().is_some() {}
        // Ann is not reading now, but her node must propose a priority.
        bob.send(group, number.to_string()).unwrap();
        assert_eq!(next_text(&bob), number.to_string());
    }
}

#[test]
fn readers_of_several_groups_all_get_their_messages_and_the_end() {
    let node = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let groups = ["a", "b", "c"].map(|name| node.open(name, Order::Total).unwrap());
    let (report, reports) = mpsc::channel();
    thread::scope(|scope| {
        for group in &groups {
            let report = report.clone();
            scope.spawn(move || {
                loop {
                    match group.next().wait() {
                        Ok(GroupEvent::Message(message)) => report.send(message.text().into_owned()).unwrap(),
                        Ok(_) => {}
                        Err(error) => return assert!(matches!(error, GroupError::Closed), "{error}"),
                    }
                }
            });
        }
        for (number, group) in (0..300).zip(groups.iter().cycle()) {
            group.send(number.to_string()).within(PATIENCE).unwrap();
            assert_eq!(reports.recv_timeout(PATIENCE).unwrap(), number.to_string());
        }
        node.shutdown().unwrap();
    });
}

/// A waker that reports the thread on which it is called.
struct Witness(mpsc::Sender<thread::ThreadId>);

impl Wake for Witness {
    fn wake(self: Arc<Self>) {
        _ = self.0.send(thread::current().id());
    }
}

#[test]
fn a_reader_never_calls_the_waker_of_a_task() {
    let node = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let [quiet, busy] = ["quiet", "busy"].map(|name| node.open(name, Order::Total).unwrap());
    thread::scope(|scope| {
        let reader = scope.spawn(|| while quiet.next().wait().is_ok() {});
        let mut wakers = Vec::new();
        for number in 0..200 {
            let (report, reports) = mpsc::channel();
            let waker = Waker::from(Arc::new(Witness(report)));
            while pin!(busy.next()).poll(&mut Context::from_waker(&waker)).is_ready() {}
            busy.send(number.to_string()).within(PATIENCE).unwrap();
            wakers.push(reports.recv_timeout(PATIENCE));
        }
        node.shutdown().unwrap();
        assert!(wakers.iter().all(|woken| woken.is_ok_and(|id| id != reader.thread().id())));
    });
}
