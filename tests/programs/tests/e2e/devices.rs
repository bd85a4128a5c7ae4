//! `!device`, with real programs.

use crate::age::quit;
use crate::background::Ann;
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;

fn code(node: &mut RunningNode) -> String {
    ask(node, "!device")["code"].as_str().unwrap().to_owned()
}

/// Returns the line that a new computer tells its user to type.
fn confirmation(node: &RunningNode) -> String {
    node.says("type: ").split_once("type: ").unwrap().1.to_owned()
}

/// Adds a computer with this data directory to a node's user.
pub(crate) fn add_computer(
    world: &TestWorld,
    first: &mut RunningNode,
    data: &str,
    arguments: &[&str],
) -> RunningNode {
    let second = world.decury(data, &[arguments, &[&code(first)]].concat());
    assert_eq!(ask(first, &confirmation(&second))["kind"], "device_paired");
    second.event("ready", |event| event["event"] == "ready");
    second
}

fn assert_refused(mut node: RunningNode, code: i32, words: &str) {
    let ended = node.ended();
    assert!(
        ended.code == Some(code) && ended.said.errors.last().unwrap().contains(words),
        "{:?}",
        ended.said.errors
    );
}

#[test]
fn a_code_moves_a_person_and_both_computers_talk() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let at_tracker = ["--tracker", &tracker.address];
    let mut desk = world.decury("desk", &[&at_tracker[..], &["--name", "ann"]].concat());
    ask(&mut desk, "!j camp --secret");
    let invitation = ask(&mut desk, "!invite")["text"].as_str().unwrap().to_owned();
    let mut bob = world.decury("bob", &[&at_tracker[..], &["--name", "bob", &invitation]].concat());
    desk.sees("camp", &["ann", "bob"]);
    bob.types("!p ann psst");
    desk.event("the private message", |event| event["text"] == "psst");

    let code = code(&mut desk);
    assert_eq!(ask(&mut desk, &code)["code"], "looks_like_invitation");
    let mut laptop = world.decury("laptop", &[&at_tracker[..], &[&code]].concat());
    assert_eq!(ask(&mut desk, &confirmation(&laptop))["kind"], "device_paired");
    let key = |node: &RunningNode| {
        node.event("ready", |event| event["event"] == "ready")["fingerprint"].as_str().unwrap().to_owned()
    };
    assert_eq!(key(&laptop), key(&desk));
    laptop.event("the private message", |event| event["event"] == "backfill" && event["text"] == "psst");
    laptop.notice("following");
    laptop.types("from the laptop");
    assert_eq!(bob.event("the line", |event| event["text"] == "from the laptop")["from"], "ann");
    bob.types("to both");
    laptop.event("the answer", |event| event["text"] == "to both");
    assert_refused(world.decury("third", &[&code]), 1, "the code is used");

    desk.types("!q");
    assert_eq!(desk.ended().code, Some(1), "the code was refused as a message");
    laptop.sees("camp", &["ann", "bob"]);
    for node in [&laptop, &bob] {
        let is_trouble = |event: &&serde_json::Value| {
            event["event"] == "error"
                || ["key_changed", "merge_refused"].iter().any(|kind| event["kind"] == *kind)
        };
        assert_eq!(node.until("its events", |said| Some(said.lines.iter().find(is_trouble).cloned())), None);
    }
}

#[test]
fn a_second_attempt_works_at_once_and_leaves_no_user_behind() {
    let world = TestWorld::new();
    let mut desk = world.decury("desk", &["--name", "ann"]);
    let first = world.decury("laptop", &[&code(&mut desk)]);
    confirmation(&first);
    drop(first);
    let laptop = world.decury("laptop", &[&code(&mut desk)]);
    assert_eq!(ask(&mut desk, &confirmation(&laptop))["kind"], "device_paired");
    assert_eq!(ask(&mut desk, "!u")["users"].as_array().unwrap().len(), 1);
}

#[test]
fn a_code_alone_gives_no_key() {
    let world = TestWorld::new();
    let mut desk = world.decury("desk", &["--name", "ann"]);
    assert_eq!(ask(&mut desk, "!device 123456")["code"], "bad_command");
    let code = code(&mut desk);
    assert_refused(world.decury("other", &["--name", "bob", &code]), 2, "without --name");
    let thief = world.decury("thief", &[&code]);
    let other_digits =
        if confirmation(&thief) == "!device 000 000" { "!device 000001" } else { "!device 000000" };
    assert_refused(world.decury("laptop", &[&code]), 1, "the code is used");
    assert_eq!(ask(&mut desk, other_digits)["code"], "key_mismatch");
    ask(&mut desk, "!device off");
    assert_refused(thief, 1, "withdrawn");
    assert!(!world.data("thief").join("node.db").exists());
    assert_eq!(
        ask(&mut world.start_in(":memory:", "eve", &["--ui", "json", "--no-tracker"]), "!device")["code"],
        "not_allowed"
    );
}

#[test]
fn send_on_a_second_computer_without_a_node_gets_its_confirmation() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let bob = ann.meets_bob(&tracker);
    ann.runs_script("decury identity export - | decury identity import - --data laptop");
    let laptop = world.decury("laptop", &["--tracker", &tracker.address, "--name", "ann", "--join", "lobby"]);
    laptop.notice("following");
    quit(laptop);
    for chat in ["#lobby", "@bob"] {
        ann.runs(&["--data", "laptop", "send", chat, chat], 0);
        bob.event("the message", |event| event["text"] == chat && event["from"] == "ann");
    }
}
