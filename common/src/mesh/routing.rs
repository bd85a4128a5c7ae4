//! Chooses each peer's route, whenever a link or the state of contact has changed.

use super::thresholds::{ECHOES_AFTER_RETURN, SLUGGISH, USABLE_LINK_WAIT};
use super::{Beats, Grace, Graph, LinkState, Mesh, Peer, Quality};
use crate::base::id::Incarnation;
use crate::base::logging;
use crate::base::time::Instant;
use crate::wire::mesh::Neighbour;

impl Mesh {
    /// Chooses the route to each peer again.
    pub(super) fn reroute(&mut self, now: Instant) {
        for (&node, peer) in &mut self.peers {
            peer.follow_links(now, node, &self.links);
        }
        let graph = Graph::new(self.links.sets());
        for node in Vec::from_iter(self.peers.keys().copied()) {
            let search = RouteSearch { mesh: self, graph: &graph, node, peer: &self.peers[&node] };
            let (relay, reroute_at) = search.choose(now);
            let (grace, hops) = (search.grace(relay), search.good_hops());
            let Some(peer) = self.peers.get_mut(&node) else { continue };
            if relay != peer.routing.relay {
                peer.change_relay(now, node, relay);
                self.may_need_copies |= peer.may_need_copies();
            }
            peer.routing.reroute_at = reroute_at;
            peer.routing.hops = hops.unwrap_or(0);
            peer.contact.grant(grace);
            // Nothing is known about the links to an outside relay, except that proofs come.
            let is_good_outside = peer.uses_outside() && !peer.contact.is_lapsed();
            if !peer.contact.is_suspected() && (hops.is_some() || is_good_outside) {
                peer.routing.good_since.get_or_insert(now);
            } else {
                peer.routing.good_since = None;
            }
        }
        self.hops_max = self.peers.values().map(|peer| peer.routing.hops).max().unwrap_or(0);
    }
}

/// The search for the route to one peer.
struct RouteSearch<'a> {
    mesh: &'a Mesh,
    graph: &'a Graph<'a>,
    node: Incarnation,
    peer: &'a Peer,
}

impl RouteSearch<'_> {
    /// Returns the relay to use, or else the time from which there will be one.
    fn choose(&self, now: Instant) -> (Option<Incarnation>, Option<Instant>) {
        let direct_until = self.peer.routing.direct_until;
        match self.peer.routing.outward {
            // A resting peer may take much longer than this node to notice that it no longer hears it.
            Some(Quality::Good) if !self.peer.link.is_up() && self.is_witnessed() => (self.any_relay(), None),
            Some(Quality::Good) => (None, None),
            Some(Quality::Dead | Quality::Poor) => (self.best_relay(), None),
            Some(Quality::Unproven) | None => match self.best_relay() {
                Some(_) if now < direct_until => (None, Some(direct_until)),
                relay => (relay, None),
            },
        }
    }

    fn grace(&self, relay: Option<Incarnation>) -> Grace {
        match relay {
            Some(_) if self.peer.may_rest() && self.is_witnessed() => Grace::Witness,
            _ if self.has_way_around() => Grace::WayAround,
            _ => Grace::None,
        }
    }

    /// Returns the first hop of the best path, unless that is the direct link.
    fn best_relay(&self) -> Option<Incarnation> {
        let (me, node) = (self.mesh.me, self.node);
        let sure = self.graph.first_hop(me, node, &|relay| self.is_sure(relay));
        let mut hop = sure.or_else(|| self.graph.first_hop(me, node, &|relay| self.may_relay(relay)))?;
        if !self.is_prompt(hop) {
            // Other nodes may judge otherwise. Only a relay that needs no further one rules out a loop.
            let is_better =
                |relay| self.is_sure(relay) && self.is_prompt(relay) && self.mesh.links.is_good(relay, node);
            hop = self.graph.detour(me, node, &is_better).unwrap_or(hop);
        }
        if hop == node { None } else { Some(hop) }
    }

    /// Returns the first hop of the best path that avoids the direct link.
    fn any_relay(&self) -> Option<Incarnation> {
        let (me, node) = (self.mesh.me, self.node);
        self.graph
            .detour(me, node, &|relay| self.is_sure(relay) && self.is_prompt(relay))
            .or_else(|| self.graph.detour(me, node, &|relay| self.is_sure(relay)))
            .or_else(|| self.graph.detour(me, node, &|relay| self.may_relay(relay)))
    }

    /// Whether proofs have stopped, either node rests, and a relay claims to hear the peer.
    fn is_witnessed(&self) -> bool {
        let involves_rest = self.peer.heartbeats.beats == Beats::OnDemand || self.peer.profile.rests;
        involves_rest
            && self.peer.contact.is_lapsed()
            && self.graph.detour(self.node, self.mesh.me, &|relay| self.is_witness(relay)).is_some()
    }

    /// Whether proofs have stopped, and relays whose proofs have not lead around a bad link.
    fn has_way_around(&self) -> bool {
        let is_sure_witness = |relay| self.is_sure(relay) && self.is_witness(relay);
        self.peer.contact.is_lapsed()
            && !(self.peer.routing.outward == Some(Quality::Good) && self.peer.link.quality().is_usable())
            && self.graph.good_hops(self.mesh.me, self.node, &is_sure_witness).is_some()
            && self.graph.good_hops(self.node, self.mesh.me, &is_sure_witness).is_some()
    }

    /// Returns how many good links lead to the peer, or back if those are more.
    fn good_hops(&self) -> Option<u32> {
        let hops = |from, to| self.graph.good_hops(from, to, &|relay| self.may_relay(relay));
        let is_direct = self.peer.routing.outward == Some(Quality::Good);
        let there = if is_direct { 1 } else { hops(self.mesh.me, self.node)? };
        let back = if self.peer.link.quality().is_usable() { 1 } else { hops(self.node, self.mesh.me)? };
        Some(there.max(back))
    }

    /// Whether a node may relay at all. The set of a suspected one is out of date, and serves only as a guess.
    fn may_relay(&self, relay: Incarnation) -> bool {
        self.peer.contact.is_away() || self.mesh.peers.get(&relay).is_none_or(|it| !it.contact.is_suspected())
    }

    /// Whether nothing suggests that a node's set is out of date.
    fn is_sure(&self, relay: Incarnation) -> bool {
        self.mesh.peers.get(&relay).is_none_or(|it| !it.contact.is_lapsed())
    }

    /// Whether a dead link of a relay would show before the peer is suspected.
    fn is_prompt(&self, relay: Incarnation) -> bool {
        let is_sluggish = |it: &Peer| it.timing.suspect_after() > it.timing.configured * SLUGGISH;
        is_sluggish(self.peer) || !self.mesh.peers.get(&relay).is_some_and(is_sluggish)
    }

    /// Whether a relay's claim counts. That of a slow one is old, and no proof over it would come in time for a quick peer.
    fn is_witness(&self, relay: Incarnation) -> bool {
        let is_timely = self.mesh.peers.get(&relay).is_none_or(|it| it.timing.is_timely());
        self.may_relay(relay) && (is_timely || !self.peer.timing.is_timely())
    }
}

impl Peer {
    /// Notes what its set says about the link from this node.
    fn follow_links(&mut self, now: Instant, node: Incarnation, links: &LinkState) {
        let Some(link) = links.hears(node, links.me) else {
            if self.routing.outward.is_some() {
                self.routing.outward = Some(Quality::Dead);
            }
            return;
        };
        // The peer says which of its addresses works. A direct way that works in both directions stays.
        if !self.is_direct() || !self.link.is_up() {
            self.addresses.take_way(link.way % Neighbour::SLOW);
        }
        let was_usable = self.routing.is_outward_usable();
        self.routing.outward = Some(Quality::of(link));
        if !was_usable && self.routing.is_outward_usable() {
            self.routing.prefer_direct();
            let proven_at = now + USABLE_LINK_WAIT.of(self.timing.suspect_after());
            self.routing.direct_until = self.routing.direct_until.max(proven_at);
            self.flood_all(now, node, links);
        }
    }

    /// Takes another route, and tries it at once.
    fn change_relay(&mut self, now: Instant, node: Incarnation, relay: Option<Incarnation>) {
        debug_assert_ne!(relay, Some(node), "no peer is its own relay");
        self.routing.relay = relay;
        if self.contact.is_wanted && self.contact.is_away() {
            self.probe_soon(now);
        }
        self.wake(now);
        let route = (relay, self.routing.outward);
        self.copies.echoes_owed = if route == (None, Some(Quality::Good)) { ECHOES_AFTER_RETURN } else { 0 };
        match route {
            (None, Some(Quality::Good)) => logging::debug!("route to {node}: direct again"),
            (None, _) => logging::debug!("route to {node}: no peer can relay any more"),
            (Some(relay), None) => logging::debug!("route to {node}: via {relay}, as there is no link yet"),
            (Some(relay), Some(link)) => {
                logging::debug!("route to {node}: via {relay}, as the link is {link:?}")
            }
        }
    }
}
