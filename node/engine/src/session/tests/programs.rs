//! Private messages between people and programs of the library.

use bytes::Bytes;
use decury::endpoint::{DirectKind, Event, Opening, RequestNumber, Tag};
use decury::order::Order;
use decury_model::Chat;
use decury_model::messages::rows::Receipt;
use decury_test_support::ScratchDir;

use super::people::{ANN, BOB, CID, camp};
use super::program::BOT;
use super::stories::{has_notice, run, stored};
use super::world::{EPOCH, group};
use super::*;

/// Returns the camp with a bot, which reads only when the test says so.
fn camp_with_bot() -> SessionWorld {
    let mut world = camp();
    world.add_bot(ANN);
    world.bot().is_reading = false;
    world
}

/// Lets the bot read, and returns its private messages.
fn read(world: &mut SessionWorld) -> Vec<Bytes> {
    let now = world.now;
    world.bot().read(now);
    world.pass(SECOND);
    std::mem::take(&mut world.bot().private)
}

fn tag(world: &mut SessionWorld) -> Tag {
    let ann = world.nodes[ANN].session.core.endpoint.incarnation();
    world.bot().endpoint.common_tag(ann).unwrap()
}

fn tell_ann(world: &mut SessionWorld, payloads: impl IntoIterator<Item = Bytes>) {
    let (now, endpoint) = (world.now, &mut world.bot().endpoint);
    let ann = endpoint.find("ann".parse().unwrap()).unwrap();
    for payload in payloads {
        endpoint.send_private(now, &ann, payload).unwrap();
    }
    world.pass(SECOND);
}

fn sent(world: &mut SessionWorld, line: &str) -> MessageId {
    let SessionEvent::PrivateSent { id, .. } = run(world, ANN, line) else { panic!("{line}") };
    id
}

fn receipts(world: &SessionWorld, id: MessageId) -> Vec<Receipt> {
    world.nodes[ANN].store.receipts(id).into_values().collect()
}

fn with_bot() -> Chat {
    Chat::User("bot".parse().unwrap())
}

#[test]
fn a_program_gets_plain_text_and_the_tick_means_that_it_has_read_that() {
    let mut world = camp_with_bot();
    let id = sent(&mut world, "!p bot are you there?");
    assert_eq!(receipts(&world, id), [Receipt::Sent]);
    assert_eq!(read(&mut world), ["are you there?"]);
    assert_eq!(receipts(&world, id), [Receipt::Delivered]);

    sent(&mut world, &format!("!r {id} hello?"));
    assert_eq!(read(&mut world), ["hello?"]);
    assert!(!has_notice(&world, ANN, "no_private_messages"));
}

#[test]
fn a_programs_texts_are_shown_once_and_dated_and_its_other_messages_hold_up_none() {
    let mut world = camp_with_bot();
    let (tag, before) = (tag(&mut world), EPOCH + world.now.as_micros());
    let group = Tag::group_of(&tag.encode(DirectKind::Message, b"x")).unwrap();
    let keyless = Tag::new(group, None, world.bot().endpoint.incarnation());
    let payloads = [
        tag.encode(DirectKind::Message, b"same"),
        tag.encode(DirectKind::Request(RequestNumber(1)), b"a request"),
        tag.encode(DirectKind::Message, b"\xfe is no text"),
        keyless.encode(DirectKind::Message, b"without the key"),
        tag.encode(DirectKind::Message, b"same"),
        "without a tag".into(),
    ];
    tell_ann(&mut world, payloads);
    assert_eq!(stored(&mut world, ANN, "@bot"), ["same", "same", "without a tag"]);
    let times = before..EPOCH + world.now.as_micros();
    assert!(world.nodes[ANN].store.listed(with_bot()).iter().all(|it| times.contains(&it.written.unwrap())));
    assert!(!world.bot().endpoint.has_unconfirmed());

    run(&mut world, ANN, "!block bot");
    tell_ann(&mut world, [tag.encode(DirectKind::Message, b"unwanted")]);
    run(&mut world, ANN, "!unblock bot");
    assert_eq!(stored(&mut world, ANN, "@bot").len(), 3);
}

#[test]
fn both_forms_of_a_text_show_in_a_group_and_in_private() {
    let mut world = camp_with_bot();
    let (tag, id) = (tag(&mut world), sent(&mut world, "!p bot hello"));
    let forms = [b"plain".to_vec(), decury::chat::text("marked"), decury::chat::reply(id, "reply")];
    tell_ann(&mut world, forms.iter().map(|form| tag.encode(DirectKind::Message, form)));
    assert_eq!(stored(&mut world, ANN, "@bot"), ["hello", "plain", "marked", "reply"]);
    let now = world.now;
    world.bot().is_reading = true;
    for form in forms {
        world.bot().endpoint.send(now, super::world::group("camp"), Bytes::from(form)).unwrap();
    }
    world.pass(SECOND);
    assert_eq!(stored(&mut world, ANN, "#camp"), ["plain", "marked", "reply"]);
}

#[test]
fn a_program_learns_that_its_text_for_a_group_that_the_person_has_left_is_not_delivered() {
    let mut world = camp_with_bot();
    let late = tag(&mut world).encode(DirectKind::Message, b"late");
    run(&mut world, ANN, "!e camp");
    tell_ann(&mut world, [late]);
    world.pass(10 * SECOND);
    let endpoint = &mut world.bot().endpoint;
    assert!(std::iter::from_fn(|| endpoint.poll_private()).any(|it| matches!(it, Event::Unconfirmed { .. })));
}

#[test]
fn edits_reactions_and_files_do_not_go_to_a_program_and_hold_up_no_text() {
    let mut world = camp_with_bot();
    let first = sent(&mut world, "!p bot first");
    let directory = ScratchDir::new();
    let path = directory.put("photo", b"pixels");
    let edit = sent(&mut world, &format!("!edit {first} changed"));
    sent(&mut world, &format!("!react {first} +1"));
    let file =
        Command::SendFile { chats: vec![with_bot()], path, note: Default::default(), is_original: false };
    world.submit(ANN, file);
    world.pass(5 * SECOND);
    let last = sent(&mut world, "!p bot last");
    assert_eq!(read(&mut world), ["first", "last"]);
    assert_eq!([first, last].map(|id| receipts(&world, id)), [[Receipt::Delivered]; 2]);
    assert!(!receipts(&world, edit).contains(&Receipt::Delivered));
    let notices = world.nodes[ANN].events.iter().filter(|event| is_notice(event, "no_private_messages"));
    assert_eq!(notices.count(), 3);
}

#[test]
fn a_text_for_an_absent_program_waits_at_its_sender_and_at_no_carrier() {
    let mut world = camp_with_bot();
    world.bot().is_reading = true;
    world.leave_as_bot();
    world.programs.clear();
    world.pass(60 * SECOND);
    let id = sent(&mut world, "!p bot later");
    assert!(has_notice(&world, ANN, "message_waits"));
    assert_eq!(receipts(&world, id), [Receipt::Sent]);

    world.add_bot(ANN);
    assert_eq!(read(&mut world), ["later"]);
    assert_eq!(receipts(&world, id), [Receipt::Delivered]);
}

#[test]
fn a_text_for_a_program_in_no_common_group_waits_until_there_is_one() {
    let mut world = camp_with_bot();
    world.bot().is_reading = true;
    world.leave_as_bot();
    let id = sent(&mut world, "!p bot later");
    assert!(has_notice(&world, ANN, "no_private_messages"));
    assert_eq!(receipts(&world, id), [Receipt::Sent]);

    let now = world.now;
    world.bot().endpoint.open(now, group("lobby"), Opening::new(Order::Causal)).unwrap();
    run(&mut world, ANN, "!j lobby");
    assert_eq!(read(&mut world), ["later"]);
    assert_eq!(receipts(&world, id), [Receipt::Delivered]);
}

#[test]
fn a_program_reads_a_text_once_although_its_confirmation_is_lost() {
    let mut world = camp_with_bot();
    let first = sent(&mut world, "!p bot open the door");
    world.pass(SECOND);
    world.blocked.extend([ANN, BOB, CID].map(|other| (other, BOT)));
    assert_eq!(read(&mut world), ["open the door"]);
    world.pass(60 * SECOND);
    assert_eq!(receipts(&world, first), [Receipt::Sent]);

    let second = sent(&mut world, "!p bot open the door");
    world.blocked.clear();
    let later = Vec::from_iter((0..60).flat_map(|_| read(&mut world)));
    assert_eq!(later, ["open the door"], "only the second");
    assert_eq!([first, second].map(|id| receipts(&world, id)), [[Receipt::Delivered]; 2]);
}
