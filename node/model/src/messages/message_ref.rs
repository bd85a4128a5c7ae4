//! The ways to name a message in a command.

use decury::base::id::{MessageId, UserName};

/// A message that a user names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageRef {
    /// The message with this id.
    Id(MessageId),
    /// The latest message of this user in the group, which is the current one if the command names none.
    LatestOf(UserName),
    /// The latest message of anyone there.
    Last,
}
