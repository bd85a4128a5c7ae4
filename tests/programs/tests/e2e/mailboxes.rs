//! Private messages to people who are away: they wait at the tracker, through kill -9 of everyone.

use serde_json::Value;

use crate::harness::{RunningNode, TestWorld};
use crate::process::program;

/// Waits for this many events of a kind and state, and returns them all.
fn events(node: &RunningNode, kind: &str, state: &str, count: usize) -> Vec<Value> {
    node.until(&format!("{count} times {kind} {state}"), |said| {
        let events = said.lines.iter().filter(|event| event["event"] == kind);
        let events: Vec<Value> =
            events.filter(|event| state.is_empty() || event["state"] == state).cloned().collect();
        (events.len() >= count).then_some(events)
    })
}

#[test]
fn messages_to_an_absent_user_survive_every_crash_and_come_once() {
    let world = TestWorld::new();
    let tracker = world.tracker_with_data(&world.bind);
    let address = tracker.address.clone();
    let arguments = ["--tracker", address.as_str()];
    let mut ann = world.node("ann", &arguments);
    let mut bob = world.node("bob", &arguments);
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));
    let texts = ["one".to_owned(), "x".repeat(65_536), "three".to_owned()];
    for text in &texts {
        let line = ann.types(&format!("!p bob {text}"));
        assert_eq!(ann.answer(line)["event"], "sent");
    }
    let stored = events(&ann, "receipt", "stored", 3);
    assert!(stored.iter().all(|receipt| receipt["by"] == "bob"));
    ann.kill();
    tracker.kill();
    let _tracker = world.tracker_with_data(&address);

    let mut bob = world.node("bob", &arguments);
    let messages = events(&bob, "private", "", 3);
    assert!(messages.iter().map(|message| &message["text"]).eq(&texts));
    assert!(messages.iter().all(|message| message["stored"] == true && message["from"] == "ann"));
    assert_eq!(bob.notice("mailbox")["count"], 3);
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));

    let mut ann = world.node("ann", &arguments);
    events(&ann, "receipt", "delivered", 3);
    let bob = world.node("bob", &arguments);
    ann.types("!p bob four");
    let texts: Vec<Value> =
        events(&bob, "private", "", 1).iter().map(|event| event["text"].clone()).collect();
    assert_eq!(texts, ["four"], "nothing comes twice");
}

#[test]
fn a_backup_of_a_running_tracker_has_the_mailboxes() {
    let world = TestWorld::new();
    let tracker = world.tracker_with_data(&world.bind);
    let (address, data, copy) = (tracker.address.clone(), world.data("tracker-data"), world.data("copy.db"));
    let arguments = ["--tracker", address.as_str()];
    world.node("bob", &arguments).kill();
    let mut ann = world.node("ann", &arguments);
    ann.types("!p bob hello");
    events(&ann, "receipt", "stored", 1);
    ann.kill();
    let backup =
        program("tracker").arg("backup").arg(&copy).args(arguments).arg("--data").arg(&data).output();
    assert!(backup.unwrap().status.success());
    tracker.kill();
    std::fs::remove_file(data.join("tracker.db-wal")).unwrap();
    std::fs::rename(copy, data.join("tracker.db")).unwrap();
    let _tracker = world.tracker_with_data(&address);
    assert_eq!(events(&world.node("bob", &arguments), "private", "", 1)[0]["text"], "hello");
}
