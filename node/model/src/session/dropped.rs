//! The events after which a front end must drop its own copies of texts. A scene follows the store by itself.

use decury::base::id::{MessageId, UserName};

use crate::records::journal_record::ErasedOn;
use crate::{Change, Chat, Notice, PeopleNotice, SessionEvent};

/// Texts that must be gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DroppedTexts {
    /// A message that this user has deleted for everyone.
    Message(MessageId, UserName),
    /// A conversation. If another computer has deleted it, there may be later messages and drafts.
    Conversation(Chat, ErasedOn),
}

impl DroppedTexts {
    /// Whether a message may be among them.
    pub fn may_have(self, chat: Chat, id: MessageId) -> bool {
        match self {
            DroppedTexts::Message(dropped, _) => dropped == id,
            DroppedTexts::Conversation(dropped, _) => dropped == chat,
        }
    }

    /// Whether this user may have typed one of them.
    pub fn may_be_typed_by(self, user: UserName) -> bool {
        match self {
            DroppedTexts::Message(_, author) => author == user,
            DroppedTexts::Conversation(..) => true,
        }
    }
}

impl SessionEvent {
    /// Returns the texts that this event reports as gone.
    pub fn dropped(&self) -> Option<DroppedTexts> {
        match *self {
            SessionEvent::Amended { id, from, change: Change::Unsend, .. } => {
                Some(DroppedTexts::Message(id, from))
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Erased(chat, place)), .. } => {
                Some(DroppedTexts::Conversation(chat, place))
            }
            _ => None,
        }
    }
}
