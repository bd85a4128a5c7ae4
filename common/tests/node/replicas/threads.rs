//! The threads on which a replica runs the application's code.

use std::io::{self, Read, Write};
use std::thread::{self, ThreadId};
use std::time::Instant;

use decury::{Node, Replica, StateMachine};

use super::{nodes, options};
use crate::{PATIENCE, sendable};

/// Answers each command with the name of the thread that applies it.
struct Witness;

impl StateMachine for Witness {
    type Command = ();
    type Output = Option<String>;

    fn apply(&mut self, (): ()) -> Option<String> {
        thread::current().name().map(str::to_owned)
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn load(_: &mut dyn Read) -> io::Result<Witness> {
        Ok(Witness)
    }
}

fn start(node: &Node) -> Replica<Witness> {
    Replica::start(node, "witness", options(&["ann"]), Witness).unwrap()
}

#[test]
fn commands_run_on_the_replicas_thread_and_reads_on_the_callers() {
    let [ann] = nodes();
    let replica = start(&ann);
    assert_eq!(replica.submit(&()).within(PATIENCE).unwrap().as_deref(), Some("decury replica"));
    let reader = |_: &Witness| -> ThreadId { thread::current().id() };
    assert_eq!(replica.read(reader).within(PATIENCE).unwrap(), thread::current().id());
    assert_eq!(replica.peek(reader).unwrap(), thread::current().id());
}

#[test]
fn a_task_that_always_finds_a_change_lets_other_tasks_run() {
    let [ann] = nodes();
    let replica = start(&ann);
    replica.submit(&()).within(PATIENCE).unwrap();
    replica.changed(0).within(PATIENCE).unwrap();
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        let (other, deadline) = (tokio::spawn(async {}), Instant::now() + PATIENCE);
        while !other.is_finished() {
            assert!(Instant::now() < deadline, "the task never yields");
            replica.changed(0).await.unwrap();
        }
    });
}

#[test]
fn each_call_of_a_replica_can_move_between_threads() {
    let [ann] = nodes();
    let replica = start(&ann);
    assert_eq!(sendable(replica.leader_changed(None)).within(PATIENCE).unwrap(), Some(ann.name()));
    sendable(replica.submit(&())).wait().unwrap();
    assert!(sendable(replica.submit_once("job", 1, &())).wait().unwrap().is_some());
    assert_eq!(sendable(replica.submit_retrying("job", 1, &())).within(PATIENCE).unwrap(), None);
    sendable(replica.changed(0)).within(PATIENCE).unwrap();
    sendable(replica.read(|_| ())).wait().unwrap();
    sendable(replica.add_voter("ann")).wait().unwrap();
    sendable(replica.remove_voter("ann")).wait().unwrap_err();
    sendable(replica.recover()).wait().unwrap();
    assert_eq!(sendable(replica.compare_states()).wait().unwrap().groups, [[ann.name()]]);
    sendable(replica.shutdown()).wait().unwrap();
}
