//! The bytes inside group messages, private messages and letters.
//!
//! The first byte of a payload is its kind:
//!
//! | kind | in a group | in private |
//! |---|---|---|
//! | 0, 1 | a text, or a reply | 1: an id and a text |
//! | 2 | a file offer | a group's messages, in a mailbox |
//! | 3 | a subscription | a group's title, members and removals, a display name, or another note |
//! | 4 | a reaction, edit, deletion, title or departure | sync |
//! | 5 | | carried messages |
//! | 6 | | the user's other computers |

pub mod device;
pub mod erased;
pub mod extra;
pub mod group_codec;
pub mod holding;
pub mod note;
pub mod parcel;
pub mod private_codec;
pub mod stamp;
pub mod sync;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use decury::base::id::MessageId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::base::chat::Chat;
use crate::groups::subscription::Ticket;
use crate::messages::amendment::{Amendment, Change};
use crate::messages::file_offer::{FILE, FileOffer};
use crate::messages::text::Text;
use device::DeviceNote;
use extra::Extra;
use note::Note;
use parcel::CarrierNote;
use private_codec::GroupContent;
use sync::SyncNote;

/// The first byte of each kind of [`Payload`].
mod kind {
    pub(super) const MESSAGE: u8 = decury::endpoint::Endpoint::PRIVATE_TEXT;
    pub(super) const GROUP_MAIL: u8 = 2;
    pub(super) const NOTE: u8 = 3;
    pub(super) const SYNC: u8 = 4;
    pub(super) const PARCEL: u8 = 5;
    pub(super) const DEVICE: u8 = 6;
}

/// In a letter, a note looks like the messages of a group with this ticket, which no user issues.
const NO_GROUP: Ticket = Ticket([0; 32]);

/// Returns the letter with an encoded [`Note`] or [`CarrierNote`].
pub fn note_letter(note: &[u8]) -> Vec<u8> {
    private_codec::encode_group_letter(NO_GROUP, &[], note)
}

/// What one node sends another in private, directly or in a letter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payload {
    /// A private message for the user.
    Message(MessageId, Bytes),
    /// Messages of a group. Only letters have them.
    GroupMail(GroupContent),
    /// A name, or facts about a group.
    Note(Note),
    /// A step of sync.
    Sync(SyncNote),
    /// A parcel, or the answer to one.
    Carrier(CarrierNote),
    /// News from another computer of the user.
    Device(DeviceNote),
}

/// The reason why some bytes are no [`Payload`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadPayload {
    /// The kind may be that of a later release.
    #[error("its kind is unknown")]
    Unknown,
    /// The rest does not fit this kind.
    #[error("it is no valid payload of kind {0}")]
    Malformed(u8),
}

impl Payload {
    pub fn decode(bytes: Bytes) -> Result<Payload, BadPayload> {
        let &first = bytes.first().ok_or(BadPayload::Unknown)?;
        let payload = match first {
            kind::MESSAGE => private_codec::decode(bytes).map(|(id, text)| Payload::Message(id, text)),
            kind::GROUP_MAIL => private_codec::group_letter(&bytes).and_then(|mail| match mail.ticket {
                NO_GROUP => {
                    let note = Note::decode(&mail.messages).map(Payload::Note);
                    note.or_else(|| CarrierNote::decode(&mail.messages).map(Payload::Carrier))
                }
                _ => Some(Payload::GroupMail(mail)),
            }),
            kind::NOTE => Note::decode(&bytes).map(Payload::Note),
            kind::SYNC => SyncNote::decode(&bytes).map(Payload::Sync),
            kind::PARCEL => CarrierNote::decode(&bytes).map(Payload::Carrier),
            kind::DEVICE => DeviceNote::decode(&bytes).map(Payload::Device),
            _ => return Err(BadPayload::Unknown),
        };
        payload.ok_or(BadPayload::Malformed(first))
    }
}

/// Returns the text of a message, without its time of writing.
pub fn text(chat: Chat, payload: &Bytes) -> Text {
    match chat {
        Chat::Group(_) => group_codec::decode(payload),
        Chat::User(_) => private_codec::content(payload.clone()),
    }
}

/// Returns the file that a message offers, if any.
pub fn offer(chat: Chat, payload: &Bytes) -> Option<FileOffer> {
    // Most messages have no such byte, and need no decoding.
    if !payload.iter().take(2).any(|&byte| byte == FILE) {
        return None;
    }
    text(chat, payload).offer().cloned()
}

/// Returns the content of a message that is no line of its conversation, such as a reaction.
pub fn hidden(chat: Chat, payload: &Bytes) -> Option<Extra> {
    extra(chat, payload).filter(Extra::is_hidden)
}

/// Returns the message that a payload withdraws, if any.
pub fn withdrawn_by(chat: Chat, payload: &Bytes) -> Option<MessageId> {
    match extra(chat, payload)? {
        Extra::Amendment(Amendment { target, change: Change::Unsend, .. }) => Some(target),
        _ => None,
    }
}

/// Whether a payload only takes the place of an erased text.
pub fn is_erased(chat: Chat, payload: &Bytes) -> bool {
    matches!(extra(chat, payload), Some(Extra::Withdrawn | Extra::Void))
}

fn extra(chat: Chat, payload: &Bytes) -> Option<Extra> {
    if matches!(chat, Chat::Group(_)) { group_codec::extra(payload) } else { Extra::decode(payload) }
}

/// Encodes a value behind the byte that names its kind.
pub fn encode_kind(kind: u8, value: &impl Serialize) -> Bytes {
    // Encoding into memory cannot fail.
    postcard::to_extend(value, vec![kind]).unwrap_or_default().into()
}

/// Decodes a payload, if its first byte is this kind.
pub fn decode_kind<T: DeserializeOwned>(kind: u8, payload: &[u8]) -> Option<T> {
    postcard::from_bytes(payload.strip_prefix(&[kind])?).ok()
}
