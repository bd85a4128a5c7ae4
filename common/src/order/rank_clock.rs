//! The vector clock, which has one entry for each member of the view. `causal` says how it orders messages.
//!
//! A message carries only the entries that have changed since its sender's previous one (Singhal and Kshemkalyani 1992).
//! That is enough, because every receiver gets a sender's messages in order. Applications see the same numbers with the
//! members' names, as a [`VectorClock`](crate::VectorClock).

use arrayvec::ArrayVec;

use crate::base::id::Rank;
use crate::base::limits::MEMBERS_MAX;
use crate::wire::multicast::Deps;

/// A vector clock: the number of messages of each member of the view, by rank.
pub type RankClock = ArrayVec<u64, MEMBERS_MAX>;

/// Returns the clock of a view of `members` members at its start: all entries are zero.
pub(super) fn zero(members: usize) -> RankClock {
    (0..members.min(MEMBERS_MAX)).map(|_| 0).collect()
}

/// Returns the entries of `now` that differ from `before`, except the one of `me`.
///
/// A message's own number stands for that entry.
pub(super) fn changes(me: Rank, before: &RankClock, now: &RankClock) -> Deps {
    debug_assert!(before.iter().zip(now).all(|(before, now)| before <= now), "a clock never goes back");
    let entries = before.iter().zip(now).enumerate();
    let changed = entries.filter(|&(rank, (before, now))| rank != me && before != now);
    changed.map(|(rank, (_, &now))| (rank as u8, now)).collect()
}

/// Applies a message's entries to its sender's clock and returns how many it ignored.
///
/// No correct member sends entries for unknown ranks, for itself, or entries that do not rise. These are ignored. All
/// members see a sender's messages in the same order, so they ignore the same entries.
pub(super) fn apply(sender: Rank, clock: &mut RankClock, deps: &Deps) -> u64 {
    let mut refused = 0;
    for &(rank, count) in deps {
        match clock.get_mut(usize::from(rank)) {
            Some(entry) if usize::from(rank) != sender && count > *entry => *entry = count,
            _ => refused += 1,
        }
    }
    refused
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clock(entries: &[u64]) -> RankClock {
        entries.iter().copied().collect()
    }

    #[test]
    fn applying_the_changes_restores_the_clock() {
        let (before, now) = (clock(&[3, 1, 0, 7]), clock(&[3, 2, 5, 9]));
        let deps = changes(3, &before, &now);
        assert_eq!(deps[..], [(1, 2), (2, 5)]);
        let mut rebuilt = before;
        assert_eq!(apply(3, &mut rebuilt, &deps), 0);
        assert_eq!(rebuilt, clock(&[3, 2, 5, 7]));
    }

    #[test]
    fn invalid_entries_are_ignored_and_counted() {
        let mut now = clock(&[3, 1, 0]);
        let deps: Deps = [(9, 1), (0, 2), (0, 3), (1, 50), (2, 4), (2, 4)].into_iter().collect();
        assert_eq!(apply(1, &mut now, &deps), 5);
        assert_eq!(now, clock(&[3, 1, 4]));
    }
}
