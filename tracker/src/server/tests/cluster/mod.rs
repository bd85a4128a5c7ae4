//! Several trackers on one simulated store, which delays, loses answers and leases, and cannot always be reached.
//!
//! Random clients sign in, move to other trackers, join and leave groups, post and take letters, and delete their
//! accounts. Trackers crash and start. Afterwards all trackers must agree on who is where. `letters` checks the mailboxes,
//! and `places` that no group gets more than ten members.

mod letters;
mod places;

use std::cell::RefCell;
use std::rc::Rc;

use decury::base::member::NamedNode;

use super::accounts::keeping;
use super::*;
use crate::store::memory::MemoryStore;
use crate::store::{ChangeResult, KeyValue, LIVE, SEALED, StoreChange, StoreEvent, TrackerNumber};
use letters::LetterFate;

const TRACKERS: usize = 3;
const USERS: u64 = 4;

/// The store that all trackers share, and what each of them has not read yet.
#[derive(Debug)]
struct Cluster {
    entries: MemoryStore,
    /// The entries that end with a tracker.
    live: BTreeMap<String, TrackerNumber>,
    events: BTreeMap<TrackerNumber, VecDeque<StoreEvent>>,
    /// News on its way to each tracker. The results of later changes overtake it, as they do with etcd's watches.
    news: BTreeMap<TrackerNumber, VecDeque<Vec<KeyValue>>>,
    /// The sealed bytes of every part that was ever written.
    sealed: Vec<Vec<u8>>,
    is_reached: bool,
    rng: Rng,
}

/// One tracker's access to the store.
#[derive(Clone, Debug)]
struct SharedStore {
    me: TrackerNumber,
    cluster: Rc<RefCell<Cluster>>,
    /// Changes that are on their way.
    sent: VecDeque<StoreChange>,
}

impl Cluster {
    fn write(&mut self, by: TrackerNumber, change: StoreChange) -> ChangeResult {
        let writes = change.writes.clone();
        self.entries.submit(vec![change]);
        let Some(StoreEvent::Result(result)) = self.entries.poll() else { unreachable!() };
        if matches!(result, ChangeResult::Done(_)) {
            for (key, value) in &writes {
                match value {
                    Some(_) if key.starts_with(LIVE) => _ = self.live.insert(key.clone(), by),
                    Some(value) if key.starts_with(SEALED) => self.sealed.push(value.clone()),
                    _ => _ = self.live.remove(key),
                }
            }
            self.news.values_mut().for_each(|news| news.push_back(writes.clone()));
        }
        result
    }

    /// Lets some of the news arrive at a tracker. Returns whether there was any.
    fn pass_news(&mut self, to: TrackerNumber) -> bool {
        let news = self.news.entry(to).or_default();
        let (has_news, count) = (!news.is_empty(), self.rng.below(news.len() as u64 + 1) as usize);
        self.events.entry(to).or_default().extend(news.drain(..count).map(StoreEvent::News));
        has_news
    }

    /// Removes the entries that end with a tracker.
    fn end_lease(&mut self, tracker: TrackerNumber) {
        let ended: Vec<String> =
            self.live.iter().filter(|(_, by)| **by == tracker).map(|(key, _)| key.clone()).collect();
        let writes: Vec<KeyValue> = ended.into_iter().map(|key| (key, None)).collect();
        self.write(tracker, StoreChange { writes, ..StoreChange::default() });
    }

    /// Returns the values that a change expects, as after a lost answer.
    fn look_up(&mut self, change: &StoreChange) -> ChangeResult {
        let reads = change.expected.iter().map(|(key, _)| key.clone()).collect();
        self.entries.submit(vec![StoreChange { reads, ..StoreChange::default() }]);
        match self.entries.poll() {
            Some(StoreEvent::Result(ChangeResult::Done(values))) => ChangeResult::Conflict(values),
            _ => unreachable!(),
        }
    }
}

impl SharedStore {
    /// Lets the store handle the next change of this tracker. Returns whether there was one, or news.
    fn handle(&mut self) -> bool {
        let mut cluster = self.cluster.borrow_mut();
        let has_news = cluster.pass_news(self.me);
        let Some(change) = self.sent.pop_front() else { return has_news };
        let is_lost = cluster.rng.chance(1, 10);
        let result = match cluster.is_reached {
            false => ChangeResult::Failed,
            // The change happens or not, and the tracker does not learn which.
            true if is_lost => {
                if cluster.rng.chance(1, 2) {
                    cluster.write(self.me, change.clone());
                }
                cluster.look_up(&change)
            }
            true => cluster.write(self.me, change),
        };
        cluster.events.entry(self.me).or_default().push_back(StoreEvent::Result(result));
        true
    }
}

impl DirectoryStore for SharedStore {
    fn submit(&mut self, changes: Vec<StoreChange>) {
        self.sent.extend(changes);
    }

    fn poll(&mut self) -> Option<StoreEvent> {
        self.cluster.borrow_mut().events.get_mut(&self.me)?.pop_front()
    }

    fn shared_as(&self) -> Option<TrackerNumber> {
        Some(self.me)
    }
}

/// A user's program: it is signed in at one tracker, or will sign in again.
#[derive(Clone, Debug, Default)]
struct User {
    /// The tracker's place and the connection there.
    at: Option<(usize, u64)>,
    groups: BTreeSet<GroupName>,
    /// A request about letters that the program repeats until it has an answer.
    unanswered: Option<letters::MailRequest>,
}

struct ClusterWorld {
    cluster: Rc<RefCell<Cluster>>,
    trackers: Vec<Server<SharedStore>>,
    users: BTreeMap<u64, User>,
    now: Instant,
    connections: u64,
    started: u64,
    /// All letters. The count in a letter's id is its place here.
    letters: Vec<LetterFate>,
    rng: Rng,
}

fn name(user: u64) -> String {
    format!("user{user}")
}

impl ClusterWorld {
    fn new(seed: u64) -> ClusterWorld {
        let cluster = Cluster {
            entries: MemoryStore::default(),
            live: BTreeMap::new(),
            events: BTreeMap::new(),
            news: BTreeMap::new(),
            sealed: Vec::new(),
            is_reached: true,
            rng: Rng::from_seed(seed),
        };
        let mut world = ClusterWorld {
            cluster: Rc::new(RefCell::new(cluster)),
            trackers: Vec::new(),
            users: (1..=USERS).map(|user| (user, User::default())).collect(),
            now: Instant::from_micros(1),
            connections: 1,
            started: 0,
            letters: Vec::new(),
            rng: Rng::from_seed(!seed),
        };
        for _ in 0..TRACKERS {
            let tracker = world.tracker();
            world.trackers.push(tracker);
        }
        world
    }

    /// Starts a tracker.
    fn tracker(&mut self) -> Server<SharedStore> {
        self.started += 1;
        let me = TrackerNumber(self.started);
        let mut cluster = self.cluster.borrow_mut();
        cluster.news.insert(me, VecDeque::new());
        let entries = cluster.entries.entries();
        let store = SharedStore { me, cluster: Rc::clone(&self.cluster), sent: VecDeque::new() };
        Server::with_store(config(), StreamProtection::Plain, store, entries)
    }

    /// Replaces a tracker, whose clients lose their connections.
    fn crash(&mut self, at: usize) {
        let me = self.trackers[at].store().me;
        self.cluster.borrow_mut().end_lease(me);
        self.restart(at);
    }

    /// Replaces a tracker whose lease goes on.
    fn restart(&mut self, at: usize) {
        self.cluster.borrow_mut().news.remove(&self.trackers[at].store().me);
        self.trackers[at] = self.tracker();
        self.users
            .values_mut()
            .filter(|user| user.at.is_some_and(|(its, _)| its == at))
            .for_each(|user| user.at = None);
    }

    /// Lets the store handle some changes, and the trackers what it reports.
    fn work(&mut self, all: bool) {
        for _ in 0..if all { 10_000 } else { 1 + self.rng.below(4) } {
            let mut is_idle = true;
            for tracker in &mut self.trackers {
                while tracker.poll_stream(self.now).is_some() {}
                is_idle &= !tracker.store_mut().handle();
                while tracker.poll_stream(self.now).is_some() {}
                is_idle &= tracker.store().sent.is_empty();
            }
            if is_idle && all {
                return;
            }
        }
        assert!(!all, "the trackers never come to rest");
    }

    /// Sends a request and returns the answer, if it comes while the store handles its change.
    fn ask(
        &mut self,
        at: usize,
        stream: u64,
        body: TrackerRequest,
    ) -> Option<Result<TrackerAnswer, TrackerRefusal>> {
        let (tracker, mut reader) = (&mut self.trackers[at], FrameReader::default());
        while tracker.poll_stream(self.now).is_some() {}
        tracker.handle_bytes(self.now, StreamId(stream), &asked(7, body));
        let mut version = &[stream::VERSION][..];
        assert_eq!(reader.next_frame(&mut version), Ok(None));
        for _ in 0..20 {
            while let Some(action) = tracker.poll_stream(self.now) {
                let StreamAction::Write { stream: to, bytes } = action else { continue };
                let mut bytes = if to == StreamId(stream) { &bytes[..] } else { &[] };
                while let Some(frame) = reader.next_frame(&mut bytes).unwrap() {
                    if let Ok(TrackerFrame::Answer { request: 7, result }) = stream::decode(&frame) {
                        return Some(result);
                    }
                }
            }
            tracker.store_mut().handle();
        }
        None
    }

    /// Opens a connection to a tracker, and returns its number.
    fn connect(&mut self, at: usize) -> u64 {
        self.connections += 2;
        let stream = self.connections;
        let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));
        self.trackers[at].handle_opened(self.now, StreamId(stream), peer);
        self.trackers[at].handle_bytes(self.now, StreamId(stream), &[stream::VERSION]);
        stream
    }

    fn sign_in(&mut self, user: u64, at: usize) {
        let stream = self.connect(at);
        let welcome = self.ask(at, stream, keeping(&name(user), user));
        if !matches!(welcome, Some(Ok(TrackerAnswer::Welcome(_)))) {
            return;
        }
        self.users.entry(user).or_default().at = Some((at, stream));
        for group in self.users[&user].groups.clone() {
            self.report(user, group);
        }
    }

    fn report(&mut self, user: u64, group: GroupName) {
        let Some((at, stream)) = self.users[&user].at else { return };
        let member = NamedNode { incarnation: Incarnation(user), name: name(user).parse().unwrap() };
        let id = GroupId::of(group, Order::Causal);
        let report = GroupReport { group, id, order: Order::Causal, members: [member].into_iter().collect() };
        self.ask(at, stream, TrackerRequest::Report(report));
    }

    fn act(&mut self) {
        self.now += Duration::from_millis(self.rng.below(50));
        let (user, at) = (1 + self.rng.below(USERS), self.rng.below(TRACKERS as u64) as usize);
        let other = 1 + self.rng.below(USERS);
        let name_of_group = group(["lobby", "attic"][self.rng.below(2) as usize]);
        match (self.rng.below(16), self.users[&user].at) {
            (0, _) => self.crash(at),
            (1, _) => {
                let is_reached = self.rng.chance(1, 2);
                self.cluster.borrow_mut().is_reached = is_reached;
            }
            (2, _) => {
                let me = self.trackers[at].store().me;
                self.cluster.borrow_mut().end_lease(me);
            }
            // The node has lost its connection, which the tracker may learn late.
            (3, Some((former, stream))) => {
                if self.rng.chance(1, 2) {
                    self.trackers[former].handle_closed(self.now, StreamId(stream));
                }
                self.sign_in(user, at);
            }
            (4..=7, Some(_)) => {
                self.users.get_mut(&user).unwrap().groups.insert(name_of_group);
                self.report(user, name_of_group);
            }
            (8, Some((at, stream))) => {
                self.users.get_mut(&user).unwrap().groups.remove(&name_of_group);
                self.ask(at, stream, TrackerRequest::Leave { group: name_of_group });
            }
            (_, Some(_)) if self.users[&user].unanswered.is_some() => self.send_mail_request(user),
            (9..=12, Some(_)) => self.post(user, other),
            (13..=14, Some(_)) => self.take_mail(user),
            (_, Some(_)) if other == user => self.delete_account(user),
            (_, None) => self.sign_in(user, at),
            _ => {}
        }
        self.work(false);
    }

    /// Sends a request on a user's connection, if there is one.
    fn ask_as(&mut self, user: u64, body: TrackerRequest) -> Option<Result<TrackerAnswer, TrackerRefusal>> {
        let (at, stream) = self.users[&user].at?;
        self.ask(at, stream, body)
    }

    /// Checks that each tracker knows the users who are signed in at any of them.
    fn check_connected(&self) {
        for (user, User { at, .. }) in &self.users {
            let name = name(*user).parse().unwrap();
            let finds =
                |tracker: &Server<SharedStore>| tracker.directory().find(name).map(|(session, _)| session);
            let is_there = at.is_some_and(|(at, stream)| finds(&self.trackers[at]) == Ok(SessionId(stream)));
            assert!(
                !is_there || self.trackers.iter().all(|tracker| finds(tracker).is_ok()),
                "{name} is unknown"
            );
        }
    }

    /// Ends all faults, signs every user in, and checks what the trackers know.
    fn check(&mut self) {
        self.cluster.borrow_mut().is_reached = true;
        self.work(true);
        self.check_connected();
        for user in 1..=USERS {
            // A connection that its tracker has closed is none.
            let at = self.users[&user].at.map_or(0, |(at, _)| at);
            self.sign_in(user, at);
            assert!(self.users[&user].at.is_some(), "{user} cannot sign in");
        }
        self.work(true);
        for at in 0..TRACKERS {
            let Ok(TrackerAnswer::Users { users, .. }) =
                Ok::<_, ()>(self.trackers[at].directory().users(None))
            else {
                unreachable!()
            };
            assert!(
                users.len() == USERS as usize && users.iter().all(|user| user.seen_us.is_none()),
                "{users:?}"
            );
            for known in [group("lobby"), group("attic")] {
                let has = |(_, user): &(&u64, &User)| user.groups.contains(&known);
                let expected: Vec<String> =
                    self.users.iter().filter(has).map(|(user, _)| name(*user)).collect();
                let members = match self.trackers[at].directory().members_of(known) {
                    Ok(TrackerAnswer::Members { members, .. }) => {
                        members.iter().map(ToString::to_string).collect()
                    }
                    _ => Vec::new(),
                };
                assert_eq!(members, expected, "#{known} at tracker {at}");
            }
        }
        for (user, at) in (1..=USERS).zip((0..TRACKERS).cycle()) {
            self.sign_in(user, at);
            self.work(true);
            assert!(self.read_mail(user).is_some(), "{user} cannot read the mailbox");
        }
        self.check_letters();
    }
}

/// Runs a test with each seed, and names the one that fails.
fn with_seeds(runs: u64, test: fn(u64)) {
    for seed in 0..runs {
        if let Err(panic) = std::panic::catch_unwind(|| test(seed)) {
            eprintln!("seed {seed} fails");
            std::panic::resume_unwind(panic);
        }
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn trackers_on_one_store_agree_and_lose_no_letter() {
    with_seeds(300, |seed| {
        let mut world = ClusterWorld::new(seed);
        (0..150).for_each(|_| world.act());
        world.check();
    });
}

#[test]
fn a_new_account_is_found_at_a_tracker_that_has_no_news_of_it_yet() {
    let mut world = ClusterWorld::new(0);
    world.sign_in(1, 0);
    world.work(true);
    world.sign_in(2, 1);
    world.cluster.borrow_mut().news.insert(world.trackers[0].store().me, VecDeque::new());
    let mut find = |user| world.ask_as(1, TrackerRequest::Find { user: name(user).parse().unwrap() });
    assert!(matches!(find(2), Some(Ok(TrackerAnswer::Away { .. }))));
    assert_eq!(find(3), Some(Err(TrackerRefusal::NoSuchUser)));
}

#[test]
fn a_guest_loses_a_name_when_its_tracker_learns_of_the_account() {
    for is_owner_away in [false, true] {
        let mut world = ClusterWorld::new(0);
        let guests_tracker = world.trackers[0].store().me;
        world.sign_in(1, 1);
        if is_owner_away {
            world.ask_as(1, TrackerRequest::SignOut);
            while world.trackers[1].store_mut().handle() {}
        }
        let mut cluster = world.cluster.borrow_mut();
        cluster.news.insert(guests_tracker, VecDeque::new());
        let missed = cluster.entries.entries();
        drop(cluster);
        world.now += Duration::from_secs(1);
        let guest = world.connect(0);
        assert!(world.ask(0, guest, sign_in_of(&name(1), 9)).unwrap().is_ok());
        let all = StoreEvent::All(missed);
        world.cluster.borrow_mut().events.entry(guests_tracker).or_default().push_back(all);
        world.work(true);
        for tracker in &world.trackers {
            let found = tracker.directory().find(name(1).parse().unwrap()).map(|(_, node)| node.incarnation);
            assert_eq!(found, if is_owner_away { Err(TrackerRefusal::Away) } else { Ok(Incarnation(1)) });
        }
    }
}

#[test]
fn a_tracker_knows_whether_a_node_at_another_one_answers() {
    for answers in [true, false] {
        let mut world = ClusterWorld::new(0);
        (1..=2).for_each(|user| world.sign_in(user, user as usize));
        let silent_ms = |world: &mut ClusterWorld| {
            world.work(true);
            world.now += Duration::from_secs(2);
            let found = world.ask_as(1, TrackerRequest::Find { user: name(2).parse().unwrap() });
            let Some(Ok(TrackerAnswer::Found(found))) = found else { panic!("{found:?}") };
            world.work(true);
            found.silent_ms
        };
        silent_ms(&mut world);
        if answers {
            world.ask_as(2, TrackerRequest::Heartbeat);
        }
        assert_eq!(silent_ms(&mut world), if answers { 2_000 } else { 4_000 });
    }
}

#[test]
fn a_search_at_another_tracker_leaves_nothing_in_the_store() {
    let mut world = ClusterWorld::new(0);
    (1..=2).for_each(|user| world.sign_in(user, user as usize));
    world.work(true);
    let before = world.cluster.borrow().live.len();
    world.ask_as(1, TrackerRequest::Find { user: name(2).parse().unwrap() });
    world.work(true);
    assert_eq!(world.cluster.borrow().live.len(), before);
}

#[test]
fn a_tracker_that_is_cut_off_does_not_deny_an_account() {
    let mut world = ClusterWorld::new(0);
    world.cluster.borrow_mut().is_reached = false;
    world.sign_in(1, 0);
    let cut_off = world.trackers[0].store().me;
    world.cluster.borrow_mut().events.entry(cut_off).or_default().push_back(StoreEvent::Reached(false));
    assert_eq!(world.ask_as(1, TrackerRequest::DeleteAccount), Some(Err(TrackerRefusal::NotSaved)));
}
