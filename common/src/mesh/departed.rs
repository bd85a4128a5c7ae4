//! Unwanted peers that have ended, or seem to have. They are remembered for some seconds, but keep no other node out.

use super::thresholds::{OVERDUE_AFTER, RESTING_OVERDUE_AFTER};
use super::{Mesh, Peer};
use crate::base::id::Incarnation;
use crate::base::limits::PEERS_MAX;
use crate::base::time::Instant;

impl Mesh {
    /// Notes that a peer has announced its end.
    pub fn handle_end(&mut self, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.profile.has_ended = true;
        }
    }

    /// Whether a peer has announced its end.
    pub(crate) fn has_ended(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.profile.has_ended)
    }

    /// Whether this is an unwanted peer that has announced its end or is overdue.
    pub fn has_departed(&self, now: Instant, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.has_departed(now))
    }

    /// Returns the departed peer that has been silent longest, if there is no room for another peer.
    pub fn departed_in_the_way(&self, now: Instant) -> Option<Incarnation> {
        if self.peers.len() < PEERS_MAX {
            return None;
        }
        let departed = self.peers.iter().filter(|(_, peer)| peer.has_departed(now));
        departed.min_by_key(|(_, peer)| peer.contact.heard_at).map(|(&node, _)| node)
    }
}

impl Peer {
    fn has_departed(&self, now: Instant) -> bool {
        let limit = if self.profile.rests { RESTING_OVERDUE_AFTER } else { OVERDUE_AFTER };
        let is_overdue = self.contact.heard_at.is_some_and(|at| now.since(at) >= limit);
        !self.contact.is_wanted && (self.profile.has_ended || is_overdue)
    }
}
