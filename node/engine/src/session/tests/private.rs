//! Tests of private messages: receivers, order, and confirmations.

use bytes::Bytes;
use decury::base::limits::{QUEUE_MESSAGES, WINDOW_SLOTS};
use decury_model::in_private;
use decury_model::{Command, ErrorCode, SessionEvent};

use super::world::SessionWorld;
use super::{SECOND, answered, code};

/// Returns the private messages that a node has shown, in order.
fn received(world: &SessionWorld, node: usize) -> Vec<String> {
    let text = |event: &SessionEvent| match event {
        in_private!({ from, text, .. }) => Some(format!("{from}: {}", text.safe())),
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

fn is_sent(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::PrivateSent { .. })
}

/// Returns the code of the first answer to a line.
fn refusal(world: &mut SessionWorld, node: usize, line: &str) -> ErrorCode {
    code(&world.answer(node, line)).unwrap()
}

#[test]
fn users_without_a_common_group_exchange_private_messages_in_order_and_once() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for round in 1..=100 {
        world.type_line(0, &format!("!p bob {round}"));
        world.type_line(1, &format!("!p ann {round}"));
        world.pass(SECOND / 1000);
    }
    world.pass(SECOND);
    for (node, from) in [(0, "bob"), (1, "ann")] {
        let expected: Vec<String> = (1..=100).map(|round| format!("{from}: {round}")).collect();
        assert_eq!(received(&world, node), expected);
        assert_eq!((count(&world, node, is_sent), count(&world, node, is_receipt)), (100, 100));
    }
}

#[test]
fn a_message_is_sent_then_received_then_confirmed_under_one_identity() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    let SessionEvent::PrivateSent { re: Some(1), to, id } = world.answer(0, "!p bob hello") else { panic!() };
    let in_private!({ from, id: there, .. }, to: Some(me)) =
        world.wait(1, |event| matches!(event, in_private!()))
    else {
        panic!()
    };
    assert_eq!((to.as_str(), from.as_str(), me.as_str(), there), ("bob", "ann", "bob", id));
    let by = to;
    assert_eq!(world.wait(0, is_receipt), SessionEvent::Receipt { id, by, late: None });
    assert_eq!(received(&world, 0), [""; 0], "who says it does not hear it");
}

#[test]
fn members_of_a_group_talk_in_private_without_a_tracker() {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.stop_tracker();
    world.type_line(0, "!p bob psst");
    world.wait(0, is_receipt);
    assert_eq!((received(&world, 1), received(&world, 2)), (vec!["ann: psst".to_owned()], vec![]));
    assert_eq!(refusal(&mut world, 0, "!p cid psst"), ErrorCode::TrackerUnavailable);
}

#[test]
fn a_conversation_goes_on_without_a_tracker() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(1, |event| matches!(event, in_private!()));
    world.stop_tracker();
    world.type_line(0, "!p bob two");
    world.type_line(1, "!p ann three");
    world.wait(0, |event| matches!(event, in_private!()));
    assert_eq!(received(&world, 1), ["ann: one", "ann: two"]);
}

#[test]
fn unknown_and_absent_receivers_and_the_user_itself_get_different_errors() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    assert_eq!(refusal(&mut world, 0, "!p nobody hello"), ErrorCode::NoSuchUser);
    assert_eq!(refusal(&mut world, 0, "!p ann hello"), ErrorCode::BadCommand);
    world.submit(1, Command::Quit);
    world.wait(1, |event| matches!(event, SessionEvent::Bye { .. }));
    assert_eq!(refusal(&mut world, 0, "!p bob hello"), ErrorCode::NotHere);
}

#[test]
fn a_user_seen_before_is_away_even_if_the_tracker_has_forgotten_it() {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.type_line(2, "!p ann hello");
    world.pass(SECOND);
    for node in [1, 2] {
        world.submit(node, Command::Quit);
        world.wait(node, |event| matches!(event, SessionEvent::Bye { .. }));
    }
    world.stop_tracker();
    world.start_tracker();
    world.pass(SECOND);
    for name in ["bob", "cid"] {
        assert_eq!(refusal(&mut world, 0, &format!("!p {name} hello")), ErrorCode::NotHere);
    }
    assert_eq!(refusal(&mut world, 0, "!p dan hello"), ErrorCode::NoSuchUser);
}

#[test]
fn private_messages_wait_in_order_while_no_tracker_answers() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.barred.insert(0);
    world.stop_tracker();
    world.start_tracker();
    let lines: Vec<u64> =
        ["one", "two", "three"].map(|text| world.type_line(0, &format!("!p bob {text}"))).into();
    world.pass(SECOND);
    assert_eq!(count(&world, 0, |event| answered(event).is_some()), 0);
    world.barred.clear();
    world.wait(0, |event| answered(event) == lines.last().copied());
    let sent = world.nodes[0].events.iter().filter(|event| is_sent(event)).filter_map(answered);
    assert_eq!(sent.collect::<Vec<u64>>(), lines);
    world.pass(SECOND);
    assert_eq!(received(&world, 1), ["ann: one", "ann: two", "ann: three"]);
}

#[test]
fn a_user_who_comes_into_reach_during_the_question_is_found() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.stop_tracker();
    world.nodes[1].asleep = true;
    world.pass(4 * SECOND);
    let line = world.type_line(0, "!p bob are you back?");
    world.nodes[1].asleep = false;
    let answer = world.wait(0, |event| answered(event) == Some(line));
    assert!(is_sent(&answer), "{answer:?}");
    world.wait(0, is_receipt);
}

#[test]
fn messages_left_unconfirmed_by_a_crash_are_reported_line_by_line() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.kill(1);
    let lines = ["two", "three"].map(|text| world.type_line(0, &format!("!p bob {text}")));
    let lost = |event: &SessionEvent, line: u64| matches!(event, SessionEvent::Error { re, code: ErrorCode::NotHere, id: Some(_), .. } if *re == Some(line));
    for line in lines {
        world.wait(0, |event| lost(event, line));
    }
    assert_eq!(refusal(&mut world, 0, "!p bob four"), ErrorCode::NotHere);
    assert_eq!((count(&world, 0, is_sent), count(&world, 0, is_receipt)), (3, 1));
}

/// The receiver is away for longer than its sender waits, and then returns. In the second case the sender restarts
/// before that.
#[test]
fn a_late_receipt_follows_when_a_user_is_back() {
    for restarts in [false, true] {
        let mut world = SessionWorld::with(&["ann", "bob"]);
        world.type_line(0, "!p bob one");
        world.wait(0, is_receipt);
        world.nodes[1].asleep = true;
        let line = world.type_line(0, "!p bob two");
        let late = |event: &SessionEvent| code(event) == Some(ErrorCode::NotHere);
        let SessionEvent::Error { re, id: Some(id), .. } = world.wait(0, late) else {
            panic!("it has an id")
        };
        assert_eq!(re, Some(line));
        world.pass(60 * SECOND);
        let mut ann = 0;
        if restarts {
            world.kill(0);
            ann = world.restart(0);
        }
        world.nodes[1].asleep = false;
        let receipt =
            world.wait(ann, |event| matches!(event, SessionEvent::Receipt { id: of, .. } if *of == id));
        assert!(matches!(&receipt, SessionEvent::Receipt { late: Some(text), .. } if text.safe() == "two"));
        world.pass(30 * SECOND);
        assert_eq!(received(&world, 1), ["ann: one", "ann: two"]);
        assert_eq!(
            (count(&world, 0, late), count(&world, ann, is_receipt)),
            (1, if restarts { 1 } else { 2 })
        );
        assert_eq!(world.nodes[ann].restored().outbox, []);
    }
}

/// The message has arrived, but its sender gets no confirmation before the conversation is over.
#[test]
fn an_unconfirmed_message_that_had_arrived_is_sent_again_and_shown_once() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.type_line(0, "!fault from=bob,cut");
    world.type_line(0, "!p bob two");
    world.type_line(0, "!p bob three");
    world.wait(0, |event| code(event) == Some(ErrorCode::NotHere));
    assert_eq!(received(&world, 1), ["ann: one", "ann: two", "ann: three"]);
    world.type_line(0, "!fault clear");
    world.type_line(0, "!p bob four");
    world.pass(30 * SECOND);
    assert_eq!(received(&world, 1), ["ann: one", "ann: two", "ann: three", "ann: four"]);
    assert_eq!((count(&world, 0, is_receipt), count(&world, 0, is_sent)), (4, 4));
}

#[test]
fn a_restarted_user_gets_a_new_conversation() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.submit(1, Command::Quit);
    world.wait(1, |event| matches!(event, SessionEvent::Bye { .. }));
    let again = world.add("bob", true);
    world.wait(again, |event| matches!(event, SessionEvent::Ready { .. }));
    world.pass(SECOND);
    world.type_line(0, "!p bob two");
    world.pass(SECOND);
    assert_eq!(
        (received(&world, 1), received(&world, again)),
        (vec!["ann: one".into()], vec!["ann: two".into()])
    );
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_full_queue_makes_piped_input_wait_and_typed_input_fail() {
    for input_can_wait in [true, false] {
        let mut world = SessionWorld::with(&["bob"]);
        let ann = world.add("ann", input_can_wait);
        world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
        world.type_line(ann, "!p bob 0");
        world.wait(ann, is_receipt);
        world.nodes[0].asleep = true;
        let most = WINDOW_SLOTS + 2 * QUEUE_MESSAGES;
        let mut typed = 1;
        while world.nodes[ann].session.wants_input() && typed <= most + 100 {
            world.type_line(ann, &format!("!p bob {typed}"));
            world.pass(SECOND / 1_000_000);
            typed += 1;
        }
        assert_eq!(typed <= most + 2, input_can_wait, "{typed} lines were taken");
        world.nodes[0].asleep = false;
        world.pass(2 * SECOND);
        let sent = count(&world, ann, is_sent);
        let busy = count(&world, ann, |event| code(event) == Some(ErrorCode::Busy));
        assert_eq!((sent + busy, busy > 0), (typed, !input_can_wait));
        assert_eq!(count(&world, ann, is_receipt), sent);
        let expected: Vec<String> = (0..sent).map(|round| format!("ann: {round}")).collect();
        assert_eq!(received(&world, 0), expected);
        assert!(world.nodes[ann].session.wants_input());
    }
}

#[test]
fn each_message_to_one_of_many_users_gets_its_answer() {
    let mut world = SessionWorld::with(&["ann"]);
    for n in 0..200 {
        while !world.nodes[0].session.wants_input() {
            world.pass(SECOND / 1000);
        }
        world.type_line(0, &format!("!p nobody{n} hello"));
    }
    world.pass(SECOND);
    assert_eq!(count(&world, 0, |event| code(event) == Some(ErrorCode::NoSuchUser)), 200);
}

#[test]
fn messages_in_flight_arrive_before_the_end() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for round in 1..=100 {
        world.type_line(0, &format!("!p bob {round}"));
    }
    world.nodes[0].session.finish(world.now);
    world.wait(0, |event| matches!(event, SessionEvent::Bye { figures, .. } if figures.all.sent == 100));
    world.pass(SECOND);
    assert_eq!((received(&world, 1).len(), count(&world, 0, is_receipt)), (100, 100));
}

#[test]
fn unconfirmed_messages_are_reported_before_the_end_which_comes_in_time() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.type_line(0, "!p bob one");
    world.wait(0, is_receipt);
    world.nodes[1].asleep = true;
    let line = world.type_line(0, "!p bob two");
    world.nodes[0].session.finish(world.now);
    let start = world.now;
    world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
    assert!(world.now.since(start) < 5 * SECOND);
    let reported = |event: &&SessionEvent| matches!(event, SessionEvent::Error { re, code: ErrorCode::Abandoned, id: Some(_), .. } if *re == Some(line));
    assert_eq!(world.nodes[0].events.iter().filter(reported).count(), 1);
}

#[test]
fn private_messages_without_a_known_receiver_are_answered_before_the_end() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    let lines = ["bob", "bob", "cid"].map(|name| world.type_line(ann, &format!("!p {name} hello")));
    world.nodes[ann].session.finish(world.now);
    world.wait(ann, |event| matches!(event, SessionEvent::Bye { .. }));
    for line in lines {
        let answer = world.wait(ann, |event| answered(event) == Some(line));
        assert_eq!(code(&answer), Some(ErrorCode::TrackerUnavailable));
    }
}

#[test]
fn a_node_that_quits_shows_all_messages_that_it_has_confirmed() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for round in 1..=50 {
        world.type_line(0, &format!("!p bob {round}"));
        if round == 25 {
            world.nodes[1].session.quit(world.now);
        }
        world.pass(SECOND / 2000);
    }
    world.pass(20 * SECOND);
    let confirmed = count(&world, 0, is_receipt);
    let refused = count(&world, 0, |event| code(event) == Some(ErrorCode::NotHere));
    assert_eq!(confirmed + refused, 50);
    let there = received(&world, 1);
    assert!(there.len() >= confirmed, "{confirmed} were confirmed, {} shown", there.len());
    assert!(there.iter().enumerate().all(|(at, text)| *text == format!("ann: {}", at + 1)));
}

#[test]
fn the_largest_message_arrives_and_a_larger_one_is_refused() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    let to = "bob".parse().unwrap();
    let text = |length| Command::Private { to, text: Bytes::from(vec![b'x'; length]) };
    world.submit(0, text(65_536));
    world.wait(0, is_receipt);
    assert_eq!(received(&world, 1)[0].len(), "ann: ".len() + 65_536);
    let line = world.submit(0, text(65_537));
    let answer = world.wait(0, |event| answered(event) == Some(line));
    assert_eq!(code(&answer), Some(ErrorCode::TooLong));
}
