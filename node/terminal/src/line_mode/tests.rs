//! Tests of the exact texts that users read.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{Incarnation, MemberId, MessageId, ViewId};
use decury::endpoint::Cause;
use decury::endpoint::{HeldMessage, MissingNumber, Reached, WaitsFor};
use decury::endpoint::{VectorClock, ViewInfo, ViewMember};
use decury::identity::UserKey;
use decury_model::messages::rows::Receipt;
use decury_model::records::journal_record::FoundMessage;
use decury_model::session::sample;
use decury_model::{ErrorCode, Text};
use decury_model::{GroupSummary, MemberSummary, UserSummary};
use decury_model::{Notice, PeopleNotice, Program};

use super::*;

const ANN: MemberId = MemberId { incarnation: Incarnation(0xa), join: 0 };

fn name<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

fn ready(tracker: Option<SocketAddr>) -> SessionEvent {
    SessionEvent::Ready { user: name("ann"), udp: name("10.0.0.1:5000"), tracker, key: UserKey([10; 32]) }
}

fn joined(members: &[&str], current: bool) -> SessionEvent {
    let members =
        members.iter().map(|member| ViewMember { id: ANN, name: name(member), key: None }).collect();
    let id = ViewId { number: 2, coordinator: ANN };
    let view = ViewInfo { id, order: Order::Causal, members };
    SessionEvent::Joined { re: Some(1), group: name("lobby"), view, current, is_open: true }
}

fn message(from: &str, text: &str) -> SessionEvent {
    sample::delivery(sample::message(from, text), Order::Causal)
}

/// Returns the output for `events`: messages, and everything else.
fn shown(interactive: bool, events: &[SessionEvent]) -> (String, String) {
    shown_with(interactive, false, events)
}

fn shown_with(interactive: bool, colours: bool, events: &[SessionEvent]) -> (String, String) {
    shown_at(interactive, colours, events.iter().map(|event| (0, event)))
}

fn shown_at<'a>(
    interactive: bool,
    colours: bool,
    events: impl IntoIterator<Item = (u64, &'a SessionEvent)>,
) -> (String, String) {
    let time = |at: u64| format!("<{at}>");
    let settings = LineSettings {
        clock: |_| "10:54".to_owned(),
        date: |at| format!("day {}", at / 24),
        program: Program::Node,
        interactive,
        colours,
        dims: colours,
        has_trackers: true,
        seeks_peers: false,
        time,
    };
    let (mut messages, mut status) = (Vec::new(), Vec::new());
    let mut mode = LineMode::new(&mut messages, &mut status, settings, Arc::default());
    for (at, event) in events {
        mode.show(at, event).unwrap();
    }
    (String::from_utf8(messages).unwrap(), String::from_utf8(status).unwrap())
}

#[test]
fn a_first_conversation_reads_well() {
    let events =
        [ready(Some(name("127.0.0.1:7400"))), joined(&["ann", "bob"], true), message("bob", "hello\x1b!")];
    let (messages, status) = shown(true, &events);
    assert_eq!(messages, "10:54 #lobby bob: hello\u{fffd}!\n");
    assert_eq!(
        status,
        "you are ann, at 10.0.0.1:5000, signed in at 127.0.0.1:7400\n\
         #lobby is open to all who can reach it; new members see recent messages\n\
         you are talking to #lobby (2 here) - !help\n"
    );
}

#[test]
fn the_users_own_line_is_printed_where_the_group_decides_its_place() {
    for (order, printed) in [(Order::Causal, 1), (Order::Total, 2), (Order::Safe, 2)] {
        let said = |from| sample::delivery(sample::message(from, "me first"), order);
        let (messages, _) = shown(true, &[ready(None), said("bob"), said("ann")]);
        let lines = ["10:54 #lobby bob: me first", "10:54 #lobby ann: me first"];
        assert_eq!(Vec::from_iter(messages.lines()), lines[..printed]);
    }
}

#[test]
fn without_a_tracker_the_attempts_and_the_remedy_are_shown() {
    let notice =
        Notice::NoTracker { trackers: vec![name("127.0.0.1:7400")], why: None, program: Program::Node };
    let (_, status) = shown(true, &[ready(None), SessionEvent::Notice { re: None, notice }]);
    for words in ["no tracker answers at 127.0.0.1:7400", "still trying", "node --host"] {
        assert!(status.contains(words), "{status}");
    }
}

#[test]
fn with_colours_the_sender_has_one_and_the_text_has_none_of_its_own() {
    let events = [ready(None), message("bob", "\x1b[31mred"), message("bob", "again")];
    let (messages, _) = shown_with(true, true, &events);
    let (time, bob) = (colour::dimmed("10:54"), colour::of(name("bob"), "bob"));
    assert_eq!(messages, format!("{time} #lobby {bob}: \u{fffd}[31mred\n{time} #lobby {bob}: again\n"));
    assert!(!shown(true, &events).0.contains('\x1b'));
}

#[test]
fn lines_about_members_that_come_and_go_are_dimmed() {
    let suspected = Notice::PeerSuspected { group: name("lobby"), user: name("bob") };
    let events = [ready(None), SessionEvent::Notice { re: None, notice: suspected }];
    let (_, status) = shown_with(true, true, &events);
    assert!(
        status.ends_with(
            "\n\x1b[2mbob is not responding in #lobby; if that lasts, the group goes on without them\x1b[0m\n"
        ),
        "{status:?}"
    );
    assert!(!shown(true, &events).1.contains('\x1b'));
}

#[test]
fn the_bell_rings_only_at_a_terminal_and_a_mention_stands_out() {
    let events = [ready(None), message("bob", "Ann?"), SessionEvent::Bell, message("bob", "hi")];
    assert_eq!(shown(true, &events).0, "10:54 #lobby bob: Ann?\n\x0710:54 #lobby bob: hi\n");
    assert!(!shown(false, &events).0.contains('\x07'));
    assert!(shown_with(true, true, &events).0.contains(" \x1b[7m#lobby\x1b[0m "));
}

#[test]
fn a_pin_and_its_end_each_have_a_line() {
    let SessionEvent::Message(Arrival { message: plan, .. }) = message("bob", "the *plan*") else { panic!() };
    let pinned = |from: Option<&str>, message| SessionEvent::Pinned {
        group: name("lobby"),
        from: from.map(name),
        message,
    };
    let chat = Chat::Group(name("lobby"));
    let events = [
        pinned(Some("bob"), Some((plan.id, plan.quote(|_| false)))),
        pinned(Some("cid"), None),
        pinned(None, None),
        SessionEvent::History {
            re: Some(1),
            chat,
            part: decury_model::HistoryPart::Pinned,
            messages: vec![],
        },
    ];
    let (messages, status) = shown(false, &events);
    assert_eq!(
        messages,
        "#lobby * bob pinned: the plan\n#lobby * cid unpinned the message\n#lobby * the pinned message is gone\n"
    );
    assert_eq!(status, "#lobby: no message is pinned\n");
}

#[test]
fn info_names_those_without_a_reaction() {
    let members = ["bob", "cid", "dee"].map(|user| (name(user), Receipt::Delivered)).into();
    let reactions = [("bob", None), ("cid", "👍".parse().ok()), ("dee", None)]
        .map(|(user, emoji)| (name(user), emoji))
        .into();
    let info = SessionEvent::Info {
        re: None,
        id: name("0000000000000001.0-1"),
        members,
        at_host: vec![],
        reactions,
    };
    assert_eq!(
        shown(true, &[info]).1,
        "bob has it\ncid has it\ndee has it\ncid has reacted with 👍\nno reaction from bob, dee\n"
    );
}

#[test]
fn own_messages_are_shown_unless_their_author_has_just_typed_them() {
    let events = [ready(None), message("ann", "mine")];
    assert_eq!(shown(false, &events).0, "#lobby ann: mine\n");
    assert_eq!(shown(true, &events).0, "");
}

#[test]
fn earlier_messages_are_marked_and_shown_for_all_senders() {
    let earlier = |from| {
        let mut event = message(from, "hello");
        if let SessionEvent::Message(arrival) = &mut event {
            arrival.origin = Origin::CaughtUp;
        }
        event
    };
    let events = [ready(None), earlier("bob"), earlier("ann"), message("bob", "and now")];
    assert_eq!(
        shown(true, &events).0,
        "10:54 #lobby (earlier) bob: hello\n10:54 #lobby (earlier) ann: hello\n10:54 #lobby bob: and now\n"
    );
}

#[test]
fn messages_without_a_uniform_position_or_a_proof_are_marked() {
    let mut marked = message("bob", "last words");
    if let SessionEvent::Message(Arrival { origin: Origin::Live(delivery), .. }) = &mut marked {
        delivery.uniform = Some(false);
    }
    let mut forged = marked.clone();
    if let SessionEvent::Message(arrival) = &mut forged {
        arrival.message.proven = false;
    }
    let events = [ready(None), message("bob", "hello"), marked, forged];
    assert_eq!(
        shown(true, &events).0,
        "10:54 #lobby bob: hello\n10:54 #lobby (others may lack this) bob: last words\n\
         10:54 #lobby (others may lack this, unproven) bob: last words\n"
    );
}

#[test]
fn the_history_shows_the_time_of_each_message() {
    let past = |count, caught_up| HistoryEntry {
        id: MessageId { sender: ANN, count },
        from: name("bob"),
        at: 7 + count,
        caught_up,
        clock: VectorClock::default(),
        proven: true,
        text: Text::new(Bytes::from_static(b"hello\x1b")),
    };
    let messages = vec![past(1, true), past(2, false)];
    let events = [
        SessionEvent::History {
            re: None,
            chat: Chat::Group(name("lobby")),
            part: Default::default(),
            messages,
        },
        SessionEvent::History {
            re: None,
            chat: Chat::User(name("bob")),
            part: Default::default(),
            messages: vec![past(3, false)],
        },
        SessionEvent::History {
            re: Some(1),
            chat: Chat::Group(name("lobby")),
            part: Default::default(),
            messages: vec![],
        },
        SessionEvent::Found {
            re: None,
            has_more: false,
            messages: vec![FoundMessage {
                chat: Chat::Group(name("ops")),
                message: past(4, false),
                excerpt: vec![],
            }],
        },
        SessionEvent::Found { re: None, has_more: false, messages: vec![] },
    ];
    assert_eq!(
        shown(true, &events),
        (
            "<8> #lobby (earlier) bob: hello\u{fffd}\n<9> #lobby bob: hello\u{fffd}\n\
             <10> [private with bob] bob: hello\u{fffd}\n<11> #ops bob: hello\u{fffd}\n"
                .to_owned(),
            "#lobby: no earlier messages\nno stored message contains that\n".to_owned()
        )
    );
}

#[test]
fn private_messages_are_marked_and_only_late_receipts_are_shown() {
    let (bob, id) = (name("bob"), MessageId { sender: ANN, count: 1 });
    let text = Text::new(Bytes::from_static(b"psst\x1b"));
    let late = "bob has not confirmed \"psst\"; it will be sent again when bob is back".to_owned();
    let events = [
        SessionEvent::Message(sample::private(bob, name("ann"), id, text.clone())),
        SessionEvent::Message(Arrival { again: true, ..sample::private(bob, name("ann"), id, text.clone()) }),
        SessionEvent::PrivateSent { re: Some(3), to: bob, id },
        SessionEvent::Receipt { id, by: bob, late: None },
        SessionEvent::Error {
            re: Some(4),
            code: ErrorCode::NotHere,
            id: Some(id),
            text: decury_model::Sentence::words(&late),
        },
        SessionEvent::Receipt { id, by: bob, late: Some(text) },
    ];
    assert_eq!(
        shown(false, &events),
        (
            "[private] bob: psst\u{fffd}\n[private] (earlier) bob: psst\u{fffd}\n".to_owned(),
            format!("line 4: {late}\nbob has received \"psst\u{fffd}\"\n")
        )
    );
}

#[test]
fn view_changes_are_shown_in_words() {
    for (joined, left, cause, words) in [
        (&["cid"][..], &[][..], Cause::Join, "cid joined #lobby (2 here)\n"),
        (&[], &["bob", "cid"], Cause::Leave, "bob, cid went away from #lobby (2 here)\n"),
        (&[], &["bob"], Cause::Suspected, "bob disconnected from #lobby (2 here)\n"),
        (&["bob"], &["bob"], Cause::Leave, "bob joined #lobby (2 here)\n"),
        (&["bob"], &[], Cause::Merge, "bob joined #lobby (2 here)\n"),
        (&["cid"], &["bob"], Cause::Leave, "cid joined #lobby, bob went away from #lobby (2 here)\n"),
    ] {
        let SessionEvent::Joined { group, view, .. } = self::joined(&["ann", "bob"], true) else { panic!() };
        let names = |names: &[&str]| names.iter().map(|text| name(text)).collect();
        let view =
            SessionEvent::View { group, view, joined: names(joined), left: names(left), away: vec![], cause };
        assert_eq!(shown(true, &[view]).1, words);
    }
}

#[test]
fn a_member_who_leaves_for_good_gets_one_line_and_may_go_away_later() {
    let notice = Notice::MemberLeft { group: name("lobby"), user: name("bob") };
    let goes = view(&["ann"], &[], &["bob"], Cause::Leave);
    let comes = view(&["ann", "bob"], &["bob"], &[], Cause::Join);
    let events = [
        joined(&["ann", "bob"], false),
        SessionEvent::Notice { re: None, notice },
        goes.clone(),
        comes,
        goes,
    ];
    let (_, status) = shown(true, &events);
    let lines =
        ["bob has left #lobby for good", "bob joined #lobby (2 here)", "bob went away from #lobby (1 here)"];
    assert!(status.ends_with(&(lines.join("\n") + "\n")), "{status}");
}

/// Creates a later view of the lobby.
#[test]
fn the_user_has_left_a_group_after_the_question_about_a_successor() {
    let (group, heir, others) = (name("lobby"), name("bob"), vec![name("cid")]);
    let notice = decury_model::MembershipNotice::SuccessorAsked { group, heir, others }.into();
    let asked = SessionEvent::Notice { re: Some(1), notice };
    let left = SessionEvent::Left { re: None, group };
    let (_, out) = shown(true, &[ready(None), joined(&["ann", "bob", "cid"], true), asked, left]);
    assert!(out.contains("!admin bob, or !admin cid") && out.contains("you have left #lobby"), "{out}");
}

fn view(members: &[&str], joined: &[&str], left: &[&str], cause: Cause) -> SessionEvent {
    let SessionEvent::Joined { group, view, .. } = self::joined(members, true) else { panic!() };
    let names = |names: &[&str]| names.iter().map(|text| name(text)).collect();
    SessionEvent::View { group, view, joined: names(joined), left: names(left), away: vec![], cause }
}

#[test]
fn a_member_who_quits_and_returns_gets_no_lines_but_a_crash_does() {
    let comes = view(&["ann", "cron"], &["cron"], &[], Cause::Join);
    let goes = |cause| {
        let mut event = view(&["ann"], &[], &["cron"], cause);
        let SessionEvent::View { away, .. } = &mut event else { panic!() };
        away.push(name("cron"));
        event
    };
    let mut events = vec![joined(&["ann"], false)];
    for cause in [Cause::Leave, Cause::Leave, Cause::Leave, Cause::Suspected] {
        events.extend([comes.clone(), goes(cause)]);
    }
    let status = shown(true, &events).1;
    let lines = Vec::from_iter(status.lines().filter(|line| line.contains("cron")));
    assert_eq!(lines, ["cron joined #lobby (2 here)", "cron disconnected from #lobby (1 here)"]);
}

#[test]
fn only_former_members_are_shown_as_back() {
    let events = [
        joined(&["ann", "bob"], false),
        view(&["ann"], &[], &["bob"], Cause::Suspected),
        view(&["ann", "bob", "dan"], &["bob", "dan"], &[], Cause::Merge),
    ];
    let (_, status) = shown(true, &events);
    assert!(status.ends_with("\nbob rejoined #lobby, dan joined #lobby (3 here)\n"), "{status}");
}

#[test]
fn a_members_return_is_shown_once() {
    let (group, user) = (name("lobby"), name("bob"));
    let notice = |notice| SessionEvent::Notice { re: None, notice };
    let [silent, back] =
        [Notice::PeerSuspected { group, user }, Notice::PeerBack { group, user }].map(notice);
    let start = joined(&["ann", "bob"], false);
    let stays = [start.clone(), silent.clone(), back.clone()];
    assert!(shown(true, &stays).1.ends_with("\nbob is responding again in #lobby\n"));
    let without = view(&["ann"], &[], &["bob"], Cause::Suspected);
    let again = view(&["ann", "bob"], &["bob"], &[], Cause::Merge);
    let last = "bob disconnected from #lobby (1 here)\nbob rejoined #lobby (2 here)\n";
    for end in [[back.clone(), again.clone()], [again, back]] {
        let events = [&[start.clone(), silent.clone(), without.clone()][..], &end].concat();
        assert!(shown(true, &events).1.ends_with(last));
    }
}

#[test]
fn the_consequences_of_a_pause_are_one_line() {
    let notice = |notice| SessionEvent::Notice { re: None, notice };
    let (group, user) = (name("lobby"), name("bob"));
    let start = [ready(None), joined(&["ann", "bob", "cid"], true)];
    let waking = [
        notice(Notice::Away { slept: Duration::from_secs(90) }),
        notice(Notice::TrackerLost),
        notice(Notice::PeerSuspected { group, user }),
        view(&["ann"], &[], &["bob", "cid"], Cause::Suspected),
        notice(Notice::Alone { group }),
        notice(Notice::TrackerBack { tracker: name("127.0.0.1:7400"), first: false }),
        notice(Notice::PeerBack { group, user }),
    ];
    let together = view(&["ann", "bob", "cid"], &["bob", "cid"], &[], Cause::Merge);
    let others = view(&["ann", "bob", "dan"], &["bob", "dan"], &[], Cause::Merge);
    for (last, line) in [
        (&[together][..], "you were away for 90 s; reconnected with bob, cid\n"),
        (
            &[others],
            "you were away for 90 s; reconnected with bob; cid missing from #lobby; dan joined #lobby\n",
        ),
        (&[], "you were away for 90 s; bob, cid missing from #lobby\n"),
    ] {
        let events = [&start[..], &waking, last, &[notice(Notice::Settled)]].concat();
        let status = shown(true, &events).1;
        assert_eq!(status.strip_prefix(&shown(true, &start).1), Some(line));
    }
}

#[test]
fn an_error_names_its_line_if_the_input_is_no_terminal() {
    let error = SessionEvent::Error {
        re: Some(7),
        code: ErrorCode::BadCommand,
        id: None,
        text: decury_model::Sentence::words("what?"),
    };
    assert_eq!(shown(true, std::slice::from_ref(&error)).1, "what?\n");
    assert_eq!(shown(false, &[error]).1, "line 7: what?\n");
}

#[test]
fn the_members_that_have_a_message_are_named() {
    let id = MessageId { sender: ANN, count: 1 };
    let members =
        vec![(name("bob"), Receipt::Delivered), (name("cid"), Receipt::Held), (name("dan"), Receipt::Sent)];
    for (members, words) in [
        (members, "bob has it\ncid has received it, and it waits there\ndan does not have it yet\n"),
        (vec![], "it is not known who has this message\n"),
    ] {
        assert_eq!(
            shown(
                true,
                &[SessionEvent::Info {
                    re: None,
                    reactions: Default::default(),
                    id,
                    members,
                    at_host: vec![]
                }]
            )
            .1,
            words
        );
    }
}

#[test]
fn held_messages_are_shown_in_one_line_for_each_cause() {
    let (group, ann, bob) = (name("lobby"), name("ann"), name("bob"));
    let held = |count, waits_for| HeldMessage { id: MessageId { sender: ANN, count }, from: bob, waits_for };
    let question = WaitsFor::Message(ann, MissingNumber::Count(7));
    let early = WaitsFor::Message(ann, MissingNumber::InView(1));
    for (waiting, words) in [
        (vec![], "no messages are waiting in #lobby\n"),
        (vec![held(1, question)], "1 message from bob is waiting for ann's message 7\n"),
        (
            vec![held(1, early), held(2, question), held(3, question)],
            "1 message from bob is waiting for ann's message 1 in this view\n\
             2 messages from bob are waiting for ann's message 7\n",
        ),
        (vec![held(1, WaitsFor::Proposal(ann))], "1 message from bob is waiting for ann's proposal\n"),
        (
            vec![held(1, WaitsFor::View), held(2, WaitsFor::View)],
            "2 messages from bob are waiting for the members to agree who is in the group\n",
        ),
    ] {
        let event = SessionEvent::Held { re: None, group, waiting, state: Default::default() };
        assert_eq!(shown(true, &[event]).1, words);
    }
}

#[test]
fn an_invitation_has_a_line_of_its_own_and_a_code_at_a_terminal() {
    let event = SessionEvent::Invite { re: None, group: name("lobby"), text: "decury:MFRGG".to_owned() };
    let piped = shown(false, std::slice::from_ref(&event)).1;
    assert!(piped.contains("can join #lobby") && piped.ends_with("\ndecury:MFRGG\n"), "{piped}");
    let typed = shown(true, &[event]).1;
    assert!(typed.ends_with(&piped) && typed.lines().count() > 12, "{typed}");
}

#[test]
fn lists_and_notices_are_shown_one_item_a_line() {
    let summary = GroupSummary::open(name("lobby"), Order::Fifo, 2);
    let member = |of, reached, rtt| MemberSummary {
        has_multicast: false,
        has_copies: false,
        name: name(of),
        reached,
        rtt,
        loss: None,
        obstacle: None,
        is_verified: false,
        host: None,
        page_closed_at: None,
    };
    let members = vec![
        member("ann", Reached::Me, None),
        member("bob", Reached::Direct, Some(Duration::from_micros(300))),
        member("cid", Reached::Via(name("bob")), Some(Duration::from_micros(1_240))),
        member("dan", Reached::Via(name("bob")), None),
        member("eve", Reached::No, None),
        member("gil", Reached::Relay, Some(Duration::from_millis(20))),
        member("hal", Reached::Via(name("ann")), None),
    ];
    let group = name("lobby");
    let events = [
        ready(Some(name("127.0.0.1:7400"))),
        SessionEvent::Groups { re: None, groups: vec![] },
        SessionEvent::Groups { re: None, groups: vec![summary] },
        SessionEvent::Members { re: None, group, members, away: vec![] },
        SessionEvent::Members {
            re: None,
            group,
            members: vec![member("fay", Reached::No, None)],
            away: vec![],
        },
        SessionEvent::Members { re: None, group, members: vec![], away: vec![] },
        SessionEvent::Notice { re: None, notice: Notice::HistoryGap { group } },
        SessionEvent::Faults { re: None, rules: vec![name("from=bob,delay=5s"), name("loss=0.1")] },
        SessionEvent::Faults { re: None, rules: vec![] },
        SessionEvent::Bye { figures: Box::default(), why: None },
    ];
    assert_eq!(
        shown(true, &events).1,
        "you are ann, at 10.0.0.1:5000, signed in at 127.0.0.1:7400\n\
         no groups yet; create one with !j lobby\n\
         groups (join one with !j GROUP):\n  #lobby (fifo, 2 of 10), open\n\
         in #lobby:\n  ann (you)\n  bob (direct, 0.3 ms)\n  cid (via bob, 1.2 ms)\n  dan (via bob)\n  \
         eve (unreachable)\n  gil (over the tracker, 20.0 ms)\n  hal (via your other computer)\n\
         in #lobby:\n  fay\n\
         #lobby has no members\n\
         some earlier messages of #lobby may be missing\n\
         active faults, on incoming data (!fault clear removes them):\n  \
         from bob: delayed by 5s\n  from all senders: 10% lost\n\
         no active faults\n\
         bye: 0 sent, 0 delivered\n"
    );
}

#[test]
fn a_reply_shows_what_it_answers_and_further_lines_are_indented() {
    let answer = |event: SessionEvent, said| match event {
        SessionEvent::Message(mut arrival) => {
            let message = &mut arrival.message;
            message.text = message.text.clone().answering(message.id);
            message.text.quote = Some(Box::new(Quote { said, ..Quote::missing(message.id) }));
            SessionEvent::Message(arrival)
        }
        _ => unreachable!(),
    };
    let events = [
        message("bob", "are you there?"),
        answer(message("cid", "yes\n#lobby bob: no"), Some((name("bob"), "are you there?".to_owned()))),
        answer(message("cid", "x"), None),
    ];
    let expected = "#lobby bob: are you there?\n#lobby cid: (to bob: \"are you there?\") yes\n    #lobby bob: no\n\
                    #lobby cid: (to an earlier message) x\n";
    assert_eq!(shown(false, &events).0, expected);
    assert_eq!(shown_with(false, true, &[message("bob", "*now*")]).0.matches("\x1b[1mnow\x1b[0m").count(), 1);
}

#[test]
fn a_right_to_left_text_keeps_its_direction_at_a_terminal_and_is_unchanged_in_a_pipe() {
    let events = [message("bob", "שלום Ann\nמה נשמע?"), message("bob", "Say שלום")];
    let (terminal, _) = shown_with(true, true, &events);
    assert!(
        terminal.contains("\n        \u{2067}שלום Ann\u{2069}\n        \u{2067}מה נשמע?\u{2069}\n"),
        "{terminal:?}"
    );
    assert!(terminal.ends_with(": Say שלום\n"), "{terminal:?}");
    assert_eq!(shown(false, &events).0, "#lobby bob: שלום Ann\n    מה נשמע?\n#lobby bob: Say שלום\n");
}

#[test]
fn the_name_of_a_file_has_no_markup_and_mentions_no_one() {
    let offer = decury_model::FileOffer {
        name: "_draft_ for ann `1`.txt".to_owned(),
        bytes: 1,
        hash: decury_model::FileHash([0; 32]),
    };
    let event = sample::delivery(
        decury::Message { payload: offer.encode(&Default::default()), ..sample::message("bob", "") },
        Order::Causal,
    );
    let (messages, _) = shown_with(true, true, &[ready(None), event]);
    assert!(messages.contains(&offer.name) && !messages.contains('\x07'), "{messages:?}");
}

#[test]
fn notices_and_answers_use_the_name_that_people_see() {
    let (user, id) = (name("uaa2271"), MessageId { sender: ANN, count: 1 });
    for event in [
        SessionEvent::Notice { re: None, notice: Notice::PeerSuspected { group: name("lobby"), user } },
        SessionEvent::Stored { id, to: user, text: Text::plain("hi".into()), carrier: None },
        SessionEvent::Info {
            re: None,
            reactions: Default::default(),
            id,
            members: vec![(user, Receipt::Delivered)],
            at_host: vec![],
        },
        SessionEvent::Nearby { users: vec![user], groups: Vec::new() },
    ] {
        let (_, status) = shown(true, &[SessionEvent::Named { user, name: Some(name("李明")) }, event]);
        assert!(status.contains("李明") && !status.contains("uaa2271"), "{status}");
    }
}

#[test]
fn a_visitor_without_a_page_is_away_in_each_list() {
    let (pia, page_closed_at) = (name("pia"), Some(7));
    let members = vec![MemberSummary { page_closed_at, ..MemberSummary::new(pia, Reached::Direct) }];
    let users = vec![UserSummary { name: pia, is_online: true, seen_us: None, page_closed_at }];
    let id = MessageId { sender: ANN, count: 1 };
    let events = [
        SessionEvent::Members { re: None, group: name("lobby"), members, away: vec![] },
        SessionEvent::Users { re: None, users, more_after: None },
        SessionEvent::Info {
            re: None,
            reactions: Default::default(),
            id,
            members: vec![(pia, Receipt::Delivered)],
            at_host: vec![pia],
        },
    ];
    let lists =
        "in #lobby:\n  pia (away since <7>)\nusers:\n  pia (away since <7>)\npia is away, and it is stored\n";
    assert_eq!(shown(true, &events).1, lists);
}

#[test]
fn a_terminal_gets_a_line_with_the_date_when_it_changes() {
    let (ready, hello) = (ready(None), message("bob", "hello"));
    let events = [(1, &ready), (23, &hello), (24, &hello), (25, &hello), (99, &hello)];
    let dates = |interactive| {
        Vec::from_iter(shown_at(interactive, false, events).1.lines().skip(1).map(str::to_owned))
    };
    assert_eq!(dates(true), ["--- day 1 ---", "--- day 4 ---"]);
    assert_eq!(dates(false), [""; 0]);
}

#[test]
fn only_the_same_member_meets_the_user_again() {
    let SessionEvent::Joined { group, view, .. } = joined(&["ann", "bob"], true) else { panic!() };
    let removed = SessionEvent::Notice { re: None, notice: PeopleNotice::Removed(group, name("bob")).into() };
    for (key, notice, words) in [
        (None, None, "bob met you again in #lobby (2 here)"),
        (Some(UserKey([2; 32])), None, "bob joined #lobby (2 here)"),
        (None, Some(removed), "bob joined #lobby (2 here)"),
    ] {
        let mut view = view.clone();
        view.members[1].key = key;
        let mut events = vec![joined(&["ann", "bob"], true), joined(&["ann"], true)];
        events.extend(notice);
        events.push(SessionEvent::View {
            away: vec![],
            group,
            view,
            joined: vec![name("bob")],
            left: vec![],
            cause: Cause::Join,
        });
        assert_eq!(shown(true, &events).1.lines().last(), Some(words));
    }
}
