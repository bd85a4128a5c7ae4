//! The messages that sources have sent to a member that catches up: one list for each source, within a common bound.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::merge::merge_lists;
use super::stored::StoredMessage;
use crate::base::id::MessageId;
use crate::base::limits::{STORE_BYTES, STORE_MESSAGES};
use crate::wire::membership::HistoryScope;

/// The answers to the requests for one view.
#[derive(Clone, Debug, Default)]
pub(super) struct HistoryAnswers {
    /// The answers of the sources that were asked before.
    earlier: Vec<SourceAnswer>,
    /// The answer that is still growing.
    current: Vec<StoredMessage>,
    /// The size of all answers. A message counts in each answer that has it.
    messages: usize,
    bytes: usize,
}

#[derive(Clone, Debug)]
struct SourceAnswer {
    messages: Vec<StoredMessage>,
    /// Whether its source has sent everything.
    is_finished: bool,
}

impl HistoryAnswers {
    /// The number of messages in all answers.
    pub(super) fn len(&self) -> usize {
        self.messages
    }

    /// Whether there is room for another message.
    pub(super) fn has_room(&self) -> bool {
        self.messages < 2 * STORE_MESSAGES && self.bytes < 2 * STORE_BYTES
    }

    /// Whether there is room for all that a source usually stores.
    pub(super) fn has_room_for_store(&self) -> bool {
        self.messages <= STORE_MESSAGES && self.bytes <= STORE_BYTES
    }

    /// Returns the ids in all answers.
    pub(super) fn ids(&self) -> BTreeSet<MessageId> {
        self.ended().chain(&self.current).map(|message| message.id).collect()
    }

    /// Returns the messages in the answers that have ended.
    pub(super) fn ended(&self) -> impl Iterator<Item = &StoredMessage> {
        self.earlier.iter().flat_map(|answer| &answer.messages)
    }

    /// The answer that is still growing.
    pub(super) fn current(&mut self) -> &mut [StoredMessage] {
        &mut self.current
    }

    /// Appends a message to the current answer.
    pub(super) fn push(&mut self, message: StoredMessage) {
        self.messages += 1;
        self.bytes += message.payload.len();
        self.current.push(message);
    }

    /// Shortens the current answer to `len` messages.
    pub(super) fn truncate(&mut self, len: usize) {
        for message in self.current.drain(len..) {
            self.messages -= 1;
            self.bytes -= message.payload.len();
        }
    }

    /// Drops the first `count` messages of the current answer.
    pub(super) fn skip(&mut self, count: usize) {
        self.current.rotate_left(count);
        self.truncate(self.current.len() - count);
    }

    /// Ends the current answer. One that only repeats another is dropped, so that later sources still have room.
    pub(super) fn end_current(&mut self, is_finished: bool) {
        let has_all = |answer: &SourceAnswer| {
            let ids: BTreeSet<MessageId> = answer.messages.iter().map(|message| message.id).collect();
            self.current.iter().all(|message| ids.contains(&message.id))
        };
        if self.current.is_empty() || self.earlier.iter().any(has_all) {
            self.truncate(0);
        } else {
            self.earlier.push(SourceAnswer { messages: std::mem::take(&mut self.current), is_finished });
        }
    }

    /// Drops all answers but the longest finished one.
    pub(super) fn keep_fullest(&mut self) {
        debug_assert!(self.current.is_empty());
        let finished = std::mem::take(self).earlier.into_iter().filter(|answer| answer.is_finished);
        if let Some(fullest) = finished.min_by_key(|answer| Reverse(answer.messages.len())) {
            for message in fullest.messages {
                self.push(message);
            }
            self.end_current(true);
        }
    }

    /// Merges the answers that have ended into one list.
    ///
    /// After a merge of sides they keep the order of the requests, because a later side leaves out the common past.
    pub(super) fn merge(mut self, scope: HistoryScope) -> Vec<StoredMessage> {
        if scope == HistoryScope::Missed {
            // An unfinished answer has the oldest messages of its source. Of the others, the fullest one gives the
            // order, because a list with holes does not show where the missing messages belong.
            self.earlier.sort_by_key(|answer| (answer.is_finished, Reverse(answer.messages.len())));
        }
        merge_lists(self.earlier.into_iter().map(|answer| answer.messages).collect())
    }
}
