//! Requests and their answers.

#![allow(clippy::result_large_err, reason = "threads return the outcomes of their calls")]

use std::collections::BTreeMap;
use std::pin::Pin;
use std::task::{Context, Waker};
use std::thread;
use std::time::Duration;

use decury::{Bytes, Group, GroupError, GroupEvent, GroupKey, GroupOptions, Node, Order, Request, UserName};

use crate::groups::{sees, until};
use crate::{PATIENCE, sendable};

fn name(text: &str) -> UserName {
    text.parse().unwrap()
}

/// Returns the groups of members who suspect no one, so that a slow machine fails no request.
fn members<const N: usize>(names: [&str; N], options: impl Into<GroupOptions>) -> [Group; N] {
    let options = options.into();
    let nodes =
        names.map(|name| Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE).start().unwrap());
    let groups = std::array::from_fn(|n| {
        if n > 0 {
            nodes[n].add_peer(&nodes[0].address().to_string()).unwrap();
        }
        nodes[n].open("lobby", options.clone()).unwrap()
    });
    groups.iter().for_each(|group| _ = sees(group, N));
    groups
}

fn next_request(group: &Group) -> Request {
    until(group, |event| match event {
        GroupEvent::Request(request) => Some(request),
        _ => None,
    })
}

fn echo(group: &Group) {
    let request = next_request(group);
    sendable(group.answer(&request, &request.payload)).within(PATIENCE).unwrap();
}

#[test]
fn each_call_gets_the_first_answer_to_its_own_request() {
    let [ann, bob] =
        members(["ann", "bob"], GroupOptions::new(Order::Total).key(GroupKey::from_bytes([1; 32])));
    thread::scope(|scope| {
        for size in [1, 2, 65_536] {
            let (ann, request) = (&ann, Bytes::from(vec![7; size]));
            scope.spawn(move || {
                assert_eq!(sendable(ann.ask(name("bob"), &request)).within(PATIENCE).unwrap(), request)
            });
        }
        for request in [(); 3].map(|()| next_request(&bob)).iter().rev() {
            assert_eq!(request.from, name("ann"));
            bob.answer(request, &request.payload).wait().unwrap();
            bob.answer(request, "again").wait().unwrap();
        }
    });
    assert_eq!(ann.ask(name("bob"), "").wait(), Err(GroupError::Size(0)));
    assert!(matches!(ann.ask(name("cid"), "?").wait(), Err(GroupError::NoSuchMember { .. })));
}

#[test]
fn a_refusal_and_an_answer_that_is_too_large_end_the_call_with_a_reason() {
    let [ann, bob] = members(["ann", "bob"], Order::Fifo);
    thread::scope(|scope| {
        scope.spawn(|| {
            sendable(bob.decline(&next_request(&bob), "busy")).wait().unwrap();
            assert_eq!(bob.answer(&next_request(&bob), [0; 65_537]).wait(), Err(GroupError::Size(65_537)));
            bob.decline(&next_request(&bob), "").wait().unwrap();
        });
        let declined = GroupError::Declined { member: name("bob"), reason: "busy".to_owned() };
        assert_eq!(ann.ask(name("bob"), "?").within(PATIENCE), Err(declined));
        let error = ann.ask(name("bob"), "?").within(PATIENCE).unwrap_err();
        assert!(matches!(&error, GroupError::Declined { reason, .. } if reason.contains("65537")), "{error}");
        assert_eq!(ann.ask_all("?", Duration::MAX).within(PATIENCE), Ok([(name("bob"), None)].into()));
    });
}

#[test]
fn calls_right_after_open_wait_for_the_first_view() {
    let start = |name| Node::builder(name).bind("127.0.0.1:0").suspect_after(PATIENCE).start().unwrap();
    let [ann, bob] = ["ann", "bob"].map(start);
    let at_ann = ann.open("lobby", GroupOptions::new(Order::Fifo).never_found()).unwrap();
    let early = at_ann.ask_all("?", Duration::from_millis(10)).within(PATIENCE);
    assert!(matches!(early, Err(GroupError::TimedOut(time)) if time.0 < PATIENCE), "{early:?}");

    let at_bob = bob.open("lobby", Order::Fifo).unwrap();
    sees(&at_bob, 1);
    let mut of_all = at_ann.ask_all("all", Duration::MAX);
    let mut of_bob = at_ann.ask(name("bob"), "bob");
    let mut sent = at_ann.send_to(name("bob"), "hello");
    let mut cx = Context::from_waker(Waker::noop());
    assert!(
        Pin::new(&mut of_all).poll(&mut cx).is_pending() && Pin::new(&mut of_bob).poll(&mut cx).is_pending()
    );
    assert!(Pin::new(&mut sent).poll(&mut cx).is_pending());
    ann.add_peer(&bob.address().to_string()).unwrap();
    thread::scope(|scope| {
        scope.spawn(|| (0..2).for_each(|_| echo(&at_bob)));
        assert_eq!(of_bob.within(PATIENCE).unwrap(), "bob");
        sent.within(PATIENCE).unwrap();
        assert_eq!(of_all.within(PATIENCE), Ok([(name("bob"), Some("all".into()))].into()));
    });
}

#[test]
fn a_member_can_ask_itself() {
    let [ann] = members(["ann"], Order::Fifo);
    thread::scope(|scope| {
        scope.spawn(|| echo(&ann));
        assert_eq!(ann.ask(name("ann"), "me?").within(PATIENCE).unwrap(), "me?");
    });
    assert_eq!(ann.ask_all("anyone?", Duration::MAX).wait(), Ok(BTreeMap::new()));
}

#[test]
fn a_member_that_leaves_fails_the_call_and_one_that_has_answered_before_does_not() {
    let [ann, bob, cid] = members(["ann", "bob", "cid"], Order::Causal);
    thread::scope(|scope| {
        let of_all = scope.spawn(|| sendable(ann.ask_all("all?", Duration::MAX)).within(PATIENCE));
        echo(&bob);
        assert!(bob.shutdown().wait().unwrap().is_empty());
        next_request(&cid);
        let of_cid = scope.spawn(|| ann.ask(name("cid"), "you?").within(PATIENCE));
        next_request(&cid);
        cid.shutdown().wait().unwrap();
        let answers = [(name("bob"), Some("all?".into())), (name("cid"), None)];
        assert_eq!(of_all.join().unwrap(), Ok(answers.into()));
        assert_eq!(
            of_cid.join().unwrap(),
            Err(GroupError::Unanswered { group: ann.name(), member: name("cid") })
        );
    });
}

#[tokio::test]
async fn the_time_of_ask_all_needs_no_timer_of_the_runtime() {
    let [ann, _bob] = members(["ann", "bob"], Order::Fifo);
    assert_eq!(ann.ask_all("?", Duration::from_millis(50)).await, Ok([(name("bob"), None)].into()));
}

#[test]
fn the_end_of_the_stay_ends_a_call_and_waits_for_no_unread_request() {
    let [ann, bob] = members(["ann", "bob"], Order::Fifo);
    assert!(matches!(
        ann.ask(name("bob"), "?").within(Duration::from_millis(10)),
        Err(GroupError::TimedOut(_))
    ));
    thread::scope(|scope| {
        let call = scope.spawn(|| ann.ask(name("bob"), "read").within(PATIENCE));
        while next_request(&bob).text() != "read" {}
        _ = ann.ask(name("bob"), "unread").within(Duration::from_millis(10));
        assert!(ann.shutdown().wait().unwrap().is_empty());
        assert_eq!(call.join().unwrap(), Err(GroupError::Left(ann.name())));
    });
}
