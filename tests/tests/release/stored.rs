//! Opens what the releases have written. `tests/release/VERSION/README.md` describes the files.

use std::fs;
use std::path::{Path, PathBuf};

use decury_node::model::Invitation;
use serde_json::Value;

use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::people::ask;
use crate::process::program;
use crate::web::SocketPage;

/// The data of one release.
#[derive(Clone, Copy)]
struct Release(&'static str);

const V0_1: Release = Release("0.1.0");
const V0_2: Release = Release("0.2.0");

/// With these arguments, the server for the visitor of 0.2.0 stays on loopback.
const HOST: [&str; 5] = ["--no-tracker", "--web", "127.0.0.1:0", "--web-url", "http://camp.example/"];

impl Release {
    fn path(self, name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("release").join(self.0).join(name)
    }

    /// Returns what the release itself has said about its data.
    fn facts(self) -> Value {
        serde_json::from_slice(&fs::read(self.path("facts.json")).unwrap()).unwrap()
    }

    fn fact(self, name: &str) -> String {
        self.facts()[name].as_str().unwrap().to_owned()
    }

    /// Copies a data directory into the test's world.
    fn restore(self, world: &TestWorld, name: &str) {
        fs::create_dir(world.data(name)).unwrap();
        for entry in fs::read_dir(self.path(name)).unwrap().map(Result::unwrap) {
            let name = format!("{name}/{}", entry.file_name().display());
            if entry.path().is_dir() {
                self.restore(world, &name);
            } else {
                fs::copy(entry.path(), world.data(&name)).unwrap();
            }
        }
    }
}

/// Whether `new` has all that `old` has. Later versions may add fields.
fn covers(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(field, old)| new.get(field).is_some_and(|new| covers(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => {
            new.len() == old.len() && new.iter().zip(old).all(|(new, old)| covers(new, old))
        }
        _ => new == old,
    }
}

fn fingerprint(node: &RunningNode) -> Value {
    node.event("ready", |event| event["event"] == "ready")["fingerprint"].clone()
}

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

fn address(node: &RunningNode) -> String {
    node.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned()
}

#[test]
fn a_node_has_its_amendments_names_titles_and_blocks() {
    for user in ["ann", "bob"] {
        let world = TestWorld::new();
        let facts = &V0_2.facts()[user];
        V0_2.restore(&world, user);
        let mut node = world.node(user, &HOST);
        assert_eq!(fingerprint(&node), facts["fingerprint"]);
        for old in facts["events"].as_array().unwrap() {
            node.event(&old.to_string(), |new| covers(new, old));
        }
        for (question, old) in facts["answers"].as_object().unwrap() {
            let new = ask(&mut node, question);
            assert!(covers(&new, old), "{user} answers {question} with\n{new}\nand the release with\n{old}");
        }
    }
}

#[test]
fn a_removed_user_stays_out_and_an_admin_may_still_remove() {
    let world = TestWorld::new();
    for user in ["ann", "bob", "eve"] {
        V0_2.restore(&world, user);
    }
    let mut ann = world.node("ann", &HOST);
    let [mut bob, eve] =
        ["bob", "eve"].map(|name| world.node(name, &["--no-tracker", "--peer", &address(&ann)]));
    bob.sees("lobby", &["ann", "bob", "eve"]);
    bob.sees("camp", &["ann", "bob", "pia"]);
    ann.types("!p #camp not for eve");
    bob.hears("camp", "ann", "not for eve");
    bob.types("!p #lobby for all");
    eve.hears("lobby", "bob", "for all");
    assert!(
        eve.until("its events", |said| Some(said.lines.iter().all(|event| event["text"] != "not for eve")))
    );

    ask(&mut bob, "!w camp");
    bob.types("!remove pia");
    ann.event("the removal", |event| event["kind"] == "removed" && event["user"] == "pia");
}

#[test]
fn a_visitor_returns_with_her_secret_key_and_history() {
    let world = TestWorld::new();
    V0_2.restore(&world, "ann");
    let ann = world.node("ann", &HOST);
    ann.sees("camp", &["ann", "pia"]);
    let origin = format!("http://{}", ann.says("the proxy must").rsplit(' ').next().unwrap());
    let facts = &V0_2.facts()["pia"];
    let mut pia = SocketPage::at(&origin, &V0_2.fact("visitor_secret"));
    assert_eq!(pia.event(|event| event["event"] == "ready")["fingerprint"], facts["fingerprint"]);
    for (line, (question, old)) in (1..).zip(facts["answers"].as_object().unwrap()) {
        pia.types(question);
        let new = pia.event(|event| event["re"] == line);
        assert!(covers(&new, old), "pia answers {question} with\n{new}\nand the release with\n{old}");
    }
    pia.types("!p #camp back again");
    ann.hears("camp", "pia", "back again");

    let door = SocketPage::at(&origin, &V0_2.fact("door_secret")).event(|event| event["event"] == "door");
    assert_eq!(door["group"], "camp");
    let linked = SocketPage::at(&origin, &V0_2.fact("link_secret")).event(|event| event["event"] == "ready");
    assert_eq!(linked["user"], "ann");
}

fn closed_tracker(world: &TestWorld) -> RunningTracker {
    V0_2.restore(world, "tracker-data");
    fs::write(world.data("token"), V0_2.fact("token")).unwrap();
    let mut tracker = program("tracker");
    tracker.args(["--listen", "127.0.0.1:0", "--data"]).arg(world.data("tracker-data"));
    world.run_tracker(tracker.arg("--token-file").arg(world.data("token")))
}

#[test]
fn a_tracker_has_its_bans_and_its_letters() {
    let world = TestWorld::new();
    let tracker = closed_tracker(&world);
    let [key, token] = ["tracker_key", "token"].map(|name| V0_2.fact(name));
    let [bob, eve] = ["bob", "eve"].map(|name| {
        V0_2.restore(&world, name);
        world.start(
            name,
            &[
                "--ui",
                "json",
                "--tracker",
                &tracker.address,
                "--tracker-key",
                &key,
                "--tracker-token",
                &token,
            ],
        )
    });
    eve.event("the ban", |event| event["code"] == "banned");
    assert_eq!(bob.event("the letter", |event| event["text"] == "a letter that waits")["stored"], true);
}

#[test]
fn decury_remembers_its_name_tracker_token_and_page() {
    let world = TestWorld::new();
    let tracker = closed_tracker(&world);
    V0_2.restore(&world, "ann");
    // The port of the release's tracker may be in use here.
    let file = world.data("ann/settings.json");
    let settings = fs::read_to_string(&file).unwrap().replace(&V0_2.fact("tracker"), &tracker.address);
    fs::write(&file, settings).unwrap();
    let mut decury = program("decury");
    decury.args(["--no-discover", "--bind", "127.0.0.1:0", "--ui", "json", "--stay"]);
    decury.args(["--web=127.0.0.1:0", "--web-url", "http://camp.example/", "--data"]).arg(world.data("ann"));
    let ann = world.run("ann", &mut decury);
    assert_eq!(ann.event("ready", |event| event["event"] == "ready")["user"], "ann");
    assert_eq!(ann.signs_in(), tracker.address);
    ann.says(&V0_2.fact("page_secret"));
}

#[test]
fn an_invitation_with_a_token_leads_to_its_tracker_and_into_its_group() {
    let world = TestWorld::new();
    let tracker = closed_tracker(&world);
    V0_2.restore(&world, "bob");
    let bob = world.node("bob", &["--no-tracker"]);
    let mut invitation: Invitation = V0_2.fact("invitation").parse().unwrap();
    // A node names no tracker on loopback, so the release had another address.
    assert_eq!(invitation.tracker, "192.0.2.1:7400".parse().ok());
    invitation.tracker = tracker.address.parse().ok();
    let cid = world.node("cid", &[&invitation.to_string(), "--peer", &address(&bob)]);
    assert_eq!(cid.signs_in(), tracker.address);
    cid.hears("camp", "ann", "after the removal");
}
