//! Events and records for the tests of this crate, and of those that build on it.

#![allow(clippy::unwrap_used, reason = "a sample with a wrong name is a test that fails")]

use bytes::Bytes;
use decury::base::id::{Incarnation, MemberId, MessageId, UserName, ViewId};
use decury::endpoint::{Message, StoredMessage};
use decury::order::Order;

use crate::messages::times::Times;
use crate::records::journal_record::HistoryEntry;
use crate::{Accepted, Arrival, Chat, JournalRecord, LiveDelivery, Origin, SessionEvent, Text};

/// Returns a user's first message in #lobby.
pub fn message(from: &str, text: &str) -> Message {
    let sender = MemberId { incarnation: Incarnation(0xa), join: 0 };
    let (id, payload) = (MessageId { sender, count: 1 }, Bytes::copy_from_slice(text.as_bytes()));
    let stored = StoredMessage::direct(id, from.parse().unwrap(), payload);
    let view = ViewId { number: 1, coordinator: sender };
    Message { caught_up: false, ..stored.caught_up("lobby".parse().unwrap(), view) }
}

/// Returns the event that delivers such a message.
pub fn delivery(message: Message, order: Order) -> SessionEvent {
    let Message { group, from, id, clock, position, uniform, caught_up, proven, payload, .. } = message;
    let live = Origin::Live(LiveDelivery { position, uniform, opens_view: true, ..LiveDelivery::default() });
    SessionEvent::Message(Arrival {
        chat: Chat::Group(group),
        to: None,
        order: Some(order),
        message: HistoryEntry { id, from, at: 0, caught_up, clock, proven, text: Text::new(payload) },
        origin: if caught_up { Origin::CaughtUp } else { live },
        again: false,
        is_from_stranger: false,
    })
}

/// Returns a private message that its author has sent here.
pub fn private(from: UserName, to: UserName, id: MessageId, text: Text) -> Arrival {
    let message =
        HistoryEntry { id, from, at: 0, caught_up: false, clock: Default::default(), proven: true, text };
    let origin = Origin::Direct(id.sender);
    Arrival {
        chat: Chat::User(from),
        to: Some(to),
        order: None,
        message,
        origin,
        again: false,
        is_from_stranger: false,
    }
}

/// Defines a pattern for the messages of some routes. It takes a name for the message or its fields, and then further fields.
macro_rules! pattern {
    ($name:ident, $chat:pat, $origin:pat, $d:tt) => {
        #[doc(hidden)]
        #[macro_export]
        macro_rules! $name {
                    () => { $crate::$name!(_) };
                    ({ $d($d message:tt)* } $d($d rest:tt)*) => {
                        $crate::$name!($crate::records::journal_record::HistoryEntry { $d($d message)* } $d($d rest)*)
                    };
                    ($d message:pat $d(, $d field:ident $d(: $d value:pat)?)*) => {
                        $crate::SessionEvent::Message($crate::Arrival {
                            chat: $chat,
                            origin: $origin,
                            message: $d message,
                            $d($d field $d(: $d value)?,)*
                            ..
                        })
                    };
                }
    };
}

pattern!(in_group, decury_model::Chat::Group(_), decury_model::Origin::Live(_) | decury_model::Origin::CaughtUp, $);
pattern!(in_private, decury_model::Chat::User(_), decury_model::Origin::Direct(_) | decury_model::Origin::Stored | decury_model::Origin::CaughtUp, $);
pattern!(by_mail, _, decury_model::Origin::Stored, $);
pattern!(synced, _, decury_model::Origin::Synced { .. }, $);

/// Returns the record of one message.
pub fn accepted(chat: Chat, origin: Origin, message: StoredMessage, times: Times) -> JournalRecord {
    JournalRecord::Accepted(Accepted {
        chat,
        correspondent: None,
        origin,
        messages: vec![(message, times)],
        hidden: Vec::new(),
        offers: Vec::new(),
    })
}

/// Returns the record of a private message from ann.
pub fn sent(to: UserName, id: MessageId, text: Bytes) -> JournalRecord {
    let message = StoredMessage::direct(id, "ann".parse().unwrap(), text);
    accepted(Chat::User(to), Origin::Written, message, Times::default())
}

/// Returns the record of a private message from another user.
pub fn received(from: UserName, id: MessageId, text: Bytes) -> JournalRecord {
    accepted(
        Chat::User(from),
        Origin::Direct(id.sender),
        StoredMessage::direct(id, from, text),
        Times::default(),
    )
}
