//! Notes: what one node tells another in private, without its user. Release 0.1.0 drops them in silence.

use bytes::Bytes;
use decury::base::id::GroupId;
use serde::{Deserialize, Serialize};

use super::private_codec::{self, GroupContent};
use crate::model::group_facts::GroupFacts;
use crate::model::short_text::DisplayName;
use crate::model::subscription::Ticket;

/// The kind of a private message that is a note.
const NOTE: u8 = 3;
/// In a letter, a note looks like the messages of a group with this ticket, which no user issues.
const NO_GROUP: Ticket = Ticket([0; 32]);

/// A note.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// The sender's display name, for a user who only reads its letters.
    Name(DisplayName),
    /// What the sender knows about the group that has this id there.
    Facts(GroupId, Box<GroupFacts>),
    /// The sender has removed the receiver from the group that had this id.
    Removed(GroupId),
}

impl Note {
    /// Encodes the note as a private message.
    pub fn encode(&self) -> Bytes {
        // Encoding into memory cannot fail.
        postcard::to_extend(self, vec![NOTE]).unwrap_or_default().into()
    }

    /// Decodes a private message, if it is a valid note.
    pub fn decode(payload: &[u8]) -> Option<Note> {
        let note = postcard::from_bytes(payload.strip_prefix(&[NOTE])?).ok();
        note.filter(|note| !matches!(note, Note::Facts(_, facts) if !facts.is_bounded()))
    }

    pub(crate) fn to_letter(&self) -> Vec<u8> {
        private_codec::encode_group_letter(NO_GROUP, &[], &self.encode())
    }

    pub(crate) fn from_letter(letter: &GroupContent) -> Option<Note> {
        Note::decode(&letter.messages).filter(|_| letter.ticket == NO_GROUP)
    }
}
