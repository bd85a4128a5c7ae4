//! What a replica writes to its disk, and how much of that is safe.
//!
//! One write is under way at a time. All that happens meanwhile goes into the next one, so many commands share a sync.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::entry::{Entry, Lineage};
use super::limits::LATE;
use super::log::Log;
use super::snapshot::Snapshot;
use crate::base::time::Instant;

/// What a member must remember besides its log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The highest term that it has seen. After a restart, it votes only in later ones.
    pub(super) term: u64,
    pub(super) lineage: Option<Lineage>,
    pub(super) is_holder: bool,
    /// An entry that is known to be committed. A restart applies the log up to it.
    pub(super) commit: u64,
}

/// A change of what is [`Stored`]. It must reach the disk as a whole, or not at all.
#[derive(Clone, Debug)]
pub struct Write {
    /// The new header.
    pub header: Header,
    /// A snapshot that replaces the stored one.
    pub snapshot: Option<Snapshot>,
    /// The indices of the stored entries that stay.
    pub kept: std::ops::Range<u64>,
    /// The entries that follow those.
    pub entries: Vec<Entry>,
}

/// The content of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    /// The header.
    pub header: Header,
    /// The snapshot, unless the member has no copy.
    pub snapshot: Option<Snapshot>,
    /// The number of the snapshot's bytes that were left on the disk, for [`Applier::load`](super::Applier::load).
    pub unread: u64,
    /// The entries by their indices.
    pub entries: BTreeMap<u64, Entry>,
}

impl Stored {
    /// Does what a disk does.
    pub fn apply(&mut self, write: Write) {
        self.header = write.header;
        self.snapshot = write.snapshot.or(self.snapshot.take());
        self.entries.retain(|index, _| write.kept.contains(index));
        self.entries.extend((write.kept.end..).zip(write.entries));
    }

    /// Whether header, snapshot and entries fit together.
    pub fn is_whole(&self) -> bool {
        let Some(snapshot) = &self.snapshot else {
            return self.entries.is_empty() && self.header.lineage.is_none();
        };
        let after = snapshot.head.index + 1;
        let first = self.entries.keys().next().copied().unwrap_or(after);
        let end = first + self.entries.len() as u64;
        self.header.lineage.is_some()
            && self.entries.keys().copied().eq(first..end)
            && (1..=after).contains(&first)
            && (snapshot.head.index..end).contains(&self.header.commit)
    }
}

#[derive(Clone, Debug)]
struct UnderWay {
    header: Header,
    last: u64,
    since: Instant,
}

/// The latest snapshot, which is stored or about to be.
#[derive(Clone, Copy, Debug)]
struct Base {
    index: u64,
    size: u64,
    version: u32,
}

impl Base {
    fn of(snapshot: &Snapshot, unread: u64) -> Base {
        Base { index: snapshot.head.index, size: snapshot.size() + unread, version: snapshot.head.version }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Storage {
    /// The header on the disk, and the last entry of the log that is there.
    pub(super) header: Header,
    pub(super) last: u64,
    /// The first entry that no write has had.
    next: u64,
    under_way: Option<UnderWay>,
    base: Option<Base>,
    unwritten: Option<Snapshot>,
    /// The size of the entries that were committed since the state was last saved.
    pub(super) growth: u64,
    /// Whether it takes the snapshot that is being saved.
    pub(super) awaits_snapshot: bool,
    /// Why the last attempt to save the state has failed.
    pub(super) save_failure: Option<String>,
    /// Whether a new commit point alone is worth a write.
    pub(super) is_commit_due: bool,
}

impl Storage {
    pub(super) fn new(header: Header, snapshot: Option<&Snapshot>, unread: u64, last: u64) -> Storage {
        Storage {
            header,
            last,
            next: last + 1,
            under_way: None,
            base: snapshot.map(|snapshot| Base::of(snapshot, unread)),
            unwritten: None,
            growth: 0,
            awaits_snapshot: false,
            save_failure: None,
            is_commit_due: false,
        }
    }

    pub(super) fn has_snapshot(&self) -> bool {
        self.base.is_some()
    }

    /// Returns the version of the application that has saved the snapshot.
    pub(super) fn version(&self) -> Option<u32> {
        self.base.map(|base| base.version)
    }

    pub(super) fn wants_snapshot(&self, least_growth: u64) -> bool {
        self.base.is_none_or(|base| self.growth >= least_growth.max(base.size))
    }

    pub(super) fn is_late(&self, now: Instant) -> bool {
        self.under_way.as_ref().is_some_and(|write| now.since(write.since) > LATE)
    }

    /// Notes that the log has lost its entries from this one on.
    pub(super) fn truncate(&mut self, index: u64) {
        self.next = self.next.min(index);
        self.last = self.last.min(index - 1);
        if let Some(write) = &mut self.under_way {
            write.last = write.last.min(index - 1);
        }
    }

    /// Notes that the log begins anew, after a snapshot of another member.
    pub(super) fn replace(&mut self, snapshot: &Snapshot) {
        self.truncate(1);
        self.next = snapshot.head.index + 1;
        self.growth = 0;
        self.base = None;
        self.offer(snapshot);
    }

    /// Takes a snapshot of this log, if it is the latest.
    pub(super) fn offer(&mut self, snapshot: &Snapshot) {
        if self.base.is_none_or(|base| base.index < snapshot.head.index) {
            self.base = Some(Base::of(snapshot, 0));
            self.unwritten = Some(snapshot.clone());
        }
    }

    pub(super) fn has_write(&self, header: Header, log: Option<&Log>) -> bool {
        // Entries are useless without the state before them.
        if self.under_way.is_some() || (log.is_some() && self.base.is_none()) {
            return false;
        }
        let commit = if self.is_commit_due { header.commit } else { self.header.commit };
        self.header != Header { commit, ..header }
            || self.unwritten.is_some()
            || log.is_some_and(|log| log.last() >= self.next)
    }

    pub(super) fn poll_write(&mut self, now: Instant, header: Header, log: Option<&Log>) -> Option<Write> {
        if !self.has_write(header, log) {
            return None;
        }
        let first = log.zip(self.base).map_or(1, |(log, base)| log.first().min(base.index + 1));
        let entries: Vec<Entry> = log.iter().flat_map(|log| log.entries_from(self.next)).cloned().collect();
        let kept = first..self.next;
        self.next += entries.len() as u64;
        self.is_commit_due = false;
        self.under_way = Some(UnderWay { header, last: self.next - 1, since: now });
        Some(Write { header, snapshot: self.unwritten.take(), kept, entries })
    }

    pub(super) fn handle_written(&mut self) {
        if let Some(write) = self.under_way.take() {
            self.header = write.header;
            self.last = write.last;
        }
    }
}
