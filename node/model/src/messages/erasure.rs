//! The deletion of a conversation for the user alone.
//!
//! A deletion names messages, and no time: for each run of a sender's program, the last one that the deleting computer had.
//! All earlier messages of that run are certainly older, so they go too. In doubt a message stays, because the user can delete
//! it again, while a lost letter does not come back.

use std::collections::BTreeMap;

use decury::base::id::{Incarnation, MessageId, UserName};
use decury::base::limits::KNOWN_SENDERS_MAX;
use serde::{Deserialize, Serialize};

use crate::Chat;

/// The number of runs that a conversation's deletions remember. Ten people who each write in five runs a day need two years for
/// that. Beyond it, sync may bring the oldest deleted messages back.
pub const RUNS_MAX: usize = KNOWN_SENDERS_MAX;

/// What the user has deleted of a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Erasure {
    runs: BTreeMap<Incarnation, ErasedRun>,
    /// All of it as dates. A stored deletion of release 0.6.0 that has these dates only repeats this one.
    pub dates: ErasureDates,
    /// The part that release 0.6.0 has deleted. Nothing else says which messages those were.
    pub by_dates: Option<ErasureDates>,
}

/// The deleted messages from one run of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasedRun {
    /// The last of them. The sender's earlier stays in the same run have lower ids.
    pub last: MessageId,
    /// The run with the lowest rank is forgotten first, on all of the user's computers.
    pub rank: u64,
}

/// A deletion as release 0.6.0 knows it. A wrong clock can make it take a later message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureDates {
    /// The highest sort time of a deleted message.
    pub sort_time: u64,
    /// The time of day at the deletion, in microseconds since 1970.
    pub at: u64,
    /// In a private conversation: the last deleted message of the other person.
    pub heard: Option<MessageId>,
}

/// The messages of a conversation that a store has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The last one of each run, in the order of arrival.
    pub last: Vec<MessageId>,
    /// In a private conversation: the last one of the other person.
    pub heard: Option<MessageId>,
}

impl Erasure {
    /// Creates a deletion. Several entries of one run count as the highest.
    pub fn new(
        runs: impl IntoIterator<Item = ErasedRun>,
        dates: ErasureDates,
        by_dates: Option<ErasureDates>,
    ) -> Erasure {
        let mut erasure = Erasure { runs: BTreeMap::new(), dates, by_dates };
        for run in runs {
            erasure.raise(run);
        }
        erasure
    }

    /// Returns an entry for each run.
    pub fn runs(&self) -> impl Iterator<Item = ErasedRun> {
        self.runs.values().copied()
    }

    /// Returns the entries for a further deletion that ends with these messages, the oldest first.
    pub fn rank(&self, last: &[MessageId]) -> Vec<ErasedRun> {
        let highest = self.runs().map(|run| run.rank).max().unwrap_or(0);
        let ranked =
            |(place, &last): (u64, &MessageId)| ErasedRun { last, rank: highest.saturating_add(place) };
        (1..).zip(last).map(ranked).collect()
    }

    /// Whether this names the message with an id.
    pub fn has(&self, id: MessageId) -> bool {
        self.runs.get(&id.sender.incarnation).is_some_and(|run| id <= run.last)
    }

    /// Adds another deletion. Returns whether that names any further message.
    pub fn merge(&mut self, other: &Erasure) -> bool {
        self.dates = self.dates.and(other.dates);
        if let Some(dates) = other.by_dates {
            self.by_dates = Some(self.by_dates.unwrap_or_default().and(dates));
        }
        let new = Vec::from_iter(other.runs().filter(|run| !self.has(run.last)));
        for &run in &new {
            self.raise(run);
        }
        self.forget_oldest();
        // A run that is too old for this computer must not count as news at each meeting.
        new.iter().any(|run| self.has(run.last))
    }

    fn raise(&mut self, run: ErasedRun) {
        if !self.has(run.last) {
            self.runs.insert(run.last.sender.incarnation, run);
        }
    }

    fn forget_oldest(&mut self) {
        let surplus = self.runs.len().saturating_sub(RUNS_MAX);
        if surplus == 0 {
            return;
        }
        let mut by_age = Vec::from_iter(self.runs.iter().map(|(&incarnation, run)| (run.rank, incarnation)));
        by_age.sort_unstable();
        for (_, incarnation) in &by_age[..surplus] {
            self.runs.remove(incarnation);
        }
    }
}

impl ErasureDates {
    /// Returns what both have deleted together.
    pub fn and(self, other: ErasureDates) -> ErasureDates {
        ErasureDates {
            sort_time: self.sort_time.max(other.sort_time),
            at: self.at.max(other.at),
            heard: later(self.heard, other.heard),
        }
    }

    /// Whether this covers a message. One that has no sort time yet will follow all others.
    pub fn covers(self, chat: Chat, from: UserName, id: MessageId, sort_time: Option<u64>) -> bool {
        let is_early = sort_time.is_some_and(|time| time <= self.sort_time);
        if chat != Chat::User(from) {
            return is_early;
        }
        // The other person's own clock is the better judge of what came later.
        self.heard.is_some_and(|last| id.count <= last.count && (is_early || id.sender == last.sender))
    }
}

/// Returns the private message that was written later. Its number is its time.
pub fn later(one: Option<MessageId>, other: Option<MessageId>) -> Option<MessageId> {
    one.into_iter().chain(other).max_by_key(|id| (id.count, id.sender))
}

#[cfg(test)]
mod tests {
    use decury::base::id::MemberId;

    use super::*;

    fn id(run: u64, join: u32, count: u64) -> MessageId {
        MessageId { sender: MemberId { incarnation: Incarnation(run), join }, count }
    }

    /// Returns the deletion that follows another one.
    fn after(known: &Erasure, last: &[MessageId]) -> Erasure {
        Erasure::new(known.rank(last), ErasureDates::default(), None)
    }

    #[test]
    fn a_deletion_has_what_is_certainly_older_and_merges_by_the_higher_number() {
        let mut erasure = after(&Erasure::default(), &[id(1, 3, 7), id(2, 0, 4)]);
        let ids = [id(1, 2, 99), id(1, 3, 7), id(1, 3, 8), id(1, 4, 1), id(2, 0, 5), id(0, 0, 1)];
        assert_eq!(ids.map(|id| erasure.has(id)), [true, true, false, false, false, false]);
        let other = after(&Erasure::default(), &[id(1, 3, 2), id(2, 0, 5)]);
        assert!(erasure.merge(&other) && !erasure.merge(&other));
        assert_eq!(ids.map(|id| erasure.has(id)), [true, true, false, false, true, false]);
    }

    #[test]
    fn the_oldest_runs_are_forgotten_and_are_no_news_afterwards() {
        let runs = |numbers: std::ops::Range<u64>| Vec::from_iter(numbers.map(|run| id(!run, 0, 1)));
        let first = after(&Erasure::default(), &runs(0..10));
        let mut erasure = first.clone();
        assert!(erasure.merge(&after(&first, &runs(10..RUNS_MAX as u64 + 5))));
        assert_eq!(erasure.runs().count(), RUNS_MAX);
        assert!(!erasure.has(id(!4, 0, 1)) && erasure.has(id(!5, 0, 1)));
        assert!(!erasure.merge(&first));
    }
}
