//! Tests of who is told of a message: by the bell, the desktop, the mark and the unread count.

use decury_model::messages::rows::Key;
use decury_model::timeline::{Flag, Request};

use super::devices::second;
use super::people::{ANN, BOB, CID, camp, stop};
use super::routes::{listen, notifications, wake};
use super::timeline::{end_of, open, show};
use super::world::SessionWorld;
use super::*;

/// Types a line that sends something, and returns its id once it has spread.
pub(super) fn post(world: &mut SessionWorld, node: usize, line: &str) -> MessageId {
    let re = world.type_line(node, line);
    let sent =
        world.wait(node, |event| event.re() == Some(re) && !matches!(event, SessionEvent::Notice { .. }));
    let (SessionEvent::Sent { id, .. } | SessionEvent::PrivateSent { id, .. }) = sent else {
        panic!("{sent:?}")
    };
    world.pass(10 * SECOND);
    id
}

/// Returns how often the bell has rung since the last call.
pub(super) fn bells(world: &mut SessionWorld, node: usize) -> usize {
    let events = &mut world.nodes[node].events;
    let before = events.len();
    events.retain(|event| *event != SessionEvent::Bell);
    before - events.len()
}

/// Returns the number of a group's unread messages, and of those that are for the user.
pub(super) fn unread(world: &mut SessionWorld, node: usize) -> (usize, usize) {
    let unread = open(world, node, "#camp").conversations[0].unread;
    (unread.count, unread.mentions)
}

pub(super) fn read_all(world: &mut SessionWorld, node: usize) {
    show(world, node, &[Request::Open(Some(end_of("#camp", 300))), Request::Watch(true)]);
    assert_eq!(unread(world, node), (0, 0));
}

fn is_marked(world: &mut SessionWorld, node: usize, id: MessageId) -> bool {
    let items = open(world, node, "#camp").items;
    let item = items.iter().find(|item| item.key == Key::Message(id)).unwrap();
    item.message().unwrap().flags.contains(&Flag::Mention)
}

/// Returns what the bell, the desktop, the count and the mark say about the only unread message. They must agree.
fn is_told(world: &mut SessionWorld, node: usize, id: MessageId) -> bool {
    let signs = [
        bells(world, node),
        notifications(world, node).len(),
        unread(world, node).1,
        is_marked(world, node, id).into(),
    ];
    assert!(signs == [0; 4] || signs == [1; 4], "{signs:?}");
    read_all(world, node);
    signs[0] == 1
}

fn listening_camp() -> SessionWorld {
    let mut world = camp();
    for node in [ANN, BOB, CID] {
        listen(&mut world, node);
    }
    world
}

#[test]
fn all_signs_follow_a_call_a_reply_and_the_word_for_everyone() {
    let mut world = listening_camp();
    let question = post(&mut world, BOB, "who has the key?");
    read_all(&mut world, CID);
    for (line, told) in [
        ("@all, the bus leaves".to_owned(), [true, true]),
        (format!("!re {question} I have"), [true, false]),
        ("the boats bob up and down".to_owned(), [false, false]),
        ("ask Cid".to_owned(), [false, true]),
    ] {
        let id = post(&mut world, ANN, &line);
        assert_eq!([BOB, CID].map(|node| is_told(&mut world, node, id)), told, "{line}");
        assert_eq!(bells(&mut world, ANN), 0);
    }
}

#[test]
fn an_edit_makes_a_message_unread_again_only_for_those_whom_it_is_for() {
    let mut world = listening_camp();
    let id = post(&mut world, ANN, "someone fetch water");
    post(&mut world, ANN, "thanks");
    world.answer(CID, "!notify all");
    for node in [BOB, CID] {
        read_all(&mut world, node);
    }
    post(&mut world, ANN, &format!("!edit {id} @bob fetch water"));
    assert_eq!(open(&mut world, BOB, "#camp").conversations[0].unread.first, Some(Key::Message(id)));
    assert_eq!((bells(&mut world, CID), unread(&mut world, CID)), (0, (0, 0)));
    assert!(is_told(&mut world, BOB, id));

    // Looking at the message reads its edit, and no event names that.
    let edit = post(&mut world, ANN, &format!("!edit {id} @bob fetch milk"));
    assert_eq!(notifications(&mut world, BOB), ["ann in #camp | @bob fetch milk"]);
    show(
        &mut world,
        BOB,
        &[Request::Open(Some(end_of("#camp", 9))), Request::Look(Some(vec![Key::Message(id)]))],
    );
    assert_eq!(unread(&mut world, BOB), (0, 0));
    assert!(
        !world.nodes[BOB]
            .events
            .iter()
            .any(|event| matches!(event, SessionEvent::Read { id, .. } if *id == edit))
    );
    assert!(world.nodes[BOB].restored().read.values().all(|id| *id != edit));
}

#[test]
fn an_edit_that_is_read_on_one_computer_is_read_on_the_other() {
    let mut world = camp();
    let laptop = second(&mut world, BOB);
    let id = post(&mut world, ANN, "someone fetch water");
    read_all(&mut world, BOB);
    post(&mut world, ANN, &format!("!edit {id} @bob fetch water"));
    assert_eq!(unread(&mut world, laptop), (1, 1));
    read_all(&mut world, BOB);
    assert_eq!(unread(&mut world, laptop), (0, 0));
}

#[test]
fn calls_and_edits_during_an_absence_ring_once() {
    let mut world = camp();
    let old = post(&mut world, ANN, "someone fetch water");
    read_all(&mut world, BOB);
    stop(&mut world, BOB);
    let question = post(&mut world, CID, "Bob?");
    post(&mut world, ANN, &format!("!edit {old} @bob fetch water"));
    // Replies to others must not push the call out of its batch.
    for _ in 0..120 {
        world.answer(ANN, &format!("!re {question} no idea"));
    }
    let bob = wake(&mut world, BOB);
    assert_eq!(bells(&mut world, bob), 1);
    assert_eq!(notifications(&mut world, bob), ["2 messages in #camp | cid: Bob?"]);
}

#[test]
fn the_bell_rings_for_the_open_conversation_and_the_desktop_does_not() {
    let mut world = listening_camp();
    for request in [Request::Open(Some(end_of("#camp", 9))), Request::Watch(true)] {
        world.nodes[BOB].session.handle_request(world.now, 0, request);
    }
    post(&mut world, ANN, "@bob look");
    world.pass(60 * SECOND);
    assert_eq!((bells(&mut world, BOB), notifications(&mut world, BOB).len()), (1, 0));
}

#[test]
fn a_block_and_notify_off_silence_the_word_for_everyone() {
    let mut world = listening_camp();
    world.answer(BOB, "!block ann");
    world.answer(CID, "!notify off");
    let id = post(&mut world, ANN, "@all listen");
    post(&mut world, ANN, &format!("!edit {id} @all listen now"));
    for node in [BOB, CID] {
        assert_eq!((bells(&mut world, node), notifications(&mut world, node).len()), (0, 0));
    }
}

#[test]
fn info_has_the_reaction_of_each_receiver() {
    let mut world = camp();
    let id = post(&mut world, ANN, "thumbs up if you have read this");
    post(&mut world, BOB, &format!("!react {id} +1"));
    post(&mut world, ANN, &format!("!edit {id} thumbs up, please"));
    let reactions = |world: &mut SessionWorld, node| {
        let SessionEvent::Info { reactions, .. } = world.answer(node, &format!("!info {id}")) else {
            panic!()
        };
        Vec::from_iter(reactions.into_iter().map(|(user, emoji)| (user.to_string(), emoji.is_some())))
    };
    let expected = [("bob".to_owned(), true), ("cid".to_owned(), false)];
    assert_eq!(reactions(&mut world, ANN), expected);
    // A new view ends what a reader knows of the message's way, but not of its reactions.
    stop(&mut world, CID);
    assert_eq!(reactions(&mut world, BOB), expected);
}

#[test]
fn a_search_says_that_it_is_cut_and_offers_the_rest() {
    let mut world = camp();
    let search = |world: &mut SessionWorld, line| {
        let SessionEvent::Found { messages, has_more, .. } = world.answer(ANN, line) else { panic!() };
        (messages.len(), has_more)
    };
    for number in 0..50 {
        world.answer(ANN, &format!("north gate {number}"));
    }
    assert_eq!(search(&mut world, "!find north gate"), (50, false));
    world.answer(ANN, "the gate in the north");
    assert_eq!(search(&mut world, "!find north gate"), (50, true));
    assert_eq!(search(&mut world, "!find --all north gate"), (51, false));
    assert_eq!(search(&mut world, "!find north gate --all"), (51, false));
    assert_eq!(search(&mut world, "!find „north gate“"), (50, false));
}
