//! The keys of this node's secret groups.
//!
//! A tracker knows a secret group by an alias, which takes the place of the name in everything that this node sends
//! there or receives.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury::endpoint::Protection;
use decury::identity::{GroupKey, SecretRng, UserKey};
use decury::order::Order;
use decury_model::JournalRecord;
use decury_model::groups::charter::Charter;
use decury_model::payload::note::GroupIds;

use super::config::SessionConfig;
use super::{Core, Effect};

/// The secret groups that this node is in, joining, or returning to.
#[derive(Clone, Debug)]
pub(crate) struct SecretGroups {
    /// The key and the order of each group.
    keys: BTreeMap<GroupName, (GroupKey, Order)>,
    /// The names of all secret groups of this run, which no tracker may learn.
    names: BTreeSet<GroupName>,
    rng: SecretRng,
}

impl Core {
    /// Returns the id that a group has with this order.
    pub(crate) fn group_id(&self, group: GroupName, order: Order) -> GroupId {
        GroupId::of(self.tracked(group), order)
    }

    /// Returns the name by which trackers know a group.
    pub(crate) fn tracked(&self, group: GroupName) -> GroupName {
        self.secrets.key(group).map_or(self.public_name(group), |key| key.alias())
    }

    /// Returns the group that trackers know by this name, if this node has to do with it.
    pub(crate) fn tracked_as(&self, tracked: GroupName) -> Option<GroupName> {
        self.groups.0.keys().copied().find(|group| self.tracked(*group) == tracked)
    }

    /// Returns all ids that a group which this node is in has had, as far as it knows.
    pub(crate) fn known_ids(&self, group: GroupName) -> GroupIds {
        self.rosters.id(group).into_iter().chain(self.published.earlier_ids(group).iter().copied()).collect()
    }

    /// Returns the group that has had one of these ids, and in which the user with this key is a member.
    pub(crate) fn group_with(&self, ids: &[GroupId], member: UserKey) -> Option<GroupName> {
        // Members name earlier ids, so these may be wrong. An id that one side has now is not.
        let is_meant = |group: &GroupName| {
            let own = self.known_ids(*group);
            own.first().is_some_and(|id| ids.contains(id)) || ids.first().is_some_and(|id| own.contains(id))
        };
        self.groups_of(member).find(is_meant)
    }

    /// Gives a group a new key. Following it precedes all other effects, so that nothing more is sent under the old one.
    pub(crate) fn change_key(&mut self, group: GroupName, key: GroupKey, order: Order) {
        self.ask_to_leave(group);
        self.secrets.set(group, Some(key), order);
        self.append(JournalRecord::Rekeyed { group, key });
        self.effects.push_front(Effect::Follow(group, order));
    }
}

impl SecretGroups {
    pub(crate) fn new(config: &SessionConfig) -> SecretGroups {
        let rng = match &config.protection {
            Protection::Sealed(keys) => keys.rng("groups"),
            // Only tests have no keys. They can predict everything.
            Protection::Plain(node) => SecretRng::from_seed([node.0 as u8; 32]),
        };
        SecretGroups { keys: BTreeMap::new(), names: BTreeSet::new(), rng }
    }

    /// Creates the key of a new group, unless there is one.
    pub(crate) fn create(&mut self, group: GroupName, order: Order, founder: UserKey) {
        if !self.contains(group) {
            let key = Charter::first_key(founder, self.random());
            self.set(group, Some(key), order);
        }
    }

    /// Returns secret bytes for a key.
    pub(crate) fn random<const N: usize>(&mut self) -> [u8; N] {
        self.rng.bytes()
    }

    pub(crate) fn present_id(&self, group: GroupName) -> Option<GroupId> {
        self.keys.get(&group).map(|(key, order)| key.group(*order))
    }

    /// Sets a group's key, or makes the group an open one.
    pub(crate) fn set(&mut self, group: GroupName, key: Option<GroupKey>, order: Order) {
        match key {
            Some(key) => {
                self.names.insert(group);
                self.keys.insert(group, (key, order));
            }
            None => self.forget(group),
        }
    }

    /// Forgets the key of a group that this node has left for good.
    pub(crate) fn forget(&mut self, group: GroupName) {
        self.keys.remove(&group);
    }

    pub(crate) fn key(&self, group: GroupName) -> Option<GroupKey> {
        self.keys.get(&group).map(|(key, _)| *key)
    }

    /// Whether a secret group had this name at some time in this run.
    pub(crate) fn had(&self, group: GroupName) -> bool {
        self.names.contains(&group)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = GroupName> + '_ {
        self.keys.keys().copied()
    }

    pub(crate) fn contains(&self, group: GroupName) -> bool {
        self.keys.contains_key(&group)
    }

    /// Returns the order of a secret group. Its name alone does not lead there with another order.
    pub(crate) fn order(&self, group: GroupName) -> Option<Order> {
        self.keys.get(&group).map(|(_, order)| *order)
    }
}
