//! Seals and opens letters with the user's key.

use decury::base::id::{GroupId, UserName};
use decury::identity::{UserKey, UserSecret};
use decury::noise::{open_letter, seal_letter};
use decury_model::{Login, Subscription, Ticket};

/// The keys for letters in both directions.
#[derive(Clone, Debug)]
pub(crate) struct LetterKeys(pub(super) UserSecret);

impl LetterKeys {
    /// Returns the user's secret key, to sign with.
    pub(crate) fn user(&self) -> &UserSecret {
        &self.0
    }

    /// Opens a letter from a user with this key.
    pub(crate) fn open(&self, from: UserName, key: UserKey, to: UserName, letter: &[u8]) -> Option<Vec<u8>> {
        open_letter(&self.0, key, &purpose(from, to), letter)
    }

    pub(crate) fn seal(&self, from: UserName, to: UserName, key: UserKey, text: &[u8]) -> Option<Vec<u8>> {
        seal_letter(&self.0, key, &purpose(from, to), text)
    }

    /// Returns what others need in order to store a group's messages for this node's user.
    pub(crate) fn subscription(&self, group: GroupId) -> Subscription {
        let id = group.0.to_le_bytes();
        let mut ticket = self.0.derive("ticket", &id);
        ticket[..id.len()].copy_from_slice(&id);
        Subscription { key: self.0.key(), ticket: Ticket(ticket) }
    }

    /// Returns the group of a ticket if this user has issued it, on whichever computer.
    pub(crate) fn group_of(&self, ticket: Ticket) -> Option<GroupId> {
        let group = GroupId(u64::from_le_bytes(*ticket.0.first_chunk()?));
        (self.subscription(group).ticket == ticket).then_some(group)
    }
}

/// Returns the names that a letter is bound to. Marks are local, so they are left out.
fn purpose(from: UserName, to: UserName) -> String {
    format!("{} {}", Login::from(from), Login::from(to))
}
