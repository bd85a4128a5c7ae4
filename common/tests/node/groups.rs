//! Groups as handles.

use std::pin::Pin;
use std::thread;
use std::time::Duration;

use decury::{Group, GroupError, GroupEvent, GroupKey, GroupOptions, Node, Order, TrySendError, ViewChange};

use crate::{PATIENCE, sendable};

pub(crate) fn node(name: &str, peers: &[&Node]) -> Node {
    let node = Node::builder(name).bind("127.0.0.1:0");
    peers.iter().fold(node, |node, peer| node.peer(&peer.address().to_string())).start().unwrap()
}

pub(crate) fn until<T>(group: &Group, pick: impl FnMut(GroupEvent) -> Option<T>) -> T {
    std::iter::repeat_with(|| group.next().within(PATIENCE).unwrap()).find_map(pick).unwrap()
}

pub(crate) fn sees(group: &Group, members: usize) -> ViewChange {
    until(group, |event| match event {
        GroupEvent::View(view) if view.members.len() == members => Some(view),
        _ => None,
    })
}

fn next_text(group: &Group) -> String {
    until(group, |event| match event {
        GroupEvent::Message(message) => Some(message.text().into_owned()),
        GroupEvent::History(message) => Some(format!("earlier: {}", message.text())),
        GroupEvent::Direct(message) => Some(format!("{} whispers {}", message.from, message.text())),
        _ => None,
    })
}

fn pair(options: impl Into<GroupOptions>) -> [Group; 2] {
    let (ann, options) = (node("ann", &[]), options.into());
    let groups = [&ann, &node("bob", &[&ann])].map(|node| node.open("lobby", options.clone()).unwrap());
    groups.iter().for_each(|group| _ = sees(group, 2));
    groups
}

#[test]
fn batches_have_the_messages_and_ids_that_were_sent() {
    let [ann, bob] = pair(Order::Total);
    let texts: Vec<String> = (0..20_000).map(|number| number.to_string()).collect();
    let last = ann.send_all(&texts).wait().unwrap();
    assert_eq!(ann.send_all(&["fine", ""]).wait(), Err(GroupError::Size(0)));
    let (mut read, mut batches) = (Vec::new(), 0);
    while read.len() < texts.len() {
        if let GroupEvent::Batch(batch) = bob.next_batch().within(PATIENCE).unwrap() {
            assert_eq!((batch.id().sender, batch.id().count), (last.sender, read.len() as u64 + 1));
            assert!(batch.clone().map(|message| message.payload).eq(batch.payloads()));
            read.extend(batch.payloads().map(|text| String::from_utf8(text.to_vec()).unwrap()));
            batches += 1;
        }
    }
    assert!(read == texts && batches < texts.len() / 10, "{batches}");
    assert!(texts.iter().all(|text| *text == next_text(&ann)));
    assert_eq!(ann.send("next").wait().unwrap().count, last.count + 1);
}

#[test]
fn a_newcomer_learns_whether_the_group_has_had_more_messages_than_it_gets() {
    for sent in [100, 101, 500] {
        let ann = node("ann", &[]);
        let at_ann = ann.open("lobby", Order::Total).unwrap();
        let texts = Vec::from_iter((0..sent).map(|number| number.to_string()));
        at_ann.send_all(&texts).wait().unwrap();
        while next_text(&at_ann) != texts[sent - 1] {}
        let at_bob =
            node("bob", &[&ann]).open("lobby", GroupOptions::new(Order::Total).never_found()).unwrap();
        let next = || {
            until(&at_bob, |event| match event {
                GroupEvent::HistoryGap => Some("gap".to_owned()),
                GroupEvent::History(message) => Some(message.text().into_owned()),
                _ => None,
            })
        };
        if sent > 100 {
            assert_eq!(next(), "gap");
        }
        texts[sent - 100..].iter().for_each(|text| assert_eq!(next(), *text));
    }
}

#[test]
fn each_group_has_its_own_events_and_an_unread_one_stops_no_other() {
    let ann = node("ann", &[]);
    let [unread, read] = ["a", "b"].map(|name| ann.open(name, Order::Fifo).unwrap());
    let joined = ann.join("c", Order::Fifo).unwrap();
    let full = (0..).find_map(|_| unread.try_send(vec![1; 60_000]).err()).unwrap();
    assert!(matches!(&full, TrySendError::Full(_)) && full.into_message().len() == 60_000);
    ann.send(joined, "for the node").unwrap();
    read.send("for b").wait().unwrap();
    assert_eq!((next_text(&read), crate::next_text(&ann)), ("for b".into(), "for the node".into()));
    assert!(matches!(read.next().within(Duration::ZERO), Err(GroupError::TimedOut(_))));
}

#[test]
fn direct_messages_reach_one_member_in_order_also_in_a_burst_without_a_reader() {
    let [ann, bob] = pair(GroupOptions::new(Order::Causal).key(GroupKey::from_bytes([1; 32])));
    let [to_ann, to_bob, to_cid] = ["ann", "bob", "cid"].map(|name| name.parse().unwrap());
    assert!(matches!(ann.send_to(to_cid, "x").wait(), Err(GroupError::NoSuchMember { .. })));
    thread::scope(|scope| {
        for (group, to) in [(&ann, to_bob), (&bob, to_ann)] {
            scope.spawn(move || {
                (0..3_000).for_each(|number| group.send_to(to, number.to_string()).wait().unwrap());
                assert!((0..3_000).all(|number| next_text(group) == format!("{to} whispers {number}")));
                group.flush().wait().unwrap();
            });
        }
    });
    ann.send_to(to_ann, "a note").wait().unwrap();
    assert_eq!(next_text(&ann), "ann whispers a note");
}

#[test]
fn a_peer_that_is_added_later_merges_with_its_history_and_the_view_names_the_sides() {
    let (ann, bob) = (node("ann", &[]), node("bob", &[]));
    let options = GroupOptions::new(Order::Total).voters(["Ann", "bob", "cid"]);
    let [at_ann, at_bob] = [&ann, &bob].map(|node| node.open("lobby", options.clone()).unwrap());
    assert!(!sees(&at_ann, 1).is_primary && !sees(&at_bob, 1).is_primary);
    at_ann.send("alone").wait().unwrap();
    at_ann.flush().wait().unwrap();
    bob.add_peer(&ann.addresses()[0].to_string()).unwrap();
    let mut view = sees(&at_bob, 2);
    view.sides.sort();
    assert_eq!((view.sides, view.is_primary), (vec![vec![ann.name()], vec![bob.name()]], true));
    assert_eq!(next_text(&at_bob), "earlier: alone");
}

#[test]
fn strangers_stay_out_of_a_closed_group_and_another_order_is_reported() {
    let ann = node("ann", &[]);
    let closed = |byte| GroupOptions::new(Order::Total).key(GroupKey::from_bytes([byte; 32])).history(0);
    let at_ann = ann.open("lobby", closed(1)).unwrap();
    let _open = ann.open("cinema", Order::Total).unwrap();
    at_ann.send("forgotten").wait().unwrap();
    at_ann.flush().wait().unwrap();
    let (eve, mal) = (node("eve", &[&ann]), node("mal", &[&ann]));
    let strangers = [eve.open("lobby", closed(2)).unwrap(), mal.open("lobby", Order::Total).unwrap()];
    strangers.iter().for_each(|group| _ = sees(group, 1));
    let at_bob = node("bob", &[&ann]).open("lobby", closed(1).never_found()).unwrap();
    assert!(sees(&at_bob, 2).names().eq(sees(&at_ann, 2).names()));
    at_ann.send("secret").wait().unwrap();
    assert_eq!(next_text(&at_bob), "secret");
    assert!(strangers.iter().all(|group| group.view().unwrap().members.len() == 1));
    let other = eve.open("cinema", Order::Fifo).unwrap();
    until(&other, |event| (event == GroupEvent::OrderConflict(Order::Total)).then_some(()));
}

#[test]
fn a_member_that_is_stuck_leaves_if_it_was_told_to() {
    let [ann, bob] = pair(GroupOptions::new(Order::Fifo).leave_if_stuck(Duration::from_secs(2)));
    thread::scope(|scope| {
        scope.spawn(|| (0..200).for_each(|_| _ = ann.send([1; 60_000]).wait()));
        sees(&ann, 1);
        ann.shutdown().wait().unwrap();
    });
    assert!(matches!(bob.send("late").wait(), Err(GroupError::Removed { .. })));
}

#[test]
#[ignore = "slow: .ci/run"]
fn shutdown_returns_what_was_never_sent_and_frees_the_name() {
    let ann = node("ann", &[]);
    let group = ann.open("lobby", GroupOptions::new(Order::Fifo).never_found()).unwrap();
    assert!(matches!(ann.open("lobby", Order::Total), Err(decury::Error::Join { .. })));
    group.send("to nobody").wait().unwrap();
    assert!(matches!(group.flush().within(Duration::from_millis(10)), Err(GroupError::TimedOut(_))));
    assert_eq!(group.shutdown().wait().unwrap().unsent, ["to nobody"]);
    assert!(matches!(group.next().wait(), Err(GroupError::Left(_))));
    let again = ann.open("lobby", Order::Total).unwrap();
    sees(&again, 1);
    ann.close();
    assert_eq!(
        (again.next().wait(), again.send("x").wait()),
        (Err(GroupError::Closed), Err(GroupError::Closed))
    );
}

#[test]
fn a_dropped_group_can_be_opened_again_at_once_and_a_key_serves_one_group() {
    let (ann, closed) =
        (node("ann", &[]), GroupOptions::new(Order::Total).key(GroupKey::from_bytes([1; 32])));
    let _at_bob = node("bob", &[&ann]).open("a", closed.clone()).unwrap();
    for _ in 0..3 {
        sees(&ann.open("a", closed.clone()).unwrap(), 2);
    }
    let _open = ann.open("a", closed.clone()).unwrap();
    assert!(ann.open("b", closed).unwrap_err().to_string().starts_with("#b has the key of #a"));
}

#[tokio::test]
async fn one_thread_of_tokio_sends_bursts_and_reads_a_stream_and_dropped_calls_lose_nothing() {
    let [ann, mut bob] = pair(Order::Safe);
    let sender = ann.clone();
    tokio::spawn(async move {
        for number in 0..5_000 {
            sender.send(format!("{number:01000}")).await.unwrap();
        }
        sender.shutdown().await.unwrap();
    });
    tokio::spawn(async move { while ann.next().await.is_ok() {} });
    let mut read = 0;
    while read < 5_000 {
        let streamed = std::future::poll_fn(|cx| futures_core::Stream::poll_next(Pin::new(&mut bob), cx));
        tokio::select! {
            event = streamed => if let GroupEvent::Message(message) = event.unwrap() {
                assert_eq!(message.text().parse(), Ok(read));
                read += 1;
            },
            () = tokio::task::yield_now() => {}
        }
    }
}

#[test]
fn each_call_of_a_group_can_move_between_threads() {
    let [ann, bob] = pair(Order::Total);
    let id = sendable(ann.send("one")).within(PATIENCE).unwrap();
    assert!(matches!(sendable(bob.next()).within(PATIENCE), Ok(GroupEvent::Message(it)) if it.id == id));
    sendable(ann.send_all(&["two", "three"])).within(PATIENCE).unwrap();
    sendable(bob.next_batch()).within(PATIENCE).unwrap();
    sendable(ann.send_to("bob".parse().unwrap(), "psst")).within(PATIENCE).unwrap();
    until(&bob, |event| matches!(event, GroupEvent::Direct(_)).then_some(()));
    sendable(ann.flush()).within(PATIENCE).unwrap();
    assert!(sendable(ann.shutdown()).within(PATIENCE).unwrap().is_empty());
}
