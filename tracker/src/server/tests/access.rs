//! Tests of tokens and bans, with encrypted streams: a proof and the operator both need keys.

use super::*;
use crate::limits::ROSTER_PAGE_MAX;
use crate::protocol::roster::RosterEntry;
use crate::protocol::token::StreamEnds;
use crate::store::memory::SimulatedDisk;

type Outcome = Result<TrackerAnswer, TrackerRefusal>;

const DONE: Outcome = Ok(TrackerAnswer::Done);

struct SealedWorld {
    server: Server,
    clients: BTreeMap<StreamId, Client>,
}

struct Client {
    frames: FrameStream,
    key: [u8; 32],
    told: Vec<TrackerFrame>,
}

fn tracker_keys() -> KeyPair {
    KeyPair::from_bytes([200; 32])
}

fn user(name: &str) -> UserName {
    name.parse().unwrap()
}

impl SealedWorld {
    fn new(token: Option<&str>) -> SealedWorld {
        SealedWorld::with_store(token, MemoryStore::default())
    }

    fn with_store(token: Option<&str>, store: MemoryStore) -> SealedWorld {
        let config = ServerConfig { token: token.map(|token| token.parse().unwrap()), ..config() };
        let (protection, entries) = (StreamProtection::sealed(tracker_keys(), [1; 32]), store.entries());
        let server = Server::with_store(config, protection, store, entries);
        SealedWorld { server, clients: BTreeMap::new() }
    }

    fn connect(&mut self, keys: KeyPair) -> StreamId {
        let (stream, key) = (StreamId(self.clients.len() as u64), keys.public());
        let mut protection = StreamProtection::sealed(keys, [stream.0 as u8; 32]);
        let mut frames = protection.call();
        self.server.handle_opened(Instant::ZERO, stream, SocketAddr::from(([127, 0, 0, 1], 1)));
        self.server.handle_bytes(Instant::ZERO, stream, &frames.take_answer());
        self.clients.insert(stream, Client { frames, key, told: Vec::new() });
        self.settle();
        stream
    }

    /// Connects a new node of the user with this key. Returns its sign-in too.
    fn node(&mut self, name: &str, key: u8, is_guest: bool) -> (StreamId, TrackerRequest) {
        let keys =
            NodeKeys::new(&UserSecret::from_bytes(&[key; 32]), user(name), [self.clients.len() as u8; 32]);
        let (certificate, incarnation) = (keys.certificate(), keys.incarnation());
        let sign_in =
            SignIn { certificate, incarnation, is_guest, addresses: Addresses::new(), groups: List::new() };
        (self.connect(keys.pair().clone()), TrackerRequest::SignIn(Box::new(sign_in)))
    }

    fn sign_in(&mut self, name: &str, key: u8, is_guest: bool) -> Result<StreamId, TrackerRefusal> {
        let (stream, sign_in) = self.node(name, key, is_guest);
        self.ask(stream, sign_in).map(|_| stream)
    }

    fn settle(&mut self) {
        while let Some(action) = self.server.poll_stream(Instant::ZERO) {
            let StreamAction::Write { stream, bytes } = action else { continue };
            let (client, mut bytes) = (self.clients.get_mut(&stream).unwrap(), &bytes[..]);
            while let Some(item) = client.frames.next_item(&mut bytes).unwrap() {
                if let StreamItem::Frame(frame) = item {
                    client.told.push(stream::decode(&frame).unwrap());
                }
            }
            self.server.handle_bytes(Instant::ZERO, stream, &client.frames.take_answer());
        }
    }

    fn send(&mut self, stream: StreamId, body: TrackerRequest) {
        let bytes =
            self.clients.get_mut(&stream).unwrap().frames.encode(&TrackerRequestFrame { request: 7, body });
        self.server.handle_bytes(Instant::ZERO, stream, &bytes);
    }

    fn last(&mut self, stream: StreamId) -> Option<TrackerFrame> {
        self.settle();
        self.clients.get_mut(&stream).unwrap().told.pop()
    }

    fn ask(&mut self, stream: StreamId, body: TrackerRequest) -> Outcome {
        self.send(stream, body);
        match self.last(stream) {
            Some(TrackerFrame::Answer { result, .. }) => result,
            other => panic!("{other:?}"),
        }
    }

    fn operate(&mut self, body: TrackerRequest) -> Outcome {
        let operator = self.connect(tracker_keys());
        self.ask(operator, body)
    }

    fn proof(&self, stream: StreamId, token: &str) -> TrackerRequest {
        let ends =
            StreamEnds { client: Some(self.clients[&stream].key), tracker: Some(tracker_keys().public()) };
        TrackerRequest::Token(token.parse::<TrackerToken>().unwrap().prove(ends))
    }

    fn roster(&mut self) -> Vec<RosterEntry> {
        let mut all = Vec::new();
        loop {
            let after = all.last().map(RosterEntry::position);
            let Ok(TrackerAnswer::Roster { users, more }) = self.operate(TrackerRequest::Roster { after })
            else {
                panic!()
            };
            all.extend(users);
            if !more {
                return all;
            }
        }
    }

    fn banned(&mut self) -> Vec<String> {
        self.roster().iter().filter(|user| user.is_banned).map(|user| user.name.to_string()).collect()
    }
}

fn ban(name: &str) -> TrackerRequest {
    TrackerRequest::Ban { user: user(name) }
}

fn unban(name: &str) -> TrackerRequest {
    TrackerRequest::Unban { user: user(name) }
}

#[test]
fn a_closed_tracker_answers_and_stores_nothing_before_the_token() {
    let mut world = SealedWorld::new(Some("sesame"));
    let (ann, sign_in) = world.node("ann", 1, false);
    let requests = [
        sign_in,
        TrackerRequest::Status,
        TrackerRequest::Runs { after: None },
        TrackerRequest::Users { after: None },
        TrackerRequest::Groups { after: None },
    ];
    for request in requests.clone() {
        assert_eq!(world.ask(ann, request), Err(TrackerRefusal::TokenNeeded));
    }
    assert_eq!(world.server.store.entries(), []);
    assert_eq!(world.ask(ann, world.proof(ann, "sesame")), Ok(TrackerAnswer::Admitted { is_closed: true }));
    for request in requests {
        world.ask(ann, request).unwrap();
    }
    assert_eq!(world.roster().len(), 1, "the operator needs no token");
}

#[test]
fn a_connection_has_one_attempt_and_needs_its_own_proof() {
    let mut world = SealedWorld::new(Some("sesame"));
    let [(ann, _), (bob, sign_in)] = [("ann", 1), ("bob", 2)].map(|(name, key)| world.node(name, key, false));
    assert_eq!(world.ask(bob, world.proof(ann, "sesame")), Err(TrackerRefusal::WrongToken));
    assert_eq!(world.ask(bob, sign_in), Err(TrackerRefusal::WrongToken));
    for token in ["barley", "sesame"] {
        assert_eq!(world.ask(ann, world.proof(ann, token)), Err(TrackerRefusal::WrongToken));
    }
}

#[test]
fn only_the_operator_lists_and_bans() {
    for token in [None, Some("sesame")] {
        let mut world = SealedWorld::new(token);
        let (ann, sign_in) = world.node("ann", 1, false);
        assert_eq!(world.ask(ann, ban("ann")), Err(TrackerRefusal::NotOperator));
        let admitted = TrackerAnswer::Admitted { is_closed: token.is_some() };
        assert_eq!(world.ask(ann, world.proof(ann, "sesame")), Ok(admitted));
        world.ask(ann, sign_in).unwrap();
        let (roster, forget) =
            (TrackerRequest::Roster { after: None }, TrackerRequest::Forget { user: user("ann") });
        for request in [ban("ann"), unban("ann"), roster, forget] {
            assert_eq!(world.ask(ann, request), Err(TrackerRefusal::NotOperator));
        }
    }
}

#[test]
fn a_ban_ends_all_connections_of_a_key_and_outlasts_the_account_and_a_restart() {
    let mut world = SealedWorld::new(None);
    let [ann, bob, bobby] =
        [("ann", 1), ("bob", 2), ("bobby", 2)].map(|(name, key)| world.sign_in(name, key, false).unwrap());
    for stream in [bob, ann] {
        world.ask(stream, TrackerRequest::Join { group: group("lobby"), order: None }).unwrap();
    }
    assert_eq!([world.operate(ban("bob")), world.operate(ban("bob"))], [DONE; 2]);
    for stream in [bob, bobby] {
        assert_eq!(world.last(stream), Some(TrackerFrame::Closing(Closing::SignedOut)));
    }
    assert!(matches!(world.last(ann), Some(TrackerFrame::Notice(TrackerNotice::MemberGone { .. }))));
    assert_eq!(world.banned(), ["bob", "bobby"]);
    assert_eq!(world.operate(TrackerRequest::Forget { user: user("bob") }), DONE);

    let mut world = SealedWorld::with_store(None, world.server.store.after_crash());
    for (name, is_guest) in [("bob", false), ("robert", false), ("robert", true)] {
        assert_eq!(world.sign_in(name, 2, is_guest), Err(TrackerRefusal::Banned));
    }
    assert!(!world.server.directory.has_account(user("robert")));
    assert_eq!(world.operate(unban("bobby")), DONE);
    assert_eq!(world.operate(unban("bob")), Err(TrackerRefusal::NotBanned));
    world.sign_in("bob", 2, false).unwrap();
}

#[test]
fn a_guests_ban_leaves_the_name_to_others() {
    let mut world = SealedWorld::new(None);
    assert_eq!(world.operate(ban("bob")), Err(TrackerRefusal::NoAccount));
    world.sign_in("bob", 2, true).unwrap();
    assert_eq!([world.operate(ban("bob")), world.operate(ban("bob"))], [DONE; 2]);
    world.sign_in("bob", 3, false).unwrap();
    let states = world.roster().into_iter().map(|user| (user.is_online, user.is_banned));
    assert_eq!(BTreeSet::from_iter(states), [(false, true), (true, false)].into());
    assert_eq!(world.operate(unban("bob")), DONE);
    world.sign_in("robert", 2, true).unwrap();
}

#[test]
fn a_ban_counts_once_it_is_stored_and_then_also_for_a_sign_in_that_waits() {
    let mut world = SealedWorld::new(None);
    let bob = world.sign_in("bob", 2, false).unwrap();
    world.server.store.set_disk(SimulatedDisk::Full);
    assert_eq!(world.operate(ban("bob")), Err(TrackerRefusal::NotSaved));
    assert_eq!(world.ask(bob, TrackerRequest::Heartbeat), DONE);
    world.server.store.set_disk(SimulatedDisk::Working);
    let (operator, (bobby, sign_in)) = (world.connect(tracker_keys()), world.node("bobby", 2, false));
    world.send(operator, ban("bob"));
    assert_eq!(world.ask(bobby, sign_in), Err(TrackerRefusal::Banned));
}

#[test]
fn a_ban_that_is_missing_when_all_entries_are_read_again_has_ended() {
    let mut world = SealedWorld::new(None);
    world.sign_in("bob", 2, true).unwrap();
    assert_eq!(world.operate(ban("bob")), DONE);
    let directory = &mut world.server.directory;
    directory.handle_stored(directory.replacement(Vec::new()));
    world.sign_in("bob", 2, true).unwrap();
}

#[test]
fn a_long_roster_has_each_user_once() {
    let mut world = SealedWorld::new(None);
    let names: Vec<String> = (0..ROSTER_PAGE_MAX + 2).map(|n| format!("user{n:03}")).collect();
    for (n, name) in names.iter().enumerate() {
        world.sign_in(name, n as u8, n % 3 == 0).unwrap();
    }
    assert!(world.roster().iter().map(|user| user.name.as_str()).eq(&names));
}

#[test]
fn refused_sign_ins_are_counted() {
    let refused = |world: &mut SealedWorld| match world.operate(TrackerRequest::Metrics) {
        Ok(TrackerAnswer::Metrics(metrics)) => metrics.refused_sign_ins,
        other => panic!("{other:?}"),
    };
    let mut closed = SealedWorld::new(Some("sesame"));
    assert_eq!(closed.sign_in("ann", 1, false), Err(TrackerRefusal::TokenNeeded));
    assert_eq!(refused(&mut closed), 1);

    let mut open = SealedWorld::new(None);
    open.sign_in("ann", 1, false).unwrap();
    assert_eq!(open.sign_in("ann", 2, false), Err(TrackerRefusal::NameTaken));
    open.operate(TrackerRequest::Ban { user: user("ann") }).unwrap();
    assert_eq!(open.sign_in("ann", 1, false), Err(TrackerRefusal::Banned));
    assert_eq!(refused(&mut open), 2);
}
