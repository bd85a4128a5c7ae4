//! The data of 0.4.0: a retired key, groups of one name, successors, mailbox subscriptions and a backup.

use std::fs;

use super::whole::{WITH_PAGE, assert_whole, restore_backup};
use super::{V0_4, fingerprint, texts};
use crate::age::quit;
use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::people::ask;
use crate::release::hearing::{gets, never_got};

/// Starts Ann, Bob and Cid, and waits until Ann is in `camp` with both.
fn start_camp(world: &TestWorld) -> [RunningNode; 3] {
    let ann = V0_4.start(world, "ann", "ann", &[]);
    let bob = V0_4.start(world, "bob", "bob", &[&ann]);
    let cid = V0_4.start(world, "cid", "cid", &[&ann]);
    ann.sees("camp", &["ann", "bob", "cid"]);
    bob.sees("camp", &["ann", "bob", "cid"]);
    [ann, bob, cid]
}

fn start_tracker(world: &TestWorld) -> RunningTracker {
    V0_4.restore(world, "tracker-data");
    world.tracker_with_data("127.0.0.1:0")
}

/// Checks that a node of Ann's talks with Bob's new key, and not with the computer that has the old one.
fn assert_only_the_new_key_counts(world: &TestWorld, mut ann: RunningNode) {
    let mut lost = V0_4.start(world, "lost", "bob", &[&ann]);
    lost.types("!p #camp from the thief");
    lost.types("!p ann from the thief, in private");
    // Only Ann's data can have told it.
    lost.notice("own_key_retired");
    ann.types("!p #camp after the loss");
    ann.types("!p bob after the loss, in private");

    let mut bob = V0_4.start(world, "bob", "bob", &[&ann]);
    gets(&bob, "after the loss");
    gets(&bob, "after the loss, in private");
    bob.types("!p #camp from the owner");
    assert_eq!(gets(&ann, "from the owner")["from"], "bob");
    never_got(lost, "after the loss");
    never_got(ann, "from the thief");
}

#[test]
fn a_node_has_its_groups_members_captions_and_system_lines() {
    for user in ["ann", "bob", "cid"] {
        let world = TestWorld::new();
        V0_4.restore(&world, user);
        assert_whole(V0_4, &mut world.node(user, &WITH_PAGE), user);
    }
}

#[test]
fn the_lines_that_screens_leave_out_or_merge_are_still_stored() {
    let world = TestWorld::new();
    V0_4.restore(&world, "ann");
    let lines = || -> Vec<(i64, String)> {
        let store = rusqlite::Connection::open(world.data("ann/node.db")).unwrap();
        let mut select = store.prepare("SELECT at, content FROM lines ORDER BY number").unwrap();
        select.query_map([], |row| row.try_into()).unwrap().map(Result::unwrap).collect()
    };
    let before = lines();
    assert!(before.iter().any(|(_, line)| line.contains("away")));
    world.node("ann", &WITH_PAGE).kill();
    assert!(lines().starts_with(&before));
}

#[test]
fn a_retired_key_stays_retired() {
    let world = TestWorld::new();
    let ann = V0_4.start(&world, "ann", "ann", &[]);
    assert_only_the_new_key_counts(&world, ann);
}

#[test]
fn a_private_message_still_waits_until_the_new_key_is_trusted() {
    let world = TestWorld::new();
    let mut bob = V0_4.start(&world, "bob", "bob", &[]);
    let mut cid = V0_4.start(&world, "cid", "cid", &[&bob]);
    let marked_name = format!("bob~{}", &fingerprint(&bob).as_str().unwrap()[..8]);
    cid.sees("camp", &[&marked_name, "cid"]);
    cid.types("!p #camp not yet");
    gets(&bob, "not yet");
    assert!(!texts(&mut bob, "@cid").contains(&"is that you?".into()));

    cid.types("!trust bob");
    assert_eq!(gets(&bob, "is that you?")["from"], "cid");
}

#[test]
fn groups_of_one_name_keep_their_own_histories_and_members() {
    let world = TestWorld::new();
    let [mut ann, mut bob, mut cid] = start_camp(&world);
    ann.sees("party", &["ann", "bob"]);
    ann.sees("party-2", &["ann", "cid"]);
    ann.types("!p #party a cake for cid");
    ann.types("!p #party-2 a cake for bob");
    assert_eq!(gets(&bob, "a cake for cid")["group"], "party");
    assert_eq!(gets(&cid, "a cake for bob")["group"], "party");
    gets(&ann, "a cake for cid");
    gets(&ann, "a cake for bob");

    let for_cid = ["a surprise for cid", "a cake for cid"];
    assert_eq!(texts(&mut ann, "#party"), for_cid);
    assert_eq!(texts(&mut bob, "#party"), for_cid);
    let for_bob = ["a surprise for bob", "a cake for bob"];
    assert_eq!(texts(&mut ann, "#party-2"), for_bob);
    assert_eq!(texts(&mut cid, "#party"), for_bob);
}

#[test]
fn the_successor_of_a_founder_who_has_left_is_the_admin() {
    let world = TestWorld::new();
    let [mut ann, mut bob, cid] = start_camp(&world);
    ask(&mut bob, "!w camp");
    assert_eq!(ask(&mut bob, "!remove cid")["code"], "not_allowed");
    ask(&mut ann, "!w camp");
    ann.types("!remove cid");
    for node in [&bob, &cid] {
        let removal = node.notice("removed");
        assert_eq!(removal["group"], "camp");
        assert_eq!(removal["user"], "cid");
    }
}

#[test]
fn the_member_who_has_continued_a_group_is_its_founder() {
    let world = TestWorld::new();
    let mut ann = V0_4.start(&world, "ann", "ann", &[]);
    let cid = V0_4.start(&world, "cid", "cid", &[&ann]);
    ann.sees("club", &["ann", "cid"]);
    ask(&mut ann, "!w club");
    ann.types("!remove cid");
    assert_eq!(cid.notice("removed")["group"], "club");
}

#[test]
fn a_move_waits_in_the_mailbox_of_the_former_founder_who_then_follows() {
    let world = TestWorld::new();
    let tracker = start_tracker(&world);
    V0_4.restore(&world, "dee");
    let mut dee = world.node("dee", &["--tracker", &tracker.address]);
    assert_eq!(dee.notice("continued")["user"], "ann");

    V0_4.restore(&world, "ann");
    let ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.sees("club", &["ann"]);
    dee.types("!follow club");
    dee.sees("club", &["ann", "dee"]);
    gets(&dee, "the club of ann");
}

#[test]
fn the_trackers_account_belongs_to_the_new_key() {
    let world = TestWorld::new();
    let tracker = start_tracker(&world);
    let arguments = ["--ui", "json", "--tracker", &tracker.address];
    V0_4.restore(&world, "lost");
    let mut lost = world.start_in("lost", "bob", &arguments);
    lost.event("the refusal", |event| event["code"] == "name_taken");
    assert_eq!(lost.ended().code, Some(1));
    V0_4.restore(&world, "bob");
    assert_eq!(world.start("bob", &arguments).signs_in(), tracker.address);
}

#[test]
fn a_member_who_is_away_still_has_his_mailbox_subscription() {
    let world = TestWorld::new();
    let tracker = start_tracker(&world);
    V0_4.restore(&world, "ann");
    V0_4.restore(&world, "cid");
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.signs_in();
    ann.sees("camp", &["ann"]);
    ann.types("!p #camp while you were away");
    gets(&ann, "while you were away");
    quit(ann);
    let cid = world.node("cid", &["--tracker", &tracker.address]);
    assert_eq!(gets(&cid, "while you were away")["group"], "camp");
}

#[test]
fn a_backup_is_restored_whole_and_has_the_retired_key() {
    let world = TestWorld::new();
    restore_backup(V0_4, &world, "ann.decury", None);
    let upload = V0_4.fact("upload_path");
    let original = fs::read(V0_4.path("ann").join(&upload)).unwrap();
    assert_eq!(fs::read(world.data("ann").join(&upload)).unwrap(), original);
    let mut ann = world.node("ann", &WITH_PAGE);
    assert_whole(V0_4, &mut ann, "ann");
    assert_only_the_new_key_counts(&world, ann);
}
