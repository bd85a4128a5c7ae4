use std::collections::BTreeSet;

use crate::protocol::figures::{Figures, ReportedRun};
use crate::protocol::messages::{GroupReport, Joined, SignIn, TrackerNotice, UserEntry, Welcome};
use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation};
use decury::base::list::List;
use decury::base::rng::Rng;
use decury::identity::{Certificate, KeyPair, NodeKeys, UserSecret};
use decury::order::Order;

use super::*;
use crate::limits::{NETWORK_SHARE, REQUESTS_BURST};
use crate::protocol::messages::FoundUser;
use crate::protocol::stream::FrameReader;

mod access;
mod accounts;
mod cluster;
mod limits;
mod mail;
mod standby;

/// Connections that a test's tracker takes from one network.
const OF_ONE_NETWORK: usize = 250;

fn config() -> ServerConfig {
    let limits = TrackerLimits { connections: NETWORK_SHARE * OF_ONE_NETWORK, ..TrackerLimits::default() };
    ServerConfig { limits, ..ServerConfig::default() }
}

/// A server and the frames that its clients have received.
struct ServerWorld {
    server: Server,
    now: Instant,
    got: BTreeMap<StreamId, (FrameReader, Vec<TrackerFrame>)>,
    closed: BTreeSet<StreamId>,
}

fn asked(request: u32, body: TrackerRequest) -> Vec<u8> {
    stream::encode(&TrackerRequestFrame { request, body })
}

fn group(name: &str) -> GroupName {
    name.parse().unwrap()
}

fn certificate(name: &str, user: u8) -> Certificate {
    NodeKeys::new(&UserSecret::from_bytes(&[user; 32]), name.parse().unwrap(), [0; 32]).certificate()
}

fn sign_in_of(name: &str, node: u64) -> TrackerRequest {
    let addresses = [SocketAddr::from(([10, 0, 0, 1], 7000))].into_iter().collect();
    let certificate = certificate(name, node as u8);
    let (incarnation, groups) = (Incarnation(node), List::new());
    TrackerRequest::SignIn(Box::new(SignIn { certificate, incarnation, is_guest: true, addresses, groups }))
}

impl ServerWorld {
    fn new() -> ServerWorld {
        let (got, closed) = (BTreeMap::new(), BTreeSet::new());
        ServerWorld {
            server: Server::new(config(), StreamProtection::Plain),
            now: Instant::from_micros(1),
            got,
            closed,
        }
    }

    fn drain(&mut self) {
        while let Some(action) = self.server.poll_stream(self.now) {
            match action {
                StreamAction::Write { stream, bytes } => {
                    assert!(!self.closed.contains(&stream), "nothing is written after a close");
                    let (reader, told) = self.got.entry(stream).or_default();
                    let mut bytes = &bytes[..];
                    while let Some(frame) = reader.next_frame(&mut bytes).unwrap() {
                        told.push(stream::decode(&frame).unwrap());
                    }
                }
                StreamAction::Close { stream } => assert!(self.closed.insert(stream), "closed once"),
                StreamAction::Open { .. } => panic!("a tracker opens no connection"),
            }
        }
    }

    fn open(&mut self, stream: u64) {
        let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));
        self.server.handle_opened(self.now, StreamId(stream), peer);
        self.bytes(stream, &[stream::VERSION]);
    }

    fn bytes(&mut self, stream: u64, bytes: &[u8]) -> Vec<TrackerFrame> {
        self.server.handle_bytes(self.now, StreamId(stream), bytes);
        self.told(stream)
    }

    /// Returns the frames sent on a connection since the last call.
    fn told(&mut self, stream: u64) -> Vec<TrackerFrame> {
        self.drain();
        self.got.get_mut(&StreamId(stream)).map(|(_, told)| std::mem::take(told)).unwrap_or_default()
    }

    fn ask(&mut self, stream: u64, body: TrackerRequest) -> Result<TrackerAnswer, TrackerRefusal> {
        match self.bytes(stream, &asked(7, body)).pop() {
            Some(TrackerFrame::Answer { request: 7, result }) => result,
            other => panic!("{other:?}"),
        }
    }

    fn sign_in(&mut self, stream: u64, name: &str, node: u64) -> Result<TrackerAnswer, TrackerRefusal> {
        self.open(stream);
        self.ask(stream, sign_in_of(name, node))
    }

    fn join(&mut self, stream: u64, name: &str) -> Joined {
        match self.ask(stream, TrackerRequest::Join { group: group(name), order: None }) {
            Ok(TrackerAnswer::Joined(joined)) => joined,
            other => panic!("{other:?}"),
        }
    }

    /// Advances the time and calls the server at each of its deadlines.
    fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        while let Some(wakeup) = self.server.poll_stream_timeout().filter(|wakeup| wakeup.at <= end) {
            assert!(wakeup.at >= self.now, "a deadline in the past would spin");
            self.now = wakeup.at;
            self.server.handle_stream_timeout(self.now);
            assert!(self.server.poll_stream_timeout().is_none_or(|next| next.at > self.now), "it spins");
        }
        self.now = end;
        self.drain();
    }
}

#[test]
fn a_node_is_welcomed_with_its_observed_address_and_the_times() {
    let mut world = ServerWorld::new();
    let observed = "192.0.2.1".parse().unwrap();
    let welcome =
        Welcome { observed, heartbeat_ms: 5_000, lease_ms: 15_000, keeps_key: false, has_account: false };
    assert_eq!(world.sign_in(1, "ann", 1), Ok(TrackerAnswer::Welcome(welcome)));
    world.sign_in(3, "bob", 2).unwrap();
    world.join(1, "lobby");
    let addresses = world.join(3, "lobby").contacts[0].addresses.clone();
    let expected: [SocketAddr; 2] = ["10.0.0.1:7000".parse().unwrap(), "192.0.2.1:7000".parse().unwrap()];
    assert_eq!(addresses[..], expected);
}

#[test]
fn requests_survive_every_cut() {
    let mut bytes = vec![stream::VERSION];
    bytes.extend(asked(1, sign_in_of("ann", 1)));
    bytes.extend(asked(2, TrackerRequest::Join { group: group("lobby"), order: Some(Order::Fifo) }));
    bytes.extend(asked(3, TrackerRequest::Members { group: group("lobby") }));
    let answers = |chunk: usize| {
        let mut world = ServerWorld::new();
        world.server.handle_opened(world.now, StreamId(1), SocketAddr::from(([127, 0, 0, 1], 1)));
        bytes.chunks(chunk).flat_map(|part| world.bytes(1, part)).collect::<Vec<TrackerFrame>>()
    };
    let whole = answers(bytes.len());
    assert_eq!(whole.len(), 3);
    assert!((1..bytes.len()).all(|chunk| answers(chunk) == whole));
}

#[test]
fn nothing_but_a_sign_in_is_answered_before_it() {
    let mut world = ServerWorld::new();
    world.open(1);
    for body in [TrackerRequest::Heartbeat, TrackerRequest::Groups { after: None }, TrackerRequest::SignOut] {
        assert_eq!(world.ask(1, body), Err(TrackerRefusal::NotSignedIn));
    }
    assert!(world.closed.is_empty());
}

#[test]
fn invalid_data_gets_one_clear_frame_and_a_close() {
    for garbage in [&b"GET / HTTP/1.1\r\n\r\n"[..], &[1, 0, 0], &[1, 255, 255, 3], &[1, 2, 0, 9, 99, 1, 1, 1]]
    {
        let mut world = ServerWorld::new();
        world.server.handle_opened(world.now, StreamId(1), SocketAddr::from(([127, 0, 0, 1], 1)));
        assert_eq!(world.bytes(1, garbage), [TrackerFrame::Closing(Closing::Malformed)]);
        assert!(world.closed.contains(&StreamId(1)));
        assert_eq!(world.bytes(1, garbage), [], "nothing more is said");
    }
}

#[test]
fn random_bytes_on_many_connections_do_no_harm() {
    let mut rng = Rng::from_seed(5);
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    for stream in (3..4_003).step_by(2) {
        world.open(stream);
        for _ in 0..rng.below(5) {
            let mut bytes: Vec<u8> = (0..rng.below(300)).map(|_| rng.bits() as u8).collect();
            if rng.chance(1, 2) {
                bytes = asked(1, sign_in_of(&format!("user{stream}"), stream));
                let at = rng.below(bytes.len() as u64) as usize;
                bytes[at] = rng.bits() as u8;
            }
            world.bytes(stream, &bytes);
        }
        if rng.chance(1, 2) && !world.closed.contains(&StreamId(stream)) {
            world.server.handle_closed(world.now, StreamId(stream));
        }
    }
    assert_eq!(world.ask(1, TrackerRequest::Heartbeat), Ok(TrackerAnswer::Done));
    world.pass(2 * LEASE);
    assert!(world.server.connections.is_empty() && world.server.leases.poll_timeout().is_none());
    assert!(world.server.admission.is_empty());
    assert_eq!(world.server.directory().users(None), none(), "all leases ran out");
    assert_eq!(
        world.server.directory().groups(None),
        TrackerAnswer::Groups { groups: List::new(), more: false }
    );
}

#[test]
fn a_silent_client_is_dropped_with_its_lease_and_hinted_at() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    world.join(1, "lobby");
    world.pass(Duration::from_secs(10));
    world.sign_in(3, "bob", 2).unwrap();
    world.join(3, "lobby");
    world.told(1);
    world.pass(Duration::from_secs(4));
    assert!(world.closed.is_empty());
    assert_eq!(world.ask(3, TrackerRequest::Users { after: None }), users(&["ann", "bob"]));
    world.pass(Duration::from_secs(2));
    assert_eq!(world.told(1), [TrackerFrame::Closing(Closing::Silent)]);
    let gone = TrackerNotice::MemberGone { group: group("lobby"), incarnation: Incarnation(1) };
    assert_eq!(world.told(3), [TrackerFrame::Notice(gone)]);
    assert_eq!(world.ask(3, TrackerRequest::Users { after: None }), users(&["bob"]));

    // A connection that has never signed in is no user, and a user lapses once.
    world.open(5);
    world.pass(Duration::from_secs(60));
    world.open(7);
    let Ok(TrackerAnswer::Metrics(metrics)) = world.ask(7, TrackerRequest::Metrics) else { panic!() };
    assert_eq!((metrics.lapsed_leases, metrics.refused_sign_ins), (2, 0));
}

fn none() -> TrackerAnswer {
    TrackerAnswer::Users { users: List::new(), more: false }
}

fn users(names: &[&str]) -> Result<TrackerAnswer, TrackerRefusal> {
    let users = names.iter().map(|name| UserEntry { name: name.parse().unwrap(), seen_us: None }).collect();
    Ok(TrackerAnswer::Users { users, more: false })
}

#[test]
fn a_wanted_user_is_found_or_away_or_unknown() {
    let mut world = ServerWorld::new();
    world.open(1);
    let find = |name: &str| TrackerRequest::Find { user: name.parse().unwrap() };
    assert_eq!(world.ask(1, find("bob")), Err(TrackerRefusal::NotSignedIn));
    world.ask(1, sign_in_of("ann", 1)).unwrap();
    assert_eq!(world.ask(1, find("bob")), Err(TrackerRefusal::NoSuchUser));
    world.sign_in(3, "bob", 2).unwrap();
    world.pass(Duration::from_secs(2));
    let Ok(TrackerAnswer::Found(FoundUser { contact, silent_ms: 2_000, .. })) = world.ask(1, find("bob"))
    else {
        panic!()
    };
    assert_eq!((contact.incarnation, contact.name.as_str()), (Incarnation(2), "bob"));
    assert_eq!(contact.addresses[..], ["10.0.0.1:7000".parse().unwrap(), "192.0.2.1:7000".parse().unwrap()]);
    let [TrackerFrame::Notice(TrackerNotice::Sought { contact })] = &world.told(3)[..] else { panic!() };
    assert_eq!((contact.incarnation, contact.addresses.len()), (Incarnation(1), 2));
    assert_eq!(world.ask(1, TrackerRequest::Heartbeat), Ok(TrackerAnswer::Done));
    assert!(matches!(world.ask(1, find("ann")), Ok(TrackerAnswer::Found(FoundUser { silent_ms: 0, .. }))));
    assert_eq!(world.told(1), [], "a node does not look for itself");
    world.server.handle_closed(world.now, StreamId(3));
    assert_eq!(world.ask(1, find("bob")), Err(TrackerRefusal::Away));
}

#[test]
fn heartbeats_keep_a_client_and_half_a_frame_does_not() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    world.sign_in(3, "eve", 2).unwrap();
    for _ in 0..10 {
        world.pass(Duration::from_secs(5));
        assert_eq!(world.ask(1, TrackerRequest::Heartbeat), Ok(TrackerAnswer::Done));
        world.bytes(3, &[255]);
        world.bytes(3, &[0]);
    }
    assert_eq!(world.ask(1, TrackerRequest::Users { after: None }), users(&["ann"]));
}

#[test]
fn a_connection_that_never_signs_in_is_closed() {
    let mut world = ServerWorld::new();
    world.open(1);
    world.pass(LEASE);
    assert_eq!(world.told(1), [TrackerFrame::Closing(Closing::Silent)]);
    assert_eq!(world.server.poll_stream_timeout(), None);
}

#[test]
fn a_taken_name_is_refused_and_free_once_its_connection_is_closed() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    assert_eq!(world.sign_in(3, "ann", 2), Err(TrackerRefusal::NameTaken));
    world.server.handle_closed(world.now, StreamId(1));
    assert!(world.ask(3, sign_in_of("ann", 2)).is_ok(), "the same connection may try again");
    world.pass(LEASE - Duration::from_secs(1));
    world.ask(3, TrackerRequest::Heartbeat).unwrap();
    world.pass(Duration::from_secs(2));
    assert_eq!(world.ask(3, TrackerRequest::Users { after: None }), users(&["ann"]), "the old lease is void");
}

#[test]
fn the_same_node_supersedes_its_former_connection() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    world.sign_in(3, "ann", 1).unwrap();
    assert_eq!(world.told(1), [TrackerFrame::Closing(Closing::SignedInElsewhere)]);
    assert!(world.closed.contains(&StreamId(1)));
    assert_eq!(world.ask(3, TrackerRequest::Users { after: None }), users(&["ann"]));
}

#[test]
fn a_lost_node_is_listed_until_its_lease_runs_out() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    world.server.handle_closed(world.now, StreamId(1));
    world.sign_in(3, "bob", 2).unwrap();
    world.pass(Duration::from_secs(14));
    assert_eq!(world.ask(3, TrackerRequest::Users { after: None }), users(&["ann", "bob"]));
    world.pass(Duration::from_secs(1));
    assert_eq!(world.ask(3, TrackerRequest::Users { after: None }), users(&["bob"]));
}

#[test]
fn signing_out_is_answered_and_closed() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    let told = world.bytes(1, &asked(9, TrackerRequest::SignOut));
    let done = TrackerFrame::Answer { request: 9, result: Ok(TrackerAnswer::Done) };
    assert_eq!(told, [done, TrackerFrame::Closing(Closing::SignedOut)]);
    assert_eq!(world.server.directory().users(None), none());
    assert_eq!(world.server.poll_stream_timeout(), None);
}

#[test]
fn too_many_requests_at_once_close_the_connection() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    let flood: Vec<u8> = (0..10_000).flat_map(|n| asked(n, TrackerRequest::Users { after: None })).collect();
    let told = world.bytes(1, &flood);
    assert_eq!(told.last(), Some(&TrackerFrame::Closing(Closing::TooFast)));
    assert!(told.len() <= REQUESTS_BURST as usize + 1);
}

#[test]
fn a_flood_from_one_address_makes_room_for_a_newcomer() {
    let mut world = ServerWorld::new();
    (1..2_001).for_each(|stream| world.open(stream));
    assert!(world.sign_in(2_001, "ann", 1).is_ok(), "the same address has its share");
    assert_eq!(world.told(1), [TrackerFrame::Closing(Closing::TooManyConnections)]);
    assert_eq!(world.server.connections.len(), OF_ONE_NETWORK);
}

#[test]
fn a_connection_beyond_the_limit_of_its_address_gets_the_reason() {
    let mut world = ServerWorld::new();
    let last = OF_ONE_NETWORK as u64;
    (0..last).for_each(|n| drop(world.sign_in(n, &format!("user{n}"), n).unwrap()));
    let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));
    world.server.handle_opened(world.now, StreamId(last), peer);
    assert_eq!(world.told(last), [TrackerFrame::Closing(Closing::TooManyConnections)]);
    assert!(world.ask(0, TrackerRequest::Heartbeat).is_ok(), "the others stay");
}

#[test]
fn a_restarted_tracker_learns_a_group_with_its_identity() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    let id = world.join(1, "lobby").id;
    let mut restarted = ServerWorld::new();
    restarted.sign_in(1, "ann", 1).unwrap();
    let report = GroupReport { group: group("lobby"), id, order: Order::Causal, members: List::new() };
    assert_eq!(restarted.ask(1, TrackerRequest::Report(report)), Ok(TrackerAnswer::Done));
    restarted.sign_in(3, "bob", 2).unwrap();
    assert_eq!(restarted.join(3, "lobby").id, id);
}

#[test]
fn no_client_can_take_over_a_group_with_an_id_of_its_own() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    world.sign_in(2, "eve", 2).unwrap();
    let joined = world.join(1, "lobby");
    let report =
        GroupReport { group: group("lobby"), id: GroupId(0), order: Order::Causal, members: List::new() };
    assert_eq!(world.ask(2, TrackerRequest::Report(report)), Err(TrackerRefusal::NoSuchGroup));
    assert_eq!(world.join(2, "lobby").id, joined.id);
}

#[test]
fn signed_in_nodes_report_runs_and_all_clients_can_read_them() {
    let mut world = ServerWorld::new();
    world.server.set_time_of_day(world.now, 5_000_000);
    world.now += Duration::from_secs(2);
    let figures = Figures { datagrams: 9, ..Figures::default() };
    world.open(3);
    assert_eq!(
        world.ask(3, TrackerRequest::CountedRun(figures.clone(), figures.counts())),
        Err(TrackerRefusal::NotSignedIn)
    );
    world.sign_in(1, "ann", 7).unwrap();
    assert_eq!(
        world.ask(1, TrackerRequest::CountedRun(figures.clone(), figures.counts())),
        Ok(TrackerAnswer::Done)
    );
    let Ok(TrackerAnswer::Runs { runs, more: false }) = world.ask(3, TrackerRequest::Runs { after: None })
    else {
        panic!()
    };
    let (number, at_us, incarnation) = (1, 7_000_000, Incarnation(7));
    let run = ReportedRun { number, at_us, user: "ann".parse().unwrap(), incarnation, figures };
    assert_eq!(runs[..], [run]);
    let none = TrackerAnswer::Runs { runs: List::new(), more: false };
    assert_eq!(world.ask(3, TrackerRequest::Runs { after: Some(1) }), Ok(none));
}

#[test]
fn a_node_signs_in_only_with_its_own_keys() {
    let ann = NodeKeys::new(&UserSecret::from_bytes(&[1; 32]), "ann".parse().unwrap(), [1; 32]);
    let eve = NodeKeys::new(&UserSecret::from_bytes(&[2; 32]), "eve".parse().unwrap(), [2; 32]);
    for (certificate, incarnation, is_accepted) in [
        (ann.certificate(), ann.incarnation(), false),
        (ann.certificate(), eve.incarnation(), false),
        (eve.certificate(), ann.incarnation(), false),
        (eve.certificate(), eve.incarnation(), true),
    ] {
        let protection = StreamProtection::sealed(KeyPair::from_bytes([3; 32]), [3; 32]);
        let mut server = Server::new(config(), protection);
        let (now, stream) = (Instant::from_micros(1), StreamId(1));
        let mut client = StreamProtection::sealed(eve.pair().clone(), [4; 32]).call();
        server.handle_opened(now, stream, SocketAddr::from(([192, 0, 2, 1], 40_000)));
        let mut told = Vec::new();
        for round in 0..3 {
            let mut bytes = client.take_answer();
            if round == 2 {
                let (addresses, groups) = (Addresses::new(), List::new());
                let sign_in = SignIn { certificate, incarnation, is_guest: true, addresses, groups };
                let body = TrackerRequest::SignIn(Box::new(sign_in));
                bytes.extend(client.encode(&TrackerRequestFrame { request: 1, body }));
            }
            server.handle_bytes(now, stream, &bytes);
            while let Some(StreamAction::Write { bytes, .. }) = server.poll_stream(now) {
                let mut bytes = &bytes[..];
                while let Some(item) = client.next_item(&mut bytes).unwrap() {
                    told.push(item);
                }
            }
        }
        let Some(StreamItem::Frame(answer)) = told.last() else { panic!("{told:?}") };
        let Ok(TrackerFrame::Answer { result, .. }) = stream::decode(answer) else { panic!() };
        assert_eq!(result.is_ok(), is_accepted);
        assert!(is_accepted || result == Err(TrackerRefusal::NotProven));
    }
}

/// Sends a datagram of this length from ann (1) to the node `to`. Returns the lengths of those that bob (3) gets.
fn relay(world: &mut ServerWorld, to: u64, len: usize) -> Vec<usize> {
    let datagram = std::iter::repeat_n(7, len).collect();
    let told = world.bytes(1, &asked(0, TrackerRequest::Relay { to: Incarnation(to), datagram }));
    assert!(!told.iter().any(|frame| matches!(frame, TrackerFrame::Answer { .. })), "{told:?}");
    let relayed = world.told(3).into_iter().filter_map(|frame| match frame {
        TrackerFrame::Notice(TrackerNotice::Relayed { from: Incarnation(1), datagram }) => {
            Some(datagram.len())
        }
        _ => None,
    });
    relayed.collect()
}

/// Creates a server with ann and bob, who share a group, and cid, who shares none with them.
fn relaying() -> ServerWorld {
    let mut world = ServerWorld::new();
    for (stream, name, node, group) in [(1, "ann", 1, "lobby"), (3, "bob", 2, "lobby"), (5, "cid", 3, "ops")]
    {
        world.sign_in(stream, name, node).unwrap();
        world.join(stream, group);
    }
    [1, 3, 5].into_iter().for_each(|stream| _ = world.told(stream));
    world
}

#[test]
fn datagrams_are_relayed_between_the_nodes_of_a_group() {
    let mut world = relaying();
    assert_eq!(relay(&mut world, 2, 100), [100]);
    for (other, why) in [(3, "in another group"), (1, "the sender"), (9, "unknown")] {
        assert_eq!(relay(&mut world, other, 100), [0; 0], "{why}");
        assert_eq!(world.told(5), [], "{why}");
    }
    world.ask(3, TrackerRequest::Leave { group: group("lobby") }).unwrap();
    assert_eq!(relay(&mut world, 2, 100), [0; 0], "no longer in the group");
    world.open(7);
    let datagram = List::new();
    let answer = world.ask(7, TrackerRequest::Relay { to: Incarnation(2), datagram });
    assert_eq!(answer, Err(TrackerRefusal::NotSignedIn));
}

#[test]
fn relayed_datagrams_are_limited_for_their_sender() {
    let mut world = relaying();
    let relayed = |world: &mut ServerWorld, count: usize| {
        let mut relayed = 0;
        for _ in 0..count {
            relayed += relay(world, 2, 1_000).len() as u64;
            world.ask(3, TrackerRequest::Confirm { read: u64::MAX }).unwrap();
            world.now += Duration::from_millis(8);
        }
        relayed
    };
    // Bob confirms 125 times a second, and ann sends 125,000 bytes. That is twice the limit.
    assert!(relayed(&mut world, 100) == 100, "a burst");
    relayed(&mut world, 400);
    assert!((58..=64).contains(&relayed(&mut world, 125)), "in a second");
    assert!(!world.closed.contains(&StreamId(1)));
    for _ in 0..2 * REQUESTS_BURST {
        relay(&mut world, 2, 1_000);
    }
    assert!(world.closed.contains(&StreamId(1)), "datagrams far beyond the limit count as requests");
}

#[test]
fn a_client_that_reads_slowly_gets_no_more_datagrams() {
    let mut world = relaying();
    let relayed = |world: &mut ServerWorld| (0..80).filter(|_| !relay(world, 2, 1_000).is_empty()).count();
    assert_eq!(relayed(&mut world), 61, "64 KiB");
    world.pass(Duration::from_secs(5));
    assert_eq!(relayed(&mut world), 0);
    world.ask(3, TrackerRequest::Confirm { read: 10 * 1_064 }).unwrap();
    world.pass(Duration::from_secs(5));
    assert_eq!(relayed(&mut world), 10);
}
