//! A member's subscription to a group's messages while away (`!keep`).

use std::fmt;

use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

/// The number of a group's subscriptions that a computer passes on to the user's other ones.
pub const SUBSCRIPTIONS_MAX: usize = 32;

/// A secret between a user and the members of a group.
///
/// Letters with the group's messages show it. So no one else can put words into the group's mouth.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket(pub [u8; 32]);

impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Ticket")
    }
}

/// The details that other members need in order to store a group's messages for a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// The key to seal the messages for.
    pub key: UserKey,
    /// The ticket that each letter shows.
    pub ticket: Ticket,
}

impl Subscription {
    pub(crate) fn encode(&self) -> Vec<u8> {
        [self.key.0, self.ticket.0].concat()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Subscription> {
        let (&key, rest) = bytes.split_first_chunk()?;
        Some(Subscription { key: UserKey(key), ticket: Ticket(rest.try_into().ok()?) })
    }
}

impl Ticket {
    /// The part that stays the same when the group gets a new key.
    pub fn root(&self) -> &[u8] {
        &self.0[..24]
    }

    /// Returns the ticket for letters with messages that were sent while the group had this id.
    ///
    /// A receiver who has not got that key yet must not take them, or it would pass them on to a removed user.
    pub fn under(mut self, group: decury::base::id::GroupId) -> Ticket {
        if !self.0.starts_with(&group.0.to_le_bytes()) {
            self.0[24..].copy_from_slice(&group.0.to_le_bytes());
        }
        self
    }

    /// Whether the ticket is for the group with this id.
    pub fn is_for(&self, group: decury::base::id::GroupId) -> bool {
        self.0.starts_with(&group.0.to_le_bytes()) || self.is_under(group)
    }

    /// Whether [`Ticket::under`] has bound the ticket to this id, which the group has got since the ticket was issued.
    pub fn is_under(&self, group: decury::base::id::GroupId) -> bool {
        self.0.ends_with(&group.0.to_le_bytes())
    }
}
