//! The payload of a group message: its kind, then its content.
//!
//! Members that do not know a kind yet say so in place of the message, and pass it on to others like any other one.

use bytes::Bytes;
use decury::base::id::MessageId;
use decury::base::limits::{MESSAGE_MAX, PAYLOAD_MAX};
use decury::chat;

use super::extra::Extra;
use crate::groups::subscription::Subscription;
use crate::messages::file_offer::{FileNote, FileOffer};
use crate::messages::text::{Announcement, Text};

/// The offer of a file. The kinds before it are those of [`chat`].
const FILE: u8 = 2;
/// A member's subscription to the group's messages while away, or nothing to end it.
const SUBSCRIPTION: u8 = 3;
const EXTRA: u8 = 4;

const _: () = assert!(1 + MessageId::BYTES + MESSAGE_MAX <= PAYLOAD_MAX);

pub fn encode(text: &[u8]) -> Bytes {
    chat::text(text).into()
}

/// Encodes the offer of a file.
pub fn encode_offer(offer: &FileOffer, note: &FileNote) -> Bytes {
    with_kind(FILE, &offer.encode(note))
}

/// Encodes the user's subscription, or its end.
pub fn encode_subscription(subscription: Option<Subscription>) -> Bytes {
    with_kind(SUBSCRIPTION, &subscription.as_ref().map(Subscription::encode).unwrap_or_default())
}

/// Returns the author's subscription or its end, if the message is one.
pub fn subscription(payload: &[u8]) -> Option<Option<Subscription>> {
    match payload {
        [SUBSCRIPTION] => Some(None),
        [SUBSCRIPTION, subscription @ ..] => Subscription::decode(subscription).map(Some),
        _ => None,
    }
}

/// Encodes a content other than plain text or a file.
pub fn encode_extra(extra: &Extra) -> Bytes {
    with_kind(EXTRA, &extra.encode())
}

/// Whether a message is a line of the conversation, unlike an amendment or a title.
pub fn is_line(payload: &Bytes) -> bool {
    !extra(payload).is_some_and(|extra| extra.is_hidden())
}

/// Returns such a content, if the message has one.
pub fn extra(payload: &Bytes) -> Option<Extra> {
    payload.first().filter(|kind| **kind == EXTRA).and_then(|_| Extra::decode(&payload.slice(1..)))
}

fn with_kind(kind: u8, content: &[u8]) -> Bytes {
    [&[kind], content].concat().into()
}

/// Encodes a text that answers another message.
pub fn encode_reply(to: MessageId, text: &[u8]) -> Bytes {
    chat::reply(to, text).into()
}

/// Returns the text of a message, or in place of another kind, what it takes to see it.
pub fn decode(payload: &Bytes) -> Text {
    if let Some(line) = chat::read(payload) {
        let text = Text::new(payload.slice_ref(line.bytes));
        return line.reply_to.into_iter().fold(text, Text::answering);
    }
    if let Some(extra) = extra(payload) {
        return extra.into_text();
    }
    match payload.first() {
        Some(&FILE) => Text::new(payload.slice(1..)),
        Some(&SUBSCRIPTION) if payload.len() == 1 => Text::announcing(Announcement::Unsubscribed),
        Some(&SUBSCRIPTION) => Text::announcing(Announcement::Subscribed),
        _ => Text::new(Bytes::from_static(b"(a message that needs a newer version of this program)")),
    }
}

#[cfg(test)]
mod tests {
    use decury::identity::UserKey;

    use super::*;
    use crate::Ticket;

    #[test]
    fn a_subscription_survives() {
        let key = Subscription { key: UserKey([1; 32]), ticket: Ticket([2; 32]) };
        for expected in [None, Some(key)] {
            assert_eq!(subscription(&encode_subscription(expected)), Some(expected));
        }
        assert_eq!([subscription(b"\x03short"), subscription(&encode(b"text"))], [None, None]);
    }

    #[test]
    fn texts_and_replies_survive_and_other_kinds_are_named() {
        let text = |payload: &Bytes| decode(payload).safe().into_owned();
        assert_eq!(text(&encode("grüße".as_bytes())), "grüße");
        let id = "0123456789abcdef.7-99".parse().unwrap();
        let reply = encode_reply(id, b"yes");
        assert_eq!((text(&reply), decode(&reply).reply_to()), ("yes".to_owned(), Some(id)));
        for other in [&b""[..], b"\x01short", b"\x04poll", b"\xff"] {
            assert!(text(&Bytes::copy_from_slice(other)).contains("newer version"));
        }
    }
}
