//! A user deletes a conversation.

use decury_model::messages::erasure::ErasureDates;
use decury_model::payload::device::SharedChat;
use decury_model::{Chat, KeyNotice, Origin};
use decury_test_support::ScratchDir;

use super::devices::second;
use super::people::{ANN, BOB, CID, camp, come_back, enter, stop};
use super::stories::{has_notice, numbers, offer, run, typed, write};
use super::timeline::open;
use super::world::group;
use super::*;

const NONE: [&str; 0] = [];

fn erase(world: &mut SessionWorld, node: usize, chat: &str) {
    let answer = run(world, node, &format!("!erase {chat}"));
    assert!(is_notice(&answer, "erased"), "{answer:?}");
}

pub(super) fn has_trace(world: &mut SessionWorld, node: usize, text: &str) -> bool {
    world.nodes[node].store.image().windows(text.len()).any(|bytes| bytes == text.as_bytes())
}

fn listed(world: &mut SessionWorld, node: usize) -> Vec<String> {
    let scene = open(world, node, "#camp");
    scene.conversations.iter().chain(&scene.former).map(|it| it.chat.into()).collect()
}

/// Returns whether a copy in the mailbox is out of reach, if a node has reported a recall.
pub(super) fn recalled(world: &SessionWorld, node: usize) -> Option<bool> {
    world.nodes[node].events.iter().find_map(|event| match event {
        SessionEvent::Notice { notice: Notice::Key(KeyNotice::Recalled { in_mailbox, .. }), .. } => {
            Some(*in_mailbox)
        }
        _ => None,
    })
}

fn restart(world: &mut SessionWorld, node: usize) -> usize {
    stop(world, node);
    let node = come_back(world, node, None);
    world.pass(30 * SECOND);
    node
}

#[test]
fn a_deleted_conversation_leaves_all_computers_and_a_new_message_starts_it_afresh() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    write(&mut world, BOB, ["!p ann regret 1"]);
    write(&mut world, ANN, ["!p bob regret 2", "!p cid stays"]);
    world.pass(5 * SECOND);
    assert!(has_trace(&mut world, laptop, "regret"));
    stop(&mut world, laptop);
    erase(&mut world, ANN, "@bob");
    let ann = restart(&mut world, ANN);
    let laptop = come_back(&mut world, laptop, None);
    world.pass(30 * SECOND);
    for node in [ann, laptop] {
        assert!(!has_trace(&mut world, node, "regret"));
        assert_eq!(listed(&mut world, node), ["#camp", "@cid"]);
    }

    write(&mut world, BOB, ["!p ann again"]);
    world.pass(30 * SECOND);
    for node in [ann, laptop] {
        assert_eq!(typed(&mut world, node, "@bob"), ["again"]);
        assert_eq!(listed(&mut world, node), ["#camp", "@bob", "@cid"]);
    }
    assert_eq!(typed(&mut world, BOB, "@ann"), ["regret 1", "regret 2", "again"]);
}

#[test]
fn a_message_that_the_user_could_not_see_outlasts_the_deletion() {
    let mut world = camp();
    write(&mut world, BOB, ["!p ann seen"]);
    stop(&mut world, ANN);
    write(&mut world, BOB, ["!p ann unseen"]);
    stop(&mut world, BOB);
    stop(&mut world, CID);
    world.stop_tracker();
    let ann = come_back(&mut world, ANN, None);
    write(&mut world, ann, ["!p bob later"]);
    erase(&mut world, ann, "@bob");
    come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert_eq!(typed(&mut world, ann, "@bob"), ["unseen"]);
}

#[test]
fn a_late_copy_of_a_deleted_message_stays_out_of_a_computer_that_never_had_it() {
    for is_restarted in [false, true] {
        let mut world = camp();
        write(&mut world, BOB, ["!p ann regret"]);
        let (bob, id) = world.nodes[ANN].store.restored().last_private[0];
        let ann = if is_restarted { restart(&mut world, ANN) } else { ANN };
        erase(&mut world, ann, "@bob");
        let laptop = second(&mut world, ann);
        let laptop = restart(&mut world, laptop);
        let core = &mut world.nodes[laptop].session.core;
        assert!(!core.accept_private(Origin::Stored, (bob, None), id, "regret".into()));
    }
}

#[test]
fn waiting_messages_go_with_their_conversation() {
    let mut world = camp();
    stop(&mut world, BOB);
    write(&mut world, ANN, ["!p bob regret"]);
    erase(&mut world, ANN, "@bob");
    assert!(!has_trace(&mut world, ANN, "regret"));
    assert_eq!(recalled(&world, ANN), Some(false));
    let bob = come_back(&mut world, BOB, None);
    write(&mut world, ANN, ["!p bob later"]);
    world.pass(60 * SECOND);
    for node in [ANN, bob] {
        assert!(!has_trace(&mut world, node, "regret"));
    }
    assert_eq!(typed(&mut world, bob, "@ann"), ["later"]);
}

#[test]
fn a_recall_leaves_the_letters_of_groups_in_the_mailbox() {
    let mut world = routes::camp();
    for node in [BOB, CID] {
        stop(&mut world, node);
    }
    write(&mut world, ANN, ["for the group", "!p cid regret"]);
    world.pass(10 * SECOND);
    erase(&mut world, ANN, "@cid");
    assert_eq!(recalled(&world, ANN), Some(false));
    stop(&mut world, ANN);
    let cid = come_back(&mut world, CID, None);
    assert_eq!(typed(&mut world, cid, "#camp"), ["for the group"]);
    assert!(!has_trace(&mut world, cid, "regret"));
}

#[test]
fn the_user_hears_of_a_letter_that_cannot_be_recalled() {
    let mut world = routes::camp();
    stop(&mut world, BOB);
    write(&mut world, ANN, ["!p bob regret"]);
    world.stop_tracker();
    world.pass(SECOND);
    erase(&mut world, ANN, "@bob");
    assert_eq!(recalled(&world, ANN), Some(true));
}

#[test]
fn a_line_that_no_one_has_got_leaves_no_more() {
    for is_leaving in [false, true] {
        let mut world = camp();
        world.stop_tracker();
        for node in [BOB, CID] {
            stop(&mut world, node);
        }
        write(&mut world, ANN, ["regret"]);
        if is_leaving {
            write(&mut world, ANN, ["!e camp"]);
            world.pass(30 * SECOND);
        }
        erase(&mut world, ANN, "camp");
        let bob = come_back(&mut world, BOB, None);
        world.pass(60 * SECOND);
        assert!(!has_trace(&mut world, bob, "regret"));
        let roster = &world.nodes[bob].store.restored().rosters[&group("camp")];
        assert_eq!(roster.values().any(|entry| entry.has_left), is_leaving);
    }
}

#[test]
fn a_title_goes_with_the_conversation_of_a_group_that_the_user_has_left() {
    let mut world = camp();
    run(&mut world, ANN, "!topic Regretted plans");
    erase(&mut world, BOB, "camp");
    assert!(has_trace(&mut world, BOB, "Regretted"), "he is still in the group");
    run(&mut world, BOB, "!e camp");
    erase(&mut world, BOB, "camp");
    assert!(!has_trace(&mut world, BOB, "Regretted"));
}

#[test]
fn a_deletion_holds_up_only_its_own_conversation_and_an_early_end_says_so() {
    let mut world = camp();
    write(&mut world, ANN, ["stays", "!p bob regret"]);
    let (now, session) = (world.now, &mut world.nodes[ANN].session);
    let bob = Chat::User("bob".parse().unwrap());
    session.submit(now, InputLine { re: Some(100), command: Command::Erase(bob) });
    // The store answers the inventory, and is then slow.
    world.nodes[ANN].disk = world::TestDisk::Stalled;
    while let Some(task) = world.nodes[ANN].take_task() {
        if matches!(task, decury_model::StoreTask::Inventory(..)) {
            break;
        }
    }
    let tasks = world.nodes[ANN].writing.len();
    let replies = world.nodes[ANN].write(now, tasks);
    world.nodes[ANN].reply(now, replies);
    let session = &world.nodes[ANN].session;
    assert!(session.is_history_behind(bob) && !session.is_history_behind(Chat::Group(group("camp"))));

    world.submit(ANN, Command::Quit);
    world.pass(3 * SECOND);
    world.nodes[ANN].disk = world::TestDisk::Working;
    world.wait(ANN, |event| is_notice(event, "traces_remain"));
}

#[test]
fn the_front_ends_hear_of_a_deletion_that_a_crash_has_kept_from_them() {
    let mut world = camp();
    write(&mut world, ANN, ["!p bob regret"]);
    let before = world.nodes[ANN].store.clone();
    erase(&mut world, ANN, "@bob");
    let (chat, erasure) = world.nodes[ANN].restored().erasures.pop_first().unwrap();
    assert_eq!(world.nodes[ANN].restored().unreported_erasures, []);
    stop(&mut world, ANN);
    world.nodes[ANN].store = before;
    let place = decury_model::records::journal_record::ErasedOn::ThisComputer;
    world.nodes[ANN].store.plant(decury_model::JournalRecord::Erased(chat, Box::new(erasure), place));

    let ann = come_back(&mut world, ANN, None);
    assert!(world.nodes[ann].events.iter().any(|event| event.dropped().is_some()));
    let ann = restart(&mut world, ann);
    assert!(!has_notice(&world, ann, "erased"));
}

#[test]
fn an_edit_of_a_deleted_line_is_dropped_and_later_letters_still_come() {
    let mut world = camp();
    write(&mut world, BOB, ["first"]);
    erase(&mut world, ANN, "camp");
    write(&mut world, BOB, ["!edit last regret", "!p ann first"]);
    erase(&mut world, ANN, "@bob");
    stop(&mut world, ANN);
    write(&mut world, BOB, ["!edit last regret", "!p ann later"]);
    stop(&mut world, BOB);
    let ann = come_back(&mut world, ANN, None);
    world.pass(60 * SECOND);
    assert!(!has_trace(&mut world, ann, "regret"));
    assert_eq!(typed(&mut world, ann, "@bob"), ["later"]);
}

#[test]
fn a_withdrawal_outlasts_the_deletion_of_its_conversation() {
    let mut world = camp();
    write(&mut world, ANN, ["regret"]);
    world.stop_tracker();
    for node in [BOB, CID] {
        stop(&mut world, node);
    }
    write(&mut world, ANN, ["!unsend last"]);
    erase(&mut world, ANN, "camp");
    restart(&mut world, ANN);
    let bob = come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert!(!has_trace(&mut world, bob, "regret"));
}

#[test]
fn a_withdrawal_from_a_second_computer_outlasts_the_deletion_too() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    write(&mut world, ANN, ["regret"]);
    world.pass(5 * SECOND);
    for node in [ANN, BOB, CID] {
        stop(&mut world, node);
    }
    world.pass(30 * SECOND);
    write(&mut world, laptop, ["!unsend last"]);
    erase(&mut world, laptop, "camp");
    come_back(&mut world, ANN, None);
    world.pass(30 * SECOND);
    stop(&mut world, laptop);
    let bob = come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert!(!has_trace(&mut world, bob, "regret"));
}

/// Lets Ann write on a laptop that is two hours ahead, while her desktop is off. Returns the laptop, which is off too.
fn write_ahead(world: &mut SessionWorld) -> usize {
    let laptop = second(world, ANN);
    write(world, BOB, ["!p ann regret 1"]);
    stop(world, ANN);
    let (now, core) = (world.now, &world.nodes[laptop].session.core);
    let epoch = core.time_of_day() - now.as_micros() + 2 * 3_600 * 1_000_000;
    world.nodes[laptop].session.set_epoch(now, epoch);
    write(world, laptop, ["!p bob regret 2"]);
    stop(world, laptop);
    laptop
}

#[test]
fn no_clock_decides_what_a_deletion_takes() {
    let mut world = camp();
    let laptop = write_ahead(&mut world);
    let laptop = come_back(&mut world, laptop, None);
    erase(&mut world, laptop, "@bob");
    stop(&mut world, laptop);
    stop(&mut world, BOB);
    let desktop = come_back(&mut world, ANN, None);
    stop(&mut world, desktop);
    let bob = come_back(&mut world, BOB, None);
    write(&mut world, bob, ["!p ann later"]);
    stop(&mut world, bob);
    let desktop = come_back(&mut world, desktop, None);
    let laptop = come_back(&mut world, laptop, None);
    world.pass(30 * SECOND);
    for node in [desktop, laptop] {
        assert_eq!(typed(&mut world, node, "@bob"), ["later"]);
        assert!(!has_trace(&mut world, node, "regret"));
    }
}

#[test]
fn release_0_6_deletes_what_it_had_and_its_echo_deletes_nothing() {
    let mut world = camp();
    write(&mut world, BOB, ["!p ann regret"]);
    let (bob, heard) = world.nodes[ANN].store.restored().last_private[0];
    write(&mut world, BOB, ["!p ann later"]);
    let chat = SharedChat::Private(bob.into(), world.nodes[BOB].session.core.me);
    let tell = |world: &mut SessionWorld, dates| {
        world.nodes[ANN].session.follow_dated_erasure(&chat, dates);
        world.pass(SECOND);
    };
    // That computer's clock has been far ahead.
    tell(&mut world, ErasureDates { sort_time: 2 * heard.count, at: heard.count, heard: Some(heard) });
    assert_eq!(typed(&mut world, ANN, "@bob"), ["later"]);
    assert!(has_notice(&world, ANN, "erased"));

    erase(&mut world, ANN, "@bob");
    let told = world.nodes[ANN].store.restored().erasures[&Chat::User(bob)].dates;
    tell(&mut world, told);
    let erasure = &world.nodes[ANN].store.restored().erasures[&Chat::User(bob)];
    assert_eq!(erasure.by_dates.and_then(|dates| dates.heard), Some(heard));
}

#[test]
fn sync_lists_the_deleted_messages_only_once() {
    let mut world = camp();
    stop(&mut world, CID);
    write(&mut world, BOB, numbers(600));
    let sent = |world: &SessionWorld| world.nodes[BOB].session.endpoint().traffic().bytes_sent;
    let before = sent(&world);
    erase(&mut world, ANN, "camp");
    let ann = restart(&mut world, ANN);
    let first = sent(&world) - before;
    restart(&mut world, ann);
    let second = sent(&world) - before - first;
    assert!(first > second + 600 * 20, "{first} and {second} bytes");
}

#[test]
fn a_script_finds_nothing_right_after_a_deletion() {
    let mut world = camp();
    write(&mut world, BOB, ["regret"]);
    world.type_line(ANN, "!erase camp");
    assert_eq!(typed(&mut world, ANN, "#camp"), NONE);
}

#[test]
fn no_member_brings_a_deleted_group_back_to_an_old_or_a_new_computer() {
    let (mut world, scratch) = (camp(), ScratchDir::new());
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    write(&mut world, BOB, ["regret"]);
    offer(&mut world, BOB, &scratch.write("regret.txt", 9));
    world.pass(5 * SECOND);
    erase(&mut world, ANN, "camp");
    write(&mut world, BOB, ["later"]);
    let laptop = come_back(&mut world, laptop, None);
    let new = second(&mut world, ANN);
    // The others now take Ann's place in the view, and catch up with Bob.
    stop(&mut world, ANN);
    world.pass(60 * SECOND);
    for node in [laptop, new] {
        assert_eq!(typed(&mut world, node, "#camp"), ["later"]);
    }
    for node in [ANN, laptop, new] {
        assert!(!has_trace(&mut world, node, "regret"));
    }
}

#[test]
fn a_deletion_shows_a_newcomer_no_more_of_the_past() {
    let mut world = camp();
    write(&mut world, BOB, numbers(150));
    erase(&mut world, ANN, "camp");
    stop(&mut world, BOB);
    stop(&mut world, CID);
    let ann = restart(&mut world, ANN);
    let dee = enter(&mut world, "dee", ann, None);
    come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert!(typed(&mut world, dee, "#camp").len() <= 100);
    assert_eq!(typed(&mut world, ann, "#camp"), NONE);
}

#[test]
fn a_newcomer_gets_the_recent_messages_from_a_member_who_has_not_deleted_them() {
    for deleter in [ANN, BOB, CID] {
        let mut world = camp();
        write(&mut world, BOB, ["one", "two"]);
        world.pass(5 * SECOND);
        erase(&mut world, deleter, "camp");
        let dee = enter(&mut world, "dee", ANN, None);
        assert_eq!(typed(&mut world, dee, "#camp"), ["one", "two"]);
    }
}

#[test]
fn a_withdrawal_after_a_deletion_takes_no_line_of_another_conversation() {
    let mut world = camp();
    write(&mut world, ANN, ["innocent", "!p bob oops"]);
    erase(&mut world, ANN, "@bob");
    let SessionEvent::Error { text, .. } = run(&mut world, ANN, "!unsend last") else { panic!() };
    assert_eq!(text.to_string(), "there is no message of ann in your conversation with bob");
    assert_eq!(typed(&mut world, ANN, "#camp"), ["innocent"]);
}

#[test]
fn a_former_group_and_a_blocked_person_leave_the_list() {
    let mut world = camp();
    write(&mut world, BOB, ["hello", "!p cid hello"]);
    run(&mut world, CID, "!block bob");
    run(&mut world, ANN, "!remove cid");
    world.pass(10 * SECOND);
    assert_eq!(listed(&mut world, CID), ["#camp", "@bob"]);
    erase(&mut world, CID, "#camp");
    erase(&mut world, CID, "@bob");
    assert_eq!(listed(&mut world, CID), NONE);
    assert_eq!(code(&world.answer(CID, "!erase bob")), Some(ErrorCode::NotAMember));
    assert_eq!(code(&world.answer(CID, "!erase @cid")), Some(ErrorCode::NoSuchUser));
}
