//! Events for the tests of the front ends.

use bytes::Bytes;
use decury::base::id::{Incarnation, MemberId, MessageId, ViewId};
use decury::endpoint::{Message, StoredMessage};
use decury::order::Order;

use super::api::SessionEvent;
use super::text::Text;

/// Returns a user's first message in #lobby.
pub(crate) fn message(from: &str, text: &str) -> Message {
    let sender = MemberId { incarnation: Incarnation(0xa), join: 0 };
    let (id, payload) = (MessageId { sender, count: 1 }, Bytes::copy_from_slice(text.as_bytes()));
    let stored = StoredMessage::direct(id, from.parse().unwrap(), payload);
    let view = ViewId { number: 1, coordinator: sender };
    Message { caught_up: false, ..stored.caught_up("lobby".parse().unwrap(), view) }
}

/// Returns the event that delivers such a message.
pub(crate) fn delivery(message: Message, order: Order) -> SessionEvent {
    SessionEvent::Message { text: Text::new(message.payload.clone()), message, order, again: false }
}

/// Returns the settings of a property test that is the same in each run.
pub(crate) fn seeded(cases: u32) -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { cases, rng_seed, failure_persistence: None, ..Default::default() }
}
