//! The state that a page gets, whenever it connects.

use decury::base::id::{MessageId, UserName};
use decury::endpoint::Cause;
use decury_model::{FileHash, FileOffer, FileReport, FileState, Notice, Text};
use serde_json::json;

use super::*;

fn started() -> TestServer {
    let mut test = TestServer::new();
    test.happens(ready());
    test.happens(joined(None, "lobby"));
    test
}

/// Returns the events of this name that a page begins with.
fn begins_with(test: &mut TestServer, name: &str) -> Vec<Value> {
    let mut page = test.page();
    let events = test.events(&mut page);
    test.server.handle_closed(test.now, page.stream);
    events.into_iter().filter(|event| event["event"] == name).collect()
}

fn view(number: u64, names: &[UserName]) -> SessionEvent {
    let members = names.iter().map(|&name| ViewMember { id: ANN, name, key: None }).collect();
    let view = ViewInfo { id: ViewId { number, coordinator: ANN }, order: Order::Causal, members };
    SessionEvent::View {
        away: vec![],
        group: name("lobby"),
        view,
        joined: names[1..].to_vec(),
        left: Vec::new(),
        cause: Cause::Join,
    }
}

fn notice(notice: Notice) -> SessionEvent {
    SessionEvent::Notice { re: None, notice }
}

#[test]
fn a_notice_stands_until_its_state_is_over() {
    let (group, user, address) = (name("lobby"), name("bob"), name("192.0.2.7:1"));
    let with_bob = || view(2, &[name("ann"), user]);
    for (begin, end) in [
        (Notice::TrackerLost, notice(Notice::TrackerBack { tracker: address, first: false })),
        (Notice::PeerSilent { address, from: None }, notice(Notice::PeerMet { user, address })),
        (Notice::PeerSuspected { group, user }, notice(Notice::PeerBack { group, user })),
        (Notice::PeerSuspected { group, user }, view(2, &[name("ann")])),
        (Notice::Alone { group }, with_bob()),
        (Notice::Alone { group }, SessionEvent::Left { re: None, group }),
    ] {
        let mut test = started();
        test.happens(notice(begin.clone()));
        test.happens(joined(None, "other"));
        let mut page = test.page();
        let last = test.events(&mut page).pop().unwrap();
        assert_eq!((&last["kind"], &last["standing"]), (&json!(begin.kind()), &json!(1)));
        test.happens(end);
        assert_eq!(test.events(&mut page)[0], json!({ "event": "over", "at": 7, "standing": 1 }));
        assert_eq!(begins_with(&mut test, "notice"), Vec::<Value>::new());
    }
}

#[test]
fn a_changed_key_stands_until_the_codes_are_compared() {
    let mut test = started();
    let (ann, bob, other) = (name("ann"), name("bob"), name("bob~7f3a91c2"));
    let question = Notice::KeyChanged { user: other, candidates: vec![other.unmarked()] };
    test.happens(notice(question.clone()));
    test.happens(view(2, &[ann, other]));
    test.happens(view(3, &[ann]));
    test.happens(view(4, &[ann, other]));
    // These answers go to the terminal. The first one is about the known Bob.
    test.happens(SessionEvent::Notice { re: Some(1), notice: Notice::Verified { user: bob, former: None } });
    assert_eq!(begins_with(&mut test, "notice")[0]["kind"], "key_changed");
    test.happens(SessionEvent::Notice {
        re: Some(2),
        notice: Notice::Verified { user: bob, former: Some(other) },
    });
    test.happens(SessionEvent::Over(question));
    assert_eq!(begins_with(&mut test, "notice"), Vec::<Value>::new());
}

#[test]
fn a_page_gets_the_latest_offers_with_their_own_states_and_those_that_run() {
    let mut test = started();
    let file = |number, from| {
        let offer = FileOffer { name: format!("{number}.txt"), bytes: 1, hash: FileHash([1; 32]) };
        FileReport::new(number, name(from), Chat::Group(name("lobby")), offer)
    };
    let running = FileReport { state: FileState::Running, ..file(1, "bob") };
    let complete = FileReport { state: FileState::Complete, ..file(2_100, "bob") };
    let fetched = FileReport { state: FileState::Running, by: Some(name("cid")), ..complete.clone() };
    let idle = (2..2_100).map(|number| file(number, "cid"));
    for file in [running].into_iter().chain(idle).chain([complete, fetched]) {
        test.happens(SessionEvent::File { re: None, file: Box::new(file) });
    }
    let files: Vec<FileReport> = (test.server.seats[&seat::HOST].snapshot.events())
        .filter_map(|(_, event)| if let SessionEvent::File { file, .. } = event { Some(*file) } else { None })
        .collect();
    assert_eq!((files.len(), files[0].number, files[1].number), (1_001, 1, 1_102));
    assert_eq!((files[999].state, files[1_000].state), (FileState::Complete, FileState::Running));
}

#[test]
fn a_page_learns_of_private_conversations_and_receipts() {
    let mut test = TestServer::new();
    let mut early = test.page();
    test.happens(ready());
    assert_eq!(test.events(&mut early)[0]["local"], true);
    let (id, text) = (MessageId { sender: ANN, count: 1 }, Text::new("psst".into()));
    test.happens(SessionEvent::PrivateSent { re: Some(1), to: name("bob"), id });
    test.happens(SessionEvent::Stored { id, to: name("bob"), text: text.clone(), carrier: None });
    test.happens(SessionEvent::Receipt { id, by: name("bob"), late: None });
    test.happens(SessionEvent::Message(decury_model::session::sample::private(
        name("cid"),
        name("ann"),
        id,
        text,
    )));
    assert_eq!(begins_with(&mut test, "ready")[0]["users"], json!(["bob", "cid"]));
    let receipts = begins_with(&mut test, "receipt");
    assert_eq!((receipts.len(), &receipts[0]["state"]), (1, &json!("delivered")));
}

#[test]
fn a_message_comes_with_its_parts_for_javascript() {
    let mut test = started();
    let mut page = test.page();
    test.events(&mut page);
    test.happens(sample::delivery(sample::message("bob", "👋 *Ann*"), Order::Fifo));
    let event = &test.events(&mut page)[0];
    assert_eq!(event["parts"], json!([[0, 3, []], [4, 7, ["b"]]]));
    assert_eq!(
        (&event["mention"], &event["first_of_view"], &event["text"]),
        (&json!(true), &json!(true), &json!("👋 *Ann*"))
    );
}
