//! A set of the members of one view.

use super::id::Rank;
use super::limits::MEMBERS_MAX;

const _: () = assert!(MEMBERS_MAX <= u16::BITS as usize);

/// Ranks, one bit each. As an iterator, it gives them up in rising order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RankSet(u16);

impl RankSet {
    #[inline]
    pub(crate) fn insert(&mut self, rank: Rank) {
        self.0 |= 1 << rank;
    }

    #[inline]
    pub(crate) fn remove(&mut self, rank: Rank) {
        self.0 &= !(1 << rank);
    }
}

impl Iterator for RankSet {
    type Item = Rank;

    #[inline]
    fn next(&mut self) -> Option<Rank> {
        let lowest = (self.0 != 0).then_some(self.0.trailing_zeros() as Rank)?;
        self.remove(lowest);
        Some(lowest)
    }
}
