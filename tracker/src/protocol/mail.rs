//! Items that wait for absent users: letters, which only their receivers can read, and receipts.

use decury::base::id::{MessageId, UserName};
use decury::base::list::List;
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

use crate::limits::{LETTER_PART_MAX, MAIL_PAGE_MAX};

/// The `join` in the id of a letter with a group's messages. No member has it.
///
/// Such letters never keep a private one out of a mailbox, since the group's members can still bring their messages.
pub const GROUP_LETTER: u32 = u32::MAX - 1;

/// A part of a letter. A letter has as many as it takes, since a frame has no room for a long one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LetterPart {
    pub id: MessageId,
    /// The place of this part, starting at 0.
    pub part: u8,
    /// The number of parts.
    pub parts: u8,
    pub sealed: List<u8, LETTER_PART_MAX>,
}

/// An item in a user's mailbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailItem {
    /// The item's number in the mailbox. Numbers rise.
    pub number: u64,
    /// The user who has sent the letter, or received the one that the receipt is for.
    pub from: UserName,
    pub content: MailContent,
}

/// The content of an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MailContent {
    /// A part of a letter from the user with this key.
    Letter {
        /// The sender's key.
        key: UserKey,
        part: LetterPart,
    },
    /// The receiver's node has stored this message.
    Receipt { id: MessageId },
}

/// Items of a mailbox, sorted by number.
pub type MailPage = List<MailItem, MAIL_PAGE_MAX>;
