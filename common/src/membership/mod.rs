//! Group membership: the views that the members agree on, and how views change.
//!
//! An attempt to change the view has five steps. The coordinator asks the participants (`Prepare`). Each participant
//! freezes and reports what it holds (`Promise`). The coordinator computes the messages with which each prior view
//! ends (`Cut`). Each participant fetches the ones it lacks (`Ready`). When all are ready, they install the new view
//! (`Install`). If an attempt fails, a higher one follows. From its promise until an install, a member delivers,
//! sends and acknowledges nothing, and no timeout ends this state.
//!
//! The coordinator is the member with the lowest rank that is not suspected. If several views of the group can reach
//! each other, the view with the lowest id takes in the others. All other members wait, and try it themselves after a
//! timeout. The scheme is that of virtual synchrony (Birman and Joseph 1987; Moser et al., *Extended virtual
//! synchrony*, 1994), with the numbered attempts of Paxos.
//!
//! Files: `view`; `attempt` (the data of a change in progress); `participant`, `coordinator`, `joiner` (the three
//! roles of a node, as methods of [`Membership`]); `leader` (selects the coordinator); `roster` (the known nodes);
//! `blockers` (the members that a change waits for); `key_holders` (the nodes that take part in a secret group);
//! `full_view` (the members that are left out if there are too many); `attempt_numbers` (the ones that are believed);
//! `probation` (members with bad links); `outdated` (nodes of older releases);
//! `merge_plan`, `cut` and `known_messages` (computations); `bulk_transfer` (transport of large messages).
//!
//! A hostile member can delay view changes, force others out of a view, and disrupt the messages sent meanwhile. When it
//! stops, however, the group recovers:
//!
//! - Attempt numbers can't be used up, because a member that picks one ignores numbers far above its own view's.
//! - A forged high sequence number counts only while its sender keeps repeating it.
//! - A join request contains addresses to try, so it counts only if its node has echoed a heartbeat.
//! - A view in which nothing has moved for ten seconds is replaced, which ends forged acknowledgements and priorities.
//! - After three failures to fetch a cut, the coordinator continues alone, and the missing message arrives after the merge.
//!
//! A departing member takes part until the view without it is installed. If its own messages wait behind history, it first waits up
//! to two seconds for that. Failed merges are retried with a backoff of up to 30 seconds, so a flapping link doesn't keep the group busy.

mod attempt;
mod attempt_numbers;
mod audit;
mod blockers;
mod bulk_transfer;
mod coordinator;
mod cut;
mod full_view;
mod hesitation;
mod joiner;
mod key_holders;
mod known_messages;
mod leader;
mod merge_plan;
mod outdated;
mod participant;
mod probation;
mod roster;
mod standoff;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

pub use known_messages::{Known, KnownSenders, latest};
pub use probation::{Exclusion, KeptOut};
#[doc(hidden)]
pub use roster::PLACE_KEPT;
pub use view::{View, listed};

use crate::base::address::Addresses;
use crate::base::id::{GroupId, Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::MEMBERS_MAX;
use crate::base::member::{NamedNode, NodeContact};
use crate::base::rng::Rng;
use crate::base::time::Instant;
use crate::identity::Member;
use crate::machine::Wakeup;
use crate::mesh::Mesh;
use crate::order::{Order, OrderReport};
use crate::wire::membership::{
    BulkKind, BulkMessage, Comparison, Digest, HistoryChunk, HistoryRequest, Holdings, JoinRefused,
    JoinRequest, PriorCut, Refusal,
};
use crate::wire::{Beacon, Frame, Packer, Section};
use attempt::{Attempt, ViewChange};
use bulk_transfer::BulkTransfer;
use full_view::Overflow;
use hesitation::Hesitation;
use key_holders::KeyHolders;
use probation::Exclusions;
use roster::{BeaconNews, Roster};
use standoff::Standoff;

/// Joins, leaves and suspicions within this time are combined into one change.
const SETTLE: Duration = Duration::from_millis(5);
/// Interval at which a request to join is repeated.
const REQUEST_REPEAT: Duration = Duration::from_millis(200);
/// Interval at which a `Ready` is repeated.
const READY_REPEAT: Duration = Duration::from_millis(100);
/// Interval at which the mesh is reminded of the relevant nodes, since it may have had to forget one.
const REMIND: Duration = Duration::from_secs(1);
/// Small frames that may wait for one peer. Each is repeated by its own timer, so the oldest may be dropped.
const OUTBOX_MAX: usize = 16;
/// Nodes for which frames may wait, beyond those relevant to the group.
const OUTBOX_PEERS_MAX: usize = 4 * MEMBERS_MAX;

/// The operations that a view change needs from the view that ends.
pub trait EndingView {
    /// Stops delivering, sending and acknowledging, and returns what is held.
    fn freeze(&mut self) -> (Holdings, OrderReport);
    /// Fetches the missing messages of this cut.
    fn fetch(&mut self, now: Instant, cut: &PriorCut);
    /// Returns the approximate number of missing fragments of this cut. 0 means that none is missing.
    fn lacks(&self, cut: &PriorCut) -> u64;
    /// Returns the number of fragments that wait to be delivered.
    fn undelivered(&self) -> u64;
    /// Returns the last delivered message of each member.
    fn delivered(&self) -> Vec<MessageId>;
    /// Adopts the cut's decisions as this member's own.
    fn adopt(&mut self, cut: &PriorCut);
}

/// The surroundings that every call needs.
pub struct Context<'a> {
    /// The current time.
    pub now: Instant,
    /// The mesh, which knows the nodes in reach.
    pub mesh: &'a Mesh,
    /// The current view's messages, or `None` while joining.
    pub prior: Option<&'a mut dyn EndingView>,
    /// Returns what this node knows of all messages ever sent, given those delivered in its current view.
    ///
    /// Before its first view, this is what the node has kept and can pass on.
    pub known: &'a dyn Fn(Vec<MessageId>) -> Digest,
    /// Number of delivered fragments that the application has not read.
    pub unread: u64,
}

/// The result of a membership step.
#[derive(Clone, Debug)]
pub enum MembershipOutcome {
    /// A view is installed.
    Installed(Box<Installed>),
    /// This node was not admitted.
    Refused(Refusal),
    /// This view does not merge with another one in reach, because that one is full.
    MergeRefused,
    /// This node wanted to leave and is the last member. Its view ends with all that it holds.
    Alone(PriorCut),
    /// A request to this node for the messages before a view.
    HistoryRequest(Incarnation, HistoryRequest, Option<Comparison>),
    /// The answer to such a request from this node.
    HistoryChunk(Incarnation, HistoryChunk),
}

/// A completed view change.
#[derive(Clone, Debug)]
pub struct Installed {
    /// The new view.
    pub view: View,
    /// The cut with which this node's former view ended, or `None` if it had no view.
    pub cut: Option<PriorCut>,
    /// Length of the group's sequence before the new view.
    pub position: u64,
    /// Members that the former view did not have.
    pub joined: Vec<UserName>,
    /// Members of the former view that are gone.
    pub left: Vec<UserName>,
    /// Those of the members in `left` that did not take part, because they were suspected or are in another view.
    pub lost: Vec<NamedNode>,
    /// Whether some of the new members come from another view.
    pub merged: bool,
    /// The view that each member comes from, by rank. `None` for a member without a former view.
    pub origins: Vec<Option<ViewId>>,
    /// Number of fragments that wait for each member's application, by rank.
    pub backlogs: Vec<u64>,
    /// The participants' combined knowledge of all messages ever sent.
    pub known: Digest,
    /// Whether this node has left: it took part in the change, but is not a member of the new view.
    pub out: bool,
}

/// The membership of one group at one node.
#[derive(Clone, Debug)]
pub struct Membership {
    me: Member,
    order: Order,
    rng: Rng,
    suspect_after: Duration,
    view: Option<Arc<View>>,
    /// Length of the group's sequence when the view began.
    position: u64,
    /// The highest attempt that this node has ever promised.
    promised: Option<ViewId>,
    /// The highest known attempt number. This node's attempts use higher ones.
    seen: u64,
    /// Number of this node's attempts since its view began.
    attempts: u64,
    /// Number of these in which it could not fetch the cut itself.
    failed_fetches: u32,
    change: Option<ViewChange>,
    attempt: Option<Attempt>,
    /// The key of the group and the nodes that know it, if the group is secret.
    key_holders: Option<KeyHolders>,
    roster: Roster,
    bulk: BulkTransfer,
    /// Whether this node, while joining, may found the group.
    may_found: bool,
    hesitation: Hesitation,
    /// Until when it waits for members before that, if it has no one to ask who they are.
    found_at: Option<Instant>,
    /// The nodes that are said to be in the group, and until when it waits for a beacon of each.
    awaited: Vec<(Incarnation, Instant)>,
    leaving: bool,
    /// Whether the view must be replaced even if its members stay the same.
    needs_renewal: bool,
    joining_since: Instant,
    request_at: Instant,
    standoff: Standoff,
    ready_at: Instant,
    /// Since when there has been a reason for a change without any attempt.
    reason_since: Option<Instant>,
    /// How long this node waits for the coordinator before it starts an attempt itself.
    patience: Duration,
    /// Number of this node's attempts that were refused in a row.
    refusals: u32,
    overflow: Overflow,
    /// Members that did not respond in this node's last attempt. The next attempt leaves them out.
    silent: BTreeSet<MemberId>,
    /// Members whose bad links have held up this view.
    holdups: BTreeMap<MemberId, probation::Holdup>,
    /// Whether only this node may know the reason for a change, so that it must not wait for the coordinator.
    is_urgent: bool,
    exclusions: Exclusions,
    /// Nodes that are relevant to this group.
    peers: BTreeSet<Incarnation>,
    /// Relevant nodes that have not been passed to the mesh yet.
    wanted: Vec<NodeContact>,
    remind_at: Instant,
    outbox: BTreeMap<Incarnation, Vec<Frame<'static>>>,
    beacons: BTreeSet<Incarnation>,
    outcomes: Vec<MembershipOutcome>,
    check_at: Option<Wakeup>,
}

impl Membership {
    /// Creates the membership of a joining node. It founds the group if it has no contacts.
    pub fn new(now: Instant, me: Member, order: Order, suspect_after: Duration, seed: u64) -> Membership {
        let mut rng = Rng::from_seed(seed);
        let patience = rng.between(suspect_after / 2, suspect_after);
        Membership {
            order,
            rng,
            suspect_after,
            view: None,
            position: 0,
            promised: None,
            seen: 0,
            attempts: 0,
            failed_fetches: 0,
            change: None,
            attempt: None,
            key_holders: None,
            roster: Roster::default(),
            bulk: BulkTransfer::new(me.id.join, suspect_after),
            me,
            may_found: true,
            hesitation: Hesitation::default(),
            found_at: None,
            awaited: Vec::new(),
            leaving: false,
            needs_renewal: false,
            joining_since: now,
            request_at: now,
            standoff: Standoff::default(),
            ready_at: now,
            reason_since: None,
            patience,
            refusals: 0,
            overflow: Overflow::default(),
            silent: BTreeSet::new(),
            holdups: BTreeMap::new(),
            is_urgent: false,
            exclusions: Exclusions::default(),
            peers: BTreeSet::new(),
            wanted: Vec::new(),
            remind_at: now,
            outbox: BTreeMap::new(),
            beacons: BTreeSet::new(),
            outcomes: Vec::new(),
            check_at: None,
        }
    }

    /// Makes this joining node give up instead of founding the group.
    pub fn require_members(&mut self) {
        self.may_found = false;
    }

    /// Sets whether to give another view time to admit a joiner first.
    pub fn set_hesitant(&mut self, is_on: bool) {
        self.hesitation.is_on = is_on;
    }

    /// Returns this node as a member.
    pub fn me(&self) -> &Member {
        &self.me
    }

    /// Returns the group's order.
    pub fn order(&self) -> Order {
        self.order
    }

    /// Returns the current view, or `None` while joining.
    pub fn view(&self) -> Option<&View> {
        self.view.as_deref()
    }

    /// Whether this node has promised a change and not installed a view since.
    pub fn is_frozen(&self) -> bool {
        self.view.is_some() && self.change.is_some()
    }

    /// Adds a node that is said to be in the group.
    pub fn add_contact(&mut self, now: Instant, node: Incarnation, addresses: &Addresses) {
        if node != self.me.id.incarnation {
            self.roster.add_contact(now, node, None, addresses);
            self.wanted.push(NodeContact { incarnation: node, addresses: addresses.clone() });
            self.refresh_peers();
            if self.view.as_ref().is_none_or(|view| view.rank_of_node(node).is_none()) {
                self.beacons.insert(node);
            }
        }
    }

    /// Starts leaving. The node's last message must have entered the view before.
    pub fn leave(&mut self) {
        self.leaving = true;
        self.beacon_all();
    }

    /// Requests a replacement for the current view, even if its members stay the same.
    pub fn renew(&mut self) {
        self.needs_renewal = true;
    }

    /// Whether this node is relevant to the group: a member, a participant, or a node to look for.
    pub fn knows(&self, node: Incarnation) -> bool {
        self.peers.contains(&node)
    }

    /// Whether a beacon of this node is known.
    pub(crate) fn has_heard(&self, node: Incarnation) -> bool {
        self.roster.node(node).is_some()
    }

    /// Returns the nodes that are relevant to this group.
    pub fn peers(&self) -> impl Iterator<Item = Incarnation> + '_ {
        self.peers.iter().copied()
    }

    /// Returns the nodes that have become relevant since the last call, with their possible addresses.
    pub fn take_wanted(&mut self) -> Vec<NodeContact> {
        std::mem::take(&mut self.wanted)
    }

    /// Recomputes which nodes are relevant to this group.
    fn refresh_peers(&mut self) {
        let members = self.view.iter().flat_map(|view| &view.members);
        let prepares = self.change.iter().map(|change| &change.prepare);
        let prepares = prepares.chain(self.attempt.iter().map(|attempt| &attempt.prepare));
        let members = members.chain(prepares.flat_map(|prepare| &prepare.participants));
        let members = members.map(|member| (member.id.incarnation, &member.addresses));
        let all = members.chain(self.roster.contacts()).filter(|&(node, _)| node != self.me.id.incarnation);
        let mut peers = BTreeSet::new();
        for (node, addresses) in all {
            if peers.insert(node) && !self.peers.contains(&node) {
                self.wanted.push(NodeContact { incarnation: node, addresses: addresses.clone() });
            }
        }
        self.peers = peers;
        self.bulk.retain(|peer| self.peers.contains(&peer));
        if self.outbox.len() > OUTBOX_PEERS_MAX {
            self.outbox.retain(|peer, _| self.peers.contains(peer));
        }
    }

    /// Requests the messages before a view from this node.
    ///
    /// The same request is not sent again while it is still in flight.
    pub fn request_history(&mut self, node: Incarnation, request: &BulkMessage, is_repeated: bool) {
        if !is_repeated || !self.bulk.is_sending(node, BulkKind::HistoryRequest) {
            self.bulk.send(node, request);
        }
    }

    /// Sends this node the messages before a view, unless an earlier answer is still in flight.
    pub fn send_history(&mut self, node: Incarnation, chunk: impl FnOnce() -> HistoryChunk) {
        if !self.bulk.is_sending(node, BulkKind::HistoryChunk) {
            self.bulk.send(node, &BulkMessage::HistoryChunk(chunk()));
        }
    }

    /// Whether all members of the view have confirmed that they installed it.
    pub fn is_installed_everywhere(&self) -> bool {
        let Some(view) = &self.view else { return true };
        let there = |m: &Member| self.roster.node(m.id.incarnation).is_some_and(|n| n.view >= Some(view.id));
        view.members.iter().all(|m| m.id == self.me.id || there(m))
    }

    /// Whether the membership needs to know this relevant node's present state.
    pub fn awaits(&self, now: Instant, mesh: &Mesh, node: Incarnation) -> bool {
        let Some(view) = &self.view else { return true };
        let is_changing = self.change.is_some() || self.attempt.is_some() || self.reason_since.is_some();
        let is_standoff = self.standoff.has_begun(now, mesh);
        let has_applicant = self.roster.applicants(now, mesh).any(|it| it.view.is_none() || !is_standoff);
        if is_changing || has_applicant || self.bulk.is_sending_to(node) {
            return true;
        }
        self.roster.node(node).is_none_or(|known| {
            // Only heartbeats show that a link has recovered.
            let is_elsewhere = known.view.is_some() && view.rank_of_node(node).is_none();
            let stays_apart = is_standoff && is_elsewhere && !self.roster.is_on_probation(now, mesh, node);
            (known.view != Some(view.id) && !stays_apart) || known.beacon.frozen || known.beacon.leaving
        })
    }

    /// Notes that a view in reach has changed, so that a merge may be possible now.
    fn end_standoff(&mut self, now: Instant, mesh: &Mesh) {
        if self.standoff.has_begun(now, mesh) {
            self.request_at = now;
        }
        self.standoff.news_at = now;
    }

    /// Adds a beacon to the heartbeat that is about to leave for this node.
    pub fn heartbeat(&mut self, node: Incarnation) {
        self.beacons.insert(node);
    }

    /// Handles a beacon, whose sender is in `view`. Returns whether it has any news; most have none.
    pub fn handle_beacon(
        &mut self,
        cx: &mut Context<'_>,
        from: Incarnation,
        view: Option<ViewId>,
        beacon: Beacon,
    ) -> bool {
        if beacon.member.incarnation != from {
            return false;
        }
        if self.view.is_none() {
            view.into_iter().for_each(|view| self.learn(view));
        }
        let news = self.roster.handle_beacon(cx.now, view, beacon);
        if news == BeaconNews::First && !cx.mesh.suspects(from) {
            self.beacons.insert(from);
        }
        if news != BeaconNews::None {
            self.end_standoff(cx.now, cx.mesh);
        }
        news != BeaconNews::None
    }

    /// Handles a request to join.
    ///
    /// It comes from the joining node itself, which is in `view` now, or from a member of this node's view that
    /// forwards it. From a member of another view it is only a hint which node to look for.
    pub fn handle_join(
        &mut self,
        cx: &mut Context<'_>,
        from: Incarnation,
        address: Option<SocketAddr>,
        view: Option<ViewId>,
        join: JoinRequest,
    ) {
        let mut member = join.member;
        let node = member.id.incarnation;
        if self.view.as_ref().is_none_or(|mine| mine.contains(member.id)) {
            return;
        }
        if view.is_none() && self.hesitation.ignores_request(cx.now) {
            return;
        }
        let direct = from == node;
        if direct && let Some(address) = address.filter(|address| !member.addresses.contains(address)) {
            member.addresses.truncate(member.addresses.capacity() - 1);
            member.addresses.push(address);
        }
        self.roster.add_contact(cx.now, node, Some(member.name), &member.addresses);
        self.wanted.push(NodeContact { incarnation: node, addresses: member.addresses.clone() });
        self.refresh_peers();
        let mine = self.view.as_ref().map(|mine| mine.id);
        if !direct && view != mine {
            return;
        }
        if direct
            && view.is_none()
            && let Some(leader) = self.view_leader(cx).filter(|&leader| leader != self.me.id.incarnation)
        {
            self.post(leader, Frame::Join(Box::new(JoinRequest { member: member.clone() })));
        }
        self.roster.add_applicant(cx.now, member, view.filter(|_| direct));
    }

    /// Handles a refusal.
    ///
    /// The sender does not admit this node, or is not in the group at all. In the second case it does not count as a
    /// present member either.
    pub fn handle_refuse(&mut self, from: Incarnation, refuse: JoinRefused) {
        if refuse.member != self.me.id {
            return;
        }
        match (refuse.reason, &self.view) {
            (reason @ (Refusal::Full | Refusal::NameTaken), None) if self.change.is_none() => {
                self.outcomes.push(MembershipOutcome::Refused(reason));
            }
            (Refusal::Full | Refusal::NameTaken, _) => {}
            (Refusal::NotHere, view) => {
                let member = view.iter().flat_map(|view| &view.members).find(|m| m.id.incarnation == from);
                self.silent.extend(member.map(|member| member.id));
                if let Some(attempt) = &mut self.attempt {
                    let lacks = attempt.lacking().any(|member| member.id.incarnation == from);
                    attempt.gone |= lacks;
                }
                self.roster.forget(from);
                self.refresh_peers();
            }
        }
    }

    /// Evaluates the membership again. Call this after any input and when a deadline has passed.
    pub fn advance(&mut self, cx: &mut Context<'_>) {
        self.check_at = None;
        if self.is_out() {
            return;
        }
        self.follow_suspicion_time(cx.mesh.suspect_after());
        self.roster.tidy(cx.now, cx.mesh);
        if self.roster.forget_ended(cx.mesh) {
            self.refresh_peers();
        }
        self.update_guard(cx.mesh);
        // A node that comes back asks again.
        for kind in [BulkKind::HistoryRequest, BulkKind::HistoryChunk] {
            self.bulk.give_up_on(kind, |node| cx.mesh.suspects(node));
        }
        if cx.now >= self.remind_at {
            self.remind_at = cx.now + REMIND;
            self.peers.retain(|&node| cx.mesh.knows(node));
            self.refresh_peers();
        }
        self.advance_participant(cx);
        if self.view.is_none() {
            self.advance_joiner(cx);
        } else if self.attempt.is_some() {
            self.advance_attempt(cx);
        } else {
            self.consider(cx);
        }
    }

    /// Adapts the waits to the mesh's suspicion time, which slow round trips may stretch.
    fn follow_suspicion_time(&mut self, suspect_after: Duration) {
        if suspect_after != self.suspect_after {
            let patience =
                self.patience.as_micros() * suspect_after.as_micros() / self.suspect_after.as_micros();
            self.patience = Duration::from_micros(patience as u64);
            self.suspect_after = suspect_after;
        }
    }

    /// Returns the next result. Drain these after each call.
    pub fn poll_outcome(&mut self) -> Option<MembershipOutcome> {
        (!self.outcomes.is_empty()).then(|| self.outcomes.remove(0))
    }

    /// Returns the next deadline.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        Wakeup::earliest(self.check_at, self.bulk.poll_timeout())
    }

    /// Handles that this node has no known path. Frames that are due for it wait for one.
    pub fn hold(&mut self, now: Instant, to: Incarnation) {
        self.bulk.hold(now, to);
    }

    /// Writes what is due for this node. Returns true if more is due than fitted.
    ///
    /// A fragment without an acknowledgement is considered lost after `timeout`.
    #[must_use]
    pub fn write(
        &mut self,
        now: Instant,
        to: Incarnation,
        timeout: Duration,
        group: GroupId,
        packer: &mut Packer,
    ) -> bool {
        let section = Section { group, view: self.view.as_ref().map(|view| view.id) };
        if self.beacons.contains(&to) {
            if let Some(proof) = self.key_proof()
                && !packer.push_in(section, &proof)
            {
                return true;
            }
            if !packer.push_in(section, &Frame::Beacon(self.beacon())) {
                return true;
            }
            self.beacons.remove(&to);
        }
        if let Some(frames) = self.outbox.get_mut(&to) {
            let fit = frames.iter().position(|frame| !packer.push_in(section, frame));
            frames.drain(..fit.unwrap_or(frames.len()));
            if fit.is_some() {
                return true;
            }
            self.outbox.remove(&to);
        }
        self.bulk.write(now, to, timeout, section, packer)
    }

    /// Whether this node has left the group.
    ///
    /// It then took part in the change to a view without it, and stays only for members that have not learned of the
    /// install.
    fn is_out(&self) -> bool {
        self.view.as_ref().is_some_and(|view| !view.contains(self.me.id))
    }

    fn beacon(&self) -> Beacon {
        let view = self.view.as_deref();
        let still_there = |view: &View| {
            view.members
                .iter()
                .filter(|m| m.id == self.me.id || !self.roster.is_elsewhere(view, m.id))
                .count()
        };
        Beacon {
            member: self.me.id,
            rank: view.and_then(|view| view.rank(self.me.id)).unwrap_or(0) as u8,
            members: view.map_or(0, still_there) as u8,
            promised: self.promised,
            frozen: self.is_frozen(),
            leaving: self.leaving,
        }
    }

    /// Queues a beacon for every relevant node.
    fn beacon_all(&mut self) {
        self.refresh_peers();
        self.beacons = self.peers.clone();
    }

    /// Queues a small frame for a node.
    fn post(&mut self, to: Incarnation, frame: Frame<'static>) {
        let frames = self.outbox.entry(to).or_default();
        if !frames.contains(&frame) {
            if frames.len() == OUTBOX_MAX {
                frames.remove(0);
            }
            frames.push(frame);
        }
    }

    /// Schedules the next evaluation for `at` or earlier.
    fn check_by(&mut self, at: Instant, reason: &'static str) {
        self.check_at = Wakeup::earliest(self.check_at, Some(Wakeup { at, reason }));
    }
}
