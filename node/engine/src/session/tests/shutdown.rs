//! Tests ending a session: all commands are answered, all peers know, and it takes less than five seconds.

use decury::endpoint::Cause;
use decury_model::{Chat, Command, ErrorCode, InputLine, SessionEvent};

use super::world::{SessionWorld, group};
use super::{SECOND, code};
use crate::session::Ending;

fn is_bye(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Bye { .. })
}

/// Waits for the end of a session, and checks it.
fn assert_ends_well(world: &mut SessionWorld, node: usize) {
    let start = world.now;
    world.wait(node, is_bye);
    assert!(world.now.since(start) < 5 * SECOND);
    world.pass(SECOND);
    assert!(world.nodes[node].events.last().is_some_and(is_bye));
    assert_eq!(world.nodes[node].session.ended(), Some(&Ending::Asked));
    assert!(!world.nodes[node].session.wants_input());
}

#[test]
fn a_slow_reader_has_what_is_left_of_the_five_seconds() {
    let mut world = SessionWorld::with(&["ann"]);
    let start = world.now;
    world.nodes[0].session.quit(start);
    world.wait(0, is_bye);
    assert_eq!(world.nodes[0].session.show_until(), Some(start + 9 * SECOND / 2));
}

#[test]
fn quitting_leaves_all_groups_and_signs_out() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for group in ["a", "b"] {
        world.join(0, &format!("!j {group}"));
        world.join(1, &format!("!j {group}"));
    }
    world.type_line(0, "bye");
    world.submit(0, Command::Quit);
    assert_ends_well(&mut world, 0);
    let left =
        world.nodes[0].events.iter().filter(|event| matches!(event, SessionEvent::Left { .. })).count();
    assert_eq!(left, 2);
    world.pass(SECOND);
    assert_eq!(world.nodes[1].texts(), ["bye"]);
    world.wait(1, |event| matches!(event, SessionEvent::View { cause: Cause::Leave, .. }));
    let again = world.add("ann", true);
    world.wait(again, |event| matches!(event, SessionEvent::Ready { .. }));
}

#[test]
fn quitting_ends_in_time_when_no_other_node_answers() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.kill(1);
    world.stop_tracker();
    world.type_line(0, "anybody?");
    world.nodes[0].session.quit(world.now);
    assert_ends_well(&mut world, 0);
}

#[test]
fn earlier_commands_are_done_before_the_end() {
    let mut world = SessionWorld::with(&["ann"]);
    world.type_line(0, "!g");
    world.type_line(0, "!j lobby");
    world.nodes[0].session.finish(world.now);
    assert_ends_well(&mut world, 0);
    let events = &world.nodes[0].events;
    assert!(events.iter().any(|event| matches!(event, SessionEvent::Groups { .. })));
    assert!(events.iter().any(|event| matches!(event, SessionEvent::Joined { .. })));
}

#[test]
fn commands_that_cannot_be_done_before_the_end_are_answered_too() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    world.type_line(ann, "!g");
    world.type_line(ann, "!j lobby");
    world.type_line(ann, "hello");
    world.nodes[ann].session.finish(world.now);
    assert_ends_well(&mut world, ann);
    let codes: Vec<_> = world.nodes[ann].events.iter().filter_map(code).collect();
    let (tracker, abandoned) = (ErrorCode::TrackerUnavailable, ErrorCode::Abandoned);
    assert_eq!(codes, [abandoned, tracker, tracker]);
}

/// Types lines while no tracker answers, and ends the input. Returns the number of dropped messages.
fn dropped_without_tracker(is_script: bool, lines: &[&str]) -> u64 {
    let mut world = SessionWorld::deserted();
    world.has_accounts = true;
    let ann = world.add("ann", is_script);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    world.nodes[ann].session.stop_waiting();
    for line in lines {
        world.type_line(ann, line);
        world.pass(SECOND / 100);
    }
    world.nodes[ann].session.finish(world.now);
    assert_ends_well(&mut world, ann);
    world.nodes[ann].session.dropped_messages()
}

#[test]
fn only_messages_that_are_neither_sent_nor_kept_count_as_dropped() {
    let messages = ["!j lobby", "the disk is full", "!p bob the disk is full"];
    assert_eq!(dropped_without_tracker(true, &messages), 2);
    assert_eq!(dropped_without_tracker(false, &messages), 0, "a person's messages are kept");
    assert_eq!(dropped_without_tracker(true, &["!g", "!frobnicate", "!j lobby", "!lm"]), 0);
}

#[test]
fn messages_that_find_no_room_to_wait_count_as_dropped() {
    let lines = [&["!j lobby"][..], &["hello"; 70]].concat();
    assert_eq!(dropped_without_tracker(false, &lines), 6);
}

#[test]
fn a_file_that_the_end_keeps_from_being_offered_counts_as_dropped() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j lobby");
    let chats = vec![Chat::Group(group("lobby"))];
    let command =
        Command::SendFile { chats, path: "report".into(), note: Default::default(), is_original: false };
    world.prepare_to_send(0);
    // The disk gets no turn in between.
    world.nodes[0].session.submit(world.now, InputLine { re: Some(9), command });
    world.nodes[0].session.quit(world.now);
    assert_ends_well(&mut world, 0);
    assert_eq!(world.nodes[0].session.dropped_messages(), 1);
}

#[test]
fn an_unconfirmed_private_message_is_dropped_unless_a_later_run_can_send_it() {
    for has_accounts in [true, false] {
        let mut world = SessionWorld::deserted();
        world.has_accounts = has_accounts;
        world.start_tracker();
        for name in ["ann", "bob"] {
            let node = world.add(name, true);
            world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
            world.join(node, "!j lobby");
        }
        world.stop_tracker();
        world.kill(1);
        world.type_line(0, "!p bob the disk is full");
        world.nodes[0].session.finish(world.now);
        assert_ends_well(&mut world, 0);
        assert_eq!(world.nodes[0].session.dropped_messages(), u64::from(!has_accounts));
    }
}

#[test]
fn a_session_can_be_ended_while_it_is_starting() {
    let mut world = SessionWorld::deserted();
    let ann = world.add("ann", true);
    world.nodes[ann].session.quit(world.now);
    assert_ends_well(&mut world, ann);
}
