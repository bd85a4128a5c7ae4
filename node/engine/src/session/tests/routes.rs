//! The same message by each route, with the same consequences.

use decury::base::id::MessageId;
use decury::endpoint::StoredMessage;
use decury::group::HistoryBounds;
use decury_model::messages::rows::Receipt;
use decury_model::payload::group_codec;
use decury_model::{Arrival, MessageRef, Origin};

use super::devices::{second, unread};
use super::people::{ANN, BOB, CID, enter, start, stop};
use super::secret::create;
use super::stories::{run, stored};
use super::world::{SessionWorld, address, group};
use super::*;
use crate::session::context::Published;

const TEXT: &str = "are you there, bob?";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Route {
    Live,
    CatchUp,
    Mailbox,
    Sync,
    Carrier,
    AuthorsOtherComputer,
    ReadersOtherComputer,
}

/// Returns a world with a tracker, in which Ann, Bob and Cid are in a group. Cid wants its messages while away.
pub(super) fn camp() -> SessionWorld {
    let mut world = SessionWorld::deserted();
    world.is_sealed = true;
    world.start_tracker();
    world.has_accounts = true;
    start(&mut world, "ann", None);
    world.pass(SECOND);
    create(&mut world, ANN, "camp");
    for name in ["bob", "cid"] {
        enter(&mut world, name, ANN, None);
    }
    keep(&mut world, CID);
    world
}

fn keep(world: &mut SessionWorld, node: usize) {
    world.submit(node, Command::Keep { group: group("camp"), is_on: true });
    world.wait(node, |event| is_notice(event, "keep_on"));
    world.pass(SECOND);
}

#[test]
fn a_subscription_that_arrives_after_its_users_removal_does_not_count() {
    let mut world = camp();
    let cid = "cid".parse().unwrap();
    let subscription = world.nodes[ANN].session.core.subscription(group("camp"), cid);
    assert!(subscription.is_some());
    run(&mut world, ANN, "!remove cid");
    // A member who has missed the removal reports it.
    let core = &mut world.nodes[ANN].session.core;
    assert!(!core.subscribe(group("camp"), cid, subscription));
    let subscribers = core.subscribers(group("camp"));
    assert!(!subscribers.keys().any(|user| user.as_str() == "cid"), "{subscribers:?}");
}

#[test]
fn a_newcomer_takes_no_subscription_of_a_removed_user_from_the_history() {
    let mut world = camp();
    let (camp, cid) = (group("camp"), "cid".parse().unwrap());
    let wish = StoredMessage {
        id: MessageId { sender: world.nodes[CID].session.core.endpoint.reserve_id(), count: 1 },
        from: cid,
        clock: Default::default(),
        payload: group_codec::encode_subscription(world.nodes[ANN].session.core.subscription(camp, cid)),
        proven: true,
        proof: None,
    };
    keep(&mut world, BOB);
    run(&mut world, ANN, "!remove cid");
    let dee = enter(&mut world, "dee", ANN, None);
    let session = &mut world.nodes[dee].session;
    // This is what Dee knows until the group's facts arrive.
    let published = Published { entitled: [session.core.me].into(), ..Published::default() };
    session.core.published.set(camp, published);
    session.keeper.handle_message(&mut session.core, (camp, Origin::CaughtUp), &wish, Default::default());
    let subscribers = session.core.subscribers(camp);
    assert_eq!(Vec::from_iter(subscribers.keys().map(|user| user.as_str())), ["bob"]);
}

#[test]
fn a_newcomer_drops_no_member_and_no_subscription_while_she_lacks_the_facts() {
    let mut world = camp();
    let (camp, cid) = (group("camp"), "cid".parse().unwrap());
    let subscription = world.nodes[ANN].session.core.subscription(camp, cid);
    stop(&mut world, CID);
    let dee = enter(&mut world, "dee", ANN, None);
    let session = &mut world.nodes[dee].session;
    let (core, facts) = (&mut session.core, &session.facts);
    core.published.set(camp, Published { entitled: [core.me].into(), ..Published::default() });
    facts.limit_roster(core, camp);
    core.subscribe(camp, cid, subscription);
    assert_eq!(core.subscription(camp, cid), subscription);
    assert!(core.rosters.entries(camp).any(|(_, entry)| entry.name.is_of(cid)));
}

/// Starts a user's program again, with notifications.
pub(super) fn wake(world: &mut SessionWorld, former: usize) -> usize {
    world.peers = (0..world.nodes.len()).filter(|node| !world.nodes[*node].asleep).map(address).collect();
    let node = world.restart(former);
    listen(world, node);
    world.pass(20 * SECOND);
    node
}

pub(super) fn listen(world: &mut SessionWorld, node: usize) {
    world.nodes[node].session.core.config.notifies = true;
}

pub(super) fn notifications(world: &mut SessionWorld, node: usize) -> Vec<String> {
    let all = std::iter::from_fn(|| world.nodes[node].session.poll_notification());
    all.map(|it| it.worded(decury_model::Language::ENGLISH))
        .map(|(title, body)| format!("{title} | {body}"))
        .collect()
}

fn lose_tracker(world: &mut SessionWorld, node: usize) {
    world.kill(node);
    world.nodes[node].asleep = false;
    world.barred.insert(node);
}

fn say(world: &mut SessionWorld, node: usize, line: &str) -> MessageId {
    let (SessionEvent::Sent { id, .. } | SessionEvent::PrivateSent { id, .. }) = world.answer(node, line)
    else {
        panic!()
    };
    world.pass(10 * SECOND);
    id
}

fn arrival(world: &SessionWorld, node: usize, text: &str) -> Arrival {
    let mut all = world.nodes[node].events.iter().filter_map(|event| match event {
        SessionEvent::Message(arrival) if arrival.message.text.safe() == text => Some(arrival.clone()),
        _ => None,
    });
    let first = all.next().unwrap_or_else(|| panic!("node {node} lacks {text:?}"));
    assert_eq!(all.next(), None);
    first
}

/// Lets Ann's line reach Bob. Returns her computer, his, and the message.
fn deliver(world: &mut SessionWorld, route: Route, line: &str) -> (usize, usize, MessageId) {
    if route == Route::AuthorsOtherComputer {
        super::devices::keep_place(world, ANN);
    }
    let author = if route == Route::AuthorsOtherComputer { second(world, ANN) } else { ANN };
    let mut reader = if route == Route::ReadersOtherComputer { second(world, BOB) } else { BOB };
    listen(world, reader);
    match route {
        Route::Mailbox => keep(world, BOB),
        // Then only Bob can fill Cid's mailbox.
        Route::Live | Route::CatchUp | Route::Sync | Route::Carrier => lose_tracker(world, ANN),
        Route::AuthorsOtherComputer | Route::ReadersOtherComputer => {}
    }
    if route == Route::Sync {
        world.nodes[ANN].session.set_bounds(HistoryBounds { store: 0, ..HistoryBounds::default() }, 100);
    }
    let is_away = matches!(route, Route::CatchUp | Route::Mailbox | Route::Sync | Route::Carrier);
    if is_away {
        stop(world, BOB);
    }
    let id = say(world, author, line);
    let meets_author = !matches!(route, Route::Mailbox | Route::Carrier);
    if !meets_author {
        stop(world, ANN);
    }
    if is_away {
        reader = wake(world, BOB);
    }
    (if meets_author { author } else { wake(world, ANN) }, reader, id)
}

#[test]
fn a_computer_that_wakes_learns_from_the_other_who_wants_a_mailbox() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    world.nodes[ANN].asleep = true;
    world.pass(30 * SECOND);
    keep(&mut world, BOB);
    stop(&mut world, BOB);
    stop(&mut world, CID);
    world.nodes[ANN].asleep = false;
    world.pass(30 * SECOND);
    for node in [ANN, laptop] {
        let subscribers = world.nodes[node].session.core.subscribers(group("camp"));
        assert!(subscribers.contains_key(&"bob".parse().unwrap()), "{node}");
    }
}

fn assert_noticed(
    world: &mut SessionWorld,
    route: Route,
    (author, reader, id): (usize, usize, MessageId),
    title: &str,
) {
    assert_eq!(notifications(world, reader), [format!("{title} | {TEXT}")], "{route:?}");
    assert_eq!(unread(world, reader), 1, "{route:?}");
    let SessionEvent::Info { members, .. } = world.answer(author, &format!("!info {id}")) else { panic!() };
    assert!(members.contains(&("bob".parse().unwrap(), Receipt::Delivered)), "{route:?}: {members:?}");
    let to = MessageRef::LatestOf("ann".parse().unwrap());
    world.submit(reader, Command::Reply { group: None, to, text: "yes".into() });
    world.pass(5 * SECOND);
    assert_eq!(arrival(world, author, "yes").message.text.reply_to(), Some(id), "{route:?}");
}

fn group_message(route: Route, is_expected: fn(Origin) -> bool) {
    let mut world = camp();
    stop(&mut world, CID);
    let (author, reader, id) = deliver(&mut world, route, TEXT);
    let origin = arrival(&world, reader, TEXT).origin;
    assert!(is_expected(origin), "{origin:?}");
    assert_noticed(&mut world, route, (author, reader, id), "ann in #camp");

    let others =
        Vec::from_iter((0..world.nodes.len()).filter(|node| !world.nodes[*node].asleep && *node != reader));
    others.into_iter().for_each(|node| stop(&mut world, node));
    world.pass(30 * SECOND);
    let dee = enter(&mut world, "dee", reader, None);
    assert!(stored(&mut world, dee, "#camp").contains(&TEXT.to_owned()), "a newcomer lacks it");

    stop(&mut world, dee);
    stop(&mut world, reader);
    let cid = wake(&mut world, CID);
    assert_eq!(arrival(&world, cid, TEXT).message.id, id);
}

fn private_message(route: Route, is_expected: fn(Origin) -> bool) {
    let mut world = camp();
    let (author, reader, id) = deliver(&mut world, route, &format!("!p bob {TEXT}"));
    let origin = arrival(&world, reader, TEXT).origin;
    assert!(is_expected(origin), "{origin:?}");
    world.submit(reader, Command::TalkTo { user: "ann".parse().unwrap() });
    assert_noticed(&mut world, route, (author, reader, id), "ann");
}

#[test]
fn a_group_message_live() {
    group_message(Route::Live, |origin| matches!(origin, Origin::Live(_)));
}

#[test]
fn a_group_message_by_catching_up() {
    group_message(Route::CatchUp, |origin| origin == Origin::CaughtUp);
}

#[test]
fn a_group_message_from_the_mailbox() {
    group_message(Route::Mailbox, |origin| origin == Origin::CaughtUp);
}

#[test]
fn a_group_message_by_sync() {
    group_message(Route::Sync, |origin| origin == Origin::Synced { is_fresh: false });
}

#[test]
fn a_group_message_from_a_second_computer() {
    group_message(Route::AuthorsOtherComputer, |origin| origin == Origin::Synced { is_fresh: true });
}

#[test]
fn a_group_message_to_a_second_computer() {
    group_message(Route::ReadersOtherComputer, |origin| origin == Origin::Synced { is_fresh: true });
}

#[test]
fn a_private_message_directly() {
    private_message(Route::Live, |origin| matches!(origin, Origin::Direct(_)));
}

#[test]
fn a_private_message_from_the_mailbox() {
    private_message(Route::Mailbox, |origin| origin == Origin::Stored);
}

#[test]
fn a_private_message_from_a_carrier() {
    private_message(Route::Carrier, |origin| origin == Origin::Stored);
}

#[test]
fn a_private_message_to_a_second_computer() {
    private_message(Route::ReadersOtherComputer, |origin| !origin.is_late());
}
