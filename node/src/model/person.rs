//! What a node remembers about a person, by key.

use decury::base::id::UserName;
use decury::identity::UserKey;

use super::short_text::DisplayName;

/// Another user, or this node's own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The user's key.
    pub key: UserKey,
    /// The login name that the user has chosen.
    pub name: UserName,
    /// The display name.
    pub display_name: Option<DisplayName>,
    /// When the user was last known to have it, in microseconds since 1970.
    pub named_at: u64,
    /// Whether the user's node has shown a card, which release 0.1.0 does not.
    pub has_card: bool,
    /// Whether this node's user has blocked this one.
    pub is_blocked: bool,
}
