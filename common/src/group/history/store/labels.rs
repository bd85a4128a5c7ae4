//! A few bytes that the application keeps beside a message, such as the time of writing. History passes them on.
//!
//! A label travels as a second message with the same id, right behind the first. The author's signature does not cover a label.
//!
//! A library program labels only the first message of each burst, and works out the other labels when it passes them on.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use super::StoredMessage;
use crate::base::id::{MessageId, ViewId};
use crate::base::limits::{LABEL_MAX, STORE_MESSAGES};
use crate::base::stamp;
use crate::base::time::Instant;

/// How long the answers about a view wait for an application that does not read.
const AWAITED_FOR: Duration = Duration::from_millis(50);

impl StoredMessage {
    /// Returns the label of this message in the form that follows it in a list.
    #[doc(hidden)]
    pub fn label(&self, label: Bytes) -> StoredMessage {
        // A real clock counts the message itself.
        let clock = [(self.from, 0)].into_iter().collect();
        StoredMessage { clock, proven: false, ..StoredMessage::direct(self.id, self.from, label) }
    }

    /// Whether this is the label of a message.
    #[doc(hidden)]
    pub fn is_label(&self) -> bool {
        self.clock.iter().map(|(_, count)| count).eq([0])
    }
}

/// The labels of the latest messages.
#[derive(Clone, Debug, Default)]
pub(in crate::group) struct Labels {
    labels: BTreeMap<MessageId, Bytes>,
    by_age: VecDeque<MessageId>,
    /// Whether the application labels the messages that it reads.
    pub(in crate::group) are_expected: bool,
    /// The last view whose history was requested while messages were unread, and when.
    awaited: Option<(ViewId, Instant)>,
    /// The highest sort time so far, if the labels stand for whole bursts.
    highest: Option<u64>,
}

impl Labels {
    pub(in crate::group) fn get(&self, id: MessageId) -> Option<&Bytes> {
        self.labels.get(&id)
    }

    /// Whether to leave a request unanswered until its repetition, because an application labels what it reads.
    pub(in crate::group) fn are_awaited(&mut self, now: Instant, view: ViewId) -> bool {
        self.awaited.take_if(|(earlier, _)| *earlier < view);
        self.are_expected && now < self.awaited.get_or_insert((view, now)).1 + AWAITED_FOR
    }

    /// Keeps a label, unless it is too long or the message has one.
    pub(in crate::group) fn insert(&mut self, id: MessageId, label: Bytes) {
        if label.len() > LABEL_MAX {
            return;
        }
        let Entry::Vacant(entry) = self.labels.entry(id) else { return };
        entry.insert(label);
        self.by_age.push_back(id);
        if self.by_age.len() > 2 * STORE_MESSAGES {
            self.by_age.pop_front().map(|oldest| self.labels.remove(&oldest));
        }
    }

    /// Moves the labels out of a list of messages.
    pub(in crate::group) fn take_from(&mut self, messages: &mut Vec<StoredMessage>) {
        for label in messages.extract_if(.., |message| message.is_label()) {
            self.insert(label.id, label.payload);
        }
    }

    /// Labels the first message of a burst, from its sender's card and its sending time. Without those, the burst has no label.
    pub(in crate::group) fn begin_burst(&mut self, first: MessageId, sent: Option<(&Bytes, Instant)>) {
        let next = self.highest.unwrap_or(0).saturating_add(1);
        let label = sent.and_then(|(card, at)| {
            let written = stamp::micros(card)?.saturating_add(at.as_micros());
            Some(stamp::label(card, written, written.max(next)))
        });
        self.insert(first, label.unwrap_or_default());
        let sort_time = self.get(first).and_then(|label| stamp::sort_time(label)).unwrap_or(0);
        self.highest = Some(sort_time.max(next) - 1);
    }

    /// Counts messages of a burst, each of which takes a microsecond of sort time.
    pub(in crate::group) fn count_in_burst(&mut self, count: u64) {
        self.highest = self.highest.map(|highest| highest.saturating_add(count));
    }

    fn of_burst(&self, id: MessageId) -> Option<Bytes> {
        let (first, label) = self.labels.range(..=id).next_back().filter(|it| it.0.sender == id.sender)?;
        let sort_time = stamp::sort_time(label)?.saturating_add(id.count - first.count);
        Some(stamp::label(label, stamp::micros(label)?, sort_time))
    }

    /// Returns a message, and its label if it has one.
    pub(super) fn attach(&self, message: StoredMessage) -> impl Iterator<Item = StoredMessage> + use<> {
        let label = match self.highest {
            Some(_) => self.of_burst(message.id),
            None => self.get(message.id).cloned(),
        };
        let label = label.map(|label| message.label(label));
        std::iter::once(message).chain(label)
    }
}
