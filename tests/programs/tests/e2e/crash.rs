//! Crashes: the survivors agree on the messages of the crashed node, and continue.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::harness::{TestWorld, messages, views};

#[test]
fn the_first_two_of_five_crash_at_once_and_the_others_agree() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut nodes = Vec::from(world.lobby(&tracker, "causal", ["ann", "bob", "cid", "dan", "eve"]));
    let view = nodes[0].sees("lobby", &["ann", "bob", "cid", "dan", "eve"]);
    // By rank: the first one leads every view change, and the second one would be next.
    let rank = |name: &str| view["members"].as_array().unwrap().iter().position(|member| member == name);
    nodes.sort_by_key(|node| rank(&node.name));
    nodes.iter_mut().for_each(|node| node.counts(1..=20_000));
    nodes[2].messages("lobby", 2_000);
    for mut dead in nodes.drain(..2) {
        dead.kill();
    }
    let names: Vec<&str> = nodes.iter().map(|node| node.name.as_str()).collect();
    let heard: Vec<_> = nodes
        .iter()
        .map(|node| {
            assert_eq!(node.sees("lobby", &names)["cause"], "suspected");
            // Only compare messages before the last view. Later ones are still arriving.
            node.until("the messages before its view", |said| {
                let last = said.lines.iter().rposition(|event| event["event"] == "view")?;
                Some(
                    messages(&said.lines[..last], "lobby")
                        .map(|message| message["id"].to_string())
                        .collect::<BTreeSet<_>>(),
                )
            })
        })
        .collect();
    assert!(heard.windows(2).all(|pair| pair[0] == pair[1]), "the survivors differ");
}

#[test]
fn the_last_node_after_two_crashes_continues_alone_and_gets_a_notice() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    bob.counts(1..=50);
    bob.messages("lobby", 50);
    bob.kill();
    cid.kill();
    ann.sees("lobby", &["ann"]);
    assert_eq!(ann.notice("alone")["group"], "lobby");
    ann.types("anybody?");
    ann.hears("lobby", "ann", "anybody?");
}

#[test]
fn a_node_that_was_killed_comes_back_and_replaces_its_former_self() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    cid.types("before");
    ann.hears("lobby", "cid", "before");
    // Don't wait for its end: while it dies, it still has its directory and its name.
    cid.signal("KILL");
    let mut cid = world.node("cid", &["--tracker", &tracker.address]);
    cid.event("its return", |event| event["event"] == "joined" && event["group"] == "lobby");
    cid.types("after");
    for node in [&ann, &bob, &cid] {
        node.hears("lobby", "cid", "after");
        node.sees("lobby", &["ann", "bob", "cid"]);
        node.until("views with unique names", |said| {
            views(&said.lines, "lobby").for_each(assert_names_are_unique);
            Some(())
        });
    }
    let [old, new] = ["before", "after"].map(|text| bob.hears("lobby", "cid", text)["id"].clone());
    assert_ne!(old, new);
    ann.types("welcome back");
    cid.hears("lobby", "ann", "welcome back");
}

fn assert_names_are_unique(view: &Value) {
    let mut names: Vec<&str> = view["members"].as_array().unwrap().iter().flat_map(Value::as_str).collect();
    names.sort_unstable();
    assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{view}");
}

#[test]
fn a_node_stopped_beyond_the_suspicion_time_merges_again_and_catches_up() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    cid.signal("STOP");
    for node in [&ann, &bob] {
        node.sees("lobby", &["ann", "bob"]);
        assert_eq!(node.notice("peer_suspected")["user"], "cid");
    }
    ann.types("while you were away");
    bob.hears("lobby", "ann", "while you were away");
    cid.signal("CONT");
    let views = [&ann, &bob, &cid].map(|node| {
        // Until the node notices its absence, its old view has the same members.
        let what = "a merged view of all three";
        let merged =
            |view: &Value| view["cause"] == "merge" && view["members"].as_array().unwrap().len() == 3;
        node.event(what, merged)["view"].clone()
    });
    assert!(views.iter().all(|view| *view == views[0]), "{views:?}");
    for node in [&ann, &bob] {
        assert_eq!(node.notice("peer_back")["user"], "cid");
    }
    assert_eq!(cid.hears("lobby", "ann", "while you were away")["caught_up"], true);
    cid.types("back");
    ann.types("good");
    for node in [&ann, &bob, &cid] {
        node.hears("lobby", "cid", "back");
        node.hears("lobby", "ann", "good");
    }
}

#[test]
fn a_group_names_the_stopped_member_that_it_waits_for_and_continues_when_it_wakes() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments =
        ["--ui", "json", "--tracker", &tracker.address, "--join", "lobby:total", "--suspect-after", "30s"];
    let [mut ann, bob, cid] = ["ann", "bob", "cid"].map(|name| world.start(name, &arguments));
    for node in [&ann, &bob, &cid] {
        node.sees("lobby", &["ann", "bob", "cid"]);
    }
    // A slow start may have caused a wait too.
    let earlier = [&ann, &bob].map(|node| node.until("its events", |said| Some(said.lines.len())));
    cid.signal("STOP");
    ann.types("cid?");
    for (node, earlier) in [&ann, &bob].into_iter().zip(earlier) {
        let notice = node.until("the notice waiting_for", |said| {
            said.lines[earlier..].iter().find(|event| event["kind"] == "waiting_for").cloned()
        });
        assert_eq!(notice["user"], "cid");
    }
    cid.signal("CONT");
    for node in [&ann, &bob, &cid] {
        node.hears("lobby", "ann", "cid?");
        node.has_suspected_nobody();
    }
}
