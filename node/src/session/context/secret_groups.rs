//! The keys of this node's secret groups.
//!
//! A tracker knows a secret group by an alias, which takes the place of the name in everything that this node sends
//! there or receives.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury::endpoint::Protection;
use decury::identity::{GroupKey, SecretRng};
use decury::order::Order;

use super::config::SessionConfig;

/// The secret groups that this node is in, joining, or returning to.
#[derive(Clone, Debug)]
pub(crate) struct SecretGroups {
    /// The key and the order of each group.
    keys: BTreeMap<GroupName, (GroupKey, Order)>,
    /// The names of all secret groups of this run, which no tracker may learn.
    names: BTreeSet<GroupName>,
    rng: SecretRng,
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
    pub(crate) fn create(&mut self, group: GroupName, order: Order) {
        if !self.contains(group) {
            let key = GroupKey::from_bytes(self.rng.bytes());
            self.set(group, Some(key), order);
        }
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

    /// Returns the key of a secret group.
    pub(crate) fn key(&self, group: GroupName) -> Option<GroupKey> {
        self.keys.get(&group).map(|(key, _)| *key)
    }

    /// Whether a secret group had this name at some time in this run.
    pub(crate) fn had(&self, group: GroupName) -> bool {
        self.names.contains(&group)
    }

    /// Returns the names of the secret groups.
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

    /// Returns a group's identity.
    pub(crate) fn id(&self, group: GroupName, order: Order) -> GroupId {
        self.key(group).map_or_else(|| GroupId::of(group, order), |key| key.group(order))
    }

    /// Returns the name by which trackers know a group.
    pub(crate) fn tracked(&self, group: GroupName) -> GroupName {
        self.key(group).map_or(group, |key| key.alias())
    }

    /// Returns the group that trackers know by this name.
    pub(crate) fn named(&self, tracked: GroupName) -> GroupName {
        if !tracked.is_alias() {
            return tracked;
        }
        let meant = self.keys.iter().find(|(_, (key, _))| key.alias() == tracked);
        meant.map_or(tracked, |(&group, _)| group)
    }
}
