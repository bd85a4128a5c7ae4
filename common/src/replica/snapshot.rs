//! A saved state.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::entry::{Ledger, Lineage};
use super::limits::PART_BYTES;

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

/// The state after some entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// Its place in the log.
    pub head: Head,
    /// The callers' last numbers if the ledger is extended, and then the application's bytes.
    pub bytes: Bytes,
}

impl Snapshot {
    /// Returns the snapshot with these bytes.
    pub fn new(head: Head, bytes: Vec<u8>) -> Snapshot {
        Snapshot { head, bytes: bytes.into() }
    }

    pub(super) fn size(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// Returns the number of its parts, each of which fits a message. There is at least one.
    pub(super) fn part_count(&self) -> u64 {
        self.size().div_ceil(PART_BYTES as u64).max(1)
    }

    pub(super) fn part(&self, index: u64) -> Option<Bytes> {
        let start = (index < self.part_count()).then(|| index as usize * PART_BYTES)?;
        Some(self.bytes.slice(start..self.bytes.len().min(start + PART_BYTES)))
    }

    /// Iterates over its parts.
    pub fn parts(&self) -> impl Iterator<Item = Bytes> {
        (0..).map_while(|index| self.part(index))
    }
}

/// The result of saving the state.
#[derive(Clone, Debug)]
pub struct Saved {
    pub(super) head: Head,
    pub(super) result: Result<Snapshot, String>,
}
