//! Requested ends: typed lines arrive first, the others see the node leave, and the exit code is 0.
//!
//! The session's tests check in virtual time how long an end takes.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::harness::{Ended, RunningNode, TestWorld, messages};
use crate::process::wait_for_end;

fn assert_good(ended: &Ended) {
    assert_eq!((ended.code, &ended.said.errors), (Some(0), &vec![]));
    assert_eq!(ended.said.lines.last().unwrap()["event"], "bye");
}

/// Checks that `ann` sees `name` leave, after all messages that it had typed.
fn assert_left(ann: &RunningNode, name: &str, count: usize) {
    let is_gone = |event: &Value| event["left"].as_array().is_some_and(|left| left.contains(&name.into()));
    let view = ann.event("the view without it", |event| event["event"] == "view" && is_gone(event));
    assert_eq!(view["cause"], "leave", "{view}");
    let before = ann.until("what came before that view", |said| {
        let until = said.lines.iter().position(|event| *event == view)?;
        Some(messages(&said.lines[..until], "lobby").filter(|message| message["from"] == name).count())
    });
    assert_eq!(before, count, "messages from {name}");
}

#[test]
fn all_lines_typed_before_the_end_are_delivered() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [ann, mut bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    bob.counts(1..=2_000);
    bob.types("!q");
    cid.counts(1..=2_000);
    cid.close_input();
    for node in [&mut bob, &mut cid] {
        let ended = node.ended();
        assert_good(&ended);
        assert_eq!(ended.said.lines.last().unwrap()["sent"], 2_000);
        let own = |message: &&Value| message["from"] == node.name.as_str();
        assert_eq!(messages(&ended.said.lines, "lobby").filter(own).count(), 2_000);
        assert_left(&ann, &node.name, 2_000);
    }
}

#[test]
fn sigint_and_sigterm_make_a_node_leave_its_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [ann, bob, cid] = world.lobby(&tracker, "fifo", ["ann", "bob", "cid"]);
    for (mut node, signal) in [(bob, "INT"), (cid, "TERM")] {
        node.signal(signal);
        assert_good(&node.ended());
        assert_left(&ann, &node.name, 0);
    }
    assert_eq!(ann.sees("lobby", &["ann"])["cause"], "leave");
}

#[test]
fn a_node_ends_cleanly_after_a_crash_of_peers_and_tracker() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob, cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    ann.types("hello");
    cid.hears("lobby", "ann", "hello");
    bob.kill();
    cid.signal("STOP");
    tracker.kill();
    ann.signal("INT");
    let ended = ann.ended();
    assert_good(&ended);
}

#[test]
fn nodes_that_end_at_the_same_time_all_leave_cleanly() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut nodes = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    nodes.iter_mut().for_each(|node| node.counts(1..=200));
    nodes.iter().for_each(|node| node.signal("TERM"));
    for node in &mut nodes {
        assert_good(&node.ended());
    }
}

#[test]
fn a_node_whose_output_is_closed_reports_that_and_leaves_its_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    bob.stop_listening();
    // The node notices when it writes. The first line closes the pipe, and all lines exceed what a pipe holds.
    ann.counts(1..=2_000);
    assert_left(&ann, "bob", 0);
    let ended = bob.ended();
    assert_eq!(ended.code, Some(1));
    let [line] = &ended.said.errors[..] else { panic!("not one line: {:?}", ended.said.errors) };
    assert!(line.starts_with("node: cannot write to the output"), "{line}");
}

#[test]
fn a_node_that_is_not_read_ends_after_its_input_and_shows_the_rest_at_the_next_start() {
    const COUNT: usize = 4_000;
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    let record = ann.record();
    let unread = record.unread();
    ann.counts(1..=COUNT as u64);
    ann.close_input();
    assert_left(&bob, "ann", COUNT);
    wait_for_end(ann.id());
    drop(unread);
    let ended = ann.ended();
    assert_eq!(ended.code, Some(1));
    let error = "node: the output was not read in time, so its last lines are missing; the next start shows the messages";
    assert_eq!(ended.said.errors, [error]);
    let texts = |lines: &[Value]| -> BTreeSet<String> {
        messages(lines, "lobby").map(|said| said["text"].as_str().unwrap().to_owned()).collect()
    };
    let read = texts(&ended.said.lines);
    assert!(read.len() < COUNT);
    let ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.until("the other messages", |said| (texts(&said.lines).union(&read).count() == COUNT).then_some(()));
}
