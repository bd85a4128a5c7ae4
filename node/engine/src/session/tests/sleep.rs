//! Tests of a node that did not run for a while: it reports the pause first, and the end of the recovery later.

use decury::endpoint::Cause;
use decury_model::{Notice, SessionEvent};

use super::world::SessionWorld;
use super::{SECOND, is_notice};

/// Stops a node for a while and continues it.
fn stop(world: &mut SessionWorld, node: usize, time: std::time::Duration) {
    world.nodes[node].events.clear();
    world.nodes[node].asleep = true;
    world.pass(time);
    world.nodes[node].asleep = false;
}

/// Returns the position of the first matching event.
fn place(world: &SessionWorld, node: usize, is_it: impl Fn(&SessionEvent) -> bool) -> usize {
    world.nodes[node].events.iter().position(is_it).unwrap()
}

#[test]
fn the_consequences_of_a_pause_lie_between_two_notices() {
    // In idle mode, the others would not notice a pause of this length.
    let mut world = SessionWorld::deserted();
    world.rests = false;
    let mut world = world.settled_by(&["ann", "bob", "cid"]);
    for node in 0..3 {
        world.join(node, "!j lobby");
    }
    world.pass(SECOND);
    stop(&mut world, 2, 10 * SECOND);
    world.wait(2, |event| is_notice(event, "settled"));
    let SessionEvent::Notice { notice: Notice::Away { slept }, .. } = world.nodes[2].events[0] else {
        panic!("{:#?}", world.nodes[2].events)
    };
    // The pause counts from the node's next deadline.
    assert!((9..=10).contains(&slept.as_secs()), "{slept:?}");
    let merged = place(
        &world,
        2,
        |event| matches!(event, SessionEvent::View { cause: Cause::Merge, view, .. } if view.members.len() == 3),
    );
    let settled = place(&world, 2, |event| is_notice(event, "settled"));
    assert!(merged < settled);
    world.pass(60 * SECOND);
    let contradicts = |event: &SessionEvent| {
        matches!(event, SessionEvent::View { .. }) || is_notice(event, "peer_suspected")
    };
    assert!(!world.nodes[2].events[settled..].iter().any(contradicts), "{:#?}", world.nodes[2].events);
    let reported =
        |node: usize| world.nodes[node].events.iter().filter(|event| is_notice(event, "away")).count();
    assert_eq!([0, 1, 2].map(reported), [0, 0, 1]);
}

#[test]
fn a_pause_settles_although_all_others_are_gone() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.kill(0);
    world.stop_tracker();
    stop(&mut world, 1, 10 * SECOND);
    let woken = world.now;
    world.wait(1, |event| is_notice(event, "settled"));
    assert!(world.now.since(woken) <= 10 * SECOND);
}

#[test]
fn a_short_pause_is_not_reported() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    stop(&mut world, 1, SECOND);
    world.pass(10 * SECOND);
    assert!(!world.nodes[1].events.iter().any(|event| is_notice(event, "away")));
}

#[test]
fn a_slow_start_is_no_pause() {
    let mut world = SessionWorld::with(&[]);
    let ann = world.add("ann", true);
    stop(&mut world, ann, 4 * SECOND);
    world.pass(5 * SECOND);
    assert!(!world.nodes[ann].events.iter().any(|event| is_notice(event, "away")));
}
