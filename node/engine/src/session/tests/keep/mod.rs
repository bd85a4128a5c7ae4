//! Tests of a group's messages for members who are away: each comes once and in order, even if the others are gone.

mod backlog;

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::{GroupId, MessageId};
use decury::base::rng::Rng;
use decury::endpoint::{ReceivedDatagram, Spread, StoredMessage};
use decury::order::Order;
use decury_model::groups::roster::ROSTER_ENTRIES;
use decury_model::in_group;
use decury_model::payload::{group_codec, private_codec};
use decury_model::{Command, ErrorCode, JournalRecord, SessionEvent, Ticket};
use decury_tracker::limits::MAILBOX_MESSAGES;

use super::account::with_accounts;
use super::people::{come_back, start, stop};
use super::world::{SessionWorld, address, group, tracker_address};
use super::{SECOND, answered, code, is_notice, post_parts, quit};
use crate::rig::NodeDisk;
use crate::session::keeper::report::KeeperReport;

/// Creates a world in which these users are in a group, and the last one wants its messages while away.
pub(super) fn with_subscription(names: &[&str], order: &str) -> SessionWorld {
    let mut world = with_accounts(names);
    for node in 0..names.len() {
        world.join(node, &format!("!j lobby {order}"));
        world.pass(SECOND);
    }
    keep(&mut world, names.len() - 1, true);
    world
}

fn keep(world: &mut SessionWorld, node: usize, is_on: bool) {
    world.submit(node, Command::Keep { group: group("lobby"), is_on });
    world.wait(node, |event| is_notice(event, if is_on { "keep_on" } else { "keep_off" }));
    world.pass(SECOND);
}

fn returns(world: &mut SessionWorld, node: usize) -> usize {
    let node = world.restart(node);
    world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    world.pass(5 * SECOND);
    node
}

/// Takes the tracker away from a node.
fn bar(world: &mut SessionWorld, node: usize) {
    world.kill(node);
    world.nodes[node].asleep = false;
    world.barred.insert(node);
}

fn say(world: &mut SessionWorld, node: usize, texts: &[&str]) {
    for text in texts {
        world.type_line(node, text);
        world.pass(Duration::from_millis(10));
    }
}

/// Checks what a node has shown since its start. All of that came from before.
fn check(world: &SessionWorld, node: usize, expected: &[&str]) {
    assert_eq!(world.nodes[node].texts(), expected);
    let events = &world.nodes[node].events;
    assert!(!events.iter().any(|event| is_notice(event, "history_gap")));
    assert!(!events.iter().any(|event| matches!(event, in_group!(message) if !message.caught_up)));
}

#[test]
fn a_member_who_is_away_gets_everything_once_although_all_others_are_gone() {
    for order in ["fifo", "causal", "total", "safe"] {
        let mut world = with_subscription(&["ann", "bob", "cid"], order);
        quit(&mut world, 2);
        let long = "x".repeat(60_000);
        say(&mut world, 0, &["one", &long]);
        say(&mut world, 1, &["three"]);
        quit(&mut world, 1);
        world.type_line(0, "four");
        quit(&mut world, 0);
        let cid = returns(&mut world, 2);
        check(&world, cid, &["one", &long, "three", "four"]);
        let ann = returns(&mut world, 0);
        world.pass(20 * SECOND);
        check(&world, cid, &["one", &long, "three", "four"]);
        quit(&mut world, cid);
        quit(&mut world, ann);
        let cid = returns(&mut world, cid);
        check(&world, cid, &[]);
    }
}

#[test]
fn a_message_that_comes_with_its_deletion_shows_no_text() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    say(&mut world, 0, &["stays", "regretted"]);
    world.pass(5 * SECOND);
    say(&mut world, 0, &["!unsend last"]);
    world.pass(5 * SECOND);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    let events = format!("{:?}", world.nodes[bob].events);
    assert!(events.contains("stays") && !events.contains("regretted"), "{events}");
}

#[test]
fn messages_that_come_both_ways_appear_once() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    say(&mut world, 0, &["one", "two"]);
    let bob = returns(&mut world, 1);
    check(&world, bob, &["one", "two"]);
    quit(&mut world, 0);
    quit(&mut world, bob);
    let bob = returns(&mut world, bob);
    check(&world, bob, &[]);
}

#[test]
fn the_next_member_goes_on_when_the_first_one_crashes() {
    let mut world = with_subscription(&["ann", "bob", "cid"], "causal");
    quit(&mut world, 2);
    say(&mut world, 0, &["one"]);
    say(&mut world, 1, &["two"]);
    world.kill(0);
    say(&mut world, 1, &["three"]);
    world.pass(20 * SECOND);
    say(&mut world, 1, &["four"]);
    world.pass(SECOND);
    world.kill(1);
    world.pass(20 * SECOND);
    let cid = returns(&mut world, 2);
    check(&world, cid, &["one", "two", "three", "four"]);
}

#[test]
fn a_member_who_crashes_misses_nothing() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    world.kill(1);
    say(&mut world, 0, &["one", "two"]);
    world.pass(20 * SECOND);
    say(&mut world, 0, &["three"]);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    check(&world, bob, &["one", "two", "three"]);
}

#[test]
fn a_member_also_stores_what_it_gets_as_history() {
    let mut world = with_subscription(&["dan", "ann", "bob"], "causal");
    quit(&mut world, 2);
    quit(&mut world, 1);
    bar(&mut world, 0);
    world.pass(20 * SECOND);
    say(&mut world, 0, &["one", "two"]);
    let ann = returns(&mut world, 1);
    assert_eq!(world.nodes[ann].texts(), ["one", "two"]);
    say(&mut world, 0, &["three"]);
    say(&mut world, ann, &["four"]);
    world.pass(10 * SECOND);
    quit(&mut world, 0);
    quit(&mut world, ann);
    let bob = returns(&mut world, 2);
    check(&world, bob, &["one", "two", "three", "four"]);
}

/// Puts a letter with these messages into the mailbox of bob, who is node 1.
fn write_letter(world: &mut SessionWorld, from: usize, ticket: Ticket, messages: &[StoredMessage]) {
    let id = MessageId { sender: world.nodes[from].session.core.endpoint.reserve_id(), count: 1 };
    let bytes: Vec<u8> = messages.iter().flat_map(StoredMessage::encode).collect();
    let payload = private_codec::encode_group_letter(ticket, &[], &bytes);
    post_parts(world, from, id, [&[], &payload], 1);
    world.pass(SECOND);
}

fn ticket_of_bob(world: &SessionWorld) -> Ticket {
    world.nodes[1].session.core.letters.subscription(GroupId::of(group("lobby"), Order::Causal)).ticket
}

#[test]
fn messages_that_letters_lack_come_when_a_member_who_has_them_is_back() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    bar(&mut world, 0);
    world.pass(20 * SECOND);
    say(&mut world, 0, &["one", "two", "three", "four"]);
    let eve = world.add("eve", true);
    world.wait(eve, |event| matches!(event, SessionEvent::Ready { .. }));
    let said = world.nodes[0].restored().former[&group("lobby")].messages.clone();
    let ticket = ticket_of_bob(&world);
    write_letter(&mut world, eve, ticket, &said[said.len() - 2..]);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    assert_eq!(world.nodes[bob].texts(), ["three", "four"]);
    assert!(world.nodes[bob].events.iter().any(|event| is_notice(event, "history_gap")));
    quit(&mut world, bob);
    let bob = returns(&mut world, bob);
    check(&world, bob, &[]);
    returns(&mut world, 0);
    check(&world, bob, &["one", "two"]);
}

#[test]
fn a_restarted_member_stores_what_it_could_not_without_a_tracker() {
    for end in [quit, SessionWorld::kill] {
        let mut world = with_subscription(&["ann", "bob"], "causal");
        quit(&mut world, 1);
        say(&mut world, 0, &["one"]);
        bar(&mut world, 0);
        world.pass(20 * SECOND);
        say(&mut world, 0, &["two", "three"]);
        end(&mut world, 0);
        let ann = returns(&mut world, 0);
        say(&mut world, ann, &["four"]);
        quit(&mut world, ann);
        assert_eq!(world.nodes[ann].restored().backlogs, [].into());
        let bob = returns(&mut world, 1);
        check(&world, bob, &["one", "two", "three", "four"]);
    }
}

#[test]
fn a_member_says_what_precedes_its_letters_although_it_has_restarted() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    bar(&mut world, 0);
    world.pass(20 * SECOND);
    say(&mut world, 0, &["question"]);
    quit(&mut world, 0);
    // Her disk does not say that the question waits, as if a letter with it had been stored and then lost.
    let (group, user) = (group("lobby"), "bob".parse().unwrap());
    world.nodes[0].store.plant(JournalRecord::Backlog { group, user, first: None });
    let ann = returns(&mut world, 0);
    say(&mut world, ann, &["answer"]);
    world.pass(SECOND);
    quit(&mut world, ann);
    let bob = returns(&mut world, 1);
    assert_eq!(world.nodes[bob].texts(), ["answer"]);
    assert!(world.nodes[bob].events.iter().any(|event| is_notice(event, "history_gap")));
    returns(&mut world, ann);
    assert_eq!(world.nodes[bob].texts(), ["answer", "question"]);
}

#[test]
fn new_members_learn_the_subscription_and_restarted_ones_remember_it() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    let joins = |world: &mut SessionWorld, name| {
        let node = world.add(name, true);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
        world.join(node, "!j lobby");
        world.pass(SECOND);
        node
    };
    let cid = joins(&mut world, "cid");
    quit(&mut world, 0);
    quit(&mut world, 1);
    let dan = joins(&mut world, "dan");
    quit(&mut world, cid);
    say(&mut world, dan, &["one"]);
    quit(&mut world, dan);
    let ann = returns(&mut world, 0);
    say(&mut world, ann, &["two"]);
    quit(&mut world, ann);
    let bob = returns(&mut world, 1);
    check(&world, bob, &["one", "two"]);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_full_mailbox_leaves_a_gap_until_the_others_are_back() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    let texts: Vec<String> = (0..MAILBOX_MESSAGES + 5).map(|number| number.to_string()).collect();
    texts.iter().for_each(|text| say(&mut world, 0, &[text]));
    world.wait(0, |event| code(event) == Some(ErrorCode::MailboxFull));
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    assert_eq!(world.nodes[bob].texts(), texts[..MAILBOX_MESSAGES]);
    assert!(world.nodes[bob].events.iter().any(|event| is_notice(event, "history_gap")));
    returns(&mut world, 0);
    assert_eq!(world.nodes[bob].texts(), texts);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_mailbox_full_of_private_messages_leaves_a_gap_too() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    for number in 0..MAILBOX_MESSAGES {
        world.type_line(0, &format!("!p bob {number}"));
        world.pass(Duration::from_millis(10));
    }
    say(&mut world, 0, &["one"]);
    world.pass(SECOND);
    world.kill(0);
    let bob = returns(&mut world, 1);
    assert!(world.nodes[bob].texts().is_empty());
    assert!(world.nodes[bob].events.iter().any(|event| is_notice(event, "history_gap")));
}

#[test]
fn only_someone_who_knows_the_ticket_can_write_a_letter_for_the_group() {
    for knows_ticket in [false, true] {
        let mut world = with_subscription(&["ann", "bob"], "causal");
        let ticket = if knows_ticket { ticket_of_bob(&world) } else { Ticket([7; 32]) };
        quit(&mut world, 1);
        let eve = world.add("eve", true);
        world.wait(eve, |event| matches!(event, SessionEvent::Ready { .. }));
        let id = MessageId { sender: world.nodes[eve].session.core.endpoint.reserve_id(), count: 1 };
        let forged = StoredMessage::direct(id, "ann".parse().unwrap(), group_codec::encode(b"forged"));
        write_letter(&mut world, eve, ticket, &[forged]);
        let bob = returns(&mut world, 1);
        assert_eq!(world.nodes[bob].texts(), if knows_ticket { &["forged"][..] } else { &[] });
        let is_unproven = |event: &SessionEvent| matches!(event, in_group!(message) if !message.proven);
        assert_eq!(world.nodes[bob].events.iter().any(is_unproven), knows_ticket);
    }
}

/// In idle mode, Ann notices only when she writes that Bob is gone.
#[test]
fn a_member_whose_machine_sleeps_misses_nothing() {
    for order in ["causal", "total"] {
        let mut world = with_subscription(&["ann", "bob"], order);
        world.nodes[1].asleep = true;
        world.nodes[1].events.clear();
        world.pass(3 * SECOND);
        say(&mut world, 0, &["one"]);
        quit(&mut world, 0);
        world.nodes[1].asleep = false;
        world.pass(10 * SECOND);
        assert_eq!(world.nodes[1].texts(), ["one"], "{order}");
    }
}

#[test]
fn an_author_who_ends_at_once_fills_the_sleepers_mailbox_in_her_next_run() {
    for order in ["causal", "total"] {
        let mut world = with_subscription(&["ann", "bob"], order);
        world.nodes[1].asleep = true;
        say(&mut world, 0, &["one"]);
        world.nodes[0].session.quit(world.now);
        world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
        world.kill(1);
        let ann = returns(&mut world, 0);
        quit(&mut world, ann);
        let bob = returns(&mut world, 1);
        assert_eq!(world.nodes[bob].texts(), ["one"], "{order}");
    }
}

#[test]
fn letters_wait_until_a_new_computer_joins_their_group() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    quit(&mut world, 1);
    say(&mut world, 0, &["one", "two"]);
    quit(&mut world, 0);
    let restored = world.nodes[1].restored();
    world.nodes[1].store = NodeDisk::new("bob".parse().unwrap(), &restored.user);
    let bob = returns(&mut world, 1);
    world.wait(bob, |event| is_notice(event, "group_letters_wait"));
    world.join(bob, "!j lobby");
    world.pass(5 * SECOND);
    assert_eq!(world.nodes[bob].texts(), ["one", "two"]);
}

#[test]
fn letters_of_a_group_that_the_user_has_left_do_not_fill_the_mailbox() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    world.answer(1, "!e lobby");
    let said = world.nodes[0].restored().former[&group("lobby")].messages.clone();
    let ticket = ticket_of_bob(&world);
    write_letter(&mut world, 0, ticket, &said);
    assert_eq!(world.tracker.unwrap().directory().waiting_mail("bob".parse().unwrap()), None);
}

/// Lets three members talk, quit, crash, return, and lose the tracker at random. In the end all are back and have everything
/// once.
fn wander(seed: u64) {
    let names = ["ann", "bob", "cid"];
    let (mut world, mut rng) = (with_subscription(&names, "causal"), Rng::from_seed(seed));
    (0..2).for_each(|node| keep(&mut world, node, true));
    let mut nodes = [(0, true), (1, true), (2, true)];
    let mut runs = [vec![0], vec![1], vec![2]];
    for step in 0..60 {
        let user = rng.below(3) as usize;
        let (node, is_here) = nodes[user];
        match rng.below(10) {
            _ if !is_here => {
                let node = world.restart(node);
                world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
                nodes[user] = (node, true);
                runs[user].push(node);
            }
            0 => {
                quit(&mut world, node);
                nodes[user].1 = false;
            }
            1 => {
                world.kill(node);
                nodes[user].1 = false;
            }
            2 => bar(&mut world, node),
            3 => world.barred.clear(),
            _ if world.nodes[node].session.wants_input() => {
                world.type_line(node, &format!("{step} of {seed}"));
            }
            _ => {}
        }
        let longest = [10, 1_000, 10_000][rng.below(3) as usize];
        world.pass(Duration::from_millis(rng.below(longest)));
    }
    world.barred.clear();
    for ((node, is_here), runs) in nodes.into_iter().zip(&mut runs) {
        if !is_here {
            runs.push(returns(&mut world, node));
        }
    }
    world.pass(60 * SECOND);
    let shown = runs.each_ref().map(|runs| {
        let events = runs.iter().flat_map(|node| &world.nodes[*node].events);
        let texts = events.filter_map(|event| match event {
            in_group!({ text, .. }, again: false) => Some(text.safe().into_owned()),
            _ => None,
        });
        // The subscriptions have the same text.
        texts.filter(|text| !text.starts_with('(')).collect::<Vec<String>>()
    });
    // A line that is typed right before a crash may reach no one.
    let all: BTreeSet<&String> = shown.iter().flatten().collect();
    for (name, texts) in names.iter().zip(&shown) {
        let unique: BTreeSet<&String> = texts.iter().collect();
        let missing: Vec<_> = all.difference(&unique).collect();
        assert!(missing.is_empty(), "seed {seed}: {name} lacks {missing:?}");
        assert_eq!(texts.len(), unique.len(), "seed {seed}: {name} got something twice: {texts:?}");
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn everything_comes_once_however_members_come_and_go() {
    wander(0);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn everything_comes_once_with_further_seeds() {
    for seed in 1..10 {
        wander(seed);
    }
}

#[test]
fn a_node_without_a_tracker_cannot_subscribe() {
    let mut world = SessionWorld::deserted();
    (world.has_accounts, world.trackers) = (true, Vec::new());
    let ann = world.add("ann", true);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    world.join(ann, "!j lobby");
    world.submit(ann, Command::Keep { group: group("lobby"), is_on: true });
    world.wait(ann, |event| matches!(event, SessionEvent::Error { code: ErrorCode::BadCommand, .. }));
}

#[test]
fn nothing_is_stored_without_a_subscription() {
    let mut world = with_subscription(&["ann", "bob"], "causal");
    keep(&mut world, 1, false);
    quit(&mut world, 1);
    say(&mut world, 0, &["one"]);
    quit(&mut world, 0);
    let bob = returns(&mut world, 1);
    check(&world, bob, &[]);
}

#[test]
fn progress_says_when_a_message_is_stored_for_a_member_who_is_away() {
    let mut world = with_subscription(&["ann", "bob", "cid"], "causal");
    quit(&mut world, 2);
    // Ann stores it, and Bob learns that from her report.
    say(&mut world, 1, &["!progress on", "hello"]);
    let event = world.wait(1, |event| matches!(event, SessionEvent::Progress { state: Spread::Stored, .. }));
    assert!(matches!(event, SessionEvent::Progress { by, .. } if by.as_str() == "cid"));
}

#[test]
fn only_a_member_can_report_a_subscription() {
    let mut world = with_accounts(&["ann", "bob", "eve"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    world.pass(SECOND);
    let (eve, group) = (&world.nodes[2].session.core, group("lobby"));
    let subscription = eve.letters.subscription(GroupId::of(group, Order::Causal));
    let payload =
        KeeperReport { group, user: eve.config.name, subscription, stored: Default::default() }.encode();
    for (sender, subscriptions) in [(2, 0), (1, 1)] {
        let from = world.nodes[sender].session.core.endpoint.incarnation();
        let ann = &mut world.nodes[0].session;
        ann.keeper.handle_datagram(&mut ann.core, &ReceivedDatagram { from, payload: payload.clone() });
        world.pass(SECOND);
        assert_eq!(subscribers(&world).len(), subscriptions);
    }
}

#[test]
fn storage_is_promised_only_if_another_member_can_reach_a_tracker_that_stays() {
    let mut world = with_accounts(&["ann"]);
    world.join(0, "!j lobby");
    let trackers = std::mem::take(&mut world.trackers);
    world.peers = vec![address(0)];
    let bob = world.add("bob", true);
    world.pass(SECOND);
    world.join(bob, "!j lobby");
    world.pass(SECOND);
    let refusal = |world: &mut SessionWorld| {
        let line = world.submit(0, Command::Keep { group: group("lobby"), is_on: true });
        let SessionEvent::Error { text, .. } = world.wait(0, |event| answered(event) == Some(line)) else {
            panic!()
        };
        text
    };
    assert!(refusal(&mut world).to_string().contains("no other member is signed in"));
    world.trackers = trackers;
    let cid = world.add("cid", true);
    world.pass(SECOND);
    world.join(cid, "!j lobby");
    world.nodes[0].session.set_own_tracker(Some(tracker_address()));
    assert!(refusal(&mut world).to_string().contains("ends with it"));
    world.nodes[0].session.set_own_tracker(None);
    world.stop_tracker();
    world.pass(SECOND);
    assert!(refusal(&mut world).to_string().contains("no tracker answers"));
    assert!(!world.nodes[0].events.iter().any(|event| is_notice(event, "keep_on")));
    world.start_tracker();
    world.pass(10 * SECOND);
    keep(&mut world, 0, true);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_subscription_beyond_the_limit_displaces_the_member_who_is_away_longest_until_that_one_is_back() {
    let mut world = SessionWorld::deserted();
    world.is_sealed = true;
    world.has_accounts = true;
    world.start_tracker();
    let names = ["ann".to_owned(), "zoe".to_owned()]
        .into_iter()
        .chain((0..ROSTER_ENTRIES).map(|number| format!("user{number}")));
    for name in names {
        let node = start(&mut world, &name, None);
        if node > 1 {
            stop(&mut world, node - 1);
        }
        world.pass(SECOND);
        world.join(node, "!j lobby");
        keep(&mut world, node, true);
    }
    world.wait(0, |event| is_notice(event, "keep_full"));
    assert_eq!(subscribers(&world).iter().filter(|user| user.starts_with("user")).count(), ROSTER_ENTRIES);
    come_back(&mut world, 1, None);
    let after = subscribers(&world);
    assert!(after.contains(&"zoe".to_owned()) && !after.contains(&"user0".to_owned()), "{after:?}");
}

/// Returns the users whose subscriptions the first node has stored.
fn subscribers(world: &SessionWorld) -> Vec<String> {
    let entries = world.nodes[0].restored().rosters.into_values().flat_map(|roster| roster.into_values());
    entries.filter(|entry| entry.ticket.is_some()).map(|entry| entry.name.to_string()).collect()
}
