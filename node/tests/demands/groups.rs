//! A node can be in several groups, and each has at most ten members.

use serde_json::json;

use crate::harness::{TestWorld, messages};

#[test]
fn two_groups_with_the_same_members_do_not_interfere() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "fifo", ["ann", "bob"]);
    let mut cid = world.node("cid", &["--tracker", &tracker.address, "--join", "attic"]);
    cid.sees("attic", &["cid"]);
    ann.types("!j attic");
    bob.types("!j attic causal");
    for node in [&ann, &bob, &cid] {
        node.sees("attic", &["ann", "bob", "cid"]);
    }
    // The group joined last is the current one.
    ann.types("up here");
    assert_eq!(ann.types("!w lobby"), 3);
    let switched = ann.answer(3);
    assert_eq!((&switched["event"], &switched["group"]), (&"current".into(), &"lobby".into()));
    ann.types("down here");
    bob.types("!w lobby");
    bob.counts(1..=100);
    bob.types("!w attic");
    bob.counts(1..=50);
    cid.counts(1..=50);
    for node in [&ann, &bob] {
        let lobby = node.messages("lobby", 101);
        let from_bob: Vec<_> = lobby.iter().filter(|message| message["from"] == "bob").collect();
        let numbers: Vec<_> = from_bob.iter().flat_map(|message| message["seq"].as_u64()).collect();
        assert!(numbers.iter().copied().eq(1..=100), "{numbers:?}");
        assert_eq!(node.hears("lobby", "ann", "down here")["seq"], 1);
        assert!(lobby.iter().all(|message| message["order"] == "fifo" && message.get("clock").is_none()));
    }
    for node in [&ann, &bob, &cid] {
        let attic = node.messages("attic", 101);
        assert_eq!(node.hears("attic", "ann", "up here")["seq"], 1);
        assert_eq!(node.hears("attic", "bob", "bob 1")["seq"], 1);
        assert!(attic.iter().all(|message| message["order"] == "causal"));
    }
    cid.types("!q");
    let said = cid.ended().said;
    assert_eq!(messages(&said.lines, "lobby").count(), 0);
    assert_eq!(messages(&said.lines, "attic").count(), 101);
}

#[test]
fn ten_nodes_form_one_group_and_an_eleventh_is_refused_until_one_leaves() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let names: [String; 10] = std::array::from_fn(|number| format!("user{number}"));
    let mut nodes = world.lobby(&tracker, "causal", names.each_ref().map(String::as_str));
    for (node, name) in nodes.iter_mut().zip(&names) {
        node.types(&format!("I am {name}"));
    }
    for node in &nodes {
        node.messages("lobby", 10);
    }
    let mut late = world.node("late", &["--tracker", &tracker.address]);
    let line = late.types("!j lobby");
    let refused = late.answer(line);
    assert_eq!((&refused["event"], &refused["code"]), (&"error".into(), &"group_full".into()));
    let line = late.types("nobody hears this");
    assert_eq!(late.answer(line)["code"], "no_current_group");
    let line = late.types("!g");
    let lobby = json!([{ "name": "lobby", "order": "causal", "members": 10, "limit": 10, "open": true }]);
    assert_eq!(late.answer(line)["groups"], lobby);

    // A script whose text is lost in this way has failed. Its end is known before the tracker answers.
    let mut script = world.start("cron", &["--tracker", &tracker.address]);
    script.types("!j lobby\nthe disk is full\n!q");
    assert_eq!(script.ended().code, Some(1));

    nodes[4].types("!q");
    assert_eq!(nodes[4].ended().code, Some(0));
    let nine: Vec<&str> = names.iter().map(String::as_str).filter(|name| *name != "user4").collect();
    nodes[0].sees("lobby", &nine);
    let line = late.types("!j lobby");
    assert_eq!(late.answer(line)["event"], "joined");
    late.types("hello ten");
    let ten = [&nine[..], &["late"]].concat();
    for node in nodes.iter().filter(|node| node.name != "user4") {
        node.sees("lobby", &ten);
        node.hears("lobby", "late", "hello ten");
    }
}
