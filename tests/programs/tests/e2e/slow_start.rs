//! A start whose store takes long to open. A lock on it stands in for the work after an upgrade or a deletion.

use rusqlite::Connection;

use crate::background::Ann;
use crate::harness::TestWorld;

#[test]
fn a_slow_start_says_so_at_once_and_nothing_false_afterwards() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    ann.runs(&["start"], 0);
    ann.runs(&["stop"], 0);
    let start_slowly = |arguments: &[&str]| {
        let store = Connection::open(ann.data.join("node.db")).unwrap();
        store.execute_batch("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE").unwrap();
        let program = ann.begins(arguments);
        program.says("opening your data takes a while");
        program
    };

    let mut node = start_slowly(&["--ui", "json", "--suspect-after", "2s"]);
    let ready = node.event("ready", |event| event["event"] == "ready");
    assert_eq!(ready["tracker"], tracker.address.as_str());
    node.types("!q");
    assert!(node.ended().said.lines.iter().all(|event| event["kind"] != "away"));

    let ended = start_slowly(&["start"]).ended();
    assert_eq!(ended.code, Some(0));
    assert_eq!(ended.said.errors.iter().filter(|line| line.contains("takes a while")).count(), 1);
}
