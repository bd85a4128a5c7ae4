//! The keys of trackers that this node has met, so that no other program can take their place.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use decury_tracker::protocol::tracker_key::TrackerKey;

/// The number of remembered trackers.
const TRACKERS_MAX: usize = 64;

/// The keys that this node accepts.
#[derive(Clone, Debug, Default)]
pub struct KnownTrackers {
    /// The only key to accept, if the user has given one.
    only: Option<TrackerKey>,
    keys: BTreeMap<SocketAddr, TrackerKey>,
}

impl KnownTrackers {
    /// Creates the list from the keys that a former run has stored.
    pub fn new(
        only: Option<TrackerKey>,
        keys: impl IntoIterator<Item = (SocketAddr, TrackerKey)>,
    ) -> KnownTrackers {
        KnownTrackers { only, keys: keys.into_iter().collect() }
    }

    /// Returns the key that the tracker at this address must have, if it is known.
    pub(super) fn expected(&self, tracker: SocketAddr) -> Option<TrackerKey> {
        self.only.or_else(|| self.keys.get(&tracker).copied())
    }

    /// Returns the key that the tracker at this address must have, if another one is expected.
    pub(super) fn conflict(&self, tracker: SocketAddr, key: TrackerKey) -> Option<TrackerKey> {
        self.expected(tracker).filter(|expected| *expected != key)
    }

    /// Ends the restriction to one key. Those that are remembered still count.
    pub(super) fn accept_others(&mut self) {
        self.only = None;
    }

    /// Remembers a key that another user has named, unless one is known. Returns whether it does.
    pub(super) fn introduce(&mut self, tracker: SocketAddr, key: TrackerKey) -> bool {
        !self.keys.contains_key(&tracker) && self.learn(tracker, key)
    }

    /// Remembers a tracker's key. Returns false if that changes nothing.
    pub(super) fn learn(&mut self, tracker: SocketAddr, key: TrackerKey) -> bool {
        let has_room = self.keys.len() < TRACKERS_MAX || self.keys.contains_key(&tracker);
        has_room && self.keys.insert(tracker, key) != Some(key)
    }
}
