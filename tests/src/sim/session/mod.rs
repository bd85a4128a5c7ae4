//! A host that runs a whole session on the rig, with a slow disk and a patient user.
//!
//! The user repeats commands that failed, and restarts the program if the tracker refused it.

mod events;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, MemberId, UserName, ViewId};
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::Endpoint;
use decury::machine::{Machine, Wakeup};
use decury::order::Order;
use decury_engine::rig::{NodeDisk, Rig};
use decury_engine::session::{Ending, SessionConfig};
use decury_model as model;
use decury_model::records::journal_record::{SENDERS_MAX, StoredGroup};
use decury_model::{Chat, HostName, JournalRecord, Origin, StoreTask};
use decury_tracker::stream_machine::StreamMachine;

use crate::sim::checks::Violation;
use crate::sim::host_event::HostEvent;
use crate::sim::host_id::HostId;
use crate::sim::limits::COMMIT_WITHIN;
use crate::sim::plan::Meeting;
use crate::sim::program::{Boot, Disk, Gauge, HostContext, HostProgram, Starter, UserCommand};

/// How long a user waits before trying again.
const TRY_AGAIN: Duration = Duration::from_secs(1);
/// Longest time that a session may take to end, whichever nodes are dead.
const END_WITHIN: Duration = Duration::from_secs(5);
/// Largest number of lines that wait for the session to take them.
const TYPED_MAX: usize = 1_000;

/// Returns a starter for sessions with these trackers, the peers of `meeting` and this suspicion time.
pub fn starter(trackers: Vec<SocketAddr>, meeting: Meeting, suspect_after: Duration) -> Starter {
    let keeps_tracker = meeting == Meeting::Tracker;
    Rc::new(move |boot| {
        let peers = meeting.peer(boot.host).map(HostId::address).into_iter().collect();
        Box::new(SessionHost::new(
            boot,
            StartKnowledge { trackers: trackers.clone(), keeps_tracker, peers, suspect_after },
        ))
    })
}

/// The settings with which a session starts.
#[derive(Clone, Debug)]
struct StartKnowledge {
    trackers: Vec<SocketAddr>,
    /// Whether the tracker comes back after every crash.
    keeps_tracker: bool,
    peers: Vec<SocketAddr>,
    suspect_after: Duration,
}

#[derive(Clone)]
struct SessionHost {
    boot: Boot,
    known: StartKnowledge,
    rng: Rng,
    rig: Rig,
    /// The number of tasks in the next commit, and its time.
    batch: usize,
    commit_at: Option<Instant>,
    /// The disk commits nothing before this time.
    disk_stalls_until: Option<Instant>,
    /// The private messages that the session has reported, and the output has not shown.
    unshown: Vec<HostEvent>,
    /// When the output shows everything reported so far.
    show_at: Option<Instant>,
    /// When to start the session again after it was refused.
    start_at: Option<Instant>,
    quitting: bool,
    /// When the session was asked to end, and the last time that the clock showed.
    end_requested_at: Option<Instant>,
    now: Instant,
    intents: BTreeMap<GroupName, GroupIntent>,
    /// Lines that the session has not taken yet.
    typed: VecDeque<TypedLine>,
    /// Lines that the session has taken and not answered, by number.
    unanswered: BTreeMap<u64, TypedLine>,
}

/// The user's intent for a group, and the group's known state.
#[derive(Clone, Debug)]
struct GroupIntent {
    order: Order,
    wanted: bool,
    /// The user's member id there, and the current view.
    member: Option<(MemberId, ViewId)>,
    /// When to type the join command again.
    again_at: Option<Instant>,
    /// Whether the session reported that it left without waiting for the others.
    in_haste: bool,
}

#[derive(Clone, Debug)]
enum TypedLine {
    Join(GroupName, Order),
    Leave(GroupName),
    Switch(GroupName),
    Say(Bytes),
    Write(UserName, Bytes),
    /// The user wants this group's messages while away.
    Keep(GroupName),
    List,
    Quit,
}

impl SessionHost {
    fn new(boot: Boot, known: StartKnowledge) -> SessionHost {
        let rng = Rng::from_seed(boot.seed);
        let rig = start(&boot, boot.node_disk(), &known);
        SessionHost {
            intents: intents(&rig.store),
            rig,
            batch: 0,
            commit_at: None,
            disk_stalls_until: None,
            unshown: Vec::new(),
            show_at: None,
            known,
            rng,
            start_at: None,
            quitting: false,
            end_requested_at: None,
            now: boot.now,
            boot,
            typed: VecDeque::new(),
            unanswered: BTreeMap::new(),
        }
    }

    /// Writes the session's records to the disk, which commits them after some time.
    ///
    /// Records that come meanwhile are in the next batch. Returns whether anything was committed.
    fn write_records(&mut self, context: &mut HostContext<'_>) -> bool {
        while let Some(task) = self.rig.take_task() {
            if let StoreTask::Append(JournalRecord::Accepted(accepted)) = task
                && let (Chat::User(to), Origin::Written, [(message, _)]) =
                    (accepted.chat, accepted.origin, &accepted.messages[..])
            {
                context.record(HostEvent::PrivateSent {
                    to,
                    id: message.id,
                    payload: message.payload.clone(),
                });
            }
        }
        // A program that ends does not wait for its disk forever.
        let is_stalled = self.disk_stalls_until.is_some_and(|until| context.now < until) && !self.quitting;
        if self.rig.writing.is_empty() || is_stalled {
            return false;
        }
        let commit_at = self.commit_at.unwrap_or_else(|| {
            self.batch = self.rig.writing.len();
            let within = if self.rng.chance(1, 2) { Duration::ZERO } else { COMMIT_WITHIN };
            context.now + self.rng.between(Duration::ZERO, within)
        });
        self.commit_at = Some(commit_at).filter(|at| *at > context.now);
        if self.commit_at.is_some() {
            return false;
        }
        let mut in_batch = BTreeSet::new();
        for task in &self.rig.writing[..self.batch] {
            let StoreTask::Append(record) = task else { continue };
            if let JournalRecord::Settled { id } = *record {
                context.record(HostEvent::Settled { id });
            }
            let JournalRecord::Accepted(accepted) = record else { continue };
            let (chat, id) = (accepted.chat, accepted.messages[0].0.id);
            if matches!(accepted.origin, Origin::Direct(_) | Origin::Stored) {
                context.record(HostEvent::Stored { id });
            }
            // A forger can give two messages one number.
            let is_excused = context.history.is_excused();
            if (!in_batch.insert((chat, id)) || self.rig.store.has(chat, id)) && !is_excused {
                let what = format!("{} keeps it a second time: {record:?}", context.host);
                context.history.violate(Violation { at: context.world_now, promise: "kept once", what });
            }
        }
        context.history.mix_records(&self.rig.writing[..self.batch]);
        let replies = self.rig.write(context.now, self.batch);
        self.rig.reply(context.now, replies);
        true
    }

    fn type_line(&mut self, line: TypedLine) {
        if self.typed.len() < TYPED_MAX {
            self.typed.push_back(line);
        }
    }

    /// Passes typed lines to the session as long as it takes them.
    fn submit(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut has_submitted = false;
        while self.rig.session.wants_input()
            && let Some(line) = self.typed.pop_front()
        {
            has_submitted = true;
            let command = match line.clone() {
                TypedLine::Join(group, order) => model::Command::Join { group, order: Some(order) },
                TypedLine::Leave(group) => model::Command::Leave { group: Some(group) },
                TypedLine::Switch(group) => model::Command::Switch { group },
                TypedLine::Say(text) => model::Command::Send { group: None, text },
                TypedLine::Write(to, text) => model::Command::Private { to, text },
                TypedLine::Keep(group) => model::Command::Keep { group, is_on: true },
                TypedLine::List => model::Command::Groups,
                TypedLine::Quit => model::Command::Quit,
            };
            if let TypedLine::Leave(group) = line {
                self.record_leaving(group, context);
            }
            let number = self.rig.submit(context.now, command);
            match line {
                TypedLine::Quit => self.end(context),
                line => _ = self.unanswered.insert(number, line),
            }
            self.poll_events(context);
        }
        has_submitted
    }

    fn end(&mut self, context: &mut HostContext<'_>) {
        self.end_requested_at = Some(context.now);
        context.record(HostEvent::Ending);
    }

    fn record_leaving(&mut self, group: GroupName, context: &mut HostContext<'_>) {
        if let Some((member, _)) = self.intents.get(&group).and_then(|intent| intent.member) {
            context.record(HostEvent::Leaving { group, member });
        }
    }

    /// Reads all reports of the session. Returns whether there were any.
    fn poll_events(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut some = false;
        while let Some(event) = self.rig.poll_event(context.now) {
            some = true;
            self.on_event(event, context);
        }
        if some && self.show_at.is_none() {
            let within = if self.rng.chance(1, 8) { 50 * COMMIT_WITHIN } else { Duration::ZERO };
            self.show_at = Some(context.now + self.rng.between(Duration::ZERO, within));
        }
        some
    }

    /// Shows what the session has reported. Before that, a kill loses it.
    fn show(&mut self, context: &mut HostContext<'_>) {
        if self.show_at.is_some_and(|at| at <= context.now || self.quitting) {
            self.show_at = None;
            self.unshown.drain(..).for_each(|what| context.record(what));
            self.rig.show();
        }
    }

    /// Types failed commands again, and restarts the session if it was refused.
    fn try_again(&mut self, context: &mut HostContext<'_>) {
        if let Some(Ending::Refused(_)) = self.rig.session.ended()
            && !self.quitting
        {
            let start_at = *self.start_at.get_or_insert(context.now + TRY_AGAIN);
            if start_at <= context.now {
                self.restart(context);
            }
        }
        for (group, intent) in &mut self.intents {
            if intent.again_at.take_if(|at| *at <= context.now).is_some() && intent.wanted {
                self.typed.push_back(TypedLine::Join(*group, intent.order));
            }
        }
    }

    fn restart(&mut self, context: &mut HostContext<'_>) {
        self.start_at = None;
        context.record(HostEvent::Killed);
        self.boot.renew(context.now, [self.rng.bits(), self.rng.bits()]);
        self.rig = start(&self.boot, self.rig.store.clone(), &self.known);
        self.commit_at = None;
        self.show_at = None;
        self.unshown.clear();
        let (incarnation, name) = (self.boot.incarnation(), self.boot.name);
        context.record(HostEvent::Started { incarnation, name });
        context.record(HostEvent::Restored { former: self.rig.store.restored().former });
        self.unanswered.clear();
        self.typed.clear();
        for (group, intent) in intents(&self.rig.store) {
            self.intents.entry(group).or_insert(intent);
        }
        for intent in self.intents.values_mut() {
            (intent.member, intent.again_at) = (None, Some(context.now));
        }
    }
}

/// Returns the intents of a user whose program returns to its groups.
fn intents(disk: &NodeDisk) -> BTreeMap<GroupName, GroupIntent> {
    let intent = |place: StoredGroup| {
        let StoredGroup { group, order, .. } = place;
        (group, GroupIntent { order, wanted: true, member: None, again_at: None, in_haste: false })
    };
    disk.restored().groups.into_iter().map(intent).collect()
}

/// The time of day at which the clock of a host is zero, in microseconds since 1970.
const EPOCH: u64 = 1_800_000_000_000_000;

/// Returns the settings of a session that knows these trackers and peers.
pub(super) fn config(
    boot: &Boot,
    trackers: &[SocketAddr],
    peers: &[SocketAddr],
    suspect_after: Duration,
) -> SessionConfig {
    SessionConfig {
        addresses: std::iter::once(boot.host.address()).collect(),
        trackers: trackers.iter().copied().map(HostName::from).collect(),
        port: boot.host.address().port(),
        peers: peers.iter().copied().map(HostName::from).collect(),
        suspect_after,
        rests: boot.rests,
        multicast: boot.multicast,
        seed: boot.seed,
        epoch: EPOCH,
        ..SessionConfig::new(boot.name, boot.protection.clone())
    }
}

fn start(boot: &Boot, disk: NodeDisk, known: &StartKnowledge) -> Rig {
    // Sync would hide a fault in catching up.
    let config =
        SessionConfig { syncs: false, ..config(boot, &known.trackers, &known.peers, known.suspect_after) };
    let mut rig = Rig::start(config, disk, boot.now);
    rig.session.set_bounds(boot.bounds, SENDERS_MAX);
    rig
}

impl HostProgram for SessionHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.rig.session)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.rig.session.endpoint())
    }

    fn streams(&mut self) -> Option<&mut dyn StreamMachine> {
        Some(&mut self.rig.session)
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match command {
            _ if self.quitting => {}
            UserCommand::Join { group, order } => {
                let new = GroupIntent { order, wanted: false, member: None, again_at: None, in_haste: false };
                let intent = self.intents.entry(group).or_insert(new);
                if !std::mem::replace(&mut intent.wanted, true) {
                    self.type_line(TypedLine::Join(group, order));
                }
            }
            UserCommand::Leave { group } => {
                let Some(intent) = self.intents.get_mut(&group) else { return };
                if std::mem::replace(&mut intent.wanted, false) {
                    self.type_line(TypedLine::Leave(group));
                }
            }
            UserCommand::Send { group, payloads } => {
                if self.intents.get(&group).is_some_and(|intent| intent.wanted && intent.member.is_some()) {
                    self.type_line(TypedLine::Switch(group));
                    payloads.into_iter().for_each(|payload| self.type_line(TypedLine::Say(payload)));
                }
            }
            UserCommand::OpenFile { .. } | UserCommand::FillDisk { .. } => {}
            UserCommand::Say { to, payload } => self.type_line(TypedLine::Write(to, payload)),
            UserCommand::List => self.type_line(TypedLine::List),
            UserCommand::Quit => {
                self.quitting = true;
                self.intents.values_mut().for_each(|intent| intent.wanted = false);
                if self.rng.chance(1, 2) {
                    self.type_line(TypedLine::Quit);
                } else {
                    // This is what Ctrl-C does.
                    self.end(context);
                    self.rig.session.quit(context.now);
                }
            }
        }
        self.submit(context);
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        self.now = context.now;
        let some = self.poll_events(context);
        self.try_again(context);
        let submitted = self.submit(context);
        let committed = self.write_records(context);
        let more = self.poll_events(context);
        self.show(context);
        self.write_records(context) || committed || submitted || some || more
    }

    fn has_ended(&self) -> bool {
        let done = !self.rig.session.has_events() && self.show_at.is_none() && self.rig.writing.is_empty();
        self.quitting && self.rig.session.ended().is_some() && done
    }

    fn stall_disk(&mut self, until: Instant) {
        self.disk_stalls_until = Some(until);
    }

    fn disk(&self) -> Option<Disk> {
        Some(Disk::Node(self.rig.store.clone()))
    }

    fn wakeup(&self) -> Option<Wakeup> {
        let again = self.intents.values().filter_map(|intent| intent.again_at).min();
        let again = again.map(|at| Wakeup { at, reason: "the person types again" });
        let start = self.start_at.map(|at| Wakeup { at, reason: "the person starts again" });
        let commit = self.commit_at.max(self.disk_stalls_until.filter(|_| !self.quitting));
        let commit = commit.filter(|_| !self.rig.writing.is_empty());
        let commit = commit.map(|at| Wakeup { at, reason: "the disk commits" });
        let show = self.show_at.map(|at| Wakeup { at, reason: "the output shows events" });
        [again, start, commit, show].into_iter().fold(None, Wakeup::earliest)
    }

    fn wants(&self, group: GroupName) -> bool {
        self.intents.get(&group).is_some_and(|intent| intent.wanted)
    }

    fn is_flushed(&self) -> bool {
        self.typed.is_empty() && self.unanswered.is_empty()
    }

    fn status(&self) -> String {
        let intents: Vec<String> =
            self.intents.iter().map(|(group, intent)| format!("\n    {group}: {intent:?}")).collect();
        format!(
            "wants input: {}, ended: {:?}, typed {:?}, unanswered {:?}, {:?}{}",
            self.rig.session.wants_input(),
            self.rig.session.ended(),
            self.typed.iter().take(5).collect::<Vec<_>>(),
            self.unanswered.iter().take(5).collect::<Vec<_>>(),
            self.rig.session.endpoint().stats(),
            intents.concat(),
        )
    }

    fn gauges(&self, _hosts: usize) -> Vec<Gauge> {
        let ending = self.end_requested_at.map_or(Duration::ZERO, |at| self.now.since(at));
        let millis = |time: Duration| usize::try_from(time.as_millis()).unwrap_or(usize::MAX);
        vec![Gauge {
            name: "milliseconds since the request to end",
            value: millis(ending),
            limit: millis(END_WITHIN),
        }]
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
