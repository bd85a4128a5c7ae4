//! Flow control for programs that have queues of their own in front of an endpoint.

use bytes::Bytes;

use super::Endpoint;
use crate::base::id::GroupName;
use crate::base::time::Instant;
use crate::group::Outstanding;

impl Endpoint {
    /// Returns how far this node's messages to a group have come, or `None` without a view.
    #[doc(hidden)]
    pub fn outstanding(&self, group: GroupName) -> Option<Outstanding> {
        self.group(group)?.outstanding()
    }

    /// Leaves a group without waiting for room in its window. Returns the messages that were not sent.
    #[doc(hidden)]
    pub fn abandon(&mut self, now: Instant, group: GroupName) -> Vec<Bytes> {
        let unsent = self.group_mut(group).map(|group| group.take_unsent()).unwrap_or_default();
        // An error means that the node is leaving the group already.
        _ = self.leave(now, group);
        unsent
    }

    /// Sets how many fragments of a group the program has polled but not read. The other members get less room.
    ///
    /// It holds for the current view.
    #[doc(hidden)]
    pub fn withhold(&mut self, now: Instant, group: GroupName, fragments: usize) {
        if let Some(group) = self.group_mut(group) {
            group.withhold(now, fragments);
        }
    }
}
