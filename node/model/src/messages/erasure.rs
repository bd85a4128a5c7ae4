//! The deletion of a conversation for the user alone.

use decury::base::id::MessageId;
use serde::{Deserialize, Serialize};

/// How much of a conversation the user has deleted.
///
/// It ends with the last message that the user could see. So a message that is still on its way is not lost, and no clock
/// decides what stays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// The sort time of that message.
    pub sort_time: u64,
    /// The time of day, in microseconds since 1970. It counts for what each computer dates by itself, such as system lines.
    pub at: u64,
    /// In a private conversation: the last message of the other person that the user could see.
    ///
    /// A sender or a mailbox may bring it and the earlier ones again, to a computer that has never had them.
    pub heard: Option<MessageId>,
}

impl Erasure {
    /// Returns what both have deleted together.
    pub fn and(self, other: Erasure) -> Erasure {
        Erasure {
            sort_time: self.sort_time.max(other.sort_time),
            at: self.at.max(other.at),
            heard: later(self.heard, other.heard),
        }
    }
}

/// Returns the private message that was written later. Its number is its time.
pub fn later(one: Option<MessageId>, other: Option<MessageId>) -> Option<MessageId> {
    one.into_iter().chain(other).max_by_key(|id| (id.count, id.sender))
}
