//! Message order: decides when a received message is delivered to the application.
//!
//! One [`DeliveryOrder`] serves exactly one view. It sits between the multicast, which hands over complete messages in
//! each sender's order, and the application. It holds each message back until the message's turn comes, and can always
//! name what the message is waiting for. The rules are in `fifo`, in `causal` (vector clocks) and in `total` (ISIS).
//!
//! At the end of a view, the members that continue together accept the same messages (the cut) and deliver until no
//! further message can be delivered. All of them have then delivered the same messages, and all discard the same
//! rest.

mod causal;
mod fifo;
mod rank_clock;
mod state;
#[cfg(test)]
mod tests;
mod total;

pub use crate::base::order::{BadOrder, Order};
pub use crate::wire::order_report::{OrderReport, OrderTable};
pub use rank_clock::RankClock;
pub(crate) use state::{InQueue, RankPriority};
pub(crate) use total::ProposalRule;

use std::time::Duration;

use bytes::Bytes;

use causal::Causal;
use fifo::Fifo;
use total::Total;

use crate::base::audit::{Audited, Trend, holds};
use crate::base::id::Rank;
use crate::base::protocol_counts::ProtocolCounts;
use crate::base::rank_set::RankSet;
use crate::base::time::Instant;
use crate::machine::Wakeup;
use crate::multicast::Arrived;
use crate::wire::multicast::Deps;
use crate::wire::{Frame, Outgoing, Traffic};

/// A message or a batch that is delivered now. The numbers are those of its last message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ordered {
    /// Number of messages before the last one.
    pub earlier: u16,
    /// The sender's rank.
    pub sender: Rank,
    /// Sequence number among the sender's messages in this view, starting at 1.
    pub index: u64,
    /// Sequence number among the sender's messages in the group, starting at 1.
    pub count: u64,
    /// The message's content.
    pub payload: Bytes,
    /// The sender's vector clock when it sent the message, this message included. Empty in `fifo`.
    pub clock: RankClock,
    /// `total` and `safe`: position in the group's sequence, starting at 1.
    pub position: Option<u64>,
    /// `safe`: whether the uniformity promise covers this delivery; `Some(false)` marks the message.
    pub uniform: Option<bool>,
    /// `total` and `safe`: the step that fixed the message's priority.
    pub placed: Option<Placed>,
    /// When the application submitted the message, by the sender's clock, if known.
    pub sent_at: Option<Instant>,
}

/// The step that fixed a message's priority in `total` or `safe`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placed {
    /// The sender's decision, which arrived during the view.
    BySender,
    /// A decision that a participant of the view change knew: the sender's, or in `safe` that of an earlier attempt.
    AtTheEnd,
    /// The view change that ended the view.
    ///
    /// None of its participants knew a decision.
    ByTheChange,
}

/// A message that is held back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderedLater {
    /// The sender's rank.
    pub sender: Rank,
    /// Sequence number among the sender's messages in this view, starting at 1.
    pub index: u64,
    /// Sequence number among the sender's messages in the group, starting at 1.
    pub count: u64,
    /// The input that the message's delivery is waiting for.
    pub waits_for: Awaited,
}

impl OrderedLater {
    /// Lists the messages of a batch that ends with this one. The later ones wait for the same input.
    fn with_earlier(self, earlier: u16) -> impl Iterator<Item = OrderedLater> {
        let back = move |by| OrderedLater { index: self.index - by, count: self.count - by, ..self };
        (0..=u64::from(earlier)).rev().map(back)
    }
}

/// The input that a held message is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// Another message, by its sender's rank and its index.
    Message(Rank, u64),
    /// `total` and `safe`: this member's proposal for the message's priority.
    Proposal(Rank),
    /// `total` and `safe`: the decision on the message's priority by this member, its sender.
    Decision(Rank),
    /// `safe`: this member's acknowledgement that it holds the message and its final priority.
    Acknowledgement(Rank),
}

impl Awaited {
    /// The rank of the member whose input is missing.
    pub fn member(self) -> Rank {
        match self {
            Awaited::Message(of, _)
            | Awaited::Proposal(of)
            | Awaited::Decision(of)
            | Awaited::Acknowledgement(of) => of,
        }
    }
}

/// The part of a message that its order needs.
#[derive(Clone, Debug, Default)]
pub struct OrderStamp {
    /// The messages that the sender had delivered.
    pub deps: Deps,
    /// `total` and `safe`: the counter that the sender proposes for the message's priority.
    pub proposal: u64,
}

/// The delivery order of one view.
#[derive(Clone, Debug)]
pub struct DeliveryOrder {
    rule: OrderRule,
}

#[derive(Clone, Debug)]
enum OrderRule {
    Fifo(Fifo),
    Causal(Causal),
    Total(Box<Total>),
}

impl DeliveryOrder {
    /// Creates the order for a view of `members` members.
    ///
    /// `me` is this node's rank in the view. `position` is the number of messages in the group's sequence before it.
    pub fn new(kind: Order, me: Rank, members: usize, position: u64) -> DeliveryOrder {
        let total = |uniform| OrderRule::Total(Box::new(Total::new(uniform, me, members, position)));
        let rule = match kind {
            Order::Fifo => OrderRule::Fifo(Fifo::default()),
            Order::Causal => OrderRule::Causal(Causal::new(me, members)),
            Order::Total => total(false),
            Order::Safe => total(true),
        };
        DeliveryOrder { rule }
    }

    /// Chooses how `total` and `safe` propose priorities.
    pub(crate) fn set_proposal_rule(&mut self, rule: ProposalRule) {
        if let OrderRule::Total(total) = &mut self.rule {
            total.set_rule(rule);
        }
    }

    /// Returns the largest counters that `total` or `safe` has proposed, and seen agreed.
    pub(crate) fn counters(&self) -> Option<(u64, u64)> {
        let OrderRule::Total(total) = &self.rule else { return None };
        Some(total.counters())
    }

    /// Returns the messages that the order has sent. A vector clock needs none, because it travels with the data.
    pub(crate) fn protocol_counts(&self) -> ProtocolCounts {
        match &self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => ProtocolCounts::default(),
            OrderRule::Total(total) => total.protocol_counts(),
        }
    }

    /// Which of the four orders this is.
    pub fn kind(&self) -> Order {
        match &self.rule {
            OrderRule::Fifo(_) => Order::Fifo,
            OrderRule::Causal(_) => Order::Causal,
            OrderRule::Total(total) if total.is_uniform() => Order::Safe,
            OrderRule::Total(_) => Order::Total,
        }
    }

    /// Whether the order lets this member send another message now.
    pub fn can_send(&self) -> bool {
        match &self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => true,
            OrderRule::Total(total) => total.can_send(),
        }
    }

    /// Returns the order's part of this member's next batch, which has this many messages.
    ///
    /// Must be called exactly once for each batch sent, in the order of sending.
    pub fn stamp(&mut self, messages: u64) -> OrderStamp {
        match &mut self.rule {
            OrderRule::Fifo(_) => OrderStamp::default(),
            OrderRule::Causal(causal) => OrderStamp { deps: causal.stamp(), proposal: 0 },
            OrderRule::Total(total) => total.stamp(messages),
        }
    }

    /// Accepts a sender's next message.
    pub fn accept(&mut self, arrived: Arrived) {
        match &mut self.rule {
            OrderRule::Fifo(fifo) => fifo.accept(arrived),
            OrderRule::Causal(causal) => causal.accept(arrived),
            OrderRule::Total(total) => total.accept(arrived),
        }
    }

    /// Handles a frame about the order from the member `from`; ignores all others.
    pub fn handle_frame(&mut self, from: Rank, frame: &Frame<'_>) {
        if let Some(traffic) = frame.traffic() {
            self.handle_traffic(from, traffic);
        }
    }

    #[inline(always)]
    pub(crate) fn handle_traffic(&mut self, from: Rank, frame: Traffic<'_>) {
        let OrderRule::Total(total) = &mut self.rule else { return };
        match frame {
            Traffic::Proposals(ranges) => total.handle_proposals(from, ranges),
            Traffic::Decisions(ranges) => total.handle_decisions(from, ranges),
            Traffic::Decided { upto, ask } => total.handle_decided(from, upto, ask),
            _ => {}
        }
    }

    /// Returns the next message to deliver.
    pub fn poll_deliver(&mut self) -> Option<Ordered> {
        match &mut self.rule {
            OrderRule::Fifo(fifo) => fifo.poll_deliver(),
            OrderRule::Causal(causal) => causal.poll_deliver(),
            OrderRule::Total(total) => total.poll_deliver(),
        }
    }

    /// Whether a message waits for others.
    pub fn is_holding(&self) -> bool {
        match &self.rule {
            OrderRule::Fifo(_) => false,
            OrderRule::Causal(causal) => causal.is_holding(),
            OrderRule::Total(total) => total.is_holding(),
        }
    }

    /// Lists the held messages by sender, each sender's in order.
    pub fn held(&self) -> Vec<OrderedLater> {
        match &self.rule {
            OrderRule::Fifo(_) => Vec::new(),
            OrderRule::Causal(causal) => causal.held().collect(),
            OrderRule::Total(total) => total.held(),
        }
    }

    /// Returns this member's vector clock, and its hold-back queue. `fifo` has neither.
    pub(crate) fn state(&self) -> (RankClock, Vec<InQueue>) {
        match &self.rule {
            OrderRule::Fifo(_) => Default::default(),
            OrderRule::Causal(causal) => causal.state(),
            OrderRule::Total(total) => total.state(),
        }
    }

    /// Returns the head of the queue, if it waits for a member's part in fixing its priority.
    pub fn head(&self) -> Option<OrderedLater> {
        let OrderRule::Total(total) = &self.rule else { return None };
        total.first_held()
    }

    /// Number of entries ignored because no correct member would send them.
    pub fn refused(&self) -> u64 {
        match &self.rule {
            OrderRule::Fifo(fifo) => fifo.refused(),
            OrderRule::Causal(causal) => causal.refused(),
            OrderRule::Total(total) => total.refused(),
        }
    }

    /// Checks the order's invariants. `is_frozen` says whether a view change is promised.
    pub fn audit(&self, is_frozen: bool, trend: &mut Trend) -> Audited {
        match &self.rule {
            OrderRule::Fifo(_) => Ok(()),
            OrderRule::Causal(causal) => causal.audit(trend),
            OrderRule::Total(total) => {
                holds(total.is_frozen() == is_frozen, "the order is frozen from a promise to the install")?;
                total.audit(trend)
            }
        }
    }

    /// Writes the frames about the order that are due for a member; returns true if some did not fit.
    #[must_use]
    pub fn write(&mut self, out: &mut Outgoing<'_>) -> bool {
        match &mut self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => false,
            OrderRule::Total(total) => total.write(out),
        }
    }

    /// Writes what only rides on other frames, after [`DeliveryOrder::write`] has written all else.
    pub(crate) fn write_confirmation(&mut self, out: &mut Outgoing<'_>) -> bool {
        match &mut self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => false,
            OrderRule::Total(total) => total.write_confirmation(out),
        }
    }

    /// Whether a call of `write` with an empty datagram may have any effect.
    #[inline]
    pub fn is_due(&self, now: Instant, to: Rank) -> bool {
        match &self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => false,
            OrderRule::Total(total) => total.is_due(now, to),
        }
    }

    /// Returns the ranks of which that is true.
    #[inline]
    pub(crate) fn due(&self, now: Instant) -> RankSet {
        match &self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => RankSet::default(),
            OrderRule::Total(total) => total.due(now),
        }
    }

    /// Writes the frames that go to all members of which `takes_casts` holds; returns true if some did not fit.
    #[must_use]
    pub fn write_cast(&mut self, out: &mut Outgoing<'_>, takes_casts: &dyn Fn(Rank) -> bool) -> bool {
        match &mut self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => false,
            OrderRule::Total(total) => total.write_cast(out, takes_casts),
        }
    }

    /// Cancels the deadlines for a member without a path. Nothing is lost by that.
    pub fn discard(&mut self, to: Rank) {
        if let OrderRule::Total(total) = &mut self.rule {
            total.discard(to);
        }
    }

    /// Prepares the frames that leave with a heartbeat to a member.
    pub fn heartbeat(&mut self, to: Rank) {
        if let OrderRule::Total(total) = &mut self.rule {
            total.heartbeat(to);
        }
    }

    /// Sets the time after which a frame that a member has not answered is probably lost.
    pub fn set_timeout(&mut self, to: Rank, timeout: Duration) {
        if let OrderRule::Total(total) = &mut self.rule {
            total.set_timeout(to, timeout);
        }
    }

    /// Lets confirmations for a member wait this long, and expects the same of it.
    pub fn confirm_within(&mut self, to: Rank, delay: Duration) {
        if let OrderRule::Total(total) = &mut self.rule {
            total.confirm_within(to, delay);
        }
    }

    /// Whether the order waits for something from this member.
    pub fn awaits(&self, member: Rank) -> bool {
        match &self.rule {
            OrderRule::Fifo(_) => false,
            OrderRule::Causal(causal) => causal.held().any(|held| held.waits_for.member() == member),
            OrderRule::Total(total) => total.awaits(member),
        }
    }

    /// Returns the next deadline, at which [`DeliveryOrder::write`] has frames to send.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        match &self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => None,
            OrderRule::Total(total) => total.poll_timeout(),
        }
    }

    /// Freezes the order and reports its state for this member's `Promise`.
    ///
    /// The report covers the messages that are not stable yet.
    pub fn report(&mut self) -> OrderReport {
        match &mut self.rule {
            OrderRule::Fifo(_) | OrderRule::Causal(_) => OrderReport::None,
            OrderRule::Total(total) => OrderReport::Total(total.report()),
        }
    }

    /// Adopts the decisions of a cut. The order must have accepted all messages of the cut.
    pub fn adopt(&mut self, table: &OrderTable) {
        if let (OrderRule::Total(total), OrderTable::Total(table)) = (&mut self.rule, table) {
            total.adopt(table);
        }
    }

    /// Ends the view: the decisions adopted last are final, and their messages can be delivered.
    pub fn finish(&mut self) {
        if let OrderRule::Total(total) = &mut self.rule {
            total.finish();
        }
    }
}

/// Decides the coordinator's table from the reports of the members that continue together.
///
/// Each report comes with its member's rank in the prior view.
pub fn decide(kind: Order, reports: &[(Rank, &OrderReport)]) -> OrderTable {
    if matches!(kind, Order::Fifo | Order::Causal) {
        return OrderTable::None;
    }
    let total = reports.iter().filter_map(|&(rank, report)| match report {
        OrderReport::Total(report) => Some((rank, report)),
        OrderReport::None => None,
    });
    OrderTable::Total(total::decide(kind == Order::Safe, &total.collect::<Vec<_>>()))
}
