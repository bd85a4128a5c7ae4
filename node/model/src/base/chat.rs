//! Conversations.

use decury::base::id::{BadName, GroupName, UserName};
use serde::{Deserialize, Serialize};

use crate::{Argument, Sentence, english};

/// A conversation with a history of its own. As text: `#lobby`, `@bob`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(into = "String", try_from = "String")]
#[cfg_attr(test, ts(type = "string"))]
pub enum Chat {
    /// The messages of a group.
    Group(GroupName),
    /// The private messages between this node's user and another user.
    User(UserName),
}

impl Chat {
    /// Returns the group, if this is one.
    pub fn group(self) -> Option<GroupName> {
        if let Chat::Group(group) = self { Some(group) } else { None }
    }

    /// Returns the other user, if the conversation is private.
    pub fn user(self) -> Option<UserName> {
        if let Chat::User(user) = self { Some(user) } else { None }
    }
}

impl From<Chat> for String {
    fn from(chat: Chat) -> String {
        match chat {
            Chat::Group(group) => format!("#{group}"),
            Chat::User(user) => format!("@{user}"),
        }
    }
}

impl TryFrom<String> for Chat {
    type Error = BadName;

    fn try_from(text: String) -> Result<Chat, BadName> {
        match text.split_at_checked(1) {
            Some(("#", group)) => group.parse().map(Chat::Group),
            Some(("@", user)) => user.parse().map(Chat::User),
            _ => Err(BadName),
        }
    }
}

impl Argument for Chat {
    fn to_sentence(&self) -> Sentence {
        match self {
            Chat::Group(group) => group.to_sentence(),
            Chat::User(user) => english!("@{user}"),
        }
    }
}
