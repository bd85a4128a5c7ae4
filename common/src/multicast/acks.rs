//! The acknowledgements of B-multicast: when each member gets the receive vector, which says what this one holds.
//!
//! Every member gets it. The data's sender gets it soon, because it waits for it. The others get it later, because
//! they only learn from it which fragments are stable and who could repair. It is added to any datagram that leaves
//! earlier.
//!
//! Unless the group is busy, such news get no datagram of their own. The exception is a member whose first
//! heartbeat has not come yet.

use std::time::Duration;

use super::timing::{ACK_DELAY, NEWS_DELAY, QUIET_DELAY};
use crate::base::id::Rank;
use crate::base::limits::WINDOW_SLOTS;
use crate::base::time::Instant;

/// Number of fragments from one peer after which its acknowledgement is sent at once.
const AT_ONCE_AFTER: usize = WINDOW_SLOTS / 4;
/// Number of fragments from all peers after which the others get the news sooner.
const BUSY_AFTER: usize = 32;

/// The same for members that read brief heartbeats.
const BRIEF_BUSY_AFTER: usize = WINDOW_SLOTS / 2;

#[derive(Clone, Debug, Default)]
struct Due {
    /// When the vector is sent even if nothing else is due.
    at: Option<Instant>,
    /// Whether to add the vector to the next datagram, if there is one.
    piggybacks: bool,
    /// Fragments from this peer since the last acknowledgement.
    fragments: usize,
    /// Whether it has sent a duplicate since then.
    has_repeated: bool,
    /// Its fragments that the application has taken since then.
    delivered: u64,
}

/// The schedule, by rank.
#[derive(Clone, Debug)]
pub(super) struct AckSchedule {
    me: Rank,
    dues: Vec<Due>,
    /// How long the news of a delivery may wait, for each member that reads brief heartbeats.
    delays: Vec<Option<Duration>>,
    /// Whether every member has a deadline already, so that further news change nothing.
    all_due: bool,
    /// Fragments since all members last got the shorter deadline.
    fragments: usize,
}

impl AckSchedule {
    pub(super) fn new(me: Rank, members: usize) -> AckSchedule {
        AckSchedule {
            me,
            dues: vec![Due::default(); members],
            delays: vec![None; members],
            all_due: false,
            fragments: 0,
        }
    }

    pub(super) fn confirm_within(&mut self, rank: Rank, delay: Duration) {
        self.delays[rank] = Some(delay);
    }

    /// Handles a new fragment. `gap` says whether it opens or closes a gap.
    pub(super) fn received(&mut self, now: Instant, from: Rank, sender: Rank, gap: bool) {
        self.soon(now, from);
        if sender != from {
            self.soon(now, sender);
        }
        let due = &mut self.dues[from];
        due.fragments += 1;
        if gap || due.fragments >= AT_ONCE_AFTER {
            due.at = Some(now);
        }
        self.fragments = (self.fragments + 1) % BRIEF_BUSY_AFTER;
        let is_busy = self.fragments.is_multiple_of(BUSY_AFTER) || gap;
        if self.all_due && !is_busy {
            return;
        }
        for rank in 0..self.dues.len() {
            match self.delays[rank] {
                Some(_) if self.fragments > 0 => self.piggyback(rank),
                _ => self.within(now, rank, if is_busy { NEWS_DELAY } else { QUIET_DELAY }),
            }
        }
        self.all_due = true;
    }

    /// Handles a duplicate fragment: the peer does not know that it is held.
    pub(super) fn repeated(&mut self, now: Instant, from: Rank) {
        self.dues[from].has_repeated = true;
        self.soon(now, from);
    }

    /// Whether the next vector answers fragments from this member. Any other one only passes on news.
    pub(super) fn is_awaited(&self, rank: Rank) -> bool {
        self.dues[rank].fragments > 0 || self.dues[rank].has_repeated
    }

    /// Handles that the application has taken this many fragments of a sender.
    pub(super) fn delivered(&mut self, now: Instant, sender: Rank, fragments: u64) {
        self.dues[sender].delivered += fragments;
        let delay = self.delays[sender].filter(|_| self.dues[sender].delivered < BUSY_AFTER as u64);
        self.within(now, sender, delay.unwrap_or(NEWS_DELAY));
    }

    /// Handles that the application has read more of former views, which gives every sender more room.
    pub(super) fn read(&mut self, now: Instant) {
        (0..self.dues.len()).for_each(|rank| self.within(now, rank, NEWS_DELAY));
    }

    /// Makes the vector due at once for a member that waits for it.
    pub(super) fn at_once(&mut self, now: Instant, rank: Rank) {
        self.dues[rank].at = Some(now);
    }

    /// Adds the vector to the next datagram for this member, without a deadline.
    pub(super) fn piggyback(&mut self, rank: Rank) {
        self.dues[rank].piggybacks = true;
    }

    fn soon(&mut self, now: Instant, rank: Rank) {
        self.within(now, rank, ACK_DELAY);
    }

    fn within(&mut self, now: Instant, rank: Rank, delay: Duration) {
        if rank != self.me {
            let due = &mut self.dues[rank];
            due.at = Some(due.at.map_or(now + delay, |at| at.min(now + delay)));
        }
    }

    pub(super) fn is_due(&self, now: Instant, rank: Rank) -> bool {
        self.dues[rank].at.is_some_and(|at| at <= now)
    }

    pub(super) fn may_piggyback(&self, rank: Rank) -> bool {
        self.dues[rank].piggybacks || self.dues[rank].at.is_some()
    }

    pub(super) fn written(&mut self, rank: Rank) {
        self.dues[rank] = Due::default();
        self.all_due = false;
    }

    /// Returns the deadlines by rank.
    #[inline]
    pub(super) fn deadlines(&self) -> impl Iterator<Item = Option<Instant>> {
        self.dues.iter().map(|due| due.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_gets_acknowledgements_soon_and_the_others_later() {
        let mut schedule = AckSchedule::new(0, 3);
        let now = Instant::from_micros(1_000_000);
        schedule.received(now, 1, 1, false);
        schedule.received(now + Duration::from_micros(500), 1, 1, false);
        assert_eq!(schedule.dues[1].at, Some(now + ACK_DELAY));
        assert_eq!(schedule.dues[2].at, Some(now + QUIET_DELAY));
        assert_eq!(schedule.dues[0].at, None);
        assert!(schedule.may_piggyback(2) && !schedule.is_due(now, 2));
        schedule.written(1);
        assert_eq!(schedule.dues[1].at, None);
        assert!(!schedule.may_piggyback(1));
        for _ in 0..AT_ONCE_AFTER {
            schedule.received(now, 1, 1, false);
        }
        assert!(schedule.is_due(now, 1));
        assert_eq!(schedule.dues[2].at, Some(now + NEWS_DELAY));
        schedule.received(now, 2, 2, true);
        assert!(schedule.is_due(now, 2));
    }
}
