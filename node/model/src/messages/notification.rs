//! What a page or the desktop shows about new messages.

use decury::base::id::MessageId;

use crate::base::chat::Chat;

/// A notification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    /// The conversation.
    pub chat: Chat,
    /// The messages that it stands for: the last [`Notification::MESSAGES_MAX`] to come.
    pub messages: Vec<MessageId>,
    /// Who has written, and where.
    pub title: String,
    /// The beginning of the latest text.
    pub body: String,
}

impl Notification {
    /// The number of messages that a notification counts.
    pub const MESSAGES_MAX: usize = 100;
}
