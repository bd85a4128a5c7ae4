//! Replicas: their handles and threads. The simulator checks the protocol.

mod directories;
mod repeats;
mod sickness;
mod threads;
mod versions;
mod voters;
mod wrong_states;

use std::io::{self, Read, Write};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Wake};
use std::thread;
use std::time::{Duration, Instant};

use decury::{NoQuorum, Node, Replica, ReplicaError, ReplicaOptions, StateMachine};

use crate::PATIENCE;
use crate::groups::node;

/// A text that grows. It panics at the command `panic`, and cannot be saved once it ends with `secret` or `poison`.
#[derive(Debug, Default)]
struct Text(String);

impl StateMachine for Text {
    type Command = String;
    type Output = usize;

    fn apply(&mut self, more: String) -> usize {
        assert_ne!(more, "panic");
        self.0 += &more;
        self.0.len()
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        assert!(!self.0.ends_with("poison"));
        if self.0.ends_with("secret") {
            Err(io::Error::other("it is secret"))
        } else {
            to.write_all(self.0.as_bytes())
        }
    }

    fn load(from: &mut dyn Read) -> io::Result<Text> {
        io::read_to_string(from).map(Text)
    }
}

fn start(node: &Node, voters: &[&str]) -> Replica<Text> {
    Replica::start(node, "text", options(voters), Text(node.name().to_string())).unwrap()
}

fn text(replica: &Replica<Text>) -> String {
    replica.read(|text| text.0.clone()).wait().unwrap()
}

const ABC: &[&str] = &["ann", "bob", "cid"];

fn options(voters: &[&str]) -> ReplicaOptions {
    ReplicaOptions::new(voters).give_up_after(PATIENCE)
}

/// Starts the first of ann, bob, cid and dan, who all know each other.
fn nodes<const N: usize>() -> [Node; N] {
    let mut nodes = Vec::new();
    for name in &["ann", "bob", "cid", "dan"][..N] {
        nodes.push(node(name, &nodes.iter().collect::<Vec<_>>()));
    }
    nodes.try_into().unwrap()
}

fn write(replica: &Replica<Text>, more: &str) {
    replica.submit(&more.to_owned()).wait().unwrap();
}

fn names(names: &[decury::UserName]) -> Vec<&str> {
    names.iter().map(decury::UserName::as_str).collect()
}

#[track_caller]
fn until<S: StateMachine<Output: Send> + Send + 'static>(
    replica: &Replica<S>,
    is_it: impl Fn(&Replica<S>) -> bool,
) {
    let deadline = Instant::now() + PATIENCE;
    while !is_it(replica) {
        assert!(Instant::now() < deadline, "{:?}, {:?}", replica.status(), replica.info());
        thread::sleep(Duration::from_millis(10));
    }
}

#[track_caller]
fn until_refused(replica: &Replica<Text>, is_it: impl Fn(NoQuorum) -> bool) {
    until(replica, |it| matches!(it.status(), Err(ReplicaError::NoQuorum(reason)) if is_it(reason)));
}

#[test]
fn a_repeated_command_has_no_second_effect_at_any_member() {
    let [ann, bob] = nodes();
    let once =
        |at: &Replica<Text>, caller, number| at.submit_once(caller, number, &"!".to_owned()).wait().unwrap();
    let at_ann = start(&ann, &["ann"]);
    assert_eq!([1, 1, 2].map(|number| once(&at_ann, "李明", number)), [Some(4), None, Some(5)]);
    let at_bob = start(&bob, &["ann"]);
    assert_eq!([1, 2].map(|number| once(&at_bob, "李明", number)), [None, None]);
    assert_eq!(once(&at_bob, "another", 1), Some(6));
}

#[test]
fn a_caller_waits_for_a_change_and_a_read_is_none() {
    let [at_ann, at_bob] = nodes().map(|node| start(&node, &["ann"]));
    text(&at_bob);
    let seen = at_bob.info().unwrap().applied;
    text(&at_bob);
    assert!(matches!(at_bob.changed(seen).within(Duration::ZERO), Err(ReplicaError::TimedOut(_))));
    drop(at_ann.submit(&"!".to_owned()));
    let seen = at_bob.changed(seen).within(PATIENCE).unwrap();
    assert_eq!(at_bob.peek(|text| text.0.clone()).unwrap(), "ann!");
    drop(at_ann.add_voter("bob"));
    let seen = at_bob.changed(seen).within(PATIENCE).unwrap();
    assert_eq!(names(&at_bob.info().unwrap().voters), ["ann", "bob"]);
    thread::scope(|scope| {
        scope.spawn(|| at_bob.shutdown().wait());
        assert!(matches!(at_bob.changed(seen).within(PATIENCE), Err(ReplicaError::Stopped(_))));
    });
}

#[test]
fn a_caller_waits_for_another_leader() {
    let [at_ann, at_bob] = nodes().map(|node| start(&node, &["ann"]));
    let ann = at_bob.leader_changed(None).within(PATIENCE).unwrap();
    assert_eq!(ann, "ann".parse().ok());
    text(&at_bob);
    let term = at_bob.info().unwrap().term;
    assert!(term > 0 && term == at_ann.info().unwrap().term);
    assert!(matches!(at_bob.leader_changed(ann).within(Duration::ZERO), Err(ReplicaError::TimedOut(_))));
    thread::scope(|scope| {
        scope.spawn(|| at_ann.shutdown().wait());
        assert_eq!(at_bob.leader_changed(ann).within(PATIENCE).unwrap(), None);
    });
    assert!(matches!(at_ann.leader_changed(None).within(PATIENCE), Err(ReplicaError::Stopped(_))));
}

#[test]
fn a_watcher_is_woken_only_by_a_change_and_a_dropped_one_leaves_nothing() {
    struct Wakes(AtomicUsize);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }

    let replica = start(&node("ann", &[]), &["ann"]);
    text(&replica);
    let wakes = Arc::new(Wakes(AtomicUsize::new(0)));
    let mut calls = Vec::from_iter((0..1_000).map(|_| replica.changed(u64::MAX)));
    for call in &mut calls {
        assert!(Pin::new(call).poll(&mut Context::from_waker(&wakes.clone().into())).is_pending());
    }
    assert!(replica.changed(u64::MAX).within(Duration::from_millis(300)).is_err());
    text(&replica);
    calls.truncate(1);
    assert_eq!((wakes.0.load(Ordering::SeqCst), Arc::strong_count(&wakes)), (0, 2));
    write(&replica, "!");
    until(&replica, |_| wakes.0.load(Ordering::SeqCst) == 1);
}

#[test]
fn many_readers_and_writers_share_the_state() {
    let replica = start(&node("ann", &[]), &["ann"]);
    thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                for _ in 0..200 {
                    let length = replica.submit(&"x".to_owned()).wait().unwrap();
                    assert!(
                        replica.peek(|text| text.0.len()).unwrap() >= length
                            && text(&replica).len() >= length
                    );
                }
            });
        }
    });
    assert_eq!(text(&replica).len(), 1_603);
}

#[test]
fn commands_keep_their_order_while_a_member_loads_a_large_state() {
    let ann = node("ann", &[]);
    let at_ann = start(&ann, &["ann"]);
    let calls: Vec<_> = (0..200).map(|_| at_ann.submit(&"x".repeat(60_000))).collect();
    assert!(calls.into_iter().map(|call| call.wait().unwrap()).eq((1..=200).map(|n| 3 + n * 60_000)));
    let at_bob = start(&node("bob", &[&ann]), &["ann"]);
    let mut len = 0;
    while at_bob.status().is_err() {
        len = at_ann.submit(&"y".to_owned()).wait().unwrap();
    }
    assert!(text(&at_bob) == text(&at_ann) && text(&at_bob).len() == len);
}

#[test]
fn voters_that_have_forgotten_do_not_outvote_one_that_remembers() {
    const VOTERS: &[&str] = &["cid", "bob", "ann"];
    let cid = node("cid", &[]);
    let (ann, bob) = (node("ann", &[&cid]), node("bob", &[&cid]));
    let [at_bob, at_cid] = [&bob, &cid].map(|node| start(node, VOTERS));
    until_refused(&at_cid, |reason| reason == NoQuorum::FirstStart);
    assert_eq!(names(&at_cid.info().unwrap().lagging), ["ann"]);
    let at_ann = start(&ann, VOTERS);
    at_bob.submit(&" was here".to_owned()).wait().unwrap();
    assert_eq!(text(&at_cid), "ann was here");
    [at_ann, at_bob].iter().for_each(|replica| replica.shutdown().wait().unwrap());
    until_refused(&at_cid, |reason| matches!(reason, NoQuorum::Minority { present: 1, voters: 3, .. }));
    let [at_ann, _at_bob] = [&ann, &bob].map(|node| start(node, VOTERS));
    until_refused(&at_ann, |reason| reason == NoQuorum::Forgotten);
    assert_eq!(at_cid.peek(|text| text.0.len()).unwrap(), 12);
    at_ann.recover().wait().unwrap();
    assert_eq!(text(&at_ann), "ann was here");
}

#[test]
fn wrong_use_gives_typed_errors() {
    let ann = node("ann", &[]);
    let try_start = |group, voters: &[&str]| {
        let options = ReplicaOptions::new(voters).give_up_after(Duration::from_millis(50));
        Replica::start(&ann, group, options, Text::default())
    };
    assert!(matches!(try_start("a", &[]), Err(ReplicaError::Voters(0))));
    assert!(matches!(try_start("a", &["a b"]), Err(ReplicaError::Node(decury::Error::Name { .. }))));
    let alone = try_start("a", &["ann", "bob"]).unwrap();
    assert!(matches!(alone.submit(&String::new()).wait(), Err(ReplicaError::NoQuorum(_))));
    let replica = start(&ann, &["ann", "bob"]);
    assert!(matches!(replica.submit(&"x".repeat(65_000)).wait(), Err(ReplicaError::Size(65_003))));
    assert!(matches!(replica.peek(|_| replica.status()), Ok(Err(ReplicaError::Reentered))));
    let mut calls: Vec<_> = (0..300).map(|_| replica.submit(&"x".repeat(60_000))).collect();
    assert!(matches!(calls.pop().unwrap().wait(), Err(ReplicaError::Busy)));
    let at_bob = start(&node("bob", &[&ann]), &["ann", "bob", "cid"]);
    until_refused(&at_bob, |reason| reason == NoQuorum::OtherVoters);
    ann.close();
    assert!(matches!(calls.swap_remove(0).wait(), Err(ReplicaError::Unknown)));
    assert!(matches!(replica.read(|_| ()).wait(), Err(ReplicaError::Stopped(_))));
}

#[test]
fn failures_of_the_state_machine_stop_only_whom_they_must() {
    let ann = node("ann", &[]);
    let at_ann = start(&ann, &["ann"]);
    at_ann.submit(&"secret".to_owned()).wait().unwrap();
    let error = start(&node("bob", &[&ann]), &["ann"]).read(|_| ()).wait().unwrap_err();
    assert_eq!(error.to_string(), "the replica has stopped: ann cannot save the state: it is secret");
    thread::scope(|scope| scope.spawn(|| at_ann.peek(|_| panic!("a reader"))).join().unwrap_err());
    assert_eq!(text(&at_ann), "annsecret");
    assert!(matches!(at_ann.submit(&"panic".to_owned()).wait(), Err(ReplicaError::Unknown)));
    assert!(matches!(at_ann.peek(|_| ()), Err(ReplicaError::Stopped(why)) if why.contains("panicked")));
    for _ in 0..2 {
        assert_eq!(text(&start(&ann, &["ann"])), "ann", "one that has failed or was dropped makes room");
    }
}

#[test]
fn beyond_loopback_a_replica_needs_a_key_or_is_open_on_purpose() {
    let node = Node::builder("ann").bind("0.0.0.0:0").start().unwrap();
    let start = |group, options| Replica::start(&node, group, options, Text::default());
    let options = || ReplicaOptions::new(["ann"]);
    assert!(matches!(start("bare", options()), Err(ReplicaError::NoKey(_))));
    start("closed", options().key(decury::GroupKey::from_bytes([7; 32]))).unwrap();
    start("open", options().open_to_all()).unwrap();
}
