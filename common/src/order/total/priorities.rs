//! Ranges of one sender's consecutive messages that share a stamp.
//!
//! All priorities of the protocol are stored this way, so agreement costs work per range, not per message.

use std::collections::VecDeque;

use crate::base::id::Rank;
use crate::wire::order::Agreed;

/// The part of a priority that a range shares: the counter and the rank of its proposer.
///
/// The sender's rank and the message's number complete the priority.
pub(super) type PriorityBase = (u64, Rank);

/// Largest number of ranges that wait for earlier ones.
const EARLY_MAX: usize = 64;

/// The messages from `first` to `last`, which share a stamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PriorityRun {
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) stamp: PriorityBase,
}

/// Consecutive runs without gaps, starting with the message after `floor`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PriorityRuns {
    floor: u64,
    /// The last message of the last run, or the floor if there is no run.
    upto: u64,
    runs: VecDeque<PriorityRun>,
    /// Ranges from the wire that lie beyond a gap, because an earlier datagram is late.
    early: Vec<PriorityRun>,
}

impl PriorityRuns {
    /// Creates an empty list whose first run will begin after `floor`.
    pub(super) fn after(floor: u64) -> PriorityRuns {
        PriorityRuns { floor, upto: floor, ..PriorityRuns::default() }
    }

    /// The message before the first run.
    pub(super) fn floor(&self) -> u64 {
        self.floor
    }

    #[inline]
    pub(super) fn upto(&self) -> u64 {
        self.upto
    }

    /// Extends the list to `last`. If `stamp` equals the last run's, that run grows.
    pub(super) fn extend(&mut self, last: u64, stamp: PriorityBase) {
        let first = self.upto() + 1;
        if last < first {
            return;
        }
        self.upto = last;
        match self.runs.back_mut() {
            Some(run) if run.stamp == stamp => run.last = last,
            _ => self.runs.push_back(PriorityRun { first, last, stamp }),
        }
    }

    /// Takes a range from the wire, cut off at `limit`. A range beyond a gap waits until the gap closes.
    pub(super) fn take(&mut self, agreed: &Agreed, limit: u64) {
        let last = agreed.last().min(limit);
        let run = PriorityRun { first: agreed.first, last, stamp: (agreed.counter, Rank::from(agreed.rank)) };
        if run.first > run.last || run.last <= self.upto() {
            return;
        }
        if run.first > self.upto() + 1 {
            if self.early.len() < EARLY_MAX && !self.early.contains(&run) {
                self.early.push(run);
            }
            return;
        }
        self.extend(run.last, run.stamp);
        while let Some(at) = self.early.iter().position(|run| run.first <= self.upto() + 1) {
            let run = self.early.swap_remove(at);
            self.extend(run.last, run.stamp);
        }
    }

    /// Returns the run that contains `number`.
    pub(super) fn run(&self, number: u64) -> Option<&PriorityRun> {
        // The head of the queue asks for each sender's oldest messages, or in a quiet group for the newest.
        let at = match self.runs.front() {
            _ if number > self.upto() => return None,
            Some(first) if number <= first.last => 0,
            _ if self.runs.back().is_some_and(|last| last.first <= number) => self.runs.len() - 1,
            _ => self.runs.partition_point(|run| run.last < number),
        };
        self.runs.get(at).filter(|run| run.first <= number)
    }

    pub(super) fn get(&self, number: u64) -> Option<PriorityBase> {
        self.run(number).map(|run| run.stamp)
    }

    /// Removes everything up to `floor`.
    pub(super) fn forget(&mut self, floor: u64) {
        if floor <= self.floor {
            return;
        }
        self.floor = floor.min(self.upto());
        while self.runs.front().is_some_and(|run| run.last <= self.floor) {
            self.runs.pop_front();
        }
        if let Some(run) = self.runs.front_mut() {
            run.first = run.first.max(self.floor + 1);
        }
    }

    /// Removes everything beyond `last`.
    pub(super) fn truncate(&mut self, last: u64) {
        while self.runs.back().is_some_and(|run| run.first > last) {
            self.runs.pop_back();
        }
        if let Some(run) = self.runs.back_mut() {
            run.last = run.last.min(last);
        }
        self.upto = self.runs.back().map_or(self.floor, |run| run.last);
    }

    /// Returns the runs from message `first` on, with the first run cut there.
    pub(super) fn from(&self, first: u64) -> impl Iterator<Item = PriorityRun> + '_ {
        let is_all = self.runs.front().is_none_or(|run| first <= run.last);
        let at = if is_all { 0 } else { self.runs.partition_point(|run| run.last < first) };
        self.runs.range(at..).map(move |run| PriorityRun { first: run.first.max(first), ..*run })
    }
}

impl PriorityRun {
    pub(super) fn to_wire(self) -> Agreed {
        Agreed {
            first: self.first,
            len: u32::try_from(self.last - self.first + 1).unwrap_or(u32::MAX),
            counter: self.stamp.0,
            rank: self.stamp.1 as u8,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agreed(first: u64, len: u32, counter: u64) -> Agreed {
        Agreed { first, len, counter, rank: 1 }
    }

    #[test]
    fn ranges_may_overlap_and_never_leave_a_gap() {
        let mut runs = PriorityRuns::default();
        runs.take(&agreed(1, 3, 7), 100);
        runs.take(&agreed(5, 3, 9), 100);
        assert_eq!(runs.upto(), 3);
        runs.take(&agreed(2, 4, 7), 100);
        runs.take(&agreed(6, 4, 9), 7);
        assert_eq!(
            (runs.upto(), runs.get(5), runs.get(6), runs.get(8)),
            (7, Some((7, 1)), Some((9, 1)), None)
        );
        runs.forget(4);
        assert_eq!((runs.floor(), runs.get(4), runs.get(5)), (4, None, Some((7, 1))));
        runs.truncate(5);
        assert_eq!(runs.upto(), 5);
        runs.forget(9);
        assert_eq!((runs.floor(), runs.upto()), (5, 5));
    }

    #[test]
    fn ranges_that_arrive_out_of_order_are_kept() {
        let mut runs = PriorityRuns::default();
        runs.take(&agreed(6, 2, 9), 100);
        runs.take(&agreed(4, 2, 8), 100);
        runs.take(&agreed(9, 1, 9), 100);
        assert_eq!(runs.upto(), 0);
        runs.take(&agreed(1, 3, 7), 100);
        assert_eq!((runs.upto(), runs.get(4), runs.get(7)), (7, Some((8, 1)), Some((9, 1))));
        runs.take(&agreed(8, 1, 9), 100);
        assert_eq!((runs.upto(), runs.early.len()), (9, 0));
    }

    #[test]
    fn ranges_with_extreme_numbers_are_harmless() {
        let mut runs = PriorityRuns::default();
        runs.take(&agreed(u64::MAX, u32::MAX, 1), u64::MAX);
        runs.take(&agreed(0, 0, 1), 10);
        (2..1_000).for_each(|first| runs.take(&agreed(2 * first, 1, first), u64::MAX));
        assert_eq!((runs.upto(), runs.early.len()), (0, EARLY_MAX));
    }
}
