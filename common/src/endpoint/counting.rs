//! What an endpoint has sent and received since its start.

use super::{Endpoint, Stats, Traffic};
use crate::base::id::GroupName;
use crate::group::{Counts, Group};
use crate::multicast::Counters;

impl Endpoint {
    /// Returns the counters since the start.
    pub fn stats(&self) -> Stats {
        let Counters { sent, repeated, .. } =
            (self.counts_of_groups() + self.conversations.counts()).multicast;
        Stats { data_sent: sent, data_repeated: repeated, ..self.stats }
    }

    /// Returns the bytes of all datagrams since the start.
    pub fn traffic(&self) -> Traffic {
        self.traffic
    }

    /// Returns a group's counters since the start, including former stays in it.
    ///
    /// The counters of groups left long ago may be forgotten. [`Endpoint::stats`] forgets nothing.
    pub fn counters(&self, group: GroupName) -> Counters {
        self.group_counts(group).multicast
    }

    /// Returns the counters of private conversations since the start.
    pub fn private_counters(&self) -> Counters {
        self.conversations.counts().multicast
    }

    /// Returns the sum for all groups.
    #[doc(hidden)]
    pub fn counts_of_groups(&self) -> Counts {
        let groups = self.groups.values().map(Group::counts);
        groups.fold(self.former.total(), |sum, counts| sum + counts)
    }

    /// Returns the part of one group.
    #[doc(hidden)]
    pub fn group_counts(&self, group: GroupName) -> Counts {
        self.former.counts(group) + self.group(group).map(Group::counts).unwrap_or_default()
    }
}
