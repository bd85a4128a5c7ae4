//! Tests of secret groups: only invited users get in, and trackers learn no name.

use decury::order::Order;
use decury_model::in_group;

use super::invitation::{accept, first_view, invite, strangers};
use super::world::{SessionWorld, group};
use super::*;

/// Makes a node create a secret group, and returns the answer.
pub(super) fn create(world: &mut SessionWorld, node: usize, name: &str) -> SessionEvent {
    let line = world.submit(node, Command::CreateSecret { group: group(name), order: Some(Order::Total) });
    world.wait(node, |event| answered(event) == Some(line))
}

#[test]
fn invited_users_get_in_and_others_found_another_group_of_that_name() {
    let mut world = SessionWorld::with(&["ann", "bob", "eve"]);
    assert_eq!(first_view(&create(&mut world, 0, "lobby")).1, 1);
    let invitation = invite(&mut world, 0);
    assert_eq!(first_view(&accept(&mut world, 1, &invitation)).1, 2);
    world.type_line(0, "psst");
    world.wait(1, |event| matches!(event, in_group!()));
    let listed = |world: &mut SessionWorld, node| match world.answer(node, "!g") {
        SessionEvent::Groups { groups, .. } => groups.iter().map(|group| group.members).collect(),
        _ => vec![0],
    };
    assert_eq!((listed(&mut world, 1), listed(&mut world, 2)), (vec![2], vec![]), "only members list it");
    assert_eq!(first_view(&world.answer(2, "!j lobby")).1, 1);
    world.pass(10 * SECOND);
    assert_eq!(world.nodes[2].texts(), [""; 0]);
    let SessionEvent::Members { members, .. } = world.answer(0, "!lm") else { panic!() };
    assert_eq!(members.len(), 2);
}

#[test]
fn a_tracker_learns_no_name_of_a_secret_group() {
    let mut world = SessionWorld::with(&["ann"]);
    create(&mut world, 0, "lobby");
    let alias = invite(&mut world, 0).key.unwrap().alias();
    world.pass(SECOND);
    assert!(world.tracks(alias) && !world.tracks(group("lobby")));
    let refused = world.answer(0, &format!("!j {alias}"));
    assert_eq!(code(&refused), Some(ErrorCode::NotInvited));
    world.answer(0, "!w lobby");
    world.type_line(0, "psst");
    world.submit(0, Command::Quit);
    world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
    world.pass(SECOND);
    assert_eq!((world.runs()[0].figures.all.sent, world.runs()[0].figures.groups.len()), (1, 0));
}

#[test]
fn a_member_returns_to_a_secret_group_after_a_restart() {
    let mut world = strangers(&["ann", "bob"]);
    create(&mut world, 0, "lobby");
    let invitation = invite(&mut world, 0);
    accept(&mut world, 1, &invitation);
    world.pass(SECOND);
    world.kill(1);
    world.type_line(0, "while you were away");
    world.pass(5 * SECOND);
    world.restart_in_place(1);
    world.pass(5 * SECOND);
    assert_eq!(world.nodes[1].texts(), ["while you were away"]);
    assert_eq!(invite(&mut world, 1).key, invitation.key);
    assert!(matches!(world.answer(1, "!e"), SessionEvent::Left { .. }));
    assert_eq!(code(&world.answer(1, "!j lobby")), Some(ErrorCode::NotInvited));
}

#[test]
fn two_groups_of_one_name_are_not_mixed_up() {
    let mut world = strangers(&["ann", "bob"]);
    create(&mut world, 0, "lobby");
    let invitation = invite(&mut world, 0);
    world.join(1, "!j lobby");
    world.answer(1, "hello");
    let SessionEvent::Joined { group, view, .. } = accept(&mut world, 1, &invitation) else { panic!() };
    assert_eq!((group.as_str(), view.members.len()), ("lobby-2", 2));
    assert!(matches!(create(&mut world, 0, "lobby"), SessionEvent::Current { .. }), "it exists already");
    let too_long = create(&mut world, 0, &"x".repeat(41));
    assert_eq!(code(&too_long), Some(ErrorCode::BadName));
}

#[test]
fn a_failed_join_does_not_make_the_name_that_of_an_open_group() {
    let mut world = strangers(&["ann", "ann"]);
    create(&mut world, 0, "lobby");
    let invitation = invite(&mut world, 0);
    assert_eq!(code(&accept(&mut world, 1, &invitation)), Some(ErrorCode::NameTaken));
    assert_eq!(code(&world.answer(1, "!j lobby")), Some(ErrorCode::NameTaken), "it is still the secret one");
}

#[test]
fn text_for_a_secret_group_never_goes_to_the_open_one_of_that_name() {
    let mut world = SessionWorld::with(&["ann", "bob", "eve"]);
    create(&mut world, 0, "lobby");
    let invitation = invite(&mut world, 0);
    (1..=2).for_each(|node| world.join(node, "!j lobby"));
    accept(&mut world, 1, &invitation);
    world.type_line(1, "psst");
    world.pass(SECOND);
    assert_eq!([0, 2].map(|node| world.nodes[node].texts().len()), [1, 0]);
}

#[test]
fn text_after_a_damaged_or_deferred_invitation_does_not_go_to_the_former_group() {
    let mut world = SessionWorld::with(&["ann"]);
    create(&mut world, 0, "lobby");
    let invitation = Box::new(invite(&mut world, 0));
    let bob = world.add("bob", false);
    world.wait(bob, |event| matches!(event, SessionEvent::Ready { .. }));
    world.join(bob, "!j lobby");
    world.join(bob, "!j open");
    world.submit(bob, Command::RefuseJoin { code: ErrorCode::BadCommand, text: Default::default() });
    assert_eq!(code(&world.answer(bob, "psst")), Some(ErrorCode::NoCurrentGroup));
    world.answer(bob, "!w open");
    world.type_line(bob, "!e lobby");
    world.submit(bob, Command::Accept { invitation });
    assert_eq!(code(&world.answer(bob, "psst")), Some(ErrorCode::NoCurrentGroup));
}
