//! A saved state.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::entry::{Ledger, Lineage};
use super::history::History;
use super::limits::{NUMBER_MAX, PART_BYTES};
use super::packed::CommandId;
use super::used_ids::UsedIds;

/// The place of a snapshot in its log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub(super) lineage: Lineage,
    /// The last entry that it includes, which is committed.
    pub(super) index: u64,
    pub(super) term: u64,
    pub(super) ledger: Ledger,
    /// The version of the application that has saved it.
    pub version: u32,
}

/// What a snapshot has beside the state. It is stored and sent separately, and a directory of release 0.3.0 lacks it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Appendix {
    /// The snapshot's place. Release 0.3.0 replaces a snapshot in a directory, and leaves the former one's appendix.
    pub(super) place: (Lineage, u64),
    pub(super) history: History,
    /// The agreed time, in microseconds since 1970.
    pub(super) time: u64,
    pub(super) used_ids: UsedIds,
    /// The saved outputs of commands with ids, the oldest first.
    pub(super) outputs: Vec<(CommandId, Bytes)>,
}

impl Appendix {
    /// Returns the little that a head says.
    pub(super) fn implied_by(head: &Head) -> Appendix {
        Appendix {
            place: (head.lineage, head.index),
            history: History::ending_with(head.index, head.term),
            time: 0,
            used_ids: UsedIds::default(),
            outputs: Vec::new(),
        }
    }

    /// Returns the appendix in these bytes, if it is a valid one.
    pub fn decode(bytes: &[u8]) -> Option<Appendix> {
        postcard::from_bytes(bytes).ok().filter(|appendix: &Appendix| appendix.time <= NUMBER_MAX)
    }

    /// Returns its bytes.
    pub fn encode(&self) -> Bytes {
        postcard::to_stdvec(self).unwrap_or_default().into()
    }
}

/// The state after some entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// Its place in the log.
    pub head: Head,
    /// The callers' last numbers if the ledger is extended, and then the application's bytes.
    pub bytes: Bytes,
    /// The rest of what a member remembers of the entries before it.
    pub appendix: Arc<Appendix>,
}

impl Snapshot {
    /// Returns the snapshot with these bytes. It takes the appendix only if that belongs to it.
    pub fn new(head: Head, bytes: Vec<u8>, appendix: Option<Appendix>) -> Snapshot {
        let appendix = appendix.filter(|appendix| appendix.place == (head.lineage, head.index));
        let appendix = Arc::new(appendix.unwrap_or_else(|| Appendix::implied_by(&head)));
        Snapshot { head, bytes: bytes.into(), appendix }
    }

    /// Returns roughly what it costs to write.
    pub(super) fn size(&self) -> u64 {
        let outputs: usize = self.appendix.outputs.iter().map(|(_, output)| output.len()).sum();
        (self.bytes.len() + outputs) as u64 + self.appendix.used_ids.size()
    }

    /// Splits bytes into parts, each of which fits a message. There is at least one.
    pub fn split(bytes: &Bytes) -> impl Iterator<Item = Bytes> {
        let starts = (0..bytes.len().max(1)).step_by(PART_BYTES);
        starts.map(|start| bytes.slice(start..bytes.len().min(start + PART_BYTES)))
    }
}

/// The result of saving the state.
#[derive(Clone, Debug)]
pub struct Saved {
    pub(super) head: Head,
    pub(super) result: Result<Snapshot, String>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;
    use crate::replica::entry::Batch;
    use crate::replica::packed::Packed;
    use crate::replica::voters::Voters;

    fn head(index: u64) -> Head {
        let ledger = Ledger::new(Voters::new(vec!["ann".parse().unwrap()]), 0);
        Head { lineage: Lineage { founders: 1, origin: 1, era: 0 }, index, term: 1, ledger, version: 0 }
    }

    #[test]
    fn an_appendix_survives_and_a_damaged_one_is_harmless() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..1_000 {
            let mut appendix =
                Appendix { time: rng.below(NUMBER_MAX), ..Appendix::implied_by(&head(rng.below(99))) };
            let mut packed = Vec::new();
            for caller in 0..rng.below(6) {
                let id = CommandId::new(&caller.to_string(), rng.bits());
                Packed::Once(id, &[]).append_to(&mut packed);
                appendix.outputs.push((id, vec![7; caller as usize].into()));
            }
            let batch = Batch { packed: packed.into(), version: 0, has_ids: true };
            appendix.used_ids.add(&batch, 0, 3);
            let mut bytes = appendix.encode().to_vec();
            assert_eq!(Appendix::decode(&bytes), Some(appendix));
            let at = rng.below(bytes.len() as u64) as usize;
            assert_eq!(Appendix::decode(&bytes[..at]), None);
            bytes[at] = rng.bits() as u8;
            if let Some(damaged) = Appendix::decode(&bytes) {
                assert!(damaged.used_ids.without_repeats(batch).is_valid());
                assert_eq!(Appendix::decode(&damaged.encode()), Some(damaged));
            }
        }
    }

    #[test]
    fn the_appendix_of_a_former_snapshot_is_left_out() {
        let former = Appendix { time: 5, ..Appendix::implied_by(&head(1)) };
        let times =
            [1, 2].map(|index| Snapshot::new(head(index), Vec::new(), Some(former.clone())).appendix.time);
        assert_eq!(times, [5, 0]);
    }
}
