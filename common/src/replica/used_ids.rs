//! The ids of all commands of the last minutes, with which a leader turns a repeat into a barrier.
//!
//! The applier's own table has only the latest callers. Its size is fixed, because all members must come to the same
//! decisions. This one need not be equal everywhere, since only the leader's counts.
//!
//! The applier skips a repeat if its caller is among the latest 65,536. Each member also keeps all ids of the last six
//! minutes, with which a leader replaces older repeats with empty commands. It declines proposals with ids that are over a
//! minute old, and keeps at most 65,536 ids uncommitted, so that one of the two tables has every id.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::entry::Batch;
use super::limits::{GENERATIONS_MAX, PROPOSAL_AGE_MAX, REPEAT_WITHIN};
use super::packed::{Caller, CommandId, Packed, unpack};

/// The size of a caller and its number.
const RECORD_BYTES: usize = size_of::<Caller>() + size_of::<u64>();

/// Callers that are forgotten together. As sorted bytes they are small, and a snapshot can share them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Generation {
    /// The agreed time from which no repeat can come.
    expires_at: u64,
    records: Bytes,
}

impl Generation {
    fn number_of(&self, caller: &Caller) -> Option<u64> {
        let (records, _) = self.records.as_chunks::<RECORD_BYTES>();
        let place = records.binary_search_by(|record| record[..caller.len()].cmp(caller)).ok()?;
        records[place].last_chunk().copied().map(u64::from_le_bytes)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct UsedIds {
    newest: BTreeMap<Caller, u64>,
    older: VecDeque<Generation>,
}

impl UsedIds {
    /// Adds the ids of a committed batch, and forgets those that have expired at its time.
    pub(super) fn add(&mut self, batch: &Batch, time: u64, generation_size: usize) {
        while self.older.front().is_some_and(|generation| generation.expires_at <= time) {
            self.older.pop_front();
        }
        for CommandId { caller, number } in batch.ids() {
            let highest = self.newest.entry(caller).or_default();
            *highest = number.max(*highest);
        }
        if self.newest.len() >= generation_size {
            let mut records = Vec::with_capacity(self.newest.len() * RECORD_BYTES);
            for (caller, number) in std::mem::take(&mut self.newest) {
                records.extend(caller);
                records.extend(number.to_le_bytes());
            }
            let expires_at = time.saturating_add((REPEAT_WITHIN + PROPOSAL_AGE_MAX).as_micros() as u64);
            self.older.push_back(Generation { expires_at, records: records.into() });
        }
    }

    /// Whether further ids must wait until some have expired.
    pub(super) fn is_full(&self, time: u64) -> bool {
        self.older.iter().filter(|generation| generation.expires_at > time).count() >= GENERATIONS_MAX
    }

    pub(super) fn size(&self) -> u64 {
        let older: usize = self.older.iter().map(|generation| generation.records.len()).sum();
        (older + self.newest.len() * RECORD_BYTES) as u64
    }

    fn is_repeat(&self, request: Packed<'_>) -> bool {
        let Packed::Once(CommandId { caller, number }, _) = request else { return false };
        let older = self.older.iter().rev().filter_map(|generation| generation.number_of(&caller));
        self.newest.get(&caller).copied().into_iter().chain(older).any(|used| number <= used)
    }

    /// Replaces each command whose id was used with a barrier.
    pub(super) fn without_repeats(&self, batch: Batch) -> Batch {
        if !batch.has_ids {
            return batch;
        }
        let mut packed = Vec::with_capacity(batch.packed.len());
        for request in unpack(&batch.packed) {
            let request = if self.is_repeat(request) { Packed::Barrier } else { request };
            request.append_to(&mut packed);
        }
        Batch { packed: packed.into(), ..batch }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000_000;

    fn batch(caller: usize, number: u64) -> Batch {
        let mut packed = Vec::new();
        Packed::Once(CommandId::new(&caller.to_string(), number), b"command").append_to(&mut packed);
        Batch { packed: packed.into(), version: 0, has_ids: true }
    }

    #[test]
    fn ids_are_kept_for_their_time_and_a_full_table_waits_for_it() {
        let mut ids = UsedIds::default();
        for caller in 0..GENERATIONS_MAX * 4 {
            assert!(!ids.is_full(0));
            ids.add(&batch(caller, 5), 0, 4);
        }
        assert_eq!([5, 6].map(|minutes| ids.is_full(minutes * MINUTE)), [true, false]);
        let passes = |ids: &UsedIds, number| ids.without_repeats(batch(2, number)) == batch(2, number);
        ids.add(&Batch::default(), 5 * MINUTE, 4);
        assert_eq!([4, 5, 6].map(|number| passes(&ids, number)), [false, false, true]);
        ids.add(&Batch::default(), 6 * MINUTE, 4);
        assert_eq!(ids.size(), 0);
    }
}
