//! Passes on the state of links, and chooses each peer's route from it.

use std::collections::BTreeSet;

use super::Mesh;
use super::link_state::LinkState;
use super::peer::Peer;
use super::route::Graph;
use super::second_way::ECHOES_AFTER_RETURN;
use crate::base::id::Incarnation;
use crate::base::logging;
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
            if links.origin == from && !links.peers.is_empty() && self.links.overtakes(links) {
                // The known set is forged or old. Its origin must continue from a higher number.
                self.correct_origin(now, from);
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
        if let Some(peer) = self.peers.get_mut(&origin).filter(|peer| peer.is_brief) {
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
        let wanted = self.peers.iter().filter(|(_, peer)| peer.wanted);
        let peers = wanted.map(|(&node, peer)| Neighbour { node, way: peer.link.way() });
        if self.links.hear(peers) {
            self.flood_links(now, self.me, self.me);
            self.reroute(now);
        }
    }

    fn correct_origin(&mut self, now: Instant, origin: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&origin) {
            peer.flood.add_once(now, peer.timing.flood_gap(), origin);
        }
    }

    /// Schedules a new set for all peers but its origin, the one that sent it, and those that its origin tells itself.
    fn flood_links(&mut self, now: Instant, origin: Incarnation, by: Incarnation) {
        for (&node, peer) in &mut self.peers {
            let is_told = peer.reports_links() && self.links.is_told_by(node, origin);
            if peer.wanted && node != origin && node != by && !is_told {
                peer.flood.add(now, peer.timing.flood_gap(), origin);
            }
        }
    }

    /// Chooses the route to each peer again.
    pub(super) fn reroute(&mut self, now: Instant) {
        let graph = Graph::new(self.links.sets());
        let those = |is: fn(&Peer) -> bool| -> BTreeSet<Incarnation> {
            self.peers.iter().filter(|(_, peer)| is(peer)).map(|(&node, _)| node).collect()
        };
        // The sets of suspected nodes are out of date, and those of doubted nodes may be. So these nodes serve as
        // relays only if no other route exists.
        let (gone, doubted) = (those(|peer| peer.suspected), those(|peer| peer.suspected || peer.doubted));
        let slow = those(|peer| !peer.timing.is_timely());
        let sluggish = those(|peer| peer.timing.suspect_after() > peer.timing.configured() * 2);
        for (node, peer) in &mut self.peers {
            let is_away = peer.is_away();
            let may_relay = |relay: Incarnation| is_away || !gone.contains(&relay);
            let is_sure = |relay: Incarnation| !doubted.contains(&relay);
            let is_direct = peer.follow_links(now, *node, &self.links);
            let way = |over: &dyn Fn(Incarnation) -> bool| graph.first_hop(self.me, *node, over);
            let hop = if is_direct { None } else { way(&is_sure).or_else(|| way(&may_relay)) };
            // A quick peer would be suspected before anyone notices that the link of a sluggish relay is dead.
            let is_prompt = |relay| sluggish.contains(node) || !sluggish.contains(&relay);
            let hop = hop.map(|hop| {
                if is_prompt(hop) {
                    return hop;
                }
                // Other nodes may judge otherwise. Only a relay that needs no further one rules out a loop.
                let is_last = |relay| self.links.hears(*node, relay).is_some_and(|it| it.is_heard_steadily());
                let is_better = |relay| is_sure(relay) && is_prompt(relay) && is_last(relay);
                graph.first_relay(self.me, *node, &is_better).unwrap_or(hop)
            });
            peer.detour = hop.filter(|hop| hop != node);
            let is_lost = peer.hears_me_poorly || peer.was_heard && !peer.hears_me;
            let relay = peer.detour.filter(|_| is_lost || peer.detour_at <= now);
            let involves_rest = peer.is_restful || peer.rests;
            // A slow relay's claim is old, and no proof over it would come in time for a quick peer.
            let is_witness = |relay| may_relay(relay) && (slow.contains(node) || !slow.contains(&relay));
            peer.is_heard_elsewhere =
                involves_rest && peer.doubted && graph.first_relay(*node, self.me, &is_witness).is_some();
            let is_sure_witness = |relay| is_sure(relay) && is_witness(relay);
            peer.has_way_around = peer.doubted
                && !(is_direct && peer.link.is_good())
                && graph.has_good_path(self.me, *node, &is_sure_witness)
                && graph.has_good_path(*node, self.me, &is_sure_witness);
            // A resting peer may take much longer than this node to notice that it no longer hears it.
            let relay = match is_direct && peer.is_heard_elsewhere && !peer.link.is_up() {
                true => graph
                    .first_relay(self.me, *node, &|relay| is_sure(relay) && is_prompt(relay))
                    .or_else(|| graph.first_relay(self.me, *node, &is_sure))
                    .or_else(|| graph.first_relay(self.me, *node, &may_relay)),
                false => relay,
            };
            if relay != peer.relay {
                peer.change_relay(now, *node, relay, is_direct);
                self.may_need_copies |= peer.may_need_copies();
            }

            let has_good_links = (is_direct || graph.has_good_path(self.me, *node, &may_relay))
                && (peer.link.is_good() || graph.has_good_path(*node, self.me, &may_relay));
            // Nothing is known about the links to an outside relay, except that proofs come.
            let is_well_outside = peer.uses_outside() && !peer.doubted;
            if !peer.suspected && (has_good_links || is_well_outside) {
                peer.well_since.get_or_insert(now);
            } else {
                peer.well_since = None;
            }
        }
    }
}

impl Peer {
    /// Takes another route, and tries it at once.
    fn change_relay(&mut self, now: Instant, node: Incarnation, relay: Option<Incarnation>, is_direct: bool) {
        if self.wanted && !self.is_in_touch() {
            self.probe_soon(now);
        }
        self.wake(now);
        self.relay = relay;
        self.echoes_owed = if relay.is_none() && is_direct { ECHOES_AFTER_RETURN } else { 0 };
        match relay {
            Some(relay) if self.hears_me_poorly => {
                logging::debug!("route to {node}: via {relay}, as the direct link is slow or lossy")
            }
            Some(relay) if self.was_heard && !self.hears_me => {
                logging::debug!("route to {node}: via {relay}, as it no longer hears this node")
            }
            Some(relay) => {
                logging::debug!("route to {node}: via {relay}, as the direct link is not steady")
            }
            None if is_direct => logging::debug!("route to {node}: direct again"),
            None => logging::debug!("route to {node}: no peer can relay any more"),
        }
    }

    /// Notes what its set says about the link from this node. Returns whether that link is good.
    fn follow_links(&mut self, now: Instant, node: Incarnation, links: &LinkState) -> bool {
        let (link, was_direct) = (links.hears_me(node), self.is_direct());
        let was_usable = self.hears_me && !self.hears_me_poorly;
        self.hears_me = link.is_some();
        self.hears_me_poorly = link.is_some_and(|link| link.is_heard_poorly());
        let Some(link) = link else { return false };
        self.handle_way(link.way % Neighbour::SLOW, was_direct);
        self.was_heard = true;
        if !was_usable && !self.hears_me_poorly {
            self.prefers_outside = false;
            // Until the peer says that it receives from this node steadily, a round trip may pass.
            self.detour_at = self.detour_at.max(now + self.timing.suspect_after() / 2);
            self.flood_all(now, node, links);
        }
        link.is_heard_steadily()
    }
}
