//! Accounts at a tracker, with real nodes: names belong to keys, through restarts of both programs.

use std::process::Command;

use serde_json::Value;

use crate::harness::{RunningNode, RunningTracker, TestWorld};

fn users(node: &mut RunningNode, line: &str) -> Vec<Value> {
    let line = node.types(line);
    node.answer(line)["users"].as_array().unwrap().clone()
}

#[test]
fn a_name_belongs_to_its_first_user_until_that_user_deletes_the_account() {
    let world = TestWorld::new();
    let tracker = world.tracker_with_data(&world.bind);
    let address = tracker.address.clone();
    let arguments = ["--tracker", address.as_str()];
    world.node("ann", &arguments).kill();
    tracker.kill();
    let _tracker = world.tracker_with_data(&address);
    let mut other = world.start_in("other", "ann", &[&["--ui", "json"], &arguments[..]].concat());
    other.event("the refusal", |event| event["code"] == "name_taken");
    assert_eq!(other.ended().code, Some(1));
    let mut bob = world.node("bob", &arguments);
    let found = users(&mut bob, "!u a*");
    assert_eq!((found.len(), &found[0]["name"], &found[0]["online"]), (1, &"ann".into(), &false.into()));
    assert!(found[0]["last_seen"].as_u64().is_some_and(|at| at > 1_600_000_000_000_000), "{found:?}");

    let mut ann = world.node("ann", &arguments);
    let line = ann.types("!delete ann");
    assert_eq!(ann.answer(line)["kind"], "confirm_deletion");
    let line = ann.types("!delete ann ann");
    assert_eq!(ann.answer(line)["kind"], "account_deleted");
    assert_eq!(ann.ended().code, Some(0));
    let mut cid = world.node("cid", &arguments);
    assert_eq!(users(&mut cid, "!u a*"), [] as [Value; 0]);
    cid.types("!logout");
    assert_eq!(cid.ended().code, Some(0));
}

#[test]
fn a_node_learns_that_its_user_has_signed_in_elsewhere() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--tracker", tracker.address.as_str()];
    world.node("ann", &arguments).kill();
    let copied = Command::new("cp").arg("-a").args(["ann", "laptop"].map(|name| world.data(name))).status();
    assert!(copied.unwrap().success());
    let mut first = world.node("ann", &arguments);
    users(&mut first, "!u");
    let _second = world.start_in("laptop", "ann", &arguments);
    first.notice("signed_in_elsewhere");
}

#[test]
fn a_tracker_without_data_is_not_pinned_but_cannot_replace_a_pinned_one() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let address = tracker.address.clone();
    let arguments = ["--tracker", address.as_str()];
    let visit = |tracker: RunningTracker| {
        let mut ann = world.node("ann", &arguments);
        assert_eq!(users(&mut ann, "!u").len(), 1);
        ann.types("!q");
        ann.ended();
        tracker.kill();
    };
    visit(tracker);
    visit(world.tracker_with_data(&address));
    let _tracker = world.tracker_at(&address);
    let ann = world.start("ann", &[&["--ui", "json"], &arguments[..]].concat());
    ann.event("the refusal", |event| event["code"] == "key_mismatch");
}
