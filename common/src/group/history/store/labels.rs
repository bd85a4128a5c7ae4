//! A few bytes that the application keeps beside a message, such as the time of writing. History passes them on.
//!
//! A label travels as a second message with the same id, right behind the first. The author's signature does not cover a label.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use super::StoredMessage;
use crate::base::id::{MessageId, ViewId};
use crate::base::limits::{LABEL_MAX, STORE_MESSAGES};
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

    /// Returns a message, and its label if it has one.
    pub(super) fn attach(&self, message: StoredMessage) -> impl Iterator<Item = StoredMessage> + use<> {
        let label = self.get(message.id).map(|label| message.label(label.clone()));
        std::iter::once(message).chain(label)
    }
}
