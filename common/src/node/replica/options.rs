//! The settings of a [`Replica`](super::Replica).

use std::time::Duration;

use crate::identity::GroupKey;
use crate::node::GroupOptions;
use crate::order::Order;

/// The settings of a replica, for [`Replica::start`](crate::Replica::start). All members need the same voters and key.
#[derive(Clone, Debug)]
pub struct ReplicaOptions {
    pub(super) group: GroupOptions,
    pub(super) patience: Duration,
}

impl ReplicaOptions {
    /// Returns the settings for these voters: the names of the nodes of which more than half must hold each command.
    ///
    /// Other members hold the state and submit commands too, but do not count.
    pub fn new(voters: impl IntoIterator<Item: AsRef<str>>) -> ReplicaOptions {
        let group = GroupOptions::new(Order::Safe).history(0).voters(voters);
        ReplicaOptions { group, patience: Duration::from_secs(10) }
    }

    /// Closes the replica's group, like [`GroupOptions::key`]. Without a key, any node that reaches a member can read
    /// and change the state.
    #[must_use]
    pub fn key(mut self, key: GroupKey) -> ReplicaOptions {
        self.group = self.group.key(key);
        self
    }

    /// Gives each request up after this time. By default, after ten seconds.
    #[must_use]
    pub fn give_up_after(mut self, time: Duration) -> ReplicaOptions {
        self.patience = time;
        self
    }
}
