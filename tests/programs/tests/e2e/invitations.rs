//! Invitations: a user starts with one text, and is in the group.

use crate::harness::TestWorld;
use crate::pseudo_terminal::PseudoTerminal;

#[test]
fn an_invitation_is_all_that_a_new_user_needs() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &["--no-tracker", "--join", "lobby:total"]);
    ann.sees("lobby", &["ann"]);
    let line = ann.types("!invite");
    let answer = ann.answer(line);
    assert_eq!(answer["event"], "invite");
    let invitation = answer["text"].as_str().unwrap();
    let bob = world.node("bob", &[invitation]);
    assert_eq!(bob.sees("lobby", &["ann", "bob"])["order"], "total");
    ann.types("welcome");
    bob.hears("lobby", "ann", "welcome");
    let mut cid = world.node("cid", &["--no-tracker"]);
    let line = cid.types(&format!("!j {}", invitation.to_uppercase()));
    assert_eq!(cid.answer(line)["event"], "joined");
    cid.sees("lobby", &["ann", "bob", "cid"]);
}

#[test]
fn a_user_at_a_terminal_gets_a_code_for_cameras_too() {
    let world = TestWorld::new();
    let mut ann = PseudoTerminal::start(&world, "ann", &["--no-tracker", "--join", "lobby"], &[]);
    ann.until_line("lobby>");
    ann.press("!invite\r");
    ann.until("the code above the text", |above, line| {
        let is_drawn = |row: &&String| row.chars().all(|c| " ▀▄█".contains(c)) && row.contains('█');
        let text = above.iter().rev().take_while(|row| !is_drawn(row));
        let has_text = text.clone().any(|row| row.starts_with("decury:"));
        has_text
            && above.iter().rev().skip(text.count()).take_while(is_drawn).count() >= 15
            && line == "lobby>"
    });
    ann.press("!q\r");
    assert_eq!(ann.ended(), 0);
}

#[test]
fn only_invited_users_get_into_a_secret_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let start = |name: &str, arguments: &[&str]| {
        world.node(name, &[&["--tracker", &tracker.address], arguments].concat())
    };
    let mut ann = start("ann", &[]);
    let line = ann.types("!j plans --secret");
    assert_eq!(ann.answer(line)["event"], "joined");
    let line = ann.types("!invite");
    let invitation = ann.answer(line)["text"].as_str().unwrap().to_owned();
    let mut bob = start("bob", &[&invitation]);
    bob.sees("plans", &["ann", "bob"]);
    let mut eve = start("eve", &["--join", "plans"]);
    eve.sees("plans", &["eve"]);
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));
    let bob = start("bob", &["--join", "plans"]);
    bob.sees("plans", &["ann", "bob"]);
    ann.types("just the two of us");
    bob.hears("plans", "ann", "just the two of us");
    let line = eve.types("!g");
    let groups = eve.answer(line)["groups"].clone();
    assert_eq!((&groups[0]["members"], groups.as_array().unwrap().len()), (&1.into(), 1));
    assert_eq!(eve.views("plans"), 1);
}
