//! Datagrams that go directly to a peer's addresses, whatever its route is.
//!
//! There are probes of a peer that does not answer, and pings of one that is reached through relays. Both test
//! whether a link works, and carry link state in case the peer receives them.

use std::net::SocketAddr;

use super::Mesh;
use super::peer::Peer;
use crate::base::id::Incarnation;
use crate::base::limits::{CHANNEL_OVERHEAD, DATAGRAM_MAX};
use crate::base::time::Instant;
use crate::wire::mesh::{LinkReport, Links};
use crate::wire::{Frame, Header};

/// Room for link state in a datagram, beside a report, a ping and a heartbeat, in bytes.
const ROOM: usize = DATAGRAM_MAX - CHANNEL_OVERHEAD - Header::LEN - 90;

/// A datagram that goes to this address of a peer.
#[derive(Clone, Debug)]
pub struct Probe {
    /// The receiver.
    pub node: Incarnation,
    /// The address.
    pub to: SocketAddr,
    /// The content. A report must be left out if the receiver cannot read it.
    pub frames: Vec<Frame<'static>>,
}

impl Mesh {
    /// Returns the next datagram that goes to an address instead of along a route.
    pub fn poll_probe(&mut self, now: Instant) -> Option<Probe> {
        if self.probes.is_empty() && !self.ping_next(now) {
            self.probe_next(now);
        }
        self.probes.pop_front()
    }

    /// Returns the sets of links that are due for a peer, up to `room` bytes.
    ///
    /// `heartbeat` says whether a heartbeat leaves with them. A peer that is reached through relays gets none: each
    /// relay passes them on itself.
    pub fn poll_links(
        &mut self,
        now: Instant,
        node: Incarnation,
        heartbeat: bool,
        room: usize,
    ) -> Vec<Links> {
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.takes_links()) else {
            return Vec::new();
        };
        if !peer.is_in_touch() {
            // A peer that is no longer wanted may have an old set of this node, and so take it for a relay.
            let is_due = heartbeat && peer.met && !peer.wanted && Links::frame_max(0) <= room;
            return self.links.withdrawal().filter(|_| is_due).into_iter().collect();
        }
        if heartbeat && peer.is_brief {
            return peer.flood.take_until_echo(now, &self.links, room, peer.sent.newest());
        }
        match heartbeat || peer.flood.at().is_some_and(|at| at <= now) {
            true => peer.flood.take(now, &self.links, room),
            false => Vec::new(),
        }
    }

    /// Pings the next peer that is due, at one of its addresses. Returns false if there is none.
    fn ping_next(&mut self, now: Instant) -> bool {
        let due = |peer: &Peer| peer.ping_due().is_some_and(|at| at <= now);
        let Some((&node, peer)) = self.peers.iter_mut().find(|(_, peer)| due(peer)) else { return false };
        let mut sets = Vec::new();
        if !peer.takes_links() {
            if peer.ping_at <= now && !peer.may_rest() {
                peer.flood.heartbeat(&self.links, node);
            }
            sets = peer.flood.take(now, &self.links, ROOM);
        }
        for (to, ping) in peer.ping(now) {
            let report = LinkReport { echo: peer.echo(now), ..peer.report(now) };
            let mut frames = vec![Frame::LinkReport(report), Frame::Ping(ping)];
            frames.extend(sets.iter().cloned().map(Frame::Links));
            self.probes.push_back(Probe { node, to, frames });
        }
        true
    }

    /// Probes the next peer that does not answer, at all its addresses and along its route.
    fn probe_next(&mut self, now: Instant) {
        let due =
            |peer: &Peer| [peer.probe_due(), peer.links_due()].into_iter().flatten().any(|at| at <= now);
        let Some((&node, peer)) = self.peers.iter_mut().find(|(_, peer)| due(peer)) else { return };
        let (ways, hello) = peer.probe(now, &self.timing);
        peer.flood.heartbeat(&self.links, node);
        let sets = peer.flood.take(now, &self.links, ROOM);
        for (to, way) in ways {
            let mut frames = peer.challenge(now, to, way);
            frames.extend(sets.iter().cloned().map(Frame::Links));
            self.probes.push_back(Probe { node, to, frames });
        }
        let frames = vec![Frame::LinkReport(peer.report(now)), Frame::Hello(hello)];
        if !peer.is_direct()
            && let Some(to) = self.next_hop(node)
        {
            self.probes.push_back(Probe { node, to, frames });
        }
    }
}
