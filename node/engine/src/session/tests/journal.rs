//! Tests of the records that a session stores, and of the state that the next session restores.

use std::collections::BTreeSet;

use decury_model::{Chat, Command, ErrorCode, HistoryPart, InputLine, SessionEvent};
use decury_model::{in_group, in_private};

use super::world::{SessionWorld, TestDisk, group};
use super::{SECOND, answered, code, is_notice};

fn is_joined(event: &SessionEvent, name: &str) -> bool {
    matches!(event, SessionEvent::Joined { group: joined, .. } if *joined == group(name))
}

/// Returns the private messages that a node has shown, and no earlier run.
fn received(world: &SessionWorld, node: usize) -> Vec<String> {
    let text = |event: &SessionEvent| match event {
        in_private!({ text, .. }, again: false) => Some(text.safe().into_owned()),
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(text).collect()
}

fn is_receipt(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Receipt { .. })
}

fn receipts(world: &SessionWorld, node: usize) -> usize {
    world.nodes[node].events.iter().filter(|event| is_receipt(event)).count()
}

/// Returns the texts in a history.
fn history(event: &SessionEvent) -> Vec<String> {
    let SessionEvent::History { messages, .. } = event else { panic!("{event:?}") };
    messages.iter().map(|past| past.text.safe().into_owned()).collect()
}

/// Kills a node and starts it again. Returns the new node once it is ready.
fn start_again(world: &mut SessionWorld, node: usize) -> usize {
    world.kill(node);
    let new = world.restart(node);
    world.wait(new, |event| matches!(event, SessionEvent::Ready { .. }));
    new
}

#[test]
fn a_node_that_starts_again_returns_to_the_groups_it_had_not_left() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for line in ["!j one fifo", "!j two", "!j three total", "!j four"] {
        world.join(0, line);
    }
    world.type_line(0, "!e two");
    world.wait(0, |event| matches!(event, SessionEvent::Left { .. }));
    world.type_line(0, "!w one");
    world.pass(SECOND);
    let ann = start_again(&mut world, 0);
    for name in ["one", "three", "four"] {
        world.wait(ann, |event| is_joined(event, name));
    }
    let text = world.type_line(ann, "to one");
    let sent = world.wait(ann, |event| answered(event) == Some(text));
    assert!(matches!(sent, SessionEvent::Sent { group: to, .. } if to == group("one")), "{sent:?}");
    assert!(!world.nodes[ann].events.iter().any(|event| is_joined(event, "two")));
}

#[test]
fn the_end_of_a_run_forgets_no_group() {
    for ends in [false, true] {
        let mut world = SessionWorld::with(&["ann"]);
        world.join(0, "!j one");
        let now = world.now;
        match ends {
            true => _ = world.submit(0, Command::Quit),
            false => world.nodes[0].session.quit(now),
        }
        world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
        let ann = start_again(&mut world, 0);
        world.wait(ann, |event| matches!(event, SessionEvent::Joined { re: None, current: true, .. }));
    }
}

#[test]
fn a_request_to_join_that_is_typed_during_the_return_gets_its_answer() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j one");
    world.kill(0);
    let ann = world.restart(0);
    let ready = |event: &SessionEvent| matches!(event, SessionEvent::Ready { .. });
    while !world.nodes[ann].events.iter().any(ready) {
        world.pass(SECOND / 1000);
    }
    let line = world.type_line(ann, "!j one");
    let joined = world.wait(ann, |event| answered(event) == Some(line));
    assert!(is_joined(&joined, "one") || matches!(joined, SessionEvent::Current { .. }), "{joined:?}");
}

#[test]
fn an_unreachable_group_can_be_forgotten() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j one");
    world.kill(0);
    world.stop_tracker();
    let ann = world.restart(0);
    world.pass(10 * SECOND);
    let line = world.type_line(ann, "!e one");
    world.wait(ann, |event| matches!(event, SessionEvent::Left { re, .. } if *re == Some(line)));
    world.start_tracker();
    let again = start_again(&mut world, ann);
    world.pass(10 * SECOND);
    assert!(!world.nodes[again].events.iter().any(|event| is_joined(event, "one")));
}

#[test]
fn a_returning_member_gets_only_the_messages_that_it_missed() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    for round in 1..=5 {
        world.type_line(0, &format!("ann {round}"));
        world.type_line(1, &format!("bob {round}"));
    }
    world.pass(SECOND);
    let known = history(&world.answer(0, "!h"));
    assert_eq!((known.len(), &known), (10, &history(&world.answer(1, "!h"))));
    world.kill(0);
    world.pass(5 * SECOND);
    world.type_line(1, "missed");
    let ann = start_again(&mut world, 0);
    world.wait(ann, |event| is_joined(event, "lobby"));
    world.type_line(1, "live");
    world.wait(ann, |event| matches!(event, in_group!(message) if !message.caught_up));
    assert_eq!(world.nodes[ann].texts(), ["missed", "live"]);
    let all = history(&world.answer(ann, "!h"));
    assert_eq!(all, [&known[..], &["missed".to_owned(), "live".to_owned()]].concat());
}

/// The node that returns first founds the group again.
#[test]
fn a_returning_member_gets_missed_messages_although_their_sender_has_restarted() {
    for [first, second] in [[0, 1], [1, 0]] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.join(0, "!j lobby");
        world.join(1, "!j lobby");
        world.type_line(1, "known");
        world.pass(SECOND);
        world.kill(0);
        world.pass(5 * SECOND);
        world.type_line(1, "missed");
        world.pass(SECOND);
        world.kill(1);
        let mut again = [0; 2];
        for node in [first, second] {
            again[node] = world.restart(node);
            world.wait(again[node], |event| is_joined(event, "lobby"));
        }
        let [ann, bob] = again;
        world.wait(ann, |event| matches!(event, in_group!(message) if message.caught_up));
        world.type_line(bob, "live");
        for (node, texts) in [(ann, &["missed", "live"][..]), (bob, &["live"])] {
            world.wait(node, |event| matches!(event, in_group!(message) if !message.caught_up));
            assert_eq!(world.nodes[node].texts(), texts);
        }
    }
}

#[test]
fn a_newcomer_gets_messages_from_before_all_members_restarted() {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.type_line(0, "one");
    world.pass(SECOND);
    world.type_line(1, "two");
    world.pass(SECOND);
    world.kill(0);
    world.kill(1);
    for node in [0, 1] {
        let again = world.restart(node);
        world.wait(again, |event| is_joined(event, "lobby"));
    }
    world.join(2, "!j lobby");
    world.pass(SECOND);
    assert_eq!(world.nodes[2].texts(), ["one", "two"]);
}

#[test]
fn a_history_is_there_without_its_group_and_is_refused_where_there_is_none() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    assert_eq!(history(&world.answer(0, "!h")), [""; 0], "nothing was said yet");
    world.type_line(0, "hello");
    world.type_line(0, "!p bob psst");
    world.wait(0, |event| matches!(event, SessionEvent::Receipt { .. }));
    world.type_line(1, "!p ann yes?");
    world.pass(SECOND);
    world.type_line(0, "!e");
    world.wait(0, |event| matches!(event, SessionEvent::Left { .. }));
    assert_eq!(history(&world.answer(0, "!h lobby")), ["hello"]);
    let private = world.answer(0, "!h @bob");
    assert!(
        matches!(&private, SessionEvent::History { chat: Chat::User(name), .. } if name.as_str() == "bob")
    );
    assert_eq!(history(&private), ["psst", "yes?"]);
    assert_eq!(code(&world.answer(0, "!h")), Some(ErrorCode::NoCurrentGroup));
    assert_eq!(code(&world.answer(0, "!h nowhere")), Some(ErrorCode::NoSuchGroup));
}

/// In `total`, an own message waits for the other members.
#[test]
fn a_search_finds_words_in_groups_and_private_conversations() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    for line in ["The train leaves at NINE", "Which one?", "!p bob Nine, the slow train"] {
        world.answer(0, line);
    }
    world.pass(SECOND);
    let found = |event: SessionEvent| {
        let SessionEvent::Found { messages, .. } = event else { panic!("{event:?}") };
        messages.iter().map(|found| found.message.text.safe().into_owned()).collect::<BTreeSet<_>>()
    };
    let both = BTreeSet::from(["The train leaves at NINE", "Nine, the slow train"].map(str::to_owned));
    assert_eq!(found(world.answer(0, "!find train nine")), both);
    assert_eq!(found(world.answer(1, "!find train NINE")), both);
    assert_eq!(found(world.answer(0, "!find bus")), BTreeSet::new());
}

#[test]
fn a_search_includes_what_was_typed_before_it() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j lobby");
    world.type_line(0, "a zebra");
    let SessionEvent::Found { messages, .. } = world.answer(0, "!find zebra") else { panic!() };
    assert_eq!(messages.len(), 1);
}

#[test]
fn a_history_includes_what_was_typed_before_it() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby total");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.type_line(0, "hello");
    assert_eq!(history(&world.answer(0, "!h")), ["hello"]);
    world.type_line(0, "!p bob psst");
    assert_eq!(history(&world.answer(0, "!h @bob")), ["psst"]);
}

#[test]
fn promises_wait_for_the_disk_and_deliveries_do_not() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    world.pass(SECOND);
    world.nodes[0].disk = TestDisk::Stalled;
    world.type_line(0, "hello");
    world.wait(0, |event| matches!(event, in_group!()));
    let line = world.type_line(0, "!p bob psst");
    world.pass(SECOND);
    assert_eq!(received(&world, 1), ["psst"]);
    let reported =
        |world: &SessionWorld| world.nodes[0].events.iter().any(|event| answered(event) == Some(line));
    assert!(!reported(&world));
    world.nodes[0].disk = TestDisk::Working;
    world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
    world.wait(0, |event| matches!(event, SessionEvent::Receipt { .. }));
    let is_sent = |event: &SessionEvent| {
        matches!(event, SessionEvent::PrivateSent { .. } | SessionEvent::Receipt { .. })
    };
    let order: Vec<_> = world.nodes[0].events.iter().filter(|event| is_sent(event)).collect();
    assert!(matches!(order[..], [SessionEvent::PrivateSent { .. }, SessionEvent::Receipt { .. }]));
}

#[test]
fn a_private_message_is_confirmed_when_it_is_safe_at_the_other_side() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.nodes[1].disk = TestDisk::Stalled;
    world.type_line(0, "!p bob psst");
    world.pass(3 * SECOND);
    assert!(!world.nodes[0].events.iter().any(|event| matches!(event, SessionEvent::Receipt { .. })));
    assert_eq!(received(&world, 1), [""; 0]);
    world.nodes[1].disk = TestDisk::Working;
    world.wait(0, |event| matches!(event, SessionEvent::Receipt { .. }));
    assert_eq!(received(&world, 1), ["psst"]);
}

#[test]
fn a_full_disk_delays_the_receipt_and_not_the_message() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.nodes[1].disk = TestDisk::Full;
    world.type_line(0, "!p bob psst");
    world.wait(1, |event| matches!(event, in_private!()));
    world.pass(3 * SECOND);
    assert_eq!(receipts(&world, 0), 0);
    world.nodes[1].disk = TestDisk::Working;
    world.wait(0, is_receipt);
    assert_eq!(received(&world, 1), ["psst"]);
}

#[test]
fn a_message_that_could_not_be_saved_is_not_promised_to_the_next_run() {
    for (disk, is_guest, outlook) in [
        (TestDisk::Working, false, "next start"),
        (TestDisk::Full, false, "lost"),
        (TestDisk::Working, true, "cannot"),
    ] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.nodes[0].session.core.config.is_guest = is_guest;
        world.type_line(0, "!p bob hello");
        world.wait(0, is_receipt);
        world.nodes[0].disk = disk;
        world.nodes[1].asleep = true;
        let line = world.type_line(0, "!p bob psst");
        world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
        world.nodes[0].session.quit(world.now);
        let end = world.wait(0, |event| matches!(event, SessionEvent::Error { id: Some(_), .. }));
        let SessionEvent::Error { text, .. } = end else { panic!() };
        assert!(
            ["next start", "lost", "cannot"]
                .into_iter()
                .filter(|word| text.to_string().contains(word))
                .eq([outlook]),
            "{text}"
        );
    }
}

/// The disk has room again only for the receiver's next run.
#[test]
fn messages_that_a_full_disk_did_not_save_are_sent_again() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.nodes[1].disk = TestDisk::Full;
    world.type_line(0, "!p bob psst");
    world.wait(1, |event| matches!(event, in_private!()));
    let bob = start_again(&mut world, 1);
    world.wait(0, is_receipt);
    assert_eq!(received(&world, bob), ["psst"]);
}

#[test]
fn messages_of_a_killed_node_arrive_once_after_its_restart() {
    for bob_has_it in [false, true] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.type_line(0, "!p bob one");
        world.wait(0, |event| matches!(event, SessionEvent::Receipt { .. }));
        world.nodes[1].asleep = !bob_has_it;
        // The sender gets no confirmation of these.
        for line in ["!p bob two", "!p bob three"] {
            let line = world.type_line(0, line);
            world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
        }
        world.nodes[0].disk = TestDisk::Stalled;
        if bob_has_it {
            world.wait(1, |event| matches!(event, in_private!({ text, .. }) if text.safe() == "three"));
        }
        world.kill(0);
        world.nodes[1].asleep = false;
        let ann = start_again(&mut world, 0);
        assert!(world.nodes[ann].events.iter().any(|event| is_notice(event, "outbox")));
        world.type_line(ann, "!p bob four");
        world.wait(1, |event| matches!(event, in_private!({ text, .. }) if text.safe() == "four"));
        world.pass(SECOND);
        assert_eq!(received(&world, 1), ["one", "two", "three", "four"], "{bob_has_it}");
        let receipts =
            world.nodes[ann].events.iter().filter(|event| matches!(event, SessionEvent::Receipt { .. }));
        assert_eq!(receipts.count(), 3);
        assert_eq!(world.nodes[ann].restored().outbox, []);
    }
}

#[test]
fn messages_of_a_former_run_wait_for_their_receiver_and_a_new_line_does_not() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, |event| matches!(event, SessionEvent::Receipt { .. }));
    world.nodes[1].asleep = true;
    let line = world.type_line(0, "!p bob two");
    world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
    world.kill(0);
    world.kill(1);
    let ann = start_again(&mut world, 0);
    world.pass(60 * SECOND);
    assert_eq!(code(&world.answer(ann, "!p bob now")), Some(ErrorCode::NotHere));
    let errors = world.nodes[ann].events.iter().filter(|event| code(event).is_some());
    assert_eq!(errors.count(), 1);
    let bob = start_again(&mut world, 1);
    world.wait(bob, |event| matches!(event, in_private!()));
    world.wait(ann, |event| matches!(event, SessionEvent::Receipt { .. }));
    assert_eq!(
        (received(&world, 1), received(&world, bob)),
        (vec!["one".to_owned()], vec!["two".to_owned()])
    );
}

#[test]
fn a_receiver_that_was_killed_knows_what_it_had_received() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    let line = world.type_line(0, "!p bob one");
    world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
    // Records from now on do not survive the sender's crash.
    world.nodes[0].disk = TestDisk::Stalled;
    world.wait(1, |event| matches!(event, in_private!()));
    world.kill(0);
    let bob = start_again(&mut world, 1);
    let ann = start_again(&mut world, 0);
    world.wait(ann, |event| matches!(event, SessionEvent::Receipt { .. }));
    world.pass(SECOND);
    assert_eq!((received(&world, 1), received(&world, bob)), (vec!["one".to_owned()], vec![]));
}

#[test]
fn a_receipt_waits_for_the_record_of_its_own_message() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.pass(3 * SECOND);
    world.nodes[1].disk = TestDisk::Stalled;
    world.type_line(0, "!p bob two");
    world.pass(3 * SECOND);
    assert_eq!(receipts(&world, 0), 1);
}

#[test]
fn undelivered_messages_are_sent_again_in_order() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.nodes[1].asleep = true;
    for line in ["!p bob two", "!p bob three"] {
        let line = world.type_line(0, line);
        world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
    }
    let ann = start_again(&mut world, 0);
    world.pass(25 * SECOND);
    world.nodes[1].asleep = false;
    world.pass(60 * SECOND);
    assert_eq!(received(&world, 1), ["one", "two", "three"]);
    assert_eq!(world.nodes[ann].restored().outbox, []);
}

/// The sender crashes with more messages than one conversation takes, and its next run sends them again. The receiver
/// crashes as well before it has stored any of them.
#[test]
fn any_number_of_messages_survives_a_crash_of_both_nodes() {
    for count in [2, 9] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.type_line(0, "!p bob one");
        world.wait(0, is_receipt);
        world.nodes[1].disk = TestDisk::Stalled;
        let text = |n: usize| format!("{n}{}", "x".repeat(60_000));
        for n in 0..count {
            let line = world.type_line(0, &format!("!p bob {}", text(n)));
            world.wait(0, |event| matches!(event, SessionEvent::PrivateSent { re, .. } if *re == Some(line)));
        }
        let ann = start_again(&mut world, 0);
        world.pass(SECOND / 100);
        let bob = start_again(&mut world, 1);
        world.pass(60 * SECOND);
        let received: Vec<String> = received(&world, bob).iter().map(|text| text[..1].to_owned()).collect();
        assert_eq!(received, (0..count).map(|n| n.to_string()).collect::<Vec<_>>());
        assert_eq!(receipts(&world, ann), count);
        assert_eq!(world.nodes[ann].restored().outbox, []);
    }
}

#[test]
fn problems_of_the_store_are_reported() {
    use decury_model::StoreReply;
    use decury_model::records::journal_record::StoreTrouble;
    let mut world = SessionWorld::with(&["ann"]);
    let now = world.now;
    let session = &mut world.nodes[0].session;
    session.handle_store_reply(now, StoreReply::Trouble(StoreTrouble::Full));
    session.handle_store_reply(now, StoreReply::Working { lost: 3 });
    session.submit(
        now,
        InputLine {
            re: Some(1),
            command: Command::History {
                chats: vec![Chat::Group(group("a"))],
                last: 1,
                part: HistoryPart::Latest,
            },
        },
    );
    session.handle_store_reply(now, StoreReply::History(Err(StoreTrouble::Damaged)));
    world.wait(0, |event| is_notice(event, "store_trouble"));
    world.wait(0, |event| is_notice(event, "store_back"));
    world.wait(0, |event| code(event) == Some(ErrorCode::StoreUnavailable));
}
