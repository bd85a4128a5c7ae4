//! The private messages that the user's other computers have written, and that their receivers have not confirmed.
//!
//! The user can take them back here, and then this computer must know which ones may have copies on their way. Sync brings that
//! news with each message, and ends it. A recall copies them into this computer's queue, but they never become its own: only their
//! writer is sure to hear what the user does with them later.

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use decury_model::records::private::UnconfirmedMessage;
use decury_model::{Chat, JournalRecord, Restored};
use decury_tracker::limits::{MAILBOX_BYTES, MAILBOX_MESSAGES};

use super::{Core, Effect};

/// The messages in the order in which this computer has heard of them. Beyond the size of a mailbox, it forgets the oldest.
#[derive(Clone, Debug)]
pub(crate) struct UnconfirmedElsewhere(Vec<UnconfirmedMessage>);

impl UnconfirmedElsewhere {
    pub(super) fn new(restored: &mut Restored) -> UnconfirmedElsewhere {
        UnconfirmedElsewhere(restored.outbox.extract_if(.., |message| message.is_elsewhere).collect())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &UnconfirmedMessage> {
        self.0.iter()
    }

    pub(crate) fn to(&self, user: UserName) -> impl Iterator<Item = &UnconfirmedMessage> {
        self.0.iter().filter(move |message| message.to == user)
    }

    pub(crate) fn has(&self, id: MessageId) -> bool {
        self.0.iter().any(|message| message.id == id)
    }

    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        if let JournalRecord::Settled { id } = *record {
            self.0.retain(|message| message.id != id);
        }
    }

    /// Moves the messages to a user who has another handle from now on.
    pub(crate) fn rename(&mut self, from: UserName, to: UserName) {
        for message in self.0.iter_mut().filter(|message| message.to == from) {
            message.to = to;
        }
    }

    fn is_overfull(&self) -> bool {
        let bytes: usize = self.0.iter().map(|message| message.text.len()).sum();
        self.0.len() > MAILBOX_MESSAGES || bytes > MAILBOX_BYTES
    }
}

impl Core {
    /// Notes such a message, unless the user has deleted it.
    pub(crate) fn note_unconfirmed_elsewhere(&mut self, message: UnconfirmedMessage) {
        debug_assert!(message.is_elsewhere && !self.elsewhere.has(message.id));
        if self.intake.names_as_erased(Chat::User(message.to), message.id, &message.text) {
            return;
        }
        self.append(JournalRecord::Unconfirmed(Box::new(message.clone())));
        self.elsewhere.0.push(message);
        while self.elsewhere.is_overfull() {
            let UnconfirmedMessage { to, id: oldest, .. } = self.elsewhere.0[0];
            self.settle_elsewhere(to, |id| id == oldest);
        }
    }

    /// Gives a message another content, if it is such a message.
    pub(crate) fn replace_elsewhere(&mut self, id: MessageId, content: &Bytes) {
        let Some(message) = self.elsewhere.0.iter_mut().find(|message| message.id == id) else { return };
        message.text = content.clone();
        let record = JournalRecord::Unconfirmed(Box::new(message.clone()));
        self.append(record);
    }

    /// Forgets the matching ones, usually because the user has them.
    pub(crate) fn settle_elsewhere(&mut self, to: UserName, matches: impl Fn(MessageId) -> bool) {
        let ids = self.elsewhere.to(to).map(|message| message.id);
        for id in Vec::from_iter(ids.filter(|id| matches(*id))) {
            self.append(JournalRecord::Settled { id });
            self.push(Effect::SettledElsewhere(to, id));
        }
    }
}
