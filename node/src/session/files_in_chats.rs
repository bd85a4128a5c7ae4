//! Connects files with the conversations in which they are offered.

use std::path::PathBuf;

use decury::base::time::Instant;
use decury::endpoint::Message;

use super::files::{FileReply, FileTask, NewOffer};
use super::{Chat, Session, SessionEvent, group_codec};

impl Session {
    /// Offers a file in a conversation. A name stands for a group that this node is in, or else for a user.
    pub(super) fn offer_file(&mut self, re: Option<u64>, chats: &[Chat], path: PathBuf) {
        let is_joined = |chat: &Chat| matches!(chat, Chat::Group(group) if self.groups.get(*group).is_some());
        let joined = chats.iter().copied().find(is_joined);
        if let Some(chat) = joined.or(chats.last().copied()) {
            self.files.prepare(re, chat, path);
        }
    }

    /// Makes the files known that an event offers.
    pub(super) fn note_offer(&mut self, event: &SessionEvent) {
        let (from, to, text, is_old) = match event {
            SessionEvent::Message {
                message: Message { from, group, caught_up, .. }, text, again, ..
            } => (*from, Chat::Group(*group), text, *caught_up || *again),
            SessionEvent::Private { from, to, text, again, .. } => (*from, Chat::User(*to), text, *again),
            _ => return,
        };
        if let Some(offer) = text.offer() {
            self.files.handle_offer(&mut self.core, from, to, offer, is_old);
        }
    }

    /// Returns the next task for the disk that concerns a file of the user.
    ///
    /// Drain it like [`Machine::poll_transmit`](decury::machine::Machine::poll_transmit).
    pub fn poll_file_task(&mut self) -> Option<FileTask> {
        self.files.poll_task()
    }

    /// Handles the answer to such a task.
    pub fn handle_file_reply(&mut self, now: Instant, reply: FileReply) {
        if self.core.phase.has_ended() {
            return;
        }
        if let Some(NewOffer { re, chat, offer }) = self.files.handle_reply(&mut self.core, now, reply) {
            match chat {
                Chat::Group(group) => self.send_to(now, re, group, group_codec::encode_offer(&offer)),
                Chat::User(to) => self.write(now, re, to, offer.encode()),
            }
            self.drain_tracker(now);
        }
        self.phase_due(now);
    }
}
