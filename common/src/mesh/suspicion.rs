//! Suspects peers that may have crashed or be out of reach, because proof has been missing for the suspicion time that
//! both nodes reach each other.

use std::time::Duration;

use super::peer::Peer;
use super::{Mesh, MeshEvent};
use crate::base::id::Incarnation;
use crate::base::time::Instant;

impl Mesh {
    /// The suspicion time.
    pub fn suspect_after(&self) -> Duration {
        self.suspect_after
    }

    /// Suspects the peers without proof for so long, and doubts them as relays earlier. Returns whether any peer's
    /// state has changed.
    pub(super) fn suspect_silent(&mut self, now: Instant) -> bool {
        let mut has_changed = false;
        for (&node, peer) in &mut self.peers {
            if peer.doubt_at(self.doubt_after).is_some_and(|at| at <= now) {
                peer.doubted = true;
                peer.doubt_way();
                if peer.outside_way().is_some() {
                    peer.flood.add_all(now, self.pace / 4, &self.links);
                }
                has_changed = true;
            }
            if peer.suspect_at(self.suspect_after).is_some_and(|at| at <= now) {
                log::debug!(
                    "suspecting {node}: no proof of contact for {:?}; {}",
                    self.suspect_after,
                    match peer.heard_at {
                        Some(at) => format!("its last datagram came {:?} ago", now.since(at)),
                        None => "none of its datagrams has arrived".to_owned(),
                    }
                );
                peer.suspected = true;
                peer.prefers_outside = true;
                peer.probe_soon(now);
                self.events.push(MeshEvent::Suspected(node));
                has_changed = true;
            }
        }
        has_changed
    }

    /// Whether this peer has been out of reach for the suspicion time.
    ///
    /// That is unknown of a peer that is not wanted: it gets no heartbeats, and could not end the suspicion.
    pub fn suspects(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.wanted && peer.suspected)
    }

    /// Whether proof has been missing for so long that this peer may soon be suspected.
    pub fn doubts(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.doubted)
    }

    /// Returns until when to expect that a suspected peer comes back, if there is reason to.
    ///
    /// The reason is a peer that is not suspected, and says that it and the suspected one reach each other. Either a
    /// route through it is about to be found, or it will be suspected too. Half the suspicion time is enough for both.
    pub fn expected_until(&self, node: Incarnation) -> Option<Instant> {
        let peer = self.peers.get(&node).filter(|peer| peer.suspected)?;
        let in_touch = self.peers.iter().filter(|(_, peer)| peer.is_in_touch());
        let is_near = in_touch.map(|(&other, _)| other).any(|other| self.links.are_mutual(other, node));
        is_near.then(|| peer.unproven_since() + self.suspect_after * 3 / 2)
    }
}

impl Peer {
    /// Since when proof has been missing that both reach each other.
    pub(super) fn unproven_since(&self) -> Instant {
        self.mutual_at.max(self.wanted_at)
    }

    /// When it becomes suspected, unless there is proof before.
    pub(super) fn suspect_at(&self, suspect_after: Duration) -> Option<Instant> {
        let is_watched = self.wanted && !self.suspected;
        is_watched.then(|| self.unproven_since() + suspect_after)
    }

    /// When it becomes a doubtful relay, unless there is proof before.
    pub(super) fn doubt_at(&self, doubt_after: Duration) -> Option<Instant> {
        let is_trusted = self.is_in_touch() && !self.doubted;
        is_trusted.then(|| self.unproven_since() + doubt_after)
    }
}
