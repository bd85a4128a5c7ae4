//! What the members tell the founder of a continuation, whose computer may know less than theirs.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::GroupId;
use decury::base::list::List;
use decury::identity::{GroupKey, UserKey};
use serde::{Deserialize, Serialize};

use super::charter::{Charter, KEY_HOLDERS_MAX};
use super::roster::RosterEntry;
use crate::Login;

/// The users whom a founder invites, with their login names.
pub type Invited = List<(UserKey, Login), KEY_HOLDERS_MAX>;

/// What a member knows about the group that it is about to leave for a continuation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// The id of the continuation, as it was offered.
    pub offer: GroupId,
    /// The group's present id.
    pub id: GroupId,
    /// Proves the removals.
    pub charter: Option<Charter>,
    /// The members who are expected back.
    pub members: List<(UserKey, RosterEntry), KEY_HOLDERS_MAX>,
}

/// What comes with an offer. One from release 0.4.0 has none of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The ids of the group that the founder knows. Each removal makes a new one.
    pub ids: BTreeSet<GroupId>,
    /// Who gets the new key.
    pub invited: Invited,
    /// Whether the user has decided to follow, and waits for an offer without a removed member.
    pub is_wanted: bool,
}

/// What the founder of a continuation keeps for the handovers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Founding {
    /// The key that the members are offered.
    pub key: GroupKey,
    /// The charter of the former group, with all removals that the founder has taken into account.
    pub origin: Option<Charter>,
    /// The members of the former group whom the founder knew, and has not invited.
    pub passed_over: BTreeSet<UserKey>,
    /// The users whose removals the founder has heard of since the offer.
    pub removed: BTreeSet<UserKey>,
    /// The members who have been in its view. The former group's charter has no more say through them.
    pub arrived: BTreeSet<UserKey>,
    /// The members whom only others knew. The founder is asked about each.
    pub latecomers: BTreeMap<UserKey, RosterEntry>,
}

impl Founding {
    /// Begins a continuation of the group with this charter.
    pub fn new(key: GroupKey, origin: Option<Charter>) -> Founding {
        Founding {
            key,
            origin,
            passed_over: BTreeSet::new(),
            removed: BTreeSet::new(),
            arrived: BTreeSet::new(),
            latecomers: BTreeMap::new(),
        }
    }
}
