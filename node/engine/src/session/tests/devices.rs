//! One user on two computers.

use std::collections::BTreeSet;

use decury::endpoint::{Correspondent, StoredMessage};
use decury_model::Origin;
use decury_model::in_private;
use decury_model::messages::rows::Receipt;
use decury_model::messages::times::Times;
use decury_model::session::mentions::Me;
use decury_model::session::row_query::RowQuery;
use decury_model::session::sample::accepted;
use decury_model::{Chat, DeviceCommand, DeviceNotice, Management, PeopleCommand, StoreReply, StoreTask};
use decury_test_support::ScratchDir;
use decury_tracker::client::QuestionFailure;

use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, ask, camp, come_back, key, manage, remove, start, stop};
use super::stories::{away, download, has_notice, numbers, offer, run, stored, write};
use super::world::{SessionWorld, address};
use super::*;

/// Starts an empty computer with the key of a running node's user.
pub(super) fn second(world: &mut SessionWorld, first: usize) -> usize {
    world.peers = vec![address(first)];
    let node = world.add_computer(first);
    world.pass(10 * SECOND);
    node
}

/// Lets a program read a node. If that has started first, its user's other computers write by sync.
pub(super) fn keep_place(world: &mut SessionWorld, node: usize) {
    let session = &mut world.nodes[node].session;
    session.core.config.is_read_by_program = true;
    session.devices.tell_anew(&mut session.core);
    world.pass(SECOND);
}

pub(super) fn unread(world: &mut SessionWorld, node: usize) -> usize {
    let me = Me::new(Some(world.nodes[node].session.core.config.name), &Default::default());
    let query = RowQuery { positions: Vec::new(), counted: None, me, hidden: Vec::new() };
    let replies = world.nodes[node].store.preview(&[StoreTask::Rows(Box::new(query))]);
    let [StoreReply::Rows(Ok(rows))] = &replies[..] else { panic!() };
    rows.unread.values().map(Vec::len).sum()
}

pub(super) fn members(world: &SessionWorld, node: usize) -> usize {
    world.nodes[node].session.endpoint().view(world::group("camp")).unwrap().members.len()
}

#[test]
fn a_computer_that_names_an_open_group_at_its_start_makes_no_other_one_leave_it() {
    let mut world = camp();
    for node in [ANN, BOB] {
        run(&mut world, node, "!j lobby");
    }
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    world.join_argument = Some(world::group("lobby"));
    let laptop = come_back(&mut world, laptop, None);
    run(&mut world, laptop, "!j lobby");
    assert!(!world.nodes[ANN].events.iter().any(|event| matches!(event, SessionEvent::Left { .. })));
}

#[test]
fn a_group_rests_beside_a_second_computer_which_still_takes_over() {
    let mut world = camp();
    world.rests = true;
    let [ann, bob, _] = [ANN, BOB, CID].map(|node| {
        stop(&mut world, node);
        come_back(&mut world, node, None)
    });
    keep_place(&mut world, ann);
    let laptop = second(&mut world, ann);
    world.pass(60 * SECOND);
    let sent = |world: &SessionWorld| {
        [ann, bob, laptop].map(|node| world.nodes[node].session.endpoint().traffic().bytes_sent)
    };
    let before = sent(&world);
    world.pass(300 * SECOND);
    for (before, after) in before.into_iter().zip(sent(&world)) {
        assert!((after - before) / 300 <= 150, "{} bytes a second", (after - before) / 300);
    }
    assert_eq!(members(&world, laptop), 1);
    let SessionEvent::Sent { id, .. } = world.answer(laptop, "hello") else { panic!() };
    world.pass(5 * SECOND);
    let SessionEvent::Info { members: states, .. } = world.answer(laptop, &format!("!info {id}")) else {
        panic!()
    };
    assert!(
        states.contains(&("bob".parse().unwrap(), decury_model::messages::rows::Receipt::Delivered)),
        "{states:?}"
    );

    stop(&mut world, ann);
    world.pass(5 * SECOND);
    assert_eq!(members(&world, laptop), 3);
}

#[test]
fn a_computer_that_has_given_the_other_up_unnoticed_passes_its_messages_on_again() {
    let mut world = camp();
    keep_place(&mut world, ANN);
    let laptop = second(&mut world, ANN);
    // That is what remains when only one of two resting nodes has noticed an outage.
    let session = &mut world.nodes[ANN].session;
    session.core.devices.nodes.clear();
    session.devices.tell_anew(&mut session.core);
    session.devices.look(&mut session.core);
    session.sync.look(&mut session.core);
    world.pass(SECOND);

    write(&mut world, laptop, ["from the laptop"]);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["from the laptop"]);
}

#[test]
fn the_key_goes_only_to_the_computer_whose_digits_the_user_types() {
    let mut world = camp();
    world.nodes[ANN].session.core.config.is_guest = false;
    let answer = |world: &mut SessionWorld, command| {
        let line = world.submit(ANN, Command::Device(command));
        world.wait(ANN, |event| event.re() == Some(line))
    };
    let SessionEvent::Notice { notice: Notice::Device(DeviceNotice::Code(shown)), .. } =
        answer(&mut world, DeviceCommand::Code)
    else {
        panic!("no code")
    };
    let incarnation = world.nodes[BOB].session.endpoint().incarnation();
    let asker = Correspondent { name: "bob".parse().unwrap(), incarnation, addresses: Default::default() };
    let session = &mut world.nodes[ANN].session;
    session.pairing.handle_request(&mut session.core, asker, shown.secret, 123_456);

    assert_eq!(code(&answer(&mut world, DeviceCommand::Confirm(654_321))), Some(ErrorCode::KeyMismatch));
    let answer = answer(&mut world, DeviceCommand::Confirm(123_456));
    assert!(
        matches!(answer, SessionEvent::Notice { notice: Notice::Device(DeviceNotice::Paired), .. }),
        "{answer:?}"
    );
}

#[test]
fn a_new_computer_gets_the_whole_person() {
    let mut world = camp();
    write(&mut world, BOB, numbers(150).chain(["!p ann psst".to_owned()]));
    write(&mut world, ANN, ["!p bob yes?"]);
    let SessionEvent::Sent { id, .. } = world.answer(BOB, "read") else { panic!() };
    write(&mut world, BOB, ["unread"]);
    world.submit(ANN, Command::Read { chat: Chat::Group(world::group("camp")), id });
    ask(&mut world, ANN, PeopleCommand::Nick("Annie".parse().ok()));
    ask(&mut world, ANN, PeopleCommand::Block("cid".parse().unwrap(), true));
    manage(&mut world, ANN, Management::Title("Summer".parse().ok()));
    let code = world.nodes[ANN].session.core.me.safety_code(&world.nodes[BOB].session.core.me);
    world.answer(ANN, &format!("!verify bob {code}"));
    stop(&mut world, BOB);
    stop(&mut world, CID);

    let laptop = second(&mut world, ANN);
    for chat in ["#camp", "@bob"] {
        assert_eq!(stored(&mut world, laptop, chat), stored(&mut world, ANN, chat));
    }
    assert_eq!((unread(&mut world, laptop), away(&mut world, laptop)), (2, vec!["bob".into(), "cid".into()]));
    let [old, new] = [ANN, laptop].map(|node| world.nodes[node].restored());
    assert_eq!(
        (&new.choices, &new.facts[&new.groups[0].group].facts.title),
        (&old.choices, &old.facts[&old.groups[0].group].facts.title)
    );
    assert!(
        new.people.iter().any(|person| person.is_blocked)
            && new.known_users.iter().any(|known| known.is_verified)
    );
    assert!(!world.nodes[laptop].events.iter().any(|event| super::code(event).is_some()));
}

#[test]
fn both_computers_talk_at_once_and_the_second_takes_over() {
    let (mut world, files) = (camp(), ScratchDir::new());
    keep_place(&mut world, ANN);
    let laptop = second(&mut world, ANN);
    assert!(has_notice(&world, laptop, "following") && away(&mut world, laptop).is_empty());
    let SessionEvent::Members { members: here, .. } = world.answer(laptop, "!lm") else { panic!() };
    assert_eq!(Vec::from_iter(here.iter().map(|member| member.name.as_str())), ["ann", "bob", "cid"]);
    write(&mut world, BOB, ["from bob", "!p ann psst"]);
    let is_summary = |event: &SessionEvent| matches!(event, SessionEvent::Message(it) if it.origin == Origin::Synced { is_fresh: false });
    assert!(!world.nodes[laptop].events.iter().any(is_summary));
    let SessionEvent::Sent { id, .. } = world.answer(laptop, "from the laptop") else { panic!() };
    write(&mut world, laptop, ["!p bob yes?"]);
    write(&mut world, ANN, ["from the desk"]);
    for node in [ANN, BOB, CID, laptop] {
        assert_eq!(stored(&mut world, node, "#camp"), ["from bob", "from the laptop", "from the desk"]);
        assert!(!has_notice(&world, node, "merge_refused"));
    }
    assert_eq!(stored(&mut world, ANN, "@bob"), ["psst", "yes?"]);
    assert_eq!(stored(&mut world, laptop, "@bob"), ["psst", "yes?"]);
    let receipts = world.nodes[laptop].store.preview(&[StoreTask::Receipts(id)]);
    assert!(
        matches!(&receipts[..], [StoreReply::Receipts(by, _)] if by[&"cid".parse().unwrap()] == Receipt::Delivered)
    );
    for (from, to) in [(BOB, laptop), (laptop, CID)] {
        let photo = files.write(&format!("{from}.jpg"), 50_000 + from);
        offer(&mut world, from, &photo);
        download(&mut world, to, &photo);
    }

    stop(&mut world, ANN);
    world.pass(10 * SECOND);
    assert_eq!(members(&world, laptop), 3);
    assert_eq!(world.nodes[laptop].texts().len(), 2, "nothing comes a second time");
    let desk = come_back(&mut world, ANN, None);
    assert_eq!(members(&world, desk), 1);
    write(&mut world, desk, ["back"]);
    assert_eq!((members(&world, desk), stored(&mut world, BOB, "#camp").pop()), (3, Some("back".into())));
}

#[test]
fn a_private_message_that_the_other_computer_has_brought_is_not_shown_again() {
    let mut world = camp();
    stop(&mut world, ANN);
    let SessionEvent::PrivateSent { id, .. } = world.answer(BOB, "!p ann psst") else { panic!() };
    let bob = "bob".parse().unwrap();
    let times = Times { written: Some(id.count), sort_time: Some(id.count) };
    let message = StoredMessage::direct(id, bob, "psst".into());
    world.nodes[ANN].store.plant(accepted(
        Chat::User(bob),
        Origin::Synced { is_fresh: false },
        message,
        times,
    ));

    let ann = come_back(&mut world, ANN, None);
    world.wait(BOB, |event| matches!(event, SessionEvent::Receipt { id: confirmed, .. } if *confirmed == id));
    assert!(!world.nodes[ann].events.iter().any(|event| matches!(event, in_private!())));
    assert_eq!(stored(&mut world, ann, "@bob"), ["psst"]);
}

fn ann_and_bob_at_a_tracker() -> (SessionWorld, [usize; 2]) {
    let mut world = camp();
    world.start_tracker();
    world.trackers = vec![world::tracker_address().into()];
    for node in [ANN, BOB, CID] {
        stop(&mut world, node);
    }
    let nodes = [ANN, BOB].map(|node| come_back(&mut world, node, None));
    (world, nodes)
}

#[test]
fn a_new_computer_posts_to_the_mailboxes_of_members_whom_it_has_never_met() {
    let (mut world, [desk, bob]) = ann_and_bob_at_a_tracker();
    world.submit(bob, Command::Keep { group: world::group("camp"), is_on: true });
    world.wait(bob, |event| is_notice(event, "keep_on"));
    world.pass(SECOND);
    stop(&mut world, bob);
    let laptop = second(&mut world, desk);
    stop(&mut world, desk);
    world.pass(20 * SECOND);
    write(&mut world, laptop, ["from the laptop"]);
    stop(&mut world, laptop);
    let bob = come_back(&mut world, bob, None);
    assert_eq!(world.nodes[bob].texts(), ["from the laptop"]);
}

#[test]
fn the_computer_that_is_not_signed_in_writes_to_a_mailbox_and_gets_the_receipt() {
    let (mut world, [desk, bob]) = ann_and_bob_at_a_tracker();
    stop(&mut world, bob);
    let laptop = second(&mut world, desk);
    assert_eq!([desk, laptop].map(|node| world.nodes[node].session.core.is_signed_in()), [false, true]);

    let SessionEvent::PrivateSent { id, .. } = world.answer(desk, "!p bob from the desk") else { panic!() };
    world.wait(desk, is_stored);
    // Only the mailbox can bring the message, and its receipt.
    world.blocked = [desk, laptop].map(|node| (node, world.nodes.len())).into();
    let bob = world.restart(bob);
    world.wait(bob, |event| matches!(event, in_private!()));
    let sent_at = world.now;
    world.wait(desk, |event| matches!(event, SessionEvent::Receipt { id: its, .. } if *its == id));
    assert!(world.now.since(sent_at) < SECOND);
}

#[test]
fn a_following_computer_learns_who_has_left() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    write(&mut world, CID, ["!e"]);
    stop(&mut world, BOB);
    world.pass(5 * SECOND);
    assert_eq!(away(&mut world, laptop), ["bob"]);
}

#[test]
fn a_removal_on_a_new_computer_asks_no_one_to_follow_by_hand() {
    let mut world = camp();
    stop(&mut world, BOB);
    stop(&mut world, CID);
    let laptop = second(&mut world, ANN);
    remove(&mut world, laptop, "cid");
    assert!(stored(&mut world, laptop, "@bob").is_empty());
    let cid = come_back(&mut world, CID, None);
    assert_eq!(world.nodes[cid].events.iter().filter(|event| is_notice(event, "removed")).count(), 1);
}

#[test]
fn the_later_decision_counts_on_computers_that_run_in_turns() {
    let mut world = camp();
    let cid = "cid".parse().unwrap();
    world.join(BOB, "!j old");
    let laptop = second(&mut world, BOB);
    stop(&mut world, laptop);
    ask(&mut world, BOB, PeopleCommand::Block(cid, true));
    write(&mut world, BOB, ["!e old", "!j new"]);
    stop(&mut world, BOB);
    let laptop = come_back(&mut world, laptop, None);
    for is_on in [true, false] {
        ask(&mut world, laptop, PeopleCommand::Block(cid, is_on));
    }
    let desk = come_back(&mut world, BOB, None);
    for node in [desk, laptop] {
        let restored = world.nodes[node].restored();
        assert_eq!(
            BTreeSet::from_iter(restored.groups.iter().map(|place| place.group.as_str())),
            ["camp", "new"].into()
        );
        assert!(restored.people.iter().all(|person| !person.is_blocked));
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_second_computer_removes_and_invites() {
    let mut world = camp();
    write(&mut world, BOB, numbers(150));
    let laptop = second(&mut world, ANN);
    remove(&mut world, laptop, "cid");
    world.pass(20 * SECOND);
    assert!(key(&world, BOB) == key(&world, laptop) && world.nodes[CID].restored().groups.is_empty());
    let (invitation, dee) = (invite(&mut world, laptop), start(&mut world, "dee", None));
    accept(&mut world, dee, &invitation);
    world.pass(20 * SECOND);
    assert_eq!((members(&world, dee), stored(&mut world, dee, "#camp").len()), (3, 100));
}

#[test]
fn two_sides_with_one_computer_each_become_one() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    world.blocked = [(ANN, CID), (ANN, laptop), (BOB, CID), (BOB, laptop)].into();
    world.pass(30 * SECOND);
    assert_eq!([ANN, laptop].map(|node| members(&world, node)), [2, 2]);
    write(&mut world, CID, ["apart"]);
    world.blocked.clear();
    world.pass(30 * SECOND);
    assert_eq!([ANN, laptop].map(|node| members(&world, node)), [3, 1]);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["apart"]);
}

#[test]
fn a_computer_that_stands_aside_returns_although_an_earlier_question_to_the_tracker_fails() {
    let mut world = camp();
    let (laptop, camp) = (second(&mut world, ANN), world::group("camp"));
    let session = &mut world.nodes[laptop].session;
    session.groups.step_aside(&mut session.core, camp);
    world.pass(SECOND);
    let session = &mut world.nodes[laptop].session;
    session.groups.handle_join_answer(&mut session.core, camp, Err(QuestionFailure::Unavailable));
    world.pass(10 * SECOND);
    write(&mut world, BOB, ["afterwards"]);
    assert_eq!(stored(&mut world, laptop, "#camp"), ["afterwards"]);
}

#[test]
fn three_computers_stay_in_step() {
    let mut world = camp();
    let nodes = [BOB, ANN, second(&mut world, ANN), second(&mut world, ANN)];
    for node in nodes {
        run(&mut world, node, &node.to_string());
    }
    for node in nodes {
        assert_eq!(stored(&mut world, node, "#camp"), nodes.map(|node| node.to_string()));
    }
}

#[test]
fn what_a_second_computer_has_written_alone_waits_for_no_further_view() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    for node in [ANN, BOB, CID] {
        world.nodes[node].asleep = true;
    }
    let laptop = come_back(&mut world, laptop, None);
    run(&mut world, laptop, "from the train");
    stop(&mut world, laptop);
    for node in [ANN, BOB, CID] {
        world.nodes[node].asleep = false;
    }
    world.pass(30 * SECOND);
    world.restart(laptop);
    world.wait(ANN, |event| is_notice(event, "synced"));
    world.pass(SECOND);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["from the train"]);
}
