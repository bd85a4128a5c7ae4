//! Flow control: who keeps this member from sending, whether they move, and how much room it gives them.

use super::receive_window::ReceiveWindow;
use super::{Multicast, credit, fragments};
use crate::base::id::Rank;
use crate::base::time::Instant;

impl Multicast {
    /// Sets how many fragments of former views wait for each member's application, by rank.
    ///
    /// They count as if they had been sent in this view. So an application that does not read slows the senders down
    /// across views.
    pub fn carry(&mut self, backlogs: impl Iterator<Item = u64>) {
        for (rank, backlog) in backlogs.enumerate().take(self.windows.len()) {
            match rank == self.me {
                true => self.backlog = backlog,
                false => self.stability.carry(rank, backlog),
            }
        }
    }

    /// Updates how many fragments of former views wait for the application.
    ///
    /// If the number has fallen, the other members are informed soon.
    pub fn set_backlog(&mut self, now: Instant, backlog: u64) {
        if backlog < self.backlog {
            self.acks.read(now);
        }
        self.backlog = backlog;
    }

    /// Updates how many fragments of this view wait behind earlier events. Acknowledgements count them as undelivered.
    pub(crate) fn set_deferred(&mut self, now: Instant, fragments: u64) {
        if fragments < self.deferred {
            self.acks.read(now);
        }
        self.deferred = fragments;
    }

    /// Returns the number of fragments that wait to be delivered.
    pub fn undelivered(&self) -> u64 {
        self.windows.iter().map(ReceiveWindow::undelivered).sum()
    }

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
        (self.windows[self.me].prefix().messages - self.send.stable_messages()) as usize
    }

    /// Sets the size of a member's receive buffer, which all its peers share.
    pub fn set_buffer(&mut self, rank: Rank, bytes: usize) {
        let credit = credit(bytes, self.peers.len());
        if let Some(peer) = self.peers.get_mut(rank) {
            peer.flight.set_credit(credit);
        }
    }

    /// Notes that the application is reading, although that makes no room yet.
    ///
    /// A slow reader needs long for a whole batch, and the senders would take it for a stuck one. So the next receive
    /// vector counts one more unread fragment, and the one after it shows that as progress.
    pub fn note_reading(&mut self) {
        self.peers.iter_mut().for_each(|peer| peer.is_reading = true);
    }

    /// Sets how many delivered fragments the application has not read. Unlike the backlog, they only slow the others.
    pub fn withhold(&mut self, now: Instant, fragments: u64) {
        if std::mem::replace(&mut self.withheld, fragments) > fragments {
            self.acks.read(now);
        }
    }
}
