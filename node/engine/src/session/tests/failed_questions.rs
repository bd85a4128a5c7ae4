//! Tests of questions to the tracker that fail or are given up while the node stays signed in.

use decury::base::id::{Incarnation, MemberId, MessageId};
use decury::base::time::Instant;
use decury_model::in_private;
use decury_model::{Command, ErrorCode, InputLine, SessionEvent};
use decury_tracker::client::{Reply, TrackerQuestion};
use decury_tracker::protocol::mail::LetterPart;

use super::account::with_accounts;
use super::world::{SessionWorld, group};
use super::{SECOND, code, is_stored, quit};
use crate::session::Session;
use crate::session::context::Answer;

/// Asks so many questions that the next ones fail at once.
fn fill_queue(session: &mut Session, now: Instant) {
    for _ in 0..1_000 {
        session.core.tracker.ask(now, TrackerQuestion::Groups);
    }
}

#[test]
fn the_mailbox_is_read_again() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    world.type_line(0, "!p bob one");
    world.wait(0, is_stored);
    quit(&mut world, 0);
    let bob = world.restart(1);
    fill_queue(&mut world.nodes[bob].session, world.now);
    world.wait(bob, |event| matches!(event, in_private!()));
}

#[test]
fn a_join_is_asked_again() {
    let mut world = SessionWorld::with(&[]);
    let ann = world.add("ann", false);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    fill_queue(&mut world.nodes[ann].session, world.now);
    world.join(ann, "!j lobby");
}

#[test]
fn a_piped_join_fails_in_time_although_it_replaces_one_that_waits() {
    let mut world = SessionWorld::with(&["ann"]);
    world.stop_tracker();
    let command = Command::Join { group: group("lobby"), order: None };
    world.nodes[0].session.submit(world.now, InputLine { re: None, command });
    world.pass(20 * SECOND);
    assert_eq!(code(&world.answer(0, "!j lobby")), Some(ErrorCode::TrackerUnavailable));
}

#[test]
fn a_member_that_leaves_frees_its_place() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j lobby");
    fill_queue(&mut world.nodes[0].session, world.now);
    world.type_line(0, "!e lobby");
    world.pass(5 * SECOND);
    assert!(!world.tracks(group("lobby")));
}

#[test]
fn the_answer_to_another_letter_does_not_store_a_message() {
    let mut world = with_accounts(&["ann", "bob"]);
    quit(&mut world, 1);
    let (to, key) = ("bob".parse().unwrap(), world.nodes[1].session.core.me);
    world.type_line(0, "!p bob one");
    let Session { private, outbox, core, .. } = &mut world.nodes[0].session;
    private.write_letters(core, outbox, to, key);
    let id = MessageId { sender: MemberId { incarnation: Incarnation(9), join: 0 }, count: 1 };
    let part = Box::new(LetterPart { id, part: 0, parts: 1, sealed: Default::default() });
    let question = TrackerQuestion::Post { to, part };
    outbox.handle_answer(core, Answer { number: u32::MAX, question, result: Ok(Reply::Done) });
    world.stop_tracker();
    world.pass(SECOND);
    assert!(!world.nodes[0].events.iter().any(is_stored));
}
