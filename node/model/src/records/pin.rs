//! A group's pinned message.
//!
//! A pin is a hidden message that names another one, or none. The last pin in the order of reading stands. It has no text, so a
//! deletion leaves no copy. It counts only for a message of its own author, because newcomers get that message: otherwise a member
//! could guess ids from before she has joined, and pin them in order to read them.

use decury::base::id::{GroupName, MessageId, UserName};

use super::journal_record::HistoryEntry;

/// The last pin in a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pin {
    /// The id of the hidden message itself.
    pub id: MessageId,
    pub from: UserName,
    pub state: PinState,
    /// The sort time of the message that it names if that is stored, and otherwise its own.
    pub sort_time: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinState {
    /// It names no message.
    Unpinned,
    /// The store lacks its message.
    Lacking,
    /// Its message is deleted, or another user's. No earlier pin returns.
    Void,
    Standing(MessageId),
}

impl Pin {
    /// Returns the pinned message.
    pub fn message(self) -> Option<MessageId> {
        match self.state {
            PinState::Standing(id) => Some(id),
            PinState::Unpinned | PinState::Lacking | PinState::Void => None,
        }
    }
}

/// The store's report that a group's last pin is another one, or has another state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinChange {
    pub group: GroupName,
    pub before: Option<Pin>,
    pub after: Option<Pin>,
    /// The pinned message as it is shown.
    pub message: Option<HistoryEntry>,
    /// Whether that message has only just come, and both it and its pin were fetched afterwards.
    pub is_new_here: bool,
}
