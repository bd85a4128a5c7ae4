//! Adds messages that the application has fetched itself, so that newcomers get them like all others.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::{History, StoredBatch, StoredMessage};
use crate::base::id::MessageId;
use crate::base::limits::INSERTED_WITHIN;
use crate::base::stamp::sort_time;

impl History {
    /// Stores those of these messages that belong among the last ones. They come with their labels, the oldest first.
    pub(in crate::group) fn insert(&mut self, messages: Vec<(StoredMessage, Option<Bytes>)>) {
        let mut new: BTreeSet<MessageId> = messages.iter().map(|(message, _)| message.id).collect();
        for id in self.entries.iter().flat_map(StoredBatch::ids) {
            new.remove(&id);
        }
        // The next message goes before this batch, which has so many messages behind it, its own included.
        let (mut place, mut later) = (self.entries.len(), 0);
        for (message, label) in messages.into_iter().rev().filter(|(message, _)| new.contains(&message.id)) {
            let time = label.as_deref().and_then(sort_time);
            while later < INSERTED_WITHIN
                && let Some(before) = place.checked_sub(1).map(|place| &self.entries[place])
                && self.labels.get(before.id).and_then(|label| sort_time(label)) > time
            {
                place -= 1;
                later += before.payloads.len();
            }
            if later >= INSERTED_WITHIN {
                break;
            }
            for position in self.positions_after(self.gone + (self.messages - later) as u64) {
                position.end += 1;
            }
            if let Some(label) = label {
                self.labels.insert(message.id, label);
            }
            self.messages += 1;
            self.bytes += message.payload.len();
            self.entries.insert(place, message.into());
            later += 1;
        }
        self.trim(if self.marks.is_empty() { 1 } else { 2 });
    }
}
