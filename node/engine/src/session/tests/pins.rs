//! Tests of a group's pinned message, and of what newcomers get of it.

use decury::base::limits::HISTORY_MAX;
use decury_model::Chat;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;

use super::attention::{bells, post, read_all, unread};
use super::devices::second;
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, enter, remove, start, stop};
use super::routes::{listen, notifications, wake};
use super::stories::run;
use super::timeline::open;
use super::who_is_who::press;
use super::world::{SessionWorld, group};
use super::*;

/// Returns the words in the bar. `!pin` must say the same.
fn bar(world: &mut SessionWorld, node: usize) -> Option<String> {
    let quote = open(world, node, "#camp").conversations[0].pinned.clone();
    let words = quote.map(|quote| quote.said.unwrap().1);
    let SessionEvent::History { messages, .. } = world.answer(node, "!pin") else { panic!() };
    assert_eq!(messages.first().map(|message| message.text.safe().into_owned()), words);
    words
}

fn assert_bars(world: &mut SessionWorld, nodes: &[usize], words: Option<&str>) {
    for &node in nodes {
        assert_eq!(bar(world, node).as_deref(), words, "{node}");
    }
}

/// Returns the events about pins, each as its user and its message.
fn changes(world: &SessionWorld, node: usize) -> Vec<(Option<String>, Option<MessageId>)> {
    let change = |event: &SessionEvent| match event {
        SessionEvent::Pinned { from, message, .. } => {
            Some((from.map(|from| from.to_string()), message.as_ref().map(|(id, _)| *id)))
        }
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(change).collect()
}

fn has_on_disk(world: &SessionWorld, node: usize, words: &str) -> bool {
    world.nodes[node].store.image().windows(words.len()).any(|bytes| bytes == words.as_bytes())
}

/// Writes so much that a newcomer gets nothing of what came before.
fn chatter(world: &mut SessionWorld) {
    for number in 0..=HISTORY_MAX {
        world.answer(CID, &number.to_string());
    }
    world.pass(SECOND);
}

/// Returns a world in which Ann's plan lies long ago, between two private remarks.
fn old_plan() -> (SessionWorld, MessageId) {
    let mut world = camp();
    post(&mut world, ANN, "gossip before");
    let plan = post(&mut world, ANN, "the plan");
    post(&mut world, ANN, "gossip after");
    chatter(&mut world);
    (world, plan)
}

fn newcomer(world: &mut SessionWorld, name: &str, inviter: usize) -> usize {
    let invitation = invite(world, inviter);
    let node = start(world, name, None);
    listen(world, node);
    accept(world, node, &invitation);
    world.pass(20 * SECOND);
    assert!(!has_on_disk(world, node, "gossip"));
    node
}

#[test]
fn a_pin_brings_a_bar_and_rings_nothing() {
    let mut world = camp();
    listen(&mut world, BOB);
    let plan = post(&mut world, ANN, "the paln");
    read_all(&mut world, BOB);
    post(&mut world, ANN, "!edit last the plan");
    assert_bars(&mut world, &[ANN, BOB], None);
    post(&mut world, ANN, "!pin last");
    assert!(world.nodes[ANN].events.iter().any(|event| is_notice(event, "pinning")));
    assert_bars(&mut world, &[ANN, BOB, CID], Some("the plan"));
    assert_eq!(changes(&world, BOB), [(Some("ann".into()), Some(plan))]);
    assert_eq!((bells(&mut world, BOB), unread(&mut world, BOB)), (0, (0, 0)));
    assert_eq!(unread(&mut world, CID), (1, 1));
}

#[test]
fn only_the_author_pins_and_only_in_a_group() {
    let mut world = camp();
    let plan = post(&mut world, ANN, "the plan");
    post(&mut world, BOB, "the van");
    let private = post(&mut world, BOB, "!p ann psst");
    for id in [private, plan] {
        let answer = world.answer(BOB, &format!("!pin {id}"));
        assert!(matches!(answer, SessionEvent::Error { code: ErrorCode::NotAllowed, .. }), "{answer:?}");
    }
    post(&mut world, BOB, "!pin last");
    assert_bars(&mut world, &[ANN], Some("the van"));
}

#[test]
fn a_pinned_message_rings_where_it_first_arrives() {
    let (mut world, plan) = old_plan();
    post(&mut world, ANN, &format!("!pin {plan}"));
    let dee = newcomer(&mut world, "dee", BOB);
    assert_bars(&mut world, &[dee], Some("the plan"));
    assert_eq!(
        (bells(&mut world, dee), notifications(&mut world, dee)),
        (1, vec!["ann in #camp | the plan".into()])
    );

    stop(&mut world, BOB);
    post(&mut world, CID, "a better plan");
    post(&mut world, CID, "!pin last");
    let bob = wake(&mut world, BOB);
    assert_eq!(
        (bells(&mut world, bob), notifications(&mut world, bob)),
        (1, vec!["cid in #camp | a better plan".into()])
    );
}

#[test]
fn a_newcomer_gets_the_pin_its_message_and_its_edit_from_below_her_cutoff() {
    let (mut world, plan) = old_plan();
    post(&mut world, ANN, &format!("!pin {plan}"));
    post(&mut world, ANN, &format!("!edit {plan} the new plan"));
    chatter(&mut world);
    stop(&mut world, ANN);
    let dee = newcomer(&mut world, "dee", BOB);
    let pia = enter(&mut world, "pia", BOB, Some(BOB));
    let laptop = second(&mut world, dee);
    world.pass(20 * SECOND);
    assert_bars(&mut world, &[dee, pia, laptop], Some("the new plan"));

    // She passes it on.
    for node in [pia, BOB, CID, laptop] {
        stop(&mut world, node);
    }
    let fay = newcomer(&mut world, "fay", dee);
    assert_bars(&mut world, &[fay], Some("the new plan"));
}

#[test]
fn a_later_pin_of_an_old_message_reaches_a_newcomer_who_is_there_already() {
    let (mut world, plan) = old_plan();
    let dee = newcomer(&mut world, "dee", BOB);
    assert!(!has_on_disk(&world, dee, "the plan"));
    post(&mut world, ANN, &format!("!pin {plan}"));
    assert_bars(&mut world, &[dee], Some("the plan"));
    assert_eq!(changes(&world, dee), [(Some("ann".into()), Some(plan))]);
    assert!(!has_on_disk(&world, dee, "gossip"));
}

#[test]
fn a_pin_of_another_users_message_opens_nothing() {
    let (mut world, plan) = old_plan();
    let eve = newcomer(&mut world, "eve", BOB);
    let forged = group_codec::encode_extra(&Extra::Pin(Some(plan)));
    world.nodes[eve].session.core.send_last_word(group("camp"), forged).unwrap();
    world.pass(20 * SECOND);
    assert_bars(&mut world, &[ANN, BOB, eve], None);
    assert!(!has_on_disk(&world, eve, "the plan"));
}

#[test]
fn the_bar_follows_an_edit_and_everyone_is_told() {
    let mut world = camp();
    listen(&mut world, BOB);
    post(&mut world, ANN, "north gate");
    post(&mut world, ANN, "!pin last");
    read_all(&mut world, BOB);
    post(&mut world, ANN, "!edit last south gate");
    assert_bars(&mut world, &[ANN, BOB], Some("south gate"));
    assert_eq!((bells(&mut world, BOB), unread(&mut world, BOB)), (1, (1, 1)));
    assert_eq!(notifications(&mut world, BOB), ["ann in #camp | south gate"]);
}

#[test]
fn a_deletion_takes_the_bar_and_every_copy_and_no_earlier_pin_returns() {
    let (mut world, plan) = old_plan();
    post(&mut world, BOB, "an earlier pin");
    post(&mut world, BOB, "!pin last");
    post(&mut world, ANN, &format!("!pin {plan}"));
    post(&mut world, ANN, &format!("!edit {plan} the plan, changed"));
    chatter(&mut world);
    let [dee, fay] = ["dee", "fay"].map(|name| newcomer(&mut world, name, BOB));
    assert_bars(&mut world, &[dee, fay], Some("the plan, changed"));
    stop(&mut world, fay);
    post(&mut world, ANN, &format!("!unsend {plan}"));
    chatter(&mut world);
    let fay = come_back(&mut world, fay, None);
    let gus = newcomer(&mut world, "gus", BOB);
    assert_bars(&mut world, &[ANN, BOB, dee, fay, gus], None);
    assert_eq!(changes(&world, dee).last(), Some(&(None, None)));
    for node in [ANN, BOB, dee, fay, gus] {
        assert!(!has_on_disk(&world, node, "the plan"), "{node}");
    }
}

#[test]
fn anyone_unpins_and_those_who_have_the_message_keep_it() {
    let (mut world, plan) = old_plan();
    post(&mut world, ANN, &format!("!pin {plan}"));
    let dee = newcomer(&mut world, "dee", BOB);
    post(&mut world, BOB, "!pin -");
    assert_bars(&mut world, &[ANN, BOB, dee], None);
    assert_eq!(changes(&world, ANN).last(), Some(&(Some("bob".into()), None)));
    assert!(world.nodes[dee].store.has(Chat::Group(group("camp")), plan));
    let fay = newcomer(&mut world, "fay", dee);
    assert!(!has_on_disk(&world, fay, "the plan"));
}

#[test]
fn erasing_takes_the_bar_and_sync_does_not_restore_it() {
    let (mut world, plan) = old_plan();
    post(&mut world, ANN, &format!("!pin {plan}"));
    let dee = newcomer(&mut world, "dee", BOB);
    for node in [BOB, dee] {
        world.answer(node, "!erase #camp");
        assert_eq!(changes(&world, node).last(), Some(&(None, None)));
        stop(&mut world, node);
        let node = come_back(&mut world, node, None);
        assert_bars(&mut world, &[node], None);
        assert!(!has_on_disk(&world, node, "the plan"));
    }
    assert_bars(&mut world, &[CID], Some("the plan"));
}

#[test]
fn a_member_who_blocks_the_author_sees_no_bar_and_serves_newcomers() {
    let (mut world, plan) = old_plan();
    world.answer(BOB, "!block ann");
    post(&mut world, ANN, &format!("!pin {plan}"));
    assert_bars(&mut world, &[BOB], None);
    assert_eq!(changes(&world, BOB), []);
    for node in [ANN, CID] {
        stop(&mut world, node);
    }
    let dee = newcomer(&mut world, "dee", BOB);
    assert_bars(&mut world, &[dee], Some("the plan"));
}

#[test]
fn the_pin_stays_when_its_author_is_removed() {
    let mut world = camp();
    post(&mut world, BOB, "the plan");
    post(&mut world, BOB, "!pin last");
    chatter(&mut world);
    remove(&mut world, ANN, "bob");
    let dee = newcomer(&mut world, "dee", CID);
    assert_bars(&mut world, &[ANN, CID, dee], Some("the plan"));
}

#[test]
fn the_pin_stays_when_the_group_continues() {
    let (mut world, plan) = old_plan();
    post(&mut world, ANN, &format!("!pin {plan}"));
    stop(&mut world, ANN);
    world.pass(10 * SECOND);
    run(&mut world, BOB, "!secret");
    press(&mut world, CID, "Follow");
    let dee = newcomer(&mut world, "dee", BOB);
    assert_bars(&mut world, &[BOB, dee], Some("the plan"));
}

#[test]
fn of_two_pins_at_once_the_one_that_is_read_last_stands() {
    let mut world = camp();
    let texts = ["ann's", "bob's"];
    for node in [ANN, BOB] {
        post(&mut world, node, texts[node]);
    }
    // Ann pins later, on a computer that is cut off and whose clock is slow.
    stop(&mut world, ANN);
    let bobs = post(&mut world, BOB, "!pin last");
    stop(&mut world, BOB);
    stop(&mut world, CID);
    let ann = come_back(&mut world, ANN, None);
    let epoch = world.nodes[ann].session.core.config.epoch;
    world.nodes[ann].session.set_epoch(world.now, epoch - 3_600_000_000);
    let anns = post(&mut world, ann, "!pin last");
    let [bob, cid] = [BOB, CID].map(|node| come_back(&mut world, node, None));
    let order =
        Vec::from_iter(world.nodes[cid].store.listed(Chat::Group(group("camp"))).iter().map(|it| it.id));
    assert_eq!(order[order.len() - 2..], [anns, bobs]);
    assert_bars(&mut world, &[ann, bob, cid], Some("bob's"));
}

#[test]
fn a_member_who_returns_gets_the_pinned_message_and_nothing_else_from_her_absence() {
    let mut world = camp();
    let invitation = invite(&mut world, ANN);
    world.answer(BOB, "!e camp");
    post(&mut world, ANN, "the plan");
    post(&mut world, ANN, "!pin last");
    post(&mut world, ANN, "gossip");
    accept(&mut world, BOB, &invitation);
    world.pass(20 * SECOND);
    assert_bars(&mut world, &[BOB], Some("the plan"));
    assert!(!has_on_disk(&world, BOB, "gossip"));
}
