//! CBCAST: delivers each message after its causes.
//!
//! The causes of a message are all messages that its sender had delivered or sent before it. A message carries the
//! entries of its sender's vector clock that changed since the sender's previous message, and each receiver rebuilds
//! the clock from them. A message is delivered when it is its sender's next and the messages delivered here cover
//! every other entry of its clock.
//!
//! The queues have no limit of their own: the multicast holds at most one ring's length of undelivered messages per
//! sender.

use std::collections::VecDeque;

use bytes::Bytes;

use super::rank_clock::{self, RankClock};
use super::{Awaited, InQueue, Ordered, OrderedLater};
use crate::base::audit::{Audited, Trend, holds};
use crate::base::id::Rank;
use crate::base::time::Instant;
use crate::multicast::Arrived;
use crate::wire::multicast::{Deps, Head};

/// A batch that is not delivered yet. The numbers are those of its last message.
#[derive(Clone, Debug)]
struct HeldBack {
    earlier: u16,
    index: u64,
    count: u64,
    payload: Bytes,
    sent_at: Option<Instant>,
    /// The sender's clock, its own entry included.
    clock: RankClock,
}

impl HeldBack {
    fn first(&self) -> u64 {
        self.index - u64::from(self.earlier)
    }
}

/// The state of one sender's messages.
#[derive(Clone, Debug)]
struct Sender {
    /// The clock of the sender's latest message.
    clock: RankClock,
    queue: VecDeque<HeldBack>,
}

/// The hold-back queues of one view.
#[derive(Clone, Debug)]
pub(super) struct Causal {
    me: Rank,
    /// Number of messages delivered here, by sender.
    delivered: RankClock,
    /// The value of `delivered` when this member last sent a message.
    stamped: RankClock,
    senders: Vec<Sender>,
    refused: u64,
}

impl Causal {
    pub(super) fn new(me: Rank, members: usize) -> Causal {
        let zero = rank_clock::zero(members);
        let sender = Sender { clock: zero.clone(), queue: VecDeque::new() };
        Causal { me, delivered: zero.clone(), stamped: zero, senders: vec![sender; members], refused: 0 }
    }

    pub(super) fn stamp(&mut self) -> Deps {
        let deps = rank_clock::changes(self.me, &self.stamped, &self.delivered);
        self.stamped = self.delivered.clone();
        deps
    }

    pub(super) fn accept(&mut self, arrived: Arrived) {
        let Arrived { sender: rank, index, head, payload, .. } = arrived;
        let Some(sender) = self.senders.get_mut(rank) else { return };
        self.refused += rank_clock::apply(rank, &mut sender.clock, &head.deps);
        sender.clock[rank] = index;
        let clock = sender.clock.clone();
        let Head { count, earlier, sent_at, .. } = head;
        sender.queue.push_back(HeldBack { earlier, index, count, payload, sent_at, clock });
    }

    pub(super) fn poll_deliver(&mut self) -> Option<Ordered> {
        let delivered = &self.delivered;
        let ready = |(rank, sender): (Rank, &Sender)| {
            let next = sender.queue.front()?;
            lacking(rank, &next.clock, delivered).is_none().then_some(rank)
        };
        let rank = self.senders.iter().enumerate().find_map(ready)?;
        let HeldBack { earlier, index, count, payload, sent_at, clock } =
            self.senders[rank].queue.pop_front()?;
        self.delivered[rank] = index;
        Some(Ordered {
            earlier,
            sender: rank,
            index,
            count,
            payload,
            clock,
            position: None,
            uniform: None,
            placed: None,
            sent_at,
        })
    }

    pub(super) fn is_holding(&self) -> bool {
        self.senders.iter().any(|sender| !sender.queue.is_empty())
    }

    pub(super) fn held(&self) -> impl Iterator<Item = OrderedLater> + '_ {
        let all = self
            .senders
            .iter()
            .enumerate()
            .flat_map(|(rank, sender)| sender.queue.iter().map(move |pending| (rank, pending)));
        let held = all.filter_map(|(sender, pending)| {
            let before = (sender, pending.first() - 1);
            let behind = (before.1 > self.delivered[sender]).then_some(before);
            let waits_for = lacking(sender, &pending.clock, &self.delivered).or(behind)?;
            let waits_for = Awaited::Message(waits_for.0, waits_for.1);
            let last = OrderedLater { sender, index: pending.index, count: pending.count, waits_for };
            Some(last.with_earlier(pending.earlier))
        });
        held.flatten()
    }

    pub(super) fn state(&self) -> (RankClock, Vec<InQueue>) {
        let mut queue = Vec::new();
        for (rank, sender) in self.senders.iter().enumerate() {
            queue.extend(
                sender.queue.iter().flat_map(|it| InQueue::batch(rank, it.earlier, it.count, &it.clock)),
            );
        }
        (self.delivered.clone(), queue)
    }

    pub(super) fn refused(&self) -> u64 {
        self.refused
    }

    /// Checks the invariants behind `docs/internals/ordering.md`.
    pub(super) fn audit(&self, trend: &mut Trend) -> Audited {
        for (rank, sender) in self.senders.iter().enumerate() {
            let next = sender.queue.front().map_or(sender.clock[rank] + 1, HeldBack::first);
            holds(
                next == self.delivered[rank] + 1,
                "a member has delivered exactly the messages up to its clock",
            )?;
            let is_covered =
                !sender.queue.is_empty() || lacking(rank, &sender.clock, &self.delivered).is_none();
            holds(is_covered, "a member's clock is at least that of every message that it has delivered")?;
            for &entry in &sender.clock {
                trend.rises(Some(entry.into()), "an entry of a sender's clock never goes back")?;
            }
        }
        Ok(())
    }
}

/// Returns the first entry of another member that `delivered` does not cover.
fn lacking(sender: Rank, clock: &RankClock, delivered: &RankClock) -> Option<(Rank, u64)> {
    let mut entries = clock.iter().copied().zip(delivered).enumerate();
    entries
        .find(|&(rank, (needed, &have))| rank != sender && needed > have)
        .map(|(rank, (needed, _))| (rank, needed))
}
