//! The application's messages to one group, from their acceptance until all members hold them.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

use super::GivenUp;
use super::limits::STALL;
use crate::base::id::GroupName;
use crate::base::limits::QUEUE_MESSAGES;
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, SendError};
use crate::group::Outstanding;

/// The queue in front of a group that is being joined or is busy.
#[derive(Debug)]
pub(super) struct MessageQueue {
    group: GroupName,
    messages: VecDeque<Bytes>,
    stage: Stage,
    /// The state at the last check, and when there was progress last.
    seen: (usize, Option<Outstanding>),
    moved_at: Instant,
}

#[derive(Debug)]
enum Stage {
    Open,
    /// The node leaves once all members hold its messages, or these have stopped moving.
    Draining,
    /// The endpoint is leaving, with these messages outstanding.
    Leaving(GivenUp),
}

impl MessageQueue {
    pub(super) fn new(now: Instant, group: GroupName) -> MessageQueue {
        MessageQueue { group, messages: VecDeque::new(), stage: Stage::Open, seen: (0, None), moved_at: now }
    }

    pub(super) fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Open)
    }

    pub(super) fn is_draining(&self) -> bool {
        matches!(self.stage, Stage::Draining)
    }

    /// Queues a message. Returns false if there is no room.
    pub(super) fn push(&mut self, now: Instant, message: &Bytes) -> bool {
        let has_room = self.messages.len() < QUEUE_MESSAGES;
        if has_room {
            self.messages.push_back(message.clone());
            self.moved_at = now;
        }
        has_room
    }

    /// Leaves the group after the messages.
    pub(super) fn drain(&mut self, now: Instant) {
        (self.stage, self.moved_at) = (Stage::Draining, now);
    }

    /// Passes on as much as the group accepts, and leaves if it is time.
    pub(super) fn advance(&mut self, now: Instant, endpoint: &mut Endpoint, patience: Duration) {
        while let Some(message) = self.messages.front() {
            match endpoint.send(now, self.group, message.clone()) {
                Ok(_) | Err(SendError::Size) => _ = self.messages.pop_front(),
                // Not joined yet, or busy. A later call succeeds.
                Err(SendError::NotAMember | SendError::Busy) => break,
            }
        }
        if !self.is_draining() {
            return;
        }
        self.check(now, endpoint);
        let (queued, unconfirmed) = self.seen.1.map_or((0, 0), |seen| (seen.queued, seen.unconfirmed));
        if self.messages.len() + queued + unconfirmed == 0 || self.standstill(now) >= patience {
            let mut unsent = endpoint.abandon(now, self.group);
            unsent.extend(self.messages.drain(..));
            self.stage = Stage::Leaving(GivenUp { group: self.group, unsent, unconfirmed });
        }
    }

    /// Looks for progress. A new view alone is none, because a stuck group replaces its view again and again.
    pub(super) fn check(&mut self, now: Instant, endpoint: &Endpoint) {
        let new = (self.messages.len(), endpoint.outstanding(self.group));
        let has_moved = match (self.seen.1, new.1) {
            (Some(old), Some(new)) if old.view != new.view => old.queued != new.queued,
            (old, new) => old != new,
        };
        if has_moved || self.seen.0 != new.0 {
            self.moved_at = now;
        }
        self.seen = new;
    }

    /// Returns for how long there has been no progress, as of the last check.
    pub(super) fn standstill(&self, now: Instant) -> Duration {
        now.since(self.moved_at)
    }

    /// Whether the messages wait for an application that reads nothing, and not for the network.
    pub(super) fn is_stalled(&self, now: Instant) -> bool {
        self.standstill(now) >= STALL && self.seen.1.is_some_and(|seen| seen.unconfirmed == 0)
    }

    /// Ends the stay, and returns what is lost with it. After a clean leave, all members hold what was sent.
    pub(super) fn end(self, is_clean: bool) -> Option<GivenUp> {
        let given_up = match self.stage {
            Stage::Leaving(given_up) if is_clean => GivenUp { unconfirmed: 0, ..given_up },
            Stage::Leaving(given_up) => given_up,
            Stage::Open | Stage::Draining => {
                GivenUp { group: self.group, unsent: self.messages.into(), unconfirmed: 0 }
            }
        };
        (!given_up.unsent.is_empty() || given_up.unconfirmed > 0).then_some(given_up)
    }
}
