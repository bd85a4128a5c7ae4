//! Groups that share a name, and memberships, founders and keys that end, with real programs.

use std::fs;

use serde_json::Value;

use crate::age::quit;
use crate::devices::add_computer;
use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::people::ask;
use crate::process::program;

/// Users of `decury` at one tracker.
pub(crate) struct Household {
    pub(crate) world: TestWorld,
    tracker: RunningTracker,
}

impl Household {
    pub(crate) fn new() -> Household {
        let world = TestWorld::new();
        Household { tracker: world.tracker(), world }
    }

    pub(crate) fn start(&self, data: &str, name: &str) -> RunningNode {
        let node = self.world.decury(data, &["--tracker", &self.tracker.address, "--name", name]);
        node.event("ready", |event| event["event"] == "ready");
        node
    }

    /// Starts Ann, Bob and Cid, who join Ann's secret group `camp` in this order.
    pub(crate) fn camp(&self) -> [RunningNode; 3] {
        let mut nodes = ["ann", "bob", "cid"].map(|name| self.start(name, name));
        ask(&mut nodes[0], "!j camp --secret");
        let invitation = invitation(&mut nodes[0]);
        for node in &mut nodes[1..] {
            assert_eq!(ask(node, &format!("!j {invitation}"))["event"], "joined");
        }
        for node in &mut nodes {
            node.sees("camp", &["ann", "bob", "cid"]);
            node.types("hello");
        }
        for node in &nodes {
            for name in ["ann", "bob", "cid"] {
                node.hears("camp", name, "hello");
            }
        }
        nodes
    }

    pub(crate) fn add_computer(&self, first: &mut RunningNode, data: &str) -> RunningNode {
        add_computer(&self.world, first, data, &["--tracker", &self.tracker.address])
    }
}

pub(crate) fn invitation(node: &mut RunningNode) -> String {
    ask(node, "!invite")["text"].as_str().unwrap().to_owned()
}

pub(crate) fn gets(node: &RunningNode, text: &str) -> Value {
    node.event(text, |event| event["text"] == text && event["from"].is_string())
}

/// Ends a node, and checks that it has never had this text.
pub(crate) fn never_got(mut node: RunningNode, text: &str) {
    node.types("!q");
    assert!(!node.ended().said.lines.iter().any(|event| event.to_string().contains(text)), "{text}");
}

fn history(node: &mut RunningNode, chat: &str) -> Vec<Value> {
    ask(node, &format!("!h {chat}"))["messages"].as_array().unwrap().clone()
}

#[test]
fn a_secret_group_and_an_open_one_of_its_name_stay_apart_on_two_computers() {
    let household = Household::new();
    let mut desk = household.start("desk", "ann");
    quit(household.add_computer(&mut desk, "laptop"));
    ask(&mut desk, "!j party --secret");
    ask(&mut desk, "a surprise for eve");
    quit(desk);
    let (mut laptop, mut eve) = (household.start("laptop", "ann"), household.start("eve", "eve"));
    ask(&mut eve, "!j party");
    ask(&mut laptop, "!j party");
    eve.sees("party", &["ann", "eve"]);

    let mut desk = household.start("desk", "ann");
    // A tracker does not introduce a user's computers to each other.
    let ready = laptop.event("ready", |event| event["event"] == "ready");
    desk.types(&format!("!peer {}", ready["udp"].as_str().unwrap()));
    assert_eq!(desk.notice("namesake")["group"], "party-2");
    desk.types("!p #party a surprise again");
    assert_eq!(gets(&laptop, "a surprise again")["group"], "party-2");
    eve.types("who is here?");
    assert_eq!(gets(&desk, "who is here?")["group"], "party-2");
    never_got(eve, "surprise");
}

#[test]
fn an_invitation_replaces_an_empty_twin_and_any_name_is_a_title() {
    let household = Household::new();
    let (mut ann, mut bob) = (household.start("ann", "ann"), household.start("bob", "bob"));
    for title in ["Familie Müller", "家族", "Mum & Dad"] {
        let group = ask(&mut ann, &format!("!j {title} --secret"))["group"].clone();
        assert_eq!(ask(&mut bob, &format!("!j {title} --secret"))["group"], group);
        let joined = ask(&mut bob, &format!("!j {}", invitation(&mut ann)));
        assert_eq!((&joined["event"], &joined["group"]), (&"joined".into(), &group));
        ann.sees(group.as_str().unwrap(), &["ann", "bob"]);
        ann.event(title, |event| event["group"] == group && event["text"] == title);
    }
}

#[test]
fn last_words_and_the_departure_arrive_after_their_author_has_gone() {
    let household = Household::new();
    let [ann, bob, mut cid] = household.camp();
    quit(ann);
    quit(bob);
    cid.sees("camp", &["cid"]);
    cid.types("goodbye");
    cid.types("!e");
    cid.notice("farewell");
    quit(cid);
    let mut ann = household.start("ann", "ann");
    assert_eq!(gets(&ann, "goodbye")["from"], "cid");
    assert_eq!(ann.notice("member_left")["user"], "cid");
    assert!(!ask(&mut ann, "!lm camp").to_string().contains("cid"));
}

#[test]
fn the_first_member_succeeds_a_founder_who_leaves() {
    let household = Household::new();
    let [mut ann, mut bob, cid] = household.camp();
    ann.types("!e");
    assert_eq!(bob.notice("admin")["user"], "bob");
    bob.sees("camp", &["bob", "cid"]);
    bob.types("!remove cid");
    assert_eq!(cid.notice("removed")["user"], "cid");
}

#[test]
fn a_member_continues_the_group_of_a_vanished_founder() {
    let household = Household::new();
    let [ann, mut bob, mut cid] = household.camp();
    quit(ann);
    bob.sees("camp", &["bob", "cid"]);
    bob.types("!secret");
    assert_eq!(cid.notice("continued")["user"], "bob");
    cid.types("!follow");
    cid.notice("followed");
    bob.types("welcome");
    gets(&cid, "welcome");
    assert_eq!(history(&mut cid, "camp").iter().filter(|line| line["text"] == "hello").count(), 3);
}

#[test]
fn a_private_message_that_waits_outlasts_a_removal() {
    let household = Household::new();
    let [mut ann, bob, cid] = household.camp();
    quit(bob);
    ann.types("!p bob this is why");
    ann.event("stored", |event| event["state"] == "stored");
    ann.types("!remove bob");
    ann.notice("removed");
    quit(ann);
    quit(cid);
    let bob = household.start("bob", "bob");
    bob.notice("removed");
    gets(&bob, "this is why");
}

#[test]
fn a_new_key_keeps_name_and_history_and_the_lost_computer_gets_nothing() {
    let household = Household::new();
    let [mut ann, mut bob, mut cid] = household.camp();
    let laptop = household.add_computer(&mut bob, "laptop");
    gets(&laptop, "hello");
    assert_eq!(ask(&mut bob, "!newkey")["kind"], "key_replaced");
    for node in [&mut ann, &mut cid] {
        assert_eq!(node.notice("key_retired")["user"], "bob");
        node.types("after the loss");
        node.types("!p bob after the loss, in private");
        node.notice("trust_needed");
        node.types("!trust bob");
        node.notice("verified");
    }
    gets(&bob, "after the loss");
    gets(&bob, "after the loss, in private");
    bob.types("back again");
    assert_eq!(gets(&cid, "back again")["from"], "bob");
    let hello = history(&mut cid, "camp").into_iter().find(|line| line["from"] == "bob").unwrap();
    assert_eq!((&hello["text"], hello.get("proven")), (&"hello".into(), None));
    laptop.notice("own_key_retired");
    never_got(laptop, "after the loss");
}

#[test]
fn after_a_move_the_user_saves_her_own_file_again() {
    let household = Household::new();
    let world = &household.world;
    let [mut ann, mut bob, _cid] = household.camp();
    let (photo, copy) = (world.data("photo.jpg"), world.data("copy.jpg"));
    fs::write(&photo, "a photo").unwrap();
    ask(&mut ann, &format!("!send camp {}", photo.display()));
    bob.event("the offer", |event| event["event"] == "file");
    bob.types(&format!("!accept 1 {}", world.data("bob's.jpg").display()));
    bob.downloads(1);
    quit(ann);
    fs::remove_file(&photo).unwrap();
    for (command, data) in [("backup", "ann"), ("restore", "new")] {
        let mut decury = program("decury");
        decury.arg(command).arg(world.data("saved")).arg("--data").arg(world.data(data));
        assert_eq!(world.run(command, &mut decury).ended().code, Some(0));
    }

    let mut ann = household.start("new", "ann");
    ann.sees("camp", &["ann", "bob", "cid"]);
    ann.types(&format!("!accept 1 {}", copy.display()));
    ann.downloads(1);
    assert_eq!(fs::read(&copy).unwrap(), b"a photo");
}
