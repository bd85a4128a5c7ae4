//! The invariants behind `docs/internals/mesh.md`.

use super::Mesh;
use crate::base::audit::{Audited, Trend, holds};
use crate::base::limits::PEERS_MAX;

impl Mesh {
    /// Checks the mesh's invariants.
    pub fn audit(&self, trend: &mut Trend) -> Audited {
        holds(self.peers.len() <= PEERS_MAX, "the number of peers is bounded")?;
        holds(self.links.sets().len() <= PEERS_MAX + 1, "the number of sets of links is bounded")?;
        let own = self.links.sets().get(&self.me).map(|own| {
            let entries = own.peers.iter().map(|peer| u128::from(peer.node.0) << 8 | u128::from(peer.way));
            (own.number, entries.fold(0, |sum: u128, entry| sum.wrapping_mul(31).wrapping_add(entry)))
        });
        trend.stays(own, "a node's number rises whenever its set of links changes")
    }
}
