//! Private messages arrive once and in order, and their senders learn that.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::harness::TestWorld;

/// The number of messages that each user sends to the other.
const LINES: u64 = 100;

fn ids(events: &[Value]) -> Vec<&str> {
    events.iter().map(|event| event["id"].as_str().unwrap()).collect()
}

#[test]
fn users_without_a_common_group_can_exchange_private_messages() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| world.node(name, &["--tracker", &tracker.address]));
    for number in 1..=LINES {
        ann.types(&format!("!p bob {number}"));
        bob.types(&format!(">> ann: {number}"));
    }
    let count = LINES as usize;
    let sent = [ann.events("sent", count), bob.events("sent", count)];
    for (node, mine, theirs, other) in
        [(&mut ann, &sent[0], &sent[1], "bob"), (&mut bob, &sent[1], &sent[0], "ann")]
    {
        let receipts = node.events("receipt", count);
        let heard = node.events("private", count);
        let lines: Vec<Value> = (1..=LINES).map(Value::from).collect();
        assert!(mine.iter().map(|sent| &sent["re"]).eq(&lines), "{mine:?}");
        assert!(mine.iter().all(|sent| sent["to"] == other && sent.get("group").is_none()));
        assert!(receipts.iter().all(|receipt| receipt["by"] == other && receipt["state"] == "delivered"));
        assert_eq!(ids(&receipts), ids(mine));
        assert_eq!(ids(&heard), ids(theirs));
        for (number, private) in (1..=LINES).zip(&heard) {
            let (text, to): (Value, Value) = (number.to_string().into(), node.name.as_str().into());
            assert_eq!((&private["text"], &private["to"]), (&text, &to));
            assert_eq!((&private["from"], &private["stored"]), (&other.into(), &false.into()));
        }
    }
    let all: BTreeSet<&str> = sent.iter().flat_map(|sent| ids(sent)).collect();
    assert_eq!(all.len(), 2 * count, "an id came twice");
    for mut node in [ann, bob] {
        node.types("!q");
        let ended = node.ended();
        let bye = ended.said.lines.last().unwrap();
        assert_eq!((ended.code, &bye["sent"], &bye["received"]), (Some(0), &LINES.into(), &LINES.into()));
        let private = ended.said.lines.iter().filter(|event| event["event"] == "private");
        assert_eq!(private.count(), count, "nothing came twice");
    }
}
