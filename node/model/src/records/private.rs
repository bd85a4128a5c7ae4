//! What the store keeps and reports about private messages, besides the messages themselves.

use std::collections::BTreeSet;

use bytes::Bytes;
use decury::base::id::{MemberId, MessageId, UserName};
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

/// The number of senders that a recall names. Without a tracker, it would otherwise grow for years.
const RECALLED_SENDERS_MAX: usize = 256;

/// An unsettled private message of the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnconfirmedMessage {
    pub to: UserName,
    /// The key that it was written to, if that is known.
    pub key: Option<UserKey>,
    pub id: MessageId,
    /// The text as it was typed.
    pub text: Bytes,
    /// Whether another computer of the user sends it, so that this one only needs it for a recall.
    pub is_elsewhere: bool,
}

/// Some of the user's letters in a mailbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MailRecall {
    /// The private messages that have these senders in their ids. The tracker can't select single ones.
    From(BTreeSet<MemberId>),
    /// All letters, also those with the messages of groups.
    All,
}

impl MailRecall {
    /// Whether a private message is among them.
    pub fn has(&self, id: MessageId) -> bool {
        match self {
            MailRecall::From(senders) => senders.contains(&id.sender),
            MailRecall::All => true,
        }
    }

    /// Returns the letters of both, or all if those have too many senders. The others are then posted again.
    pub fn and(self, other: MailRecall) -> MailRecall {
        match (self, other) {
            (MailRecall::From(one), MailRecall::From(other))
                if one.len() + other.len() <= RECALLED_SENDERS_MAX =>
            {
                MailRecall::From(&one | &other)
            }
            _ => MailRecall::All,
        }
    }
}

/// Private messages that have come to the conversation of their key's person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filed {
    /// The conversation that has had them.
    pub from: UserName,
    /// Whether that has no others.
    pub is_emptied: bool,
    /// The conversation that has them now.
    pub to: UserName,
    /// Their highest sort time.
    pub highest: u64,
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;

    use super::*;

    #[test]
    fn a_recall_that_no_tracker_takes_stays_small_and_loses_no_letter() {
        let sender = |join| MemberId { incarnation: Incarnation(1), join };
        let recalls = |count| (0..count).map(|join| MailRecall::From([sender(join)].into()));
        let two = recalls(2).reduce(MailRecall::and).unwrap();
        assert_eq!(
            [0, 1, 2].map(|join| two.has(MessageId { sender: sender(join), count: 1 })),
            [true, true, false]
        );
        assert_eq!(recalls(RECALLED_SENDERS_MAX as u32 + 1).reduce(MailRecall::and), Some(MailRecall::All));
    }
}
