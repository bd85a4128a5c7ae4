//! The members of a group, whether they are here or not.

use std::collections::BTreeMap;

use decury::base::id::UserName;
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

use super::subscription::Ticket;
use crate::Login;

/// The number of other users in a roster. Those who have left, and then those who have been away longest, make room.
pub const ROSTER_ENTRIES: usize = 64;

/// The members of a group. The entry of this node's user only has its ticket.
pub type Roster = BTreeMap<UserKey, RosterEntry>;

/// The [floor](RosterEntry::floor) of each member who has one.
pub type Floors = BTreeMap<UserKey, u64>;

/// What is known about a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RosterEntry {
    /// The login name, without a fingerprint suffix.
    pub name: Login,
    /// The sort time from which the user may get the group's messages. Without one, the user gets none by sync.
    pub floor: Option<u64>,
    /// When the user was last here, in microseconds since 1970.
    pub seen: u64,
    /// Whether the user is not expected back.
    pub has_left: bool,
    /// The ticket for letters to the user's mailbox, if the user wants the group's messages there. Sync does not pass it on.
    #[serde(skip)]
    pub ticket: Option<Ticket>,
    /// When this node first heard of the user. It says who has joined first, if no message lies between two floors.
    #[serde(skip)]
    pub met: u64,
}

impl RosterEntry {
    /// Returns the entry of a user about whom little is known. Only a program that syncs says when its user leaves for good,
    /// so no one is expected back at first.
    pub fn new(name: Login, seen: u64) -> RosterEntry {
        RosterEntry { name, floor: None, seen, has_left: true, ticket: None, met: 0 }
    }
}

/// A member who is not here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AwayMember {
    pub name: UserName,
    /// When the user was last here, in microseconds since 1970.
    pub last_seen: u64,
}
