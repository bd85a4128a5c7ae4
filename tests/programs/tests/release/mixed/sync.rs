//! Sync and carried messages between the release and today.

use super::household::{Household, accept_line};
use super::{BOTH_WAYS, Current, Released, gets_private, gets_receipt, quit, whisper};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;

/// Returns the texts of a conversation in the order of reading.
fn texts(node: &mut RunningNode, chat: &str) -> Vec<String> {
    let history = ask(node, &format!("!h {chat} 1000"));
    let messages = history["messages"].as_array().unwrap().iter();
    messages.map(|message| message["text"].as_str().unwrap().to_owned()).collect()
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn sync_fills_a_hole_from_the_other_build() {
    for (source, asker) in BOTH_WAYS {
        eprintln!("from {source:?} to {asker:?}");
        let world = TestWorld::new();
        let tracker = source.tracker(&world, &[]);
        let mut ann = source.node(&world, "ann", &tracker, "causal");
        let cid = asker.node(&world, "cid", &tracker, "causal");
        ann.sees("lobby", &["ann", "cid"]);
        cid.sees("lobby", &["ann", "cid"]);
        quit(cid);
        ann.counts(1..=150);
        ann.messages("lobby", 150);

        // A newcomer has only the last hundred messages, so catching up with it leaves a hole.
        let dee = source.node(&world, "dee", &tracker, "causal");
        dee.messages("lobby", 100);
        quit(ann);
        let mut cid = asker.node(&world, "cid", &tracker, "causal");
        cid.messages("lobby", 100);

        let _ann = source.node(&world, "ann", &tracker, "causal");
        assert_eq!(cid.notice("synced")["count"], 50);
        let first =
            cid.event("the first line", |event| event["event"] == "backfill" && event["text"] == "ann 1");
        assert!(first["proven"].is_null(), "{first}");
        let all: Vec<String> = (1..=150).map(|number| format!("ann {number}")).collect();
        assert_eq!(texts(&mut cid, "#lobby"), all);
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_member_carries_a_message_and_its_receipt_for_the_other_build() {
    // Each role is once the only one with its build.
    let roles = |(one, other)| [[one, other, other], [other, one, other], [other, other, one]];
    for builds in BOTH_WAYS.into_iter().flat_map(roles) {
        eprintln!("sender, carrier and receiver: {builds:?}");
        let [sender, carrier, receiver] = builds;
        let world = TestWorld::new();
        // With a tracker, its mailbox would take the message.
        let cid = carrier.start(&world, "cid", &["--no-tracker", "--join", "lobby"]);
        cid.sees("lobby", &["cid"]);
        let ready = cid.event("ready", |event| event["event"] == "ready");
        let via_cid = ["--no-tracker", "--join", "lobby", "--peer", ready["udp"].as_str().unwrap()];
        let mut ann = sender.start(&world, "ann", &via_cid);
        let bob = receiver.start(&world, "bob", &via_cid);
        for node in [&ann, &bob, &cid] {
            node.sees("lobby", &["ann", "bob", "cid"]);
        }
        quit(bob);
        ann.sees("lobby", &["ann", "cid"]);
        let id = whisper(&mut ann, "bob", "by hand");
        assert_eq!(ann.notice("carried")["user"], "bob");
        quit(ann);

        let bob = receiver.start(&world, "bob", &via_cid);
        let message = gets_private(&bob, "by hand");
        assert_eq!(message["from"], "ann");
        assert_eq!(message["stored"], true);
        quit(bob);
        gets_receipt(&sender.start(&world, "ann", &via_cid), &id, "delivered");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_member_of_the_release_sees_no_pin_until_he_upgrades() {
    let household = Household::new(Current);
    let [mut ann, mut bob, cid] = household.camp([Current, Released, Current]);
    let plan = ask(&mut ann, "the plan")["id"].clone();
    ann.types("!pin last");
    assert_eq!(cid.event("the pin", |event| event["event"] == "pinned")["id"], plan);
    ann.counts(1..=101);
    bob.hears("camp", "ann", "ann 101");
    assert_eq!(texts(&mut bob, "#camp")[3..5], ["the plan", "ann 1"]);
    let mut dee = household.start(Released, "dee", "dee");
    ask(&mut dee, &accept_line(&mut ann));
    dee.hears("camp", "ann", "ann 101");
    assert!(!texts(&mut dee, "#camp").contains(&"the plan".to_owned()));

    // Bob has the pin in his store, and passes it on to Dee.
    for node in [ann, bob, cid, dee] {
        quit(node);
    }
    let mut bob = household.start(Current, "bob", "bob");
    bob.event("his group", |event| event["event"] == "joined");
    assert_eq!(ask(&mut bob, "!pin")["messages"][0]["id"], plan);
    let dee = household.start(Current, "dee", "dee");
    assert_eq!(dee.event("the pin", |event| event["event"] == "pinned")["id"], plan);
}
