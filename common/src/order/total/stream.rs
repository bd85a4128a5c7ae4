//! The state of one sender's messages: the queue, proposals, final priorities and acknowledgements.

use std::collections::VecDeque;

use bytes::Bytes;

use super::priorities::PriorityRuns;
use crate::base::id::Rank;
use crate::base::time::Instant;
use crate::order::rank_clock::{self, RankClock};

/// A batch that is not delivered yet. The numbers are those of its last message.
#[derive(Clone, Debug)]
pub(super) struct UndecidedMessage {
    pub(super) earlier: u16,
    pub(super) index: u64,
    pub(super) count: u64,
    pub(super) payload: Bytes,
    pub(super) sent_at: Option<Instant>,
    /// The sender's clock, its own entry included.
    pub(super) clock: RankClock,
    /// The counter that its sender proposed.
    pub(super) proposal: u64,
}

impl UndecidedMessage {
    pub(super) fn first(&self) -> u64 {
        self.index - u64::from(self.earlier)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Stream {
    /// The clock of the sender's latest message.
    pub(super) clock: RankClock,
    /// This member's proposals.
    pub(super) mine: PriorityRuns,
    /// Final priorities.
    pub(super) finals: PriorityRuns,
    queue: VecDeque<UndecidedMessage>,
    accepted: u64,
    delivered: u64,
    /// The last message up to which each member holds all final priorities, by rank.
    decided: Vec<u64>,
}

impl Stream {
    pub(super) fn new(members: usize) -> Stream {
        Stream {
            clock: rank_clock::zero(members),
            mine: PriorityRuns::default(),
            finals: PriorityRuns::default(),
            queue: VecDeque::new(),
            accepted: 0,
            delivered: 0,
            decided: vec![0; members],
        }
    }

    pub(super) fn accept(&mut self, pending: UndecidedMessage) {
        self.accepted = pending.index;
        self.queue.push_back(pending);
    }

    pub(super) fn accepted(&self) -> u64 {
        self.accepted
    }

    pub(super) fn front(&self) -> Option<&UndecidedMessage> {
        self.queue.front()
    }

    pub(super) fn pending(&self) -> impl Iterator<Item = &UndecidedMessage> {
        self.queue.iter()
    }

    pub(super) fn deliver(&mut self) -> Option<UndecidedMessage> {
        let pending = self.queue.pop_front()?;
        self.delivered = pending.index;
        self.forget();
        Some(pending)
    }

    /// Records that `member` holds all final priorities up to `upto`.
    #[inline]
    pub(super) fn note_decided(&mut self, member: Rank, upto: u64) {
        if let Some(known) = self.decided.get_mut(member).filter(|known| **known < upto) {
            // Only one of the slowest members can have kept priorities from being dropped.
            if std::mem::replace(known, upto) <= self.finals.floor() {
                self.forget();
            }
        }
    }

    /// The last message up to which `member` says it holds all final priorities.
    pub(super) fn decided_by(&self, member: Rank) -> u64 {
        self.decided[member]
    }

    /// The last message up to which every member holds all final priorities.
    pub(super) fn known_to_all(&self) -> u64 {
        self.decided.iter().copied().min().unwrap_or(0)
    }

    /// Drops the priorities of messages that are stable and delivered here.
    fn forget(&mut self) {
        let stable = self.known_to_all().min(self.delivered);
        self.mine.forget(stable);
        self.finals.forget(stable);
    }
}
