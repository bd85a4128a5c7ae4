//! Decides by its content whether a deletion takes a message.

use bytes::Bytes;
use decury::base::id::MessageId;

use super::extra::Extra;
use super::hidden;
use crate::messages::erasure::Erasure;
use crate::{Change, Chat};

impl Erasure {
    /// Whether a message must go.
    pub fn takes(&self, chat: Chat, id: MessageId, payload: &Bytes) -> bool {
        deciding_ids(chat, id, payload).any(|id| self.has(id))
    }
}

/// Returns the ids of which a deletion must name one in order to take a message.
///
/// An amendment also goes with the message that it changes. But a withdrawal stays: it has no text, and must still reach those
/// who have that message.
pub fn deciding_ids(chat: Chat, id: MessageId, payload: &Bytes) -> impl Iterator<Item = MessageId> + use<> {
    let ids = match hidden(chat, payload) {
        Some(Extra::Amendment(amendment)) if amendment.change == Change::Unsend => [None, None],
        Some(Extra::Amendment(amendment)) => [Some(id), Some(amendment.target)],
        _ => [Some(id), None],
    };
    ids.into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId};

    use super::*;
    use crate::Amendment;
    use crate::messages::erasure::{ErasedRun, ErasureDates};

    #[test]
    fn an_edit_goes_with_its_message_and_a_withdrawal_stays() {
        let id = |count| MessageId { sender: MemberId { incarnation: Incarnation(1), join: 0 }, count };
        let erasure = Erasure::new([ErasedRun { last: id(7), rank: 1 }], ErasureDates::default(), None);
        let takes = |own, target, change| {
            let amendment = Amendment { target: id(target), version: 1, change, file: None };
            erasure.takes(Chat::User("bob".parse().unwrap()), id(own), &Extra::Amendment(amendment).encode())
        };
        assert!(takes(9, 7, Change::Edit("new".into())) && !takes(9, 8, Change::Edit("new".into())));
        assert!(!takes(9, 7, Change::Unsend) && !takes(7, 6, Change::Unsend));
    }
}
