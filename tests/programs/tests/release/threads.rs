//! What a call does to its caller's thread is part of the API: a reader affects nothing but its own group's flow.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use decury::{Group, GroupEvent, Node, Order};
use futures_core::Stream as _;
use log::{LevelFilter, Log, Metadata, Record};

use crate::process::PATIENCE;

fn two_nodes() -> [Node; 2] {
    let ann = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&ann.address().to_string()).start().unwrap();
    [ann, bob]
}

/// Opens a group at both nodes. It is in total order, so a message needs the proposal of each node's loop.
fn open(nodes: &[Node; 2], name: &str) -> [Group; 2] {
    let groups = nodes.each_ref().map(|node| node.open(name, Order::Total).unwrap());
    for group in &groups {
        while !matches!(group.next().within(PATIENCE).unwrap(), GroupEvent::View(view) if view.members.len() == 2)
        {
        }
    }
    groups
}

fn next_text(group: &Group) -> String {
    loop {
        if let GroupEvent::Message(message) = group.next().within(PATIENCE).unwrap() {
            return message.text().into_owned();
        }
    }
}

/// Sends messages one after the other, and requires each of them at both members.
fn talk([at_ann, at_bob]: &[Group; 2], messages: usize) {
    for number in 0..messages {
        at_bob.send(number.to_string()).within(PATIENCE).unwrap();
        assert_eq!([next_text(at_ann), next_text(at_bob)], [number.to_string(), number.to_string()]);
    }
}

/// A thread that is not scheduled while the node works can as well be paused.
#[cfg(target_os = "linux")]
#[test]
fn a_waiting_reader_takes_no_part_in_the_nodes_work() {
    fn times_blocked() -> usize {
        let status = std::fs::read_to_string("/proc/thread-self/status").unwrap();
        let count = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"));
        count.unwrap().trim().parse().unwrap()
    }

    let nodes = two_nodes();
    let [quiet, busy] = ["quiet", "busy"].map(|name| open(&nodes, name));
    let blocked = thread::scope(|scope| {
        let reader = scope.spawn(|| {
            let before = times_blocked();
            assert_eq!(next_text(&quiet[0]), "the end");
            times_blocked() - before
        });
        // Only this reader waits at Ann's node.
        for number in 0..300 {
            busy[1].send(number.to_string()).within(PATIENCE).unwrap();
            assert_eq!(next_text(&busy[1]), number.to_string());
        }
        quiet[1].send("the end").within(PATIENCE).unwrap();
        reader.join().unwrap()
    });
    assert!(blocked < 20, "the reader woke up {blocked} times for another group's messages");
}

#[test]
fn a_reader_that_never_returns_holds_up_only_its_own_group() {
    let nodes = two_nodes();
    let [unread, other] = ["unread", "other"].map(|name| open(&nodes, name));
    talk(&unread, 1);
    let mut sent = 0;
    while unread[1].send([0; 1_000]).within(Duration::from_millis(300)).is_ok() {
        sent += 1;
        while unread[1].next().within(Duration::ZERO).is_ok() {}
        assert!(sent < 100_000, "Ann reads nothing, and Bob never has to wait");
    }
    talk(&other, 50);
}

/// A logger that takes the application's lock, and calls the node that it finds there.
struct NosyLogger {
    node: Mutex<Option<Node>>,
    records: Mutex<Option<mpsc::Sender<String>>>,
}

impl Log for NosyLogger {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        drop(self.node.lock());
        true
    }

    fn log(&self, record: &Record<'_>) {
        if let Some(node) = &*self.node.lock().unwrap() {
            node.stats();
        }
        if let Some(records) = &*self.records.lock().unwrap() {
            _ = records.send(format!("{} {}", record.target(), record.args()));
        }
    }

    fn flush(&self) {}
}

#[test]
fn a_logger_may_call_the_node_and_wait_for_a_lock_that_the_reader_holds() {
    static LOGGER: NosyLogger = NosyLogger { node: Mutex::new(None), records: Mutex::new(None) };
    let nodes = two_nodes();
    let (sender, records) = mpsc::channel();
    *LOGGER.records.lock().unwrap() = Some(sender);
    let mut held = LOGGER.node.lock().unwrap();
    *held = Some(nodes[0].clone());
    log::set_logger(&LOGGER).unwrap();
    log::set_max_level(LevelFilter::Debug);

    // The nodes' threads log each view, and `add_peer` warns under the node's lock.
    let (done, is_done) = mpsc::channel();
    let work = thread::spawn(move || {
        nodes[0].add_peer("[::1]:9").unwrap();
        talk(&open(&nodes, "logged"), 10);
        done.send(()).unwrap();
    });
    let has_talked = is_done.recv_timeout(PATIENCE);
    drop(held);
    has_talked.expect("the nodes wait for the logger");
    work.join().unwrap();

    for wanted in ["decury::node::peers cannot reach [::1]:9", "decury::group::installing #logged"] {
        while !records.recv_timeout(PATIENCE).unwrap().starts_with(wanted) {}
    }
    log::set_max_level(LevelFilter::Off);
    LOGGER.node.lock().unwrap().take();
}

/// Gives two groups a backlog each, and runs `read` on tokio beside a timer. Returns whether that rang before the end.
fn lets_a_timer_ring<F>(read: impl FnOnce([Group; 2], Arc<AtomicBool>) -> F) -> bool
where
    F: Future<Output = bool> + Send + 'static,
{
    let node = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
    let groups = ["a", "b"].map(|name| node.open(name, Order::Fifo).unwrap());
    for group in &groups {
        group.send_all(&[[0]; BACKLOG]).within(PATIENCE).unwrap();
        group.flush().within(PATIENCE).unwrap();
        next_text(group);
    }
    let has_rung = Arc::new(AtomicBool::new(false));
    let reader = read(groups, has_rung.clone());
    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
        let reader = tokio::spawn(reader);
        tokio::time::sleep(Duration::from_millis(10)).await;
        has_rung.store(true, Ordering::SeqCst);
        reader.await.unwrap()
    })
}

const BACKLOG: usize = 500;

/// Stands for a reader's work on one event. Returns whether the timer has rung.
fn work_until(has_rung: &AtomicBool) -> bool {
    thread::sleep(Duration::from_millis(1));
    has_rung.load(Ordering::SeqCst)
}

#[test]
fn a_task_with_a_backlog_lets_other_tasks_run() {
    assert!(lets_a_timer_ring(|[a, b], has_rung| async move {
        for _ in 1..BACKLOG {
            tokio::select! {
                event = a.next() => event.unwrap(),
                event = b.next() => event.unwrap(),
            };
            if work_until(&has_rung) {
                return true;
            }
        }
        false
    }));
}

#[test]
fn a_stream_with_a_backlog_lets_other_tasks_run() {
    assert!(lets_a_timer_ring(|[mut group, _], has_rung| async move {
        for _ in 1..BACKLOG {
            poll_fn(|cx| Pin::new(&mut group).poll_next(cx)).await.unwrap();
            if work_until(&has_rung) {
                return true;
            }
        }
        false
    }));
}
