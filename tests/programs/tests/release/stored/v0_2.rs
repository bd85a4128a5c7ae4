//! The data of 0.2.0: amendments, removals, visitors, settings and a closed tracker.

use std::fs;

use decury_model::Invitation;

use super::{HOST, V0_2, address, covers, fingerprint};
use crate::harness::{RunningTracker, TestWorld};
use crate::people::ask;
use crate::process::program;
use crate::web::SocketPage;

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
fn decury_remembers_its_name_tracker_and_token() {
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
    assert!(!ann.says("in your browser").contains(&V0_2.fact("page_secret")), "a secret lasts for one run");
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
