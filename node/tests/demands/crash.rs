//! The survivors of a crash agree on the messages of the crashed node.

use serde_json::Value;

use crate::harness::{RunningNode, TestWorld, messages};

/// Returns the texts from `from` that `node` has delivered.
fn texts(node: &RunningNode, from: &str) -> Vec<String> {
    node.until("its messages", |said| {
        let theirs = messages(&said.lines, "lobby").filter(|message| message["from"] == from);
        Some(theirs.map(|message| message["text"].as_str().unwrap().to_owned()).collect())
    })
}

/// Kills a node that is sending very many lines, while the others send too.
fn killed_in_mid_stream(order: &str) {
    const LINES: u64 = 200_000;
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob, mut cid] = world.lobby(&tracker, order, ["ann", "bob", "cid"]);
    cid.counts(1..=LINES);
    ann.counts(1..=500);
    bob.counts(1..=500);
    ann.messages("lobby", 3_000);
    cid.kill();
    let heard = [&ann, &bob].map(|node| {
        let view = node.sees("lobby", &["ann", "bob"]);
        assert_eq!((&view["cause"], &view["left"]), (&"suspected".into(), &["cid"][..].into()));
        texts(node, "cid")
    });
    // A node that learns of the new view before it suspects the member itself has the notice too.
    for node in [&ann, &bob] {
        assert_eq!(node.notice("peer_suspected")["user"], "cid");
    }
    assert_eq!(heard[0], heard[1], "the survivors differ");
    let count = heard[0].len() as u64;
    assert!(count < LINES, "it was killed too late");
    assert!(heard[0].iter().eq(&(1..=count).map(|number| format!("cid {number}")).collect::<Vec<_>>()));
    ann.types("and on");
    bob.hears("lobby", "ann", "and on");
    for node in [&ann, &bob] {
        node.hears("lobby", "ann", "ann 500");
        node.hears("lobby", "bob", "bob 500");
        assert_eq!(texts(node, "cid").len() as u64, count, "messages of the dead after their last view");
    }
    if ["total", "safe"].contains(&order) {
        let [ann, bob] = [&ann, &bob].map(sequence);
        assert!(ann.iter().zip(&bob).all(|(ann, bob)| ann == bob), "the sequences differ");
        if order == "safe" {
            assert!(ann.starts_with(&sequence(&cid)), "the crashed node had delivered another sequence");
        }
    }
}

/// Returns what `node` has delivered so far, with positions.
fn sequence(node: &RunningNode) -> Vec<(Value, Value)> {
    node.until("its messages", |said| {
        let places = messages(&said.lines, "lobby");
        Some(places.map(|message| (message["position"].clone(), message["id"].clone())).collect())
    })
}

#[test]
#[ignore = "slow: .ci/run"]
fn survivors_of_a_kill_in_mid_stream_have_the_same_messages_in_fifo_order() {
    killed_in_mid_stream("fifo");
}

#[test]
#[ignore = "slow: .ci/run"]
fn survivors_of_a_kill_in_mid_stream_have_the_same_messages_in_causal_order() {
    killed_in_mid_stream("causal");
}

#[test]
fn survivors_of_a_kill_in_mid_stream_have_the_same_messages_in_total_order() {
    killed_in_mid_stream("total");
}

#[test]
#[ignore = "slow: .ci/run"]
fn survivors_of_a_kill_in_mid_stream_have_all_deliveries_of_the_dead_in_safe_order() {
    killed_in_mid_stream("safe");
}
