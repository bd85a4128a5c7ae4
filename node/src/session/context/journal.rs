//! Passes records to the store, and holds back events until their records are durable.
//!
//! Records are numbered from 1. Some events promise something: that a group was joined, or that a private message
//! will be sent or has arrived. The session reports them only when all records before them are durable, and no later
//! event overtakes them. Deliveries in groups do not wait.
//!
//! While the store cannot save anything, the user knows it and events no longer wait. A private message is then shown,
//! but not confirmed: its sender keeps it until it is durable here.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use decury::base::id::{GroupName, MemberId, MessageId, UserName};

use super::duplicates::DuplicateFilter;
use crate::model::{Chat, JournalRecord, Restored, StoreTask, payload};

/// The state of the store as the session knows it, and the tasks on their way there.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    tasks: VecDeque<StoreTask>,
    /// The number of records so far.
    records: u64,
    /// How many of them are durable.
    stored: u64,
    /// How many of them no event waits for any more: they are durable, or a reported problem prevents that.
    released: u64,
    /// The number of records up to the last one that may amend a message.
    amended: u64,
    /// The groups that this node returns to after a restart.
    groups: BTreeSet<GroupName>,
    /// The private messages that have arrived.
    duplicates: DuplicateFilter,
    /// Private messages to accept, each with the number of records that must be durable before.
    unaccepted: VecDeque<(u64, MessageId)>,
}

impl Journal {
    pub(crate) fn new(restored: &Restored) -> Journal {
        Journal {
            tasks: VecDeque::new(),
            records: 0,
            stored: 0,
            released: 0,
            amended: 0,
            groups: restored.groups.iter().map(|place| place.group).collect(),
            duplicates: DuplicateFilter::new(&restored.last_private),
            unaccepted: VecDeque::new(),
        }
    }

    /// Changes the number of senders whose private messages are recognised as duplicates.
    pub(crate) fn limit_senders(&mut self, limit: usize) {
        self.duplicates.set_limit(limit);
    }

    /// Returns the next task for the store.
    pub(crate) fn poll_task(&mut self) -> Option<StoreTask> {
        self.tasks.pop_front()
    }

    /// Passes a record to the store.
    pub(crate) fn append(&mut self, record: JournalRecord) {
        match &record {
            JournalRecord::Joined { group, .. } => _ = self.groups.insert(*group),
            JournalRecord::Left { group } => _ = self.groups.remove(group),
            JournalRecord::Delivered { group, message, .. } => {
                self.note_message(Chat::Group(*group), &message.payload)
            }
            JournalRecord::PrivateSent { to: user, text, .. }
            | JournalRecord::PrivateReceived { from: user, text, .. } => {
                self.note_message(Chat::User(*user), text)
            }
            JournalRecord::Backfill(_) => self.amended = self.records + 1,
            _ => {}
        }
        self.records += 1;
        self.tasks.push_back(StoreTask::Append(record));
    }

    fn note_message(&mut self, chat: Chat, payload: &Bytes) {
        if payload::hidden(chat, payload).is_some() {
            self.amended = self.records + 1;
        }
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
        self.stored = self.stored.max(records.min(self.records));
        self.release(self.stored);
    }

    /// Stops to hold back the events that wait for this many records.
    pub(crate) fn release(&mut self, records: u64) {
        self.released = self.released.max(records.min(self.records));
    }

    /// Whether this node returns to the group after a restart.
    pub(crate) fn returns_to(&self, group: GroupName) -> bool {
        self.groups.contains(&group)
    }

    /// Notes that a private message has come in this conversation; false if it is a duplicate.
    pub(crate) fn note_private(&mut self, from: UserName, id: MessageId, conversation: MemberId) -> bool {
        self.duplicates.insert(from, id, Some(conversation))
    }

    /// Whether a private message has come, in any way.
    pub(crate) fn has_private(&self, from: UserName, id: MessageId) -> bool {
        self.duplicates.contains(from, id)
    }

    /// Notes that a private message has come in a letter; false if it is a duplicate.
    pub(crate) fn note_letter(&mut self, from: UserName, id: MessageId) -> bool {
        self.duplicates.insert(from, id, None)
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

    /// Whether all private messages that have arrived are accepted.
    pub(crate) fn is_accepted(&self) -> bool {
        self.unaccepted.is_empty()
    }

    /// Queues a request to read, behind all records so far.
    pub(crate) fn request(&mut self, task: StoreTask) {
        self.tasks.push_back(task);
    }
}
