//! The end of the log, which a member keeps in memory.

use std::collections::VecDeque;

use super::entry::{Batch, Entry, Ledger, Lineage};
use super::history::History;
use super::packed::Caller;
use super::snapshot::{Appendix, Head};
use super::used_ids::UsedIds;

/// Entries count from 1. All that are not committed are here, and some before them.
#[derive(Clone, Debug)]
pub(super) struct Log {
    pub(super) lineage: Lineage,
    first: u64,
    /// Each entry, after the size of all before it.
    entries: VecDeque<(u64, Entry)>,
    size: u64,
    commit: u64,
    commit_term: u64,
    /// The ledger after the committed entries, and after all.
    committed: Ledger,
    latest: Ledger,
    /// It covers all entries, and goes back further than they do.
    history: History,
    /// The agreed time after the committed entries, in microseconds since 1970.
    time: u64,
    used_ids: UsedIds,
}

impl Log {
    /// Returns the log that follows a snapshot.
    pub(super) fn after(head: &Head) -> Log {
        Log {
            lineage: head.lineage,
            first: head.index + 1,
            entries: VecDeque::new(),
            size: 0,
            commit: head.index,
            commit_term: head.term,
            committed: head.ledger.clone(),
            latest: head.ledger.clone(),
            history: History::ending_with(head.index, head.term),
            time: 0,
            used_ids: UsedIds::default(),
        }
    }

    /// Returns a log with these entries. They may begin before the snapshot's end.
    pub(super) fn restored(
        head: &Head,
        appendix: &Appendix,
        first: u64,
        entries: impl IntoIterator<Item = Entry>,
    ) -> Log {
        let mut log = Log {
            first,
            history: appendix.history.clone(),
            time: appendix.time,
            used_ids: appendix.used_ids.clone(),
            ..Log::after(head)
        };
        for entry in entries {
            log.append(entry);
        }
        log
    }

    /// Returns the head of a snapshot of the committed entries.
    pub(super) fn head(&self, version: u32) -> Head {
        let ledger = self.committed.clone();
        Head { lineage: self.lineage, index: self.commit, term: self.commit_term, ledger, version }
    }

    /// Returns the appendix of that snapshot. The applier adds the outputs.
    pub(super) fn appendix(&self) -> Appendix {
        let mut history = self.history.clone();
        history.truncate(self.commit + 1);
        let used_ids = self.used_ids.clone();
        Appendix {
            place: (self.lineage, self.commit),
            history,
            time: self.time,
            used_ids,
            outputs: Vec::new(),
        }
    }

    pub(super) fn history(&self) -> &History {
        &self.history
    }

    pub(super) fn time(&self) -> u64 {
        self.time
    }

    pub(super) fn used_ids(&self) -> &UsedIds {
        &self.used_ids
    }

    /// Whether the applier's table of so many callers can hold those of a batch, and all that are not committed.
    pub(super) fn has_room_for_ids(&self, batch: &Batch, callers: usize) -> bool {
        let bytes = self.size_from(self.commit + 1) as usize + batch.packed.len();
        if !batch.has_ids || bytes / size_of::<Caller>() <= callers {
            return true;
        }
        let waiting =
            self.entries_from(self.commit + 1).filter_map(Entry::batch).flat_map(Batch::ids).count();
        waiting == 0 || waiting + batch.ids().count() <= callers
    }

    pub(super) fn first(&self) -> u64 {
        self.first
    }

    pub(super) fn last(&self) -> u64 {
        self.first + self.entries.len() as u64 - 1
    }

    pub(super) fn last_term(&self) -> u64 {
        self.entries.back().map_or(self.commit_term, |(_, entry)| entry.term)
    }

    pub(super) fn commit(&self) -> u64 {
        self.commit
    }

    pub(super) fn commit_term(&self) -> u64 {
        self.commit_term
    }

    pub(super) fn committed(&self) -> &Ledger {
        &self.committed
    }

    pub(super) fn latest(&self) -> &Ledger {
        &self.latest
    }

    /// Returns the place of an entry, or the nearest end.
    fn place(&self, index: u64) -> usize {
        index.saturating_sub(self.first).min(self.entries.len() as u64) as usize
    }

    pub(super) fn get(&self, index: u64) -> Option<&Entry> {
        self.entries_from(index).next().filter(|_| index >= self.first)
    }

    pub(super) fn entries_from(&self, index: u64) -> impl Iterator<Item = &Entry> {
        self.entries.range(self.place(index)..).map(|(_, entry)| entry)
    }

    pub(super) fn size_from(&self, index: u64) -> u64 {
        self.entries.get(self.place(index)).map_or(0, |(before, _)| self.size - before)
    }

    pub(super) fn append(&mut self, entry: Entry) -> u64 {
        if self.last() >= self.commit {
            self.latest.add(&entry);
            self.history.add(self.last() + 1, &entry);
            self.history.trim(self.commit);
        }
        let before = self.size;
        self.size += entry.size();
        self.entries.push_back((before, entry));
        self.last()
    }

    /// Removes the entries from this one on.
    pub(super) fn truncate(&mut self, index: u64) {
        assert!(index > self.commit, "a committed entry is final");
        self.size -= self.size_from(index);
        self.entries.truncate(self.place(index));
        self.history.truncate(index);
        let mut latest = self.committed.clone();
        for entry in self.entries_from(self.commit + 1) {
            latest.add(entry);
        }
        self.latest = latest;
    }

    /// Commits one more entry, and returns it. `callers` is the size of the applier's table.
    pub(super) fn commit_next(&mut self, callers: usize) -> Option<Entry> {
        let entry = self.get(self.commit + 1)?.clone();
        self.commit += 1;
        self.commit_term = entry.term;
        self.committed.add(&entry);
        if let Some(batch) = entry.batch() {
            self.time = self.time.max(entry.time());
            self.used_ids.add(batch, self.time, callers);
        }
        Some(entry)
    }

    pub(super) fn drop_first(&mut self) {
        assert!(self.first <= self.commit, "only the state can stand in for an entry");
        self.entries.pop_front();
        self.first += 1;
    }
}
