//! Says what a key is to a group.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury::identity::UserKey;

use super::Core;

/// What follows from a group's facts. The part `facts` derives it anew at each change, and nothing else writes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Published {
    /// The ids that the group had under earlier keys.
    pub(crate) earlier: Vec<GroupId>,
    /// The users who have the present key, or were promised it.
    pub(crate) entitled: BTreeSet<UserKey>,
    /// The users whom a removal keeps out, and their visitors.
    pub(crate) removed: BTreeSet<UserKey>,
    /// The users whose last word is that they have left.
    pub(crate) departed: BTreeSet<UserKey>,
    pub(crate) visitors: BTreeSet<UserKey>,
}

/// The same for all groups that have facts.
#[derive(Clone, Debug, Default)]
pub(crate) struct PublishedFacts(BTreeMap<GroupName, Published>);

impl PublishedFacts {
    pub(crate) fn set(&mut self, group: GroupName, published: Published) {
        self.0.insert(group, published);
    }

    pub(crate) fn forget(&mut self, group: GroupName) {
        self.0.remove(&group);
    }

    /// Whether this is what is published of a group.
    pub(crate) fn has(&self, group: GroupName, fresh: &Published) -> bool {
        *self.of(group) == *fresh
    }

    /// Returns the ids that a group had under earlier keys.
    pub(crate) fn earlier_ids(&self, group: GroupName) -> &[GroupId] {
        &self.of(group).earlier
    }

    pub(super) fn of(&self, group: GroupName) -> &Published {
        static NOTHING: Published = Published {
            earlier: Vec::new(),
            entitled: BTreeSet::new(),
            removed: BTreeSet::new(),
            departed: BTreeSet::new(),
            visitors: BTreeSet::new(),
        };
        self.0.get(&group).unwrap_or(&NOTHING)
    }
}

impl Core {
    /// Whether a profile or a group says that a key is a visitor's.
    pub(crate) fn is_visitor(&self, key: UserKey) -> bool {
        self.people.get(key).is_some_and(|person| person.host.is_some())
            || self.published.0.values().any(|group| group.visitors.contains(&key))
    }

    /// Whether a user has a secret group's present key, or was promised it.
    pub(crate) fn is_entitled(&self, group: GroupName, user: UserKey) -> bool {
        self.published.of(group).entitled.contains(&user)
    }

    /// Returns the users who have left, unless one of their computers is still in the view.
    pub(super) fn departed(&self, group: GroupName) -> impl Iterator<Item = UserKey> {
        let departed = self.published.of(group).departed.iter().copied();
        departed.filter(move |key| !self.rosters.is_here(group, *key))
    }
}
