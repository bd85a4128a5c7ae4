//! Tests of private messages: each arrives once and in order, or its sender learns that it did not.

use serde_json::Value;

use crate::harness::{RunningNode, RunningTracker, TestWorld};

/// The number of messages that each user sends to the other in a conversation.
const LINES: u64 = 100;

/// Starts nodes with these names that are in no group.
fn strangers<const N: usize>(
    world: &TestWorld,
    tracker: &RunningTracker,
    names: [&str; N],
) -> [RunningNode; N] {
    names.map(|name| world.node(name, &["--tracker", &tracker.address]))
}

#[test]
fn a_private_message_of_the_largest_size_arrives_whole() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = strangers(&world, &tracker, ["ann", "bob"]);
    let text: String = ('a'..='z').cycle().take(65_536).collect();
    ann.types(&format!("!p bob {text}"));
    assert_eq!(bob.events("private", 1)[0]["text"], text.as_str());
    ann.events("receipt", 1);
    let line = ann.types(&format!("!p bob {text}x"));
    assert_eq!(ann.answer(line)["code"], "too_long");
}

#[test]
fn messages_to_absent_users_wait_and_unknown_users_and_guests_get_none() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = strangers(&world, &tracker, ["ann", "bob"]);
    let line = ann.types("!p bob hello");
    assert_eq!(ann.answer(line)["event"], "sent");
    ann.events("receipt", 1);
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));
    let line = ann.types("!p bob are you there?");
    assert_eq!(ann.answer(line)["event"], "sent");
    ann.event("that it waits", |event| event["event"] == "receipt" && event["state"] == "stored");
    let line = ann.types("!p nobody hello");
    assert_eq!(ann.answer(line)["code"], "no_such_user");
    let mut guest = world.start_in(":memory:", "guest", &["--ui", "json", "--tracker", &tracker.address]);
    guest.event("ready", |event| event["event"] == "ready");
    guest.types("!q");
    assert_eq!(guest.ended().code, Some(0));
    let line = ann.types("!p guest hello");
    assert_eq!(ann.answer(line)["code"], "not_here");
    let bob = world.node("bob", &["--tracker", &tracker.address]);
    ann.types("!p bob welcome back");
    let texts: Vec<Value> = bob.events("private", 2).iter().map(|event| event["text"].clone()).collect();
    assert_eq!(texts, ["are you there?", "welcome back"]);
}

#[test]
fn messages_left_unconfirmed_by_a_crash_are_reported() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = strangers(&world, &tracker, ["ann", "bob"]);
    ann.types("!p bob one");
    ann.events("receipt", 1);
    bob.signal("STOP");
    let line = ann.types("!p bob two");
    let sent = ann.answer(line);
    assert_eq!(sent["event"], "sent");
    bob.kill();
    let lost = ann.event("that it is lost", |event| event["re"] == line && event["event"] == "error");
    assert_eq!((&lost["code"], &lost["id"]), (&"not_here".into(), &sent["id"]));
    ann.event("that it waits", |event| event["state"] == "stored" && event["id"] == sent["id"]);
}

#[test]
fn a_suspended_receiver_shows_a_message_once_and_confirms_it_late() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = strangers(&world, &tracker, ["ann", "bob"]);
    ann.types("!p bob one");
    ann.events("receipt", 1);
    bob.signal("STOP");
    let line = ann.types("!p bob two");
    let sent = ann.answer(line);
    let late = ann.event("that there is no receipt", |event| event["code"] == "not_here");
    assert_eq!((&late["re"], &late["id"]), (&line.into(), &sent["id"]));
    bob.signal("CONT");
    ann.event("the late receipt", |event| event["event"] == "receipt" && event["id"] == sent["id"]);
    ann.types("!p bob three");
    let texts: Vec<Value> = bob.events("private", 3).iter().map(|event| event["text"].clone()).collect();
    assert_eq!(texts, ["one", "two", "three"]);
}

#[test]
fn group_members_can_exchange_private_messages_without_a_tracker() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    tracker.kill();
    for number in 1..=LINES {
        ann.types(&format!("!p bob {number}"));
        bob.types(&format!("!p ann {number}"));
        cid.types(&format!("{number}"));
    }
    for node in [&ann, &bob] {
        let heard = node.events("private", LINES as usize);
        let texts: Vec<Value> = (1..=LINES).map(|number| number.to_string().into()).collect();
        assert!(heard.iter().map(|private| &private["text"]).eq(&texts));
        node.events("receipt", LINES as usize);
        assert_eq!(node.messages("lobby", LINES as usize).len(), LINES as usize);
    }
    cid.types("!q");
    let ended = cid.ended();
    assert!(ended.said.lines.iter().all(|event| event["event"] != "private"));
    let line = ann.types("!p dan hello");
    assert_eq!(ann.answer(line)["code"], "tracker_unavailable");
}

#[test]
fn piped_private_messages_arrive_before_the_node_ends() {
    const LINES: u64 = 3_000;
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob] = strangers(&world, &tracker, ["ann", "bob"]);
    for number in 1..=LINES {
        ann.types(&format!("!p bob {number}"));
    }
    ann.close_input();
    let ended = ann.ended();
    assert_eq!((ended.code, ended.said.errors), (Some(0), vec![]));
    let receipts = ended.said.lines.iter().filter(|event| event["event"] == "receipt");
    assert_eq!(receipts.count(), LINES as usize);
    let heard = bob.events("private", LINES as usize);
    let texts: Vec<Value> = (1..=LINES).map(|number| number.to_string().into()).collect();
    assert!(heard.iter().map(|private| &private["text"]).eq(&texts));
}

#[test]
fn line_mode_marks_private_messages_and_reports_unsent_ones() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann] = strangers(&world, &tracker, ["ann"]);
    let arguments = ["--ui", "line", "--tracker", tracker.address.as_str()];
    let mut bob = world.start("bob", &arguments);
    bob.until("its start", |said| said.errors.iter().find(|line| line.contains("you are bob")).cloned());
    ann.types("!p bob psst");
    bob.until("the message", |said| said.lines.iter().find(|line| **line == "[private] ann: psst").cloned());
    bob.types("!p ann hello");
    bob.types("!p nobody hello");
    assert_eq!(ann.events("private", 1)[0]["text"], "hello");
    bob.until("that nobody is not there", |said| {
        said.errors.iter().find(|line| line.starts_with("line 2: unknown user nobody")).cloned()
    });
}
