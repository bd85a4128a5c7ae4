//! Passes records to the store, and holds back events until their records are durable.
//!
//! Records are numbered from 1. Some events promise something: that a group was joined, or that a private message
//! will be sent or has arrived. The session reports them only when all records before them are durable, and no later
//! event overtakes them. Deliveries in groups do not wait.
//!
//! While the store cannot save anything, the user knows it and events no longer wait. A private message is then shown,
//! but not confirmed: its sender keeps it until it is durable here.

use std::collections::VecDeque;

use decury::base::id::MessageId;
use decury_model::{Accepted, JournalRecord, StoreTask, payload};

/// The state of the store as the session knows it, and the tasks on their way there.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    /// The tasks that the session's parts have not seen, and the earlier ones.
    new: VecDeque<StoreTask>,
    seen: VecDeque<StoreTask>,
    /// The number of records so far.
    records: u64,
    /// How many of them are durable.
    stored: u64,
    /// How many of them no event waits for any more: they are durable, or a reported problem prevents that.
    released: u64,
    /// The number of records up to the last one that may amend a message.
    amended: u64,
    /// Private messages to accept, each with the number of records that must be durable before.
    unaccepted: VecDeque<(u64, MessageId)>,
}

fn may_amend(Accepted { chat, origin, messages, .. }: &Accepted) -> bool {
    origin.is_synced()
        || messages.iter().any(|(message, _)| payload::hidden(*chat, &message.payload).is_some())
}

impl Journal {
    /// Returns the next task for the store.
    pub(crate) fn poll_task(&mut self) -> Option<StoreTask> {
        self.seen.pop_front().or_else(|| self.new.pop_front())
    }

    /// Lends out the oldest task that the parts have not seen. [`Journal::pass_on`] takes it back.
    pub(crate) fn poll_new(&mut self) -> Option<StoreTask> {
        self.new.pop_front()
    }

    pub(crate) fn pass_on(&mut self, task: StoreTask) {
        self.seen.push_back(task);
    }

    /// Passes a record to the store.
    pub(super) fn append(&mut self, record: JournalRecord) {
        self.records += 1;
        if matches!(&record, JournalRecord::Accepted(accepted) if may_amend(accepted)) {
            self.amended = self.records;
        }
        self.new.push_back(StoreTask::Append(record));
    }

    /// Whether the store has reported the effects of all amendments, or cannot.
    pub(crate) fn is_reviewed(&self) -> bool {
        self.is_released(self.amended)
    }

    /// Returns the number of records so far.
    pub(crate) fn records(&self) -> u64 {
        self.records
    }

    /// Whether this many records, counted from the first, are durable.
    pub(crate) fn is_stored(&self, records: u64) -> bool {
        records <= self.stored
    }

    /// Whether no event waits for this many records, counted from the first.
    pub(crate) fn is_released(&self, records: u64) -> bool {
        records <= self.released
    }

    /// Whether records cannot be saved at the moment, as the user knows.
    pub(crate) fn is_in_trouble(&self) -> bool {
        self.released > self.stored
    }

    /// Notes that this many records are durable. [`Journal::poll_accepted`] may have something new.
    pub(crate) fn note_stored(&mut self, records: u64) {
        debug_assert!(records <= self.records, "the store has more records than it was given");
        self.stored = self.stored.max(records);
        self.release(self.stored);
    }

    /// Stops to hold back the events that wait for this many records.
    pub(crate) fn release(&mut self, records: u64) {
        self.released = self.released.max(records.min(self.records));
    }

    /// Queues a private message until all records so far are durable. It can then be accepted.
    pub(crate) fn accept_when_stored(&mut self, id: MessageId) {
        self.unaccepted.push_back((self.records, id));
    }

    /// Returns the next private message that can be accepted.
    pub(super) fn poll_accepted(&mut self) -> Option<MessageId> {
        let &(records, id) = self.unaccepted.front()?;
        if !self.is_stored(records) {
            return None;
        }
        self.unaccepted.pop_front();
        Some(id)
    }

    pub(super) fn forget_unaccepted(&mut self) {
        self.unaccepted.clear();
    }

    /// Whether all private messages that have arrived are accepted.
    pub(crate) fn is_accepted(&self) -> bool {
        self.unaccepted.is_empty()
    }

    /// Queues a request to read, behind all records so far.
    pub(crate) fn request(&mut self, task: StoreTask) {
        self.new.push_back(task);
    }
}
