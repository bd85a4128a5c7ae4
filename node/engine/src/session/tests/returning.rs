//! Tests of what a user gets of a group's history after being away.

use decury_model::SessionEvent;

use super::world::SessionWorld;
use super::{SECOND, is_notice};
use crate::session::context::GroupState;

fn is_ready(event: &SessionEvent) -> bool {
    matches!(event, SessionEvent::Ready { .. })
}

fn say(world: &mut SessionWorld, node: usize, numbers: std::ops::RangeInclusive<usize>) {
    for number in numbers {
        world.type_line(node, &number.to_string());
        if number % 50 == 0 {
            world.pass(SECOND);
        }
    }
    world.pass(SECOND);
}

fn numbers(numbers: std::ops::RangeInclusive<usize>) -> Vec<String> {
    numbers.map(|number| number.to_string()).collect()
}

#[test]
fn a_restarted_node_gets_everything_that_it_missed() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    say(&mut world, 0, 1..=5);
    world.kill(1);
    say(&mut world, 0, 6..=300);
    let bob = world.restart(1);
    world.wait(bob, is_ready);
    world.pass(3 * SECOND);
    assert_eq!(world.nodes[bob].texts(), numbers(6..=300));
    assert!(!world.nodes[bob].events.iter().any(|event| is_notice(event, "history_gap")));
}

#[test]
fn a_member_whose_return_runs_out_of_time_still_gets_in_later() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    super::quit(&mut world, 1);
    world.nodes[0].asleep = true;
    let bob = world.restart(1);
    world.wait(bob, is_ready);
    world.pass(SECOND);
    let state = world.nodes[bob].session.core.groups.0.get_mut(&super::world::group("lobby"));
    let Some(GroupState::Joining { until, .. }) = state else { panic!("{state:?}") };
    *until = world.now;
    world.pass(SECOND);
    world.nodes[0].asleep = false;
    world.wait(bob, |event| matches!(event, SessionEvent::View { view, .. } if view.members.len() == 2));
    assert!(world.nodes[bob].events.iter().all(|event| super::code(event).is_none()));
}

#[test]
fn messages_from_long_before_the_first_join_do_not_come_after_a_restart() {
    let mut world = SessionWorld::with(&["ann", "bob", "cleo"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.pass(SECOND);
    world.type_line(1, "an early word of bob's");
    world.pass(SECOND);
    say(&mut world, 0, 1..=150);
    world.join(2, "!j lobby");
    world.pass(3 * SECOND);
    assert_eq!(world.nodes[2].texts(), numbers(51..=150));
    world.kill(2);
    say(&mut world, 0, 151..=160);
    let cleo = world.restart(2);
    world.wait(cleo, is_ready);
    world.pass(3 * SECOND);
    assert_eq!(world.nodes[cleo].texts(), numbers(151..=160));
    assert!(!world.nodes[cleo].events.iter().any(|event| is_notice(event, "history_gap")));
}
