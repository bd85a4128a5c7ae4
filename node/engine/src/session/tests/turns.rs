//! The user's place in a view goes to the computer on which she writes.

use decury_model::payload::device::Yields;
use decury_model::{Arrival, Origin};

use super::devices::{keep_place, members, second};
use super::invitation::strangers;
use super::people::{ANN, BOB, come_back, enter, start, stop};
use super::program::BOT;
use super::stories::{run, stored};
use super::timeline::conversation;
use super::world::{SessionWorld, address, group};
use super::*;

const MILLISECOND: Duration = Duration::from_millis(1);

/// Returns a group in total order with Ann's desktop, Bob and a program, and her laptop. All are at rest.
fn with_laptop() -> (SessionWorld, usize) {
    with_laptop_in(strangers(&[]))
}

fn with_laptop_in(mut world: SessionWorld) -> (SessionWorld, usize) {
    (world.is_sealed, world.has_accounts, world.rests) = (true, true, true);
    start(&mut world, "ann", None);
    world.join(ANN, "!j camp total --secret");
    enter(&mut world, "bob", ANN, None);
    world.add_bot(ANN);
    let laptop = second(&mut world, ANN);
    world.pass(60 * SECOND);
    (world, laptop)
}

/// Returns the texts that a node has delivered in its views, with their positions.
fn placed(world: &SessionWorld, node: usize) -> Vec<(String, u64)> {
    let placed = |event: &SessionEvent| match event {
        SessionEvent::Message(Arrival { origin: Origin::Live(delivery), message, .. }) => {
            Some((message.text.safe().into_owned(), delivery.position?))
        }
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(placed).collect()
}

/// Types a line, and returns how long it has waited for its answer.
fn wait_of(world: &mut SessionWorld, node: usize, line: &str) -> Duration {
    let typed_at = world.now;
    assert_eq!(code(&world.answer(node, line)), None);
    world.now.since(typed_at)
}

fn view_of(world: &SessionWorld, node: usize) -> decury::base::id::ViewId {
    world.nodes[node].session.endpoint().view(group("camp")).unwrap().id
}

#[test]
fn the_laptops_lines_reach_a_program_and_have_one_position_everywhere() {
    let (mut world, laptop) = with_laptop();
    let lines_before = conversation(&mut world, BOB);
    let first = wait_of(&mut world, laptop, "one");
    assert!(first < SECOND / 2, "{first:?}");
    world.answer(BOB, "two");
    world.pass(10 * SECOND);
    assert_eq!(wait_of(&mut world, laptop, "three"), Duration::ZERO);
    world.pass(10 * SECOND);

    assert_eq!(placed(&world, laptop).len(), 3);
    assert_eq!(placed(&world, laptop), placed(&world, BOB));
    let read = world.bot().messages.iter().map(|message| message.position);
    let read = Vec::from_iter(read.flatten());
    assert_eq!(read, Vec::from_iter(placed(&world, BOB).into_iter().map(|(_, position)| position)));
    assert_eq!(stored(&mut world, ANN, "#camp"), stored(&mut world, BOB, "#camp"));
    assert_eq!(
        conversation(&mut world, BOB).len(),
        lines_before.len() + 3,
        "no line says that Ann has moved"
    );
}

#[test]
fn her_text_to_a_program_is_sent_at_once() {
    let (mut world, laptop) = with_laptop();
    assert!(wait_of(&mut world, laptop, "!p bot lights on") < SECOND / 2);
    world.pass(SECOND);
    assert_eq!(world.bot().private, ["lights on"]);
    assert!(!super::stories::has_notice(&world, laptop, "no_private_messages"));
}

#[test]
fn a_reaction_asks_for_the_place_and_nothing_automatic_does() {
    let (mut world, laptop) = with_laptop();
    let view = view_of(&world, BOB);
    let SessionEvent::Sent { id, .. } = run(&mut world, BOB, "dinner?") else { panic!() };
    for line in ["!p bob later", "!keep camp off", "!nick Annie"] {
        run(&mut world, laptop, line);
    }
    world.pass(600 * SECOND);
    assert_eq!(view_of(&world, BOB), view);
    run(&mut world, laptop, &format!("!react {id} 👍"));
    assert_eq!([ANN, laptop].map(|node| members(&world, node)), [1, 3]);

    let view = view_of(&world, BOB);
    world.pass(600 * SECOND);
    assert_eq!(view_of(&world, BOB), view, "the place does not return by itself");
}

#[test]
fn two_computers_that_both_write_take_turns() {
    let (mut world, laptop) = with_laptop();
    let mut written = Vec::new();
    for second in 0..20 {
        for node in [laptop, ANN] {
            written.push(format!("{node}: {second:02}"));
            world.type_line(node, written.last().unwrap());
        }
        world.pass(SECOND);
    }
    world.pass(20 * SECOND);
    let mut read = world.bot().live_texts();
    // A stable sort keeps each computer's order.
    read.sort_by_key(|text| text.as_bytes()[0]);
    written.sort();
    assert_eq!(read, written);
    let views = world.nodes[BOB].events.iter().filter(|event| matches!(event, SessionEvent::View { .. }));
    assert!(views.count() <= 14, "each keeps the place for five seconds");
}

#[test]
fn a_line_that_waits_for_the_place_holds_up_no_other_conversation() {
    let (mut world, laptop) = with_laptop();
    run(&mut world, laptop, "!j notes");
    world.answer(laptop, "!w camp");
    world.answer(laptop, "mine");
    world.pass(4 * SECOND);
    world.answer(ANN, "!w camp");
    let waiting = world.type_line(ANN, "after you");
    assert!(world.nodes[ANN].session.wants_aside());
    world.answer(ANN, "!w notes");
    assert!(wait_of(&mut world, ANN, "milk") < SECOND / 2);
    assert!(!world.nodes[ANN].events.iter().any(|event| answered(event) == Some(waiting)));
    world.pass(5 * SECOND);
    assert_eq!(world.bot().live_texts(), ["mine", "after you"]);
}

#[test]
fn a_departure_waits_behind_the_line_before_it() {
    let (mut world, laptop) = with_laptop();
    world.type_line(laptop, "bye");
    run(&mut world, laptop, "!e camp");
    assert_eq!(world.bot().live_texts(), ["bye"]);
}

#[test]
fn a_script_that_ends_waits_for_the_place() {
    let (mut world, laptop) = with_laptop();
    world.type_line(laptop, "the backup is done");
    stop(&mut world, laptop);
    world.pass(10 * SECOND);
    assert_eq!(world.bot().live_texts(), ["the backup is done"]);
    assert_eq!(members(&world, ANN), 3);
}

#[test]
fn if_the_place_does_not_come_the_line_goes_by_sync_and_the_next_ones_do_not_wait() {
    let (mut world, laptop) = with_laptop();
    // The laptop does not know that.
    world.nodes[ANN].session.core.config.is_read_by_program = true;
    assert_eq!(wait_of(&mut world, laptop, "one").as_secs(), 10);
    world.pass(590 * SECOND);
    assert!(wait_of(&mut world, laptop, "two") < SECOND / 2);
    world.pass(20 * SECOND);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["one", "two"]);

    world.nodes[ANN].session.core.config.is_read_by_program = false;
    run(&mut world, laptop, "three");
    assert_eq!(world.bot().live_texts(), ["three"]);
}

#[test]
fn no_line_waits_for_a_computer_that_keeps_its_place() {
    for is_read in [true, false] {
        let (mut world, laptop) = with_laptop();
        let view = view_of(&world, BOB);
        if is_read {
            keep_place(&mut world, ANN);
        } else {
            // That is all that the laptop knows of a desktop which has never said that it yields.
            let desktop = world.nodes[ANN].session.endpoint().incarnation();
            world.nodes[laptop].session.core.devices.note_yields(desktop, Yields::default());
        }
        assert!(wait_of(&mut world, laptop, "hello") < 10 * MILLISECOND, "{is_read}");
        world.pass(5 * SECOND);
        assert_eq!((stored(&mut world, BOB, "#camp"), view_of(&world, BOB)), (vec!["hello".into()], view));
    }
}

#[test]
fn a_program_that_reads_the_later_computer_takes_turns() {
    let (mut world, laptop) = with_laptop();
    keep_place(&mut world, laptop);
    for node in [laptop, ANN] {
        run(&mut world, node, &node.to_string());
    }
    assert_eq!(world.bot().live_texts(), [laptop, ANN].map(|node| node.to_string()));
}

#[test]
fn a_laptop_that_reaches_the_members_only_through_the_desktop_gets_its_line_to_them() {
    let (mut world, laptop) = with_laptop();
    stop(&mut world, laptop);
    let laptop = world.nodes.len();
    world.blocked = [(BOB, laptop), (laptop, BOT)].into();
    world.peers = vec![address(ANN)];
    world.restart(laptop - 1);
    world.pass(60 * SECOND);
    run(&mut world, laptop, "from the hotel");
    world.pass(30 * SECOND);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["from the hotel"]);
    assert_eq!(members(&world, BOB), 3);
}

#[test]
fn the_place_goes_back_if_the_laptop_cannot_get_in() {
    let (mut world, laptop) = with_laptop();
    world.blocked = [(BOB, laptop), (laptop, BOT)].into();
    run(&mut world, laptop, "from the hotel");
    world.pass(30 * SECOND);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["from the hotel"]);
    assert_eq!([BOB, ANN].map(|node| members(&world, node)), [3, 3]);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_kill_or_a_cut_at_any_step_loses_no_line_and_doubles_none() {
    for (after, is_laptop, is_cut) in (0..28).map(|case| (case / 4, case % 2 == 0, case % 4 < 2)) {
        let (mut world, laptop) = with_laptop();
        let mut computers = [laptop, ANN];
        let victim = &mut computers[usize::from(!is_laptop)];
        // A person's line is saved while it waits.
        world.nodes[laptop].session.core.is_attended = true;
        world.type_line(laptop, "once");
        world.pass(MILLISECOND * [0, 1, 3, 8, 15, 22, 40][after]);
        if is_cut {
            world
                .blocked
                .extend([ANN, BOB, laptop, BOT].map(|other| (other.min(*victim), other.max(*victim))));
            world.pass(30 * SECOND);
            world.blocked.clear();
        } else {
            world.kill(*victim);
            world.pass(30 * SECOND);
            *victim = come_back(&mut world, *victim, None);
        }
        world.pass(90 * SECOND);
        for node in [computers[0], computers[1], BOB] {
            assert_eq!(stored(&mut world, node, "#camp"), ["once"], "{after} {is_laptop} {is_cut}");
        }
        assert!(world.bot().messages.len() <= 1);
        assert_eq!(members(&world, BOB), 3, "{after} {is_laptop} {is_cut}");
    }
}

#[test]
fn the_former_holder_shows_the_line_as_new_and_no_one_as_away() {
    let (mut world, laptop) = with_laptop();
    let written = world.type_line(laptop, "one");
    while !world.nodes[laptop].events.iter().any(|event| answered(event) == Some(written)) {
        world.pass(MILLISECOND);
        for node in [ANN, laptop] {
            assert_eq!(world.nodes[node].session.core.away(group("camp")), []);
        }
    }
    world.answer(BOB, "two");
    world.pass(SECOND / 2);
    let is_fresh = |event: &&SessionEvent| matches!(event, SessionEvent::Message(it) if it.origin == Origin::Synced { is_fresh: true });
    assert_eq!(world.nodes[ANN].events.iter().filter(is_fresh).count(), 2);
}

#[test]
fn the_holders_last_line_gets_its_ticks() {
    let (mut world, laptop) = with_laptop();
    world.type_line(laptop, "mine");
    let SessionEvent::Sent { id, .. } = run(&mut world, ANN, "just before") else { panic!() };
    let receipts = world.nodes[ANN].store.receipts(id);
    let delivered =
        receipts.values().filter(|receipt| **receipt == decury_model::messages::rows::Receipt::Delivered);
    assert_eq!(delivered.count(), 2, "{receipts:?}");
}

#[test]
fn a_laptop_that_has_only_just_started_gets_the_place_at_once() {
    let (mut world, laptop) = with_laptop();
    stop(&mut world, laptop);
    // It asks Bob to let it in, before it hears of the desktop.
    world.peers = vec![address(BOB), address(ANN)];
    let laptop = world.nodes.len();
    world.blocked = [(ANN, laptop)].into();
    world.restart(laptop - 1);
    world.pass(20 * MILLISECOND);
    world.blocked.clear();
    world.wait(laptop, |event| is_notice(event, "following"));
    let first = wait_of(&mut world, laptop, "hello");
    assert!(first < SECOND / 2, "{first:?}");
    world.pass(SECOND);
    assert_eq!(world.bot().live_texts(), ["hello"]);
}

#[test]
fn the_holder_stays_aside_until_the_members_have_given_up_the_laptops_former_run() {
    let mut world = strangers(&[]);
    world.suspect_after = 5 * SECOND;
    let (mut world, mut laptop) = with_laptop_in(world);
    // The members wait for the former run only if its id is the lower one.
    let texts = ["one", "two", "three", "four"];
    for text in texts {
        stop(&mut world, laptop);
        world.pass(30 * SECOND);
        for _ in 0..2 {
            world.kill(laptop);
            world.restart(laptop);
            laptop = world.nodes.len() - 1;
            world.wait(laptop, |event| is_notice(event, "following"));
        }
        run(&mut world, laptop, text);
        world.pass(15 * SECOND);
    }
    assert_eq!(world.bot().live_texts(), texts);
}
