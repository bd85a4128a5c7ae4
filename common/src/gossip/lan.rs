//! Schedules the announcements in the local network.
//!
//! The first one leaves at once. The interval then grows while nothing changes, and is never shorter than a second.

use std::time::Duration;

use crate::base::time::Instant;

/// Shortest interval between two announcements.
const EVERY_LEAST: Duration = Duration::from_secs(1);
/// Longest interval between two announcements.
const EVERY_MOST: Duration = Duration::from_secs(10);

/// The next announcement, if this node sends any.
#[derive(Clone, Debug, Default)]
pub(super) struct LanAnnouncer(Option<Next>);

#[derive(Clone, Copy, Debug)]
struct Next {
    at: Instant,
    announced_at: Option<Instant>,
    wait: Duration,
}

impl LanAnnouncer {
    pub(super) fn start(&mut self, now: Instant) {
        self.0.get_or_insert(Next { at: now, announced_at: None, wait: EVERY_LEAST });
        self.soon(now);
    }

    pub(super) fn is_on(&self) -> bool {
        self.0.is_some()
    }

    /// Schedules an announcement as soon as possible, because something has changed.
    pub(super) fn soon(&mut self, now: Instant) {
        if let Some(next) = &mut self.0 {
            let earliest = next.announced_at.map_or(now, |at| now.max(at + EVERY_LEAST));
            (next.at, next.wait) = (next.at.min(earliest), EVERY_LEAST);
        }
    }

    /// Returns `Some` if an announcement is due now, and schedules the next one.
    pub(super) fn poll(&mut self, now: Instant) -> Option<()> {
        let next = self.0.as_mut().filter(|next| next.at <= now)?;
        *next = Next { at: now + next.wait, announced_at: Some(now), wait: (next.wait * 2).min(EVERY_MOST) };
        Some(())
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.0.map(|next| next.at)
    }
}
