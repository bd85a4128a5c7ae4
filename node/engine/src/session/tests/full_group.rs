//! Tests of members who find all ten places of their group taken.

use super::devices::second;
use super::people::{start, stop};
use super::stories::stored;
use super::timeline::open;
use super::world::{SessionWorld, address, group};
use super::*;

/// How the members find each other, and whether their group needs an invitation.
#[derive(Clone, Copy, Debug)]
struct Setting {
    has_tracker: bool,
    is_secret: bool,
}

const OPEN_AT_TRACKER: Setting = Setting { has_tracker: true, is_secret: false };
const SECRET_AT_TRACKER: Setting = Setting { has_tracker: true, is_secret: true };
const SECRET_AMONG_PEERS: Setting = Setting { has_tracker: false, is_secret: true };

fn add_member(world: &mut SessionWorld) -> usize {
    let invitation = super::invitation::invite(world, 0);
    let node = start(world, &format!("n{}", world.nodes.len()), None);
    world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    assert!(matches!(super::invitation::accept(world, node, &invitation), SessionEvent::Joined { .. }));
    world.pass(SECOND);
    node
}

/// Returns a world in which the first ten nodes are in #camp.
fn ten(Setting { has_tracker, is_secret }: Setting) -> SessionWorld {
    let mut world = SessionWorld::deserted();
    (world.is_sealed, world.has_accounts, world.rests) = (true, true, true);
    match has_tracker {
        true => world.start_tracker(),
        false => world.trackers.clear(),
    }
    start(&mut world, "n0", None);
    world.wait(0, |event| matches!(event, SessionEvent::Ready { .. }));
    world.join(0, if is_secret { "!j camp --secret" } else { "!j camp" });
    for _ in 1..10 {
        add_member(&mut world);
    }
    if !has_tracker {
        world.peers = vec![address(0)];
    }
    world
}

/// Lets a newcomer take the place of a member, who then returns.
fn displaced(world: &mut SessionWorld) -> usize {
    stop(world, 9);
    add_member(world);
    let node = world.restart(9);
    world.wait(node, |event| is_notice(event, "merge_refused"));
    node
}

fn connected(world: &SessionWorld, node: usize) -> usize {
    world.nodes[node].session.endpoint().view(group("camp")).unwrap().members.len()
}

fn times_told(world: &SessionWorld, node: usize) -> usize {
    world.nodes[node].events.iter().filter(|event| is_notice(event, "merge_refused")).count()
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_member_waits_for_room_also_after_a_restart_and_gets_in() {
    for setting in [OPEN_AT_TRACKER, SECRET_AMONG_PEERS] {
        let mut world = ten(setting);
        let first_run = displaced(&mut world);
        world.answer(first_run, "let me in");
        stop(&mut world, first_run);
        let late = world.restart(first_run);
        world.answer(0, "where is n9?");
        world.pass(60 * SECOND);
        assert_eq!((connected(&world, late), times_told(&world, late)), (1, 1), "{setting:?}");
        assert!(!world.nodes[late].events.iter().any(|event| code(event).is_some()), "{setting:?}");

        stop(&mut world, 5);
        world.pass(20 * SECOND);
        assert_eq!((connected(&world, late), times_told(&world, late)), (10, 1), "{setting:?}");
        assert_eq!(open(&mut world, late, "#camp").notices, [], "{setting:?}");
        for node in [0, late] {
            let mut texts = stored(&mut world, node, "#camp");
            texts.sort();
            assert_eq!(texts, ["let me in", "where is n9?"], "{setting:?}");
        }
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_list_of_groups_has_ten_of_ten_and_one_who_waits() {
    for (setting, is_member_told) in [(OPEN_AT_TRACKER, true), (SECRET_AMONG_PEERS, false)] {
        let mut world = ten(setting);
        let late = displaced(&mut world);
        for (node, waiting) in [(0, usize::from(is_member_told)), (late, 1)] {
            let SessionEvent::Groups { groups, .. } = world.answer(node, "!g") else { panic!() };
            assert_eq!((groups[0].members, groups[0].waiting), (10, waiting), "{setting:?}");
        }
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_newcomer_hears_that_a_crashed_members_place_is_reserved() {
    let mut world = ten(OPEN_AT_TRACKER);
    let dee = start(&mut world, "dee", None);
    world.kill(9);
    world.wait(0, |event| matches!(event, SessionEvent::View { left, .. } if !left.is_empty()));
    let SessionEvent::Error { text, .. } = world.answer(dee, "!j camp") else { panic!() };
    assert!(text.to_string().contains("reserved for 15 seconds"), "{text}");
    world.pass(15 * SECOND);
    world.join(dee, "!j camp");
}

#[test]
#[ignore = "slow: .ci/run"]
fn waiting_for_room_costs_little() {
    let mut world = ten(SECRET_AT_TRACKER);
    let late = displaced(&mut world);
    world.pass(60 * SECOND);
    let sent = |world: &SessionWorld| {
        [0, late].map(|node| world.nodes[node].session.endpoint().traffic().bytes_sent)
    };
    let before = sent(&world);
    world.pass(300 * SECOND);
    for (before, after) in before.into_iter().zip(sent(&world)) {
        assert!((after - before) / 300 <= 400, "{} bytes a second", (after - before) / 300);
    }
    assert_eq!(times_told(&world, late), 1);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_second_computer_in_a_group_of_ten_has_no_problem_and_takes_over() {
    let mut world = ten(SECRET_AT_TRACKER);
    let laptop = second(&mut world, 3);
    world.answer(0, "hello");
    world.pass(30 * SECOND);
    assert_eq!(stored(&mut world, laptop, "#camp"), ["hello"]);
    assert_eq!(open(&mut world, laptop, "#camp").notices, []);
    stop(&mut world, 3);
    world.pass(30 * SECOND);
    assert_eq!((connected(&world, laptop), times_told(&world, laptop)), (10, 0));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_second_computer_is_told_once_someone_else_has_the_place_of_the_first() {
    let mut world = ten(SECRET_AMONG_PEERS);
    let laptop = second(&mut world, 3);
    let members = || (0..laptop).map(|node| (node, laptop));
    // Out of everyone's reach, it cannot know whether the group is full.
    world.blocked.extend(members());
    stop(&mut world, 3);
    let newcomer = add_member(&mut world);
    world.blocked.insert((laptop, newcomer));
    world.answer(laptop, "anyone?");
    world.pass(60 * SECOND);
    assert_eq!(times_told(&world, laptop), 0);
    world.blocked.clear();
    world.wait(laptop, |event| is_notice(event, "merge_refused"));
    world.pass(60 * SECOND);
    assert_eq!((connected(&world, laptop), times_told(&world, laptop)), (1, 1));
}

#[test]
#[ignore = "slow: .ci/run"]
fn screens_say_how_many_can_be_connected_and_who_waits() {
    let mut world = ten(SECRET_AMONG_PEERS);
    let late = displaced(&mut world);
    let [inside, outside] =
        [0, late].map(|node| open(&mut world, node, "#camp").conversations.remove(0).group.unwrap());
    assert!(inside.room.unwrap().starts_with("10 connected, 1 away; ten members can be connected at once"));
    assert!(outside.room.unwrap().starts_with("the group is full; you get in"));
    assert_eq!((inside.waits_for_room, outside.waits_for_room), (false, true));
}

#[test]
#[ignore = "slow: .ci/run"]
fn no_member_loses_his_place_to_a_second_computer_and_one_who_waits() {
    let mut world = ten(SECRET_AMONG_PEERS);
    let late = displaced(&mut world);
    let laptop = second(&mut world, 3);
    world.pass(30 * SECOND);
    let seated = [0, 1, 2, 4, 5, 6, 7, 8, 10];
    seated.iter().for_each(|node| world.nodes[*node].events.clear());

    world.answer(laptop, "hello");
    world.pass(30 * SECOND);
    assert_eq!(stored(&mut world, 0, "#camp"), ["hello"]);
    assert!(!world.nodes[0].events.iter().any(|event| matches!(event, SessionEvent::View { .. })));

    stop(&mut world, 3);
    world.pass(60 * SECOND);
    for node in seated {
        let is_parted =
            |event: &SessionEvent| matches!(event, SessionEvent::View { view, .. } if view.members.len() < 9);
        assert!(!world.nodes[node].events.iter().any(is_parted), "{node}");
        assert_eq!(connected(&world, node), 10);
    }
    assert_eq!(connected(&world, late) + connected(&world, laptop), 11);
}
