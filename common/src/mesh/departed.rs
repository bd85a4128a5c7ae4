//! Unwanted peers that have ended, or seem to have. They are remembered for some seconds, but keep no other node out.

use std::time::Duration;

use super::Mesh;
use super::peer::Peer;
use crate::base::id::Incarnation;
use crate::base::limits::PEERS_MAX;
use crate::base::time::Instant;

/// Silence that is too long for a living peer, even for one that shares no group with this node.
pub const OVERDUE_AFTER: Duration = Duration::from_millis(2_500);
/// The same if both nodes rest.
pub const RESTING_OVERDUE_AFTER: Duration = Duration::from_secs(28);

impl Mesh {
    /// Notes that a peer has announced its end.
    pub fn handle_end(&mut self, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.has_ended = true;
        }
    }

    /// Whether a peer has announced its end.
    pub(crate) fn has_ended(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.has_ended)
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
        departed.min_by_key(|(_, peer)| peer.heard_at).map(|(&node, _)| node)
    }
}

impl Peer {
    fn has_departed(&self, now: Instant) -> bool {
        let limit = if self.rests { RESTING_OVERDUE_AFTER } else { OVERDUE_AFTER };
        !self.wanted && (self.has_ended || self.heard_at.is_some_and(|at| now.since(at) >= limit))
    }
}
