//! The route to one peer: direct, through another peer, or through the *outside relay*, which is the tracker.

use std::net::SocketAddr;

use super::{Graph, Mesh, Peer, Quality};
use crate::base::address::{outside_address, outside_node};
use crate::base::id::Incarnation;
use crate::base::logging;
use crate::base::time::Instant;

/// Where the datagrams for a peer go. It is the first of these that applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Relay(Incarnation),
    Outside(SocketAddr),
    Direct(SocketAddr),
    /// No address of the peer is known to work.
    Unknown,
}

/// The part that the outside relay plays, at this address. Once it is allowed, it stays so.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Outside {
    #[default]
    Forbidden,
    /// The direct link has worked since, or is being tried. A doubt or a suspicion leads to `Preferred`.
    InReserve(SocketAddr),
    /// It serves unless the direct link is usable in both directions. A doubt leads to `InReserve`, as does news of the link.
    Preferred(SocketAddr),
}

/// The facts from which the route to a peer follows.
#[derive(Clone, Debug, Default)]
pub(super) struct Routing {
    /// The link from this node, as the peer judges it. `None` until the peer has heard this node directly.
    pub(super) outward: Option<Quality>,
    /// The peer that relays, if one is needed and exists.
    pub(super) relay: Option<Incarnation>,
    /// Until when a link that is not known to be bad is preferred to a relay.
    pub(super) direct_until: Instant,
    /// When to choose the route again, because a relay is waiting for that time.
    pub(super) reroute_at: Option<Instant>,
    pub(super) outside: Outside,
    /// Whether the program has lost its connection to the outside relay.
    pub(super) is_outside_down: bool,
    /// The relay's address from which its newest relayed datagram came.
    pub(super) relayed_by: Option<SocketAddr>,
    /// Number of good links to it, or back if those are more. It is zero if none lead there and back.
    pub(super) hops: u32,
    /// Since when it has been in reach over good links in both directions.
    pub(super) good_since: Option<Instant>,
}

impl Routing {
    /// Whether the peer is known to receive from this node directly.
    pub(super) fn hears_me(&self) -> bool {
        self.outward.is_some_and(|link| link != Quality::Dead)
    }

    pub(super) fn is_outward_usable(&self) -> bool {
        self.outward.is_some_and(Quality::is_usable)
    }

    fn allows_outside(&self) -> bool {
        !matches!(self.outside, Outside::Forbidden)
    }

    pub(super) fn prefer_outside(&mut self) {
        if let Outside::InReserve(address) = self.outside {
            self.outside = Outside::Preferred(address);
        }
    }

    pub(super) fn prefer_direct(&mut self) {
        if let Outside::Preferred(address) = self.outside {
            self.outside = Outside::InReserve(address);
        }
    }
}

impl Peer {
    #[inline]
    pub(super) fn route(&self) -> Route {
        let routing = &self.routing;
        // The peer's word on the outward link does not count alone: it may be from before the link died.
        let is_link_usable = || routing.is_outward_usable() && self.link.quality().is_usable();
        match (routing.relay, routing.outside, self.addresses.path) {
            (Some(relay), _, _) => Route::Relay(relay),
            (_, Outside::Preferred(address), _) if !routing.is_outside_down && !is_link_usable() => {
                Route::Outside(address)
            }
            (_, _, Some(path)) => Route::Direct(path),
            (_, _, None) => Route::Unknown,
        }
    }

    /// Whether its datagrams go directly to it.
    pub(super) fn is_direct(&self) -> bool {
        matches!(self.route(), Route::Direct(_))
    }

    /// Whether its datagrams go to the outside relay.
    pub(super) fn is_outside(&self) -> bool {
        matches!(self.route(), Route::Outside(_))
    }

    /// Whether the outside relay is between the two, in at least one direction, unless a peer relays.
    pub(super) fn uses_outside(&self) -> bool {
        self.is_outside() || self.routing.allows_outside() && !self.link.is_up()
    }

    /// Whether sets of links go to it by its route. Relays among the peers pass them on themselves.
    pub(super) fn takes_links(&self) -> bool {
        matches!(self.route(), Route::Direct(_) | Route::Outside(_))
    }

    /// Allows the outside relay at this address, and uses it at once if nothing else works.
    fn allow_outside(&mut self, address: SocketAddr) {
        self.routing.outside = match self.routing.outside {
            Outside::Forbidden if self.contact.is_connected() => Outside::InReserve(address),
            Outside::InReserve(_) => Outside::InReserve(address),
            Outside::Forbidden | Outside::Preferred(_) => Outside::Preferred(address),
        };
    }

    /// Notes the relay that a datagram came over. An outside relay counts only if it names the peer itself as the
    /// sender, since other nodes could repeat the peer's datagrams there.
    pub(super) fn handle_relay(&mut self, node: Incarnation, relay: SocketAddr) {
        match outside_node(&relay) {
            None => self.routing.relayed_by = Some(relay),
            Some(sender) if sender == node => {
                self.allow_outside(relay);
                if !self.contact.is_wanted {
                    self.routing.prefer_outside();
                }
            }
            Some(_) => {}
        }
    }
}

impl Mesh {
    /// Returns the address to send this peer's datagrams to: its own, or that of a relay.
    pub fn next_hop(&self, node: Incarnation) -> Option<SocketAddr> {
        self.next_hop_to(self.peers.get(&node)?)
    }

    #[inline]
    pub(super) fn next_hop_to(&self, peer: &Peer) -> Option<SocketAddr> {
        let hop = match peer.route() {
            Route::Direct(address) | Route::Outside(address) => return Some(address),
            Route::Relay(relay) => self.peers.get(&relay).and_then(|relay| relay.addresses.path),
            Route::Unknown => None,
        };
        // The last two are guesses.
        hop.or(peer.addresses.path).or(peer.routing.relayed_by)
    }

    /// Returns the address at which this peer is reached, if no relay is between.
    pub fn direct_address(&self, node: Incarnation) -> Option<SocketAddr> {
        let is_direct = self.relay(node).is_none() && !self.uses_outside_relay(node);
        if is_direct { self.next_hop(node) } else { None }
    }

    /// Returns the relay between this node and the peer, if there is one.
    ///
    /// If only the direction from the peer to this node needs a relay, it is the one that the peer sends to.
    pub fn relay(&self, node: Incarnation) -> Option<Incarnation> {
        let peer = self.peers.get(&node)?;
        match peer.route() {
            Route::Relay(relay) => Some(relay),
            Route::Outside(_) => None,
            Route::Direct(_) | Route::Unknown if peer.link.quality().is_usable() => None,
            Route::Direct(_) | Route::Unknown => {
                let hop = Graph::new(self.links.sets()).first_hop(node, self.me, &|_| true);
                hop.filter(|&hop| hop != self.me)
            }
        }
    }

    /// Sends a peer's datagrams by way of another one, as long as no other way is known.
    pub fn try_relay(&mut self, now: Instant, node: Incarnation, relay: Incarnation) {
        let Some(hop) = self.next_hop(relay) else { return };
        if let Some(peer) = self.peers.get_mut(&node).filter(|peer| !peer.contact.is_connected()) {
            peer.routing.relayed_by = Some(hop);
            peer.probe_soon(now);
        }
    }

    /// Allows datagrams for a peer to go to an outside relay while neither the direct way nor another peer leads there.
    pub fn allow_outside_relay(&mut self, now: Instant, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node)
            && !peer.routing.allows_outside()
        {
            logging::debug!("route to {node}: the outside relay may serve while no other way works");
            peer.allow_outside(outside_address(node));
            peer.probe_soon(now);
        }
    }

    /// Sets whether the outside relay is down. Returns whether that is news.
    ///
    /// Meanwhile datagrams take the direct way, which may work in one direction.
    pub fn set_outside_relay_down(&mut self, now: Instant, is_down: bool) -> bool {
        if self.is_outside_down == is_down {
            return false;
        }
        self.is_outside_down = is_down;
        for peer in self.peers.values_mut() {
            peer.routing.is_outside_down = is_down;
            if peer.routing.allows_outside() {
                peer.probe_soon(now);
            }
        }
        true
    }

    /// Whether an outside relay is between this node and the peer now, in at least one direction.
    pub fn uses_outside_relay(&self, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        peer.uses_outside() && self.relay(node).is_none()
    }
}
