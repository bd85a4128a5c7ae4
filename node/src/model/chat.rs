//! Conversations.

use decury::base::id::{GroupName, UserName};

/// A conversation with a history of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Chat {
    /// The messages of a group.
    Group(GroupName),
    /// The private messages between this node's user and another user.
    User(UserName),
}
