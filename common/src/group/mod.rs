//! One group at one node: multicast, order and membership combined.
//!
//! [`Group`] routes between them. `active_view::ActiveView` holds a view's messages and exists from one install to the
//! next. [`Group`] itself keeps the state that outlives a view: the membership, the queue of the application's
//! messages, and the events for it.

mod active_view;
mod audit;
mod batch;
mod cast_keys;
mod casting;
mod counts;
mod deliveries;
mod event;
mod flow;
mod history;
mod installing;
mod leaving;
mod message;
mod notices;
mod order_state;
mod outbox;
mod outside_history;
mod received;
mod signer;
mod stored_messages;
mod stuck_view;
mod traffic;
mod unread;
mod vector_clock;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::base::address::Addresses;
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::DELIVERIES_MAX;
use crate::base::logging;
use crate::base::member::NodeContact;
use crate::base::payloads::Payloads;
use crate::base::time::Instant;
use crate::identity::{Author, GroupKey, Member, SecretRng, UserSecret};
use crate::machine::Wakeup;
pub use crate::membership::Known;
use crate::membership::{Context, EndingView, Membership, MembershipOutcome};
use crate::mesh::{Mesh, MeshEvent, Rtt};
pub use crate::multicast::Spread;
use crate::order::{Order, ProposalRule};
use crate::wire::membership::Refusal;
use crate::wire::{Frame, Packer, Section};
pub(crate) use active_view::ActiveView;
pub use batch::Batch;
pub use counts::Counts;
use deliveries::Deliveries;
pub use event::{
    Cause, Delivery, Event, HeldMessage, MemberStatus, MissingNumber, Reached, SendError, ViewInfo,
    ViewMember, WaitsFor,
};
pub use flow::Outstanding;
pub use history::settings::{HistoryBounds, HistorySettings};
use history::store::History;
pub use history::store::{Former, Remembered};
pub use history::stored::StoredMessage;
use leaving::Departure;
pub use message::Message;
use notices::GroupNotices;
pub use order_state::{OrderState, Priority, QueuedMessage};
pub(crate) use outbox::Outbox;
pub use received::Received;
use signer::Signer;
pub(crate) use stuck_view::Watchdog;
pub use vector_clock::{BadClock, VectorClock};

/// Time after which a loss is suspected while no round trip has been measured.
const FIRST_TIMEOUT: Duration = Duration::from_millis(100);
/// Shortest time after which a loss is suspected.
const SHORTEST_TIMEOUT: Duration = Duration::from_millis(20);

/// Settings for a node's behaviour in its groups.
#[derive(Clone, Copy, Debug)]
pub struct GroupSettings {
    /// Time without a datagram from a member after which it is suspected.
    pub suspect_after: Duration,
    /// What is kept for members that join, return or merge.
    pub history: HistorySettings,
    /// Number of deliveries that may wait for the application.
    pub deliveries: usize,
    /// Seed for the random back-offs.
    pub seed: u64,
}

/// One group at this node.
#[derive(Clone, Debug)]
pub struct Group {
    name: GroupName,
    id: GroupId,
    /// The ids that the group had under earlier keys.
    earlier: Vec<GroupId>,
    membership: Membership,
    live: Option<ActiveView>,
    stage: Departure,
    joined: bool,
    /// Whether the application gets [`Delivery::Transitional`] and [`Delivery::Sides`].
    shows_partitions: bool,
    proposal_rule: ProposalRule,
    outbox: Outbox,
    /// Signs this member's messages. `None` if datagrams are not protected.
    signer: Option<Signer>,
    /// The source of the keys for IP multicast, if this member uses it.
    cast_rng: Option<SecretRng>,
    deliveries: Deliveries,
    /// Number of waiting fragments at which delivery pauses.
    deliveries_max: usize,
    /// Last message that each member of the view sent before it, as far as known; 0 for none.
    before: Known,
    /// For each member of the view, the view since which it has been in all of this member's, and in no others.
    together_since: BTreeMap<MemberId, ViewId>,
    /// Since when history from outside the group has waited for the current view.
    outside_waits_since: Option<Instant>,
    /// Counters of the views before the current one.
    former_counts: Counts,
    notices: GroupNotices,
    watchdog: Watchdog,
    now: Instant,
}

impl Group {
    /// Joins a group, or founds it if there are no contacts.
    ///
    /// `former` has the state that an earlier stay left behind.
    pub fn new(
        now: Instant,
        name: GroupName,
        id: GroupId,
        me: Member,
        order: Order,
        former: Remembered,
        settings: GroupSettings,
    ) -> Group {
        Group {
            name,
            id,
            earlier: Vec::new(),
            membership: Membership::new(now, me, order, settings.suspect_after, settings.seed),
            live: None,
            stage: Departure::Member,
            joined: false,
            shows_partitions: false,
            proposal_rule: ProposalRule::default(),
            outbox: Outbox::default(),
            signer: None,
            cast_rng: None,
            deliveries: Deliveries::new(name, History::new(settings.history, former)),
            deliveries_max: settings.deliveries.clamp(1, DELIVERIES_MAX),
            before: Known::new(),
            together_since: BTreeMap::new(),
            outside_waits_since: None,
            former_counts: Counts::default(),
            notices: GroupNotices::new(settings.suspect_after),
            watchdog: Watchdog::default(),
            now,
        }
    }

    /// Returns the group's name.
    pub fn name(&self) -> GroupName {
        self.name
    }

    /// Returns the group's id.
    pub fn id(&self) -> GroupId {
        self.id
    }

    /// Returns the group's order.
    pub fn order(&self) -> Order {
        self.membership.order()
    }

    /// Returns the current view's id, or `None` while joining.
    pub fn view_id(&self) -> Option<ViewId> {
        self.membership.view().filter(|_| self.joined).map(|view| view.id)
    }

    /// Makes the group secret: only nodes that know the key take part. Call this before the first frame is sent.
    pub fn keep_secret(&mut self, key: GroupKey) {
        self.membership.keep_secret(key);
    }

    /// Returns the key of a secret group.
    pub fn key(&self) -> Option<GroupKey> {
        self.membership.key()
    }

    /// Whether only nodes with a key take part.
    pub fn is_secret(&self) -> bool {
        self.membership.is_secret()
    }

    /// Makes this node join only if another one is in the group. Otherwise [`Event::Refused`] follows.
    pub fn require_members(&mut self) {
        self.membership.require_members();
    }

    /// Sets whether to give another view time to admit a joiner first.
    pub(crate) fn set_hesitant(&mut self, is_on: bool) {
        self.membership.set_hesitant(is_on);
    }

    /// Keeps this node from founding the group before these contacts have answered, or `until` has come.
    pub fn await_members(&mut self, nodes: &[Incarnation], until: Instant) {
        self.membership.await_members(nodes, until);
    }

    /// Makes this node wait for members until `at` before it founds the group.
    pub fn found_after(&mut self, at: Instant) {
        self.membership.found_after(at);
    }

    /// Whether this node still waits for members, and none has taken it in.
    pub fn is_sought(&self) -> bool {
        self.stage == Departure::Member && self.membership.is_seeking()
    }

    /// Whether the group is sought and may be founded, and every contact has said that it is in no view either.
    pub(crate) fn is_deserted(&self) -> bool {
        self.is_sought() && self.membership.is_deserted()
    }

    /// Founds a deserted group without waiting any longer.
    pub(crate) fn found(&mut self, now: Instant, mesh: &Mesh) {
        debug_assert!(self.is_deserted(), "a member is joined, and not rivalled");
        self.with_membership(now, mesh, |membership, _| membership.found());
        self.reevaluate(now, mesh);
    }

    /// Reports transitional events and the sides of each view from now on, and a gap before a newcomer's history.
    pub fn show_partitions(&mut self) {
        self.shows_partitions = true;
        self.deliveries.reports_older = true;
    }

    /// Signs this member's messages with the user's key from now on.
    pub fn sign(&mut self, now: Instant, user: UserSecret) {
        let me = self.membership.me();
        self.signer = Some(Signer::new(now, user, Author { group: self.id, member: me.id, name: me.name }));
    }

    /// Returns the nodes that have become relevant since the last call, with their possible addresses.
    pub fn take_wanted(&mut self) -> Vec<NodeContact> {
        self.membership.take_wanted()
    }

    /// Adds a node that is said to be in the group.
    pub fn add_contact(&mut self, now: Instant, node: Incarnation, addresses: &Addresses) {
        self.membership.add_contact(now, node, addresses);
    }

    /// Queues messages, and returns the id of the last. The next call to [`Group::pump`] sends them if there is room.
    pub fn send(&mut self, now: Instant, payloads: Payloads) -> Result<MessageId, SendError> {
        if self.stage != Departure::Member || !self.joined {
            return Err(SendError::NotAMember);
        }
        if !self.outbox.has_room(payloads.size()) {
            self.pump_before(now, Outbox::takes(&payloads));
        }
        Ok(MessageId { sender: self.membership.me().id, count: self.outbox.push(now, payloads)? })
    }
    /// Whether the stay is over. The group can be dropped once its events are taken.
    pub fn is_over(&self) -> bool {
        self.stage == Departure::Over && self.deliveries.is_empty()
    }

    /// Whether there is an event for the application.
    pub fn has_event(&self) -> bool {
        self.deliveries.has_event()
    }

    /// Returns the next item for the application: a whole batch, or else one message of it as an [`Event`].
    #[inline]
    pub fn poll(&mut self, is_whole: bool) -> Option<Delivery> {
        let backlog = self.deliveries.backlog();
        let item = self.deliveries.poll(is_whole);
        if let Some(live) = self.live.as_mut().filter(|_| backlog > 0) {
            live.multicast.set_backlog(self.now, self.deliveries.backlog() as u64);
        }
        if let Some(live) = &mut self.live {
            live.multicast.set_deferred(self.now, self.deliveries.deferred() as u64);
        }
        if item.is_some() {
            self.note_reading();
        }
        item
    }

    /// Sets whether the application puts off reading, so that the acknowledgements do not say that it has the messages.
    pub(crate) fn hold_events(&mut self, is_on: bool) {
        self.deliveries.is_held = is_on;
        if let Some(live) = &mut self.live {
            live.multicast.set_deferred(self.now, self.deliveries.deferred() as u64);
        }
    }

    /// Returns how much waits for the application, in fragments.
    pub fn unread(&self) -> usize {
        self.deliveries.size()
    }

    /// Ends the stay. The result begins the next stay.
    pub fn into_former(self) -> Remembered {
        self.deliveries.into_former(self.id)
    }

    /// Handles a frame of this group.
    ///
    /// Returns whether the membership must be evaluated again. Messages and acknowledgements alone do not require it.
    pub fn handle_frame(&mut self, now: Instant, mesh: &Mesh, received: Received<'_>) -> bool {
        let Received { from, arrival, section, ref frame, .. } = received;
        if self.stage == Departure::Over || !self.membership.admits(from, frame) {
            return false;
        }
        if matches!(frame, Frame::Join(_) | Frame::BulkFragment(_)) && !mesh.has_met(from) {
            // The frame names addresses that this node would try, so its sender must have proven its own address.
            return false;
        }
        self.now = now;
        let current = self.live.as_ref().map(|live| live.view);
        if let Some(view) = section.view.filter(|_| section.view != current) {
            self.with_membership(now, mesh, |membership, cx| membership.handle_installed(cx, from, view));
        }
        match received.frame {
            Frame::Data(_)
            | Frame::PacketNumber(_)
            | Frame::Acks(_)
            | Frame::RepairRequest(_)
            | Frame::Proposals(_)
            | Frame::Decisions(_)
            | Frame::Decided(_)
            | Frame::CastKey(_)
            | Frame::CastProbe
            | Frame::CastHeard(_) => {
                if let Some(live) = self.live.as_mut().filter(|live| Some(live.view) == section.view) {
                    live.handle_frame(now, &received);
                }
                return self.membership.is_frozen();
            }
            Frame::Beacon(beacon) => {
                return self
                    .with_membership(now, mesh, |m, cx| m.handle_beacon(cx, from, section.view, beacon));
            }
            Frame::Join(join) => {
                let address = arrival.address();
                self.with_membership(now, mesh, |m, cx| {
                    m.handle_join(cx, from, address, section.view, *join)
                });
            }
            Frame::Refuse(refuse) => self.membership.handle_refuse(from, refuse),
            Frame::Nack(nack) => self.with_membership(now, mesh, |m, cx| m.handle_nack(cx, from, nack)),
            Frame::Ready(ready) => self.with_membership(now, mesh, |m, cx| m.handle_ready(cx, from, ready)),
            Frame::Install(install) => {
                self.with_membership(now, mesh, |m, cx| m.handle_installed(cx, from, install.attempt));
            }
            Frame::BulkFragment(piece) => {
                self.with_membership(now, mesh, |m, cx| m.handle_bulk(cx, from, &piece));
            }
            Frame::BulkAck(ack) => self.membership.handle_bulk_ack(from, &ack),
            Frame::Hello(_)
            | Frame::Ping(_)
            | Frame::Links(_)
            | Frame::Section(_)
            | Frame::PeerInfo(_)
            | Frame::GroupInfo(_)
            | Frame::PeerHint(_)
            | Frame::KeyProof(_)
            | Frame::App(_)
            | Frame::Buffer(_)
            | Frame::Card(_)
            | Frame::Brief(_)
            | Frame::Rests
            | Frame::LinkReport(_)
            | Frame::Batch(_) => return false,
        }
        true
    }

    /// Handles an event of the mesh.
    pub fn handle_mesh(&mut self, now: Instant, event: MeshEvent) {
        let (node, suspected) = match event {
            MeshEvent::Met(node) => {
                self.membership.handle_met(node);
                (node, false)
            }
            MeshEvent::Suspected(node) => (node, true),
            MeshEvent::Back(node) => (node, false),
        };
        let Some(rank) = self.membership.view().and_then(|view| view.rank_of_node(node)) else { return };
        let Some(live) = &mut self.live else { return };
        live.multicast.suspected(now, rank, suspected);
        let (group, member) = (self.name, live.names[rank]);
        let event = match suspected {
            true => self.notices.suspected(group, member),
            false => self.notices.back(group, member),
        };
        event.into_iter().for_each(|event| self.deliveries.push_news(now, event));
    }

    /// Evaluates the whole group again, after input and when a deadline has passed.
    pub fn reevaluate(&mut self, now: Instant, mesh: &Mesh) {
        if matches!(self.stage, Departure::Over) {
            return;
        }
        if let Some(live) = &mut self.live {
            live.multicast.handle_timeout(now);
            if !live.multicast.is_frozen()
                && self.watchdog.is_stuck(now, live.progress(), mesh.suspect_after())
            {
                logging::info!("{}: no progress for too long; replacing the view", self.name);
                self.membership.renew();
            }
        }
        self.share_history();
        self.with_membership(now, mesh, |membership, cx| membership.advance(cx));
        self.advance_catch_up(now, mesh);
        self.pump(now);
        self.advance_notices(now, mesh);
        self.advance_leave(now, mesh);
    }

    /// Delivers and sends all that can be delivered and sent.
    pub fn pump(&mut self, now: Instant) {
        self.pump_before(now, false);
    }

    /// Like [`Group::pump`]. If `more_follow`, an empty outbox is not the end of a burst.
    fn pump_before(&mut self, now: Instant, more_follow: bool) {
        self.now = now;
        let Some(live) = &mut self.live else { return };
        if live.multicast.is_frozen() || matches!(self.stage, Departure::Out(_) | Departure::Over) {
            return;
        }
        loop {
            while !self.outbox.is_empty() {
                let is_whole = live.has_batches() && !self.signer.as_mut().is_some_and(|it| it.is_due(now));
                let Some(queued) = self.outbox.pop_if(is_whole, |len| live.can_send(len)) else { break };
                let is_last = self.outbox.is_empty() && !more_follow;
                let signer = self.signer.as_mut();
                let proof =
                    signer.and_then(|signer| signer.sign(now, queued.count, &queued.payloads, is_last));
                live.send(now, queued, proof);
            }
            if !live.deliver(now, self.name, self.deliveries_max, &mut self.deliveries) {
                break;
            }
        }
        if self.outbox.is_writable_again() {
            self.deliveries.push(now, Event::Writable { group: self.name });
        }
        self.watch(now);
    }

    /// Prepares the beacon and the acknowledgements that go out with a heartbeat to this node.
    pub fn heartbeat(&mut self, node: Incarnation) {
        self.membership.heartbeat(node);
        let rank = self.membership.view().and_then(|view| view.rank_of_node(node));
        if let Some((rank, live)) = rank.zip(self.live.as_mut()) {
            live.heartbeat(rank);
        }
    }

    /// Passes on the round trip that the mesh has measured.
    pub fn set_rtt(&mut self, node: Incarnation, rtt: Option<Rtt>) {
        let rank = self.membership.view().and_then(|view| view.rank_of_node(node));
        if let Some((rank, live)) = rank.zip(self.live.as_mut()) {
            live.set_rtt(rank, rtt);
        }
    }

    /// Passes on the route that the mesh has chosen.
    pub fn follow_route(&mut self, mesh: &Mesh, node: Incarnation) {
        if let Some(live) = &mut self.live
            && let Some(rank) = live.rank(node)
        {
            live.multicast.set_route(rank, mesh.direct_address(node).is_some(), mesh.next_hop(node));
        }
    }

    /// Whether several retransmissions in a row to this node have had no answer.
    pub fn has_timeouts(&self, node: Incarnation) -> bool {
        let Some(live) = &self.live else { return false };
        live.rank(node).is_some_and(|rank| live.multicast.has_timeouts(rank))
    }

    /// Whether the group waits for this node, so that it must notice if the node fails.
    pub fn awaits(&self, now: Instant, mesh: &Mesh, node: Incarnation) -> bool {
        if self.stage == Departure::Over || !self.knows(node) {
            return false;
        }
        if self.stage != Departure::Member || self.membership.awaits(now, mesh, node) {
            return true;
        }
        let Some((live, rank)) = self.live.as_ref().and_then(|live| Some((live, live.rank(node)?))) else {
            return false;
        };
        live.awaits(rank)
            || !self.outbox.is_empty()
            || self.notices.may_blame(now, live.names[rank])
            || self.deliveries.late_source() == Some(live.names[rank])
    }

    /// Writes what is due for this node. Returns true if more is due than fitted.
    #[must_use]
    pub fn write(&mut self, now: Instant, node: Incarnation, mesh: &Mesh, packer: &mut Packer) -> bool {
        let timeout = mesh.rtt(node).map_or(FIRST_TIMEOUT, |rtt| rtt.timeout().max(SHORTEST_TIMEOUT));
        let timeout = if mesh.rests() { mesh.repeat_after(timeout) } else { timeout };
        self.membership.write(now, node, timeout, self.id, packer) || self.write_traffic(now, node, packer)
    }

    /// Discards messages that are due for a node without a known path. They will be repeated; all else waits.
    pub fn discard(&mut self, now: Instant, node: Incarnation, packer: impl Fn() -> Packer) {
        self.membership.hold(now, node);
        let rank = self.membership.view().and_then(|view| view.rank_of_node(node));
        let Some((rank, live)) = rank.zip(self.live.as_mut()) else { return };
        let section = Section { group: self.id, view: Some(live.view) };
        live.discard(now, rank, section, packer);
    }

    /// Whether this node is relevant to this group.
    pub fn knows(&self, node: Incarnation) -> bool {
        self.membership.knows(node)
    }

    /// Whether a node has shown its state in this group.
    pub(crate) fn has_heard(&self, node: Incarnation) -> bool {
        self.membership.has_heard(node)
    }

    /// Whether a relevant node has also proven that it knows the key, if there is one.
    pub(crate) fn may_take_part(&self, node: Incarnation) -> bool {
        self.membership.may_take_part(node)
    }

    pub(crate) fn view_size(&self) -> usize {
        self.membership.view().map_or(0, |view| view.members.len())
    }

    /// Returns the nodes that are relevant to this group.
    pub fn peers(&self) -> impl Iterator<Item = Incarnation> + '_ {
        self.membership.peers()
    }

    /// Returns the name of the user behind a node of this group.
    pub fn name_of(&self, node: Incarnation) -> Option<UserName> {
        self.membership.name_of(node)
    }

    /// Returns the next deadline.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        if self.stage == Departure::Over {
            return None;
        }
        let multicast = self.live.as_ref().and_then(ActiveView::poll_timeout);
        let paused = self.live.as_ref().is_some_and(|live| live.paused && !live.multicast.is_frozen());
        let resume = (paused && self.deliveries.size() < self.deliveries_max.div_ceil(2))
            .then_some(Wakeup { at: self.now, reason: "group: continue deliveries" });
        Wakeup::earliest(Wakeup::earliest(self.upkeep_timeout(), multicast), resume)
    }

    /// Returns the next deadline of all but the frames about messages.
    pub(crate) fn upkeep_timeout(&self) -> Option<Wakeup> {
        let others = [self.stage.deadline(), self.deliveries.poll_timeout(), self.notices.poll_timeout()];
        others.into_iter().fold(self.membership.poll_timeout(), Wakeup::earliest)
    }

    /// Returns the current view.
    pub fn view(&self) -> Option<ViewInfo> {
        let view = self.membership.view().filter(|_| self.joined)?;
        let members = view.members.iter();
        let members = members.map(|m| ViewMember { id: m.id, name: m.name, key: m.user_key() }).collect();
        Some(ViewInfo { id: view.id, order: self.membership.order(), members })
    }

    /// Returns how each member is reached. The mesh knows the relays.
    pub fn members(&self, now: Instant, mesh: &Mesh) -> Vec<MemberStatus> {
        let me = self.membership.me().id;
        let status = |id: MemberId| match id == me {
            true => Reached::Me,
            false if mesh.reaches(now, id.incarnation) && !mesh.suspects(id.incarnation) => Reached::Direct,
            false => Reached::No,
        };
        let members = self.membership.view().into_iter().flat_map(|view| &view.members);
        let rtt = |id: MemberId| mesh.rtt(id.incarnation).map(|rtt| rtt.smoothed);
        members
            .map(|m| MemberStatus { id: m.id, name: m.name, reached: status(m.id), rtt: rtt(m.id) })
            .collect()
    }

    /// Returns a member that fits, unless it is this node or suspected.
    pub fn find(&self, mesh: &Mesh, fits: impl Fn(&Member) -> bool) -> Option<&Member> {
        let members = self.membership.view().filter(|_| self.joined)?.members.iter();
        let other = |m: &&Member| m.id != self.membership.me().id && !mesh.suspects(m.id.incarnation);
        members.filter(other).find(|member| fits(member))
    }

    /// Returns a member of the current view.
    pub fn member(&self, id: MemberId) -> Option<&Member> {
        self.membership.view()?.members.iter().find(|member| member.id == id)
    }

    /// Returns the messages that are received but not delivered, and what they wait for.
    pub fn held(&self) -> Vec<HeldMessage> {
        let received = self.live.iter().flat_map(|live| live.held(&self.before));
        self.deliveries.held().chain(received).collect()
    }

    /// Whether this member has delivered a message, in this view or earlier.
    pub fn has_delivered(&self, id: MessageId) -> bool {
        let here = self.live.iter().flat_map(|live| live.known());
        let is_known = |last: MessageId| last.sender == id.sender && id.count <= last.count;
        here.into_iter().any(is_known) || self.deliveries.knows(id)
    }

    /// Returns how far a message of the current view has come at each member except this one and the sender.
    pub fn spread(&self, id: MessageId) -> Vec<(UserName, Spread)> {
        self.live.as_ref().map(|live| live.spread(id)).unwrap_or_default()
    }

    fn with_membership<T>(
        &mut self,
        now: Instant,
        mesh: &Mesh,
        call: impl FnOnce(&mut Membership, &mut Context<'_>) -> T,
    ) -> T {
        let deliveries = &self.deliveries;
        let is_member = self.live.is_some();
        let known = &|delivered| match is_member {
            true => deliveries.known_with(delivered),
            false => deliveries.history.stored(),
        };
        let prior = self.live.as_mut().map(|live| live as &mut dyn EndingView);
        let unread = self.deliveries.size() as u64;
        let result = call(&mut self.membership, &mut Context { now, mesh, prior, known, unread });
        while let Some(outcome) = self.membership.poll_outcome() {
            match outcome {
                MembershipOutcome::Installed(installed) => self.install(now, mesh, *installed),
                MembershipOutcome::Refused(reason) => self.refused(reason),
                MembershipOutcome::MergeRefused => {
                    self.deliveries.push_news(now, Event::MergeRefused { group: self.name })
                }
                MembershipOutcome::HistoryRequest(from, request, comparison) => {
                    self.handle_history_request(now, from, &request, comparison.as_ref())
                }
                MembershipOutcome::HistoryChunk(from, chunk) => self.handle_history_chunk(now, from, chunk),
                MembershipOutcome::Alone(cut) => self.end_alone(now, &cut),
            }
        }
        result
    }

    fn refused(&mut self, reason: Refusal) {
        self.deliveries.push(self.now, Event::Refused { group: self.name, reason });
        self.stage = Departure::Over;
    }
}
