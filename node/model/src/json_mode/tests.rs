//! Tests of the front end for programs.

use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{Incarnation, MemberId, MessageId, ViewId};
use decury::endpoint::{HeldMessage, Message, MissingNumber, Spread, ViewInfo, ViewMember, WaitsFor};
use decury::identity::UserKey;
use decury::order::Order;
use decury_tracker::protocol::figures::{Figures, Percentiles, Tally};

use super::*;
use crate::groups::roster::AwayMember;
use crate::session::sample;
use crate::{ErrorCode, FileHash, FileOffer, Notice, Obstacle, Text};

const ANN: MemberId = MemberId { incarnation: Incarnation(0xa), join: 0 };

fn name<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

fn view() -> ViewInfo {
    let bob = MemberId { incarnation: Incarnation(0xb), join: 1 };
    let id = ViewId { number: 2, coordinator: ANN };
    ViewInfo {
        id,
        order: Order::Causal,
        members: vec![
            ViewMember { id: ANN, name: name("ann"), key: None },
            ViewMember { id: bob, name: name("bob"), key: None },
        ],
    }
}

fn line(event: &SessionEvent) -> String {
    let mut out = Vec::new();
    JsonMode::new(&mut out).show(7, event).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn views_have_their_names_and_causes() {
    let (group, view) = (name("lobby"), view());
    let joined =
        SessionEvent::Joined { re: Some(3), group, view: view.clone(), current: true, is_open: true };
    assert_eq!(
        line(&joined),
        r#"{"event":"joined","at":7,"re":3,"group":"lobby","order":"causal","#.to_owned()
            + r#""view":"2@000000000000000a.0","members":["ann","bob"],"open":true}"#
            + "\n"
    );
    let (joined, left) = (vec![name("bob")], vec![name("cid")]);
    assert_eq!(
        line(&SessionEvent::View { group, view, joined, left, away: vec![], cause: Cause::Suspected }),
        r#"{"event":"view","at":7,"group":"lobby","view":"2@000000000000000a.0","#.to_owned()
            + r#""members":["ann","bob"],"joined":["bob"],"left":["cid"],"cause":"suspected"}"#
            + "\n"
    );
}

#[test]
fn a_message_has_its_sender_text_and_order() {
    let message = |order, entries: &[(&str, u64)], position, uniform| {
        let id = MessageId { sender: ANN, count: 5 };
        let clock = entries.iter().map(|&(member, count)| (name(member), count)).collect();
        let message = sample::message("ann", "gr\u{fc}\"\u{1b}");
        line(&sample::delivery(Message { id, clock, position, uniform, ..message }, order))
    };
    assert_eq!(
        message(Order::Causal, &[("ann", 5), ("bob", 2)], None, None),
        r#"{"event":"message","at":7,"group":"lobby","from":"ann","id":"000000000000000a.0-5","#.to_owned()
            + "\"text\":\"gr\u{fc}\\\"\u{fffd}\","
            + r#""order":"causal","seq":5,"clock":{"ann":5,"bob":2},"caught_up":false}"#
            + "\n"
    );
    let fifo = message(Order::Fifo, &[], None, None);
    assert!(!fifo.contains("clock") && !fifo.contains("position") && !fifo.contains("uniform"));
    let total = message(Order::Total, &[("ann", 5)], Some(9), None);
    assert!(total.contains(r#""clock":{"ann":5},"position":9,"caught_up":false"#));
    let safe = message(Order::Safe, &[("ann", 5)], Some(9), Some(false));
    assert!(safe.contains(r#""order":"safe","seq":5,"clock":{"ann":5},"position":9,"uniform":false,"#));
}

#[test]
fn a_private_message_is_sent_received_and_confirmed_or_lost_under_one_identity() {
    let id = MessageId { sender: ANN, count: 5 };
    let message = Text::new(Bytes::from_static(b"a \"b\""));
    for (event, fields) in [
        (
            SessionEvent::PrivateSent { re: Some(7), to: name("bob"), id },
            r#""sent","at":7,"re":7,"to":"bob","id":"000000000000000a.0-5""#,
        ),
        (
            SessionEvent::Message(Arrival {
                again: true,
                ..sample::private(name("bob"), name("ann"), id, message)
            }),
            r#""private","at":7,"again":true,"from":"bob","to":"ann","id":"000000000000000a.0-5","text":"a \"b\"","stored":false"#,
        ),
        (
            SessionEvent::Stored { id, to: name("bob"), text: Text::withdrawn(), carrier: Some(name("cid")) },
            r#""receipt","at":7,"id":"000000000000000a.0-5","state":"stored","by":"bob","carrier":"cid""#,
        ),
        (
            SessionEvent::Receipt { id, by: name("bob"), late: None },
            r#""receipt","at":7,"id":"000000000000000a.0-5","state":"delivered","by":"bob""#,
        ),
        (
            SessionEvent::Error {
                re: Some(7),
                code: ErrorCode::NotHere,
                id: Some(id),
                text: crate::Sentence::words("?"),
            },
            r#""error","at":7,"re":7,"code":"not_here","id":"000000000000000a.0-5","text":"?""#,
        ),
    ] {
        assert_eq!(line(&event), format!("{{\"event\":{fields}}}\n"));
    }
}

#[test]
fn the_offer_of_a_file_and_its_state_name_the_same_hash() {
    let offer = FileOffer { name: "a.zip".to_owned(), bytes: 10, hash: FileHash([0xab; 32]) };
    let (id, text) = (MessageId { sender: ANN, count: 5 }, Text::new(offer.encode(&Default::default())));
    let (from, to) = (name("ann"), name("bob"));
    let hash = "ab".repeat(32);
    let offered = line(&SessionEvent::Message(sample::private(from, to, id, text)));
    assert!(offered.contains(&format!(r#""text":"file: a.zip (10 bytes)","file":"{hash}""#)));
    let file = Box::new(FileReport::new(3, from, Chat::User(to), offer));
    assert_eq!(
        line(&SessionEvent::File { re: None, file }),
        r#"{"event":"file","at":7,"number":3,"from":"ann","to":"bob","name":"a.zip","#.to_owned()
            + &format!(r#""hash":"{hash}","bytes":10,"done":0,"state":"offered"}}"#)
            + "\n"
    );
}

#[test]
fn figures_are_the_same_when_asked_for_and_at_the_end() {
    let latency = Some(Percentiles { p50_us: 310, p99_us: 1_250, clock_error_us: 40 });
    let protocol = Some(decury::base::protocol_counts::ProtocolCounts {
        data: 4,
        acknowledgements: 5,
        proposals: 1,
        decisions: 4,
        retransmissions: 2,
    });
    let all = Tally { sent: 2, received: 3, spanned_us: 4_000_000, retransmitted: 1, latency, protocol };
    let groups = std::iter::once((name("lobby"), all)).collect();
    let figures = Figures { ran_us: 5_000_000, datagrams: 9, all, private: Tally::default(), groups };
    let tally = r#""sent":2,"received":3,"total":5,"messages_per_s":0.5,"#.to_owned()
        + r#""latency_us":{"p50":310,"p99":1250,"clock_error_us":40},"retransmitted":1,"#
        + r#""protocol":{"data":4,"acknowledgements":5,"proposals":1,"decisions":4,"retransmissions":2}"#;
    let none = r#""sent":0,"received":0,"total":0,"messages_per_s":0.0,"#.to_owned()
        + r#""latency_us":{"p50":null,"p99":null,"clock_error_us":null},"retransmitted":0,"protocol":null"#;
    let rest = format!(
        r#""at":7,{{re}}{tally},"datagrams":9,"ran_us":5000000,"per_group":{{"lobby":{{{tally}}}}},"private":{{{none}}}"#
    );
    let figures = Box::new(figures);
    let asked =
        line(&SessionEvent::Figures { re: Some(4), figures: figures.clone(), traffic: Default::default() });
    let bytes = r#""bytes_sent":0,"bytes_received":0"#;
    assert_eq!(asked, format!("{{\"event\":\"stats\",{},{bytes}}}\n", rest.replace("{re}", r#""re":4,"#)));
    let last = line(&SessionEvent::Bye { figures, why: None });
    assert_eq!(last, format!("{{\"event\":\"bye\",{}}}\n", rest.replace("{re}", "")));
}

#[test]
fn every_other_event_has_exactly_its_fields() {
    let group = name("lobby");
    let id = MessageId { sender: ANN, count: 5 };
    let (udp, tracker) = (name("10.0.0.1:5000"), name("127.0.0.1:7400"));
    let summary = GroupSummary::open(group, Order::Fifo, 2);
    let reached = |name, reached, rtt| MemberSummary {
        has_multicast: false,
        has_copies: false,
        name,
        reached,
        rtt,
        loss: None,
        obstacle: None,
        is_verified: false,
        host: None,
        page_closed_at: None,
    };
    let members = vec![
        reached(name("ann"), Reached::Me, None),
        reached(name("bob"), Reached::Direct, Some(Duration::from_micros(120))),
        reached(name("cid"), Reached::No, None),
        reached(name("dan"), Reached::Via(name("bob")), Some(Duration::from_micros(250))),
        MemberSummary { obstacle: Some(Obstacle::Loopback), ..reached(name("eve"), Reached::No, None) },
        reached(name("gil"), Reached::Relay, None),
    ];
    let ready = |tracker| SessionEvent::Ready { user: name("ann"), udp, tracker, key: UserKey([10; 32]) };
    let rest = r#""members":[{"name":"ann","reached":"self","rtt_us":null},"#.to_owned()
        + r#"{"name":"bob","reached":"direct","rtt_us":120},{"name":"cid","reached":"no","rtt_us":null},"#
        + r#"{"name":"dan","reached":"via bob","rtt_us":250},"#
        + &format!(r#"{{"name":"eve","reached":"no","rtt_us":null,"why":"{}"}},"#, Obstacle::Loopback)
        + r#"{"name":"gil","reached":"relay","rtt_us":null}]"#;
    for (event, fields) in [
        (
            ready(Some(tracker)),
            r#""ready","at":7,"user":"ann","udp":"10.0.0.1:5000","tracker":"127.0.0.1:7400","fingerprint":"0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a""#,
        ),
        (
            ready(None),
            r#""ready","at":7,"user":"ann","udp":"10.0.0.1:5000","tracker":null,"fingerprint":"0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a""#,
        ),
        (SessionEvent::Left { re: Some(4), group }, r#""left","at":7,"re":4,"group":"lobby""#),
        (SessionEvent::Current { re: None, group: None }, r#""current","at":7,"group":null"#),
        (
            SessionEvent::Sent { re: Some(1), group, id },
            r#""sent","at":7,"re":1,"group":"lobby","id":"000000000000000a.0-5""#,
        ),
        (
            SessionEvent::Groups { re: Some(1), groups: vec![summary] },
            r#""groups","at":7,"re":1,"groups":[{"name":"lobby","order":"fifo","members":2,"limit":10,"open":true}]"#,
        ),
        (
            SessionEvent::Members {
                re: Some(2),
                group,
                members,
                away: vec![AwayMember { name: "eve".parse().unwrap(), last_seen: 7 }],
            },
            &format!(
                r#""members","at":7,"re":2,"group":"lobby",{rest},"away":[{{"name":"eve","last_seen":7}}]"#
            ),
        ),
    ] {
        assert_eq!(line(&event), format!("{{\"event\":{fields}}}\n"));
    }
}

#[test]
fn answers_have_exactly_their_fields() {
    let group = name("lobby");
    let id = MessageId { sender: ANN, count: 5 };
    let waits_for = WaitsFor::Message(name("bob"), MissingNumber::Count(7));
    let waits = HeldMessage { id, from: name("ann"), waits_for };
    let code = ErrorCode::NoSuchGroup;
    for (event, fields) in [
        (
            SessionEvent::Held { re: Some(3), group, waiting: vec![waits], state: Default::default() },
            r#""held","at":7,"re":3,"group":"lobby","waiting":[{"id":"000000000000000a.0-5","from":"ann","for":"bob-7"}]"#,
        ),
        (
            SessionEvent::Info {
                re: Some(4),
                reactions: Default::default(),
                id,
                members: vec![(name("bob"), Receipt::Held), (name("cid"), Receipt::Delivered)],
                at_host: vec![name("cid")],
            },
            r#""info","at":7,"re":4,"id":"000000000000000a.0-5","members":[{"name":"bob","state":"held"},{"name":"cid","state":"delivered","at_host":true}]"#,
        ),
        (
            SessionEvent::Progress { group, id, by: name("bob"), state: Spread::Sent },
            r#""progress","at":7,"group":"lobby","id":"000000000000000a.0-5","by":"bob","state":"sent""#,
        ),
        (
            SessionEvent::Faults { re: Some(5), rules: vec![name("from=bob,delay=5s"), name("cut")] },
            r#""fault","at":7,"re":5,"rules":["from=bob,delay=5s","cut"]"#,
        ),
        (SessionEvent::Faults { re: Some(6), rules: vec![] }, r#""fault","at":7,"re":6,"rules":[]"#),
        (
            SessionEvent::Help { re: Some(9), topic: Some("j"), text: "x".into() },
            r#""help","at":7,"re":9,"command":"j","text":"x""#,
        ),
        (
            SessionEvent::Error { re: Some(6), code, id: None, text: crate::Sentence::words("?") },
            r#""error","at":7,"re":6,"code":"no_such_group","text":"?""#,
        ),
    ] {
        assert_eq!(line(&event), format!("{{\"event\":{fields}}}\n"));
    }
}

#[test]
fn an_invitation_comes_with_its_qr_code() {
    let invite = SessionEvent::Invite { re: Some(8), group: name("lobby"), text: "decury:MFRGG".into() };
    let start = r#"{"event":"invite","at":7,"re":8,"text":"decury:MFRGG","qr":["#;
    assert!(line(&invite).starts_with(start), "{}", line(&invite));
}

#[test]
fn notices_and_the_last_word_have_exactly_their_fields() {
    let group = name("lobby");
    let notice = Notice::PeerBack { group, user: name("bob") };
    for (event, fields) in [
        (
            SessionEvent::Notice { re: None, notice },
            r#""notice","at":7,"kind":"peer_back","group":"lobby","user":"bob","text":"bob is responding again in #lobby""#,
        ),
        (
            SessionEvent::Notice { re: None, notice: Notice::WaitingFor { group, user: name("bob") } },
            r##""notice","at":7,"kind":"waiting_for","group":"lobby","user":"bob","text":"#lobby is waiting for bob to respond""##,
        ),
        (
            SessionEvent::Notice { re: None, notice: Notice::HistoryGap { group } },
            r##""notice","at":7,"kind":"history_gap","group":"lobby","text":"some earlier messages of #lobby may be missing""##,
        ),
        (
            SessionEvent::Notice { re: None, notice: Notice::MergeRefused { group } },
            r##""notice","at":7,"kind":"merge_refused","group":"lobby","text":"#lobby is full: ten members are connected. You wait, and get in automatically when one of them disconnects; what you write until then reaches them afterwards""##,
        ),
    ] {
        assert_eq!(line(&event), format!("{{\"event\":{fields}}}\n"));
    }
}

#[test]
fn a_program_hears_of_a_second_key_once() {
    let [known, user] = ["bob", "bob~7f3a91c2"].map(|name| name.parse().unwrap());
    let sighted = Notice::KeySighted { user, candidates: vec![known] };
    let asked = Notice::KeyChanged { user, candidates: vec![known] };
    let shown = |notices: &[&Notice]| {
        let mut out = Vec::new();
        let mut json = JsonMode::new(&mut out);
        for &notice in notices {
            json.show(0, &SessionEvent::Notice { re: None, notice: notice.clone() }).unwrap();
        }
        String::from_utf8(out).unwrap()
    };
    assert!(shown(&[&sighted]).contains(r#""kind":"key_changed""#));
    assert_eq!(shown(&[&sighted, &asked]), shown(&[&asked]));
}
