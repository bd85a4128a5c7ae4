//! The settings of a [`Replica`](super::Replica).

use std::time::Duration;

use crate::identity::GroupKey;
use crate::node::GroupOptions;
use crate::order::Order;

/// The settings of a replica, for [`Replica::start`](crate::Replica::start). All members need the same key.
#[derive(Clone, Debug)]
pub struct ReplicaOptions {
    pub(super) group: GroupOptions,
    pub(super) patience: Duration,
    pub(super) version: u32,
    pub(super) is_join_only: bool,
    /// Whether the program has said who may join: with a key, or anyone.
    pub(super) is_access_chosen: bool,
    pub(super) directory: Option<std::path::PathBuf>,
}

impl ReplicaOptions {
    /// Returns the settings for these voters: the names of the nodes of which more than half must hold each command.
    ///
    /// Other members hold the state and submit commands too, but do not count. The list matters only for the first
    /// start, where all need the same one. After that, use [`Replica::add_voter`](crate::Replica::add_voter).
    pub fn new(voters: impl IntoIterator<Item: AsRef<str>>) -> ReplicaOptions {
        // The group carries no commands. But its order is a part of its id, so all members need the same one.
        let group = GroupOptions::new(Order::Safe).history(0).voters(voters);
        ReplicaOptions {
            group,
            patience: Duration::from_secs(10),
            version: 0,
            is_join_only: false,
            is_access_chosen: false,
            directory: None,
        }
    }

    /// Keeps this member's log and snapshots in a directory of its own, which is created if it is missing.
    ///
    /// If all voters have one, acknowledged commands outlast a power cut of all. Never put an older copy of a directory
    /// back beside running members: start that member with an empty one.
    #[cfg(feature = "durable")]
    #[must_use]
    pub fn directory(mut self, path: impl AsRef<std::path::Path>) -> ReplicaOptions {
        self.directory = Some(path.as_ref().to_owned());
        self
    }

    /// Never founds a new state: if this member is empty, it waits until another one has a state, and takes that.
    ///
    /// Use it for every start but the first. Otherwise voters that have all lost their directories, or a single voter with
    /// a new disk, take that for a first start. Until there is a state, requests fail with
    /// [`NoQuorum::NothingToJoin`](crate::NoQuorum::NothingToJoin).
    #[must_use]
    pub fn join_only(mut self) -> ReplicaOptions {
        self.is_join_only = true;
        self
    }

    /// Sets the version of the program's commands and saved states. By default, it is 0.
    ///
    /// Raise it when a build can submit or save something that the former one cannot read. It must still load what the
    /// former one has saved, and apply the former commands with the same effect. Members can then be upgraded one by one.
    ///
    /// While an older member is in reach, a newer one votes and reads, but its commands are refused with
    /// [`NoQuorum::OtherVersion`](crate::NoQuorum::OtherVersion). Once one is applied, older members can no longer take part.
    /// [`ReplicaInfo::oldest_version`](crate::ReplicaInfo::oldest_version) says whether a member can still be rolled back.
    #[must_use]
    pub fn version(mut self, version: u32) -> ReplicaOptions {
        self.version = version;
        self
    }

    /// Closes the replica's group, like [`GroupOptions::key`].
    ///
    /// Unless its node is bound to loopback, a replica starts only with a key or with [`open_to_all`](Self::open_to_all).
    /// Its directory stays valid if you change between them.
    #[must_use]
    pub fn key(mut self, key: GroupKey) -> ReplicaOptions {
        self.group = self.group.key(key);
        self.is_access_chosen = true;
        self
    }

    /// Lets a replica start on a network address without a key. Any node that reaches a member can then read and change the state.
    #[must_use]
    pub fn open_to_all(mut self) -> ReplicaOptions {
        self.is_access_chosen = true;
        self
    }

    /// Gives each request up after this time. By default, after ten seconds.
    #[must_use]
    pub fn give_up_after(mut self, time: Duration) -> ReplicaOptions {
        self.patience = time;
        self
    }
}
