//! The messages that must show on one computer's desktop, and those that must not.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{MessageId, UserName};
use decury_engine::rig::NodeDisk;
use decury_model::{Arrival, Chat, Notification, Text};

use super::Verdict;

/// The notifications of one run of a program.
#[derive(Debug, Default)]
pub(super) struct Desktop {
    /// The messages for the user that no notification has covered and that are unread here, in the order of arrival.
    due: BTreeMap<Chat, Vec<MessageId>>,
    /// The messages that an edit or a pin has made ones for the user.
    promoted: BTreeSet<MessageId>,
    /// Whether this is the first run of a second computer.
    pub(super) is_new: bool,
    /// The earlier messages that such a run has fetched.
    past: BTreeSet<MessageId>,
    /// The number of notifications in this run.
    pub(super) shown: usize,
}

fn is_for(me: UserName, chat: Chat, text: &Text) -> bool {
    chat.group().is_none() || text.safe().ends_with(&format!(" {me}"))
}

impl Desktop {
    /// Notes a message that has come, by whichever route.
    pub(super) fn note_message(&mut self, me: UserName, Arrival { chat, origin, message, .. }: &Arrival) {
        if is_for(me, *chat, &message.text) && message.from != me {
            self.due.entry(*chat).or_default().push(message.id);
        }
        // Promised: "A new computer shows no notifications while it fetches the past."
        if self.is_new && origin.is_late() {
            self.past.insert(message.id);
        }
    }

    pub(super) fn note_edit(&mut self, me: UserName, chat: Chat, id: MessageId, text: &Text) {
        if is_for(me, chat, text) {
            self.promoted.insert(id);
        }
    }

    pub(super) fn note_pinned(&mut self, id: MessageId) {
        self.promoted.insert(id);
    }

    /// Checks that a notification is about new messages, which it then covers.
    pub(super) fn note_notification(
        &mut self,
        Notification { chat, messages, .. }: &Notification,
    ) -> Verdict {
        self.shown += 1;
        let due = self.due.entry(*chat).or_default();
        if let Some(id) = messages.iter().find(|id| !due.contains(id) && !self.promoted.contains(id)) {
            return Err(("notifications", format!("one is about {id}, but only {due:?} are new")));
        }
        // A full one also stands for all that have come before.
        let is_full = messages.len() == Notification::MESSAGES_MAX;
        let earlier = due.iter().take_while(|id| is_full && !messages.contains(id)).count();
        due.drain(..earlier);
        due.retain(|id| !messages.contains(id));
        Ok(())
    }

    /// Returns a message that is still unread and has had no notification. `is_read` knows what the user has read.
    pub(super) fn missing(
        &self,
        me: UserName,
        disk: &NodeDisk,
        is_read: impl Fn(MessageId) -> bool,
    ) -> Option<MessageId> {
        for (&chat, due) in self.due.iter().filter(|(_, due)| !due.is_empty()) {
            let mut lines = disk.messages(chat).into_iter().filter(|it| !self.past.contains(&it.id));
            let missing = lines.find(|it| {
                due.contains(&it.id)
                    && !it.text.is_withdrawn()
                    && is_for(me, chat, &it.text)
                    && !is_read(it.id)
            });
            if let Some(line) = missing {
                return Some(line.id);
            }
        }
        None
    }
}
