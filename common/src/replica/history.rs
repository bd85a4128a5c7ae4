//! Which leader has written which part of a log. It stands in for the log when two members compare theirs.
//!
//! A leader only appends, and a follower takes entries only after it has checked those before. So two logs that have an
//! entry of one leader at one index are equal up to there. Terms alone would not show that, because members with old
//! directories use a term again.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::entry::{Entry, Run};
use super::limits::LEADERSHIPS_MAX;

/// One leader's term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Leadership {
    pub(super) term: u64,
    /// It is unknown for entries that release 0.3.0 has stored.
    pub(super) leader: Option<Run>,
}

/// What a member says about one entry of its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Probe {
    pub(super) index: u64,
    /// `None` if the entry is older than its history.
    pub(super) leadership: Option<Leadership>,
}

/// The latest leaderships, each with its first known entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct History(VecDeque<(u64, Leadership)>);

impl History {
    /// Returns the history of a log of which only the term of its last entry is known.
    pub(super) fn ending_with(index: u64, term: u64) -> History {
        History([(index, Leadership { term, leader: None })].into())
    }

    pub(super) fn add(&mut self, index: u64, entry: &Entry) {
        let leader = entry.new_leader();
        if leader.is_some() || self.0.back().is_none_or(|(_, last)| last.term != entry.term) {
            self.0.push_back((index, Leadership { term: entry.term, leader }));
        }
    }

    /// Forgets the entries from this one on.
    pub(super) fn truncate(&mut self, index: u64) {
        self.0.retain(|&(first, _)| first < index);
    }

    /// Forgets the oldest leaderships beyond the limit, but none that has an entry from this one on.
    pub(super) fn trim(&mut self, index: u64) {
        while self.0.len() > LEADERSHIPS_MAX && self.0[1].0 <= index {
            self.0.pop_front();
        }
    }

    /// Describes an entry. The log must have had it.
    pub(super) fn probe(&self, index: u64) -> Probe {
        let found = self.0.iter().rfind(|&&(first, _)| first <= index).map(|&(_, leadership)| leadership);
        // Term 0 has no leader.
        Probe { index, leadership: found.filter(|leadership| leadership.term > 0) }
    }

    /// Whether another member certainly has a different entry at an index that this log has had.
    pub(super) fn contradicts(&self, theirs: Probe) -> bool {
        let Some((own, theirs)) = self.probe(theirs.index).leadership.zip(theirs.leadership) else {
            return false;
        };
        own.term != theirs.term || own.leader.zip(theirs.leader).is_some_and(|(own, theirs)| own != theirs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::entry::{Author, Content};

    /// Each leadership, given by its term and leader, has two entries.
    fn history(leaderships: impl IntoIterator<Item = (u64, Option<u64>)>) -> History {
        let mut history = History::default();
        for (place, (term, leader)) in (0..).zip(leaderships) {
            let content = Content::Mark { is_extended: false };
            let first = Entry { term, author: leader.map(|run| Author::leader(Run(run))), content };
            history.add(2 * place + 1, &first);
            history.add(2 * place + 2, &Entry { author: None, ..first });
        }
        history
    }

    #[test]
    fn logs_differ_from_the_first_entry_of_another_leader_or_term() {
        let own = history([(1, Some(7)), (2, Some(7))]);
        for (second, differs) in
            [((2, Some(7)), false), ((2, None), false), ((2, Some(8)), true), ((3, None), true)]
        {
            let theirs = history([(1, Some(7)), second]);
            assert_eq!(
                [2, 3, 4].map(|index| own.contradicts(theirs.probe(index))),
                [false, differs, differs]
            );
        }
    }

    #[test]
    fn a_forgotten_entry_contradicts_nothing() {
        let mut own = history((1..200).map(|term| (term, Some(7))));
        let theirs = history((1..200).map(|term| (term, Some(8))));
        own.trim(398);
        assert_eq!(own.0.len(), LEADERSHIPS_MAX);
        assert_eq!([1, 398].map(|index| own.contradicts(theirs.probe(index))), [false, true]);
    }
}
