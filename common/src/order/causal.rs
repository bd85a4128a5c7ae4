//! Causal order with vector clocks: delivers each message after all that its sender had delivered or sent before it.
//!
//! The steps are those of CBCAST (Birman, Schiper and Stephenson 1991; Coulouris et al., *Distributed Systems*, section
//! 15.4.3). Each member's vector clock counts the messages that it has delivered from each sender.
//!
//! 1. The sender B-multicasts the message with its clock, from [`Causal::stamp`].
//! 2. A receiver puts the message into its hold-back queue: [`Causal::accept`].
//! 3. The message waits until it is its sender's next one, and no other entry of its clock is above the receiver's:
//!    [`lacking`].
//! 4. The receiver delivers it, and advances the sender's entry of its own clock: [`Causal::poll_deliver`].
//!
//! Say Ann asks, and Bob answers. The answer carries `[1, 1, 0]`: the counts of Ann, Bob and Cid. If it reaches Cid first,
//! his clock is still `[0, 0, 0]`. So it waits for Ann's first message.
//!
//! Three things are added for speed. A message carries only the entries that have changed (`rank_clock`). Each sender has
//! a queue of its own, so step 3 checks only the first message of each. A batch of short messages shares one clock.
//!
//! The queues need no limit of their own, because the multicast stops a sender who is too far ahead of a receiver.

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
    /// Number of messages in the batch before the last one.
    earlier: u16,
    index: u64,
    count: u64,
    payload: Bytes,
    sent_at: Option<Instant>,
    /// The sender's clock, its own entry included.
    clock: RankClock,
}

impl HeldBack {
    /// Returns the index of the batch's first message.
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
    /// This member's vector clock: the number of messages delivered here, by sender.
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

    /// Step 1: returns the clock for this member's next message. The message's own number stands for the sender's entry.
    pub(super) fn stamp(&mut self) -> Deps {
        let deps = rank_clock::changes(self.me, &self.stamped, &self.delivered);
        self.stamped = self.delivered.clone();
        deps
    }

    /// Step 2: restores the clock of a sender's next message, and holds the message back.
    pub(super) fn accept(&mut self, arrived: Arrived) {
        let Arrived { sender: rank, index, head, payload, .. } = arrived;
        let Some(sender) = self.senders.get_mut(rank) else { return };
        debug_assert!(index > sender.clock[rank], "the multicast hands over each message once, and in order");
        self.refused += rank_clock::apply(rank, &mut sender.clock, &head.deps);
        sender.clock[rank] = index;
        let clock = sender.clock.clone();
        let Head { count, earlier, sent_at, .. } = head;
        sender.queue.push_back(HeldBack { earlier, index, count, payload, sent_at, clock });
    }

    /// Step 4: returns a message whose causes are all delivered.
    pub(super) fn poll_deliver(&mut self) -> Option<Ordered> {
        // If several are ready, they are concurrent, and any of them may go first. So members can differ.
        let delivered = &self.delivered;
        let ready = |(rank, sender): (Rank, &Sender)| {
            let next = sender.queue.front()?;
            lacking(rank, &next.clock, delivered).is_none().then_some(rank)
        };
        let rank = self.senders.iter().enumerate().find_map(ready)?;
        let HeldBack { earlier, index, count, payload, sent_at, clock } =
            self.senders[rank].queue.pop_front()?;
        self.delivered[rank] = index;
        debug_assert!(
            clock.iter().zip(&self.delivered).all(|(needed, have)| needed <= have),
            "a message is delivered after its causes"
        );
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

    /// Lists the messages that are held back, each with a message that it waits for.
    pub(super) fn held(&self) -> impl Iterator<Item = OrderedLater> + '_ {
        let all = self
            .senders
            .iter()
            .enumerate()
            .flat_map(|(rank, sender)| sender.queue.iter().map(move |pending| (rank, pending)));
        let held = all.filter_map(|(sender, pending)| {
            let previous = pending.first() - 1;
            let behind = (previous > self.delivered[sender]).then_some((sender, previous));
            let (member, index) = lacking(sender, &pending.clock, &self.delivered).or(behind)?;
            let waits_for = Awaited::Message(member, index);
            let last = OrderedLater { sender, index: pending.index, count: pending.count, waits_for };
            Some(last.with_earlier(pending.earlier))
        });
        held.flatten()
    }

    /// Returns this member's clock and its queue, for the playground.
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

/// Step 3: returns the first entry of a message's clock that `delivered` does not cover.
///
/// The sender's own entry needs no check: the first message in its queue is always its next one.
fn lacking(sender: Rank, clock: &RankClock, delivered: &RankClock) -> Option<(Rank, u64)> {
    let mut entries = clock.iter().copied().zip(delivered).enumerate();
    entries
        .find(|&(rank, (needed, &have))| rank != sender && needed > have)
        .map(|(rank, (needed, _))| (rank, needed))
}
