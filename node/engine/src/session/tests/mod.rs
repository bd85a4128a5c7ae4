#![allow(clippy::disallowed_methods, reason = "tests predict handles")]

mod absences;
mod account;
mod albums;
mod attention;
mod closed_tracker;
mod combined;
mod crowd;
mod crowds;
mod devices;
mod erasing;
mod failed_questions;
mod faults;
mod figures;
mod files;
mod foreign_traffic;
mod full_group;
mod groups;
mod guards;
mod invitation;
mod journal;
mod keep;
mod keeping;
mod known_users;
mod lasting_files;
mod lines;
mod mailbox;
mod member_lines;
mod names;
mod namesakes;
mod nearby;
mod network;
mod new_key;
mod newcomers;
mod obstacles;
mod peers;
mod people;
mod pins;
mod private;
mod program;
mod programs;
mod reachability;
mod recalling;
mod returning;
mod routes;
mod saved_lines;
mod screen_names;
mod searches;
mod second_thoughts;
mod secrecy;
mod secret;
mod shown;
mod shutdown;
mod sleep;
mod stale_computers;
mod stories;
mod succession;
mod sync_limits;
mod timeline;
mod tracker_trouble;
mod true_screens;
mod turns;
mod two_of_a_name;
mod who_is_who;
mod world;

use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::in_group;
use decury_model::{Command, ErrorCode, InputLine, Notice, SessionEvent};
use decury_tracker::client::TrackerQuestion;

use super::context::Label;
use super::mail::outbox::seal;
use world::{SessionWorld, tracker_address};

const SECOND: Duration = Duration::from_secs(1);

/// Returns the code of an error event.
fn code(event: &SessionEvent) -> Option<ErrorCode> {
    match event {
        SessionEvent::Error { code, .. } | SessionEvent::Refused { code, .. } => Some(*code),
        _ => None,
    }
}

/// Returns the number of the line that an event answers.
fn answered(event: &SessionEvent) -> Option<u64> {
    *event.clone().re_mut()?
}

fn quit(world: &mut SessionWorld, node: usize) {
    world.submit(node, Command::Quit);
    world.wait(node, |event| matches!(event, SessionEvent::Bye { .. }));
}

fn is_stored(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Stored { .. })
}

/// Whether screens ask who a second key under a known name is.
fn is_question_about_key(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Notice { notice: decury_model::Notice::KeyChanged { .. }, .. })
}

/// Whether an event is a notice of this kind.
fn is_notice(event: &SessionEvent, kind: &str) -> bool {
    matches!(event, SessionEvent::Notice { notice, .. } if notice.kind() == kind)
}

/// Gives the tracker the first parts of a letter to the second node's user, past the outbox of the sender.
fn post_parts(
    world: &mut SessionWorld,
    from: usize,
    id: MessageId,
    [envelope, payload]: [&[u8]; 2],
    parts: usize,
) {
    let (to, key) = (world.nodes[1].session.core.config.name, world.nodes[1].session.core.me);
    let core = &mut world.nodes[from].session.core;
    let letter =
        seal(core, Label { is_note: false, parcel: None, to, key, group: None, id }, envelope, payload)
            .unwrap();
    for part in letter.into_iter().take(parts) {
        core.tracker.ask(world.now, TrackerQuestion::Post { to, part: Box::new(part) });
    }
}

#[test]
fn a_session_is_ready_when_it_has_signed_in() {
    let world = SessionWorld::with(&["ann"]);
    let [SessionEvent::Ready { user, tracker, .. }] = &world.nodes[0].events[..] else { panic!() };
    assert_eq!((user.as_str(), *tracker), ("ann", Some(tracker_address())));
    assert!(world.nodes[0].session.wants_input());
}

#[test]
fn without_a_tracker_a_session_is_ready_after_two_seconds_and_goes_on_when_one_comes() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", true);
    world.pass(2 * SECOND - Duration::from_millis(1));
    assert!(world.nodes[ann].events.is_empty() && !world.nodes[ann].session.wants_input());
    world.pass(Duration::from_millis(1));
    assert!(matches!(
        world.nodes[ann].events[..],
        [
            SessionEvent::Ready { tracker: None, .. },
            SessionEvent::Notice { notice: Notice::NoTracker { .. }, .. }
        ]
    ));
    world.start_tracker();
    let back = Notice::TrackerBack { tracker: tracker_address(), first: true };
    world.wait(ann, |event| *event == SessionEvent::Notice { re: None, notice: back.clone() });
}

#[test]
fn a_name_that_is_taken_ends_the_session() {
    let mut world = SessionWorld::with(&["ann"]);
    let other = world.add("ann", true);
    world.pass(SECOND);
    let [refused @ SessionEvent::Refused { .. }, SessionEvent::Bye { .. }] = &world.nodes[other].events[..]
    else {
        panic!()
    };
    assert_eq!(code(refused), Some(ErrorCode::NameTaken));
    for advice in ["lost", "identity import", "tracker forget ann", "--name"] {
        assert!(format!("{refused:?}").contains(advice), "{advice}");
    }
    assert!(matches!(world.nodes[other].session.ended(), Some(super::Ending::Refused(_))));
}

#[test]
fn a_line_typed_while_the_tracker_restarts_is_not_lost() {
    let mut world = SessionWorld::with(&["ann"]);
    world.stop_tracker();
    world.wait(0, |event| is_notice(event, "tracker_lost"));
    let join = world.type_line(0, "!j lobby");
    let text = world.type_line(0, "hello");
    assert!(!world.nodes[0].session.wants_input());
    world.pass(2 * SECOND);
    world.start_tracker();
    world.wait(0, |event| matches!(event, SessionEvent::Joined { re, .. } if *re == Some(join)));
    world.wait(0, |event| matches!(event, SessionEvent::Sent { re, .. } if *re == Some(text)));
    assert_eq!(world.nodes[0].texts(), ["hello"]);
}

#[test]
fn events_from_before_the_session_is_ready_follow_it() {
    let mut world = SessionWorld::deserted();
    let trackers = std::mem::take(&mut world.trackers);
    let bob = world.add("bob", true);
    world.wait(bob, |event| matches!(event, SessionEvent::Ready { .. }));
    (world.trackers, world.peers) = (trackers, vec![world::address(bob)]);
    let ann = world.add("ann", true);
    let from = "192.0.2.9:5353".parse().unwrap();
    world.nodes[ann].session.handle_announcement(world.now, from, b"who is there?");
    world.pass(SECOND);
    assert_eq!(world.nodes[ann].events, []);
    for kind in ["stranger", "peer_met"] {
        world.wait(ann, |event| is_notice(event, kind));
    }
    assert!(matches!(world.nodes[ann].events[0], SessionEvent::Ready { .. }));
}

#[test]
fn commands_that_need_a_tracker_fail_in_time_without_one() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    let start = world.now;
    world.type_line(ann, "!g");
    let failed = world.answer(ann, "!j lobby");
    assert_eq!(code(&failed), Some(ErrorCode::TrackerUnavailable));
    assert!(world.now.since(start) < 10 * SECOND);
    assert_eq!(code(&world.answer(ann, "hello")), Some(ErrorCode::NoCurrentGroup));
    assert_eq!(code(&world.answer(ann, "!w lobby")), Some(ErrorCode::NotAMember));
    let listing = world.wait(ann, |event| answered(event) == Some(1));
    assert_eq!(code(&listing), Some(ErrorCode::TrackerUnavailable));
}

#[test]
fn a_group_to_join_at_the_start_is_joined_when_a_tracker_comes_however_late() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    let join = Command::Join { group: world::group("lobby"), order: None };
    world.nodes[ann].session.submit(world.now, InputLine { re: None, command: join });
    let text = world.type_line(ann, "first words");
    world.pass(60 * SECOND);
    assert!(!world.nodes[ann].events.iter().any(|event| code(event).is_some()));
    world.start_tracker();
    world.wait(ann, |event| matches!(event, SessionEvent::Joined { re: None, .. }));
    world.wait(ann, |event| matches!(event, SessionEvent::Sent { re, .. } if *re == Some(text)));
}

#[test]
fn lines_typed_before_a_tracker_answers_get_a_notice_and_are_sent_later() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", false);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    let join = Command::Join { group: world::group("lobby"), order: None };
    world.nodes[ann].session.submit(world.now, InputLine { re: None, command: join });
    for pause in [Duration::ZERO, 60 * SECOND] {
        world.pass(pause);
        for text in ["one", "two"] {
            world.nodes[ann].events.clear();
            world.type_line(ann, text);
            let now = world.now;
            let reported = world.wait(ann, |event| is_notice(event, "tracker_awaited"));
            assert_eq!(world.now, now);
            let SessionEvent::Notice { notice, .. } = reported else { panic!() };
            assert!(notice.to_string().starts_with("not in #lobby yet: waiting for a tracker"), "{notice}");
        }
    }
    world.start_tracker();
    world.wait(ann, |event| matches!(event, SessionEvent::Joined { re: None, current: true, .. }));
    world.pass(SECOND);
    assert_eq!(world.nodes[ann].texts(), ["one", "two", "one", "two"]);
    assert!(!world.nodes[ann].events.iter().any(|event| code(event).is_some()));
}

#[test]
fn waiting_lines_are_executed_when_a_tracker_answers() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", false);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    let join = world.type_line(ann, "!j lobby");
    world.type_line(ann, "hello");
    world.pass(60 * SECOND);
    assert!(!world.nodes[ann].events.iter().any(|event| code(event).is_some()));
    assert!(matches!(world.answer(ann, "!e lobby"), SessionEvent::Left { .. }));
    world.wait(ann, |event| code(event) == Some(ErrorCode::NotAMember));
    world.type_line(ann, "!j lobby");
    world.type_line(ann, "hello again");
    world.pass(60 * SECOND);
    world.start_tracker();
    world.wait(ann, |event| matches!(event, SessionEvent::Joined { re, .. } if *re > Some(join)));
    world.pass(SECOND);
    assert_eq!(world.nodes[ann].texts(), ["hello again"]);
}

#[test]
fn commands_that_need_a_tracker_report_at_once_that_they_wait() {
    for (line, text) in [
        ("!g", "waiting for a tracker to list the groups"),
        ("!j lobby", "waiting for a tracker to join #lobby"),
    ] {
        let mut world = SessionWorld::deserted();
        let ann = world.add("ann", true);
        world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
        let (now, typed) = (world.now, world.type_line(ann, line));
        let SessionEvent::Notice { re: None, notice } =
            world.wait(ann, |event| is_notice(event, "tracker_awaited"))
        else {
            panic!("only the answer has the line's number")
        };
        assert_eq!((world.now, notice.to_string().as_str()), (now, text));
        world.start_tracker();
        let answer = world.wait(ann, |event| answered(event) == Some(typed));
        assert_eq!(code(&answer), None);
    }
}

#[test]
fn talk_goes_on_while_the_tracker_is_away_and_it_learns_the_groups_again() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby fifo");
    world.join(1, "!j lobby");
    world.stop_tracker();
    world.type_line(0, "still here");
    world.wait(1, |event| matches!(event, in_group!()));
    world.start_tracker();
    for node in [0, 1] {
        world.wait(node, |event| is_notice(event, "tracker_back"));
    }
    let SessionEvent::Groups { groups, .. } = world.answer(0, "!g") else { panic!() };
    assert_eq!((groups.len(), groups[0].name.as_str(), groups[0].members), (1, "lobby", 2));
}
