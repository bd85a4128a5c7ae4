//! Tests of how long a client waits for a silent tracker.

use crate::limits::TrackerLimits;

use super::*;
use crate::client::timeouts::FAIL_OVER_AFTER;

/// Creates a client that is signed in at the first of these trackers.
fn world_with(trackers: u8) -> ClientWorld {
    let mut world = ClientWorld::default();
    (1..=trackers).for_each(|n| world.start(n));
    world.add("ann", &(1..=trackers).map(tracker).collect::<Vec<_>>());
    world
}

/// Asks a silent tracker, and returns the time until the client gives up. The next tracker must answer.
fn time_to_give_up(world: &mut ClientWorld) -> Duration {
    let asked_at = world.now;
    world.mute = true;
    world.clients[0].ask(asked_at, TrackerQuestion::Groups);
    while world.clients[0].tracker().is_some() {
        world.pass(Duration::from_millis(10));
    }
    let waited = world.now.since(asked_at);
    world.mute = false;
    world.pass(2 * BACK_OFF_MIN);
    assert!(matches!(world.events(0).last(), Some(TrackerClientEvent::Answer { result: Ok(_), .. })));
    waited
}

#[test]
fn a_client_waits_less_if_it_has_another_tracker() {
    assert_eq!(time_to_give_up(&mut world_with(1)), OVERDUE_AFTER);
    assert_eq!(time_to_give_up(&mut world_with(2)), FAIL_OVER_AFTER);
}

#[test]
fn a_client_on_a_slow_line_does_not_keep_moving() {
    let mut world = world_with(2);
    time_to_give_up(&mut world);
    assert_eq!(time_to_give_up(&mut world), OVERDUE_AFTER);
    world.pass(MINUTE);
    assert_eq!(time_to_give_up(&mut world), FAIL_OVER_AFTER, "after many quick answers");
}

#[test]
fn a_client_leaves_a_tracker_that_has_no_room_for_it() {
    let mut world = world_with(2);
    let limits = TrackerLimits { user_names: 0, ..Default::default() };
    let full = Server::new(server::ServerConfig { limits, ..Default::default() }, StreamProtection::Plain);
    world.trackers.insert(tracker(2), full);
    world.stop(1);
    world.pass(2 * BACK_OFF_MIN);
    world.start(1);
    world.pass(MINUTE);
    assert_eq!(world.clients[0].tracker(), Some(tracker(1)));
}

#[test]
fn a_client_leaves_a_tracker_that_answers_a_sign_in_without_a_welcome() {
    let mut world = ClientWorld { mute: true, ..ClientWorld::default() };
    (1..=2).for_each(|n| world.start(n));
    world.add("ann", &[tracker(1), tracker(2)]);
    let client = &mut world.clients[0];
    client.handle_answer(world.now, client.next_request, Ok(TrackerAnswer::Done));
    world.mute = false;
    world.pass(OVERDUE_AFTER);
    assert_eq!(world.clients[0].tracker(), Some(tracker(2)));
}
