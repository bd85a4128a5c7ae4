//! Private messages between people and programs of the library.

use bytes::Bytes;
use decury::endpoint::{DirectKind, Event, RequestNumber, Tag};
use decury_model::Chat;
use decury_model::messages::rows::Receipt;
use decury_test_support::ScratchDir;

use super::people::{ANN, BOB, CID, camp, come_back, enter, stop};
use super::stories::{has_notice, run, stored};
use super::world::EPOCH;
use super::*;

/// Returns the camp with a bot. The test speaks for it, and uses only its endpoint.
fn camp_with_bot() -> (SessionWorld, usize) {
    let mut world = camp();
    world.has_accounts = false;
    world.is_messenger = false;
    let bot = enter(&mut world, "bot", ANN, None);
    world.pass(10 * SECOND);
    world.nodes[bot].takes_events = false;
    (world, bot)
}

/// Lets the bot read, and returns its private messages.
fn read(world: &mut SessionWorld, bot: usize) -> Vec<Bytes> {
    let (now, endpoint) = (world.now, &mut world.nodes[bot].session.core.endpoint);
    let mut payloads = Vec::new();
    while let Some(event) = endpoint.poll_event() {
        if let Event::Private { id, payload, .. } = event {
            endpoint.accept_private(now, id);
            payloads.push(payload);
        }
    }
    world.pass(SECOND);
    payloads
}

fn tag(world: &SessionWorld, bot: usize) -> Tag {
    let ann = world.nodes[ANN].session.core.endpoint.incarnation();
    world.nodes[bot].session.core.endpoint.common_tag(ann).unwrap()
}

fn tell_ann(world: &mut SessionWorld, bot: usize, payloads: impl IntoIterator<Item = Bytes>) {
    let (now, endpoint) = (world.now, &mut world.nodes[bot].session.core.endpoint);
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
    let (mut world, bot) = camp_with_bot();
    let id = sent(&mut world, "!p bot are you there?");
    assert_eq!(receipts(&world, id), [Receipt::Sent]);
    assert_eq!(read(&mut world, bot), ["are you there?"]);
    assert_eq!(receipts(&world, id), [Receipt::Delivered]);

    sent(&mut world, &format!("!r {id} hello?"));
    assert_eq!(read(&mut world, bot), ["hello?"]);
    assert!(!has_notice(&world, ANN, "no_private_messages"));
}

#[test]
fn a_programs_texts_are_shown_once_and_dated_and_its_other_messages_hold_up_none() {
    let (mut world, bot) = camp_with_bot();
    let (tag, before) = (tag(&world, bot), EPOCH + world.now.as_micros());
    let group = Tag::group_of(&tag.encode(DirectKind::Message, b"x")).unwrap();
    let keyless = Tag::new(group, None, world.nodes[bot].session.core.endpoint.incarnation());
    let payloads = [
        tag.encode(DirectKind::Message, b"same"),
        tag.encode(DirectKind::Request(RequestNumber(1)), b"a request"),
        tag.encode(DirectKind::Message, b"\xfe is no text"),
        keyless.encode(DirectKind::Message, b"without the key"),
        tag.encode(DirectKind::Message, b"same"),
        "without a tag".into(),
    ];
    tell_ann(&mut world, bot, payloads);
    assert_eq!(stored(&mut world, ANN, "@bot"), ["same", "same", "without a tag"]);
    let times = before..EPOCH + world.now.as_micros();
    assert!(world.nodes[ANN].store.listed(with_bot()).iter().all(|it| times.contains(&it.written.unwrap())));
    assert!(!world.nodes[bot].session.core.endpoint.has_unconfirmed());

    run(&mut world, ANN, "!block bot");
    tell_ann(&mut world, bot, [tag.encode(DirectKind::Message, b"unwanted")]);
    run(&mut world, ANN, "!unblock bot");
    assert_eq!(stored(&mut world, ANN, "@bot").len(), 3);
}

#[test]
fn a_program_learns_that_its_text_for_a_group_that_the_person_has_left_is_not_delivered() {
    let (mut world, bot) = camp_with_bot();
    let late = tag(&world, bot).encode(DirectKind::Message, b"late");
    run(&mut world, ANN, "!e camp");
    tell_ann(&mut world, bot, [late]);
    world.pass(10 * SECOND);
    let endpoint = &mut world.nodes[bot].session.core.endpoint;
    assert!(std::iter::from_fn(|| endpoint.poll_private()).any(|it| matches!(it, Event::Unconfirmed { .. })));
}

#[test]
fn edits_reactions_and_files_do_not_go_to_a_program_and_hold_up_no_text() {
    let (mut world, bot) = camp_with_bot();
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
    assert_eq!(read(&mut world, bot), ["first", "last"]);
    assert_eq!([first, last].map(|id| receipts(&world, id)), [[Receipt::Delivered]; 2]);
    assert!(!receipts(&world, edit).contains(&Receipt::Delivered));
    let notices = world.nodes[ANN].events.iter().filter(|event| is_notice(event, "no_private_messages"));
    assert_eq!(notices.count(), 3);
}

#[test]
fn a_text_for_an_absent_program_waits_at_its_sender_and_at_no_carrier() {
    let (mut world, bot) = camp_with_bot();
    world.nodes[bot].takes_events = true;
    stop(&mut world, bot);
    world.pass(10 * SECOND);
    let id = sent(&mut world, "!p bot later");
    assert!(has_notice(&world, ANN, "message_waits"));
    assert_eq!(receipts(&world, id), [Receipt::Sent]);

    let bot = come_back(&mut world, bot, None);
    assert_eq!(stored(&mut world, bot, "@ann"), ["later"]);
    assert_eq!(receipts(&world, id), [Receipt::Delivered]);
}

#[test]
fn a_text_for_a_program_in_no_common_group_waits_until_there_is_one() {
    let (mut world, bot) = camp_with_bot();
    world.nodes[bot].takes_events = true;
    run(&mut world, bot, "!e camp");
    let id = sent(&mut world, "!p bot later");
    assert!(has_notice(&world, ANN, "no_private_messages"));
    assert_eq!(receipts(&world, id), [Receipt::Sent]);

    for node in [ANN, bot] {
        run(&mut world, node, "!j lobby");
    }
    assert_eq!(stored(&mut world, bot, "@ann"), ["later"]);
    assert_eq!(receipts(&world, id), [Receipt::Delivered]);
}

#[test]
fn a_program_reads_a_text_once_although_its_confirmation_is_lost() {
    let (mut world, bot) = camp_with_bot();
    let first = sent(&mut world, "!p bot open the door");
    world.pass(SECOND);
    world.blocked.extend([ANN, BOB, CID].map(|other| (other, bot)));
    assert_eq!(read(&mut world, bot), ["open the door"]);
    world.pass(60 * SECOND);
    assert_eq!(receipts(&world, first), [Receipt::Sent]);

    let second = sent(&mut world, "!p bot open the door");
    world.blocked.clear();
    let later = Vec::from_iter((0..60).flat_map(|_| read(&mut world, bot)));
    assert_eq!(later, ["open the door"], "only the second");
    assert_eq!([first, second].map(|id| receipts(&world, id)), [[Receipt::Delivered]; 2]);
}
