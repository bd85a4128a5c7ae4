//! Cid leaves a secret group and returns. None of his computers gets what Ann has written about him meanwhile.

use super::devices::second;
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, stop};
use super::program::BOT;
use super::stories::{run, stored};
use super::timeline::conversation;
use super::world::{EPOCH, SessionWorld, address};
use super::*;

/// Lets Cid leave, and return while only Bob is on, who has missed what Ann has written. Returns Bob. Ann stays off.
fn leave_and_return(world: &mut SessionWorld) -> usize {
    run(world, ANN, "before");
    run(world, CID, "!e camp");
    stop(world, BOB);
    run(world, ANN, "about Cid");
    stop(world, ANN);
    let bob = come_back(world, BOB, None);
    let invitation = invite(world, bob);
    accept(world, CID, &invitation);
    world.pass(10 * SECOND);
    run(world, bob, "welcome back");
    bob
}

fn assert_unaware(world: &mut SessionWorld, node: usize) {
    assert_eq!(stored(world, node, "#camp"), ["before", "welcome back"]);
    assert!(!format!("{:?}", world.nodes[node].events).contains("about Cid"));
}

#[test]
fn the_members_may_still_fetch_from_him_what_they_could_before_he_left() {
    for is_restarted in [false, true] {
        let mut world = camp();
        let floors = |world: &SessionWorld, node: usize| {
            let roster = &world.nodes[node].restored().rosters[&world::group("camp")];
            [ANN, BOB].map(|member| roster[&world.nodes[member].session.core.me].floor.unwrap())
        };
        let before = floors(&world, CID);
        run(&mut world, ANN, "before");
        run(&mut world, CID, "!e camp");
        stop(&mut world, BOB);
        let mut cid = CID;
        if is_restarted {
            stop(&mut world, CID);
            cid = come_back(&mut world, CID, None);
        }
        let invitation = invite(&mut world, ANN);
        accept(&mut world, cid, &invitation);
        world.pass(10 * SECOND);
        assert_eq!(floors(&world, cid), before, "{is_restarted}");
    }
}

#[test]
fn his_conversation_says_that_he_lacks_something() {
    let mut world = camp();
    leave_and_return(&mut world);
    let lines = conversation(&mut world, CID);
    let returns = lines.iter().filter(|line| line.ends_with("without what was written while you were out"));
    assert_eq!(returns.count(), 1, "{lines:?}");
}

#[test]
fn what_the_inviter_has_lacked_does_not_come_later() {
    let mut world = camp();
    let bob = leave_and_return(&mut world);
    come_back(&mut world, ANN, None);
    assert_eq!(stored(&mut world, bob, "#camp"), ["before", "about Cid", "welcome back"]);
    assert_unaware(&mut world, CID);
}

#[test]
fn a_computer_that_ran_meanwhile_and_a_new_one_learn_of_the_absence() {
    for is_new in [false, true] {
        let mut world = camp();
        let old = (!is_new).then(|| second(&mut world, CID));
        leave_and_return(&mut world);
        let laptop = old.unwrap_or_else(|| second(&mut world, CID));
        assert_eq!(world.nodes[laptop].restored().absences, world.nodes[CID].restored().absences, "{is_new}");
        stop(&mut world, CID);
        come_back(&mut world, ANN, None);
        world.pass(30 * SECOND);
        assert_unaware(&mut world, laptop);
    }
}

#[test]
fn a_computer_that_has_slept_through_it_all_learns_of_it_from_the_members() {
    for is_restarted in [true, false] {
        let mut world = camp();
        let mut desktop = second(&mut world, CID);
        match is_restarted {
            true => stop(&mut world, desktop),
            false => world.nodes[desktop].asleep = true,
        }
        leave_and_return(&mut world);
        stop(&mut world, CID);
        let ann = come_back(&mut world, ANN, None);
        if is_restarted {
            desktop = come_back(&mut world, desktop, None);
        } else {
            world.nodes[desktop].asleep = false;
            world.pass(SECOND);
            world.answer(desktop, &format!("!peer {}", address(ann)));
        }
        world.pass(90 * SECOND);
        assert_eq!(stored(&mut world, desktop, "#camp"), ["welcome back"], "{is_restarted}");

        come_back(&mut world, CID, None);
        assert_unaware(&mut world, desktop);
    }
}

#[test]
fn a_return_on_a_computer_that_has_never_been_in_the_group_brings_nothing_either() {
    let mut world = camp();
    run(&mut world, CID, "!e camp");
    run(&mut world, ANN, "about Cid");
    stop(&mut world, CID);
    let (invitation, laptop) = (invite(&mut world, ANN), world.add_computer(CID));
    world.pass(SECOND);
    accept(&mut world, laptop, &invitation);
    world.pass(10 * SECOND);
    run(&mut world, ANN, "welcome back");
    assert_eq!(stored(&mut world, laptop, "#camp"), ["welcome back"]);
}

#[test]
fn a_clock_that_is_ahead_hides_nothing_after_the_return() {
    let mut world = camp();
    let now = world.now;
    world.nodes[CID].session.set_epoch(now, EPOCH + 1_800_000_000);
    let bob = leave_and_return(&mut world);
    stop(&mut world, CID);
    run(&mut world, bob, "while he sleeps");
    let cid = come_back(&mut world, CID, None);
    assert_eq!(stored(&mut world, cid, "#camp"), ["before", "welcome back", "while he sleeps"]);
}

#[test]
fn a_computer_that_meets_only_a_program_waits_for_a_person_to_say_what_it_may_read() {
    for has_left in [true, false] {
        let mut world = camp();
        world.add_bot(ANN);
        let desktop = second(&mut world, CID);
        stop(&mut world, desktop);
        if has_left {
            run(&mut world, CID, "!e camp");
        }
        stop(&mut world, CID);
        run(&mut world, ANN, "about Cid");
        world.write_as_bot("21 degrees");
        stop(&mut world, ANN);
        stop(&mut world, BOB);

        let desktop = come_back(&mut world, desktop, None);
        world.answer(desktop, &format!("!peer {}", address(BOT)));
        world.pass(30 * SECOND);
        assert_eq!(stored(&mut world, desktop, "#camp"), ["21 degrees"], "{has_left}");

        come_back(&mut world, ANN, None);
        world.pass(30 * SECOND);
        let has_it = stored(&mut world, desktop, "#camp").contains(&"about Cid".to_owned());
        assert_eq!(has_it, !has_left);
    }
}

#[test]
fn a_computer_that_learns_of_the_return_from_the_members_goes_by_their_slower_clocks() {
    let mut world = camp();
    let desktop = second(&mut world, CID);
    stop(&mut world, desktop);
    let now = world.now;
    world.nodes[CID].session.set_epoch(now, EPOCH + 60_000_000);
    run(&mut world, CID, "!e camp");
    run(&mut world, ANN, "about Cid");
    world.pass(90 * SECOND);
    let invitation = invite(&mut world, ANN);
    accept(&mut world, CID, &invitation);
    world.pass(10 * SECOND);
    run(&mut world, ANN, "welcome back");
    stop(&mut world, CID);
    let desktop = come_back(&mut world, desktop, None);
    world.pass(30 * SECOND);
    assert_eq!(stored(&mut world, desktop, "#camp"), ["welcome back"]);
}
