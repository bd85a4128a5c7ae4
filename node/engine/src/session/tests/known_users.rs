//! Tests of users who are recognised by their keys.

use decury::identity::UserKey;
use decury_model::people::person::KnownUser;
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{ErrorCode, JournalRecord, Notice, SessionEvent};
use decury_model::{in_group, in_private};

use super::world::{SessionWorld, address};
use super::{SECOND, code, is_notice};

/// Creates a node of a new user with this name, who knows the first node's address.
fn start(world: &mut SessionWorld, name: &str) -> usize {
    let node = world.add(name, false);
    world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    world.pass(2 * SECOND);
    node
}

fn texts(world: &SessionWorld, node: usize) -> Vec<String> {
    let private = world.nodes[node].events.iter().filter_map(|event| match event {
        in_private!({ text, .. }) => Some(text.safe().into_owned()),
        _ => None,
    });
    private.collect()
}

fn safety_code(world: &mut SessionWorld, node: usize, with: &str) -> String {
    match world.answer(node, &format!("!verify {with}")) {
        SessionEvent::Notice { notice: Notice::VerifyCode { code, .. }, .. } => code,
        other => panic!("{other:?}"),
    }
}

/// Creates a world in which Ann has met Bob, who is gone, and another user has his name. Returns Ann, the other user,
/// and the name by which Ann sees the other user.
fn two_bobs() -> (SessionWorld, usize, usize, String) {
    two_bobs_after(&[])
}

/// The same, but Ann types these lines before she notices that Bob is gone.
fn two_bobs_after(lines: &[&str]) -> (SessionWorld, usize, usize, String) {
    let mut world = SessionWorld::deserted();
    (world.is_sealed, world.peers, world.trackers) = (true, vec![address(0)], Vec::new());
    let (ann, bob) = (start(&mut world, "ann"), start(&mut world, "bob"));
    world.type_line(ann, "!p bob for you");
    world.pass(2 * SECOND);
    assert_eq!(texts(&world, bob), ["for you"]);
    world.kill(bob);
    lines.iter().for_each(|line| _ = world.type_line(ann, line));
    world.pass(5 * SECOND);
    // A resting node misses a silent peer only at its next keepalive.
    if lines.is_empty() {
        world.pass(60 * SECOND);
    }
    let other = start(&mut world, "bob");
    world.pass(2 * SECOND);
    let other_bob = super::new_key::marked(&world, other);
    (world, ann, other, other_bob)
}

fn last_view(world: &SessionWorld, node: usize) -> Vec<String> {
    let views = world.nodes[node].events.iter().filter_map(|event| match event {
        SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => Some(view),
        _ => None,
    });
    views.last().unwrap().names().map(|name| name.to_string()).collect()
}

#[test]
fn a_resting_node_that_has_not_missed_a_user_yet_writes_to_the_known_key_alone() {
    let mut world = SessionWorld::deserted();
    (world.is_sealed, world.rests, world.peers, world.trackers) = (true, true, vec![address(0)], Vec::new());
    let (ann, bob) = (start(&mut world, "ann"), start(&mut world, "bob"));
    world.type_line(ann, "!p bob for you");
    world.pass(2 * SECOND);
    world.kill(bob);
    let other = start(&mut world, "bob");
    world.nodes[ann].session.core.is_attended = false;
    assert!(matches!(world.answer(ann, "!p bob a secret"), SessionEvent::PrivateSent { .. }));
    world.pass(90 * SECOND);
    assert_eq!(texts(&world, other), [""; 0]);
    let bob = world.restart(bob);
    world.pass(10 * SECOND);
    assert_eq!(texts(&world, bob), ["a secret"]);
}

#[test]
fn another_user_with_a_known_name_gets_no_private_messages_until_both_compare_a_code() {
    let (mut world, ann, other, other_bob) = two_bobs();
    // A person's message would wait for the answer.
    world.nodes[ann].session.core.is_attended = false;
    assert_eq!(code(&world.answer(ann, "!p bob a secret")), Some(ErrorCode::KeyMismatch));
    world.pass(2 * SECOND);
    assert_eq!(texts(&world, other), [""; 0]);

    // It was Bob after all, on a new computer.
    let code_here = safety_code(&mut world, ann, &other_bob);
    assert_ne!(safety_code(&mut world, ann, "bob"), code_here, "that of the Bob she knows");
    assert_eq!(safety_code(&mut world, other, "ann"), code_here);
    let wrong = world.answer(ann, &format!("!verify {other_bob} 12345 67890 12345 67890"));
    assert_eq!(code(&wrong), Some(ErrorCode::KeyMismatch));
    assert!(is_notice(&world.answer(ann, &format!("!verify {other_bob} {code_here}")), "verified"));
    world.type_line(ann, "!p bob a secret");
    world.type_line(ann, &format!("!p {other_bob} and another one"));
    world.pass(2 * SECOND);
    assert_eq!(texts(&world, other), ["a secret", "and another one"]);
}

#[test]
fn another_user_with_a_known_name_has_a_marked_name_in_all_output_and_commands() {
    let (mut world, ann, other, other_bob) = two_bobs();
    world.join(ann, "!j lobby");
    world.join(other, "!j lobby");
    world.pass(SECOND);
    assert_eq!(last_view(&world, ann), ["ann", &other_bob]);
    assert_eq!(last_view(&world, other), ["ann", "bob"], "a mark is local");

    world.type_line(other, "hello");
    let hello = world.wait(ann, |event| matches!(event, in_group!()));
    let in_group!({ from, clock, .. }) = hello else { unreachable!() };
    assert_eq!((from.to_string(), clock.to_string()), (other_bob.clone(), format!("ann:0 {other_bob}:1")));
    world.type_line(other, "!p ann psst");
    let private = world.wait(ann, |event| matches!(event, in_private!()));
    assert!(matches!(private, in_private!({ from, .. }) if from.to_string() == other_bob));
    world.type_line(ann, &format!("!p {other_bob} who are you?"));
    world.pass(SECOND);
    assert_eq!(texts(&world, other), ["who are you?"]);
    let receipt =
        world.wait(ann, |event| matches!(event, SessionEvent::Receipt { by, .. } if by.is_marked()));
    assert!(matches!(receipt, SessionEvent::Receipt { by, .. } if by.to_string() == other_bob));

    let SessionEvent::Members { members, .. } = world.answer(ann, "!lm") else { panic!() };
    assert_eq!(members[1].name.to_string(), other_bob);
    let SessionEvent::Users { users, .. } = world.answer(ann, "!u") else { panic!() };
    let users: Vec<_> = users.iter().map(|user| (user.name.to_string(), user.is_online)).collect();
    assert_eq!(users, [("ann".to_owned(), true), ("bob".to_owned(), false), (other_bob.clone(), true)]);
    let SessionEvent::History { messages, .. } = world.answer(ann, "!h") else { panic!() };
    assert_eq!(messages[0].from.to_string(), other_bob);

    // After both have compared a code, the name belongs to this user.
    let code_here = safety_code(&mut world, ann, &other_bob);
    world.answer(ann, &format!("!verify {other_bob} {code_here}"));
    world.pass(SECOND);
    assert_eq!(last_view(&world, ann), ["ann", "bob"]);
}

#[test]
fn a_message_that_waited_for_the_former_key_is_no_duplicate_of_later_ones_to_the_new_key() {
    let (mut world, ann, other, other_bob) = two_bobs_after(&["!p bob one"]);
    world.type_line(ann, &format!("!p {other_bob} two"));
    world.pass(2 * SECOND);
    // Only a node that keeps running remembers which numbers it has skipped.
    world.kill(other);
    let code = safety_code(&mut world, ann, &other_bob);
    world.answer(ann, &format!("!verify {other_bob} {code}"));
    let other = world.restart(other);
    world.pass(60 * SECOND);
    assert_eq!(texts(&world, other).last().map(String::as_str), Some("one"));
}

#[test]
fn users_cannot_verify_themselves() {
    let answer = SessionWorld::with(&["ann"]).answer(0, "!verify ann");
    let SessionEvent::Error { code: ErrorCode::NoSuchUser, text, .. } = answer else { panic!("{answer:?}") };
    assert!(text.to_string().starts_with("you are ann;"), "{text}");
}

#[test]
fn a_full_table_of_keys_is_reported_once_and_messages_still_arrive() {
    let mut world = SessionWorld::deserted();
    world.is_sealed = true;
    world.peers = vec![address(0)];
    world.trackers.clear();
    let bob = start(&mut world, "bob");
    let ann = start(&mut world, "ann");
    world.kill(ann);
    for number in 0..KNOWN_USERS_MAX {
        let user = format!("user{number}").parse().unwrap();
        let known = KnownUser::new(user, UserKey([1; 32]));
        world.nodes[ann].store.plant(JournalRecord::UserKeyKnown(known));
    }
    let ann = world.restart(ann);
    world.pass(5 * SECOND);
    world.type_line(bob, "!p ann one");
    world.type_line(bob, "!p ann two");
    world.pass(2 * SECOND);
    assert_eq!(texts(&world, ann), ["one", "two"]);
    assert_eq!(world.nodes[ann].events.iter().filter(|event| is_notice(event, "keys_full")).count(), 1);
}
