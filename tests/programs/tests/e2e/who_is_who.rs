//! People who do what their screens say, with real programs: a namesake, a trip, and an old backup.

use serde_json::Value;

use crate::age::quit;
use crate::harness::RunningNode;
use crate::identities::{Household, gets, invitation, never_got};
use crate::people::ask;
use crate::process::program;

/// Gives the answer with these words to a question.
fn press(node: &mut RunningNode, question: &Value, label: &str) -> Value {
    let choice = question["choices"].as_array().unwrap().iter().find(|choice| choice["label"] == label);
    ask(node, choice.unwrap_or_else(|| panic!("{question}"))["command"].as_str().unwrap())
}

pub(crate) fn accept_new_key(node: &mut RunningNode, user: &str) {
    let question = node.notice("key_retired");
    let code = press(node, &question, &format!("It is {user}"));
    assert_eq!(press(node, &code, "The codes match")["kind"], "verified");
}

#[test]
fn a_second_bob_shares_the_group_and_gets_a_conversation_of_his_own() {
    let household = Household::new();
    let [mut ann, mut bob, _cid] = household.camp();
    let mut other = household.world.decury("other", &["--name", "bob"]);
    assert_eq!(ask(&mut other, &format!("!j {}", invitation(&mut ann)))["event"], "joined");
    let question = ann.notice("key_changed");
    let marked = question["user"].as_str().unwrap();
    ann.sees("camp", &["ann", "bob", marked, "cid"]);
    assert_eq!(press(&mut ann, &question, "Someone else")["kind"], "other_person");
    let code = ask(&mut ann, &format!("!verify {marked}"));
    assert_eq!(press(&mut ann, &code, "The codes match")["user"], marked);

    ann.types("!p bob only for the first");
    ann.types(&format!("!p {marked} only for the second"));
    bob.types("I am the first");
    other.types("I am the second");
    gets(&bob, "only for the first");
    gets(&other, "only for the second");
    assert_eq!(gets(&ann, "I am the first")["from"], "bob");
    assert_eq!(gets(&ann, "I am the second")["from"], marked);
    never_got(bob, "only for the second");
    never_got(other, "only for the first");
}

#[test]
fn a_laptop_that_cannot_reach_the_desktop_takes_part_by_way_of_a_member() {
    let household = Household::new();
    let [mut desk, mut bob, cid] = household.camp();
    let laptop = household.add_computer(&mut desk, "laptop");
    gets(&laptop, "hello");
    quit(laptop);
    quit(cid);
    let address = desk.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned();
    let cut = format!("from={address},cut");
    let mut laptop = household.world.decury("laptop", &["--name", "ann", "--fault", &cut]);
    bob.types("how is the trip?");
    gets(&laptop, "how is the trip?");
    laptop.types("!p #camp fine");
    assert_eq!(gets(&bob, "fine")["from"], "ann");
}

#[test]
fn a_removal_outlasts_the_founders_old_backup_and_a_newer_member_is_asked_about() {
    let household = Household::new();
    let world = &household.world;
    let [mut ann, bob, eve] = household.camp();
    let decury = |command: &str, data: &str| {
        let mut decury = program("decury");
        decury.arg(command).arg(world.data("saved")).arg("--data").arg(world.data(data));
        assert_eq!(world.run(command, &mut decury).ended().code, Some(0));
    };
    decury("backup", "ann");
    quit(eve);
    ask(&mut ann, "!remove cid");
    let mut dee = household.start("dee", "dee");
    ask(&mut dee, &format!("!j {}", invitation(&mut ann)));
    for node in [&bob, &dee] {
        node.sees("camp", &["ann", "bob", "dee"]);
    }
    dee.types("I am new");
    gets(&bob, "I am new");
    [ann, bob, dee].into_iter().for_each(quit);

    decury("restore", "restored");
    let mut ann = household.world.decury("restored", &["--name", "ann", "--no-tracker"]);
    ann.sees("camp", &["ann"]);
    assert_eq!(ask(&mut ann, "!newkey")["kind"], "key_replaced");
    ann.notice("secured");
    let address = ann.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned();
    let start = |name| household.world.decury(name, &["--name", name, "--no-tracker", "--peer", &address]);
    let mut removed = start("cid");
    accept_new_key(&mut removed, "ann");
    ann.sees("camp", &["ann", "cid"]);

    let (mut bob, mut dee) = (start("bob"), start("dee"));
    accept_new_key(&mut bob, "ann");
    bob.notice("followed");
    dee.notice("left_behind");
    let question = ann.notice("left_out");
    assert_eq!(question["user"], "dee");
    press(&mut ann, &question, "Admit");
    accept_new_key(&mut dee, "ann");
    bob.types("without the removed one");
    for node in [&ann, &dee] {
        gets(node, "without the removed one");
    }
    never_got(removed, "without the removed one");
}
