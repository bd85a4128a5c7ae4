//! The nodes that this one has refused because they are of an older release. Other peers may still talk with them.

use std::time::Duration;

use super::Mesh;
use crate::base::id::Incarnation;
use crate::base::limits::PEERS_MAX;
use crate::base::time::Instant;

/// How long a refusal counts. Handshakes repeat it every few seconds while the node is wanted and runs.
pub const REFUSAL_KEPT: Duration = Duration::from_secs(30);

impl Mesh {
    /// Notes that a handshake has refused this node.
    pub fn note_outdated(&mut self, now: Instant, node: Incarnation) {
        self.outdated.retain(|_, refused_at| now.since(*refused_at) < REFUSAL_KEPT);
        // Strangers must not keep a group from learning of its own.
        if self.outdated.len() < PEERS_MAX || self.outdated.contains_key(&node) || self.wants(node) {
            self.outdated.insert(node, now);
        }
    }

    /// Whether a handshake has recently refused this node.
    pub fn is_outdated(&self, now: Instant, node: Incarnation) -> bool {
        self.outdated.get(&node).is_some_and(|refused_at| now.since(*refused_at) < REFUSAL_KEPT)
    }
}
