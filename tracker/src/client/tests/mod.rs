mod fail_over;
mod keys;
mod standby;
mod tokens;

use std::net::IpAddr;

use crate::protocol::frame_stream::StreamProtection;
use crate::protocol::messages::{FoundUser, Joined, UserEntry};
use crate::protocol::stream::StreamError;
use crate::server::{self, Server};
use decury::base::id::{GroupId, Incarnation, UserName};
use decury::base::list::List;
use decury::base::member::NamedNode;
use decury::identity::{NodeKeys, UserSecret};
use decury::order::Order;

use super::pending::{ANSWERED_WITHIN, QUESTIONS_MAX};
use super::*;

const MINUTE: Duration = Duration::from_secs(60);

fn tracker(n: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, n], 7400))
}

fn group(name: &str) -> GroupName {
    name.parse().unwrap()
}

fn join(name: &str) -> TrackerQuestion {
    TrackerQuestion::Join { group: group(name), order: None }
}

fn client(name: &str, node: u64, trackers: &[SocketAddr], now: Instant) -> TrackerClient {
    let (incarnation, trackers) = (Incarnation(node), trackers.to_vec());
    let user = UserSecret::from_bytes(&[node as u8; 32]);
    TrackerClient::new(
        TrackerClientConfig {
            trackers,
            awaits_trackers: false,
            certificate: NodeKeys::new(&user, name.parse().unwrap(), [0; 32]).certificate(),
            incarnation,
            is_guest: true,
            protection: StreamProtection::Plain,
            known_trackers: KnownTrackers::default(),
            addresses: Default::default(),
            seed: node,
        },
        now,
    )
}

/// Clients and trackers, with a network without loss or delay.
#[derive(Default)]
struct ClientWorld {
    now: Instant,
    clients: Vec<TrackerClient>,
    trackers: BTreeMap<SocketAddr, Server>,
    /// The client and its stream at the other end of each tracker's stream.
    streams: BTreeMap<(SocketAddr, StreamId), (usize, StreamId)>,
    accepted: u64,
    attempts: u32,
    /// Whether all messages from the trackers are lost while the connections stay open.
    mute: bool,
}

impl ClientWorld {
    /// Creates a tracker, and a signed-in client for each name.
    fn with(names: &[&str]) -> ClientWorld {
        let mut world = ClientWorld::default();
        world.start(1);
        for name in names {
            let client = world.add(name, &[tracker(1)]);
            assert!(matches!(world.events(client)[..], [TrackerClientEvent::SignedIn { .. }]));
        }
        world
    }

    fn add(&mut self, name: &str, trackers: &[SocketAddr]) -> usize {
        let number = self.clients.len();
        self.clients.push(client(name, number as u64 + 1, trackers, self.now));
        self.pass(Duration::ZERO);
        number
    }

    fn start(&mut self, n: u8) {
        let (heartbeat, lease) = (Duration::from_secs(5), Duration::from_secs(15));
        self.accepted += 1_000;
        self.trackers.insert(
            tracker(n),
            Server::new(
                server::ServerConfig { heartbeat, lease, ..Default::default() },
                StreamProtection::Plain,
            ),
        );
    }

    /// Crashes a tracker, which ends its connections.
    fn stop(&mut self, n: u8) {
        self.trackers.remove(&tracker(n));
        let ended: Vec<_> = self.streams.keys().filter(|(at, _)| *at == tracker(n)).copied().collect();
        for key in ended {
            let (client, stream) = self.streams.remove(&key).unwrap();
            self.clients[client].handle_closed(self.now, stream);
        }
        self.settle();
    }

    fn peer(&self, client: usize, stream: StreamId) -> Option<(SocketAddr, StreamId)> {
        self.streams.iter().find(|(_, end)| **end == (client, stream)).map(|(key, _)| *key)
    }

    fn carry_from_client(&mut self, client: usize, action: StreamAction) {
        match action {
            StreamAction::Open { stream, to } => {
                self.attempts += 1;
                let Some(tracker) = self.trackers.get_mut(&to) else {
                    return self.clients[client].handle_closed(self.now, stream);
                };
                self.accepted += 2;
                let accepted = StreamId(self.accepted);
                self.streams.insert((to, accepted), (client, stream));
                tracker.handle_opened(self.now, accepted, SocketAddr::from(([192, 0, 2, 9], 1)));
                self.clients[client].handle_opened(self.now, stream, to);
            }
            StreamAction::Write { stream, bytes } => {
                let Some((to, accepted)) = self.peer(client, stream) else { return };
                self.trackers.get_mut(&to).unwrap().handle_bytes(self.now, accepted, &bytes);
            }
            StreamAction::Close { stream } => {
                let Some((to, accepted)) = self.peer(client, stream) else { return };
                self.streams.remove(&(to, accepted));
                self.trackers.get_mut(&to).unwrap().handle_closed(self.now, accepted);
            }
        }
    }

    fn carry_from_tracker(&mut self, at: SocketAddr, action: StreamAction) {
        match action {
            StreamAction::Write { stream, bytes } => {
                let Some(&(client, stream)) = self.streams.get(&(at, stream)) else { return };
                if !self.mute {
                    bytes
                        .chunks(3)
                        .for_each(|part| self.clients[client].handle_bytes(self.now, stream, part));
                }
            }
            StreamAction::Close { stream } => {
                let Some((client, stream)) = self.streams.remove(&(at, stream)) else { return };
                if !self.mute {
                    self.clients[client].handle_closed(self.now, stream);
                }
            }
            StreamAction::Open { .. } => panic!("a tracker opens no connection"),
        }
    }

    /// Delivers everything until no client or tracker has more to send.
    fn settle(&mut self) {
        loop {
            let client = (0..self.clients.len())
                .find_map(|client| Some((client, self.clients[client].poll_stream(self.now)?)));
            if let Some((client, action)) = client {
                self.carry_from_client(client, action);
                continue;
            }
            let now = self.now;
            let tracker = self.trackers.iter_mut().find_map(|(at, it)| Some((*at, it.poll_stream(now)?)));
            let Some((at, action)) = tracker else { return };
            self.carry_from_tracker(at, action);
        }
    }

    fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        self.settle();
        loop {
            let clients = self.clients.iter().filter_map(|client| client.poll_stream_timeout());
            let trackers = self.trackers.values().filter_map(|tracker| tracker.poll_stream_timeout());
            let Some(at) = clients.chain(trackers).map(|wakeup| wakeup.at).min().filter(|at| *at <= end)
            else {
                break;
            };
            self.now = self.now.max(at);
            let now = self.now;
            self.clients.iter_mut().for_each(|client| client.handle_stream_timeout(now));
            self.trackers.values_mut().for_each(|tracker| tracker.handle_stream_timeout(now));
            self.settle();
        }
        self.now = end;
    }

    fn events(&mut self, client: usize) -> Vec<TrackerClientEvent> {
        self.settle();
        std::iter::from_fn(|| self.clients[client].poll_event()).collect()
    }

    fn ask(&mut self, client: usize, question: TrackerQuestion) -> Result<Reply, QuestionFailure> {
        let number = self.clients[client].ask(self.now, question);
        let events = self.events(client);
        let answer = events.into_iter().find_map(|event| match event {
            TrackerClientEvent::Answer { number: its, result, .. } if its == number => Some(result),
            _ => None,
        });
        answer.expect("an answer")
    }

    fn joined(&mut self, client: usize, name: &str) -> Joined {
        match self.ask(client, join(name)) {
            Ok(Reply::Joined(joined)) => joined,
            other => panic!("{other:?}"),
        }
    }
}

/// Returns the answer with these users, who are all signed in.
fn users(names: &[&str]) -> Reply {
    let users = names.iter().map(|name| UserEntry { name: name.parse().unwrap(), seen_us: None });
    Reply::Users { users: users.collect(), more: false }
}

fn names(names: &[&str]) -> Vec<UserName> {
    names.iter().map(|name| name.parse().unwrap()).collect()
}

#[test]
fn a_client_signs_in_and_gets_answers() {
    let mut world = ClientWorld::default();
    world.start(1);
    let ann = world.add("ann", &[tracker(1)]);
    let observed: IpAddr = "192.0.2.9".parse().unwrap();
    assert_eq!(world.events(ann), [TrackerClientEvent::SignedIn { tracker: tracker(1), observed }]);
    assert_eq!(world.clients[ann].tracker(), Some(tracker(1)));
    let bob = world.add("bob", &[tracker(1)]);
    world.joined(ann, "lobby");
    assert_eq!(world.joined(bob, "lobby").contacts[0].name.as_str(), "ann");
    let [TrackerClientEvent::Notice(TrackerNotice::Contact { contact, .. })] = &world.events(ann)[..] else {
        panic!()
    };
    assert_eq!(contact.name.as_str(), "bob");
    let members = Reply::Members { group: group("lobby"), members: names(&["ann", "bob"]) };
    assert_eq!(world.ask(ann, TrackerQuestion::Members { group: group("lobby") }), Ok(members));
    assert_eq!(world.ask(ann, TrackerQuestion::Users { after: None }), Ok(users(&["ann", "bob"])));
    let unknown = TrackerQuestion::Leave { group: group("nowhere") };
    assert_eq!(world.ask(ann, unknown), Err(QuestionFailure::Refused(TrackerRefusal::NoSuchGroup)));
}

#[test]
fn a_user_is_found_or_away_or_unknown() {
    let mut world = ClientWorld::with(&["ann", "bob"]);
    let find = |name: &str| TrackerQuestion::Find { user: name.parse().unwrap() };
    let Ok(Reply::Found(FoundUser { contact, .. })) = world.ask(0, find("bob")) else { panic!() };
    assert_eq!((contact.incarnation, contact.name.as_str()), (Incarnation(2), "bob"));
    assert_eq!(world.ask(0, find("cid")), Err(QuestionFailure::Refused(TrackerRefusal::NoSuchUser)));
    let now = world.now;
    world.clients[1].sign_out(now);
    world.settle();
    assert_eq!(world.ask(0, find("bob")), Err(QuestionFailure::Refused(TrackerRefusal::Away)));
}

#[test]
fn a_client_stays_signed_in_by_its_heartbeats_alone() {
    let mut world = ClientWorld::with(&["ann"]);
    world.pass(10 * MINUTE);
    assert_eq!(world.events(0), []);
    assert_eq!(world.attempts, 1);
}

#[test]
fn a_long_listing_is_one_answer() {
    let mut world = ClientWorld::with(&["a", "b", "c", "d", "e"]);
    for client in 0..5 {
        for n in 0..50 {
            world.joined(client, &format!("group{client}-{n:02}"));
        }
    }
    let Ok(Reply::Groups(groups)) = world.ask(0, TrackerQuestion::Groups) else { panic!() };
    assert_eq!(groups.len(), 250);
    assert!(groups.is_sorted_by_key(|group| group.name));
}

#[test]
fn an_unreachable_tracker_is_reported_once_and_tried_until_it_answers() {
    let mut world = ClientWorld::default();
    let ann = world.add("ann", &[tracker(1)]);
    let unreachable =
        TrackerClientEvent::Unreachable { tracker: tracker(1), why: ConnectionTrouble::NoConnection };
    assert_eq!(world.events(ann), [unreachable]);
    world.pass(MINUTE);
    assert_eq!(world.events(ann), []);
    assert!((12..30).contains(&world.attempts), "{} attempts in a minute", world.attempts);
    world.start(1);
    world.pass(BACK_OFF_MAX);
    assert!(matches!(world.events(ann)[..], [TrackerClientEvent::SignedIn { .. }]));
}

#[test]
fn trackers_are_tried_in_turn() {
    let mut world = ClientWorld::default();
    world.start(3);
    let ann = world.add("ann", &[tracker(1), tracker(2), tracker(3)]);
    world.pass(Duration::from_secs(1));
    let events = world.events(ann);
    assert!(
        matches!(events[..], [TrackerClientEvent::SignedIn { tracker: at, .. }] if at == tracker(3)),
        "{events:?}"
    );
}

#[test]
fn a_tracker_that_restarts_learns_the_groups_again() {
    let mut world = ClientWorld::with(&["ann", "bob", "cid"]);
    let id = world.joined(0, "lobby").id;
    world.joined(1, "lobby");
    let peers = [("ann", 1), ("bob", 2)]
        .map(|(name, node)| NamedNode { incarnation: Incarnation(node), name: name.parse().unwrap() });
    let order = Order::Causal;
    let report = GroupReport { group: group("lobby"), id, order, members: peers.into_iter().collect() };
    world.clients[0].report(world.now, report);
    world.events(0);
    world.stop(1);
    let lost = TrackerClientEvent::Lost { tracker: tracker(1), why: ConnectionTrouble::NoConnection };
    assert_eq!(world.events(0), [lost]);
    world.start(1);
    world.pass(Duration::from_secs(1));
    let events = world.events(0);
    assert!(matches!(events[0], TrackerClientEvent::Back { .. }), "{events:?}");
    assert_eq!(world.joined(2, "lobby").id, id);
    let members = Reply::Members { group: group("lobby"), members: names(&["ann", "bob", "cid"]) };
    assert_eq!(world.ask(2, TrackerQuestion::Members { group: group("lobby") }), Ok(members));
}

#[test]
fn a_group_that_was_left_is_not_reported_again() {
    let mut world = ClientWorld::with(&["ann"]);
    world.joined(0, "lobby");
    world.ask(0, TrackerQuestion::Leave { group: group("lobby") }).unwrap();
    world.stop(1);
    world.start(1);
    world.pass(Duration::from_secs(1));
    assert_eq!(world.ask(0, TrackerQuestion::Groups), Ok(Reply::Groups(Vec::new())));
}

#[test]
fn a_question_asked_while_the_tracker_restarts_is_answered() {
    let mut world = ClientWorld::with(&["ann"]);
    world.stop(1);
    world.events(0);
    let number = world.clients[0].ask(world.now, join("lobby"));
    world.pass(Duration::from_secs(1));
    assert_eq!(world.events(0), []);
    world.start(1);
    world.pass(BACK_OFF_MAX);
    let events = world.events(0);
    let [
        TrackerClientEvent::Back { .. },
        TrackerClientEvent::Answer { number: answered, result: Ok(Reply::Joined(_)), .. },
    ] = &events[..]
    else {
        panic!("{events:?}")
    };
    assert_eq!(*answered, number);
}

#[test]
fn an_unanswered_question_fails_after_some_seconds() {
    let mut world = ClientWorld::with(&["ann"]);
    world.stop(1);
    world.events(0);
    let number = world.clients[0].ask(world.now, TrackerQuestion::Groups);
    world.pass(ANSWERED_WITHIN - Duration::from_millis(1));
    assert_eq!(world.events(0), []);
    world.pass(Duration::from_millis(1));
    let failed = TrackerClientEvent::Answer {
        number,
        question: TrackerQuestion::Groups,
        result: Err(QuestionFailure::Unavailable),
    };
    assert_eq!(world.events(0), [failed]);
}

#[test]
fn one_question_too_many_fails_at_once() {
    let mut world = ClientWorld::default();
    let ann = world.add("ann", &[tracker(1)]);
    world.events(ann);
    for _ in 0..=QUESTIONS_MAX {
        world.clients[ann].ask(world.now, TrackerQuestion::Users { after: None });
    }
    assert_eq!(world.events(ann).len(), 1);
}

#[test]
fn without_trackers_every_question_fails_at_once() {
    let mut world = ClientWorld::default();
    let ann = world.add("ann", &[]);
    assert_eq!(world.ask(ann, TrackerQuestion::Groups), Err(QuestionFailure::Unavailable));
    assert_eq!(world.clients[ann].poll_stream_timeout(), None);
}

#[test]
fn a_client_that_changes_its_tracker_loses_no_question() {
    let mut world = ClientWorld::default();
    (1..=2).for_each(|n| world.start(n));
    let ann = world.add("ann", &[tracker(1), tracker(2)]);
    let question = TrackerQuestion::Users { after: None };
    let number = world.clients[ann].ask(world.now, question.clone());
    world.clients[ann].change_tracker(world.now);
    world.pass(Duration::ZERO);
    assert_eq!(world.clients[ann].tracker(), Some(tracker(2)));
    let answer = TrackerClientEvent::Answer { number, question, result: Ok(users(&["ann"])) };
    assert_eq!(world.events(ann).last(), Some(&answer));
}

#[test]
fn a_tracker_that_falls_silent_is_noticed_and_returned_to() {
    let mut world = ClientWorld::with(&["ann"]);
    world.mute = true;
    world.pass(Duration::from_secs(8));
    assert_eq!(
        world.events(0),
        [TrackerClientEvent::Lost { tracker: tracker(1), why: ConnectionTrouble::NoAnswer }]
    );
    world.mute = false;
    world.pass(Duration::from_secs(5));
    assert!(matches!(world.events(0)[..], [TrackerClientEvent::Back { .. }]));
}

#[test]
fn a_node_that_reconnects_supersedes_its_half_open_connection() {
    let mut world = ClientWorld::with(&["ann", "bob"]);
    world.joined(0, "lobby");
    let half_open = std::mem::take(&mut world.streams);
    let stream = world.clients[0].stream().unwrap();
    world.clients[0].handle_closed(world.now, stream);
    world.streams.extend(half_open.into_iter().filter(|(_, (client, _))| *client == 1));
    world.pass(Duration::from_secs(1));
    assert!(matches!(
        world.events(0)[..],
        [TrackerClientEvent::Lost { .. }, TrackerClientEvent::Back { .. }]
    ));
    let members = Reply::Members { group: group("lobby"), members: names(&["ann"]) };
    assert_eq!(world.ask(1, TrackerQuestion::Members { group: group("lobby") }), Ok(members));
}

#[test]
fn a_taken_name_is_reported_once_and_tried_again() {
    let mut world = ClientWorld::with(&["ann"]);
    let second = world.add("ann", &[tracker(1)]);
    assert_eq!(world.events(second), [], "it may be our own former connection, whose end is on its way");
    world.pass(Duration::from_secs(1));
    assert_eq!(world.events(second), [TrackerClientEvent::Refused(TrackerRefusal::NameTaken)]);
    world.pass(MINUTE);
    assert_eq!(world.events(second), []);
    world.clients[0].sign_out(world.now);
    world.pass(BACK_OFF_MAX);
    assert!(matches!(world.events(second)[..], [TrackerClientEvent::SignedIn { .. }]));
}

#[test]
fn a_name_that_becomes_free_at_once_is_not_reported_as_taken() {
    let mut world = ClientWorld::with(&["ann"]);
    let second = world.add("ann", &[tracker(1)]);
    world.clients[0].sign_out(world.now);
    world.pass(BACK_OFF_MIN);
    assert!(matches!(world.events(second)[..], [TrackerClientEvent::SignedIn { .. }]));
}

#[test]
fn a_node_whose_own_former_connection_speaks_up_late_comes_back() {
    let mut world = ClientWorld::with(&["ann"]);
    let former = world.clients.len();
    world.clients.push(client("ann", 1, &[tracker(1)], world.now));
    world.pass(Duration::ZERO);
    assert!(
        matches!(world.events(0)[..], [TrackerClientEvent::Lost { .. }]),
        "the tracker takes it for the newer one"
    );
    world.clients[former].sign_out(world.now);
    world.pass(BACK_OFF_MAX);
    assert!(matches!(world.events(0)[..], [TrackerClientEvent::Back { .. }]));
}

#[test]
fn signing_out_answers_what_is_open_and_ends() {
    let mut world = ClientWorld::with(&["ann", "bob"]);
    world.clients[0].sign_out(world.now);
    world.settle();
    assert_eq!(world.ask(1, TrackerQuestion::Users { after: None }), Ok(users(&["bob"])));
    assert_eq!(world.ask(0, TrackerQuestion::Users { after: None }), Err(QuestionFailure::Unavailable));
    assert_eq!(world.clients[0].poll_stream_timeout(), None);
}

/// Creates a client with an open connection to a program that is not a tracker.
fn connected() -> (TrackerClient, Instant, StreamId) {
    let now = Instant::from_micros(1);
    let mut client = client("ann", 1, &[tracker(1)], now);
    client.handle_stream_timeout(now);
    let Some(StreamAction::Open { stream, to }) = client.poll_stream(now) else { panic!() };
    client.handle_opened(now, stream, to);
    (client, now, stream)
}

#[test]
fn another_program_or_version_is_distinguished_from_a_tracker() {
    let (mut client, now, stream) = connected();
    client.handle_bytes(now, stream, b"SSH-2.0-OpenSSH");
    let why = ConnectionTrouble::Stream(StreamError::Version(b'S'));
    assert_eq!(client.poll_event(), Some(TrackerClientEvent::Unreachable { tracker: tracker(1), why }));
    assert!(why.to_string().contains("does not answer like Decury"));
}

#[test]
fn random_bytes_from_a_tracker_end_in_another_attempt() {
    let mut rng = Rng::from_seed(17);
    for round in 0..2_000 {
        let (mut client, now, stream) = connected();
        let mut bytes = vec![stream::VERSION];
        if round % 2 == 0 {
            let terms = Welcome {
                observed: [127, 0, 0, 1].into(),
                heartbeat_ms: 0,
                lease_ms: 0,
                keeps_key: false,
                has_account: false,
            };
            let welcome = TrackerFrame::Answer { request: 1, result: Ok(TrackerAnswer::Welcome(terms)) };
            bytes.extend(stream::encode(&welcome));
        }
        bytes.extend((0..100 + rng.below(100)).map(|_| rng.bits() as u8));
        client.handle_bytes(now, stream, &bytes);
        client.handle_stream_timeout(now + MINUTE);
        assert!(client.poll_stream_timeout().is_some());
    }
}

#[test]
fn a_join_answered_after_it_was_given_up_is_taken_back() {
    let (mut client, now, stream) = connected();
    let request = client.ask(now, join("lobby"));
    let late = now + (ANSWERED_WITHIN - Duration::from_secs(1));
    let terms = Welcome {
        observed: [127, 0, 0, 1].into(),
        heartbeat_ms: 60_000,
        lease_ms: 120_000,
        keeps_key: false,
        has_account: false,
    };
    let welcome = TrackerFrame::Answer { request: 1, result: Ok(TrackerAnswer::Welcome(terms)) };
    client.handle_bytes(late, stream, &[vec![stream::VERSION], stream::encode(&welcome)].concat());
    client.handle_stream_timeout(now + ANSWERED_WITHIN);
    while client.poll_stream(now).is_some() {}
    let joined = Joined {
        group: group("lobby"),
        id: GroupId(1),
        order: Order::Causal,
        created: true,
        order_differs: false,
        contacts: List::new(),
    };
    let answer = TrackerFrame::Answer { request, result: Ok(TrackerAnswer::Joined(joined)) };
    client.handle_bytes(now + ANSWERED_WITHIN, stream, &stream::encode(&answer));
    let Some(StreamAction::Write { bytes, .. }) = client.poll_stream(now) else { panic!("nothing is sent") };
    let asked: TrackerRequestFrame = stream::decode(&bytes[2..]).unwrap();
    assert_eq!(asked.body, TrackerRequest::Leave { group: group("lobby") });
}
