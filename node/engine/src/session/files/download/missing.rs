//! The pieces of a file that are yet to be requested.

use std::collections::BTreeSet;

use crate::session::files::packet::REQUEST_PIECES;

/// Some of the [`REQUEST_PIECES`] pieces that begin with `first`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pieces {
    pub(super) first: u32,
    /// A bit for each, the lowest for the first one.
    pub(super) bits: u64,
}

impl Pieces {
    pub(super) fn bit(self, number: u32) -> Option<u64> {
        1_u64.checked_shl(number.checked_sub(self.first)?)
    }

    pub(super) fn has(self, number: u32) -> bool {
        self.bit(number).is_some_and(|bit| self.bits & bit != 0)
    }

    pub(super) fn len(self) -> u32 {
        self.bits.count_ones()
    }

    pub(super) fn numbers(self) -> impl Iterator<Item = u32> {
        (0..REQUEST_PIECES).filter(move |n| self.bits >> n & 1 == 1).map(move |n| self.first + n)
    }
}

/// The pieces of one file that have not arrived, and are not under way.
#[derive(Clone, Debug)]
pub(crate) struct Missing {
    /// The first piece that no request has named.
    unrequested: u32,
    /// The first piece that must not be requested yet.
    end: u32,
    /// The pieces that must be requested again.
    lost: BTreeSet<u32>,
}

impl Missing {
    /// Begins with the piece `first`.
    pub(super) fn new(first: u32) -> Missing {
        Missing { unrequested: first, end: first, lost: BTreeSet::new() }
    }

    /// Allows requests for the pieces before `end`.
    pub(super) fn allow(&mut self, end: u32) {
        self.end = self.end.max(end);
    }

    /// Whether there is nothing to request at the moment.
    pub(crate) fn is_empty(&self) -> bool {
        self.lost.is_empty() && self.unrequested >= self.end
    }

    /// Whether each of a file's pieces has been requested once.
    pub(super) fn has_requested(&self, pieces: u64) -> bool {
        u64::from(self.unrequested) >= pieces
    }

    pub(crate) fn lose(&mut self, pieces: Pieces) {
        debug_assert!(pieces.numbers().all(|number| number < self.unrequested));
        self.lost.extend(pieces.numbers());
    }

    /// Handles a piece that has come after all. Returns whether it counted as lost.
    pub(super) fn find(&mut self, number: u32) -> bool {
        self.lost.remove(&number)
    }

    pub(super) fn take_lost(&mut self, count: u32) -> Option<Pieces> {
        let mut pieces = Pieces { first: *self.lost.first()?, bits: 0 };
        while pieces.len() < count
            && let Some(bit) = self.lost.first().and_then(|&number| pieces.bit(number))
        {
            pieces.bits |= bit;
            self.lost.pop_first();
        }
        Some(pieces)
    }

    pub(super) fn take_new(&mut self, count: u32) -> Option<Pieces> {
        debug_assert!((1..=REQUEST_PIECES).contains(&count));
        let (first, count) = (self.unrequested, count.min(self.end.saturating_sub(self.unrequested)));
        self.unrequested += count;
        (count > 0).then(|| Pieces { first, bits: u64::MAX >> (REQUEST_PIECES - count) })
    }
}
