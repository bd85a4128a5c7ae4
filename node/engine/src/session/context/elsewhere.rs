//! The private messages that the user's other computers have written, and that their receivers have not confirmed.
//!
//! This computer doesn't send them. But the user can take them back here, and then it must know which ones may have copies on
//! their way. Sync brings that news with each message, and ends it.

use decury::base::id::{MessageId, UserName};
use decury_model::records::private::UnconfirmedMessage;
use decury_model::{Chat, JournalRecord, Restored};
use decury_tracker::limits::{MAILBOX_BYTES, MAILBOX_MESSAGES};

use super::Core;

/// The messages in the order in which this computer has heard of them. Beyond the size of a mailbox, it forgets the oldest.
#[derive(Clone, Debug)]
pub(crate) struct UnconfirmedElsewhere(Vec<UnconfirmedMessage>);

impl UnconfirmedElsewhere {
    pub(super) fn new(restored: &mut Restored) -> UnconfirmedElsewhere {
        UnconfirmedElsewhere(restored.outbox.extract_if(.., |message| message.is_elsewhere).collect())
    }

    pub(crate) fn to(&self, user: UserName) -> impl Iterator<Item = &UnconfirmedMessage> {
        self.0.iter().filter(move |message| message.to == user)
    }

    pub(crate) fn has(&self, id: MessageId) -> bool {
        self.0.iter().any(|message| message.id == id)
    }

    /// Removes and returns the matching messages to a user, in the order of writing.
    pub(crate) fn take(
        &mut self,
        to: UserName,
        matches: impl Fn(MessageId) -> bool,
    ) -> Vec<UnconfirmedMessage> {
        let mut taken =
            Vec::from_iter(self.0.extract_if(.., |message| message.to == to && matches(message.id)));
        taken.sort_by_key(|message| message.id.count);
        taken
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
            let oldest = self.elsewhere.0.remove(0);
            self.append(JournalRecord::Settled { id: oldest.id });
        }
    }

    /// Notes that a user has the matching ones.
    pub(crate) fn settle_elsewhere(&mut self, to: UserName, matches: impl Fn(MessageId) -> bool) {
        for message in self.elsewhere.take(to, matches) {
            self.append(JournalRecord::Settled { id: message.id });
        }
    }
}
