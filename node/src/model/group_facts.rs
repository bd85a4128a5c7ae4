//! What the members of a group keep in step, besides its messages.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, UserName};
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

use super::charter::{Charter, ROSTER_MAX};
use super::short_text::Title;

/// The number of earlier ids that a group remembers.
pub(crate) const EARLIER_MAX: usize = 64;

/// A group's title and, for a secret one, who belongs to it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupFacts {
    /// The title with the highest version.
    pub title: (u64, Option<Title>),
    /// The founder and the removals, if the founder is known.
    pub charter: Option<Charter>,
    /// The users who have been members under the present key, or were promised it.
    pub roster: BTreeMap<UserKey, UserName>,
    /// The ids that the group had under earlier keys. Signatures name them.
    pub earlier: BTreeSet<GroupId>,
}

/// The facts of a group as a node stores them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFacts {
    /// The facts.
    pub facts: GroupFacts,
    /// The absent users whose mailboxes still lack a removal that this user has made.
    pub unposted: BTreeMap<UserKey, UserName>,
}

impl GroupFacts {
    pub(super) fn is_bounded(&self) -> bool {
        let is_small = self.roster.len() <= ROSTER_MAX && self.earlier.len() <= EARLIER_MAX;
        is_small && self.charter.as_ref().is_none_or(Charter::is_bounded)
    }
}
