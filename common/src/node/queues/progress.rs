//! Watches whether a group moves while the application waits for it.

use std::time::Duration;

use crate::base::time::Instant;
use crate::group::Outstanding;
use crate::node::limits::STALL;

/// The state of a stay's messages at the last check, and when it last changed.
#[derive(Debug)]
pub(super) struct Progress {
    passed: u64,
    outstanding: Option<Outstanding>,
    moved_at: Instant,
}

impl Progress {
    pub(super) fn new(now: Instant) -> Progress {
        Progress { passed: 0, outstanding: None, moved_at: now }
    }

    /// Looks for progress. A new view alone is none, because a stuck group replaces its view again and again.
    pub(super) fn check(&mut self, now: Instant, passed: u64, outstanding: Option<Outstanding>) {
        let has_moved = match (self.outstanding, outstanding) {
            (Some(old), Some(new)) if old.view != new.view => old.queued != new.queued,
            (old, new) => old != new,
        };
        if has_moved || self.passed != passed {
            self.moved_at = now;
        }
        (self.passed, self.outstanding) = (passed, outstanding);
    }

    /// Returns for how long there has been no progress, as of the last check.
    pub(super) fn standstill(&self, now: Instant) -> Duration {
        now.since(self.moved_at)
    }

    /// Whether the messages wait for an application that reads nothing, and not for the network.
    pub(super) fn is_stalled(&self, now: Instant) -> bool {
        self.standstill(now) >= STALL && self.outstanding.is_some_and(|seen| seen.unconfirmed == 0)
    }
}
