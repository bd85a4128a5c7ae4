//! Private messages to programs of the library, which read them as direct messages of a common group.
//!
//! A program sees plain text without an id, so it cannot apply an edit. It reads no mailbox and no carrier's parcel.
//! Its node drops repetitions, and confirms a message when the program has taken the event.

use bytes::Bytes;
use decury::base::id::{Incarnation, MessageId, UserName};
use decury::endpoint::DirectKind;
use decury_model::payload::extra::Extra;
use decury_model::payload::{self, private_codec};
use decury_model::{Chat, JournalRecord, Notice};

use super::queue::{KnownStatus, PrivateMessage, QueueStage};
use super::{AGAIN_AFTER, PrivateMessages};
use crate::session::context::Core;

/// How a message reaches a node.
pub(super) enum Passage {
    /// As this payload.
    Payload(Bytes),
    /// That depends on the handshake with a new member, which will show whether it is a messenger.
    Unknown,
    /// It waits until the program is in a group with this node.
    NeedsGroup,
    /// It is no text, and the node is a program's.
    Never,
}

pub(super) fn passage(core: &Core, node: Incarnation, message: &PrivateMessage) -> Passage {
    let for_messenger = || Passage::Payload(private_codec::encode(message.id, &message.text));
    if core.is_messenger(node) {
        return for_messenger();
    }
    let tag = core.endpoint.common_tag(node);
    if !core.is_library_program(node) {
        return if tag.is_some() { Passage::Unknown } else { for_messenger() };
    }
    match (plain_text(message), tag) {
        (Some(text), Some(tag)) => Passage::Payload(tag.encode(DirectKind::of_text(message.id), &text)),
        // The session's own message brings a group's next key. The program has missed that step, and will not return.
        (Some(_), None) if message.has_key() => Passage::Never,
        (Some(_), None) => Passage::NeedsGroup,
        (None, _) => Passage::Never,
    }
}

fn plain_text(message: &PrivateMessage) -> Option<Bytes> {
    if payload::offer(Chat::User(message.to), &message.text).is_some() {
        return None;
    }
    match Extra::decode(&message.text) {
        None => Some(message.text.clone()),
        Some(Extra::Reply(_, text)) => Some(text),
        Some(_) => None,
    }
}

impl PrivateMessages {
    /// Lets the messages to a program in reach wait for a common group. It may be in one with another computer of the user.
    pub(super) fn await_group(&mut self, core: &mut Core, to: UserName) {
        let shared = core.rosters.groups().find(|group| core.names_elsewhere(*group).contains(&to));
        if shared.is_some_and(|group| core.claim_place(group)) {
            return self.queues.set_stage(to, QueueStage::Full { again: core.now + AGAIN_AFTER });
        }
        if self.queues.has_unsent(to) {
            core.notice(None, Notice::NoPrivateMessages { user: to });
        }
        self.hold(core, to);
    }

    /// Gives up a message that a program cannot read. It stays in the user's own conversation, and gets no second tick.
    pub(super) fn withhold(&mut self, core: &mut Core, to: UserName, id: MessageId) {
        let Some(PrivateMessage { re, text, status, .. }) = self.queues.settle(to, id) else { return };
        self.queues.set_stage(to, QueueStage::InFlight);
        if status == KnownStatus::Nothing {
            core.record_sent(re, to, id, text);
        }
        // Sync leaves out a failed message, but the user's other computers need an edit or a deletion too.
        core.append(JournalRecord::Settled { id });
        core.note_dropped(re);
        if re.is_some() {
            core.notice(None, Notice::NoPrivateMessages { user: to });
        }
    }
}
