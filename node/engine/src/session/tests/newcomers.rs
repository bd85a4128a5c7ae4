//! What a member gives to someone whose joining he has missed.

use decury::group::HistoryBounds;
use decury_model::journal_record::SENDERS_MAX;

use super::people::{ANN, BOB, CID, EPOCH, camp, come_back, enter, stop};
use super::stories::{has_notice, numbers, stored, write};
use super::world::{SessionWorld, address};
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
    let since = Vec::from_iter(numbers(5).map(|number| format!("since {number}")));
    write(&mut world, bob, &since);
    let dee = come_back(&mut world, dee, None);
    assert!(stored(&mut world, dee, "#camp").ends_with(&since));
}
