//! Connects the multicast and the order, for one view of a group.
//!
//! The [`Multicast`] gets every message to every member, in each sender's own order. The [`DeliveryOrder`] decides when the
//! application gets it. Neither calls the other, and a message passes through both:
//!
//! 1. The order stamps it, with a vector clock or a first priority, and the multicast numbers it: [`ActiveView::send`].
//! 2. Both write their frames for each member: data and acknowledgements, proposals and decisions: [`ActiveView::write`].
//! 3. At a receiver, each frame goes to the one that it is for: [`ActiveView::handle_traffic`].
//! 4. A complete message moves from the multicast to the order, which holds it back until its turn: [`ActiveView::take`].
//! 5. It is then queued for the application, and the multicast learns of the room that this makes: [`ActiveView::deliver`].
//!
//! When members come or go, the membership freezes the view, and has it fetch what it lacks ([`EndingView`]).
//! [`ActiveView::finish`] delivers its last messages, and the next view begins with a new multicast and a new order.

use std::sync::Arc;

use super::cast_keys::Casting;
use super::deliveries::Deliveries;
use super::history::proofs::{MessageProof, MessageProofs};
use super::history::store::StoredBatch;
use super::outbox::Queued;
use super::stuck_view::Progress;
use super::{Batch, Delivery, HeldMessage, MissingNumber, Received, VectorClock, WaitsFor};
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId, Rank, UserName, ViewId};
use crate::base::limits::MEMBERS_MAX;
use crate::base::payloads::Payloads;
use crate::base::rank_set::RankSet;
use crate::base::time::Instant;
use crate::identity::{Author, AuthorProof};
use crate::machine::Wakeup;
use crate::membership::{EndingView, Known, View};
use crate::mesh::{Mesh, Rtt};
use crate::multicast::{Arrived, Multicast, Spread};
use crate::order::{Awaited, DeliveryOrder, Order, OrderReport, OrderStamp, Ordered, RankClock};
use crate::wire::membership::{Holdings, PriorCut};
use crate::wire::multicast::Head;
use crate::wire::{EncodedSection, Frame, Outgoing, Packer, Section, Traffic};

/// The messages of one view, from its install to the next.
#[derive(Clone, Debug)]
pub(crate) struct ActiveView {
    pub(crate) view: ViewId,
    pub(super) section: EncodedSection,
    pub(crate) multicast: Multicast,
    pub(super) names: Arc<[UserName]>,
    /// Whether delivery is paused because the application's queue is full.
    pub(crate) paused: bool,
    pub(crate) order: DeliveryOrder,
    pub(super) members: Vec<MemberId>,
    /// `Some` if this member uses IP multicast.
    pub(super) casting: Option<Box<Casting>>,
    /// Count of each member's last delivered message, or 0 if there is none.
    counts: RankClock,
    group: GroupId,
    proofs: MessageProofs,
    /// The other members that have not shown that they read batches.
    unbatched: Vec<Rank>,
}

/// The first message in the queue, which waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QueueHead {
    pub(crate) sender: Rank,
    pub(crate) index: u64,
    /// Number of the sender's fragments that were here at the first check, this message included.
    pub(super) upto: u64,
}

impl ActiveView {
    /// Starts a view's messages with what the mesh already knows of its members.
    ///
    /// Returns `None` if this node is not a member.
    pub(crate) fn new(
        now: Instant,
        mesh: &Mesh,
        group: GroupId,
        view: &View,
        me: MemberId,
        order: Order,
        position: u64,
    ) -> Option<ActiveView> {
        let me = view.rank(me)?;
        let mut multicast = Multicast::new(now, me, view.members.len());
        for (rank, member) in view.members.iter().enumerate().filter(|&(rank, _)| rank != me) {
            multicast.suspected(now, rank, mesh.suspects(member.id.incarnation));
        }
        let mut live = ActiveView {
            view: view.id,
            section: EncodedSection::new(Section { group, view: Some(view.id) }),
            multicast,
            names: view.members.iter().map(|member| member.name).collect(),
            paused: false,
            order: DeliveryOrder::new(order, me, view.members.len(), position),
            members: view.members.iter().map(|member| member.id).collect(),
            counts: view.members.iter().map(|_| 0).collect(),
            casting: None,
            group,
            proofs: MessageProofs::default(),
            unbatched: (0..view.members.len()).filter(|&rank| rank != me).collect(),
        };
        for (rank, node) in view.members.iter().map(|member| member.id.incarnation).enumerate() {
            live.set_rtt(rank, mesh.rtt(node));
            live.handle_brief(mesh, node);
            mesh.buffer(node).into_iter().for_each(|bytes| live.handle_buffer(node, bytes));
        }
        Some(live)
    }

    /// Handles a node's report of its receive buffer.
    pub(crate) fn handle_buffer(&mut self, node: Incarnation, bytes: u32) {
        if let Some(rank) = self.rank(node) {
            self.multicast.set_buffer(rank, bytes as usize);
            self.unbatched.retain(|&other| other != rank);
        }
    }

    /// Lets confirmations for a node wait, if it has shown that it can wait for them.
    pub(super) fn handle_brief(&mut self, mesh: &Mesh, node: Incarnation) {
        if let Some((rank, delay)) = self.rank(node).zip(mesh.confirmation_delay(node)) {
            self.multicast.confirm_within(rank, delay);
            self.order.confirm_within(rank, delay);
        }
    }

    /// Whether a message waits for this member, or has not reached its application.
    pub(super) fn awaits(&self, rank: Rank) -> bool {
        self.multicast.awaits(rank) || self.order.awaits(rank)
    }

    /// Whether all members read batches.
    pub(super) fn has_batches(&self) -> bool {
        self.unbatched.is_empty()
    }

    pub(super) fn rank(&self, node: Incarnation) -> Option<Rank> {
        self.members.iter().position(|member| member.incarnation == node)
    }

    pub(crate) fn handle_frame(&mut self, now: Instant, received: &Received<'_>) {
        let Some(from) = self.rank(received.from) else { return };
        match &received.frame {
            Frame::RepairRequest(request) => self.multicast.handle_request(from, request),
            Frame::CastKey(_) | Frame::CastProbe | Frame::CastHeard(_) => {
                self.handle_cast_frame(now, from, received)
            }
            frame => {
                if let Some(traffic) = frame.traffic() {
                    self.handle_traffic(now, from, traffic);
                }
            }
        }
    }

    /// Step 3: hands a frame to the multicast or to the order.
    #[inline(always)]
    pub(super) fn handle_traffic(&mut self, now: Instant, from: Rank, frame: Traffic<'_>) {
        match frame {
            Traffic::Data(data) => self.multicast.handle_data(now, from, data),
            Traffic::PacketNumber(number) => self.multicast.handle_packet(now, from, number),
            Traffic::Acks(acks) => self.multicast.handle_acks(now, from, acks),
            _ => self.order.handle_traffic(from, frame),
        }
    }

    pub(crate) fn can_send(&self, len: usize) -> bool {
        self.multicast.can_send(len) && self.order.can_send()
    }

    /// Step 1: sends a batch, with this member's signature if there is one.
    pub(crate) fn send(&mut self, now: Instant, queued: Queued, proof: Option<Box<AuthorProof>>) {
        let Queued { count, sent_at, payloads } = queued;
        let OrderStamp { deps, proposal } = self.order.stamp(payloads.len() as u64);
        let head = Head { count, earlier: payloads.len() as u16 - 1, deps, proposal, sent_at, proof };
        self.multicast.send(now, head, payloads.into_wire());
    }

    /// Whether [`ActiveView::write`] may have something for this member.
    #[inline]
    pub(super) fn is_due(&mut self, now: Instant, to: Rank) -> bool {
        self.order.is_due(now, to)
            || self.multicast.is_due(now, to)
            || self.casting.as_ref().is_some_and(|casting| casting.is_due(to))
    }

    /// Step 2: writes the frames that are due for one member. Returns whether more is due than fitted.
    pub(crate) fn write(&mut self, out: &mut Outgoing<'_>) -> bool {
        if self.casting.as_mut().is_some_and(|casting| casting.write(out)) {
            return true;
        }
        // The simulator goes on, and so checks that this is right.
        let must_stay_empty = !out.packer.has_frames() && !self.is_due(out.now, out.to);
        if must_stay_empty && !cfg!(debug_assertions) {
            return false;
        }
        out.packer.expect_section(&self.section);
        // A confirmation of the order rides on the multicast's frames too.
        let is_full = self.order.write(out)
            || self.multicast.write(out)
            || !out.packer.is_empty() && self.order.write_confirmation(out);
        debug_assert!(!must_stay_empty || !out.packer.has_frames(), "is_due has overlooked a frame");
        is_full
    }

    /// Discards what is due for a member while it has no known path. It will be repeated.
    pub(crate) fn discard(&mut self, now: Instant, to: Rank, section: Section, packer: impl Fn() -> Packer) {
        self.order.discard(to);
        while self.multicast.write(&mut Outgoing { now, to, section, packer: &mut packer() }) {}
    }

    pub(crate) fn heartbeat(&mut self, to: Rank) {
        self.multicast.heartbeat(to);
        self.order.heartbeat(to);
    }

    pub(crate) fn set_rtt(&mut self, to: Rank, rtt: Option<Rtt>) {
        if let Some(rtt) = rtt {
            self.multicast.set_rtt(to, rtt.smoothed, rtt.variation);
            self.order.set_timeout(to, rtt.timeout());
        }
    }

    pub(crate) fn poll_timeout(&self) -> Option<Wakeup> {
        let casting = self.casting.as_ref().and_then(|casting| casting.poll_timeout());
        Wakeup::earliest(Wakeup::earliest(self.multicast.poll_timeout(), self.order.poll_timeout()), casting)
    }

    /// Step 5: delivers messages while fewer than `max` fragments wait for the application.
    ///
    /// Returns whether any message was delivered.
    pub(super) fn deliver(
        &mut self,
        now: Instant,
        group: GroupName,
        max: usize,
        out: &mut Deliveries,
    ) -> bool {
        let (mut last, mut senders) = ([0; MEMBERS_MAX], RankSet::default());
        self.paused = loop {
            if out.size() >= max {
                break true;
            }
            let Some(ordered) = self.take() else { break false };
            last[ordered.sender] = ordered.index;
            senders.insert(ordered.sender);
            out.push(now, Delivery::Batch(self.batch(group, ordered)));
            if let Some(batch) = out.history.given_up.take() {
                self.multicast.reuse(batch);
            }
        };
        let has_delivered = senders != RankSet::default();
        for sender in senders {
            self.multicast.delivered(now, sender, last[sender]);
        }
        self.multicast.set_deferred(now, out.deferred() as u64);
        has_delivered
    }

    /// Step 4: returns the next deliverable message. The acknowledgements do not yet say that the application has it.
    ///
    /// The order gets all messages that have arrived before it is asked again. That takes less time than asking it
    /// after each.
    pub(crate) fn take(&mut self) -> Option<Ordered> {
        if let Some(ordered) = self.order.poll_deliver() {
            return Some(ordered);
        }
        let first = self.multicast.poll_message()?;
        self.accept(first);
        while let Some(arrived) = self.multicast.poll_message() {
            self.accept(arrived);
        }
        self.order.poll_deliver()
    }

    fn accept(&mut self, mut arrived: Arrived) {
        let (group, sender) = (self.group, arrived.sender);
        let author = || Author { group, member: self.members[sender], name: self.names[sender] };
        self.proofs.note(&mut arrived, author);
        self.order.accept(arrived);
    }

    /// Ends the view and delivers what the cut still allows. `transitional` precedes the messages that are not uniform.
    ///
    /// Each message that the order then still holds back depends on one that no member has. All members discard the
    /// same ones.
    pub(super) fn finish(
        &mut self,
        now: Instant,
        group: GroupName,
        cut: &PriorCut,
        mut transitional: Option<Delivery>,
        out: &mut Deliveries,
    ) {
        self.multicast.release(&cut.upto);
        self.order.finish();
        while let Some(ordered) = self.take() {
            if let Some(transitional) = transitional.take_if(|_| ordered.uniform != Some(true)) {
                out.push(now, transitional);
            }
            out.push(now, Delivery::Batch(self.batch(group, ordered)));
        }
        transitional.into_iter().for_each(|transitional| out.push(now, transitional));
    }

    /// Returns the view's progress if anything waits for other members.
    pub(crate) fn progress(&self) -> Option<Progress> {
        let mut progress = Progress::default();
        for (sender, stream) in progress[1..].iter_mut().enumerate().take(self.members.len()) {
            *stream = self.multicast.awaited_after(sender);
        }
        let waits = progress.iter().any(Option::is_some) || self.order.is_holding();
        if !waits || self.paused {
            return None;
        }
        let delivered = self.counts.iter().fold(0, |sum: u64, &count| sum.wrapping_add(count));
        progress[0] = Some(delivered.wrapping_add(self.multicast.progress()));
        Some(progress)
    }

    /// Returns the last delivered message of each member.
    pub(super) fn known(&self) -> impl Iterator<Item = MessageId> {
        let last = self.members.iter().zip(&self.counts).filter(|&(_, &count)| count > 0);
        last.map(|(&sender, &count)| MessageId { sender, count })
    }

    /// Returns the messages that are received but not delivered, by sender.
    ///
    /// `before` has the last message that each member sent before this view.
    pub(super) fn held(&self, before: &Known) -> Vec<HeldMessage> {
        let ordered = self.order.held().into_iter().map(|held| {
            let waits_for = match held.waits_for {
                Awaited::Message(of, index) => self.message(of, index, before),
                _ if self.multicast.is_frozen() => WaitsFor::View,
                Awaited::Proposal(of) => WaitsFor::Proposal(self.names[of]),
                Awaited::Decision(of) => WaitsFor::Decision(self.names[of]),
                Awaited::Acknowledgement(of) => WaitsFor::Acknowledgement(self.names[of]),
            };
            (held.sender, held.count, waits_for)
        });
        let beyond = self.multicast.beyond_gaps();
        let beyond = beyond.map(|gap| (gap.sender, gap.count, self.message(gap.sender, gap.lacks, before)));
        let frozen = self.multicast.unread().filter(|_| self.multicast.is_frozen());
        let frozen = frozen.map(|(sender, count)| (sender, count, WaitsFor::View));
        let mut all: Vec<(Rank, u64, WaitsFor)> = ordered.chain(beyond).chain(frozen).collect();
        all.sort_by_key(|&(sender, count, _)| (sender, count));
        let held = all.into_iter().map(|(sender, count, waits_for)| HeldMessage {
            id: MessageId { sender: self.members[sender], count },
            from: self.names[sender],
            waits_for,
        });
        held.collect()
    }

    /// Returns how far a message has come at each member except this one and the sender.
    ///
    /// Returns nothing for a message of another view, or one that many have followed.
    pub(super) fn spread(&self, id: MessageId) -> Vec<(UserName, Spread)> {
        let sender = self.members.iter().position(|member| *member == id.sender);
        let spread = sender.and_then(|sender| self.multicast.spread(sender, id.count));
        spread.into_iter().flatten().map(|(rank, spread)| (self.names[rank], spread)).collect()
    }

    /// Returns the first message in the order's queue, if it waits for a member.
    pub(super) fn first(&self) -> Option<QueueHead> {
        let held = self.order.head()?;
        let upto = self.multicast.contiguous(held.sender);
        Some(QueueHead { sender: held.sender, index: held.index, upto })
    }

    /// Returns the members that the message waits for.
    ///
    /// These are the members not known to hold it. If all hold it, they are the ones whose part in its order is
    /// missing, maybe this node's own.
    pub(super) fn late(&self, first: QueueHead) -> Vec<UserName> {
        let behind: Vec<UserName> =
            self.multicast.behind(first.sender, first.upto).map(|rank| self.names[rank]).collect();
        let lacks = self.order.head().filter(|_| behind.is_empty()).map(|held| held.waits_for.member());
        behind.into_iter().chain(lacks.map(|rank| self.names[rank])).collect()
    }

    /// Returns the members that keep this one from sending a message of `len` bytes.
    pub(super) fn holding_back(&self, len: usize) -> Vec<UserName> {
        self.multicast.holding_back(len).map(|rank| self.names[rank]).collect()
    }

    /// Returns the id of a message that has not arrived, if its sender's count can be known.
    fn message(&self, of: Rank, index: u64, before: &Known) -> WaitsFor {
        let before = self.multicast.sent_before(of).or_else(|| before.get(&self.members[of]).copied());
        let number = match before.and_then(|before| before.checked_add(index)) {
            Some(count) => MissingNumber::Count(count),
            None => MissingNumber::InView(index),
        };
        WaitsFor::Message(self.names[of], number)
    }

    fn batch(&mut self, group: GroupName, ordered: Ordered) -> Batch {
        let Ordered { earlier, sender, index, count, payload, mut clock, position, uniform, placed, sent_at } =
            ordered;
        self.counts[sender] = count;
        let MessageProof { proven, proof } = self.proofs.take(sender, index);
        let of_first = |number: u64| number.saturating_sub(earlier.into());
        if let Some(own) = clock.get_mut(sender) {
            *own = of_first(*own);
        }
        let stored = StoredBatch {
            id: MessageId { sender: self.members[sender], count: of_first(count) },
            from: self.names[sender],
            clock: VectorClock::new(&self.names, clock),
            rank: sender as u8,
            proven,
            proof,
            payloads: Payloads::from_wire(payload, earlier + 1),
        };
        let position = position.map(of_first);
        Batch { stored, group, view: self.view, position, uniform, placed, caught_up: false, sent_at }
    }
}

impl EndingView for ActiveView {
    fn freeze(&mut self) -> (Holdings, OrderReport) {
        self.multicast.freeze();
        (self.multicast.holdings(), self.order.report())
    }

    fn fetch(&mut self, now: Instant, cut: &PriorCut) {
        self.multicast.fetch(now, &cut.upto, &cut.holders);
    }

    fn lacks(&self, cut: &PriorCut) -> u64 {
        self.multicast.lacking(&cut.upto)
    }

    fn undelivered(&self) -> u64 {
        self.multicast.undelivered()
    }

    fn delivered(&self) -> Vec<MessageId> {
        self.known().collect()
    }

    fn adopt(&mut self, cut: &PriorCut) {
        while let Some(arrived) = self.multicast.poll_cut(&cut.upto) {
            self.accept(arrived);
        }
        self.order.adopt(&cut.order);
    }
}
