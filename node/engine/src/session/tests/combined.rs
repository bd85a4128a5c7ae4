//! Features in combination: second computers, notifications, carriers, wrong clocks and crashes.

use decury_model::messages::rows::Receipt;
use decury_model::{Change, Chat, MessageRef, PeopleCommand, Response};

use super::devices::second;
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, enter, start, stop};
use super::routes::{listen, notifications, wake};
use super::stories::{away, numbers, stored, write};
use super::world::{EPOCH, SessionWorld, TestDisk, address, group};
use super::*;
use crate::session::context::GroupState;

const MINUTE: u64 = 60_000_000;

fn info(world: &mut SessionWorld, node: usize, id: MessageId, user: &str) -> Option<Receipt> {
    let SessionEvent::Info { members, .. } = world.answer(node, &format!("!info {id}")) else { panic!() };
    members.iter().find(|(name, _)| name.as_str() == user).map(|(_, spread)| *spread)
}

#[test]
fn each_computer_notifies_unless_the_message_is_read_on_one() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    listen(&mut world, ANN);
    listen(&mut world, laptop);
    write(&mut world, BOB, ["!p ann psst"]);
    for node in [ANN, laptop] {
        assert_eq!(notifications(&mut world, node), ["bob | psst"]);
    }

    let SessionEvent::Sent { id, .. } = world.answer(BOB, "ann, look") else { panic!() };
    world.wait(laptop, |event| matches!(event, SessionEvent::Message(arrival) if arrival.message.id == id));
    world.submit(laptop, Command::Read { chat: Chat::Group(group("camp")), id });
    world.pass(20 * SECOND);
    for node in [ANN, laptop] {
        assert_eq!(notifications(&mut world, node), [""; 0]);
    }
}

#[test]
fn a_second_computer_at_a_tracker_causes_no_report_of_a_lost_connection() {
    let mut world = super::routes::camp();
    let laptop = second(&mut world, ANN);
    world.pass(60 * SECOND);
    for node in [ANN, laptop] {
        assert!(!super::stories::has_notice(&world, node, "tracker_lost"), "{node}");
    }
}

#[test]
fn mentions_behind_a_closed_lid_give_one_summary_after_waking() {
    let mut world = camp();
    listen(&mut world, BOB);
    world.nodes[BOB].asleep = true;
    world.pass(20 * SECOND);
    write(&mut world, ANN, ["bob, one", "not for him", "bob, two", "bob, three"]);
    world.nodes[BOB].asleep = false;
    world.pass(60 * SECOND);
    assert_eq!(notifications(&mut world, BOB), ["3 messages in #camp | ann: bob, three"]);
}

#[test]
fn a_text_that_is_deleted_before_it_is_read_is_in_no_notification() {
    let mut world = camp();
    stop(&mut world, BOB);
    write(&mut world, ANN, ["bob, hello", "bob, a secret"]);
    let response = Response::Amend(Change::Unsend);
    world.submit(ANN, Command::People(PeopleCommand::Respond { chat: None, message: None, response }));
    world.pass(SECOND);
    let bob = wake(&mut world, BOB);
    assert_eq!(notifications(&mut world, bob), ["ann in #camp | bob, hello"]);
}

#[test]
fn the_first_sync_of_a_new_computer_is_silent() {
    let mut world = camp();
    write(&mut world, BOB, ["ann, hello", "!p ann psst"]);
    world.peers = vec![address(ANN)];
    let laptop = world.add_computer(ANN);
    listen(&mut world, laptop);
    world.pass(10 * SECOND);
    write(&mut world, BOB, ["ann, this is new"]);
    assert_eq!(notifications(&mut world, laptop), ["bob in #camp | ann, this is new"]);
    assert_eq!(stored(&mut world, laptop, "@bob"), ["psst"]);
}

#[test]
fn a_newcomer_gets_the_history_from_a_new_computer_also_after_its_restart() {
    let mut world = camp();
    write(&mut world, BOB, numbers(20));
    let laptop = second(&mut world, ANN);
    [ANN, BOB, CID].into_iter().for_each(|node| stop(&mut world, node));
    world.pass(10 * SECOND);
    let dee = enter(&mut world, "dee", laptop, None);
    assert_eq!(stored(&mut world, dee, "#camp"), Vec::from_iter(numbers(20)));

    stop(&mut world, dee);
    stop(&mut world, laptop);
    let laptop = come_back(&mut world, laptop, None);
    let eve = enter(&mut world, "eve", laptop, None);
    assert_eq!(stored(&mut world, eve, "#camp"), Vec::from_iter(numbers(20)));
}

#[test]
fn a_second_computer_does_not_wait_for_the_members_to_refuse_it() {
    let mut world = camp();
    world.join(ANN, "!j lobby");
    world.join(BOB, "!j lobby");
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    world.pass(5 * SECOND);
    world.peers = [BOB, ANN].map(address).into();
    let laptop = world.restart(laptop);
    let line = world.submit(laptop, Command::Send { group: Some(group("lobby")), text: "hi".into() });
    world.pass(SECOND);
    let answer = world.nodes[laptop].events.iter().find(|event| answered(event) == Some(line));
    let Some(&SessionEvent::Sent { id, .. }) = answer else { panic!("{answer:?}") };
    assert_eq!(info(&mut world, laptop, id, "bob"), Some(Receipt::Delivered));
}

#[test]
fn a_member_who_is_always_on_brings_back_the_receipts() {
    let mut world = camp();
    stop(&mut world, BOB);
    let SessionEvent::Sent { id: line, .. } = world.answer(ANN, "hello") else { panic!() };
    let SessionEvent::PrivateSent { id: private, .. } = world.answer(ANN, "!p bob psst") else { panic!() };
    let SessionEvent::Stored { id, carrier, .. } = world.wait(ANN, is_stored) else { panic!() };
    assert_eq!((id, carrier), (private, Some("cid".parse().unwrap())));
    assert_eq!(info(&mut world, ANN, private, "bob"), Some(Receipt::Stored));
    stop(&mut world, ANN);

    let bob = come_back(&mut world, BOB, None);
    stop(&mut world, bob);
    let ann = come_back(&mut world, ANN, None);
    for id in [line, private] {
        assert_eq!(info(&mut world, ann, id, "bob"), Some(Receipt::Delivered));
    }
}

#[test]
fn a_newcomer_gets_the_greeting_of_a_computer_that_is_five_minutes_slow() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    world.nodes[laptop].session.set_epoch(world.now, EPOCH - 5 * MINUTE);
    let dee = enter(&mut world, "dee", ANN, None);
    write(&mut world, laptop, ["welcome"]);
    assert_eq!(stored(&mut world, dee, "#camp"), ["welcome"]);
}

#[test]
fn a_clock_that_is_a_year_ahead_takes_no_member_off_the_list() {
    let mut world = camp();
    world.join(ANN, "!j lobby");
    world.join(BOB, "!j lobby");
    world.pass(SECOND);
    stop(&mut world, BOB);
    world.nodes[ANN].session.set_epoch(world.now, EPOCH + 365 * 24 * 60 * MINUTE);
    let SessionEvent::Members { away, .. } = world.answer(ANN, "!lm lobby") else { panic!() };
    assert_eq!(Vec::from_iter(away.iter().map(|member| member.name.as_str())), ["bob"]);
}

#[test]
fn a_stalled_query_does_not_hold_up_the_next() {
    let mut world = camp();
    let SessionEvent::PrivateSent { id, .. } = world.answer(ANN, "!p bob regretted") else { panic!() };
    world.pass(SECOND);
    let backup = world.nodes[BOB].store.clone();
    let (message, response) = (Some(MessageRef::Id(id)), Response::Amend(Change::Unsend));
    world.submit(ANN, Command::People(PeopleCommand::Respond { chat: None, message, response }));
    world.pass(SECOND);
    world.kill(BOB);
    world.nodes[BOB].store = backup;
    stop(&mut world, ANN);
    world.pass(10 * SECOND);

    // Cid confirms Bob's queries, and never answers them.
    world.nodes[CID].disk = TestDisk::Stalled;
    let bob = come_back(&mut world, BOB, None);
    come_back(&mut world, ANN, None);
    assert_eq!(stored(&mut world, bob, "@ann"), ["(deleted)"]);
}

#[test]
fn a_member_who_quits_right_after_joining_is_listed_as_away() {
    for millis in [0, 5, 20, 200] {
        let mut world = camp();
        let invitation = invite(&mut world, ANN);
        let dee = start(&mut world, "dee", None);
        // Ann's front end is slow, so both views have passed when she reads of them.
        world.nodes[ANN].takes_events = millis > 5;
        accept(&mut world, dee, &invitation);
        world.pass(Duration::from_millis(millis));
        stop(&mut world, dee);
        world.nodes[ANN].takes_events = true;
        world.pass(SECOND);
        for node in [ANN, BOB] {
            assert_eq!(away(&mut world, node), ["dee"], "after {millis} ms");
        }
    }
}

#[test]
fn a_lid_that_closes_while_the_node_returns_to_a_group_does_not_end_that() {
    let mut world = camp();
    stop(&mut world, ANN);
    world.peers = vec![address(BOB)];
    world.delay = Duration::from_millis(50);
    let ann = world.restart(ANN);
    while !matches!(world.nodes[ann].session.core.groups.get(group("camp")), Some(GroupState::Joining { .. }))
    {
        assert!(!world.nodes[ann].session.core.groups.is_member(group("camp")));
        world.pass(Duration::from_millis(1));
    }
    world.nodes[ann].asleep = true;
    // A join gives up after 30 seconds.
    world.pass(120 * SECOND);
    world.nodes[ann].asleep = false;
    world.pass(10 * SECOND);
    assert!(matches!(world.answer(ann, "hello"), SessionEvent::Sent { .. }));
}

#[test]
fn a_node_that_ends_at_once_still_notifies_of_what_it_has_fetched() {
    let mut world = camp();
    stop(&mut world, BOB);
    write(&mut world, ANN, ["bob, hello"]);
    world.peers = vec![address(ANN)];
    let bob = world.restart(BOB);
    listen(&mut world, bob);
    world.wait(bob, |event| matches!(event, SessionEvent::Message(_)));
    stop(&mut world, bob);
    assert_eq!(notifications(&mut world, bob), ["ann in #camp | bob, hello"]);
}

#[test]
fn two_computers_that_wake_one_after_the_other_are_in_step_again() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    [BOB, CID].into_iter().for_each(|node| stop(&mut world, node));
    world.nodes[ANN].asleep = true;
    world.nodes[laptop].asleep = true;
    world.pass(3_600 * SECOND);
    world.nodes[laptop].asleep = false;
    world.pass(120 * SECOND);
    write(&mut world, laptop, ["meanwhile"]);
    world.nodes[ANN].asleep = false;
    world.pass(60 * SECOND);
    assert_eq!(stored(&mut world, ANN, "#camp"), ["meanwhile"]);
}
