//! The keys of trackers that this node has met, so that no other program can take their place.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::protocol::tracker_key::TrackerKey;

use decury::gossip::HostName;

/// The keys that this node accepts.
#[derive(Clone, Debug, Default)]
pub struct KnownTrackers {
    /// The only key to accept, if the user has given one.
    only: Option<TrackerKey>,
    /// The keys by the hosts that the user has named. So a forged answer of a name server leads to no new tracker.
    ///
    /// Only the user adds hosts, by an option or an invitation, so they need no limit.
    keys: BTreeMap<HostName, TrackerKey>,
    /// The host behind each address.
    hosts: BTreeMap<SocketAddr, HostName>,
}

impl KnownTrackers {
    /// Creates the list from the keys that a former run has stored.
    pub fn new(
        only: Option<TrackerKey>,
        keys: impl IntoIterator<Item = (HostName, TrackerKey)>,
    ) -> KnownTrackers {
        KnownTrackers { only, keys: keys.into_iter().collect(), hosts: BTreeMap::new() }
    }

    /// Notes which host each address stands for. If there are several, the first one counts.
    pub(super) fn set_hosts(&mut self, trackers: Vec<(SocketAddr, HostName)>) {
        self.hosts = trackers.into_iter().rev().collect();
    }

    /// Returns the key that the tracker at this address must have, if it is known.
    pub(super) fn expected(&self, tracker: SocketAddr) -> Option<TrackerKey> {
        self.only.or_else(|| self.remembered(tracker))
    }

    fn remembered(&self, tracker: SocketAddr) -> Option<TrackerKey> {
        let by_host = self.hosts.get(&tracker).and_then(|host| self.keys.get(host));
        by_host.or_else(|| self.keys.get(&tracker.into())).copied()
    }

    /// Returns the key that the tracker at this address must have, if another one is expected.
    pub(super) fn conflict(&self, tracker: SocketAddr, key: TrackerKey) -> Option<TrackerKey> {
        self.expected(tracker).filter(|expected| *expected != key)
    }

    /// Ends the restriction to one key. Those that are remembered still count.
    pub(super) fn accept_others(&mut self) {
        self.only = None;
    }

    /// Remembers a key that another user has named, unless one is known. Returns its host if it does.
    pub(super) fn introduce(&mut self, tracker: SocketAddr, key: TrackerKey) -> Option<HostName> {
        if self.remembered(tracker).is_some() { None } else { self.insert(tracker.into(), key) }
    }

    /// Remembers a tracker's key. Returns its host, unless that changes nothing.
    pub(super) fn learn(&mut self, tracker: SocketAddr, key: TrackerKey) -> Option<HostName> {
        self.insert(self.hosts.get(&tracker).cloned().unwrap_or_else(|| tracker.into()), key)
    }

    fn insert(&mut self, host: HostName, key: TrackerKey) -> Option<HostName> {
        (self.keys.insert(host.clone(), key) != Some(key)).then_some(host)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_tracker_is_pinned_however_many_came_before() {
        let mut known = KnownTrackers::default();
        let trackers = (1..=1_000).map(|port| SocketAddr::from(([192, 0, 2, 1], port)));
        for tracker in trackers.clone() {
            assert!(known.learn(tracker, TrackerKey([1; 32])).is_some());
        }
        for tracker in trackers {
            assert_eq!(known.conflict(tracker, TrackerKey([2; 32])), Some(TrackerKey([1; 32])));
        }
    }
}
