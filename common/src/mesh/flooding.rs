//! Takes in sets of links, and passes them on.

use super::{LinkState, Mesh, Peer};
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::mesh::{Links, Neighbour};

impl Mesh {
    /// Handles a set of links that a peer sent directly. Only sets of wanted nodes are stored and passed on.
    pub fn handle_links(&mut self, now: Instant, from: Incarnation, links: &Links) {
        let is_wanted = |node| self.wants(node) || node == self.me;
        if !self.wants(from) || !is_wanted(links.origin) {
            return;
        }
        let lost = self.links.newly_avoided(links);
        if !self.links.take(links) {
            // An empty set is a withdrawal. Its origin does not want this node, and would ignore a correction.
            let is_behind = links.origin == from && !links.peers.is_empty() && self.links.overtakes(links);
            if is_behind && let Some(peer) = self.peers.get_mut(&from) {
                // The known set is forged or old. Its origin must continue from a higher number.
                peer.flood.add_once(now, peer.timing.flood_gap(), from);
            }
            return;
        }
        let knows_it = if links.origin == self.me { self.me } else { from };
        self.flood_links(now, links.origin, knows_it);
        for (node, is_silent) in lost {
            self.handle_avoided(now, links.origin, node, is_silent);
        }
        self.reroute(now);
    }

    /// Handles the news that `origin` receives from `node` poorly, or not at all.
    fn handle_avoided(&mut self, now: Instant, origin: Incarnation, node: Incarnation, is_silent: bool) {
        if let Some(peer) = self.peers.get_mut(&origin).filter(|peer| peer.heartbeats.are_brief()) {
            peer.flood.add_once(now, peer.timing.flood_gap(), node);
        }
        if is_silent {
            // That node has been silent for a while already, and the leader of a view must not learn it last.
            if let Some(peer) = self.peers.get_mut(&node) {
                peer.wake_missed(now);
            }
            self.wake_all(now);
        }
    }

    /// Updates this node's own set of links. If it has changed, all peers get it.
    pub(super) fn refresh_links(&mut self, now: Instant) {
        let wanted = self.peers.iter().filter(|(_, peer)| peer.contact.is_wanted);
        let peers = wanted.map(|(&node, peer)| Neighbour { node, way: peer.link.way() });
        if self.links.hear(peers) {
            self.flood_links(now, self.me, self.me);
            self.reroute(now);
        }
    }

    /// Schedules a new set for all peers but its origin, the one that sent it, and those that its origin tells itself.
    fn flood_links(&mut self, now: Instant, origin: Incarnation, by: Incarnation) {
        for (&node, peer) in &mut self.peers {
            let is_told = peer.reports_links() && self.links.is_told_by(node, origin);
            if peer.contact.is_wanted && node != origin && node != by && !is_told {
                peer.flood.add(now, peer.timing.flood_gap(), origin);
            }
        }
    }
}

impl Peer {
    /// Whether its own set shows which sets it gets from their origins, so that this node can leave those out.
    ///
    /// Without a direct link, that set may be old: the nodes of a one-way ring would each hold back what the next needs.
    pub(super) fn reports_links(&self) -> bool {
        self.heartbeats.are_brief() && self.link.quality().is_usable()
    }

    /// Whether sets of links may ride on a datagram that leaves now.
    pub(super) fn may_flood(&self, now: Instant) -> bool {
        self.flood.at.is_some_and(|at| at <= now) || self.flood.sent_at + self.timing.back_off <= now
    }

    /// Makes all sets of links due that it does not get from their origins.
    pub(super) fn flood_all(&mut self, now: Instant, node: Incarnation, links: &LinkState) {
        for &origin in links.sets().keys() {
            let is_told = self.reports_links() && (origin == node || links.is_told_by(node, origin));
            if !is_told {
                self.flood.add_once(now, self.timing.flood_gap(), origin);
            }
        }
    }
}
