//! The entries of a log, and what they decide besides the application's state. These types are on the wire and on disk.
//!
//! A proposal's number is at least the median of the clocks in reach, in microseconds. The agreed time is the highest
//! committed number. A command's index is that of its entry times 65,536, plus its place in the entry.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::limits::{NUMBER_MAX, PACKED_MAX};
use super::packed::{CommandId, Packed, is_whole, unpack};
use super::voters::Voters;
use crate::base::id::UserName;

/// The size that an entry counts besides its content. It covers its encoding and its place in memory.
const ENTRY_BYTES: usize = 128;

/// A random number for one run of a replica, from its start to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Run(pub(super) u64);

/// The history that a log belongs to. Within it, committed entries with one index are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lineage {
    /// The hash of the first voters.
    pub(super) founders: u64,
    /// A random number from the first start. It is 0 in a log that release 0.2.0 has begun.
    pub(super) origin: u64,
    /// Rises with each forced recovery.
    pub(super) era: u64,
}

/// One step of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The term of the leader that has appended it, or 0 if it is from release 0.2.0.
    pub(super) term: u64,
    pub(super) author: Option<Author>,
    pub(super) content: Content,
}

/// The member that has proposed an entry, and its number for the proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    pub(super) run: Run,
    /// It rises from 1, and is at least the agreed time in microseconds since 1970. Entries of release 0.3.0 only count.
    pub(super) number: u64,
}

impl Author {
    /// Returns the author of a term's first entry.
    pub(super) fn leader(run: Run) -> Author {
        Author { run, number: 0 }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Content {
    Requests(Batch),
    Voters(Voters),
    /// Begins a term, admits a holder, tries the disks, or declines a proposal.
    Mark {
        is_extended: bool,
    },
    /// Has no effect. No leader appends it, but a directory may hold one.
    HandOver,
}

/// Packed requests. A batch without any asks each member for a hash of its state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Batch {
    pub(super) packed: Bytes,
    /// The version of the application that has encoded the commands, if there are any.
    pub(super) version: u32,
    /// Whether a command has an id.
    pub(super) has_ids: bool,
}

impl Batch {
    pub(super) fn is_valid(&self) -> bool {
        self.packed.len() <= PACKED_MAX && is_whole(&self.packed)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = CommandId> {
        let packed = if self.has_ids { &self.packed[..] } else { &[] };
        unpack(packed).filter_map(Packed::id)
    }
}

impl Entry {
    pub(super) fn batch(&self) -> Option<&Batch> {
        match &self.content {
            Content::Requests(batch) => Some(batch),
            _ => None,
        }
    }

    /// Returns the leader whose term this entry begins.
    pub(super) fn new_leader(&self) -> Option<Run> {
        let author = self.author?;
        (self.term > 0 && author == Author::leader(author.run)).then_some(author.run)
    }

    /// Returns the time of its proposal. An entry without a term has none.
    pub(super) fn time(&self) -> u64 {
        match self.author {
            Some(author) if self.term > 0 => author.number.min(NUMBER_MAX),
            _ => 0,
        }
    }

    pub(super) fn packed(&self) -> Bytes {
        self.batch().map(|batch| batch.packed.clone()).unwrap_or_default()
    }

    pub(super) fn size(&self) -> u64 {
        let content = match &self.content {
            Content::Requests(batch) => batch.packed.len(),
            Content::Voters(voters) => voters.len() * size_of::<UserName>(),
            Content::Mark { .. } | Content::HandOver => 0,
        };
        (ENTRY_BYTES + content) as u64
    }

    pub(super) fn is_valid(&self) -> bool {
        self.term < NUMBER_MAX && !matches!(&self.content, Content::Requests(batch) if !batch.is_valid())
    }
}

/// What the entries up to some index have decided.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Ledger {
    pub(super) voters: Voters,
    /// The highest version of the application that has changed the state.
    pub(super) version: u32,
    /// Whether there was any request. Until then, another first start loses nothing.
    pub(super) is_used: bool,
    /// Whether a snapshot begins with the callers' last numbers.
    pub(super) is_extended: bool,
    /// Keeps its place in the encoding.
    reserved: bool,
}

impl Ledger {
    pub(super) fn new(voters: Voters, version: u32) -> Ledger {
        Ledger { voters, version, is_used: false, is_extended: version > 0, reserved: false }
    }

    pub(super) fn add(&mut self, entry: &Entry) {
        match &entry.content {
            Content::Requests(batch) => {
                self.is_used = true;
                self.is_extended |= batch.has_ids || batch.version > 0;
                self.version = self.version.max(batch.version);
            }
            Content::Voters(voters) => {
                self.is_used = true;
                self.is_extended |= *voters != self.voters;
                self.voters = voters.clone();
            }
            Content::Mark { is_extended } => self.is_extended |= is_extended,
            Content::HandOver => {}
        }
    }
}
