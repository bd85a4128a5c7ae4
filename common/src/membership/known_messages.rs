//! The known messages of a group, over all time: the last one of each sender, former members included.
//!
//! Each stay of a member is another sender, so a group never stops gaining them. Whatever is cut, for a digest or for
//! good, is cut by age. A sender is as old as the last news of it at this member.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

use crate::base::id::{MemberId, MessageId};
use crate::base::limits::KNOWN_MAX;
use crate::wire::membership::Digest;

/// The sequence number of each member's last known message.
pub type Known = BTreeMap<MemberId, u64>;

/// A [`Known`] that also has the order of its senders' ages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownSenders {
    counts: Known,
    /// The same entries, the oldest first. Snapshots share it until it changes.
    by_age: Arc<Vec<(MemberId, u64)>>,
}

impl KnownSenders {
    /// Orders the senders by their last place in `by_age`. Those that it lacks are the oldest.
    pub fn ordered(counts: Known, by_age: impl IntoIterator<Item = MemberId>) -> KnownSenders {
        let places: BTreeMap<MemberId, usize> = by_age.into_iter().zip(0..).collect();
        let mut by_age: Vec<(MemberId, u64)> = counts.clone().into_iter().collect();
        by_age.sort_by_cached_key(|(sender, _)| places.get(sender));
        KnownSenders { counts, by_age: Arc::new(by_age) }
    }

    /// The entries, the oldest first.
    pub fn by_age(&self) -> &Arc<Vec<(MemberId, u64)>> {
        &self.by_age
    }

    /// Returns the senders, the oldest first.
    pub fn senders(&self) -> Vec<MemberId> {
        self.by_age.iter().map(|&(sender, _)| sender).collect()
    }

    /// Whether this message of the sender is known.
    pub fn covers(&self, sender: MemberId, count: u64) -> bool {
        count <= self.counts.get(&sender).copied().unwrap_or(0)
    }

    /// Notes the last messages of some senders as known, the oldest first.
    pub fn note(&mut self, last: impl IntoIterator<Item = (MemberId, u64)>) {
        for (sender, count) in last {
            if !self.covers(sender, count) {
                self.set(sender, count);
            }
        }
    }

    /// Notes received messages as known, up to the first missing one of each sender.
    pub fn note_received(&mut self, received: &BTreeSet<MessageId>) {
        for id in received {
            let last = self.counts.get(&id.sender).copied().unwrap_or(0);
            if id.count.checked_sub(1) == Some(last) {
                self.set(id.sender, id.count);
            }
        }
    }

    /// Notes the last messages delivered from some members in a view that is over.
    ///
    /// A member's numbers rise from view to view. So a higher known one was forged, and the delivered one replaces it.
    /// Otherwise the forged number would hide the member's later messages from merged sides.
    pub fn note_delivered(&mut self, last: &[MessageId]) {
        for id in last {
            self.set(id.sender, id.count);
        }
    }

    fn set(&mut self, sender: MemberId, count: u64) {
        let by_age = Arc::make_mut(&mut self.by_age);
        if self.counts.insert(sender, count).is_some()
            && let Some(place) = by_age.iter().rposition(|entry| entry.0 == sender)
        {
            by_age.remove(place);
        }
        by_age.push((sender, count));
    }

    /// Forgets the oldest senders beyond `limit`, except for current members.
    pub fn forget(&mut self, limit: usize, is_member: impl Fn(MemberId) -> bool) {
        let surplus = self.counts.len().saturating_sub(limit);
        let former = self.by_age.iter().map(|&(sender, _)| sender).filter(|&sender| !is_member(sender));
        let forgotten: BTreeSet<MemberId> = former.take(surplus).collect();
        if !forgotten.is_empty() {
            self.counts.retain(|sender, _| !forgotten.contains(sender));
            Arc::make_mut(&mut self.by_age).retain(|(sender, _)| !forgotten.contains(sender));
        }
    }

    /// Returns the latest `limit` entries for the wire, the oldest first. Its reader knows that a full one may lack some.
    pub fn digest(&self, limit: usize) -> Digest {
        latest(&self.by_age, limit.min(KNOWN_MAX)).iter().copied().collect()
    }
}

/// Returns the last `limit` items.
pub fn latest<T>(by_age: &[T], limit: usize) -> &[T] {
    &by_age[by_age.len().saturating_sub(limit)..]
}

impl Deref for KnownSenders {
    type Target = Known;

    fn deref(&self) -> &Known {
        &self.counts
    }
}

impl FromIterator<(MemberId, u64)> for KnownSenders {
    fn from_iter<I: IntoIterator<Item = (MemberId, u64)>>(last: I) -> KnownSenders {
        let mut known = KnownSenders::default();
        known.note(last);
        known
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::Incarnation;

    fn member(number: u64) -> MemberId {
        MemberId { incarnation: Incarnation(number), join: 0 }
    }

    #[test]
    fn current_members_and_the_latest_senders_stay_whatever_their_ids() {
        let mut known: KnownSenders = [9, 8, 7, 6, 1].into_iter().map(|n| (member(n), 1)).collect();
        known.note([(member(8), 2), (member(7), 1)]);
        known.forget(3, |sender| sender == member(9));
        assert_eq!(known.senders(), [9, 1, 8].map(member));
        assert_eq!(known.len(), 3);
        assert_eq!(known.digest(2)[..], [(member(1), 1), (member(8), 2)]);
    }

    #[test]
    fn senders_of_unknown_age_are_the_oldest() {
        let counts = (1..=3).map(|n| (member(n), n)).collect();
        let known = KnownSenders::ordered(counts, [1, 2, 7, 1].map(member));
        assert_eq!(known.senders(), [3, 2, 1].map(member));
    }
}
