//! Tests of messages and receipts that are on the disk when the program ends, and not on the screen.

use decury::base::id::MessageId;
use decury::endpoint::StoredMessage;
use decury_model::SessionEvent;
use decury_model::records::journal_record::UNSHOWN_MAX;
use decury_model::session::sample::accepted;
use decury_model::{Arrival, Chat, Origin};
use decury_model::{in_group, in_private};

use super::world::{SessionWorld, group};
use super::{SECOND, is_notice};

/// Returns the messages that a node has reported, with whether an earlier run may have shown them.
fn messages(world: &SessionWorld, node: usize) -> Vec<(String, bool)> {
    let message = |event: &SessionEvent| match event {
        in_private!({ text, .. }, again) | in_group!({ text, .. }, again) => {
            Some((text.safe().into_owned(), *again))
        }
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(message).collect()
}

fn is_receipt(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Receipt { .. })
}

fn start_again(world: &mut SessionWorld, node: usize) -> usize {
    world.kill(node);
    let new = world.restart(node);
    world.wait(new, |event| matches!(event, SessionEvent::Ready { .. }));
    new
}

/// Joins ann and bob to a group. Bob's output stalls from now on.
fn with_a_stalled_reader() -> SessionWorld {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.type_line(0, "!p bob seen");
    world.type_line(0, "seen as well");
    world.pass(SECOND);
    world.nodes[1].is_read = false;
    world
}

#[test]
fn messages_that_a_killed_node_did_not_show_come_first_in_its_next_run() {
    let mut world = with_a_stalled_reader();
    world.type_line(0, "!p bob psst");
    world.type_line(0, "hello");
    world.wait(0, is_receipt);
    world.pass(SECOND);
    let bob = start_again(&mut world, 1);
    world.pass(SECOND);
    assert_eq!(messages(&world, bob), [("hello".to_owned(), true), ("psst".to_owned(), true)]);
    let events = &world.nodes[bob].events;
    let [
        SessionEvent::Ready { .. },
        SessionEvent::Message(Arrival { chat: Chat::Group(lobby), origin: Origin::CaughtUp, .. }),
        ..,
    ] = events[..]
    else {
        panic!("{events:?}")
    };
    assert_eq!(lobby, group("lobby"));
    let again = start_again(&mut world, bob);
    world.pass(SECOND);
    assert_eq!(messages(&world, again), []);
}

#[test]
fn a_receipt_that_a_killed_node_did_not_show_comes_again() {
    let mut world = with_a_stalled_reader();
    world.type_line(1, "!p ann psst");
    world.wait(1, is_receipt);
    world.pass(SECOND);
    let bob = start_again(&mut world, 1);
    world.wait(bob, is_receipt);
    world.pass(SECOND);
    assert_eq!(messages(&world, 0).iter().filter(|(text, _)| text == "psst").count(), 1);
    let again = start_again(&mut world, bob);
    world.pass(10 * SECOND);
    assert!(!world.nodes[again].events.iter().any(|event| is_receipt(event) || is_notice(event, "outbox")));
}

#[test]
fn a_clean_end_leaves_nothing_unshown_however_short_before_it_came() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    for number in 0..20 {
        world.type_line(0, &format!("{number}"));
        world.type_line(0, &format!("!p bob {number}"));
    }
    world.wait(1, |event| matches!(event, in_private!({ text, .. }) if text.safe() == "9"));
    world.nodes[1].session.quit(world.now);
    world.wait(1, |event| matches!(event, SessionEvent::Bye { .. }));
    world.pass(SECOND / 1000);
    assert_eq!(world.nodes[1].restored().unshown, []);
}

/// The reader stalls, so deliveries wait in the endpoint until the end.
#[test]
fn messages_without_room_in_the_output_are_shown_by_the_next_run() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j lobby");
    world.nodes[0].takes_events = false;
    world.type_line(0, "hello");
    world.nodes[0].session.quit(world.now);
    world.pass(5 * SECOND);
    assert!(world.nodes[0].session.ended().is_some());
    let ann = start_again(&mut world, 0);
    assert_eq!(messages(&world, ann), [("hello".to_owned(), true)]);
}

#[test]
fn messages_beyond_the_limit_of_a_repetition_are_reported_as_a_gap() {
    let mut world = with_a_stalled_reader();
    let in_group!({ from, id, .. }) = world.wait(1, |event| matches!(event, in_group!())) else { panic!() };
    for count in 2..=2 + UNSHOWN_MAX as u64 {
        let message = StoredMessage::direct(MessageId { count, ..id }, from, Default::default());
        world.nodes[1].store.plant(accepted(
            Chat::Group(group("lobby")),
            Origin::CaughtUp,
            message,
            Default::default(),
        ));
    }
    let bob = start_again(&mut world, 1);
    world.wait(bob, |event| is_notice(event, "history_gap"));
    assert_eq!(messages(&world, bob).len(), UNSHOWN_MAX);
}
