//! Namesakes, accepted keys and computers that know less than their group, between the release and today.

use std::thread;
use std::time::{Duration, Instant};

use super::household::{Household, accept_line};
use super::{BOTH_WAYS, Build, quit};
use crate::harness::RunningNode;
use crate::people::ask;
use crate::process::PATIENCE;
use crate::release::hearing::{gets, never_got};

pub(super) fn address(node: &RunningNode) -> String {
    node.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned()
}

/// Lets a new key with a member's name join the host's group. Returns its node, and its marked name.
pub(super) fn enter_as(
    household: &Household,
    build: Build,
    name: &str,
    host: &mut RunningNode,
) -> (RunningNode, String) {
    // At the tracker, the name belongs to the member.
    let mut node =
        build.decury(&household.world, &format!("second-{name}"), &["--no-tracker", "--name", name]);
    assert_eq!(ask(&mut node, &accept_line(host))["event"], "joined");
    let ready = node.event("ready", |event| event["event"] == "ready");
    let marked = format!("{name}~{}", &ready["fingerprint"].as_str().unwrap()[..8]);
    host.event("his entry", |event| event["event"] == "view" && event["joined"][0] == marked);
    assert_eq!(host.notice("key_changed")["user"], marked);
    (node, marked)
}

fn accept_new_key(node: &mut RunningNode, user: &str) {
    assert_eq!(node.notice("key_retired")["user"], user);
    assert_eq!(ask(node, &format!("!trust {user}"))["kind"], "verified");
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn namesakes_of_both_builds_share_a_group_and_each_has_his_own_messages() {
    for (one, other) in BOTH_WAYS {
        let household = Household::new(one);
        let [mut ann, mut bob, cid] = household.camp([one, one, other]);
        let (mut namesake, marked) = enter_as(&household, other, "bob", &mut ann);
        assert_eq!(ask(&mut ann, &format!("!verify {marked} --other"))["kind"], "other_person");
        for node in [&ann, &cid] {
            node.sees("camp", &["ann", "bob", &marked, "cid"]);
        }
        bob.types("I am the first");
        namesake.types("I am the second");
        for node in [&ann, &cid] {
            assert_eq!(gets(node, "I am the first")["from"], "bob");
            assert_eq!(gets(node, "I am the second")["from"], marked);
        }
        gets(&bob, "I am the second");
        gets(&namesake, "I am the first");

        ann.types("!p bob only for the first");
        ann.types(&format!("!p {marked} only for the second"));
        gets(&bob, "only for the first");
        gets(&namesake, "only for the second");
        ann.types(&format!("!remove {marked}"));
        namesake.notice("removed");
        ann.types("only one is left");
        gets(&bob, "only one is left");
        never_got(bob, "only for the second");
        never_got(namesake, "only for the first");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_member_of_the_other_build_is_back_when_a_wrong_yes_is_taken_back() {
    for (admin, other) in BOTH_WAYS {
        let household = Household::new(admin);
        let [mut ann, bob, mut cid] = household.camp([admin, other, other]);
        quit(bob);
        let (namesake, marked) = enter_as(&household, other, "bob", &mut ann);
        assert_eq!(ask(&mut ann, &format!("!trust {marked}"))["kind"], "verified");
        ann.notice("rekeyed");
        assert_eq!(ask(&mut ann, "!verify bob --other")["user"], marked);
        let bob = household.start_with(other, "bob", &["--name", "bob", "--peer", &address(&ann)]);
        ann.sees("camp", &["ann", "bob", &marked, "cid"]);
        cid.types("for all");
        ann.types("!p bob only for the first");
        gets(&bob, "for all");
        gets(&bob, "only for the first");
        gets(&namesake, "for all");
        never_got(namesake, "only for the first");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_computer_of_the_other_build_learns_the_users_answers_about_keys() {
    for (at_desk, on_laptop) in BOTH_WAYS {
        let household = Household::new(at_desk);
        let [mut desk, bob, mut cid] = household.camp([at_desk, at_desk, on_laptop]);
        let mut laptop = household.add_computer(&mut desk, on_laptop, "laptop");
        gets(&laptop, "hello");
        let (mut namesake, marked) = enter_as(&household, at_desk, "bob", &mut desk);
        namesake.types("I am the second");
        assert_eq!(gets(&laptop, "I am the second")["from"], marked);
        ask(&mut desk, &format!("!verify {marked} --other"));

        assert_eq!(ask(&mut cid, "!newkey")["kind"], "key_replaced");
        assert_eq!(laptop.notice("key_retired")["user"], "cid");
        accept_new_key(&mut desk, "cid");
        assert_eq!(laptop.notice("verified")["user"], "cid");

        // Only for someone else does a verified key leave the first Bob his name.
        quit(desk);
        laptop.sees("camp", &["ann", "bob", &marked, "cid"]);
        let shown = ask(&mut laptop, &format!("!verify {marked}"));
        let confirm = shown["choices"][0]["command"].as_str().unwrap();
        let verified = ask(&mut laptop, confirm);
        assert!(verified["kind"] == "verified" && verified["user"] == marked, "{verified}");
        laptop.types("!p cid for the new key");
        laptop.types("!p bob only for the first");
        gets(&cid, "for the new key");
        gets(&bob, "only for the first");
        never_got(namesake, "only for the first");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn an_accepted_fresh_start_is_passed_on_to_an_unattended_member_and_to_the_lost_computer() {
    for (admin, other) in BOTH_WAYS {
        let household = Household::new(admin);
        let [mut ann, lost, cid] = household.camp([admin, other, other]);
        let mut pi = household.start_with(other, "pi", &["--name", "pi", "--stay"]);
        assert_eq!(ask(&mut pi, &accept_line(&mut ann))["event"], "joined");
        pi.close_input();
        quit(cid);
        quit(lost);

        let (mut bob, marked) = enter_as(&household, other, "bob", &mut ann);
        assert_eq!(ask(&mut ann, &format!("!trust {marked}"))["kind"], "verified");
        assert_eq!(pi.notice("verified")["user"], "bob");
        let lost = household.start_with(other, "bob", &["--name", "bob", "--peer", &address(&ann)]);
        lost.event("the refusal", |event| event["kind"] == "own_key_refused" && event["user"] == "ann");
        bob.types("after the loss");
        for node in [&ann, &pi] {
            assert_eq!(gets(node, "after the loss")["from"], "bob");
        }
        never_got(lost, "after the loss");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_member_of_the_other_build_tells_a_computer_that_its_user_has_left() {
    for (leaver, other) in BOTH_WAYS {
        let household = Household::new(other);
        let [mut ann, bob, mut cid] = household.camp([other, other, leaver]);
        let desktop = household.add_computer(&mut cid, leaver, "desktop");
        gets(&desktop, "hello");
        quit(desktop);
        quit(bob);
        cid.types("!e");
        assert_eq!(ann.notice("member_left")["user"], "cid");
        quit(cid);
        ann.types("after the departure");
        gets(&ann, "after the departure");

        let desktop = household.start(leaver, "desktop", "cid");
        desktop.event("the departure", |event| event["event"] == "left" && event["group"] == "camp");
        never_got(desktop, "after the departure");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_member_of_the_other_build_connects_a_laptop_with_its_desktop() {
    for (one, other) in BOTH_WAYS {
        let household = Household::new(one);
        let [mut desk, mut bob, cid] = household.camp([one, other, other]);
        let laptop = household.add_computer(&mut desk, one, "laptop");
        gets(&laptop, "hello");
        quit(laptop);
        quit(cid);
        let cut = format!("from={},cut", address(&desk));
        let mut laptop = household.start_with(one, "laptop", &["--name", "ann", "--fault", &cut]);
        bob.types("how is the trip?");
        gets(&laptop, "how is the trip?");
        laptop.types("!p #camp fine");
        assert_eq!(gets(&bob, "fine")["from"], "ann");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn members_of_the_other_build_tell_a_restored_founder_of_a_removal_and_a_newer_member() {
    for (founder, other) in BOTH_WAYS {
        let household = Household::new(other);
        let world = &household.world;
        let [mut ann, bob, cid] = household.camp([founder, other, other]);
        let run = |command: &str, data: &str| {
            let mut decury = founder.program("decury");
            decury.arg(command).arg(world.data("saved")).arg("--data").arg(world.data(data));
            assert_eq!(world.run(command, &mut decury).ended().code, Some(0));
        };
        run("backup", "ann");
        quit(cid);
        ask(&mut ann, "!remove cid");
        let mut dee = household.start(other, "dee", "dee");
        ask(&mut dee, &accept_line(&mut ann));
        for node in [&bob, &dee] {
            node.sees("camp", &["ann", "bob", "dee"]);
        }
        dee.types("I am new");
        gets(&bob, "I am new");
        [ann, bob, dee].into_iter().for_each(quit);

        run("restore", "restored");
        let mut ann = founder.decury(world, "restored", &["--name", "ann", "--no-tracker"]);
        ann.sees("camp", &["ann"]);
        assert_eq!(ask(&mut ann, "!newkey")["kind"], "key_replaced");
        ann.notice("secured");
        let peer = address(&ann);
        let start = |name| other.decury(world, name, &["--name", name, "--no-tracker", "--peer", &peer]);
        let mut removed = start("cid");
        accept_new_key(&mut removed, "ann");
        ann.sees("camp", &["ann", "cid"]);

        let (mut bob, mut dee) = (start("bob"), start("dee"));
        accept_new_key(&mut bob, "ann");
        bob.notice("followed");
        dee.notice("left_behind");
        assert_eq!(ann.notice("left_out")["user"], "dee");
        ask(&mut ann, "!admit dee");
        accept_new_key(&mut dee, "ann");
        bob.types("without the removed one");
        for node in [&ann, &dee] {
            gets(node, "without the removed one");
        }
        never_got(removed, "without the removed one");
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn the_receipt_for_a_group_message_comes_through_the_mailbox_from_the_other_build() {
    for (author, other) in BOTH_WAYS {
        let household = Household::new(other);
        let [mut ann, bob, cid] = household.camp([author, other, other]);
        quit(bob);
        quit(cid);
        ann.sees("camp", &["ann"]);
        ann.types("anyone?");
        let id = gets(&ann, "anyone?")["id"].as_str().unwrap().to_owned();
        quit(ann);
        let cid = household.start(other, "cid", "cid");
        gets(&cid, "anyone?");

        // No event tells when Cid has posted the receipt. So he stays, and Ann hears nothing but the tracker.
        let mut ann = household.start_with(author, "ann", &["--name", "ann", "--fault", "cut"]);
        let deadline = Instant::now() + PATIENCE;
        loop {
            let info = ask(&mut ann, &format!("!info {id}"));
            let mut members = info["members"].as_array().into_iter().flatten();
            if members.any(|member| member["name"] == "cid" && member["state"] == "delivered") {
                break;
            }
            assert!(Instant::now() < deadline, "{info}");
            thread::sleep(Duration::from_millis(50));
        }
    }
}
