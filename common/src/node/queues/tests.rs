//! Tests the queues in virtual time. Each node has one thread, which is its reader.

use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Duration;

use super::*;
use crate::base::limits::{DELIVERIES_MAX, FRAGMENT_MAX, SUSPECT_AFTER, UNDELIVERED_MAX};
use crate::endpoint::{Config, DirectKind};
use crate::node::call::unparker;
use crate::node::limits::{PEOPLE_WAIT, patience};
use crate::node::{Direct, GroupEvent, Request};
use crate::order::Order;

const ORDERS: [Order; 4] = [Order::Fifo, Order::Causal, Order::Total, Order::Safe];
const STEP: Duration = Duration::from_millis(5);

type Ask = Asking<'static, fn(bool)>;

struct Net {
    now: Instant,
    nodes: Vec<Queues>,
    outboxes: Vec<&'static Shared<Outbox>>,
    /// Each node's call that sends, and the thread that makes the calls.
    attempts: Vec<Attempt<'static>>,
    thread: Waker,
}

fn lobby() -> GroupName {
    "lobby".parse().unwrap()
}

fn user(n: usize) -> UserName {
    format!("user{n}").parse().unwrap()
}

fn address(n: usize) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], 1 + n as u16))
}

trait OrPending<T> {
    fn or_pending(self, pending: T) -> T;
}

impl<T> OrPending<T> for Poll<T> {
    fn or_pending(self, pending: T) -> T {
        if let Poll::Ready(ready) = self { ready } else { pending }
    }
}

impl Net {
    fn new(members: usize, order: Order) -> Net {
        Net::start(members, order, None, false)
    }

    /// Returns members that use a [`Group`](crate::Group).
    fn with_handles(members: usize) -> Net {
        Net::start(members, Order::Fifo, None, true)
    }

    fn start(members: usize, order: Order, messenger: Option<usize>, has_handles: bool) -> Net {
        let start = |n: usize| {
            let now = Instant::ZERO;
            let mut config = Config::new(user(n), [n as u8; 32]);
            config.addresses.push(address(n));
            let mut node = Queues::new(Endpoint::new(config, now));
            if messenger == Some(n) {
                node.endpoint.admit_namesakes();
            }
            node.endpoint.add_peer(now, address(0));
            let audience = has_handles.then(Audience::default);
            let (outbox, _) = node.open(now, lobby(), Opening::new(order), audience).unwrap();
            (node, &*Box::leak(Box::new(outbox)))
        };
        let (nodes, outboxes): (_, Vec<_>) = (0..members).map(start).unzip();
        let attempts = outboxes.iter().map(|outbox| Attempt::new(outbox, Awaits::Room)).collect();
        let mut net = Net { now: Instant::ZERO, nodes, outboxes, attempts, thread: unparker() };
        let is_in = |node: &Queues| node.endpoint.view(lobby()).is_some_and(|v| v.members.len() == members);
        while !net.nodes.iter().all(is_in) {
            net.step();
        }
        net
    }

    fn step(&mut self) {
        self.exchange(|_| true);
    }

    /// Lets a step of time pass, in which only some nodes collect their endpoint's events.
    fn exchange(&mut self, collects: impl Fn(usize) -> bool) {
        self.now += STEP;
        assert!(self.now < Instant::ZERO + Duration::from_secs(200), "it does not end");
        for from in 0..self.nodes.len() {
            self.nodes[from].endpoint.handle_timeout(self.now);
            if collects(from) {
                self.nodes[from].collect(self.now);
            }
            self.nodes[from].pass_on(self.now);
            self.nodes[from].woken.clear();
            while let Some(mut transmit) = self.nodes[from].endpoint.poll_transmit(self.now) {
                let Some(to) = self.nodes.get_mut(usize::from(transmit.to.port()) - 1) else { continue };
                transmit
                    .datagrams_mut()
                    .for_each(|bytes| to.endpoint.handle_datagram(self.now, address(from), bytes));
            }
        }
    }

    /// Sends as [`Node::send`](crate::Node::send) does. Returns false if the call is still waiting.
    fn send(&mut self, n: usize, message: &Bytes) -> Result<bool, GroupError> {
        let cx = Context::from_waker(&self.thread);
        let (sent, _) = self.attempts[n].poll(&cx, || true, |outbox| outbox.push(&[message]));
        sent.map_ok(|_| true).or_pending(Ok(false))
    }

    fn next_event(&mut self, n: usize) -> Option<Event> {
        self.nodes[n].collect(self.now);
        self.nodes[n].inbox.lock().poll(&Context::from_waker(&self.thread)).map(Result::ok).or_pending(None)
    }

    /// Returns the unread events of a member's handle.
    fn group_events(&mut self, n: usize) -> Vec<GroupEvent> {
        let (mut inbox, cx) = (self.nodes[n].stays[0].inbox.lock(), Context::from_waker(&self.thread));
        std::iter::from_fn(|| inbox.poll(&cx).map(Result::ok).or_pending(None)).collect()
    }

    /// Polls a call of [`Group::ask`](crate::Group::ask).
    fn ask(&self, asking: &mut Ask, request: &[u8]) -> Poll<Result<Bytes, GroupError>> {
        let outcomes = asking.poll(&Context::from_waker(&self.thread), || self.now, request);
        outcomes.map(|outcomes| outcomes?.pop_first().unwrap().1)
    }

    /// Returns the first node's call that asks a member.
    fn asking(&self, to: usize) -> Ask {
        Asking::new(self.outboxes[0], Asked::One(user(to)), |_| ())
    }

    /// Tries a call of [`Group::send_to`](crate::Group::send_to) once. Returns whether it was its turn.
    fn send_to(&self, to: usize, message: &[u8]) -> bool {
        let mut attempt = Attempt::new(self.outboxes[0], Awaits::Turn(user(to), message.len()));
        let step = |outbox: &mut Outbox| outbox.push_direct(user(to), message).map(Some);
        attempt.poll(&Context::from_waker(&self.thread), || false, step).0.map(Result::unwrap).is_ready()
    }

    fn requests(&mut self, n: usize) -> Vec<Request> {
        let request = |event| if let GroupEvent::Request(request) = event { Some(request) } else { None };
        self.group_events(n).into_iter().filter_map(request).collect()
    }

    fn pass(&mut self, time: Duration) {
        let until = self.now + time;
        while self.now < until {
            self.step();
        }
    }

    fn send_all(&mut self, n: usize, count: usize, size: usize) {
        for _ in 0..count {
            while !self.send(n, &vec![1; size].into()).unwrap() {
                self.step();
            }
        }
    }

    fn read(&mut self, n: usize) -> Option<Bytes> {
        std::iter::from_fn(|| self.next_event(n)).find_map(|event| match event {
            Event::Message(message) => Some(message.payload),
            _ => None,
        })
    }

    fn read_all(&mut self, n: usize) -> Vec<Bytes> {
        std::iter::from_fn(|| self.read(n)).collect()
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_member_that_answers_slows_those_who_ask_and_sets_few_events_aside() {
    const QUESTIONS: usize = 4_000;
    const ANSWERS: usize = 3;
    // Each fills most of a fragment.
    let [question, answer] = [b'?', b'!'].map(|byte| Bytes::from(vec![byte; FRAGMENT_MAX - 10]));
    for order in ORDERS {
        let mut net = Net::new(3, order);
        let (mut asked, mut owed, mut answered, mut most) = ([0; 2], 0, 0, 0);
        while answered < 2 * QUESTIONS * ANSWERS {
            for (n, asked) in asked.iter_mut().enumerate() {
                while *asked < QUESTIONS && net.outboxes[n].lock().push(&[&question]).unwrap().is_some() {
                    *asked += 1;
                }
            }
            answered += net.read_all(0).iter().filter(|text| **text == answer).count();
            net.read_all(1);
            loop {
                while owed > 0 && net.send(2, &answer).unwrap() {
                    owed -= 1;
                }
                let Some(text) = (owed == 0).then(|| net.read(2)).flatten() else { break };
                owed = if text == question { ANSWERS } else { 0 };
            }
            most = most.max(owed.min(1) * net.nodes[2].inbox.lock().fragments(lobby()));
            net.step();
        }
        let in_flight = DELIVERIES_MAX + 2 * UNDELIVERED_MAX;
        assert!((1..=in_flight * (1 + ANSWERS)).contains(&most), "{order}: {most}");
    }
}

#[test]
fn a_sender_without_a_reader_gives_up_on_a_member_that_never_reads_and_learns_its_name() {
    for order in ORDERS {
        let (mut net, mut sent) = (Net::new(2, order), 0);
        let error = loop {
            match net.send(0, &vec![1; 100].into()) {
                Ok(true) => sent += 1,
                Ok(false) => net.step(),
                Err(error) => break error,
            }
        };
        assert!(matches!(error, GroupError::Stuck { .. }), "{error}");
        let named = Event::WaitingFor { group: lobby(), member: "user1".parse().unwrap() };
        assert!(std::iter::from_fn(|| net.next_event(0)).any(|event| event == named), "{order}");
        let mut received = 0;
        while received < sent {
            received += net.read_all(1).len();
            net.read_all(0);
            net.step();
        }
        assert_eq!(received, sent, "{order}: the refused message is not sent");
    }
}

#[test]
fn closing_waits_for_a_slow_member_much_longer_than_the_patience() {
    // The member needs two minutes for one batch of the short messages.
    for (order, size) in [(Order::Fifo, 60_000), (Order::Total, 60_000), (Order::Causal, 130)] {
        let (mut net, message, mut sent, mut moved_at) =
            (Net::new(2, order), vec![1; size].into(), 0, Instant::ZERO);
        while sent == 0 || net.now - moved_at < Duration::from_secs(1) {
            if net.send(0, &message).unwrap() {
                (sent, moved_at) = (sent + 1, net.now);
            } else {
                net.step();
            }
        }
        net.attempts.clear();
        net.nodes[0].close();
        let (began, mut received) = (net.now, 0);
        while net.now - began < 2 * patience(SUSPECT_AFTER) {
            (0..200).for_each(|_| net.step());
            received += usize::from(net.read(1).is_some());
        }
        assert!(!net.nodes[0].is_closed(), "{order}");
        while !net.nodes[0].is_closed() {
            received += net.read_all(1).len();
            net.step();
        }
        assert_eq!(
            (net.nodes[0].given_up(), received + net.read_all(1).len()),
            (Vec::new(), sent),
            "{order}"
        );
    }
}

#[test]
fn closing_gives_up_on_a_member_that_never_reads_and_returns_exactly_what_it_lacks() {
    for order in ORDERS {
        let mut net = Net::new(2, order);
        net.send_all(0, 100, 60_000);
        net.nodes[0].close();
        let began = net.now;
        while !net.nodes[0].is_closed() {
            net.step();
        }
        assert!(net.now - began < patience(SUSPECT_AFTER) + Duration::from_secs(1), "{order}");
        let [GivenUp { unsent, unconfirmed: 0, .. }] = &net.nodes[0].given_up()[..] else {
            panic!("{order}")
        };
        assert_eq!(net.read_all(1).len() + unsent.len(), 100, "{order}");
    }
}

#[test]
fn closing_outlasts_a_member_that_has_crashed() {
    let mut net = Net::new(3, Order::Total);
    net.nodes.pop();
    net.send_all(0, 100, 60_000);
    net.nodes[0].close();
    let mut received = 0;
    while !net.nodes[0].is_closed() {
        net.step();
        received += net.read_all(1).len();
    }
    assert_eq!((received, net.nodes[0].given_up()), (100, Vec::new()));
}

#[test]
fn leaving_needs_no_reader_and_says_whether_messages_were_given_up() {
    for is_read in [true, false] {
        let mut net = Net::new(2, Order::Causal);
        net.send_all(0, 200, 60_000);
        net.outboxes[0].lock().leave();
        let mut received = 0;
        while net.nodes[1].endpoint.view(lobby()).unwrap().members.len() == 2 {
            net.step();
            received += if is_read { net.read_all(1).len() } else { 0 };
        }
        (0..10).for_each(|_| net.step());
        assert_eq!(received + net.read_all(1).len() == 200, is_read);
        let last = std::iter::from_fn(|| net.next_event(0)).last();
        assert_eq!(last, Some(Event::Left { group: lobby(), clean: is_read }));
    }
}

#[test]
fn a_program_gets_the_private_texts_of_a_messenger_and_none_of_its_notes() {
    let mut net = Net::start(2, Order::Causal, Some(0), false);
    let to = net.nodes[0].endpoint.find("user1".parse().unwrap()).unwrap();
    for payload in [&b"\x04a note"[..], b"\x01a text"] {
        net.nodes[0].endpoint.send_private(net.now, &to, payload.into()).unwrap();
    }
    let mut read = Vec::new();
    while net.nodes[0].endpoint.has_unconfirmed() {
        net.step();
        if let Some(Event::Private { payload, .. }) = net.next_event(1) {
            read.push(payload);
        }
    }
    assert_eq!(read, [&b"\x01a text"[..]]);
}

/// Lets the first node send these untagged payloads to the second, and then a request and a text in their group.
fn whisper(net: &mut Net, untagged: &[&'static [u8]]) {
    let endpoint = &mut net.nodes[0].endpoint;
    let to = endpoint.find(user(1)).unwrap();
    let tag = endpoint.common_tag(to.incarnation).unwrap();
    let kinds = [DirectKind::Request(crate::endpoint::RequestNumber(1)), DirectKind::Message];
    for payload in untagged.iter().map(|&it| it.into()).chain(kinds.map(|kind| tag.encode(kind, b"hello"))) {
        endpoint.send_private(net.now, &to, payload).unwrap();
    }
}

#[test]
fn what_a_program_with_handles_never_reads_holds_up_no_confirmation() {
    let mut net = Net::start(2, Order::Causal, Some(0), true);
    whisper(&mut net, &[b"\x04a note", b"\x01a text"]);
    let mut read = Vec::new();
    while net.nodes[0].endpoint.has_unconfirmed() {
        net.step();
        read.extend(net.group_events(1));
    }
    assert_eq!(read.last(), Some(&GroupEvent::Direct(Direct { from: user(0), payload: "hello".into() })));
    assert_eq!(net.next_event(1), None);
}

#[test]
fn a_program_without_handles_gets_a_direct_message_and_confirms_it_when_it_has_read_it() {
    let mut net = Net::new(2, Order::Causal);
    whisper(&mut net, &[]);
    (0..200).for_each(|_| net.step());
    assert!(net.nodes[0].endpoint.has_unconfirmed());
    let private = std::iter::from_fn(|| net.next_event(1)).filter_map(|event| match event {
        Event::Private { payload, .. } => Some(payload),
        _ => None,
    });
    assert_eq!(Vec::from_iter(private), ["hello"]);
    while net.nodes[0].endpoint.has_unconfirmed() {
        net.step();
    }
}

#[test]
fn a_persons_repeated_text_is_read_once_and_confirmed_only_then() {
    let mut net = Net::start(2, Order::Causal, Some(0), true);
    net.group_events(1);
    write_text(&mut net, 1);
    write_text(&mut net, 1);
    (0..200).for_each(|_| net.step());
    assert!(net.nodes[0].endpoint.has_unconfirmed());
    assert_eq!(net.group_events(1), [GroupEvent::Direct(Direct { from: user(0), payload: "hello".into() })]);
    write_text(&mut net, 1);
    while net.nodes[0].endpoint.has_unconfirmed() {
        net.step();
    }
    assert_eq!(net.group_events(1), []);
}

#[test]
fn a_persons_text_that_a_program_has_not_read_when_it_closes_the_group_is_not_confirmed() {
    let mut net = Net::start(2, Order::Causal, Some(0), true);
    let id = write_text(&mut net, 1);
    (0..200).for_each(|_| net.step());
    net.nodes[1].stays[0].inbox.lock().abort(GroupError::Left(lobby()));
    // A messenger reads its endpoint's private events itself.
    let outcome = loop {
        net.exchange(|node| node == 1);
        if let Some(event) = net.nodes[0].endpoint.poll_private() {
            break event;
        }
    };
    assert_eq!(outcome, Event::Unconfirmed { to: user(1), ids: vec![id] });
}

/// Lets the first node, a messenger, send the second its text with this number.
fn write_text(net: &mut Net, number: u64) -> MessageId {
    let endpoint = &mut net.nodes[0].endpoint;
    let to = endpoint.find(user(1)).unwrap();
    let payload = endpoint.common_tag(to.incarnation).unwrap().encode(DirectKind::Text(number), b"hello");
    endpoint.send_private(net.now, &to, payload).unwrap()
}

#[test]
fn a_request_to_a_crashed_member_fails_with_the_next_view_although_no_one_reads() {
    let mut net = Net::with_handles(3);
    while net.outboxes[1].lock().push(&[[1; 60_000]]).unwrap().is_some()
        || !net.nodes[0].stays[0].inbox.lock().awaits_room
    {
        net.step();
    }
    net.nodes.pop();
    let mut asking = net.asking(2);
    while net.outboxes[0].lock().view.as_ref().unwrap().members.len() == 3 {
        assert_eq!(net.ask(&mut asking, b"?"), Poll::Pending);
        net.step();
    }
    let gone = GroupError::Unanswered { group: lobby(), member: user(2) };
    assert_eq!(net.ask(&mut asking, b"?"), Poll::Ready(Err(gone)));
}

#[test]
fn a_member_who_reads_nothing_gets_few_copies_and_holds_up_no_other() {
    static LARGE: [u8; 60_000] = [1; 60_000];
    let mut net = Net::with_handles(3);
    let mut stuck = Vec::from_iter((0..2_000).map(|_| net.asking(1)));
    for _ in 0..100 {
        assert!(stuck.iter_mut().all(|asking| net.ask(asking, &LARGE).is_pending()));
        net.step();
    }
    assert!(!net.send_to(1, b"behind them"));

    assert!(net.send_to(2, b"hello"));
    let mut asking = net.asking(2);
    while net.ask(&mut asking, b"?") != Poll::Ready(Ok("!".into())) {
        for request in net.requests(2) {
            net.outboxes[2].lock().push_answer(&request, b"!").unwrap();
        }
        net.step();
    }

    // Without its call, a request arrives only if it has been copied.
    stuck.into_iter().for_each(std::mem::forget);
    let mut copies = 0;
    for _ in 0..200 {
        copies += net.requests(1).len();
        net.step();
    }
    assert!((1..=2 * UNDELIVERED_MAX * FRAGMENT_MAX / LARGE.len()).contains(&copies), "{copies}");
}

#[test]
fn a_request_keeps_its_place_among_the_messages_to_its_member() {
    let mut net = Net::with_handles(2);
    let mut sent = 0;
    for _ in 0..200 {
        sent += usize::from(net.send_to(1, &[1; 60_000]));
        net.step();
    }
    assert!(sent < 200, "the queue is full");
    let mut asking = net.asking(1);
    assert_eq!(net.ask(&mut asking, b"?"), Poll::Pending);
    let mut read = Vec::new();
    while read.len() <= sent {
        net.send_to(1, b"later");
        assert_eq!(net.ask(&mut asking, b"?"), Poll::Pending);
        net.step();
        let events = net.group_events(1).into_iter();
        read.extend(events.filter(|it| matches!(it, GroupEvent::Direct(_) | GroupEvent::Request(_))));
    }
    assert!(matches!(read[sent], GroupEvent::Request(_)));
}

#[test]
fn requests_whose_askers_have_given_up_leave_the_inbox_and_make_room() {
    let mut net = Net::with_handles(2);
    for _ in 0..2 * UNDELIVERED_MAX {
        let mut dropped = net.asking(1);
        assert_eq!(net.ask(&mut dropped, &[1; 1_000]), Poll::Pending);
        net.step();
    }
    let mut kept = net.asking(1);
    assert_eq!(net.ask(&mut kept, b"kept"), Poll::Pending);
    net.pass(Duration::from_secs(1));
    assert_eq!(net.outboxes[0].lock().requests.len(), 1);
    assert_eq!(Vec::from_iter(net.requests(1).into_iter().map(|it| it.payload)), ["kept"]);
}

#[test]
fn withdrawals_reach_a_member_who_is_far_behind() {
    for (count, size) in [(50, 60_000), (2 * UNDELIVERED_MAX, 1)] {
        let mut net = Net::with_handles(2);
        // Nothing is confirmed behind an unread message.
        assert!(net.send_to(1, b"first"));
        let mut calls = Vec::from_iter((0..count).map(|_| net.asking(1)));
        for _ in 0..20 {
            for asking in &mut calls {
                assert_eq!(net.ask(asking, &vec![1; size]), Poll::Pending);
            }
            net.pass(Duration::from_millis(50));
        }
        drop(calls);
        net.pass(Duration::from_secs(1));
        assert_eq!(net.requests(1).len(), 0, "of {count}");
    }
}

#[test]
fn a_withdrawn_request_is_confirmed_with_the_message_before_it() {
    let mut net = Net::with_handles(2);
    assert!(net.send_to(1, b"first"));
    let mut asking = net.asking(1);
    assert_eq!(net.ask(&mut asking, b"?"), Poll::Pending);
    net.pass(Duration::from_secs(1));
    drop(asking);
    net.pass(Duration::from_secs(1));
    assert!(net.nodes[0].endpoint.has_unconfirmed());
    assert_eq!(net.requests(1), []);
    net.pass(Duration::from_secs(1));
    assert!(!net.nodes[0].endpoint.has_unconfirmed());
}

#[test]
fn the_request_of_a_member_who_has_crashed_leaves_the_inbox() {
    let mut net = Net::with_handles(2);
    let mut asking = Asking::new(net.outboxes[1], Asked::One(user(0)), (|_| ()) as fn(bool));
    assert_eq!(net.ask(&mut asking, b"?"), Poll::Pending);
    net.pass(Duration::from_secs(1));
    net.nodes.pop();
    net.pass(3 * SUSPECT_AFTER);
    assert_eq!(net.requests(0), []);
}

#[test]
fn a_messenger_and_a_program_without_a_handle_decline_at_once() {
    for (messenger, words) in [(Some(1), "a person's messenger"), (None, "answers no requests")] {
        let mut net = Net::start(2, Order::Causal, messenger, false);
        // Only a handle gets answers, but that is all that the asker needs of one.
        net.nodes[0].stays[0].audience = Some(Audience::default());
        let mut asking = net.asking(1);
        assert_eq!(net.ask(&mut asking, b"?"), Poll::Pending);
        net.pass(Duration::from_millis(100));
        let Poll::Ready(Err(GroupError::Declined { member, reason })) = net.ask(&mut asking, b"?") else {
            panic!()
        };
        assert!(member == user(1) && reason.contains(words), "{reason}");
    }
}

#[test]
fn people_do_not_wait_for_a_program_that_only_sends_but_programs_do() {
    for (messenger, has_handles) in [(Some(1), true), (Some(1), false), (None, true)] {
        let mut net = Net::start(2, Order::Causal, messenger, has_handles);
        let began = net.now;
        let mut result = Ok(None);
        while result.is_ok() && net.now - began < 2 * PEOPLE_WAIT {
            result = net.outboxes[0].lock().push(&[b"21 degrees"]);
            net.group_events(1);
            net.step();
        }
        let removed = GroupError::Removed { group: lobby(), time: PEOPLE_WAIT };
        assert_eq!(result.err(), messenger.map(|_| removed));
    }
}
