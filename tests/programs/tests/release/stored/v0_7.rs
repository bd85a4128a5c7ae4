//! The data of 0.7.0: a wrong yes about a key that is taken back, deletions that name messages, and a backup.
//!
//! The text of each private message says between whom and when it was exchanged, as in `ann to the first, before the yes`.

use serde_json::Value;

use super::whole::{WITH_PAGE, assert_whole, restore_backup};
use super::{V0_7, address, covers, texts};
use crate::age::quit;
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::release::hearing::gets;

fn second_bob() -> String {
    V0_7.marked("namesake", "bob")
}

fn history(node: &mut RunningNode, chat: &str) -> Vec<Value> {
    ask(node, &format!("!h {chat} 100"))["messages"].as_array().unwrap().clone()
}

fn text(message: &Value) -> &str {
    message["text"].as_str().unwrap()
}

/// Checks that a node of Ann's has the private messages of a directory, each in the conversation with the right Bob.
fn assert_each_bob_has_his_conversation(ann: &mut RunningNode, directory: &str) {
    let [with_first, with_second] = ["bob", &second_bob()].map(|user| history(ann, &format!("@{user}")));
    assert!(with_second.iter().all(|message| text(message).contains("the second")), "{with_second:?}");

    let facts = V0_7.facts();
    for (chat, letters) in facts[directory]["letters"].as_object().unwrap() {
        for old in letters.as_array().unwrap() {
            let is_in = |conversation: &[Value]| conversation.iter().any(|new| covers(new, old));
            // The release has left those of the mistaken time with the first Bob. They may move to the second.
            let is_with_first = chat == "@bob" && is_in(&with_first);
            assert!(is_with_first || is_in(&with_second), "{chat} of {directory} lacks {old}");
        }
    }
}

/// Checks that both Bobs are in camp, and get their own private messages from a node of Ann's and no others.
fn assert_two_bobs(world: &TestWorld, ann: &mut RunningNode) {
    let second = second_bob();
    let mut bob = V0_7.start(world, "bob", "bob", &[&*ann]);
    let mut namesake = V0_7.start(world, "namesake", "bob", &[&*ann]);
    for (node, who, handle) in [(&mut bob, "the first", "bob"), (&mut namesake, "the second", &second)] {
        // His directory lacks the last messages. Ann has his receipt, so only sync can bring them.
        gets(node, &format!("{who} to ann, at last"));
        gets(node, &format!("ann to {who}, at last"));
        node.types(&format!("!p #camp {who} to all, today"));
        assert_eq!(gets(ann, &format!("{who} to all, today"))["from"], handle);
        ann.types(&format!("!p {handle} ann to {who}, today"));
        gets(node, &format!("ann to {who}, today"));
    }

    let facts = V0_7.facts();
    for (node, who, directory) in [(&mut bob, "the first", "bob"), (&mut namesake, "the second", "namesake")]
    {
        let (before, now) = (facts[directory]["letters"].as_array().unwrap(), history(node, "@ann"));
        for old in before {
            assert!(now.iter().any(|new| covers(new, old)), "{who} has lost {old}");
        }
        // The second Bob keeps what he has got while the yes stood.
        for new in now.iter().filter(|new| !before.iter().any(|old| covers(new, old))) {
            assert!(text(new).contains(who), "{who} has got {new}");
        }
    }
}

/// Checks that a node of Ann's does not get her deleted messages back from Cid, who has them all.
fn assert_deleted_stays_deleted(world: &TestWorld, ann: &mut RunningNode) {
    let mut cid = V0_7.start(world, "cid", "cid", &[]);
    assert_eq!(texts(&mut cid, "@ann"), ["a deleted question", "a deleted answer", "a later letter"]);
    cid.sees("shed", &["cid"]);
    cid.types("!p #shed while ann is away");
    gets(&cid, "while ann is away");
    cid.types("!p ann a letter of today");
    ask(ann, &format!("!peer {}", address(&cid)));
    gets(ann, "while ann is away");
    gets(ann, "a letter of today");
    assert_eq!(texts(ann, "#shed"), ["a later line", "while ann is away"]);
    assert_eq!(texts(ann, "@cid"), ["a later letter", "a letter of today"]);
}

#[test]
fn a_node_has_its_groups_members_and_conversations() {
    for directory in ["ann", "desktop", "laptop"] {
        let world = TestWorld::new();
        V0_7.restore(&world, directory);
        let mut node = world.start_in(directory, "ann", &[&["--ui", "json"][..], &WITH_PAGE].concat());
        assert_whole(V0_7, &mut node, directory);
        assert_each_bob_has_his_conversation(&mut node, directory);
    }
}

#[test]
fn after_a_correction_neither_bob_gets_the_private_messages_of_the_other() {
    for directory in ["ann", "desktop"] {
        let world = TestWorld::new();
        let mut ann = V0_7.start(&world, directory, "ann", &[]);
        assert_two_bobs(&world, &mut ann);
        assert_each_bob_has_his_conversation(&mut ann, directory);
    }
}

#[test]
fn the_correction_and_the_deletions_reach_the_computer_that_was_off() {
    let world = TestWorld::new();
    let ann = V0_7.start(&world, "ann", "ann", &[]);
    let mut laptop = V0_7.start(&world, "laptop", "ann", &[&ann]);
    assert_eq!(laptop.notice("other_person")["user"], second_bob());
    laptop.event("the group's deletion", |event| event["kind"] == "erased" && event["group"] == "shed");
    laptop.event("the private deletion", |event| event["kind"] == "erased" && event["user"] == "cid");
    for who in ["the first", "the second"] {
        for when in ["after the correction", "at last"] {
            gets(&laptop, &format!("{who} to ann, {when}"));
            gets(&laptop, &format!("ann to {who}, {when}"));
        }
    }
    gets(&laptop, "a later line");
    gets(&laptop, "a later letter");
    assert_eq!(texts(&mut laptop, "#shed"), ["a later line"]);
    assert_eq!(texts(&mut laptop, "@cid"), ["a later letter"]);
    // It now has all that her first computer has.
    assert_each_bob_has_his_conversation(&mut laptop, "ann");

    quit(ann);
    assert_two_bobs(&world, &mut laptop);
}

#[test]
fn deleted_conversations_stay_deleted() {
    let world = TestWorld::new();
    assert_deleted_stays_deleted(&world, &mut V0_7.start(&world, "ann", "ann", &[]));
}

#[test]
fn a_deletion_that_a_crash_has_interrupted_is_finished() {
    let world = TestWorld::new();
    V0_7.unpack(&world, "diary.tar.gz");
    let mut ann = world.node("ann", &["--no-tracker"]);
    assert_eq!(history(&mut ann, "#diary"), [Value::Null; 0]);
    let found = ask(&mut ann, "!find line");
    assert_eq!(Vec::from_iter(found["messages"].as_array().unwrap().iter().map(text)), ["a line that stays"]);
}

#[test]
fn a_backup_is_restored_whole_with_its_correction_and_deletions() {
    let world = TestWorld::new();
    restore_backup(V0_7, &world, "ann.decury", None);
    let mut ann = world.node("ann", &WITH_PAGE);
    assert_whole(V0_7, &mut ann, "ann");
    assert_each_bob_has_his_conversation(&mut ann, "ann");
    assert_deleted_stays_deleted(&world, &mut ann);
    assert_two_bobs(&world, &mut ann);
}
