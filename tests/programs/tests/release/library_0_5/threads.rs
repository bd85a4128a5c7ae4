//! The threads on which a replica runs the application's code. `release/threads.rs` has the same for readers and the logger.

use std::io::{self, Read, Write};
use std::thread::{self, ThreadId};
use std::time::Instant;

use decury::{Node, Replica, ReplicaError, ReplicaOptions, StateMachine};

use crate::process::PATIENCE;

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

fn start() -> Result<(Node, Replica<Witness>), ReplicaError> {
    let node = Node::builder("ann").bind("127.0.0.1:0").start()?;
    let options = ReplicaOptions::new(["ann"]).give_up_after(PATIENCE);
    let replica = Replica::start(&node, "witness", options, Witness)?;
    Ok((node, replica))
}

#[test]
fn commands_run_on_the_replicas_thread_and_reads_on_the_callers() -> Result<(), ReplicaError> {
    let (_node, replica) = start()?;
    assert_eq!(replica.submit(&()).within(PATIENCE)?.as_deref(), Some("decury replica"));
    let reader = |_: &Witness| -> ThreadId { thread::current().id() };
    assert_eq!(replica.read(reader).within(PATIENCE)?, thread::current().id());
    assert_eq!(replica.peek(reader)?, thread::current().id());
    replica.shutdown().wait()
}

#[test]
fn a_task_that_always_finds_a_change_lets_other_tasks_run() -> Result<(), ReplicaError> {
    let (_node, replica) = start()?;
    replica.submit(&()).within(PATIENCE)?;
    replica.changed(0).within(PATIENCE)?;
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        let (other, deadline) = (tokio::spawn(async {}), Instant::now() + PATIENCE);
        while !other.is_finished() {
            assert!(Instant::now() < deadline, "the task never yields");
            replica.changed(0).await?;
        }
        Ok(())
    })
}
