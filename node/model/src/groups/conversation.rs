//! What tells two groups of one name apart.
//!
//! Commands and the store know a group by its *handle*. That is its name, unless another group had it here first.

use decury::base::id::{GroupId, GroupName};
use decury::identity::GroupKey;
use serde::{Deserialize, Serialize};

use super::charter::Charter;

/// An open group is known by its name, and a secret one by its founder and first key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupIdentity {
    /// The name that the group has among its members.
    pub name: GroupName,
    /// The last known key of a secret group.
    pub key: Option<GroupKey>,
    /// Its charter without entries, which recognises the group's other keys.
    pub charter: Option<Charter>,
}

impl GroupIdentity {
    /// Returns the identity of a group about which only this is known.
    pub fn new(name: GroupName, key: Option<GroupKey>) -> GroupIdentity {
        GroupIdentity { name, key, charter: None }
    }

    /// Whether both are one group.
    pub fn is_same(&self, other: &GroupIdentity) -> bool {
        let knows = |identity: &GroupIdentity, key| identity.charter.as_ref().is_some_and(|it| it.fits(key));
        match (self.key, other.key) {
            (None, None) => self.name == other.name,
            (Some(own), Some(theirs)) => own == theirs || knows(self, theirs) || knows(other, own),
            _ => false,
        }
    }
}

/// The group to which a history belongs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conversation {
    pub identity: GroupIdentity,
    /// The group from which the user has moved here, with the history.
    pub predecessor: Option<GroupIdentity>,
}

/// A group to which a member has moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Continuation {
    pub id: GroupId,
    /// Its key, if that member has founded it and invites this user.
    pub key: Option<GroupKey>,
}
