//! This member's log, and all that follows from a change of it: jobs, writes and outcomes.

use std::collections::VecDeque;
use std::ops::Range;

use super::applier::Job;
use super::entry::{Content, Entry, Lineage, Run};
use super::errors::Broken;
use super::limits::LogLimits;
use super::log::Log;
use super::requests::Requests;
use super::snapshot::{Head, Saved, Snapshot};
use super::storage::{Header, Storage, Stored};
use crate::base::id::UserName;
use crate::base::logging;

/// A job that changes the state, and is not done.
#[derive(Clone, Debug)]
struct Unapplied {
    index: u64,
    /// The size of its entry, or `None` for a snapshot.
    size: Option<u64>,
    tickets: Range<u64>,
    changes_voters: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Local {
    pub(super) me: UserName,
    pub(super) run: Run,
    pub(super) version: u32,
    pub(super) limits: LogLimits,
    /// Whether this member must never found a state.
    pub(super) is_join_only: bool,
    /// The highest term that this member has seen.
    pub(super) term: u64,
    /// `None` while this member has no copy.
    pub(super) log: Option<Log>,
    /// Whether the log has all that a member of this name has ever acknowledged. Only then does it count for a quorum.
    pub(super) is_holder: bool,
    /// `None` for a replica in memory.
    pub(super) storage: Option<Storage>,
    pub(super) requests: Requests,
    pub(super) jobs: VecDeque<Job>,
    unapplied: VecDeque<Unapplied>,
    unapplied_size: u64,
    /// The number of snapshots that wait to be loaded.
    loading: usize,
    /// The last snapshot that is being saved.
    saving: Option<Head>,
    /// The last entry that is applied, and the last one that has changed the state or the voters.
    pub(super) applied: u64,
    pub(super) changed: u64,
    /// The number of such changes.
    pub(super) changes: u64,
    /// The highest index that was ever applied. A recovery can go back behind it.
    pub(super) highest: u64,
    pub(super) broken: Option<Broken>,
}

impl Local {
    pub(super) fn new(me: UserName, run: Run, version: u32, limits: LogLimits) -> Local {
        Local {
            me,
            run,
            version,
            limits,
            is_join_only: false,
            term: 0,
            log: None,
            is_holder: false,
            storage: None,
            requests: Requests::default(),
            jobs: VecDeque::new(),
            unapplied: VecDeque::new(),
            unapplied_size: 0,
            loading: 0,
            saving: None,
            applied: 0,
            changed: 0,
            changes: 0,
            highest: 0,
            broken: None,
        }
    }

    /// Continues from a disk's content, and writes to it from now on.
    pub(super) fn restore(&mut self, Stored { header, snapshot, unread, entries }: Stored) {
        self.term = header.term;
        self.is_holder = header.is_holder;
        self.log = snapshot.as_ref().zip(header.lineage).map(|(Snapshot { head, appendix, .. }, lineage)| {
            let first = entries.keys().next().copied().unwrap_or(head.index + 1);
            Log::restored(&Head { lineage, ..head.clone() }, appendix, first, entries.into_values())
        });
        self.storage = Some(Storage::new(header, snapshot.as_ref(), unread, self.last()));
        if let Some(snapshot) = snapshot {
            self.load(snapshot);
        }
        self.commit_to(header.commit);
        // Those who have asked have their answers, or have given up.
        self.jobs.retain(|job| !matches!(job, Job::Hash(_)));
    }

    pub(super) fn lineage(&self) -> Option<Lineage> {
        self.log.as_ref().map(|log| log.lineage)
    }

    pub(super) fn last(&self) -> u64 {
        self.log.as_ref().map_or(0, Log::last)
    }

    pub(super) fn commit(&self) -> u64 {
        self.log.as_ref().map_or(0, Log::commit)
    }

    pub(super) fn is_used(&self) -> bool {
        self.log.as_ref().is_some_and(|log| log.latest().is_used)
    }

    pub(super) fn header(&self) -> Header {
        Header { term: self.term, lineage: self.lineage(), is_holder: self.is_holder, commit: self.commit() }
    }

    /// Returns the header that a power cut would leave. A member tells the others only that.
    pub(super) fn stored_header(&self) -> Header {
        match &self.storage {
            None => self.header(),
            Some(storage) if storage.header.lineage == self.lineage() => storage.header,
            Some(storage) => Header { term: storage.header.term, ..Header::default() },
        }
    }

    /// Returns the last entry that a power cut would leave.
    pub(super) fn stored(&self) -> u64 {
        self.storage.as_ref().map_or(self.last(), |storage| storage.last)
    }

    pub(super) fn is_loading(&self) -> bool {
        self.loading > 0
    }

    pub(super) fn is_saving(&self) -> bool {
        self.saving.is_some()
    }

    /// Whether the application or the disk is so far behind that the log must not grow.
    pub(super) fn is_clogged(&self) -> bool {
        let unstored =
            |log: &Log| log.size_from(self.stored() + 1).saturating_sub(log.size_from(log.commit() + 1));
        self.unapplied_size.max(self.log.as_ref().map_or(0, unstored)) >= self.limits.backlog
    }

    /// Returns the number of this member's proposal in an entry.
    fn own_number(&self, entry: &Entry) -> Option<u64> {
        entry.author.filter(|author| author.run == self.run).map(|author| author.number)
    }

    pub(super) fn append(&mut self, entry: Entry) -> u64 {
        if let Some(number) = self.own_number(&entry) {
            self.requests.handle_logged(number);
        }
        self.log.as_mut().map_or(0, |log| log.append(entry))
    }

    /// Puts a leader's entry in its place. If another one is there, that goes with all after it.
    pub(super) fn put(&mut self, index: u64, entry: Entry) {
        let Some(log) = &mut self.log else { return };
        if index <= log.commit() || log.get(index) == Some(&entry) {
            return;
        }
        if index <= log.last() {
            log.truncate(index);
            if let Some(storage) = &mut self.storage {
                storage.truncate(index);
            }
        }
        self.append(entry);
    }

    pub(super) fn commit_to(&mut self, index: u64) {
        while self.broken.is_none()
            && let Some(log) = self.log.as_mut().filter(|log| log.commit() < index)
            && let Some(entry) = log.commit_next(self.limits.callers)
        {
            let version = log.committed().version;
            if version > self.version {
                self.broken = Some(Broken::Version(version));
            } else {
                self.apply(self.commit(), &entry);
            }
        }
    }

    fn apply(&mut self, index: u64, entry: &Entry) {
        let number = self.own_number(entry);
        let is_declined = matches!(entry.content, Content::Mark { .. });
        self.requests.take_back(|proposal| {
            proposal.term < entry.term || (is_declined && Some(proposal.number) == number)
        });
        let own = number.and_then(|number| self.requests.handle_committed(number, index));
        let tickets = own.as_ref().map(|(tickets, _)| tickets.clone()).unwrap_or_default();
        let own = own.map(|(tickets, packed)| (tickets.start, packed));
        let time = self.log.as_ref().map_or(0, Log::time);
        self.jobs.push_back(Job::Apply { index, time, packed: entry.packed(), own });
        if let (Some(batch), Some(author)) = (entry.batch(), entry.author)
            && batch.packed.is_empty()
        {
            self.jobs.push_back(Job::Hash(author));
        }
        let changes_voters = matches!(entry.content, Content::Voters(_));
        let size = entry.size();
        self.unapplied.push_back(Unapplied { index, size: Some(size), tickets, changes_voters });
        self.unapplied_size += size;
        if let Some(storage) = &mut self.storage {
            storage.growth += size;
            // Until the disk knows, a restart needs a majority of the former voters too.
            storage.is_commit_due |= changes_voters;
        }
    }

    /// Replaces the state with another member's. Later entries stay if they continue it, since they may be acknowledged.
    pub(super) fn install(&mut self, snapshot: Snapshot) {
        let Snapshot { head, appendix, .. } = &snapshot;
        let continues = |log: &Log| {
            log.lineage == head.lineage
                && log.get(head.index).is_some_and(|it| it.term == head.term)
                && !log.history().contradicts(appendix.history.probe(head.index))
        };
        let former = self.log.take().filter(continues);
        let later = former.iter().flat_map(|log| log.entries_from(head.index + 1)).cloned();
        self.log = Some(Log::restored(head, appendix, head.index + 1, later));
        self.requests.abandon();
        if let Some(storage) = &mut self.storage {
            storage.replace(&snapshot);
        }
        self.load(snapshot);
    }

    fn load(&mut self, snapshot: Snapshot) {
        let index = snapshot.head.index;
        self.unapplied.push_back(Unapplied { index, size: None, tickets: 0..0, changes_voters: false });
        self.loading += 1;
        self.jobs.push_back(Job::Load(snapshot));
    }

    pub(super) fn handle_applied(&mut self, has_changed: bool) {
        let Some(job) = self.unapplied.pop_front() else { return };
        self.applied = job.index;
        self.highest = self.highest.max(job.index);
        if has_changed || job.changes_voters {
            self.changed = job.index;
            self.changes += 1;
        }
        match job.size {
            Some(size) => self.unapplied_size -= size,
            None => self.loading -= 1,
        }
        self.requests.forget(job.tickets);
    }

    /// Has the state saved after the committed entries. Returns the head that the snapshot will have.
    pub(super) fn save(&mut self) -> Option<Head> {
        let log = self.log.as_ref()?;
        let head = log.head(self.version);
        if self.saving.as_ref() != Some(&head) {
            self.saving = Some(head.clone());
            self.jobs.push_back(Job::Save(Box::new((head.clone(), log.appendix()))));
        }
        let keeps_way_back = self.keeps_way_back();
        if let Some(storage) = &mut self.storage
            && !keeps_way_back
        {
            storage.growth = 0;
            storage.awaits_snapshot = true;
        }
        Some(head)
    }

    /// Returns the oldest version of the application that can continue with this member's copy.
    pub(super) fn oldest_version(&self) -> u32 {
        let saved = self.storage.as_ref().and_then(Storage::version);
        saved.unwrap_or(0).max(self.log.as_ref().map_or(0, |log| log.latest().version))
    }

    /// Whether the disk keeps a former version's snapshot, so that an upgrade can be rolled back.
    fn keeps_way_back(&self) -> bool {
        let has_room = |storage: &Storage| !storage.wants_snapshot(self.limits.kept);
        self.storage.as_ref().is_some_and(has_room) && self.oldest_version() < self.version
    }

    pub(super) fn save_if_due(&mut self) {
        let is_due = self.storage.as_ref().is_some_and(|it| it.wants_snapshot(self.limits.snapshot));
        if is_due && !self.is_saving() && !self.keeps_way_back() {
            self.save();
        }
    }

    pub(super) fn handle_saved(&mut self, saved: &Saved) {
        self.saving.take_if(|head| *head == saved.head);
        if let Err(reason) = &saved.result {
            logging::warn!("a replica cannot save its state: {reason}");
        }
        let is_current = self.lineage() == Some(saved.head.lineage);
        let Some(storage) = &mut self.storage else { return };
        storage.save_failure = saved.result.as_ref().err().cloned();
        match &saved.result {
            Ok(snapshot) if is_current && std::mem::take(&mut storage.awaits_snapshot) => {
                storage.offer(snapshot)
            }
            Err(reason) if !storage.has_snapshot() => {
                self.broken = Some(Broken::Save(self.me, reason.clone()))
            }
            Ok(_) | Err(_) => {}
        }
    }

    /// Drops the committed entries up to `unneeded`, and further ones while the log is larger than `limit`.
    pub(super) fn trim(&mut self, unneeded: u64, limit: u64) {
        let safe = self.commit().min(self.stored());
        let Some(log) = &mut self.log else { return };
        while log.first() <= safe && (log.first() <= unneeded || log.size_from(log.first()) > limit) {
            log.drop_first();
        }
    }
}
