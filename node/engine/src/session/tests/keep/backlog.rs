//! Tests of messages that a member could not store at once.

use decury_model::messages::rows::MessageRange;

use super::super::world::address;
use super::*;

/// Creates a world in which bob is away, and ann has no tracker to store these messages.
fn with_backlog(names: &[&str], texts: &[&str]) -> SessionWorld {
    let mut world = with_subscription(names, "causal");
    let bob = names.len() - 1;
    quit(&mut world, bob);
    (0..bob).for_each(|node| bar(&mut world, node));
    world.pass(20 * SECOND);
    say(&mut world, 0, texts);
    world.pass(10 * SECOND);
    world
}

/// Returns the id of the last message that ann has written.
fn last_id(world: &SessionWorld) -> MessageId {
    world.nodes[0].restored().former[&group("lobby")].messages.last().unwrap().id
}

/// Gives ann her tracker back, and returns a node of bob that starts when she is gone.
fn store_and_return(world: &mut SessionWorld, bob: usize) -> usize {
    world.barred.clear();
    world.pass(30 * SECOND);
    (0..world.nodes.len()).for_each(|node| world.kill(node));
    world.pass(20 * SECOND);
    returns(world, bob)
}

#[test]
fn a_long_message_is_not_mixed_with_the_parts_of_an_earlier_attempt() {
    let long = "x".repeat(20_000);
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    say(&mut world, 0, &["one"]);
    let last = last_id(&world);
    post_parts(&mut world, 0, MessageId { count: last.count + 1, ..last }, [&[], &[0; 20_000]], 1);
    say(&mut world, 0, &[&long]);
    let bob = store_and_return(&mut world, 1);
    assert_eq!(world.nodes[bob].texts(), ["one", &long]);
}

#[test]
fn a_report_about_a_namesake_settles_nothing() {
    let mut world = with_backlog(&["ann", "cid", "bob"], &["one"]);
    let (cid, group, last) = (&world.nodes[1].session.core, group("lobby"), last_id(&world));
    let subscription = cid.letters.subscription(GroupId::of(group, Order::Causal));
    let stored = [MessageRange { sender: last.sender, first: 1, last: last.count }].into_iter().collect();
    let payload = KeeperReport { group, user: "bob".parse().unwrap(), subscription, stored }.encode();
    let report = ReceivedDatagram { from: cid.endpoint.incarnation(), payload };
    world.kill(1);
    let ann = &mut world.nodes[0].session;
    ann.keeper.handle_datagram(&mut ann.core, &report);
    let bob = store_and_return(&mut world, 2);
    assert_eq!(world.nodes[bob].texts(), ["one"]);
}

#[test]
fn a_member_who_crashes_just_after_its_return_still_gets_what_has_waited() {
    let mut world = with_backlog(&["ann", "bob"], &["one"]);
    // Later messages push the first one out of those that count as recent.
    say(&mut world, 0, &["two"]);
    world.peers = vec![address(0)];
    let brief = returns(&mut world, 1);
    assert_eq!(world.nodes[brief].texts(), ["one", "two"]);
    world.kill(brief);
    // The next node starts from the disk as it was before.
    let bob = store_and_return(&mut world, 1);
    assert_eq!(world.nodes[bob].texts(), ["one", "two"]);
}

/// Returns what bob gets if ann restarts with a backlog whose first message is not in her history.
fn backlog_without_first(was_saved: bool) -> Vec<String> {
    let mut world = with_backlog(&["ann", "bob"], &["one", "two"]);
    quit(&mut world, 0);
    let (group, user, mut first) = (group("lobby"), "bob".parse().unwrap(), last_id(&world));
    // Its sender has written nothing since.
    first.sender.join += 1;
    world.nodes[0].store.plant(JournalRecord::Backlog { group, user, first: Some(first) });
    if was_saved {
        world.nodes[0].store.plant(JournalRecord::Known { group, last: vec![first] });
    }
    returns(&mut world, 0);
    let bob = store_and_return(&mut world, 1);
    world.nodes[bob].texts()
}

#[test]
fn a_backlog_continues_although_its_first_message_has_left_the_history() {
    assert_eq!(backlog_without_first(true), ["one", "two"]);
}

#[test]
fn a_backlog_does_not_reach_back_before_a_first_message_that_was_never_saved() {
    assert_eq!(backlog_without_first(false), [""; 0]);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_mailbox_that_was_full_gets_what_a_crash_costs_after_the_return() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    (0..MAILBOX_MESSAGES + 5).for_each(|number| say(&mut world, 0, &[&number.to_string()]));
    let brief = returns(&mut world, 1);
    world.kill(brief);
    say(&mut world, 0, &["unnoticed"]);
    let bob = store_and_return(&mut world, brief);
    assert_eq!(world.nodes[bob].texts(), ["unnoticed"]);
}
