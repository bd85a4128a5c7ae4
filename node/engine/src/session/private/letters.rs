//! Letters to users who are away: the tracker keeps them until their receivers are back.
//!
//! The messages stay in their queue meanwhile. If the receiver comes into reach, they are also sent directly, and the
//! receiver drops what it has already. Both ways begin with the oldest message, and each letter names the message
//! before it. So none overtakes another, even if the tracker loses a letter.

use decury::base::id::{MessageId, UserName};
use decury::identity::UserKey;
use decury_model::messages::rows::Receipt;
use decury_model::payload::note::Note;
use decury_model::payload::private_codec;
use decury_model::{AccountNotice, ErrorCode, KeyNotice, Notice, SessionEvent, sentence};
use decury_tracker::client::QuestionFailure;
use decury_tracker::protocol::messages::TrackerRefusal;

use super::PrivateMessages;
use super::queue::QueueStage;
use crate::session::context::{Core, Effect, Label};
use crate::session::mail::Outbox;

impl PrivateMessages {
    /// Puts all messages to a user on this node's disk, and reports them as sent. Returns whether any was not.
    pub(super) fn accept(&mut self, core: &mut Core, to: UserName) -> bool {
        let accepted = self.queues.accept(to, core.people.key(to));
        for message in &accepted {
            core.record_sent(message.re, to, message.id, message.text.clone());
        }
        core.push(Effect::RetryLines);
        !accepted.is_empty()
    }

    /// Accepts all messages to a user whom neither this node nor a tracker can serve now. They wait here.
    pub(crate) fn hold(&mut self, core: &mut Core, to: UserName) {
        if self.accept(core, to) {
            let waits = Notice::from(AccountNotice::MessageWaits { user: to });
            core.notice(
                None,
                if core.people.awaits_trust(to) { KeyNotice::TrustNeeded(to).into() } else { waits },
            );
        }
        self.queues.pause(core.now, to);
        core.push(Effect::Carry);
    }

    /// Handles that a member has a message on its disk.
    pub(crate) fn handle_carried(&mut self, core: &mut Core, to: UserName, id: MessageId, by: UserName) {
        let Some(is_news) = self.queues.note_carried(to, id) else { return };
        core.record_fate(to, id, Receipt::Stored);
        if !is_news {
            return;
        }
        let Some(message) = self.queues.find(to, id) else { return };
        let text = private_codec::text(id, message.text.clone());
        core.emit(SessionEvent::Stored { id, to, text, carrier: Some(by) });
        if self.queues.is_last(to, id) {
            core.notice(None, Notice::Carried { user: to, by });
        }
    }

    /// Gives the tracker the messages to a user who is away, one after the other.
    pub(crate) fn write_letters(&mut self, core: &mut Core, outbox: &mut Outbox, to: UserName, key: UserKey) {
        if core.people.awaits_trust(to) {
            return self.hold(core, to);
        }
        core.update_people(|people| people.meet(to, key));
        if core.people.key(to).is_some_and(|known| known != key) {
            if core.is_attended || !core.people.is_unexplained(core.people.name_of(to, key)) {
                return self.hold(core, to);
            }
            let text = sentence!(
                "the tracker's {to} has a different key from the {to} you know; message not sent. Compare codes with \
                 !verify {to:#}"
            );
            return self.refuse_unsent(core, to, (ErrorCode::KeyMismatch, text));
        }
        self.accept(core, to);
        self.queues.pause(core.now, to);
        let Some(message) = self.queues.unposted(to) else { return };
        let (id, payload) = (message.id, private_codec::encode(message.id, &message.text));
        let envelope = private_codec::envelope(self.queues.before(to, id).unwrap_or(id));
        if let Some(name) =
            core.people.own_name().filter(|name| self.introduced.get(&to) != Some(name)).cloned()
        {
            outbox.post_note(core, (to, key), None, &Note::Name(name.clone()));
            self.introduced.insert(to, name);
        }
        outbox.post(
            core,
            Label { to, key, group: None, id, is_note: false, parcel: None },
            &envelope,
            &payload,
        );
        self.queues.set_stage(to, QueueStage::Posting);
    }

    /// Handles the fate of a letter, and writes the next one.
    pub(crate) fn handle_posted(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        Label { to, key, id, .. }: Label,
        result: Result<(), QuestionFailure>,
    ) {
        match result {
            Ok(()) => {
                if let Some(text) = self.queues.note_stored(to, id) {
                    core.record_fate(to, id, Receipt::Stored);
                    core.emit(SessionEvent::Stored {
                        id,
                        to,
                        text: private_codec::text(id, text),
                        carrier: None,
                    });
                }
                return self.write_letters(core, outbox, to, key);
            }
            Err(QuestionFailure::Refused(TrackerRefusal::MailboxFull)) => {
                if let Some(re) = self.queues.note_unconfirmed(to, id) {
                    let text = sentence!(
                        "a storage limit at the tracker is reached; the message will be sent when {to} is back"
                    );
                    core.emit(SessionEvent::Error { re, code: ErrorCode::MailboxFull, id: Some(id), text });
                }
            }
            Err(QuestionFailure::Refused(TrackerRefusal::NotSaved)) => {
                if self.queues.note_unconfirmed(to, id).is_some() {
                    core.notice(None, AccountNotice::LetterDelayed { user: to });
                }
            }
            Err(_) => {
                if self.queues.note_unconfirmed(to, id).is_some() {
                    core.notice(None, AccountNotice::MessageWaits { user: to });
                }
            }
        }
        self.queues.pause(core.now, to);
        core.push(Effect::Carry);
    }

    /// Handles a receipt from the mailbox or a carrier: the receiver's node has the message on its disk.
    pub(crate) fn handle_receipt(&mut self, core: &mut Core, by: UserName, id: MessageId) {
        if let Some(message) = self.queues.settle(by, id)
            && !Self::settle_adopted(core, &message)
        {
            core.record_fate(by, id, Receipt::Delivered);
            core.emit(SessionEvent::Receipt { id, by, late: Some(private_codec::text(id, message.text)) });
        }
        core.settle_elsewhere(by, |other| other == id);
    }
}
