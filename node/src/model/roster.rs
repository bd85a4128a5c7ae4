//! The people of a group, whether they are here or not.

use std::collections::BTreeMap;

use decury::base::id::UserName;
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

/// The number of other users in a roster. Those who have left, and then those who have been away longest, make room.
pub const ROSTER_ENTRIES: usize = 64;

/// The other users of a group.
pub type Roster = BTreeMap<UserKey, RosterEntry>;

/// What is known about another user of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RosterEntry {
    /// The login name, without a fingerprint suffix.
    pub name: UserName,
    /// The sort time from which the user may get the group's messages. Without one, the user gets none by sync.
    pub floor: Option<u64>,
    /// When the user was last here, in microseconds since 1970.
    pub seen: u64,
    /// Whether the user is not expected back.
    pub has_left: bool,
}

/// A member who is not here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AwayMember {
    /// The user.
    pub name: UserName,
    /// When the user was last here, in microseconds since 1970.
    pub last_seen: u64,
}
