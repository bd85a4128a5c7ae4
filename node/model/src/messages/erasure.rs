//! The deletion of a conversation for the user alone.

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
}

impl Erasure {
    /// Returns what both have deleted together.
    pub fn and(self, other: Erasure) -> Erasure {
        Erasure { sort_time: self.sort_time.max(other.sort_time), at: self.at.max(other.at) }
    }
}
