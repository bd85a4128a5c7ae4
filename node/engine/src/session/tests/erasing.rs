//! A user deletes a conversation.

use decury_model::Origin;
use decury_test_support::ScratchDir;

use super::devices::second;
use super::people::{ANN, BOB, CID, camp, come_back, enter, stop};
use super::stories::{numbers, offer, run, typed, write};
use super::timeline::open;
use super::*;

const NONE: [&str; 0] = [];

fn erase(world: &mut SessionWorld, node: usize, chat: &str) {
    let answer = run(world, node, &format!("!erase {chat}"));
    assert!(is_notice(&answer, "erased"), "{answer:?}");
}

fn has_trace(world: &mut SessionWorld, node: usize, text: &str) -> bool {
    world.nodes[node].store.image().windows(text.len()).any(|bytes| bytes == text.as_bytes())
}

fn listed(world: &mut SessionWorld, node: usize) -> Vec<String> {
    let scene = open(world, node, "#camp");
    scene.conversations.iter().chain(&scene.former).map(|it| it.chat.into()).collect()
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
        assert!(!core.accept_private(Origin::Stored, bob, id, "regret".into()));
    }
}

#[test]
fn waiting_messages_go_with_their_conversation() {
    let mut world = camp();
    stop(&mut world, BOB);
    write(&mut world, ANN, ["!p bob regret"]);
    erase(&mut world, ANN, "@bob");
    assert!(!has_trace(&mut world, ANN, "regret"));
    come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert!(!has_trace(&mut world, ANN, "regret"));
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
