//! Flow control: who keeps this member from sending, whether they move, and how much room it gives them.

use super::{Multicast, fragments};
use crate::base::id::Rank;
use crate::base::time::Instant;

impl Multicast {
    /// Returns the members that keep this one from sending a message of `len` bytes.
    ///
    /// Their applications have not read enough, or the window is full and they have not acknowledged its beginning.
    pub(crate) fn holding_back(&self, len: usize) -> impl Iterator<Item = Rank> + '_ {
        let last = self.send.last() + fragments::count(len);
        let is_full = !self.send.fits(len, u64::MAX);
        self.others().filter(move |&rank| {
            self.stability.credit_of(rank) < last
                || (is_full && self.stability.contiguous(rank, self.me) <= self.send.stable())
        })
    }

    /// Returns a number that changes while the members that are furthest behind in this one's stream receive or read.
    ///
    /// Other senders' messages count too, because they stand before this member's in the queues.
    pub fn own_progress(&self) -> u64 {
        let least = self.stability.delivered_by_others();
        let slowest = self.others().filter(|&rank| self.stability.delivered(rank, self.me) == least);
        slowest.fold(self.send.stable(), |sum, rank| sum.wrapping_add(self.stability.reads(rank)))
    }

    /// Returns the number of this member's messages that not every member is known to hold.
    pub fn unconfirmed(&self) -> usize {
        let slots =
            (self.send.stable() + 1..=self.send.last()).filter_map(|seq| self.windows[self.me].get(seq));
        slots.filter(|slot| slot.last).count()
    }

    /// Sets how many delivered fragments the application has not read. Unlike the backlog, they only slow the others.
    pub fn withhold(&mut self, now: Instant, fragments: u64) {
        if std::mem::replace(&mut self.withheld, fragments) > fragments {
            self.acks.read(now);
        }
    }
}
