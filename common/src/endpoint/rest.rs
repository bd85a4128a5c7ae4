//! The option that makes silence free.

use std::time::Duration;

use super::Endpoint;
use crate::base::id::GroupName;
use crate::base::time::Instant;

impl Endpoint {
    /// Sends heartbeats only while a peer owes an answer, and a keepalive every 20 s. Call this before the first datagram.
    ///
    /// A crash in a silent group then shows within a minute. Once a member sends, it shows after the suspicion time. That
    /// time grows to ten round trips on slow links, up to 30 s. Peers without this option still get what they need.
    pub fn rest_when_idle(&mut self) {
        self.mesh.rest_when_idle();
        self.gossip.rest_when_idle();
    }

    /// Whether [`Endpoint::rest_when_idle`] was called.
    pub(crate) fn rests(&self) -> bool {
        self.mesh.rests()
    }

    /// Returns the suspicion time that is in force.
    #[doc(hidden)]
    pub fn suspect_after(&self) -> Duration {
        self.mesh.suspect_after()
    }

    /// Asks the resting members of a group what they have, since they tell only a message's sender unasked.
    #[doc(hidden)]
    pub fn ask_for_spread(&mut self, now: Instant, group: GroupName) {
        for member in self.view(group).into_iter().flat_map(|view| view.members) {
            self.mesh.ask_for_groups(now, member.id.incarnation);
        }
        self.schedule.handle_command(now);
    }

    /// Whether an answer to that is missing.
    #[doc(hidden)]
    pub fn is_asking_for_spread(&self, group: GroupName) -> bool {
        self.group(group).is_some_and(|group| group.peers().any(|node| self.mesh.is_asking(node)))
    }
}
