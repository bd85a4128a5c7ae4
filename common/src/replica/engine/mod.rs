//! One member's part in agreeing on the log.
//!
//! The voters elect a leader for a term (`election`), if enough of them remember (`quorum`). It appends the members'
//! proposals (`leading`), the others copy its log (`following`), and an entry is committed once a majority has stored it.
//! A member that is too far behind gets a snapshot (`fetching`, `serving`), unless it has committed other entries
//! (`divergence`). An idle replica may fall silent (`resting`).

mod divergence;
mod election;
mod fetching;
mod following;
mod health;
mod info;
mod leading;
mod peers;
mod proposing;
mod quorum;
mod resting;
mod serving;
mod settling;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use super::applier::{Done, Job};
use super::entry::Run;
use super::errors::{Broken, NoQuorum};
use super::limits::{HEARTBEAT, LATE, LogLimits, NUMBER_MAX};
use super::local::Local;
use super::message::{Checks, Envelope, Message, Ping, Status};
use super::requests::{Outcome, Request};
use super::storage::{Stored, Write};
use super::voters::Voters;
use crate::base::id::UserName;
use crate::base::logging;
use crate::base::rng::Rng;
use crate::base::time::Instant;
use crate::machine::Wakeup;
use election::{Ballot, Candidacy};
use fetching::Download;
use following::Follower;
use health::Health;
pub use info::ReplicaInfo;
use leading::Leader;
use peers::{Pace, Peers};
use serving::Uploads;
use settling::Hashes;

/// The settings of an [`Engine`].
#[derive(Clone, Debug)]
pub struct Settings {
    /// This member's name.
    pub me: UserName,
    /// The voters of a first start: one to ten names.
    pub voters: Vec<UserName>,
    /// Whether this member must never found a state.
    pub is_join_only: bool,
    /// The application's version.
    pub version: u32,
    /// The time after which each request ends.
    pub patience: Duration,
    /// The sizes of the log.
    pub limits: LogLimits,
    /// A number that no other run of any member has.
    pub seed: u64,
}

#[derive(Clone, Debug)]
enum Role {
    Seeker,
    Candidate(Candidacy),
    Follower(Follower),
    Leader(Leader),
}

/// This member's current view of the group.
#[derive(Clone, Debug)]
struct View {
    members: Vec<UserName>,
    since: Instant,
}

/// One member's replica, without its state. Messages, requests and the time go in; messages, jobs and writes come out.
#[derive(Clone, Debug)]
pub struct Engine {
    local: Local,
    founders: Voters,
    patience: Duration,
    rng: Rng,
    /// `None` until this member has joined the group.
    view: Option<View>,
    peers: Peers,
    role: Role,
    ballot: Ballot,
    download: Option<Download>,
    uploads: Uploads,
    /// The ticket of a forced recovery, and the era that it asks for.
    recovery: Option<(u64, u64)>,
    /// The ticket of the change of the voters whose turn it is, and since when.
    change_since: Option<(u64, Instant)>,
    knows_of_use: bool,
    /// Whether this member applies what is committed.
    pace: Pace,
    health: Health,
    /// The answers to this member's comparisons, by the numbers of their proposals.
    hashes: BTreeMap<u64, Hashes>,
    /// This member's clock at [`Instant::ZERO`], in microseconds since 1970.
    clock_origin: u64,
    /// This member's status when it last took stock, and whether anything but the log has changed since.
    announced: Option<Status>,
    has_news: bool,
    /// Whether its node rests, and when it last had a reason not to.
    pub(super) may_rest: bool,
    busy_at: Instant,
    now: Instant,
    tick_at: Instant,
}

impl Engine {
    /// Starts a replica: in memory, or from what its disk has.
    pub fn new(now: Instant, settings: Settings, stored: Option<Stored>) -> Engine {
        let mut rng = Rng::from_seed(settings.seed);
        let mut local = Local::new(settings.me, Run(rng.bits()), settings.version, settings.limits);
        local.is_join_only = settings.is_join_only;
        if let Some(stored) = stored {
            local.restore(stored);
        }
        Engine {
            ballot: Ballot::new(now, local.term),
            local,
            founders: Voters::new(settings.voters),
            patience: settings.patience,
            rng,
            view: None,
            peers: Peers::default(),
            role: Role::Seeker,
            download: None,
            uploads: Uploads::default(),
            recovery: None,
            change_since: None,
            knows_of_use: false,
            pace: Pace::default(),
            health: Health::default(),
            hashes: BTreeMap::new(),
            clock_origin: 0,
            announced: None,
            has_news: false,
            may_rest: false,
            busy_at: now,
            now,
            tick_at: now,
        }
    }

    /// Sets this member's clock, in microseconds since 1970.
    pub fn set_time_of_day(&mut self, now: Instant, micros: u64) {
        self.clock_origin = micros.min(NUMBER_MAX / 2).saturating_sub(now.as_micros());
    }

    fn time_of_day(&self) -> u64 {
        self.clock_origin + self.now.as_micros()
    }

    /// Takes a request, and returns its ticket. These count from 0.
    pub fn submit(&mut self, now: Instant, request: Request) -> u64 {
        let era = if let Request::Recovery(era) = request { Some(era) } else { None };
        self.has_news |= matches!(request, Request::Recovery(_) | Request::Change(_));
        let ticket = self.local.requests.push(request, now + self.patience);
        self.recovery = era.map(|era| (ticket, era)).or(self.recovery);
        ticket
    }

    /// Returns the next request that has ended without the applier, by its ticket.
    pub fn poll_outcome<T>(&mut self) -> Option<(u64, Outcome<T>)> {
        self.local.requests.poll_outcome()
    }

    /// Whether the applier has work.
    pub fn has_job(&self) -> bool {
        !self.local.jobs.is_empty()
    }

    /// Returns the applier's next job.
    pub fn poll_job(&mut self) -> Option<Job> {
        self.local.jobs.pop_front()
    }

    /// Handles the end of the oldest job. Returns whether the engine should act on that before its next heartbeat.
    pub fn handle_done(&mut self, done: Done) -> bool {
        match done {
            Done::Applied { has_changed } => {
                let was_waiting = self.local.is_loading() || self.local.is_clogged() || self.pace.lags;
                self.local.handle_applied(has_changed);
                self.check_pace();
                was_waiting
            }
            Done::Saved(saved) => {
                self.local.handle_saved(&saved);
                self.uploads.handle_saved(self.rng.bits(), *saved);
                true
            }
            Done::Hashed(author, hash) => {
                self.handle_hashed(author, hash);
                true
            }
        }
    }

    /// Whether the disk has work.
    pub fn has_write(&self) -> bool {
        self.local
            .storage
            .as_ref()
            .is_some_and(|it| it.has_write(self.local.header(), self.local.log.as_ref()))
    }

    /// Returns the next write, unless one is under way.
    pub fn poll_write(&mut self, now: Instant) -> Option<Write> {
        let header = self.local.header();
        self.local.storage.as_mut()?.poll_write(now, header, self.local.log.as_ref())
    }

    /// Has the commit point written, even if there are no new entries.
    pub fn flush(&mut self) {
        if let Some(storage) = &mut self.local.storage {
            storage.is_commit_due =
                storage.header.commit != self.local.log.as_ref().map_or(0, |log| log.commit());
        }
    }

    /// Handles that the last write would survive a power cut.
    pub fn handle_written(&mut self) {
        let before = self.local.stored_header();
        if let Some(storage) = &mut self.local.storage {
            storage.handle_written();
        }
        let after = self.local.stored_header();
        self.has_news |= (before.term, before.is_holder) != (after.term, after.is_holder);
    }

    /// Returns why the replica must stop, if it must.
    pub fn broken(&self) -> Option<&Broken> {
        self.local.broken.as_ref()
    }

    /// Returns when to call [`Links::exchange`](super::Links::exchange) at the latest.
    pub fn poll_timeout(&self) -> Wakeup {
        let telling = if let Role::Leader(leader) = &self.role { leader.deadline() } else { None };
        let other = Wakeup::earliest(
            telling.map(|at| Wakeup { at, reason: "replica: pass on the commit point" }),
            self.local.requests.deadline().map(|at| Wakeup { at, reason: "replica: give up a request" }),
        );
        other
            .filter(|it| it.at < self.tick_at)
            .unwrap_or(Wakeup { at: self.tick_at, reason: "replica: heartbeat" })
    }

    /// Whether a message from a node with this name counts. The group must first confirm that this member's name is free.
    pub(super) fn talks_with(&self, name: UserName) -> bool {
        self.view.is_some() && name != self.local.me
    }

    pub(super) fn handle_view(&mut self, now: Instant, members: Vec<UserName>) {
        self.view = Some(View { members, since: now });
        self.has_news = true;
    }

    /// Whether all members of the view have said what they hold, or have had the time.
    fn has_heard_all(&self) -> bool {
        let Some(view) = &self.view else { return false };
        let is_heard = |&name: &UserName| name == self.local.me || self.peers.status(name).is_some();
        view.members.iter().all(is_heard) || self.now.since(view.since) > 3 * LATE
    }

    pub(super) fn handle_reach(&mut self, now: Instant, name: UserName, is_reachable: bool) {
        self.has_news |= self.peers.set_reachable(now, name, is_reachable);
    }

    /// Forgets a member's run, which has ended.
    pub(super) fn handle_gone(&mut self, name: UserName) {
        self.has_news = true;
        self.peers.0.remove(&name);
        self.uploads.remove(name);
        match &mut self.role {
            Role::Leader(leader) => leader.remove(name),
            Role::Follower(follower) if follower.leader == name => self.role = Role::Seeker,
            _ => {}
        }
    }

    pub(super) fn handle_direct(&mut self, now: Instant, from: UserName, bytes: &[u8]) {
        self.now = now;
        let Some(Envelope { from: run, to, message }) = Envelope::decode(bytes) else { return };
        let is_for_me = to == Some(self.local.run);
        let own = |ping: Ping| if is_for_me { ping } else { Ping { echo: None, ..ping } };
        match message {
            Message::Reserved(never) => match never {},
            Message::Report(report, ping) => self.handle_status(from, run, report.0, report.1, own(ping)),
            Message::RestingReport(report, ping) => {
                self.handle_status(from, run, report.0, report.1, own(ping));
                self.peers.0.entry(from).and_modify(|peer| peer.is_asking = false);
            }
            _ if !is_for_me || self.peers.run(from) != Some(run) => {}
            Message::Propose(propose) => self.handle_propose(run, propose),
            Message::Append(append) => self.handle_append(from, append),
            Message::Ack(ack) => self.handle_ack(from, ack),
            Message::Fetch(fetch) => self.uploads.handle_fetch(from, fetch),
            Message::Part(part) => self.handle_part(from, part, false),
            Message::Appendix(part) => self.handle_part(from, part, true),
            Message::Hash(number, hash) => self.handle_hash(from, number, hash),
            Message::NextVoters(end, voters) => {
                self.peers.0.entry(from).and_modify(|peer| peer.next_voters = Some((end, voters)));
            }
            Message::CannotSave(reason) => self.handle_cannot_save(from, reason),
        }
    }

    fn handle_status(&mut self, from: UserName, run: Run, status: Status, checks: Checks, ping: Ping) {
        if self.peers.run(from).is_some_and(|known| known != run) {
            self.handle_gone(from);
        }
        // A change may need several statuses in each direction, as comparing two logs does.
        if self.peers.status(from) != Some(&status) {
            self.busy_at = self.now;
        }
        let was_stranger = self.is_stranger(from);
        self.peers.set_reachable(self.now, from, true);
        if let Some(peer) = self.peers.0.get_mut(&from) {
            peer.handle_status(self.now, run, status, checks, ping);
        }
        if self.is_stranger(from) && !was_stranger {
            let why = if self.differs_from(from) {
                "have committed different commands"
            } else {
                "have had separate first starts"
            };
            logging::warn!("the replicas at {} and {from} {why}, so they stay apart", self.local.me);
        }
        self.knows_of_use |= status.copy.is_some_and(|copy| copy.is_used);
        self.has_news = true;
    }

    /// Acts on all input since the last call, and on the time.
    pub(super) fn advance(&mut self, now: Instant) {
        self.now = now;
        if self.tick_at <= now {
            self.tick();
        }
        if std::mem::take(&mut self.has_news) && self.view.is_some() {
            self.consider_leader();
            self.consider_divergence();
            self.consider_download();
            self.consider_candidacy();
            self.propose_change();
            self.announce();
            self.uploads.retain(|name| self.peers.status(name).is_some_and(|status| status.is_fetching));
        }
        self.lead();
        self.propose();
        self.settle();
        self.local.save_if_due();
        self.uploads.advance(&mut self.local);
        if self.local.requests.deadline().is_some_and(|at| at <= now) {
            let status = self.readiness();
            let change = self.local.requests.waiting_change().filter(|_| status.is_ok());
            let obstacle = change.and_then(|(_, change)| self.check_own_change(change).err());
            self.local.requests.expire(now, status.err().unwrap_or(NoQuorum::Slow), obstacle);
        }
    }

    fn tick(&mut self) {
        // The jitter keeps pings from always missing the pauses of a member that stutters.
        self.tick_at = self.now + self.rng.between(HEARTBEAT * 3 / 4, HEARTBEAT);
        self.has_news = true;
        let is_resting = self.check_rest();
        for (&name, peer) in &mut self.peers.0 {
            peer.tick(self.now, self.local.commit(), is_resting);
            match &mut self.role {
                Role::Leader(leader) if peer.is_status_due => leader.tick(name),
                Role::Follower(follower) if peer.is_status_due && follower.leader == name => follower.tick(),
                _ => {}
            }
        }
        self.repeat_proposals();
        self.ballot.tick(self.now);
        self.try_disks();
        self.try_saving();
        self.check_pace();
        self.flush();
        self.trim();
    }

    fn forced(&self) -> Option<u64> {
        self.recovery.filter(|&(ticket, _)| self.local.requests.is_open(ticket)).map(|(_, era)| era)
    }

    /// Drops the entries that all members have, and those beyond the limit.
    fn trim(&mut self) {
        let has_up_to = |name| {
            let copy = self.peers.0.get(&name).and_then(|peer| peer.last?.1.copy);
            copy.filter(|copy| Some(copy.lineage) == self.local.lineage())
                .map_or(0, |copy| copy.stored_commit)
        };
        let others = self.voters().iter().chain(self.peers.0.keys().copied());
        let unneeded = others.filter(|&name| name != self.local.me).map(has_up_to).min();
        let limits = self.local.limits;
        let limit = if self.peers.present().any(|(_, status)| status.is_fetching) {
            8 * limits.kept
        } else {
            limits.kept
        };
        self.local.trim(unneeded.unwrap_or(u64::MAX), limit);
    }

    /// Returns the next message for a member, after `tag`.
    pub(super) fn poll_direct(&mut self, now: Instant, to: UserName, tag: &[u8]) -> Option<Bytes> {
        self.view.as_ref()?;
        let peer = self.peers.0.get_mut(&to).filter(|peer| peer.is_reachable)?;
        let run = peer.run();
        let message = if std::mem::take(&mut peer.is_status_due) {
            let (ping, asks) = (peer.ping(now), peer.is_asked());
            peer.are_next_voters_due = true;
            self.status_for(to, ping, asks)
        } else if let Some(hash) = peer.hashes.pop_front() {
            hash
        } else {
            self.poll_ack(to)
                .or_else(|| self.poll_proposal(to).map(Message::Propose))
                .or_else(|| self.poll_append(to))
                .or_else(|| self.poll_fetch(to))
                .or_else(|| self.poll_next_voters(to))
                .or_else(|| self.uploads.poll(to))?
        };
        Some(Envelope { from: self.local.run, to: run, message }.encode(tag).into())
    }
}
