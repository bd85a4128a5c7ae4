//! The tracker's TCP server: it answers the nodes' requests to join, leave and list groups, and expects their heartbeats.
//!
//! Bytes and the time go in, and answers, notices and deadlines come out. `tcp` has the sockets, the `directory` knows who is
//! in which group, and `heartbeats` finds the nodes that are gone.
//!
//! Two tables have a line for each request. Joining, leaving and listing happen in memory: `Server::carry_out`. Accounts and
//! mailboxes go to the store: `Server::change_for`. The server never waits for the store, and answers those once they are durable.
//!
//! The tracker never sees a group's messages, unless it relays them, sealed, for nodes without a direct path.
//!
//! If a client sends too much, or data that does not decode, one last frame gives the reason. The server never waits
//! for a client: a driver closes a connection whose client does not read.

mod access;
mod activity;
mod admission;
mod capacity;
mod changes;
mod find;
mod heartbeats;
mod own_nodes;
mod quotas;
mod relay;
mod sign_in;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::limits::{HEARTBEAT, LEASE, QUEUED_MAX, TrackerLimits};
use crate::protocol::allowance::Allowance;
use crate::protocol::frame_stream::{FrameStream, StreamItem, StreamProtection};
use crate::protocol::messages::{
    Closing, TrackerAnswer, TrackerFrame, TrackerNotice, TrackerRefusal, TrackerRequest, TrackerRequestFrame,
};
use crate::protocol::status::{TrackerMetrics, TrackerStatus};
use crate::protocol::stream::{self, StreamError};
use crate::protocol::token::TrackerToken;
use crate::stream_machine::{StreamAction, StreamId, StreamMachine};
use decury::base::address::IpNetwork;
use decury::base::id::{GroupId, UserName};
use decury::base::time::Instant;
use decury::identity::PublicNodeKey;
use decury::machine::Wakeup;

use crate::directory::{Directory, DirectoryChange, DirectoryCommand, DirectoryOutcome, SessionId};
use crate::store::memory::MemoryStore;
use crate::store::{DirectoryStore, KeyValue, StoreChange};
use access::ShownToken;
pub(crate) use activity::ACTIVITY;
use admission::{Admission, AdmissionVerdict};
use capacity::CapacityWatch;
use changes::StoreChanges;
use heartbeats::{Lapse, Leases};
use own_nodes::Standby;
use quotas::DailyQuotas;
use relay::RelayedTraffic;

/// Shortest time between two warnings about clients of other versions.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// Settings of a server.
#[derive(Clone, Copy, Debug)]
pub struct ServerConfig {
    /// Longest interval between two frames from a client.
    pub heartbeat: Duration,
    /// Time without a frame after which a client is considered gone. Should be several heartbeats.
    pub lease: Duration,
    /// Whether the tracker has the same key after a restart.
    pub keeps_key: bool,
    /// The limits for clients.
    pub limits: TrackerLimits,
    /// The token that clients must hold, if the tracker is closed.
    pub token: Option<TrackerToken>,
}

impl Default for ServerConfig {
    fn default() -> ServerConfig {
        ServerConfig {
            heartbeat: HEARTBEAT,
            lease: LEASE,
            keeps_key: false,
            limits: TrackerLimits::default(),
            token: None,
        }
    }
}

#[derive(Clone, Debug)]
struct ClientConnection {
    peer: SocketAddr,
    frames: FrameStream,
    /// The node's key, once it has proved that it owns it.
    key: Option<PublicNodeKey>,
    token: ShownToken,
    allowance: Allowance,
    relayed: RelayedTraffic,
    /// The user's name, once signed in.
    name: Option<UserName>,
    /// The same while the node stands by, because another one of its user is signed in.
    stands_by: Option<UserName>,
    /// Whether another tracker waits for a sign of life from this client.
    is_sought: bool,
    /// The bytes behind a request that waits for the store, if there is one.
    unhandled: Option<Vec<u8>>,
    /// Bytes for this connection among the actions.
    queued: usize,
}

/// The tracker without its sockets.
#[derive(Clone, Debug)]
pub struct Server<S = MemoryStore> {
    config: ServerConfig,
    store: S,
    changes: StoreChanges,
    /// Whether the store accepts changes, as far as it is known.
    is_store_reached: bool,
    protection: StreamProtection,
    directory: Directory,
    connections: BTreeMap<StreamId, ClientConnection>,
    standing_by: BTreeMap<(UserName, StreamId), Standby>,
    admission: Admission,
    quotas: DailyQuotas,
    capacity: CapacityWatch,
    leases: Leases,
    /// The time until which no further client of another version is worth a warning.
    versions_quiet_until: Instant,
    actions: VecDeque<StreamAction>,
    /// The time of day at [`Instant::ZERO`], in microseconds since 1970.
    origin_us: u64,
    /// The counters of the tracker's status.
    counted: TrackerStatus,
    refused_sign_ins: u64,
    lapsed_leases: u64,
}

impl Server {
    /// Creates a tracker that keeps nothing.
    pub fn new(config: ServerConfig, protection: StreamProtection) -> Server {
        Server::with_store(config, protection, MemoryStore::default(), [])
    }
}

impl<S: DirectoryStore> Server<S> {
    /// Creates a tracker with a store, which has these entries.
    pub fn with_store(
        config: ServerConfig,
        protection: StreamProtection,
        store: S,
        entries: impl IntoIterator<Item = KeyValue>,
    ) -> Server<S> {
        let mut directory = Directory::new();
        if let Some(me) = store.shared_as() {
            directory.share(me);
        }
        // No client is there yet to get notices.
        directory.handle_stored(entries);
        Server {
            config,
            store,
            changes: StoreChanges::default(),
            is_store_reached: true,
            protection,
            directory,
            connections: BTreeMap::new(),
            standing_by: BTreeMap::new(),
            admission: Admission::new(config.limits.connections),
            quotas: DailyQuotas::new(&config.limits),
            capacity: CapacityWatch::default(),
            leases: Leases::new(config.lease),
            versions_quiet_until: Instant::ZERO,
            actions: VecDeque::new(),
            origin_us: 0,
            counted: TrackerStatus::default(),
            refused_sign_ins: 0,
            lapsed_leases: 0,
        }
    }

    /// Renews the client's lease, and handles a request if it is within the limits.
    fn handle_request(&mut self, now: Instant, stream: StreamId, asked: TrackerRequestFrame) {
        let at_us = self.time_of_day(now);
        let Some(connection) = self.connections.get_mut(&stream) else { return };
        self.leases.renew(now, stream);
        if let Some(name) = connection.name
            && connection.is_sought
        {
            connection.is_sought = false;
            self.directory.note_heard(name, at_us);
        }
        self.counted.requests += 1;
        // Relayed datagrams have limits of their own. Those beyond these are dropped, and count as requests.
        if let TrackerRequest::Relay { to, datagram } = &asked.body
            && connection.name.or(connection.stands_by).is_some()
            && connection.relayed.take(now, datagram.len())
        {
            return self.relay(stream, *to, datagram.clone());
        }
        if !connection.allowance.take(now, 1) || connection.queued > QUEUED_MAX {
            return self.close(now, stream, Closing::TooFast);
        }
        self.proceed(now, stream, asked);
    }

    /// Carries out a request, now or once the store has made it possible.
    fn proceed(&mut self, now: Instant, stream: StreamId, asked: TrackerRequestFrame) {
        if let Err(refusal) = self.check_access(stream, &asked.body) {
            return self.answer(stream, asked.request, Err(refusal));
        }
        if let Some(change) = self.change_for(now, stream, &asked.body) {
            let is_within_quota = self.take_quota(now, stream, &asked.body);
            if is_within_quota {
                return self.await_store(stream, asked, change);
            }
        }
        let TrackerRequestFrame { request, body } = asked;
        let is_sign_out = body == TrackerRequest::SignOut;
        let looks_up = matches!(
            body,
            TrackerRequest::Groups { .. } | TrackerRequest::Members { .. } | TrackerRequest::Users { .. }
        );
        let Some(result) = self.carry_out(now, stream, body) else { return };
        let is_signed_out = is_sign_out && result.is_ok();
        if (looks_up || result == Err(TrackerRefusal::NoSuchUser)) && !self.is_store_reached {
            self.send(stream, &TrackerFrame::Notice(TrackerNotice::Outdated));
        }
        self.answer(stream, request, result);
        if is_signed_out {
            self.close(now, stream, Closing::SignedOut);
        }
    }

    /// Carries out a request that needs no store. Returns its answer, if it gets one.
    fn carry_out(
        &mut self,
        now: Instant,
        stream: StreamId,
        body: TrackerRequest,
    ) -> Option<Result<TrackerAnswer, TrackerRefusal>> {
        let is_operator = self.is_operator(stream);
        let has_user = self.node_of(stream).is_some();
        let connection = self.connections.get_mut(&stream)?;
        Some(match body {
            TrackerRequest::SignIn(sign_in) => self.sign_in(now, stream, *sign_in),
            TrackerRequest::Runs { after } => Ok(self.directory.runs(after)),
            TrackerRequest::Status => Ok(TrackerAnswer::Status(self.status(now))),
            TrackerRequest::Metrics => Ok(TrackerAnswer::Metrics(TrackerMetrics {
                status: self.status(now),
                refused_sign_ins: self.refused_sign_ins,
                lapsed_leases: self.lapsed_leases,
            })),
            TrackerRequest::OpenGroups { after } => Ok(self.directory.open_groups(after)),
            TrackerRequest::Token(_) => {
                Ok(TrackerAnswer::Admitted { is_closed: self.config.token.is_some() })
            }
            // `change_for` has found no account that this may move.
            TrackerRequest::MoveAccount(_) => Ok(TrackerAnswer::Done),

            // The operator's requests. Those that change something get here only if there is nothing to change.
            _ if body.needs_operator() && !is_operator => Err(TrackerRefusal::NotOperator),
            TrackerRequest::Roster { after } => Ok(self.directory.roster(after)),
            TrackerRequest::Forget { .. } => Err(self.refusal_of_unknown_account()),
            TrackerRequest::Backup { .. } => Err(TrackerRefusal::NotOperator),
            TrackerRequest::Ban { user } => self.confirm_ban(now, user),
            TrackerRequest::Unban { .. } => Err(self.refusal_of_unknown_ban()),

            // The relay. A datagram gets here only if it is beyond the limit, and is dropped.
            _ if connection.name.or(connection.stands_by).is_none() => Err(TrackerRefusal::NotSignedIn),
            TrackerRequest::Relay { .. } => return None,
            TrackerRequest::Confirm { read } => {
                connection.relayed.handle_read(read);
                Ok(TrackerAnswer::Done)
            }

            // Letters, which a node may also write while it stands by. `change_for` has found nothing to write or remove.
            _ if connection.stands_by.is_some() && !has_user => Err(TrackerRefusal::SignedInElsewhere),
            TrackerRequest::Find { user } => self.find(now, stream, user),
            TrackerRequest::Post { to, part } => match self.plan_post(now, stream, to, &part) {
                // The part would have gone to the store, had the quotas allowed it.
                Ok(Some(_)) => Err(TrackerRefusal::MailboxFull),
                known => known.map(|_| TrackerAnswer::Done),
            },
            TrackerRequest::Recall { .. } | TrackerRequest::RecallFrom { .. } => Ok(TrackerAnswer::Done),

            // Groups and users. A heartbeat has renewed the lease, as every request does.
            _ if connection.name.is_none() => Err(TrackerRefusal::NotSignedIn),
            TrackerRequest::Heartbeat => Ok(TrackerAnswer::Done),
            TrackerRequest::Join { group, order } => {
                self.enter_group(now, stream, group, DirectoryChange::Join { group, order })
            }
            TrackerRequest::Leave { group } => self.apply(now, stream, DirectoryChange::Leave { group }),
            TrackerRequest::Groups { after } => Ok(self.directory.groups(after)),
            TrackerRequest::Members { group } => self.directory.members_of(group),
            TrackerRequest::Users { after } => Ok(self.directory.users(after)),
            // The id follows from the name and the order, so that no client can take over a name with a lower one.
            TrackerRequest::Report(report) if report.id != GroupId::of(report.group, report.order) => {
                Err(TrackerRefusal::NoSuchGroup)
            }
            TrackerRequest::Report(report) => {
                self.enter_group(now, stream, report.group, DirectoryChange::Report(report))
            }
            TrackerRequest::Reserved(never) => match never {},
            TrackerRequest::CountedRun(figures, counts) => {
                self.apply(now, stream, DirectoryChange::Run(figures.with_counts(&counts)))
            }
            TrackerRequest::SignOut => self.apply(now, stream, DirectoryChange::SignOut),

            // The account and its mailbox. `change_for` has found nothing to read or remove.
            TrackerRequest::DeleteAccount => Err(self.refusal_of_unknown_account()),
            TrackerRequest::Mail { after } => Ok(self.directory.mail(session(stream), after, &[])),
            TrackerRequest::TakeMail { .. } | TrackerRequest::DropMail { .. } => Ok(TrackerAnswer::Done),
        })
    }

    /// Returns what a request needs of the store, if anything.
    fn change_for(&mut self, now: Instant, stream: StreamId, body: &TrackerRequest) -> Option<StoreChange> {
        let at_us = self.time_of_day(now);
        match body {
            TrackerRequest::SignIn(sign_in) => {
                let change = self.directory.plan_registration(session(stream), at_us, sign_in)?;
                if self.is_proven(stream, sign_in) { Some(change) } else { None }
            }
            TrackerRequest::MoveAccount(change) => self.directory.plan_move(change),
            TrackerRequest::Recall { to } => self.directory.plan_recall(self.user_session(stream), *to),
            TrackerRequest::RecallFrom { to, senders } => {
                self.directory
                    .plan_recall_of(self.user_session(stream), *to, |id| senders.contains(&id.sender))
            }
            TrackerRequest::DeleteAccount => self.directory.plan_deletion(session(stream), at_us),
            TrackerRequest::Forget { user } if self.is_operator(stream) => self.directory.plan_removal(*user),
            TrackerRequest::Ban { user } if self.is_operator(stream) => self.directory.plan_ban(*user, at_us),
            TrackerRequest::Unban { user } if self.is_operator(stream) => {
                self.directory.plan_unban(*user, at_us)
            }
            TrackerRequest::Backup { path } if self.is_operator(stream) => {
                let copy_to = std::str::from_utf8(path).ok().map(PathBuf::from);
                copy_to.map(|path| StoreChange { copy_to: Some(path), ..StoreChange::default() })
            }
            TrackerRequest::Post { to, part } => self.plan_post(now, stream, *to, part).ok().flatten(),
            // The trackers of a cluster learn of each other's users and members through the store.
            TrackerRequest::Find { user } if self.is_store_reached && self.store.shared_as().is_some() => {
                self.directory.plan_look_up(self.user_session(stream), *user)
            }
            TrackerRequest::Join { group, .. } if self.is_store_reached => {
                self.directory.plan_join(session(stream), *group)
            }
            TrackerRequest::Mail { after } => self.directory.plan_read(session(stream), *after),
            TrackerRequest::TakeMail { numbers } => {
                self.directory.plan_take(session(stream), at_us, numbers, true)
            }
            TrackerRequest::DropMail { numbers } => {
                self.directory.plan_take(session(stream), at_us, numbers, false)
            }
            _ => None,
        }
    }

    /// Sets the time of day at `now`, in microseconds since 1970, with which reports are stamped.
    ///
    /// Call this now and then, since clocks are adjusted and machines sleep.
    pub fn set_time_of_day(&mut self, now: Instant, unix_us: u64) {
        self.origin_us = unix_us.saturating_sub(now.as_micros());
    }

    /// Returns the time of day in microseconds since 1970.
    fn time_of_day(&self, now: Instant) -> u64 {
        self.origin_us.saturating_add(now.as_micros())
    }

    pub fn store(&self) -> &S {
        &self.store
    }

    /// Returns the tracker's store, to change how it works.
    pub fn store_mut(&mut self) -> &mut S {
        &mut self.store
    }

    pub fn directory(&self) -> &Directory {
        &self.directory
    }

    fn status(&self, now: Instant) -> TrackerStatus {
        let TrackerStatus { requests, relayed_bytes, failed_changes, .. } = self.counted;
        TrackerStatus {
            uptime_s: now.as_micros() / 1_000_000,
            connections: self.connections.len() as u64,
            requests,
            relayed_bytes,
            failed_changes,
            ..self.directory.status()
        }
    }

    /// Ends all connections, because the tracker ends. Each user was seen until now.
    ///
    /// The users stay in their groups, so that other trackers keep their places while they move there.
    pub fn end_all(&mut self, now: Instant) {
        for stream in self.connections.keys().copied().collect::<Vec<_>>() {
            let Some(mut connection) = self.forget(stream) else { continue };
            self.end(stream, &mut connection.frames, Closing::Ending);
            if let Some(name) = connection.name {
                self.note_last_seen(now, name);
            }
        }
    }

    fn send(&mut self, stream: StreamId, frame: &TrackerFrame) {
        if let Some(connection) = self.connections.get_mut(&stream) {
            let bytes = connection.frames.encode(frame);
            connection.queued += bytes.len();
            self.actions.push_back(StreamAction::Write { stream, bytes });
        }
    }

    fn answer(&mut self, stream: StreamId, request: u32, result: Result<TrackerAnswer, TrackerRefusal>) {
        let name = match &result {
            Ok(TrackerAnswer::Welcome(_)) => self.connections.get(&stream).and_then(|client| client.name),
            _ => None,
        };
        let result = result.map(TrackerAnswer::packed);
        self.send(stream, &TrackerFrame::Answer { request, result });
        if let Some(messages) = name.and_then(|name| self.directory.waiting_mail(name)) {
            let messages = u32::try_from(messages).unwrap_or(u32::MAX);
            self.send(stream, &TrackerFrame::Notice(TrackerNotice::MailWaiting { messages }));
        }
    }

    /// Sends the reason, closes the connection, and handles the client as disconnected.
    fn close(&mut self, now: Instant, stream: StreamId, why: Closing) {
        let Some(mut connection) = self.forget(stream) else { return };
        match connection.name {
            Some(name) => activity::log_closing(name, why),
            None => log::info!("closing the connection of {}: {why}", connection.peer),
        }
        self.end(stream, &mut connection.frames, why);
        self.disconnect(now, stream, &connection);
    }

    /// Sends the reason, and closes the connection.
    fn end(&mut self, stream: StreamId, frames: &mut FrameStream, why: Closing) {
        let bytes = frames.encode(&TrackerFrame::Closing(why));
        self.actions.push_back(StreamAction::Write { stream, bytes });
        self.actions.push_back(StreamAction::Close { stream });
    }

    fn forget(&mut self, stream: StreamId) -> Option<ClientConnection> {
        self.end_standby(stream);
        let connection = self.connections.remove(&stream)?;
        self.leases.close(stream);
        self.admission.remove(stream, IpNetwork::of(connection.peer.ip()));
        Some(connection)
    }

    /// Handles the lost connection of a signed-in client, which may come back within its lease.
    fn disconnect(&mut self, now: Instant, stream: StreamId, connection: &ClientConnection) {
        let Some(name) = connection.name else { return };
        self.note_last_seen(now, name);
        if self.apply(now, stream, DirectoryChange::Disconnect).is_ok() {
            self.leases.await_return(now, stream);
        }
    }

    /// Applies an action to the directory and sends the resulting notices to the other clients.
    fn apply(
        &mut self,
        now: Instant,
        stream: StreamId,
        action: DirectoryChange,
    ) -> Result<TrackerAnswer, TrackerRefusal> {
        let at_us = self.time_of_day(now);
        let command = DirectoryCommand { session: session(stream), at_us, action };
        let outcome = activity::apply(&mut self.directory, command);
        self.deliver(outcome)
    }

    /// Sends the notices of an outcome to the clients whom they concern, and returns its answer.
    fn deliver(&mut self, outcome: DirectoryOutcome) -> Result<TrackerAnswer, TrackerRefusal> {
        let DirectoryOutcome { result, notices, replaced } = outcome;
        for (SessionId(to), notice) in notices {
            if let (TrackerNotice::Sought { .. }, Some(client)) =
                (&notice, self.connections.get_mut(&StreamId(to)))
            {
                client.is_sought = true;
            }
            self.send(StreamId(to), &TrackerFrame::Notice(notice));
        }
        if let Some(replaced) = replaced {
            self.replace(replaced);
        }
        result
    }

    /// Drops the former connection, half open or lost, of a client that has signed in again.
    fn replace(&mut self, SessionId(former): SessionId) {
        let stream = StreamId(former);
        if let Some(mut connection) = self.forget(stream) {
            self.end(stream, &mut connection.frames, Closing::SignedInElsewhere);
        }
    }
}

impl<S: DirectoryStore> StreamMachine for Server<S> {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr) {
        let mut frames = self.protection.accept();
        self.actions.push_back(StreamAction::Write { stream, bytes: frames.take_answer() });
        match self.admission.admit(stream, IpNetwork::of(peer.ip())) {
            AdmissionVerdict::Admitted => {}
            AdmissionVerdict::InPlaceOf(oldest) => self.close(now, oldest, Closing::TooManyConnections),
            AdmissionVerdict::Full => {
                log::warn!("refused a connection from {peer}: too many nodes are signed in");
                return self.end(stream, &mut frames, Closing::TooManyConnections);
            }
        }
        let connection = ClientConnection {
            peer,
            frames,
            key: None,
            token: ShownToken::None,
            allowance: Allowance::for_requests(now).with_rate(self.config.limits.requests_per_second),
            relayed: RelayedTraffic::new(now, self.config.limits.relayed_per_second),
            name: None,
            stands_by: None,
            is_sought: false,
            unhandled: None,
            queued: 0,
        };
        self.connections.insert(stream, connection);
        self.leases.open(now, stream);
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, mut bytes: &[u8]) {
        while !self.defer(now, stream, bytes) {
            let Some(connection) = self.connections.get_mut(&stream) else { return };
            let item = connection.frames.next_item(&mut bytes);
            let answer = connection.frames.take_answer();
            if !answer.is_empty() {
                self.actions.push_back(StreamAction::Write { stream, bytes: answer });
            }
            let asked = match item {
                Ok(Some(StreamItem::Open(key))) => {
                    connection.key = Some(PublicNodeKey(key));
                    continue;
                }
                Ok(Some(StreamItem::Frame(frame))) => stream::decode(&frame),
                Ok(Some(StreamItem::Unproven(_))) => Err(StreamError::Frame),
                Ok(None) => return,
                Err(error) => Err(error),
            };
            match asked {
                Ok(asked) => self.handle_request(now, stream, asked),
                Err(error) => {
                    // An operator must see which side to update, and a stranger must not fill the log.
                    let is_news = error.other_version().is_some() && self.versions_quiet_until <= now;
                    if is_news {
                        self.versions_quiet_until = now + WARN_EVERY;
                    }
                    let level = if is_news { log::Level::Warn } else { log::Level::Info };
                    log::log!(level, "invalid data from {}: {error}", connection.who());
                    self.close(now, stream, Closing::Malformed);
                }
            }
        }
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        let Some(connection) = self.forget(stream) else { return };
        match connection.name {
            Some(name) => log::info!(target: ACTIVITY, "{name} has lost the connection"),
            None => log::info!("lost the connection of {}", connection.peer),
        }
        self.disconnect(now, stream, &connection);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        while let Some((stream, lapse)) = self.leases.poll_lapsed(now) {
            if lapse == Lapse::Silent {
                self.close(now, stream, Closing::Silent);
            }
            // This is refused if the user has signed in again on another connection, which is fine.
            if self.apply(now, stream, DirectoryChange::Expire).is_ok() {
                self.lapsed_leases += 1;
            }
        }
    }

    fn poll_stream(&mut self, now: Instant) -> Option<StreamAction> {
        self.exchange_changes(now);
        let action = self.actions.pop_front()?;
        if let StreamAction::Write { stream, bytes } = &action
            && let Some(connection) = self.connections.get_mut(stream)
        {
            connection.queued = connection.queued.saturating_sub(bytes.len());
        }
        Some(action)
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        self.leases.poll_timeout()
    }
}

impl ClientConnection {
    /// Describes the client for the log.
    fn who(&self) -> String {
        self.name.map_or_else(|| self.peer.to_string(), |name| format!("{name} ({})", self.peer))
    }
}

fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX)
}

fn session(stream: StreamId) -> SessionId {
    SessionId(stream.0)
}

#[cfg(test)]
mod tests;
