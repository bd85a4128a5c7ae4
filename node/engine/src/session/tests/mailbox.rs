//! Tests of private messages to users who are away: each arrives once, in order, whichever way it comes.

use decury::base::id::{Incarnation, MemberId, MessageId};
use decury_model::{Change, Chat, Command, ErrorCode, PeopleCommand, Response, SessionEvent};
use decury_model::{by_mail, in_private};
use decury_tracker::limits::{LETTER_PART_MAX, MAILBOX_MESSAGES, MAILBOX_RESERVED_PARTS};
use decury_tracker::store::memory::SimulatedDisk;

use super::account::with_accounts;
use super::world::{SessionWorld, TestDisk};
use super::{SECOND, answered, code, is_notice, is_stored, post_parts, quit};

/// Returns the private messages that a node has shown, and whether each has waited at the tracker.
///
/// Those that a killed node may have shown before do not count.
fn received(world: &SessionWorld, node: usize) -> Vec<(String, bool)> {
    let text = |event: &SessionEvent| match event {
        SessionEvent::Message(it) if it.is_private() && !it.again => {
            Some((it.message.text.safe().into_owned(), it.origin.is_late()))
        }
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(text).collect()
}

fn count(world: &SessionWorld, node: usize, is_it: impl Fn(&SessionEvent) -> bool) -> usize {
    world.nodes[node].events.iter().filter(|event| is_it(event)).count()
}

fn is_receipt(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Receipt { .. })
}

/// Returns a node that has signed in again for the same user.
fn returns(world: &mut SessionWorld, node: usize) -> usize {
    let node = world.restart(node);
    world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    node
}

#[test]
fn messages_to_an_absent_user_come_once_and_in_order_although_both_never_meet() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    let long = "x".repeat(60_000);
    for text in ["one", &long, "three"] {
        world.type_line(0, &format!("!p bob {text}"));
    }
    world.pass(SECOND);
    assert_eq!((count(&world, 0, is_stored), count(&world, 0, is_receipt)), (3, 0));
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    world.pass(SECOND);
    let expected = ["one", &long, "three"].map(|text| (text.to_owned(), true));
    assert_eq!(received(&world, bob), expected);
    let events = &world.nodes[bob].events;
    let notice = events.iter().position(|event| is_notice(event, "mailbox")).unwrap();
    let SessionEvent::Notice { notice: text, .. } = &events[notice] else { panic!() };
    assert_eq!(text.count(), Some(3));
    assert!(events[..notice].iter().all(|event| !matches!(event, in_private!())));
    quit(&mut world, bob);
    let ann = returns(&mut world, 0);
    world.pass(SECOND);
    assert_eq!(count(&world, ann, is_receipt), 3);
    let bob = returns(&mut world, bob);
    world.pass(20 * SECOND);
    assert_eq!(received(&world, bob), [], "nothing comes twice");
}

#[test]
fn a_message_that_comes_both_ways_is_shown_once() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    let bob = world.restart(1);
    world.type_line(0, "!p bob two");
    world.pass(20 * SECOND);
    let texts: Vec<String> = received(&world, bob).into_iter().map(|(text, _)| text).collect();
    assert_eq!(texts, ["one", "two"]);
    assert_eq!(count(&world, 0, is_receipt), 2);
}

#[test]
fn a_crash_of_the_receiver_before_it_has_taken_its_mail_repeats_nothing() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    quit(&mut world, 0);
    let bob = world.restart(1);
    world.wait(bob, |event| matches!(event, in_private!()));
    world.kill(bob);
    let again = returns(&mut world, bob);
    world.pass(SECOND);
    assert_eq!(received(&world, again).len(), 0, "it was shown");
    let ann = returns(&mut world, 0);
    world.wait(ann, is_receipt);
}

#[test]
fn without_a_tracker_messages_to_known_users_wait_on_the_disk() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    world.stop_tracker();
    world.type_line(0, "!p bob two");
    world.pass(10 * SECOND);
    world.kill(0);
    world.start_tracker();
    returns(&mut world, 0);
    world.pass(20 * SECOND);
    let bob = returns(&mut world, 1);
    world.pass(20 * SECOND);
    let texts: Vec<String> = received(&world, bob).into_iter().map(|(text, _)| text).collect();
    assert_eq!(texts, ["one", "two"], "the new tracker had lost its mailboxes");
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_sender_learns_that_a_mailbox_is_full_and_no_message_is_lost() {
    let mut world = with_accounts(&["ann", "bob", "cid"]);
    quit(&mut world, 1);
    let write = |world: &mut SessionWorld, node: usize, count: usize| {
        for _ in 0..count {
            world.type_line(node, "!p bob hello");
            world.pass(SECOND / 100);
        }
    };
    write(&mut world, 0, MAILBOX_MESSAGES + 1);
    let refusal = world.wait(0, |event| code(event) == Some(ErrorCode::MailboxFull));
    assert!(matches!(refusal, SessionEvent::Error { id: None, .. }), "its node keeps no more: {refusal:?}");
    write(&mut world, 2, MAILBOX_RESERVED_PARTS + 1);
    let refusal = world.wait(2, |event| code(event) == Some(ErrorCode::MailboxFull));
    assert!(matches!(refusal, SessionEvent::Error { id: Some(_), .. }), "its node keeps it: {refusal:?}");
    let bob = returns(&mut world, 1);
    world.pass(20 * SECOND);
    assert_eq!(received(&world, bob).len(), MAILBOX_MESSAGES + MAILBOX_RESERVED_PARTS + 1);
}

#[test]
fn a_message_that_a_crash_has_lost_waits_before_the_later_ones() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.kill(1);
    world.type_line(0, "!p bob two");
    world.pass(10 * SECOND);
    world.type_line(0, "!p bob three");
    world.pass(10 * SECOND);
    assert_eq!(count(&world, 0, is_stored), 2);
    let bob = returns(&mut world, 1);
    world.pass(20 * SECOND);
    let texts: Vec<String> = received(&world, bob).into_iter().map(|(text, _)| text).collect();
    assert_eq!(texts, ["two", "three"]);
}

#[test]
fn a_message_that_was_sent_and_not_confirmed_waits_at_the_tracker() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.nodes[1].asleep = true;
    world.type_line(0, "!p bob two");
    world.wait(0, |event| matches!(event, SessionEvent::Error { id: Some(_), .. }));
    world.kill(1);
    world.wait(0, is_stored);
}

#[test]
fn a_letter_that_comes_with_its_withdrawal_is_not_shown() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob regretted");
    world.wait(0, is_stored);
    let (chat, response) = (Some(Chat::User("bob".parse().unwrap())), Response::Amend(Change::Unsend));
    world.submit(0, Command::People(PeopleCommand::Respond { chat, message: None, response }));
    world.pass(SECOND);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    world.pass(SECOND);
    assert_eq!(super::stories::stored(&mut world, bob, "@ann"), ["(deleted)"]);
    assert_eq!(received(&world, bob), [("(deleted)".to_owned(), true)]);
}

#[test]
fn letters_stay_at_the_tracker_until_the_disk_has_room_for_them() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    quit(&mut world, 0);
    let bob = world.restart(1);
    world.nodes[bob].disk = TestDisk::Full;
    world.wait(bob, |event| matches!(event, in_private!()));
    world.pass(3 * SECOND);
    world.kill(bob);
    let bob = returns(&mut world, bob);
    world.wait(bob, |event| matches!(event, by_mail!()));
}

#[test]
fn a_letter_from_another_user_with_a_known_name_has_a_conversation_of_its_own() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    world.wait(bob, |event| matches!(event, in_private!()));
    // The new tracker has no accounts yet.
    world.stop_tracker();
    world.start_tracker();
    world.pass(10 * SECOND);
    quit(&mut world, bob);
    let other = world.add("ann", true);
    world.wait(other, |event| matches!(event, SessionEvent::Ready { .. }));
    world.type_line(other, "!p bob it is me");
    world.wait(other, is_stored);
    quit(&mut world, other);
    let bob = returns(&mut world, bob);
    world.pass(5 * SECOND);
    assert_eq!(received(&world, bob), [("it is me".to_owned(), true)]);
    assert_eq!(count(&world, bob, |event| matches!(event, in_private!({ from, .. }) if from.is_marked())), 1);
    assert_eq!(count(&world, bob, super::is_question_about_key), 1);
}

/// Posts junk to the second node's user: the first parts of a letter with two.
fn post_junk(world: &mut SessionWorld, from: usize, count: u64, parts: usize) {
    let id = MessageId { sender: MemberId { incarnation: Incarnation(99), join: 0 }, count };
    post_parts(world, from, id, [&[0; LETTER_PART_MAX], b""], parts);
    world.pass(SECOND / 100);
}

#[test]
#[ignore = "slow: .ci/run"]
fn incomplete_letters_hide_no_later_ones_and_cost_no_connection() {
    let mut world = with_accounts(&["ann", "bob", "eve"]);
    quit(&mut world, 1);
    // Reading all of them twice at once would exceed the tracker's rate of requests.
    (1..=900).for_each(|count| post_junk(&mut world, 2, count, 1));
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    post_junk(&mut world, 2, 901, 1);
    world.pass(10 * SECOND);
    assert_eq!(received(&world, bob), [("one".to_owned(), true)]);
    assert_eq!(count(&world, bob, |event| is_notice(event, "tracker_lost")), 0);
}

#[test]
fn long_letters_of_several_senders_arrive_although_their_parts_alternate() {
    let mut world = with_accounts(&["ann", "bob", "cid", "dan"]);
    quit(&mut world, 1);
    let (senders, long) = ([0, 2, 3], "x".repeat(60_000));
    for sender in senders {
        world.type_line(sender, &format!("!p bob {long}"));
    }
    world.pass(SECOND);
    senders.into_iter().for_each(|sender| quit(&mut world, sender));
    let bob = returns(&mut world, 1);
    world.pass(SECOND);
    assert_eq!(received(&world, bob).len(), 3);
}

#[test]
fn a_letter_that_does_not_open_makes_no_user_known() {
    let mut world = with_accounts(&["eve", "bob"]);
    post_junk(&mut world, 0, 1, 2);
    world.wait(1, |event| is_notice(event, "letter_missing"));
    assert!(world.nodes[1].restored().known_users.is_empty());
}

#[test]
fn the_sender_learns_once_that_the_tracker_cannot_save_a_letter() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.tracker.as_mut().unwrap().store_mut().set_disk(SimulatedDisk::Full);
    world.type_line(0, "!p bob one");
    world.pass(60 * SECOND);
    assert_eq!(count(&world, 0, |event| is_notice(event, "letter_delayed")), 1);
    world.tracker.as_mut().unwrap().store_mut().set_disk(SimulatedDisk::Working);
    world.wait(0, is_stored);
}

#[test]
fn a_letter_stays_at_the_tracker_while_only_its_own_record_is_missing() {
    let mut world = with_accounts(&["ann", "bob"]);
    // Bob learns Ann's key now, so that it needs no record later.
    let (ann, key) = (world.nodes[0].session.core.config.name, world.nodes[0].session.core.me);
    world.nodes[1].session.core.update_people(|people| people.meet(ann, key));
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    quit(&mut world, 0);
    world.barred.insert(world.nodes.len());
    let bob = returns(&mut world, 1);
    world.nodes[bob].disk = TestDisk::Stalled;
    world.barred.clear();
    world.pass(10 * SECOND);
    world.kill(bob);
    let bob = returns(&mut world, bob);
    world.wait(bob, |event| matches!(event, by_mail!()));
}

#[test]
fn a_letter_that_the_tracker_has_lost_comes_before_the_later_ones() {
    for is_read_meanwhile in [true, false] {
        let mut world = with_accounts(&["ann", "bob"]);
        quit(&mut world, 1);
        world.type_line(0, "!p bob one");
        world.wait(0, is_stored);
        // The next tracker gets both accounts again, and has no mail.
        world.stop_tracker();
        world.barred.insert(0);
        world.start_tracker();
        let mut bob = returns(&mut world, 1);
        quit(&mut world, bob);
        world.barred.clear();
        world.pass(10 * SECOND);
        world.type_line(0, "!p bob two");
        world.pass(10 * SECOND);
        quit(&mut world, 0);
        if is_read_meanwhile {
            bob = returns(&mut world, bob);
            world.wait(bob, |event| is_notice(event, "letter_missing"));
            quit(&mut world, bob);
        }
        let ann = returns(&mut world, 0);
        world.pass(10 * SECOND);
        assert_eq!(count(&world, ann, is_receipt), 0);
        quit(&mut world, ann);
        let bob = returns(&mut world, bob);
        world.pass(SECOND);
        assert_eq!(received(&world, bob), ["one", "two"].map(|text| (text.to_owned(), true)));
    }
}

#[test]
fn a_damaged_letter_gets_no_receipt() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    let SessionEvent::Stored { id, .. } = world.wait(0, is_stored) else { panic!() };
    // This takes the place of the next letter, which the tracker then takes for a repetition.
    post_parts(&mut world, 0, MessageId { count: id.count + 1, ..id }, [b"damage", b""], 1);
    world.type_line(0, "!p bob two");
    world.pass(SECOND);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    world.wait(bob, |event| is_notice(event, "letter_missing"));
    world.pass(SECOND);
    returns(&mut world, 0);
    world.pass(10 * SECOND);
    assert_eq!(received(&world, bob), [("one".to_owned(), true), ("two".to_owned(), false)]);
}

#[test]
fn the_deletion_of_an_account_waits_for_earlier_messages() {
    for has_input_ended in [false, true] {
        let mut world = with_accounts(&["ann", "bob"]);
        quit(&mut world, 1);
        world.type_line(0, "!p bob one");
        world.type_line(0, "!p bob two");
        world.submit(0, Command::DeleteAccount { name: "ann".parse().unwrap(), is_confirmed: true });
        if has_input_ended {
            world.nodes[0].session.finish(world.now);
        }
        world.wait(0, |event| is_notice(event, "account_deleted"));
        assert_eq!(count(&world, 0, is_stored), 2);
        let bob = returns(&mut world, 1);
        world.pass(SECOND);
        assert_eq!(received(&world, bob), ["one", "two"].map(|text| (text.to_owned(), true)));
    }
}

#[test]
fn a_message_to_a_machine_that_has_just_gone_to_sleep_is_stored() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.nodes[1].asleep = true;
    world.pass(SECOND);
    world.type_line(0, "!p bob one");
    world.pass(5 * SECOND);
    assert_eq!(count(&world, 0, is_stored), 1);
    quit(&mut world, 0);
    world.nodes[1].asleep = false;
    world.pass(10 * SECOND);
    assert_eq!(received(&world, 1), [("one".to_owned(), true)]);
}

#[test]
fn messages_to_a_member_who_is_cut_off_go_through_the_mailbox() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.blocked.insert((0, 1));
    // The tracker would relay their datagrams.
    world.answer(0, "!fault from=bob,cut");
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    world.pass(5 * SECOND);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    assert_eq!(received(&world, 1), [("one".to_owned(), true)]);
}

#[test]
fn a_sent_message_arrives_although_its_receiver_has_become_unreachable() {
    let mut world = with_accounts(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.blocked.insert((0, 1));
    world.type_line(0, "!p bob two");
    world.pass(30 * SECOND);
    assert_eq!(received(&world, 1), [("one".to_owned(), false), ("two".to_owned(), true)]);
}

/// Creates a world in which ann has stored a message for each of so many absent users. Bob is there.
fn with_absent_users(count: usize) -> SessionWorld {
    let mut world = with_accounts(&["ann", "bob"]);
    for number in 0..count {
        let user = world.add(&format!("user{number}"), true);
        world.wait(user, |event| matches!(event, SessionEvent::Ready { .. }));
        quit(&mut world, user);
        world.type_line(0, &format!("!p user{number} hello"));
    }
    world
}

#[test]
fn searches_for_many_absent_users_leave_room_for_commands() {
    let mut world = with_absent_users(130);
    quit(&mut world, 0);
    world.barred.insert(world.nodes.len());
    let ann = returns(&mut world, 0);
    let line = world.type_line(ann, "!u");
    world.barred.clear();
    assert_eq!(code(&world.wait(ann, |event| answered(event) == Some(line))), None);
}

#[test]
fn messages_in_mailboxes_are_never_given_up() {
    let mut world = with_absent_users(66);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.nodes[1].asleep = true;
    world.type_line(0, "!p bob two");
    world.pass(30 * SECOND);
    assert_eq!(count(&world, 0, |event| code(event) == Some(ErrorCode::Abandoned)), 0);
}
