//! A test world of computers on the rig, one tracker, and a network with a constant delay.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation};
use decury::base::time::Instant;
use decury::endpoint::Protection;
use decury::identity::{NodeKeys, UserSecret};
use decury::machine::{Machine as _, Transmit, Wakeup};
use decury_model::Origin;
use decury_model::in_group;
use decury_model::{Command, HostName, JournalRecord, Restored, SessionEvent, StoreReply, StoreTask};
use decury_test_support::ScratchDir;
use decury_tracker::protocol::figures::ReportedRun;
use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::protocol::messages::TrackerAnswer;
use decury_tracker::server::{self, Server};
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine as _};

use super::answered;
use super::lines::{self, Line};
use super::program::Program;
use crate::rig::{NodeDisk, Rig};
use crate::session::{FileFolders, SessionConfig, TrackerChoice};

pub(super) struct SessionWorld {
    pub(super) now: Instant,
    pub(super) nodes: Vec<SessionNode>,
    /// The programs of the library, by numbers that no node has.
    pub(super) programs: BTreeMap<usize, Program>,
    pub(super) tracker: Option<Server>,
    /// The node's end of each of the tracker's connections.
    streams: BTreeMap<StreamId, (usize, StreamId)>,
    accepted: u64,
    /// Messages from the tracker to nodes that are asleep.
    unread: Vec<StreamAction>,
    datagrams: VecDeque<(Instant, usize, SocketAddr, Vec<u8>)>,
    /// The number of datagrams that nodes have sent.
    pub(super) sent: usize,
    /// The network's delay for a datagram.
    pub(super) delay: Duration,
    /// The lines that datagrams pass before that.
    pub(super) lines: Vec<Line>,
    pub(super) tracker_choice: TrackerChoice,
    /// The trackers in the configuration of new nodes.
    pub(super) trackers: Vec<HostName>,
    pub(super) peers: Vec<SocketAddr>,
    pub(super) discover: bool,
    pub(super) is_hidden: bool,
    pub(super) lists_nearby: bool,
    pub(super) has_page: bool,
    /// Pairs of nodes between which all datagrams are lost.
    pub(super) blocked: BTreeSet<(usize, usize)>,
    /// The size above which all datagrams are lost.
    pub(super) largest: usize,
    /// Nodes that cannot connect to the tracker.
    pub(super) barred: BTreeSet<usize>,
    /// Whether new nodes encrypt what they send. They then cannot use this tracker.
    pub(super) is_sealed: bool,
    /// The open group that new nodes get as `--join`. They do not return to it by themselves.
    pub(super) join_argument: Option<GroupName>,
    /// Whether new sessions let silent peers rest, as those of `decury` do.
    pub(super) rests: bool,
    pub(super) suspect_after: Duration,
    /// Whether the users of new nodes keep their keys, and so have accounts.
    pub(super) has_accounts: bool,
}

pub(super) struct SessionNode {
    rig: Rig,
    name: String,
    /// The data directory for the files that it sends, unless the test gives it another.
    home: Option<Rc<ScratchDir>>,
    /// The number of records that the session has made.
    records: u64,
    pub(super) disk: TestDisk,
    /// Whether the world does the session's tasks with users' files. Otherwise, the test does.
    pub(super) does_file_tasks: bool,
    /// All events that the node has reported.
    pub(super) events: Vec<SessionEvent>,
    /// Whether the reported events reach the node's user.
    pub(super) is_read: bool,
    /// Whether the output has room for events.
    pub(super) takes_events: bool,
    /// Whether the node neither receives nor acts.
    pub(super) asleep: bool,
    /// Whether it has been changed since the world last took its output. Most nodes have not, at any one step.
    is_touched: bool,
    /// Its next deadline, unless it is touched.
    wakes_at: Option<Instant>,
}

impl Deref for SessionNode {
    type Target = Rig;

    fn deref(&self) -> &Rig {
        &self.rig
    }
}

impl DerefMut for SessionNode {
    fn deref_mut(&mut self) -> &mut Rig {
        self.is_touched = true;
        &mut self.rig
    }
}

/// The state of a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TestDisk {
    Working,
    /// The disk takes no record and does not say why.
    Stalled,
    /// The disk takes this many records, counted from the first, and then stalls.
    StallsAfter(u64),
    /// The disk has no room, and the store has reported it.
    Full,
}

pub(super) fn group(name: &str) -> GroupName {
    name.parse().unwrap()
}

pub(super) fn tracker_address() -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], 7400))
}

/// The time of day at which the clock of a world is zero.
pub(super) const EPOCH: u64 = 1_800_000_000_000_000;

pub(super) fn address(node: usize) -> SocketAddr {
    SocketAddr::from(([10, 0, 1, node as u8], 5000))
}

impl SessionWorld {
    /// Creates a world without a tracker.
    pub(super) fn deserted() -> SessionWorld {
        SessionWorld {
            now: Instant::from_micros(1),
            nodes: Vec::new(),
            programs: BTreeMap::new(),
            tracker: None,
            streams: BTreeMap::new(),
            accepted: 1,
            unread: Vec::new(),
            datagrams: VecDeque::new(),
            trackers: vec![tracker_address().into()],
            sent: 0,
            delay: Duration::from_millis(1),
            lines: Vec::new(),
            tracker_choice: TrackerChoice::Fixed,
            peers: Vec::new(),
            discover: false,
            is_hidden: false,
            lists_nearby: false,
            has_page: false,
            blocked: BTreeSet::new(),
            largest: usize::MAX,
            barred: BTreeSet::new(),
            is_sealed: false,
            join_argument: None,
            rests: !decury_test_support::wants_heartbeats(),
            suspect_after: Duration::from_secs(2),
            has_accounts: false,
        }
    }

    /// Creates a world with a tracker and a ready node for each name.
    pub(super) fn with(names: &[&str]) -> SessionWorld {
        SessionWorld::deserted().settled_by(names)
    }

    /// Does the same with encryption, without which users have no keys.
    pub(super) fn sealed_with(names: &[&str]) -> SessionWorld {
        SessionWorld { is_sealed: true, ..SessionWorld::deserted() }.settled_by(names)
    }

    /// Starts a tracker, and a ready node for each name.
    pub(super) fn settled_by(mut self, names: &[&str]) -> SessionWorld {
        self.start_tracker();
        for name in names {
            let node = self.add(name, true);
            self.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
        }
        self
    }

    pub(super) fn add(&mut self, name: &str, input_can_wait: bool) -> usize {
        self.add_in_lab(name, input_can_wait, &[])
    }

    /// Adds a node with injected faults from the start.
    pub(super) fn add_in_lab(&mut self, name: &str, input_can_wait: bool, faults: &[&str]) -> usize {
        let user = UserSecret::from_bytes(&[(self.nodes.len() as u8).wrapping_add(100); 32]);
        let store = NodeDisk::new(name.parse().unwrap(), &user);
        self.add_with(name, input_can_wait, faults, store)
    }

    /// Adds a node with nothing but the name and the key of another one's user.
    pub(super) fn add_computer(&mut self, first: usize) -> usize {
        let (name, user) = (self.nodes[first].name.clone(), self.nodes[first].restored().user);
        let store = NodeDisk::new(name.parse().unwrap(), &user);
        self.add_with(&name, true, &[], store)
    }

    fn add_with(&mut self, name: &str, input_can_wait: bool, faults: &[&str], mut store: NodeDisk) -> usize {
        let node = self.nodes.len();
        let mut config = self.config(node, name, input_can_wait, faults);
        let mut restored = store.restart();
        restored.groups.retain(|place| Some(place.group) != self.join_argument);
        if self.is_sealed {
            let keys = NodeKeys::new(&restored.user, config.name, [node as u8; 32]);
            config.protection = Protection::Sealed(Box::new(keys));
        }
        self.nodes.push(SessionNode {
            rig: Rig::start_from(config, store, restored, self.now),
            name: name.to_owned(),
            home: None,
            records: 0,
            disk: TestDisk::Working,
            does_file_tasks: true,
            events: Vec::new(),
            is_read: true,
            takes_events: true,
            asleep: false,
            is_touched: true,
            wakes_at: None,
        });
        node
    }

    fn config(&self, node: usize, name: &str, input_can_wait: bool, faults: &[&str]) -> SessionConfig {
        SessionConfig {
            is_guest: !self.has_accounts,
            tracker_choice: self.tracker_choice,
            addresses: [address(node)].into_iter().collect(),
            trackers: self.trackers.clone(),
            port: address(node).port(),
            peers: self.peers.iter().copied().map(HostName::from).collect(),
            discover: self.discover,
            is_hidden: self.is_hidden,
            lists_nearby: self.lists_nearby,
            has_page: self.has_page,
            suspect_after: self.suspect_after,
            rests: self.rests,
            seed: node as u64,
            faults: faults.iter().map(|fault| fault.parse().unwrap()).collect(),
            epoch: EPOCH,
            input_can_wait,
            ..SessionConfig::new(name.parse().unwrap(), Protection::Plain(Incarnation(node as u64 + 1)))
        }
    }

    /// Starts a new node for the same user, with the records of the former one. It has not signed in yet.
    pub(super) fn restart(&mut self, former: usize) -> usize {
        let (name, store) = (self.nodes[former].name.clone(), self.nodes[former].store.clone());
        let node = self.add_with(&name, true, &[], store);
        self.give_home(node, self.nodes[former].home.clone());
        node
    }

    /// Starts a new node for the same user, at the address of the former one.
    pub(super) fn restart_in_place(&mut self, node: usize) -> usize {
        let mut config = self.config(node, &self.nodes[node].name, true, &[]);
        let again = 1_000 * (1 + self.nodes[node].events.len() as u64);
        config.protection = Protection::Plain(Incarnation(node as u64 + 1 + again));
        let it = &mut self.nodes[node];
        it.rig = Rig::start(config, it.store.clone(), self.now);
        it.events.clear();
        (it.records, it.asleep) = (0, false);
        self.give_home(node, self.nodes[node].home.clone());
        node
    }

    fn give_home(&mut self, node: usize, home: Option<Rc<ScratchDir>>) {
        let Some(home) = home else { return };
        let folders = FileFolders {
            uploads: home.join("uploads"),
            cache: home.join("cache"),
            ..FileFolders::default()
        };
        let now = self.now;
        self.nodes[node].session.set_file_folders(now, folders);
        self.nodes[node].home = Some(home);
    }

    /// Gives a node that is about to send a file a data directory, unless it has one.
    pub(super) fn prepare_to_send(&mut self, node: usize) {
        if self.nodes[node].session.files.kept_folder().as_os_str().is_empty() {
            self.give_home(node, Some(Rc::new(ScratchDir::new())));
        }
    }

    pub(super) fn start_tracker(&mut self) {
        let (heartbeat, lease) = (Duration::from_secs(5), Duration::from_secs(15));
        let protection = match self.is_sealed {
            true => StreamProtection::sealed(decury::identity::KeyPair::from_bytes([7; 32]), [8; 32]),
            false => StreamProtection::Plain,
        };
        self.tracker =
            Some(Server::new(server::ServerConfig { heartbeat, lease, ..Default::default() }, protection));
    }

    /// Returns the runs that were reported to the tracker, the oldest first.
    pub(super) fn runs(&self) -> Vec<ReportedRun> {
        match self.tracker.as_ref().map(|tracker| tracker.directory().runs(None)) {
            Some(TrackerAnswer::Runs { runs, .. }) => runs.into_iter().collect(),
            other => panic!("{other:?}"),
        }
    }

    /// Returns the addresses at which the tracker locates a user.
    pub(super) fn tracked(&self, name: &str) -> Vec<SocketAddr> {
        let directory = self.tracker.as_ref().unwrap().directory();
        match directory.find(name.parse().unwrap()) {
            Ok((_, contact)) => contact.addresses.to_vec(),
            other => panic!("{other:?}"),
        }
    }

    /// Whether the tracker knows a group of this name.
    pub(super) fn tracks(&self, name: GroupName) -> bool {
        self.tracker.as_ref().is_some_and(|tracker| tracker.directory().members_of(name).is_ok())
    }

    pub(super) fn stop_tracker(&mut self) {
        self.tracker = None;
        for (node, stream) in std::mem::take(&mut self.streams).into_values() {
            self.nodes[node].session.handle_closed(self.now, stream);
        }
    }

    /// Crashes a node, as far as other nodes can tell.
    pub(super) fn kill(&mut self, node: usize) {
        self.nodes[node].asleep = true;
        let ended: Vec<StreamId> = self.ends_of(node).map(|(accepted, _)| accepted).collect();
        for stream in ended {
            self.streams.remove(&stream);
            if let Some(tracker) = &mut self.tracker {
                tracker.handle_closed(self.now, stream);
            }
        }
    }

    /// Types a line and returns its number. The session must accept input.
    pub(super) fn type_line(&mut self, node: usize, line: &str) -> u64 {
        assert!(self.nodes[node].session.wants_input(), "{line}");
        if line.starts_with("!send ") {
            self.prepare_to_send(node);
        }
        self.nodes[node].rig.type_line(self.now, line.as_bytes()).unwrap()
    }

    pub(super) fn submit(&mut self, node: usize, command: Command) -> u64 {
        if matches!(command, Command::SendFile { .. }) {
            self.prepare_to_send(node);
        }
        self.nodes[node].rig.submit(self.now, command)
    }

    /// Types a line and waits for its first answer.
    pub(super) fn answer(&mut self, node: usize, line: &str) -> SessionEvent {
        let number = self.type_line(node, line);
        self.wait(node, |event| answered(event) == Some(number))
    }

    /// Joins a group and waits until this has succeeded.
    pub(super) fn join(&mut self, node: usize, line: &str) {
        assert!(matches!(self.answer(node, line), SessionEvent::Joined { .. }));
    }

    /// Returns the first matching event, waiting for up to a minute.
    pub(super) fn wait(&mut self, node: usize, is_it: impl Fn(&SessionEvent) -> bool) -> SessionEvent {
        let end = self.now + Duration::from_secs(60);
        self.settle_all();
        loop {
            if let Some(event) = self.nodes[node].events.iter().find(|event| is_it(event)) {
                return event.clone();
            }
            assert!(self.step(end), "not among {:#?}", self.nodes[node].events);
        }
    }

    pub(super) fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        self.settle_all();
        while self.step(end) {}
    }

    /// Advances to the next instant at which something happens. If that is not before `end`, advances to `end` and
    /// returns false.
    fn step(&mut self, end: Instant) -> bool {
        let arrival = self.datagrams.front().map(|datagram| datagram.0);
        let awake = self.nodes.iter().filter(|node| !node.asleep);
        let nodes = awake.filter_map(|node| node.wakes_at);
        let tracker = self.tracker.as_ref().and_then(|tracker| tracker.poll_stream_timeout());
        let programs = self.programs.values().filter_map(|it| Some(it.endpoint.poll_timeout()?.at));
        let next = nodes.chain(programs).chain(arrival).chain(tracker.map(|wakeup| wakeup.at)).min();
        let Some(next) = next.filter(|next| *next <= end) else {
            self.now = end;
            return false;
        };
        self.now = self.now.max(next);
        let now = self.now;
        while let Some((_, to, from, mut bytes)) = self.datagrams.pop_front_if(|datagram| datagram.0 <= now) {
            if let Some(program) = self.programs.get_mut(&to) {
                program.endpoint.handle_datagram(now, from, &mut bytes);
            } else if self.nodes.get(to).is_some_and(|node| !node.asleep) {
                self.nodes[to].session.handle_datagram(now, from, &mut bytes);
            }
        }
        for program in self.programs.values_mut() {
            program.endpoint.handle_timeout(now);
        }
        let is_due = |node: &SessionNode| node.is_touched || node.wakes_at.is_some_and(|at| at <= now);
        for node in self.nodes.iter_mut().filter(|node| !node.asleep && is_due(node)) {
            node.session.handle_timeout(now);
            node.session.handle_stream_timeout(now);
        }
        if let Some(tracker) = &mut self.tracker {
            tracker.handle_stream_timeout(now);
        }
        self.settle();
        true
    }

    /// Looks at every node, since the test may have changed any of them.
    fn settle_all(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.is_touched = true);
        self.settle();
    }

    /// Delivers everything that is sent at this instant.
    fn settle(&mut self) {
        let unread = std::mem::take(&mut self.unread);
        unread.into_iter().for_each(|action| self.carry_from_tracker(action));
        for number in Vec::from_iter(self.programs.keys().copied()) {
            while let Some(transmit) = self.programs.get_mut(&number).and_then(|it| it.turn(self.now)) {
                self.carry(number, &transmit);
            }
        }
        let mut busy = true;
        while busy {
            busy = false;
            for node in 0..self.nodes.len() {
                if self.nodes[node].is_touched && !self.nodes[node].asleep {
                    while self.drain(node) {
                        busy = true;
                    }
                    let it = &mut self.nodes[node];
                    it.wakes_at = it.wakeup().map(|wakeup| wakeup.at);
                    it.is_touched = false;
                }
            }
            while let Some(action) = self.tracker.as_mut().and_then(|tracker| tracker.poll_stream(self.now)) {
                busy = true;
                self.carry_from_tracker(action);
            }
        }
    }

    /// Puts datagrams on the network.
    fn carry(&mut self, from: usize, transmit: &Transmit) {
        let is_there =
            |&to: &usize| address(to) == transmit.to && !self.blocked.contains(&(from.min(to), from.max(to)));
        let Some(to) = (0..self.nodes.len()).chain(self.programs.keys().copied()).find(is_there) else {
            return;
        };
        for bytes in transmit.datagrams().filter(|bytes| bytes.len() <= self.largest) {
            let Some(passed_at) = lines::pass(&mut self.lines, self.now, (from, to), bytes.len()) else {
                continue;
            };
            let at = passed_at + self.delay;
            let place = self.datagrams.partition_point(|datagram| datagram.0 <= at);
            self.datagrams.insert(place, (at, to, address(from), bytes.to_vec()));
        }
    }

    fn drain(&mut self, node: usize) -> bool {
        let now = self.now;
        let mut busy = false;
        while let Some(transmit) = self.nodes[node].session.poll_transmit(now) {
            busy = true;
            self.sent += 1;
            self.carry(node, &transmit);
        }
        // Discards announcements for the local network, since no node receives them.
        while self.nodes[node].session.poll_announcement(now).is_some() {
            busy = true;
        }
        while let Some(action) = self.nodes[node].session.poll_stream(now) {
            busy = true;
            self.carry_from_node(node, action);
        }
        while self.nodes[node].takes_events
            && let Some(event) = self.nodes[node].rig.poll_event(now)
        {
            busy = true;
            self.nodes[node].events.push(event);
        }
        let it = &mut self.nodes[node];
        if it.does_file_tasks {
            busy |= it.rig.work_on_files(now);
        }
        if it.is_read {
            it.rig.show();
        }
        busy | it.write_records(now)
    }

    fn ends_of(&self, node: usize) -> impl Iterator<Item = (StreamId, StreamId)> {
        self.streams.iter().filter(move |(_, end)| end.0 == node).map(|(accepted, end)| (*accepted, end.1))
    }

    fn accepted(&self, node: usize, stream: StreamId) -> Option<StreamId> {
        self.ends_of(node).find(|(_, own)| *own == stream).map(|(accepted, _)| accepted)
    }

    fn carry_from_node(&mut self, node: usize, action: StreamAction) {
        let now = self.now;
        let session = &mut self.nodes[node].session;
        match action {
            StreamAction::Open { stream, to } => match &mut self.tracker {
                Some(tracker) if !self.barred.contains(&node) => {
                    self.accepted += 2;
                    let accepted = StreamId(self.accepted);
                    self.streams.insert(accepted, (node, stream));
                    tracker.handle_opened(now, accepted, address(node));
                    session.handle_opened(now, stream, to);
                }
                _ => session.handle_closed(now, stream),
            },
            StreamAction::Write { stream, bytes } => {
                if let (Some(accepted), Some(tracker)) = (self.accepted(node, stream), &mut self.tracker) {
                    tracker.handle_bytes(now, accepted, &bytes);
                }
            }
            StreamAction::Close { stream } => {
                if let (Some(accepted), Some(tracker)) = (self.accepted(node, stream), &mut self.tracker) {
                    self.streams.remove(&accepted);
                    tracker.handle_closed(now, accepted);
                }
            }
        }
    }

    /// Delivers a message from the tracker. A node that is asleep receives it when it wakes up.
    fn carry_from_tracker(&mut self, action: StreamAction) {
        let (StreamAction::Open { stream, .. }
        | StreamAction::Write { stream, .. }
        | StreamAction::Close { stream }) = &action;
        if self.streams.get(stream).is_some_and(|(node, _)| self.nodes[*node].asleep) {
            return self.unread.push(action);
        }
        match action {
            StreamAction::Write { stream, bytes } => {
                if let Some(&(node, stream)) = self.streams.get(&stream) {
                    self.nodes[node].session.handle_bytes(self.now, stream, &bytes);
                }
            }
            StreamAction::Close { stream } => {
                if let Some((node, stream)) = self.streams.remove(&stream) {
                    self.nodes[node].session.handle_closed(self.now, stream);
                }
            }
            StreamAction::Open { .. } => panic!("a tracker opens no connection"),
        }
    }
}

impl SessionNode {
    /// Passes the node's tasks to its store.
    fn write_records(&mut self, now: Instant) -> bool {
        let mut busy = false;
        while self.disk != TestDisk::Stalled
            && self.disk != TestDisk::StallsAfter(self.records)
            && let Some(task) = self.rig.take_task()
        {
            busy = true;
            let is_record = matches!(task, StoreTask::Append(_));
            self.records += u64::from(is_record);
            if self.disk == TestDisk::Full && is_record {
                self.rig.reply(now, vec![StoreReply::Waiting(self.records)]);
            } else if self.disk == TestDisk::Full {
                let answers = self.rig.store.preview(&self.rig.writing);
                self.rig.writing.pop();
                self.rig.reply(now, answers);
            } else if !is_record {
                self.write(now);
            }
        }
        if matches!(self.disk, TestDisk::Working | TestDisk::StallsAfter(_)) && !self.rig.writing.is_empty() {
            busy = true;
            self.write(now);
        }
        busy
    }

    /// Commits the waiting tasks one by one, and checks that no message is stored twice.
    fn write(&mut self, now: Instant) {
        while let Some(task) = self.rig.writing.first() {
            if let StoreTask::Append(JournalRecord::Accepted(record)) = task
                && !record.origin.is_synced()
                && let (chat, id) = (record.chat, record.messages[0].0.id)
                && self.store.has(chat, id)
            {
                // Only the store knows which private messages sync has brought.
                let is_heard =
                    |(_, last): &(_, decury::MessageId)| last.sender == id.sender && last.count >= id.count;
                let is_synced = matches!(record.origin, Origin::Direct(_) | Origin::Stored)
                    && !self.restored().last_private.iter().any(is_heard);
                assert!(is_synced, "kept twice: {record:?}");
            }
            let replies = self.rig.write(now, 1);
            self.rig.reply(now, replies);
        }
    }

    /// Returns the state that the next session would start with.
    pub(super) fn restored(&self) -> Restored {
        self.store.restored()
    }

    /// Returns the number of stored records.
    pub(super) fn records(&self) -> u64 {
        self.records
    }

    fn wakeup(&self) -> Option<Wakeup> {
        Wakeup::earliest(self.session.poll_timeout(), self.session.poll_stream_timeout())
    }

    /// Returns the texts delivered at this node, in order.
    pub(super) fn texts(&self) -> Vec<String> {
        let texts = self.events.iter().filter_map(|event| match event {
            in_group!({ text, .. }) => Some(text.safe().into_owned()),
            _ => None,
        });
        texts.collect()
    }
}
