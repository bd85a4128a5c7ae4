//! A tracker with a token, and bans, as users meet them.

use std::fs;

use decury_model::Invitation;

use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::process::program;

const TOKEN: &str = "open sesame";

fn closed_tracker(world: &TestWorld) -> RunningTracker {
    fs::write(world.data("token"), format!("{TOKEN}\r\n")).unwrap();
    let mut tracker = program("decury");
    tracker.args(["tracker", "--listen", "127.0.0.1:0", "--data"]).arg(world.data("tracker-data"));
    world.run_tracker(tracker.env("DECURY_TRACKER_TOKEN_FILE", world.data("token")).env("RUST_LOG", "trace"))
}

pub(crate) fn is_refused(mut node: RunningNode, code: &str) {
    node.event(code, |event| event["event"] == "error" && event["code"] == code);
    let mut ended = node.ended();
    // The `decury` of another test may have the usual port.
    ended.said.errors.retain(|line| !line.starts_with("another program has the UDP port"));
    assert_eq!((ended.code, ended.said.errors.len()), (Some(1), 1), "{:?}", ended.said.errors);
}

/// Waits until the tracker answers the node, and ends that.
fn is_signed_in(mut node: RunningNode, tracker: &RunningTracker) {
    assert_eq!(node.signs_in(), tracker.address);
    node.types("!q");
    let ended = node.ended();
    assert_eq!(ended.code, Some(0));
    assert!(!ended.said.errors.concat().contains("sesame"));
}

#[test]
fn a_missing_or_wrong_token_and_a_ban_each_have_their_code() {
    let world = TestWorld::new();
    let tracker = closed_tracker(&world);
    let start = |options: &[&str]| {
        world.start("bob", &[&["--ui", "json", "--tracker", &tracker.address], options].concat())
    };
    is_refused(start(&[]), "token_needed");
    is_refused(start(&["--tracker-token", "barley"]), "wrong_token");
    let mut bob = start(&["--tracker-token", TOKEN]);
    assert_eq!(bob.signs_in(), tracker.address);
    let operate = |command: &str| {
        let mut operator = program("tracker");
        operator
            .args([command, "bob", "--tracker", &tracker.address, "--data"])
            .arg(world.data("tracker-data"));
        assert!(operator.output().unwrap().status.success());
    };
    operate("ban");
    bob.event("the ban", |event| event["code"] == "banned");
    bob.kill();
    is_refused(start(&["--tracker-token", TOKEN]), "banned");
    operate("unban");
    is_signed_in(start(&["--tracker-token", TOKEN]), &tracker);
    assert!(!tracker.process.until("its log", |said| Some(said.errors.concat())).contains("sesame"));
}

#[test]
fn decury_remembers_the_token_only_with_its_tracker() {
    let world = TestWorld::new();
    let (tracker, other) = (closed_tracker(&world), world.tracker());
    let start = |options: &[&str], token: Option<&str>| {
        let mut decury = program("decury");
        decury.env("RUST_LOG", if token.is_some() { "trace" } else { "off" });
        decury.envs(token.map(|token| ("DECURY_TRACKER_TOKEN", token)));
        world.start_as(decury, "ann", "ann", &[&["--no-discover", "--ui", "json"], options].concat())
    };
    is_signed_in(start(&["--tracker", &tracker.address], Some(TOKEN)), &tracker);
    is_signed_in(start(&[], None), &tracker);
    is_signed_in(start(&["--tracker", &tracker.address], None), &tracker);
    is_signed_in(start(&["--tracker", &other.address], None), &other);
    is_refused(start(&["--tracker", &tracker.address], None), "token_needed");
}

#[test]
fn an_invited_user_keeps_the_token_through_a_restart() {
    let world = TestWorld::new();
    let tracker = closed_tracker(&world);
    let mut ann =
        world.node("ann", &["--tracker", &tracker.address, "--tracker-token", TOKEN, "--join", "lobby"]);
    ann.sees("lobby", &["ann"]);
    let line = ann.types("!invite");
    let invitation: Invitation = ann.answer(line)["text"].as_str().unwrap().parse().unwrap();
    // A node names no tracker on loopback by itself.
    let invitation = Invitation { tracker: tracker.address.parse().ok(), ..invitation };
    let bob = world.node("bob", &[&invitation.with_tracker_token(TOKEN.parse().ok()).to_string()]);
    bob.sees("lobby", &["ann", "bob"]);
    is_signed_in(bob, &tracker);
    is_signed_in(world.node("bob", &[]), &tracker);
}

#[test]
fn a_hosted_tracker_is_closed_with_the_token_of_its_node() {
    let world = TestWorld::new();
    let ann = world.node("ann", &["--host=127.0.0.1:0", "--tracker-token", TOKEN]);
    is_refused(world.start("bob", &["--ui", "json", "--tracker", &ann.signs_in()]), "token_needed");
}
