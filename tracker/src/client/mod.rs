//! The node's side of the tracker protocol, sans-IO.
//!
//! The client keeps one connection. It tries the trackers in turn and waits longer after each round in which none
//! could be reached. Once connected, it signs in, reports the node's groups (a restarted tracker learns them from its
//! clients), and sends heartbeats at the interval that the tracker requests. [`TrackerClientEvent::Answer`] answers
//! each question. If there is no connection, or if it is lost before the answer arrives, the question goes out on the
//! next connection.
//!
//! If an answer is overdue, the client treats the connection as dead. So it notices a tracker that has vanished at
//! the next heartbeat or question.

mod answers;
mod api;
mod choice;
mod key_changes;
mod known_trackers;
mod link;
mod pending;
mod relay;
mod relayed;
mod standby;
mod timeouts;
mod tokens;

pub use api::{
    ConnectionTrouble, QuestionFailure, Reply, TrackerClientConfig, TrackerClientEvent, TrackerQuestion,
};

pub use known_trackers::KnownTrackers;
pub use timeouts::OVERDUE_AFTER;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::slice;
use std::time::Duration;

use crate::protocol::figures::Figures;
use crate::protocol::frame_stream::StreamItem;
use crate::protocol::messages::{
    FoundUser, GroupReport, SignIn, TrackerAnswer, TrackerFrame, TrackerNotice, TrackerRefusal,
    TrackerRequest, TrackerRequestFrame, Welcome,
};
use crate::protocol::stream;
use crate::protocol::tracker_key::TrackerKey;
use crate::stream_machine::{StreamAction, StreamId, StreamMachine};
use decury::base::address::Addresses;
use decury::base::id::GroupName;
use decury::base::logging::logger;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::machine::Wakeup;

use link::{Open, Rights, Standby, TrackerLink};
use pending::PendingQuestions;
use timeouts::AnswerTime;
use tokens::Tokens;

/// The pause after the first round of failed attempts. It doubles with each further round.
pub const BACK_OFF_MIN: Duration = Duration::from_millis(200);
/// The longest pause between rounds.
pub const BACK_OFF_MAX: Duration = Duration::from_secs(5);

/// The shortest time between messages that only show other nodes that this one is alive.
pub const LIVENESS_EVERY: Duration = Duration::from_millis(250);

/// Whether a user's node has contacted the tracker since another node began to look for it, `sought_for` ago.
///
/// That is the only sign that it runs: a sleeping machine stays signed in until its lease ends.
pub fn has_answered(found: &FoundUser, sought_for: Duration) -> bool {
    Duration::from_millis(found.silent_ms.into()) < sought_for + LIVENESS_EVERY
}

#[derive(Clone, Debug)]
pub struct TrackerClient {
    config: TrackerClientConfig,
    rng: Rng,
    link: TrackerLink,
    tokens: Tokens,
    key_changes: key_changes::KeyChanges,
    /// The tracker that is being tried or used, as an index into the configured ones.
    tracker: usize,
    /// The number of failed attempts since the last sign-in that lasted.
    failures: u32,
    answer_time: AnswerTime,
    signed_in_before: bool,
    reported_unreachable: bool,
    /// Whether the last sign-in has left the user without the account that it asked for.
    lacks_account: bool,
    refusals: u32,
    /// The trackers whose wrong key is reported.
    mistrusted: BTreeSet<SocketAddr>,
    next_stream: u64,
    next_request: u32,
    pending: PendingQuestions,
    /// The latest report about each of the node's groups.
    reports: BTreeMap<GroupName, GroupReport>,
    actions: VecDeque<StreamAction>,
    events: VecDeque<TrackerClientEvent>,
}

impl TrackerClient {
    /// Creates a client that makes its first attempt at once.
    ///
    /// Without trackers it makes none, and every question fails.
    pub fn new(config: TrackerClientConfig, now: Instant) -> TrackerClient {
        let has_none = config.trackers.is_empty() && !config.awaits_trackers;
        let link = if has_none { TrackerLink::Ended } else { TrackerLink::Waiting { until: now } };
        TrackerClient {
            rng: Rng::from_seed(config.seed),
            config,
            link,
            tokens: Tokens::default(),
            key_changes: key_changes::KeyChanges::default(),
            tracker: 0,
            failures: 0,
            answer_time: AnswerTime::default(),
            signed_in_before: false,
            reported_unreachable: false,
            lacks_account: false,
            refusals: 0,
            mistrusted: BTreeSet::new(),
            next_stream: 0,
            next_request: 0,
            pending: PendingQuestions::default(),
            reports: BTreeMap::new(),
            actions: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    /// Sends this node's new addresses to the tracker.
    ///
    /// If the change has broken the connection, the missing answer reveals it.
    pub fn set_addresses(&mut self, now: Instant, addresses: Addresses) {
        self.config.addresses = addresses;
        if self.tracker().is_some() {
            self.sign_in(now);
        }
    }

    /// Returns the tracker that this node is signed in at.
    pub fn tracker(&self) -> Option<SocketAddr> {
        match &self.link {
            TrackerLink::Open(open) if open.terms.is_some() => {
                self.config.trackers.get(self.tracker).copied()
            }
            _ => None,
        }
    }

    /// Sends a question to the tracker. [`TrackerClientEvent::Answer`] with the returned number always follows within a
    /// few seconds.
    pub fn ask(&mut self, now: Instant, question: TrackerQuestion) -> u32 {
        if let TrackerQuestion::Leave { group } = question {
            self.reports.remove(&group);
        }
        let number = self.number();
        let result = Err(QuestionFailure::Unavailable);
        if matches!(self.link, TrackerLink::Ended) {
            self.events.push_back(TrackerClientEvent::Answer { number, question, result });
        } else if let Err(question) = self.pending.add(now, number, question) {
            self.events.push_back(TrackerClientEvent::Answer { number, question, result });
        }
        self.send_pending(now);
        number
    }

    /// Reports this node's view of a group: now if it has changed, and after each sign-in.
    ///
    /// Call this with each view. [`TrackerQuestion::Leave`] ends the reports. While this node joins a group, the client
    /// reports that by itself.
    pub fn report(&mut self, now: Instant, report: GroupReport) {
        if self.reports.get(&report.group) == Some(&report) {
            return;
        }
        self.reports.insert(report.group, report.clone());
        if self.tracker().is_some() {
            let number = self.number();
            self.send(now, number, TrackerRequest::Report(report));
        }
    }

    /// Reports the statistics of this run to the tracker, if signed in.
    ///
    /// Otherwise they are lost, since a node that ends does not wait for a tracker.
    pub fn report_run(&mut self, now: Instant, figures: Figures) {
        if self.tracker().is_none() {
            return;
        }
        let counts = figures.counts();
        let number = self.number();
        self.send(now, number, TrackerRequest::CountedRun(figures, counts));
    }

    /// Signs out and ends. The client makes no more attempts.
    pub fn sign_out(&mut self, now: Instant) {
        if self.tracker().is_some() {
            let number = self.number();
            self.send(now, number, TrackerRequest::SignOut);
        }
        self.end(now);
    }

    /// Whether the tracker could not create the user's account at the last sign-in.
    pub fn lacks_account(&self) -> bool {
        self.lacks_account
    }

    pub fn poll_event(&mut self) -> Option<TrackerClientEvent> {
        self.events.pop_front()
    }

    fn number(&mut self) -> u32 {
        self.next_request = self.next_request.wrapping_add(1);
        self.next_request
    }

    fn address(&self) -> Option<SocketAddr> {
        self.config.trackers.get(self.tracker).copied()
    }

    fn connect(&mut self, now: Instant) {
        let Some(to) = self.address() else {
            self.link = TrackerLink::Waiting { until: now + BACK_OFF_MAX };
            return;
        };
        let stream = StreamId(self.next_stream);
        self.next_stream += 2;
        self.actions.push_back(StreamAction::Open { stream, to });
        self.link = TrackerLink::Opening { stream, since: now };
    }

    /// Sends a request if the connection is open.
    fn send(&mut self, now: Instant, request: u32, body: TrackerRequest) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        open.last_sent = now;
        open.unanswered.push_back((request, now));
        let bytes = open.frames.encode(&TrackerRequestFrame { request, body });
        self.actions.push_back(StreamAction::Write { stream: open.stream, bytes });
    }

    /// Sends the unsent questions that the tracker would answer, but not so fast that it closes the connection.
    fn send_pending(&mut self, now: Instant) {
        while let TrackerLink::Open(open) = &mut self.link
            && let rights = open.rights
            && open.may_ask(now, self.pending.has_unsent(|question| rights.cover(question)))
            && let Some((number, request)) = self.pending.take_unsent(|question| rights.cover(question))
        {
            if rights != Rights::All {
                open.asked_standing_by.insert(number);
            }
            self.send(now, number, request);
        }
    }

    fn sign_in(&mut self, now: Instant) {
        if let TrackerLink::Open(open) = &mut self.link
            && open.sign_in_at().is_some()
        {
            open.standby = Standby::Offered;
        }
        let TrackerClientConfig { certificate, incarnation, is_guest, .. } = self.config;
        let groups = self.reports.keys().copied().collect();
        let addresses = self.config.addresses.clone();
        let sign_in = SignIn { certificate, incarnation, is_guest, addresses, groups };
        let number = self.number();
        self.send(now, number, TrackerRequest::SignIn(Box::new(sign_in)));
    }

    /// Returns the stream of the connection that is open or opening.
    fn stream(&self) -> Option<StreamId> {
        match &self.link {
            TrackerLink::Opening { stream, .. } => Some(*stream),
            TrackerLink::Open(open) => Some(open.stream),
            TrackerLink::Waiting { .. } | TrackerLink::Ended => None,
        }
    }

    /// Closes the connection for good.
    fn end(&mut self, now: Instant) {
        if let Some(stream) = self.stream() {
            self.actions.push_back(StreamAction::Close { stream });
        }
        self.link = TrackerLink::Ended;
        self.expire_pending(now);
    }

    fn expire_pending(&mut self, now: Instant) {
        let ended = matches!(self.link, TrackerLink::Ended);
        while let Some(event) = self.pending.expire(now, ended) {
            self.events.push_back(event);
        }
    }

    /// Gives up a lost or dead connection, and schedules an attempt at the next tracker.
    fn lose(&mut self, now: Instant, why: ConnectionTrouble) {
        let Some(tracker) = self.address() else { return };
        let signed_in = self.tracker().is_some();
        if let TrackerLink::Open(open) = &self.link
            && open.terms.is_some_and(|(since, _)| now.since(since) >= BACK_OFF_MAX)
        {
            self.failures = 0;
        }
        self.failures = self.failures.saturating_add(1);
        self.link = TrackerLink::Waiting { until: now + self.back_off() };
        self.tracker = (self.tracker + 1) % self.config.trackers.len();
        self.pending.unsend();
        if signed_in {
            log::warn!(logger: logger(), "lost the tracker at {tracker}: {why}");
            self.events.push_back(TrackerClientEvent::Lost { tracker, why });
        } else if !self.signed_in_before && !self.reported_unreachable && self.rounds().0 > 0 {
            self.reported_unreachable = true;
            self.events.push_back(TrackerClientEvent::Unreachable { tracker, why });
        }
    }

    /// Returns how many rounds over all trackers have failed, and whether the last failure ended a round.
    fn rounds(&self) -> (u32, bool) {
        let trackers = u32::try_from(self.config.trackers.len()).unwrap_or(u32::MAX).max(1);
        (self.failures / trackers, self.failures.is_multiple_of(trackers))
    }

    /// Returns the pause after a failed attempt: long after a whole round, short between the trackers of one round.
    ///
    /// Half of it is random, so that the clients of a restarted tracker do not all connect at once.
    fn back_off(&mut self) -> Duration {
        let doublings = match self.rounds() {
            (rounds, true) => rounds.saturating_sub(1).min(10),
            (_, false) => 0,
        };
        let longest = BACK_OFF_MIN.saturating_mul(1 << doublings).min(BACK_OFF_MAX);
        self.rng.between(longest / 2, longest)
    }

    fn drop_connection(&mut self, now: Instant, why: ConnectionTrouble) {
        if let Some(stream) = self.stream() {
            self.actions.push_back(StreamAction::Close { stream });
        }
        self.lose(now, why);
    }

    /// Adds the missing addresses of nodes on the tracker's own machine, which this node reaches at the tracker's
    /// address.
    fn complete(&self, frame: &mut TrackerFrame) {
        let contacts = match frame {
            TrackerFrame::Answer { result: Ok(TrackerAnswer::Joined(joined)), .. } => {
                &mut joined.contacts[..]
            }
            TrackerFrame::Answer { result: Ok(TrackerAnswer::Found(found)), .. } => {
                slice::from_mut(&mut found.contact)
            }
            TrackerFrame::Notice(
                TrackerNotice::Contact { contact, .. } | TrackerNotice::Sought { contact },
            ) => slice::from_mut(contact),
            _ => return,
        };
        let Some(tracker) = self.address() else { return };
        let addresses = contacts.iter_mut().flat_map(|contact| &mut contact.addresses);
        let unknown = addresses.filter(|address| address.ip().is_unspecified());
        unknown.for_each(|address| address.set_ip(tracker.ip()));
    }

    /// Handles that the tracker has proved its key. Signs in, unless another one is expected.
    fn handle_key(&mut self, now: Instant, key: TrackerKey) {
        let Some(tracker) = self.address() else { return };
        if let Some(expected) = self.config.known_trackers.conflict(tracker, key) {
            if self.mistrusted.insert(tracker) {
                self.events.push_back(TrackerClientEvent::WrongKey { tracker, expected, found: key });
            }
            return self.drop_connection(now, ConnectionTrouble::WrongKey);
        }
        if let TrackerLink::Open(open) = &mut self.link {
            open.key = Some(key);
        }
        self.greet(now);
    }

    fn handle_frame(&mut self, now: Instant, mut frame: TrackerFrame) {
        self.complete(&mut frame);
        match frame {
            TrackerFrame::Answer { request, result } => self.handle_answer(now, request, result),
            TrackerFrame::Notice(TrackerNotice::Relayed { from, datagram }) => {
                self.handle_relayed(now, from, datagram);
            }
            TrackerFrame::Notice(notice) => {
                match &notice {
                    TrackerNotice::GroupReplaced { group, .. } => _ = self.reports.remove(group),
                    TrackerNotice::Sought { .. } => self.handle_sought(now),
                    TrackerNotice::Contact { .. }
                    | TrackerNotice::MemberGone { .. }
                    | TrackerNotice::MailWaiting { .. }
                    | TrackerNotice::Outdated
                    | TrackerNotice::Relayed { .. } => {}
                }
                self.events.push_back(TrackerClientEvent::Notice(notice));
            }
            TrackerFrame::Closing(why) => self.drop_connection(now, why.into()),
        }
    }

    /// Sends a sign of life, unless the last message was sent a moment ago.
    ///
    /// The limit keeps the traffic low if many nodes look for this one. Before the sign-in, only the user's other nodes do.
    fn handle_sought(&mut self, now: Instant) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        if open.terms.is_none() {
            if open.standby == Standby::No {
                open.standby = Standby::Offered;
            }
        } else if now.since(open.last_sent) >= LIVENESS_EVERY {
            let number = self.number();
            self.send(now, number, TrackerRequest::Heartbeat);
        }
    }

    fn handle_answer(&mut self, now: Instant, request: u32, result: Result<TrackerAnswer, TrackerRefusal>) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        if let Some(sent) = open.take_unanswered(request) {
            self.answer_time.add(now.since(sent));
        }
        if open.token.accept(request, &result) || self.key_changes.requests.contains(&request) {
            return;
        }
        if open.asked_standing_by.remove(&request) {
            return self.handle_answer_standing_by(now, request, result);
        }
        open.relayed.handle_answer(request);
        match (open.terms, result) {
            (None, Ok(TrackerAnswer::Welcome(welcome))) => self.handle_welcome(now, welcome),
            (None, Ok(TrackerAnswer::Done)) if open.can_relay() => self.confirm_relayed(now),
            (None, Ok(_)) => self.drop_connection(now, ConnectionTrouble::NoAnswer),
            (None, Err(refusal)) => self.handle_refused(now, refusal),
            (Some(_), result) => {
                let joined = match &result {
                    Ok(TrackerAnswer::Joined(joined)) => Some(joined.group),
                    _ => None,
                };
                match (self.pending.handle_answer(now, request, result), joined) {
                    (Some(event), _) => self.handle_reply(now, event),
                    (None, Some(group)) => self.withdraw_join(now, group),
                    (None, None) => {}
                }
                self.send_pending(now);
                self.confirm_relayed(now);
            }
        }
    }

    fn handle_welcome(&mut self, now: Instant, welcome: Welcome) {
        let Some(tracker) = self.address() else { return };
        let TrackerLink::Open(open) = &mut self.link else { return };
        let heartbeat = Duration::from_millis(u64::from(welcome.heartbeat_ms.max(10)));
        open.terms = Some((now, heartbeat));
        open.standby = Standby::No;
        open.rights = Rights::All;
        if let Some(key) = open.key.filter(|_| welcome.keeps_key)
            && let Some(tracker) = self.config.known_trackers.learn(tracker, key)
        {
            self.events.push_back(TrackerClientEvent::NewTracker { tracker, key });
        }
        self.refusals = 0;
        let observed = welcome.observed;
        log::info!(logger: logger(), "signed in at the tracker {tracker}, which sees us at {observed}");
        self.events.push_back(match self.signed_in_before {
            false => TrackerClientEvent::SignedIn { tracker, observed },
            true => TrackerClientEvent::Back { tracker, observed },
        });
        self.signed_in_before = true;
        let lacked =
            std::mem::replace(&mut self.lacks_account, !welcome.has_account && !self.config.is_guest);
        if self.lacks_account && !lacked {
            self.events.push_back(TrackerClientEvent::NoAccount);
        }
        let reports: Vec<GroupReport> = self.reports.values().cloned().collect();
        for report in reports {
            let number = self.number();
            self.send(now, number, TrackerRequest::Report(report));
        }
        self.send_pending(now);
    }

    /// Handles a refused sign-in.
    ///
    /// The client reports a taken name only at the second refusal: after a crash and a quick restart, the tracker may
    /// see the new connection before the end of the old one.
    fn handle_refused(&mut self, now: Instant, refusal: TrackerRefusal) {
        self.refusals = self.refusals.saturating_add(1);
        let reported_after = if refusal == TrackerRefusal::NameTaken { 2 } else { 1 };
        if self.refusals == reported_after {
            self.events.push_back(TrackerClientEvent::Refused(refusal));
        }
        if self.can_relay() && refusal == TrackerRefusal::SignedInElsewhere {
            return self.stand_by(now);
        }
        if let Some(stream) = self.stream() {
            self.actions.push_back(StreamAction::Close { stream });
        }
        // Another tracker of the cluster may have room. About names, all of them agree.
        if !matches!(refusal, TrackerRefusal::NameTaken | TrackerRefusal::SignedInElsewhere) {
            self.tracker = (self.tracker + 1) % self.config.trackers.len();
        }
        let pause = if self.refusals < reported_after { BACK_OFF_MIN } else { BACK_OFF_MAX };
        self.link = TrackerLink::Waiting { until: now + pause };
    }
}

impl StreamMachine for TrackerClient {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, _peer: SocketAddr) {
        if self.stream() != Some(stream) || !matches!(self.link, TrackerLink::Opening { .. }) {
            return;
        }
        let mut frames = self.config.protection.call();
        self.actions.push_back(StreamAction::Write { stream, bytes: frames.take_answer() });
        let is_open = frames.is_open();
        self.link = TrackerLink::Open(Box::new(Open::new(now, stream, frames)));
        if is_open {
            self.greet(now);
        }
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, mut bytes: &[u8]) {
        loop {
            let TrackerLink::Open(open) = &mut self.link else { return };
            if open.stream != stream {
                return;
            }
            let item = open.frames.next_item(&mut bytes);
            let answer = open.frames.take_answer();
            if !answer.is_empty() {
                self.actions.push_back(StreamAction::Write { stream, bytes: answer });
            }
            let frame = match item {
                Ok(Some(StreamItem::Open(key))) => {
                    self.handle_key(now, TrackerKey(key));
                    continue;
                }
                Ok(Some(StreamItem::Frame(frame))) => stream::decode(&frame),
                Ok(Some(StreamItem::Unproven(frame))) => TrackerFrame::unproven(&frame),
                Ok(None) => return,
                Err(error) => Err(error),
            };
            match frame {
                Ok(frame) => self.handle_frame(now, frame),
                Err(error) => self.drop_connection(now, error.into()),
            }
        }
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        if self.stream() == Some(stream) {
            self.lose(now, ConnectionTrouble::NoConnection);
        }
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.expire_pending(now);
        self.handle_link_timeout(now);
    }

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        let expiry =
            self.pending.deadline().map(|at| Wakeup { at, reason: "tracker client: request timeout" });
        Wakeup::earliest(self.link_timeout(), expiry)
    }
}

#[cfg(test)]
mod tests;
