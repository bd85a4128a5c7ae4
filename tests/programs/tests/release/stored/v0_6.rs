//! The data of 0.6.0: deleted conversations, namesakes, a wrong answer about a key, and a backup.

use super::whole::{WITH_PAGE, assert_whole, restore_backup};
use super::{V0_6, texts};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::release::hearing::{gets, never_got};

/// Checks that a node of Ann's does not get her deleted messages back from Cid, who has them all.
fn assert_deleted_stays_deleted(world: &TestWorld, ann: &mut RunningNode) {
    let mut cid = V0_6.start(world, "cid", "cid", &[]);
    assert_eq!(texts(&mut cid, "@ann"), ["a deleted question", "a deleted answer", "a later letter"]);
    cid.sees("shed", &["cid"]);
    cid.types("!p #shed while ann is away");
    gets(&cid, "while ann is away");
    cid.types("!p ann a letter of today");
    ask(ann, &format!("!peer {}", super::address(&cid)));
    gets(ann, "while ann is away");
    gets(ann, "a letter of today");
    assert_eq!(texts(ann, "#shed"), ["a later line", "while ann is away"]);
    assert_eq!(texts(ann, "@cid"), ["a later letter", "a letter of today"]);
}

/// Checks that a node of Ann's keeps the two Bobs apart, although she has answered no question.
fn assert_two_bobs(world: &TestWorld, ann: &mut RunningNode) {
    let second = V0_6.marked("namesake", "bob");
    let mut namesake = V0_6.start(world, "namesake", "bob", &[&*ann]);
    namesake.types("!p #camp the second again");
    assert_eq!(gets(ann, "the second again")["from"], second);
    // Without the stored fact that they were there together, this would give him the name of the absent first.
    let shown = ask(ann, &format!("!verify {second}"));
    let verified = ask(ann, shown["choices"][0]["command"].as_str().unwrap());
    assert!(verified["kind"] == "verified" && verified["user"] == second, "{verified}");

    let bob = V0_6.start(world, "bob", "bob", &[&*ann]);
    ann.types("!p bob only for the first");
    ann.types(&format!("!p {second} only for the second"));
    gets(&bob, "only for the first");
    gets(&namesake, "only for the second");
    never_got(bob, "only for the second");
    never_got(namesake, "only for the first");
}

#[test]
fn a_node_has_its_groups_members_and_conversations() {
    for (directory, user) in [("ann", "ann"), ("desktop", "ann"), ("cid", "cid")] {
        let world = TestWorld::new();
        V0_6.restore(&world, directory);
        let mut node = world.start_in(directory, user, &[&["--ui", "json"][..], &WITH_PAGE].concat());
        assert_whole(V0_6, &mut node, directory);
    }
}

#[test]
fn deleted_conversations_stay_deleted() {
    let world = TestWorld::new();
    assert_deleted_stays_deleted(&world, &mut V0_6.start(&world, "ann", "ann", &[]));
}

#[test]
fn a_deletion_reaches_the_computer_that_was_off() {
    let world = TestWorld::new();
    let ann = V0_6.start(&world, "ann", "ann", &[]);
    let mut desktop = V0_6.start(&world, "desktop", "ann", &[&ann]);
    desktop.event("the group's deletion", |event| event["kind"] == "erased" && event["group"] == "shed");
    desktop.event("the private deletion", |event| event["kind"] == "erased" && event["user"] == "cid");
    gets(&desktop, "a later line");
    gets(&desktop, "a later letter");
    assert_eq!(texts(&mut desktop, "#shed"), ["a later line"]);
    assert_eq!(texts(&mut desktop, "@cid"), ["a later letter"]);
}

#[test]
fn namesakes_stay_two_people() {
    let world = TestWorld::new();
    assert_two_bobs(&world, &mut V0_6.start(&world, "ann", "ann", &[]));
}

#[test]
fn a_wrong_yes_can_be_taken_back() {
    let world = TestWorld::new();
    let mut ann = V0_6.start(&world, "ann", "ann", &[]);
    let second = V0_6.marked("other-dee", "dee");
    assert_eq!(ask(&mut ann, "!verify dee --other")["user"], second);
    let history = ask(&mut ann, "!h #camp");
    let author = |text: &str| {
        history["messages"].as_array().unwrap().iter().find(|it| it["text"] == text).unwrap()["from"].clone()
    };
    assert_eq!([author("hello from dee"), author("hello from the second dee")], ["dee", &second]);

    let [dee, other] = ["dee", "other-dee"].map(|directory| V0_6.start(&world, directory, "dee", &[&ann]));
    ann.types("!p dee only for the first");
    ann.types(&format!("!p {second} only for the second"));
    gets(&dee, "only for the first");
    gets(&other, "only for the second");
    never_got(dee, "only for the second");
    never_got(other, "only for the first");
}

#[test]
fn a_backup_is_restored_whole_with_its_deletions_and_namesakes() {
    let world = TestWorld::new();
    restore_backup(V0_6, &world, "ann.decury", None);
    let mut ann = world.node("ann", &WITH_PAGE);
    assert_whole(V0_6, &mut ann, "ann");
    assert_deleted_stays_deleted(&world, &mut ann);
    assert_two_bobs(&world, &mut ann);
}
