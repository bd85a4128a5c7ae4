//! Groups: leaving and joining again; commands and their answers.

use serde_json::{Value, json};

use crate::harness::{TestWorld, messages};

#[test]
fn a_node_that_left_receives_nothing_until_it_rejoins() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    let mut ids = Vec::new();
    for round in 1..=3 {
        bob.types(&format!("round {round}"));
        ids.push(ann.hears("lobby", "bob", &format!("round {round}"))["id"].to_string());
        let line = bob.types("!e");
        let left = bob.answer(line);
        assert_eq!((&left["event"], &left["group"]), (&"left".into(), &"lobby".into()));
        assert_eq!(ann.sees("lobby", &["ann"])["cause"], "leave");
        ann.types(&format!("without bob {round}"));
        ann.hears("lobby", "ann", &format!("without bob {round}"));
        let line = bob.types("!j lobby");
        let joined = bob.answer(line);
        assert_eq!((&joined["event"], &joined["members"]), (&"joined".into(), &json!(["ann", "bob"])));
        assert_eq!(ann.sees("lobby", &["ann", "bob"])["cause"], "join");
        bob.hears("lobby", "ann", &format!("without bob {round}"));
    }
    ids.dedup();
    assert_eq!(ids.len(), 3, "an id was used twice: {ids:?}");
    bob.types("!q");
    let heard = bob.ended().said.lines;
    let from_ann = messages(&heard, "lobby").filter(|message| message["from"] == "ann");
    let from_ann: Vec<_> = from_ann.map(|message| (&message["text"], &message["caught_up"])).collect();
    // He gets the messages sent without him once, when he is back.
    let told = [1, 2, 3].map(|round| (json!(format!("without bob {round}")), json!(true)));
    assert_eq!(from_ann, told.each_ref().map(|(text, caught_up)| (text, caught_up)));
}

#[test]
fn every_answer_has_the_number_of_its_line() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [ann, mut bob] = world.lobby(&tracker, "fifo", ["ann", "bob"]);
    // All lines arrive at once, as from a pipe. None waits for the answer to an earlier one.
    let lines = [
        ("hello", json!({ "event": "sent", "group": "lobby" })),
        ("", Value::Null),
        ("!g", json!({ "event": "groups" })),
        ("!lm", json!({ "event": "members", "group": "lobby" })),
        ("!j attic", json!({ "event": "joined", "group": "attic", "order": "causal" })),
        ("alone", json!({ "event": "sent", "group": "attic" })),
        ("!w lobby", json!({ "event": "current", "group": "lobby" })),
        ("not alone", json!({ "event": "sent", "group": "lobby" })),
        ("!lm attic", json!({ "event": "members", "group": "attic" })),
        ("!j lobby causal", json!({ "event": "current", "group": "lobby" })),
        ("!help j", json!({ "event": "help" })),
        ("!e attic", json!({ "event": "left", "group": "attic" })),
        ("!lm attic", json!({ "event": "error", "code": "no_such_group" })),
        ("!nonsense", json!({ "event": "error", "code": "bad_command" })),
        ("still here", json!({ "event": "sent", "group": "lobby" })),
    ];
    for (typed, _) in &lines {
        bob.types(typed);
    }
    for (number, (typed, fields)) in (1..).zip(&lines) {
        for (field, value) in fields.as_object().into_iter().flatten() {
            assert_eq!(&bob.answer(number)[field], value, "{typed}: {}", bob.answer(number));
        }
    }
    let members = bob.answer(4)["members"].clone();
    let mut reached: Vec<[&str; 2]> = members.as_array().unwrap().iter().map(name_and_way).collect();
    reached.sort_unstable();
    assert_eq!(json!(reached), json!([["ann", "direct"], ["bob", "self"]]));
    assert_eq!(bob.notice("order_differs")["re"], 10);
    assert_eq!(ann.texts("lobby", 3), ["hello", "not alone", "still here"]);
}

fn name_and_way(member: &Value) -> [&str; 2] {
    ["name", "reached"].map(|field| member[field].as_str().unwrap())
}
