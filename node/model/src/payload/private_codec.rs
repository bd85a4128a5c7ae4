//! The payload of a private message: its id and its text.
//!
//! The id stays the same however often the message is sent, so a receiver detects a duplicate in any conversation.
//! Its number only has to rise, so it is the time of writing. Release 0.1.0 counts from 1.

use bytes::Bytes;
use decury::base::id::MessageId;
use decury::base::limits::{MESSAGE_MAX, PAYLOAD_MAX};

use super::extra::Extra;
use super::kind::{GROUP_MAIL, MESSAGE};
use crate::groups::subscription::Ticket;
use crate::messages::text::Text;

/// Messages before those of a group's letter, the last one of each sender.
pub const BEFORE_MAX: usize = 16;
/// The largest size of what precedes the messages in a group's letter.
pub const GROUP_LETTER_HEAD: usize = 2 + 32 + BEFORE_MAX * MessageId::BYTES;

/// The lowest number of a message that is a time, in microseconds since 1970. This is in 2001.
const TIMES_FROM: u64 = 1_000_000_000_000_000;

/// Begins a letter that names the message before it. Other letters begin with a random key.
const AFTER: &[u8] = b"after:";

const _: () = assert!(1 + MessageId::BYTES + MESSAGE_MAX <= PAYLOAD_MAX);

/// Encodes a message's payload.
pub fn encode(id: MessageId, text: &[u8]) -> Bytes {
    [&[MESSAGE][..], &id.to_bytes(), text].concat().into()
}

/// Decodes the id and the text of a payload. Returns `None` if it is malformed.
pub(crate) fn decode(payload: Bytes) -> Option<(MessageId, Bytes)> {
    let (id, text) = payload.strip_prefix(&[MESSAGE])?.split_at_checked(MessageId::BYTES)?;
    (1..=MESSAGE_MAX).contains(&text.len()).then_some((MessageId::from_bytes(id)?, payload.slice_ref(text)))
}

/// Returns a private message as it is shown.
pub fn text(id: MessageId, bytes: Bytes) -> Text {
    content(bytes).written(written_at(id))
}

/// Returns the time of writing, unless release 0.1.0 has sent the message.
pub fn written_at(id: MessageId) -> Option<u64> {
    Some(id.count).filter(|count| *count >= TIMES_FROM)
}

/// Returns the text of a private message that has no id yet.
pub(crate) fn content(bytes: Bytes) -> Text {
    Extra::decode(&bytes).map_or_else(|| Text::new(bytes), Extra::into_text)
}

/// Returns the bytes before the seal of a private letter. They name the unconfirmed message before it, or its own one.
///
/// That may change between two attempts to post the letter. Outside the seal, the parts of both attempts still fit.
pub fn envelope(after: MessageId) -> Vec<u8> {
    [AFTER, &after.to_bytes()].concat()
}

/// Splits a letter into the message that its envelope names, if it has one, and the sealed bytes.
pub fn split_envelope(letter: &[u8]) -> (Option<MessageId>, &[u8]) {
    let parts = letter.strip_prefix(AFTER).and_then(|rest| rest.split_at_checked(MessageId::BYTES));
    parts.map_or((None, letter), |(id, sealed)| (MessageId::from_bytes(id), sealed))
}

/// Encodes a letter with messages of a group, and the last ones `before` them.
pub fn encode_group_letter(Ticket(ticket): Ticket, before: &[MessageId], messages: &[u8]) -> Vec<u8> {
    let before = &before[before.len().saturating_sub(BEFORE_MAX)..];
    let count = u8::try_from(before.len()).unwrap_or_default();
    let ids: Vec<u8> = before.iter().flat_map(|id| id.to_bytes()).collect();
    [&[GROUP_MAIL][..], &ticket, &[count], &ids, messages].concat()
}

/// The content of a letter with a group's messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupContent {
    /// The receiver's ticket for the group.
    pub ticket: Ticket,
    /// The last messages before those in the letter.
    pub before: Vec<MessageId>,
    pub messages: Vec<u8>,
}

/// Decodes a letter if it has a group's messages.
pub fn group_letter(payload: &[u8]) -> Option<GroupContent> {
    let [GROUP_MAIL, rest @ ..] = payload else { return None };
    let (&ticket, rest) = rest.split_first_chunk()?;
    let (&count, rest) = rest.split_first()?;
    let (before, messages) = rest.split_at_checked(usize::from(count) * MessageId::BYTES)?;
    let before = before.chunks_exact(MessageId::BYTES).filter_map(MessageId::from_bytes);
    Some(GroupContent { ticket: Ticket(ticket), before: before.collect(), messages: messages.to_vec() })
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId};

    use super::*;

    fn id(count: u64) -> MessageId {
        MessageId { sender: MemberId { incarnation: Incarnation(0x0102_0304_0506_0708), join: 9 }, count }
    }

    #[test]
    fn a_message_keeps_its_id_in_every_conversation() {
        for text in ["x".to_owned(), "y".repeat(MESSAGE_MAX)] {
            let payload = encode(id(u64::MAX), text.as_bytes());
            assert!(payload.len() <= PAYLOAD_MAX);
            assert_eq!(decode(payload), Some((id(u64::MAX), Bytes::from(text))));
        }
    }

    #[test]
    fn invalid_payloads_are_refused() {
        let with_id = encode(id(7), b"x");
        let too_long = encode(id(7), "x".repeat(MESSAGE_MAX + 1).as_bytes());
        for payload in
            [&b""[..], b"\0hello", &[MESSAGE], &[2, b'x'], &with_id[..with_id.len() - 1], &too_long]
        {
            assert_eq!(decode(Bytes::copy_from_slice(payload)), None);
        }
    }
}
