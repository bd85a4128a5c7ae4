//! What a member gives to someone whose joining he has missed, and how deletions reach those whom sync tells nothing else.

use decury::group::HistoryBounds;
use decury_model::Chat;
use decury_model::records::journal_record::SENDERS_MAX;

use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, enter, stop};
use super::stories::{has_notice, numbers, run, stored, write};
use super::world::{EPOCH, SessionWorld, address, group};
use super::*;

const YEAR: u64 = 365 * 24 * 3_600 * 1_000_000;

/// Starts a program again that keeps only so many messages for catching up, and whose clock was zero at `epoch`.
fn restart(world: &mut SessionWorld, former: usize, store: usize, epoch: u64) -> usize {
    world.peers = (0..world.nodes.len()).filter(|node| !world.nodes[*node].asleep).map(address).collect();
    let (node, now) = (world.restart(former), world.now);
    world.nodes[node].session.set_bounds(HistoryBounds { store, ..HistoryBounds::default() }, SENDERS_MAX);
    world.nodes[node].session.set_epoch(now, epoch);
    world.pass(10 * SECOND);
    node
}

/// Lets Dee join while Bob is away. He then meets her, and catching up brings him none of her latest messages.
///
/// Returns Ann and Dee, who are off again, and Bob.
fn meet_behind(world: &mut SessionWorld, bobs_epoch: u64) -> [usize; 3] {
    stop(world, BOB);
    stop(world, ANN);
    write(world, CID, ["alone"; 6]);
    stop(world, CID);
    let ann = come_back(world, ANN, None);
    write(world, ann, numbers(105));
    let dee = enter(world, "dee", ann, None);
    stop(world, ann);
    stop(world, dee);
    // Cid's old messages are the last that she gets.
    let dee = restart(world, dee, 3, EPOCH);
    let cid = come_back(world, CID, None);
    stop(world, cid);
    let bob = restart(world, BOB, 3, bobs_epoch);
    assert!(has_notice(world, bob, "history_gap"));
    assert_eq!(stored(world, bob, "#camp"), ["alone"; 6]);
    stop(world, dee);
    [ann, dee, bob]
}

#[test]
fn a_member_whose_clock_is_behind_gives_a_newcomer_nothing_from_before_she_joined() {
    let mut world = camp();
    let [ann, dee, bob] = meet_behind(&mut world, EPOCH - YEAR);
    let ann = come_back(&mut world, ann, None);
    stop(&mut world, ann);
    assert_eq!(stored(&mut world, bob, "#camp")[6], "1");
    let dee = come_back(&mut world, dee, None);
    assert_eq!(stored(&mut world, dee, "#camp")[6], "6");
}

#[test]
fn a_member_whose_clock_was_ahead_gives_a_newcomer_all_that_follows_their_meeting() {
    let mut world = camp();
    let [_, dee, bob] = meet_behind(&mut world, EPOCH + YEAR);
    stop(&mut world, bob);
    let bob = restart(&mut world, bob, 3, EPOCH);
    let since = Vec::from_iter(numbers(105).map(|number| format!("since {number}")));
    write(&mut world, bob, &since);
    let dee = come_back(&mut world, dee, None);
    assert!(stored(&mut world, dee, "#camp").ends_with(&since));
}

/// Lets Dee get a message from Cid, who has missed its deletion. Ann then brings her `store` later ones by catching up.
fn check_deletion_before_joining(store: u32) {
    let mut world = camp();
    write(&mut world, ANN, ["regretted"]);
    stop(&mut world, CID);
    stop(&mut world, BOB);
    run(&mut world, ANN, "!unsend last");
    write(&mut world, ANN, numbers(store + 1));
    stop(&mut world, ANN);
    let cid = come_back(&mut world, CID, None);
    write(&mut world, cid, ["later than the deletion"]);
    let dee = enter(&mut world, "dee", cid, None);
    stop(&mut world, cid);
    assert_eq!(stored(&mut world, dee, "#camp")[0], "regretted");
    restart(&mut world, ANN, store as usize, EPOCH);
    assert_eq!(stored(&mut world, dee, "#camp")[..2], ["(deleted)", "2"]);
}

#[test]
fn a_deletion_from_before_she_joined_reaches_a_newcomer_with_few_messages() {
    check_deletion_before_joining(120);
}

#[test]
fn a_deletion_from_before_she_joined_reaches_a_newcomer_with_many_messages() {
    check_deletion_before_joining(300);
}

#[test]
fn a_newcomer_passes_on_a_deletion_of_a_message_that_she_has_never_had() {
    let mut world = camp();
    let SessionEvent::Sent { id, .. } = world.answer(ANN, "regretted") else { panic!() };
    write(&mut world, ANN, numbers(300));
    stop(&mut world, CID);
    stop(&mut world, BOB);
    run(&mut world, ANN, &format!("!unsend {id}"));
    write(&mut world, ANN, numbers(5));
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, ANN);
    stop(&mut world, dee);
    restart(&mut world, dee, 3, EPOCH);
    let bob = come_back(&mut world, BOB, None);
    assert_eq!(stored(&mut world, bob, "#camp")[..2], ["(deleted)", "1"]);
}

#[test]
fn a_member_who_has_left_gets_the_deletions_of_that_time_on_joining_again() {
    let mut world = camp();
    write(&mut world, ANN, ["regretted"]);
    run(&mut world, BOB, "!e camp");
    stop(&mut world, BOB);
    run(&mut world, ANN, "!unsend last");
    write(&mut world, ANN, numbers(101));
    let invitation = invite(&mut world, ANN);
    let bob = come_back(&mut world, BOB, None);
    accept(&mut world, bob, &invitation);
    world.pass(10 * SECOND);
    assert_eq!(stored(&mut world, bob, "#camp"), ["(deleted)"]);
}

#[test]
fn a_private_deletion_during_a_block_takes_effect_after_it() {
    let mut world = camp();
    let SessionEvent::PrivateSent { id, .. } = run(&mut world, ANN, "!p bob regretted") else { panic!() };
    run(&mut world, BOB, "!block ann");
    run(&mut world, ANN, &format!("!unsend {id}"));
    run(&mut world, ANN, "!p bob unwanted");
    run(&mut world, BOB, "!unblock ann");
    assert_eq!(stored(&mut world, BOB, "@ann"), ["(deleted)"]);
}

#[test]
fn a_newcomer_learns_the_times_of_writing_although_the_oldest_member_is_a_library_program() {
    let mut world = camp();
    world.add_bot(ANN);
    for node in [ANN, BOB, CID] {
        stop(&mut world, node);
    }
    let ann = come_back(&mut world, ANN, None);
    write(&mut world, ann, ["an hour ago"]);
    world.pass(3_600 * SECOND);

    let dan = enter(&mut world, "dan", ann, None);
    world.pass(10 * SECOND);
    let listed = |node: usize| world.nodes[node].store.listed(Chat::Group(group("camp")));
    assert!(listed(ann)[0].written.is_some());
    assert_eq!(listed(dan), listed(ann));
}

#[test]
fn whoever_catches_up_from_a_library_program_learns_when_its_lines_and_those_of_others_were_written() {
    let mut world = camp();
    world.add_bot(ANN);
    stop(&mut world, BOB);
    stop(&mut world, CID);
    world.write_as_bot("smoke");
    world.write_as_bot("in the kitchen");
    write(&mut world, ANN, ["coming"]);
    world.pass(SECOND);
    let listed = |world: &super::world::SessionWorld, node: usize| {
        world.nodes[node].store.listed(Chat::Group(group("camp")))
    };
    let seen = listed(&world, ANN);
    assert_eq!(seen.iter().filter(|it| it.written.is_some()).count(), 3);
    stop(&mut world, ANN);
    world.pass(3_600 * SECOND);

    let bob = come_back(&mut world, BOB, None);
    world.pass(10 * SECOND);
    assert_eq!(listed(&world, bob), seen);
}
