//! The one event for the messages of all routes.

use decury::base::id::UserName;
use decury::order::Order;

use super::journal_record::HistoryEntry;
use crate::base::chat::Chat;
use crate::messages::origin::Origin;

/// A message on its way to the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arrival {
    pub chat: Chat,
    /// The receiver of a private message.
    pub to: Option<UserName>,
    /// The order of a group.
    pub order: Option<Order>,
    /// The message. If sync has brought it, the amendments that have come before are applied.
    pub message: HistoryEntry,
    pub origin: Origin,
    /// Whether the former run may have shown the message just before its end.
    pub again: bool,
    /// Whether it is a private message from someone who shares no group with the user.
    pub is_from_stranger: bool,
}

impl Arrival {
    /// Whether it is a private message that has not come by sync.
    pub fn is_private(&self) -> bool {
        self.chat.group().is_none() && !self.origin.is_synced()
    }
}
