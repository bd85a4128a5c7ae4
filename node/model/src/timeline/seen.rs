//! The unread messages that a screen has shown to the user.
//!
//! The store has one read mark for each conversation, in the order of arrival. A user may see messages in another order: a late
//! one stands far above, and a search leads into the middle. So the mark moves only as far as all messages were seen, and this
//! remembers the others until it gets there. That is soon, since a jump to the end and writing mark all as read.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::MessageId;

use crate::Chat;
use crate::messages::rows::{Key, Unread};
use crate::session::row_query::UnreadMessage;

/// The [marks](UnreadMessage::mark) of those messages. So an edit is unseen, although its message was seen.
#[derive(Clone, Debug, Default)]
pub(super) struct Seen(BTreeMap<Chat, BTreeSet<MessageId>>);

/// A new place for a conversation's read mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadMark {
    pub chat: Chat,
    /// The message or amendment at which it stands.
    pub mark: MessageId,
    /// The last message that it passes, unless it passes only edits.
    pub message: Option<MessageId>,
}

impl Seen {
    /// Notes those of a conversation's unread messages that the user has seen.
    pub(super) fn add(
        &mut self,
        chat: Chat,
        unread: &[UnreadMessage],
        is_seen: impl Fn(&UnreadMessage) -> bool,
    ) {
        for message in unread.iter().filter(|message| is_seen(message)) {
            self.0.entry(chat).or_default().insert(message.mark);
        }
    }

    pub(super) fn contains(&self, chat: Chat, mark: MessageId) -> bool {
        self.0.get(&chat).is_some_and(|seen| seen.contains(&mark))
    }

    /// Forgets the messages that the store no longer counts.
    pub(super) fn keep_only(&mut self, chat: Chat, unread: &[UnreadMessage]) {
        if let Some(seen) = self.0.remove(&chat) {
            self.add(chat, unread, |message| seen.contains(&message.mark));
        }
    }

    /// Takes the first messages of a conversation out of `unread`, as far as all were seen. Returns the new read mark.
    pub(super) fn advance(&self, unread: &mut BTreeMap<Chat, Vec<UnreadMessage>>) -> Option<ReadMark> {
        for (chat, seen) in &self.0 {
            let Some(messages) = unread.get_mut(chat) else { continue };
            let count = messages.iter().take_while(|message| seen.contains(&message.mark)).count();
            let passed = Vec::from_iter(messages.drain(..count));
            if let Some(last) = passed.last() {
                let message = passed.iter().rfind(|it| it.mark == it.id).map(|it| it.id);
                return Some(ReadMark { chat: *chat, mark: last.mark, message });
            }
        }
        None
    }

    /// Sums up what the user has still to read, without the messages that are `coming` into sight.
    pub(super) fn rest(&self, chat: Chat, unread: &[UnreadMessage], coming: &BTreeSet<Key>) -> Unread {
        let is_unseen = |message: &UnreadMessage| {
            !self.contains(chat, message.mark) && !coming.contains(&Key::Message(message.id))
        };
        let rest = unread.iter().filter(|message| is_unseen(message));
        let last_seen = unread.iter().filter(|message| !is_unseen(message)).map(|message| message.rank).max();
        Unread {
            count: rest.clone().count(),
            mentions: rest.clone().filter(|message| message.is_for_me).count(),
            later: rest.clone().filter(|message| last_seen.is_some_and(|rank| rank < message.rank)).count(),
            first: rest.min_by_key(|message| message.rank).map(|message| Key::Message(message.id)),
        }
    }
}
