//! The data of 0.5.0: namesakes, accepted and waiting keys, an unattended member, a departure and a backup.

use super::whole::{WITH_PAGE, assert_whole, restore_backup, scene};
use super::{V0_5, texts};
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::release::hearing::{gets, never_got};

/// Checks that a node of Ann's keeps the two Bobs apart, and has no question about the second.
fn assert_two_bobs(world: &TestWorld, ann: &mut RunningNode) {
    let second = V0_5.marked("namesake", "bob");
    let mut bob = V0_5.start(world, "bob", "bob", &[&*ann]);
    let mut namesake = V0_5.start(world, "namesake", "bob", &[&*ann]);
    ann.sees("camp", &["ann", "bob", &second]);
    bob.types("!p #camp the first again");
    namesake.types("!p #camp the second again");
    assert_eq!(gets(ann, "the first again")["from"], "bob");
    assert_eq!(gets(ann, "the second again")["from"], second);
    let is_asked =
        ann.until("its events", |said| Some(said.lines.iter().any(|it| it["kind"] == "key_changed")));
    assert!(!is_asked);

    // Without her answer, this would give him the name of the first.
    let shown = ask(ann, &format!("!verify {second}"));
    let verified = ask(ann, shown["choices"][0]["command"].as_str().unwrap());
    assert!(verified["kind"] == "verified" && verified["user"] == second, "{verified}");
    ann.types("!p bob only for the first");
    ann.types(&format!("!p {second} only for the second"));
    gets(&bob, "only for the first");
    gets(&namesake, "only for the second");
    never_got(bob, "only for the second");
    never_got(namesake, "only for the first");
}

/// Checks that a node of Ann's talks with Dee's fresh key, and not with the computer that has the old one.
fn assert_only_the_accepted_key_counts(world: &TestWorld, mut ann: RunningNode) {
    let mut lost = V0_5.start(world, "lost", "dee", &[&ann]);
    lost.types("!p #camp from the thief");
    lost.types("!p ann from the thief, in private");
    // Dee has signed nothing, so only Ann's decision can have told it.
    assert_eq!(lost.notice("own_key_refused")["user"], "ann");
    ann.types("!p #camp not for the thief");
    ann.types("!p dee not for the thief, in private");

    let mut dee = V0_5.start(world, "dee", "dee", &[&ann]);
    gets(&dee, "not for the thief");
    gets(&dee, "not for the thief, in private");
    dee.types("!p #camp from the owner");
    assert_eq!(gets(&ann, "from the owner")["from"], "dee");
    never_got(lost, "not for the thief");
    never_got(ann, "from the thief");
}

#[test]
fn a_node_has_its_groups_members_conversations_and_questions() {
    for user in ["ann", "bob"] {
        let world = TestWorld::new();
        V0_5.restore(&world, user);
        assert_whole(V0_5, &mut world.node(user, &WITH_PAGE), user);
    }
}

#[test]
fn namesakes_stay_two_people_in_one_group() {
    let world = TestWorld::new();
    assert_two_bobs(&world, &mut V0_5.start(&world, "ann", "ann", &[]));
}

#[test]
fn a_member_who_has_not_answered_is_asked_about_the_namesake_again() {
    let world = TestWorld::new();
    let namesake = V0_5.start(&world, "namesake", "bob", &[]);
    let cid = V0_5.start(&world, "cid", "cid", &[&namesake]);
    assert_eq!(cid.notice("key_changed")["user"], V0_5.marked("namesake", "bob"));
}

#[test]
fn the_key_that_an_accepted_one_has_replaced_stays_out() {
    let world = TestWorld::new();
    assert_only_the_accepted_key_counts(&world, V0_5.start(&world, "ann", "ann", &[]));
}

#[test]
fn a_new_key_counts_where_it_was_accepted_and_still_waits_where_it_was_not() {
    let world = TestWorld::new();
    let mut cid = V0_5.start(&world, "cid", "cid", &[]);
    let mut ann = V0_5.start(&world, "ann", "ann", &[&cid]);
    let mut bob = V0_5.start(&world, "bob", "bob", &[&cid]);
    bob.types("!p cid I know your new key");
    gets(&cid, "I know your new key");
    cid.types("!p bob thank you");
    assert_eq!(gets(&bob, "thank you")["from"], "cid");

    cid.types("!p ann it is me");
    assert_eq!(gets(&ann, "it is me")["from"], V0_5.marked("cid", "cid"));
    ann.sees("camp", &["ann", "bob"]);
    assert_eq!(texts(&mut cid, "@ann"), ["psst", "it is me"]);

    ann.types("!trust cid");
    assert_eq!(gets(&cid, "is that you?")["from"], "ann");
    ann.sees("camp", &["ann", "bob", "cid"]);
    gets(&cid, "while cid waits");
}

#[test]
fn an_absent_member_is_still_known_as_unattended_and_is_no_successor() {
    let world = TestWorld::new();
    let mut ann = V0_5.start(&world, "ann", "ann", &[]);
    let bob = V0_5.start(&world, "bob", "bob", &[&ann]);
    ann.sees("shed", &["ann", "bob"]);
    ann.types("!e shed");
    let successor = bob.notice("admin");
    assert!(successor["group"] == "shed" && successor["user"] == "bob", "{successor}");
}

#[test]
fn an_absent_visitor_still_has_her_host() {
    let world = TestWorld::new();
    V0_5.restore(&world, "ann");
    let ann = world.node("ann", &WITH_PAGE);
    ann.sees("club", &["ann"]);
    let people = &scene(&ann, "#club")["people"][0]["values"];
    let pia = people.as_array().unwrap().iter().find(|person| person["user"] == "pia");
    assert_eq!(pia.unwrap()["host"], "eve");
}

#[test]
fn a_departure_still_holds_for_the_computer_that_was_off() {
    let world = TestWorld::new();
    let ann = V0_5.start(&world, "ann", "ann", &[]);
    ann.sees("shed", &["ann"]);
    let desktop = V0_5.start(&world, "desktop", "eve", &[&ann]);
    desktop.event("the departure", |event| event["event"] == "left" && event["group"] == "shed");
    never_got(desktop, "after the departure");
}

#[test]
fn the_offer_of_a_continued_group_can_still_be_followed() {
    let world = TestWorld::new();
    let ann = V0_5.start(&world, "ann", "ann", &[]);
    let mut bob = V0_5.start(&world, "bob", "bob", &[&ann]);
    bob.sees("camp", &["ann", "bob"]);
    bob.types("!follow club");
    ann.sees("club", &["ann", "bob"]);
    gets(&bob, "the club of ann");
}

#[test]
fn a_backup_is_restored_whole_and_has_the_answers_about_keys() {
    let world = TestWorld::new();
    restore_backup(V0_5, &world, "ann.decury", None);
    let mut ann = world.node("ann", &WITH_PAGE);
    assert_whole(V0_5, &mut ann, "ann");
    assert_two_bobs(&world, &mut ann);
    assert_only_the_accepted_key_counts(&world, ann);
}
