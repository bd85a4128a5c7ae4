//! Groups that have grown old, with real programs.

use serde_json::Value;

use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::people::ask;

pub(crate) fn start(world: &TestWorld, tracker: &RunningTracker, name: &str) -> RunningNode {
    let node = world.node(name, &["--tracker", &tracker.address, "--join", "lobby"]);
    node.event("the join", |event| event["event"] == "joined");
    node
}

pub(crate) fn quit(mut node: RunningNode) {
    node.types("!q");
    assert_eq!(node.ended().code, Some(0));
}

/// Returns the messages that precede a new one of this node. None of them may be missing or unproven.
fn caught_up(node: &mut RunningNode) -> Vec<Value> {
    let id = ask(node, "here")["id"].clone();
    node.event("its own message", |event| event["event"] == "message" && event["id"] == id);
    let is_flawed = |event: &&Value| event["kind"] == "history_gap" || event["proven"] == false;
    assert_eq!(node.until("its events", |said| Some(said.lines.iter().find(is_flawed).cloned())), None);
    let mut messages = node.messages("lobby", 1);
    messages.retain(|message| message["caught_up"] == true);
    messages
}

fn talk_after(stays: usize) {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    quit(bob);
    for stay in 0..stays {
        for line in ["!e lobby", "!j lobby", &format!("stay {stay}")] {
            let line = ann.types(line);
            ann.until("the answer", |said| {
                said.lines.iter().rev().take(50).any(|it| it["re"] == line).then_some(())
            });
        }
    }
    quit(ann);
    let mut bob = start(&world, &tracker, "bob");
    ask(&mut bob, "alone");
    quit(bob);

    let mut ann = start(&world, &tracker, "ann");
    let mut bob = start(&world, &tracker, "bob");
    let missed = caught_up(&mut bob).into_iter().map(|message| message["text"].clone());
    assert!(missed.eq((0..stays).map(|stay| format!("stay {stay}"))));
    ann.hears("lobby", "bob", "alone");
    let mut cid = start(&world, &tracker, "cid");
    assert_eq!(caught_up(&mut cid).len(), 100);
    quit(cid);
    assert_eq!(caught_up(&mut ann).len(), 1);
    assert_eq!(caught_up(&mut start(&world, &tracker, "cid")).len(), 1);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn members_catch_up_after_1100_stays() {
    talk_after(1_100);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn members_catch_up_after_5000_stays() {
    talk_after(5_000);
}

#[test]
fn amendments_do_not_count_among_a_newcomers_hundred_messages() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = start(&world, &tracker, "ann");
    ann.counts(1..=130);
    ann.messages("lobby", 130);
    for version in 1..=110 {
        ask(&mut ann, &format!("!edit last version {version}"));
    }
    let mut bob = start(&world, &tracker, "bob");
    assert_eq!(caught_up(&mut bob).len(), 100);
    let history = ask(&mut bob, "!h lobby 200")["messages"].clone();
    assert_eq!([&history[0]["text"], &history[99]["text"]], ["ann 31", "version 110"]);
}

#[test]
fn a_burst_is_proven_after_its_author_has_quit() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob, cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    quit(cid);
    ann.counts(1..=2_000);
    bob.messages("lobby", 2_000);
    quit(ann);
    assert_eq!(caught_up(&mut start(&world, &tracker, "cid")).len(), 2_000);
    assert_eq!(caught_up(&mut start(&world, &tracker, "dan")).len(), 100);
}
