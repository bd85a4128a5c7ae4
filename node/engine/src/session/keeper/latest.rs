//! The end of a group's history, as far as it says what precedes a message.

use std::collections::VecDeque;

use decury::base::id::MessageId;
use decury_model::payload::private_codec::BEFORE_MAX;

use super::absent::KeptMessage;

/// The last message of each of the last senders.
#[derive(Clone, Debug, Default)]
pub(super) struct LatestMessages(VecDeque<MessageId>);

impl LatestMessages {
    pub(super) fn note(&mut self, mut id: MessageId) {
        if let Some(place) = self.0.iter().rposition(|last| last.sender == id.sender)
            && let Some(last) = self.0.remove(place)
        {
            id.count = id.count.max(last.count);
        }
        self.0.push_back(id);
        if self.0.len() > BEFORE_MAX {
            self.0.pop_front();
        }
    }

    /// Returns the last messages before these.
    pub(super) fn before<'a>(&self, messages: impl Iterator<Item = &'a KeptMessage>) -> Vec<MessageId> {
        let mut before: Vec<MessageId> = self.0.iter().copied().collect();
        for KeptMessage { id, .. } in messages {
            let same = before.iter_mut().filter(|last| last.sender == id.sender);
            same.for_each(|last| last.count = last.count.min(id.count.saturating_sub(1)));
        }
        before.retain(|last| last.count > 0);
        before
    }
}
