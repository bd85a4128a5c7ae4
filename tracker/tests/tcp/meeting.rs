//! Nodes of the library that know nothing but a tracker.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use decury::{Group, GroupEvent, GroupKey, GroupOptions, Node, Order};
use decury_tracker::host::{Hosted, TrackerOptions};
use decury_tracker::meeting::{Meeting, MeetingError, MeetingOptions};

const PATIENCE: Duration = Duration::from_secs(30);

fn tracker() -> Hosted {
    Hosted::start(TrackerOptions::at("127.0.0.1:0".parse().unwrap())).unwrap()
}

fn attend(name: &str, options: impl Into<MeetingOptions>) -> (Node, Meeting) {
    let node = Node::builder(name).bind("127.0.0.1:0").start().unwrap();
    let meeting = Meeting::start(&node, options).unwrap();
    (node, meeting)
}

fn until(group: &Group, is_it: impl Fn(&GroupEvent) -> bool) {
    while !is_it(&group.next().within(PATIENCE).unwrap()) {}
}

fn sees(group: &Group, members: usize) {
    until(group, |event| matches!(event, GroupEvent::View(view) if view.members.len() == members));
}

fn until_status(meeting: &Meeting, text: &str) {
    let deadline = Instant::now() + PATIENCE;
    while !format!("{:?}", meeting.status()).contains(text) {
        assert!(Instant::now() < deadline, "{:?}", meeting.status());
        thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn open_and_closed_groups_meet_at_a_tracker_and_go_on_without_it() {
    let tracker = tracker();
    let by_name = format!("localhost:{}", tracker.address().port());
    let by_key =
        MeetingOptions::new(["127.0.0.1:9".to_owned(), tracker.address().to_string()]).key(tracker.key());
    let (ann, bob) = (attend("ann", &*by_name), attend("bob", by_key));
    let closed = GroupOptions::new(Order::Safe).key(GroupKey::from_bytes([7; 32]));
    let groups = [&ann.0, &bob.0].map(|node| [node.open("a", Order::Total), node.open("b", closed.clone())]);
    let groups: Vec<Group> = groups.into_iter().flatten().map(Result::unwrap).collect();
    groups.iter().for_each(|group| sees(group, 2));
    assert_eq!(bob.1.status(), Ok(tracker.address()));
    let listed = bob.1.groups().unwrap();
    let listed = Vec::from_iter(listed.iter().map(|group| (group.name.as_str(), group.order, group.members)));
    assert_eq!(listed, [("a", Order::Total, 2)]);
    drop(tracker);
    until_status(&ann.1, "cannot use the tracker");
    assert!(ann.1.groups().is_err() && ann.1.refusal().is_none());
    groups[1].send("still here").wait().unwrap();
    until(
        &groups[3],
        |event| matches!(event, GroupEvent::Message(message) if message.text() == "still here"),
    );
}

#[test]
#[ignore = "slow: .ci/run"]
fn groups_that_were_founded_before_the_tracker_started_merge() {
    let address = tracker().address();
    let members = ["ann", "bob"].map(|name| attend(name, &*address.to_string()));
    let groups = members.each_ref().map(|(node, _)| node.open("a", Order::Total).unwrap());
    groups.iter().for_each(|group| sees(group, 1));
    let _tracker = Hosted::start(TrackerOptions::at(address)).unwrap();
    groups.iter().for_each(|group| sees(group, 2));
}

/// Returns the address of a link that takes longer to connect than a node waits for peers.
fn slow_link(to: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        let (near, _) = listener.accept().unwrap();
        thread::sleep(Duration::from_millis(1_400));
        let far = TcpStream::connect(to).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| io::copy(&mut &near, &mut &far));
            _ = io::copy(&mut &far, &mut &near);
        });
    });
    address
}

#[test]
fn a_node_waits_for_a_slow_tracker_before_it_founds_a_group() {
    let tracker = tracker();
    let (ann, _anns) = attend("ann", &*tracker.address().to_string());
    let founded = ann.open("a", Order::Total).unwrap();
    sees(&founded, 1);
    let (bob, _bobs) = attend("bob", &*slow_link(tracker.address()).to_string());
    until(&bob.open("a", Order::Total).unwrap(), |event| {
        let GroupEvent::View(view) = event else { return false };
        assert_eq!(view.members.len(), 2);
        true
    });
}

#[test]
fn troubles_are_named() {
    let tracker = tracker();
    let address = tracker.address().to_string();
    let (ann, meeting) = attend("ann", &*address);
    assert_eq!(Meeting::start(&ann, "nowhere").unwrap_err(), MeetingError::Address("nowhere".to_owned()));
    let total = ann.open("a", Order::Total).unwrap();
    sees(&total, 1);
    until_status(&attend("ann", &*address).1, "the tracker refuses ann");
    until_status(&attend("cid", MeetingOptions::new([&address]).key(self::tracker().key())).1, "key");
    let (bob, _bobs) = attend("bob", &*address);
    until(&bob.open("a", Order::Causal).unwrap(), |event| *event == GroupEvent::OrderConflict(Order::Total));
    ann.close();
    until_status(&meeting, "Stopped");
}

#[test]
fn a_closed_tracker_takes_only_nodes_with_its_token() {
    let token = "sesame".parse().unwrap();
    let options = TrackerOptions { token: Some(token), ..TrackerOptions::at("127.0.0.1:0".parse().unwrap()) };
    let tracker = Hosted::start(options).unwrap();
    let address = tracker.address().to_string();
    let (_ann, refused) = attend("ann", &*address);
    assert!(matches!(refused.groups(), Err(MeetingError::Trouble(_))));
    assert_eq!(
        refused.refusal().unwrap(),
        "the tracker refuses ann: the tracker is closed, and needs its token"
    );
    until_status(&refused, "needs its token");
    until_status(&attend("bob", MeetingOptions::new([&address]).token(token)).1, "Ok(");
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_eleventh_knows_that_the_group_is_full_until_a_member_goes() {
    let tracker = tracker();
    let enter = |number| {
        let (node, meeting) = attend(&format!("m{number}"), &*tracker.address().to_string());
        let group = node.open("a", Order::Causal).unwrap();
        until(&group, |event| matches!(event, GroupEvent::View(_)));
        (node, meeting, group)
    };
    let members = Vec::from_iter((0..10).map(enter));
    assert!(members.iter().all(|(_, meeting, group)| !meeting.is_full(group.name())));
    let (_node, meeting, group) = enter(10);
    assert!(meeting.is_full(group.name()));
    members[0].2.shutdown().wait().unwrap();
    sees(&group, 10);
    assert!(!meeting.is_full(group.name()));
}
