//! The user's decisions that hold on all of the user's computers. Of two about one subject, the later one counts.

use decury::base::id::GroupName;
use decury::identity::{GroupKey, UserKey};
use decury::order::Order;
use serde::{Deserialize, Serialize};

use crate::Login;
use crate::base::short_text::DisplayName;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Choice {
    /// The user is in the group with this order and key, or has left it.
    Group(GroupName, Option<(Order, Option<GroupKey>)>),
    /// Whether others may leave a group's messages in the user's mailbox.
    Keep(GroupName, bool),
    /// Whether the user with this login name and key is blocked.
    Block(Login, UserKey, bool),
    /// Has no effect, since `PersonFact::Known` says who is verified. Stored choices may include it.
    Verified(Login, UserKey),
    /// The user's display name.
    Nick(Option<DisplayName>),
}

/// A decision and its time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatedChoice {
    /// In microseconds since 1970. It is 0 for what an older release has stored.
    pub at: u64,
    pub choice: Choice,
}

impl Choice {
    /// Returns what the decision is about.
    pub fn subject(&self) -> String {
        match self {
            Choice::Group(group, _) => format!("group {group}"),
            Choice::Keep(group, _) => format!("keep {group}"),
            Choice::Block(_, key, _) => format!("block {key}"),
            Choice::Verified(user, _) => format!("verified {user}"),
            Choice::Nick(_) => "nick".to_owned(),
        }
    }

    /// Whether this also holds for a user who has never decided anything.
    pub fn is_default(&self) -> bool {
        matches!(
            self,
            Choice::Group(_, None) | Choice::Keep(_, true) | Choice::Block(.., false) | Choice::Nick(None)
        )
    }
}
