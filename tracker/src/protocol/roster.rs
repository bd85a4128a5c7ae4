//! The users of a tracker as its operator sees them.

use decury::base::id::UserName;
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

/// A user who is signed in, has an account, or is banned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RosterEntry {
    /// The user's name. It is listed again if it has another owner since a ban.
    pub name: UserName,
    pub key: UserKey,
    /// Whether the user is connected to a tracker.
    pub is_online: bool,
    /// When the user was last known to be signed in, in microseconds since 1970. `None` without an account.
    pub seen_us: Option<u64>,
    /// Whether the key is banned.
    pub is_banned: bool,
}

impl RosterEntry {
    /// Returns the value by which the list is sorted.
    pub fn position(&self) -> (UserName, UserKey) {
        (self.name, self.key)
    }
}
