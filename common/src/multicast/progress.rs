//! Tells the owner of a multicast how far the messages have come, and what they have cost.

use super::Multicast;
use super::receive_window::ReceiveWindow;
use crate::base::id::Rank;
use crate::base::protocol_counts::ProtocolCounts;

/// How far a message has come at another member, as far as this member knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spread {
    /// The message is on its way.
    Sent,
    /// The member is away, and the application has stored the message for it. The protocol never reports this.
    Stored,
    /// The member has received the message and not delivered it yet.
    Held,
    /// The member's application has the message.
    Delivered,
}

/// Counters since the view began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// `DataFrame` frames sent for the first time, counted once for each peer.
    pub sent: u64,
    /// `DataFrame` frames sent again, by their sender or as a repair for another member.
    pub repeated: u64,
    /// Received `DataFrame` frames that were already held.
    pub duplicates: u64,
    /// Frames, or entries of frames, that no correct member would send, and `DataFrame` outside the window.
    pub refused: u64,
}

impl Counters {
    /// Returns the sum of both.
    pub fn plus(self, other: Counters) -> Counters {
        Counters {
            sent: self.sent + other.sent,
            repeated: self.repeated + other.repeated,
            duplicates: self.duplicates + other.duplicates,
            refused: self.refused + other.refused,
        }
    }
}

impl Multicast {
    /// Returns the fragment up to which every member is known to hold all of this sender's.
    pub fn stable(&self, sender: Rank) -> u64 {
        self.windows.get(sender).map_or(0, |window| self.stability.stable(sender, window.contiguous()))
    }

    /// Returns the fragment up to which this member holds all of this sender's.
    pub fn contiguous(&self, sender: Rank) -> u64 {
        self.windows.get(sender).map_or(0, ReceiveWindow::contiguous)
    }

    /// Returns the members not known to hold all of the sender's fragments up to `upto`.
    ///
    /// This member and the sender are left out.
    pub fn behind(&self, sender: Rank, upto: u64) -> impl Iterator<Item = Rank> + '_ {
        let others = (0..self.windows.len()).filter(move |&rank| rank != self.me && rank != sender);
        others.filter(move |&rank| self.stability.contiguous(rank, sender) < upto)
    }

    /// Returns how far a sender's message has come at the others, by rank. This member and the sender are left out.
    ///
    /// Returns `None` unless the message is one of the sender's latest in this view, and delivered here.
    pub fn spread(&self, sender: Rank, count: u64) -> Option<impl Iterator<Item = (Rank, Spread)> + '_> {
        let end = self.windows.get(sender)?.end(count)?;
        let spread = move |rank| match &self.stability {
            stability if stability.delivered(rank, sender) >= end => Spread::Delivered,
            stability if stability.contiguous(rank, sender) >= end => Spread::Held,
            _ => Spread::Sent,
        };
        Some(self.others().filter(move |&rank| rank != sender).map(move |rank| (rank, spread(rank))))
    }

    /// Returns the last fragment that this member has sent, or 0 if there is none.
    pub fn sent(&self) -> u64 {
        self.send.last()
    }

    /// Whether every member holds everything that this member has sent.
    pub fn is_all_stable(&self) -> bool {
        self.send.is_all_stable()
    }

    /// Returns the fragment up to which all other applications are known to have taken this member's.
    pub fn delivered_by_others(&self) -> u64 {
        self.stability.delivered_by_others()
    }

    /// Returns the fragment after which a sender's stream waits, if it does: the next one of this member is not held by
    /// all, or that of another sender is missing here although it exists.
    pub fn awaited_after(&self, sender: Rank) -> Option<u64> {
        if sender == self.me {
            return (!self.is_all_stable()).then(|| self.send.stable());
        }
        let window = &self.windows[sender];
        let is_behind = window.has_gap() || window.contiguous() < self.stability.claimed(sender);
        is_behind.then(|| window.contiguous())
    }

    /// Returns a measure of how much has arrived and become stable. It changes with every progress.
    pub fn progress(&self) -> u64 {
        self.windows.iter().fold(self.send.stable(), |sum, window| sum.wrapping_add(window.held()))
    }

    /// Returns the counters since the view began.
    pub fn counters(&self) -> Counters {
        let malformed: u64 = self.windows.iter().map(ReceiveWindow::malformed).sum();
        Counters { refused: self.counters.refused + malformed, ..self.counters }
    }

    /// Returns the messages that the multicast has sent since the view began.
    pub(crate) fn protocol_counts(&self) -> ProtocolCounts {
        ProtocolCounts {
            data: self.counters.sent,
            acknowledgements: self.acknowledgements,
            retransmissions: self.counters.repeated,
            ..ProtocolCounts::default()
        }
    }

    /// Whether a member has not delivered all that this one has sent, or a fragment of it is missing here.
    pub fn awaits(&self, rank: Rank) -> bool {
        let window = &self.windows[rank];
        self.stability.delivered(rank, self.me) < self.send.last()
            || window.has_gap()
            || window.contiguous() < self.stability.claimed(rank)
    }

    /// Whether several retransmissions in a row to a member have had no answer.
    pub fn has_timeouts(&self, rank: Rank) -> bool {
        self.peers.get(rank).is_some_and(|peer| peer.flight.has_timeouts())
    }
}
