//! The data of 0.1.0: nodes, a tracker, identity files and invitations.

use serde_json::Value;

use super::{V0_1, covers, fingerprint};
use crate::harness::{RunningNode, TestWorld};
use crate::process::program;

#[test]
fn a_node_has_its_key_groups_history_and_files() {
    for user in ["ann", "bob"] {
        let (world, facts) = (TestWorld::new(), &V0_1.facts()[user]);
        V0_1.restore(&world, user);
        let mut node = world.node(user, &["--no-tracker"]);
        assert_eq!(fingerprint(&node), facts["fingerprint"]);
        for (group, order) in facts["groups"].as_object().unwrap() {
            assert_eq!(node.sees(group, &[user])["order"], *order, "{group}");
        }
        for (question, old) in facts["answers"].as_object().unwrap() {
            let line = node.types(question);
            let new = node.answer(line);
            assert!(covers(&new, old), "{user} answers {question} with\n{new}\nand the release with\n{old}");
        }
    }
}

#[test]
fn a_tracker_has_its_key_accounts_and_mailboxes() {
    let world = TestWorld::new();
    ["tracker-data", "ann", "bob"].into_iter().for_each(|name| V0_1.restore(&world, name));
    let tracker = world.tracker_with_data("127.0.0.1:0");
    let key = V0_1.fact("tracker_key");
    let arguments = ["--ui", "json", "--tracker", &tracker.address, "--tracker-key", &key];
    let mut impostor = world.start_in("impostor", "ann", &arguments);
    impostor.event("a refusal", |event| event["code"] == "name_taken");
    assert_eq!(impostor.ended().code, Some(1));

    let bob = world.start("bob", &arguments);
    let letter = bob.event("the letter", |event| event["event"] == "private" && event["stored"] == true);
    assert_eq!(letter["text"], "a letter that waits");
    assert_eq!(bob.hears("lobby", "ann", "kept for bob")["caught_up"], true);
    let ann = world.start("ann", &arguments);
    ann.event("the receipt", |event| event["id"] == letter["id"] && event["state"] == "delivered");
    let verified = status_of_bob(ann);
    assert_eq!(verified["verified"], true, "{verified}");
}

fn status_of_bob(mut ann: RunningNode) -> Value {
    ann.sees("lobby", &["ann", "bob"]);
    let line = ann.types("!lm lobby");
    let members = ann.answer(line)["members"].as_array().unwrap().clone();
    members.into_iter().find(|member| member["name"] == "bob").unwrap()
}

#[test]
fn identity_files_are_imported() {
    for (file, phrase) in [("open.identity", None), ("sealed.identity", Some(V0_1.fact("pass_phrase")))] {
        let world = TestWorld::new();
        let mut import = program("node");
        import.args(["identity", "import", "--name", "ann", "--data"]).arg(world.data("ann"));
        import.arg(V0_1.path(file)).envs(phrase.map(|phrase| ("DECURY_PASS_PHRASE", phrase)));
        let output = import.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(fingerprint(&world.node("ann", &["--no-tracker"])), V0_1.facts()["ann"]["fingerprint"]);
    }
}

#[test]
fn invitations_lead_into_their_groups() {
    let world = TestWorld::new();
    V0_1.restore(&world, "ann");
    let ann = world.node("ann", &["--no-tracker"]);
    let address = ann.event("ready", |event| event["event"] == "ready")["udp"].clone();
    for (guest, group, order) in [("cid", "ops", "total"), ("dan", "family", "causal")] {
        let invitation = V0_1.facts()["invitations"][group].clone();
        let guest = world.node(guest, &[invitation.as_str().unwrap(), "--peer", address.as_str().unwrap()]);
        assert_eq!(guest.event("the group", |event| event["event"] == "joined")["order"], order);
        guest.sees(group, &["ann", &guest.name]);
        guest.hears(group, "ann", &format!("hello {group}"));
    }
}
