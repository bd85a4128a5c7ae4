//! Datagrams that go directly to a peer's addresses, whatever its route is.
//!
//! There are probes of a peer that does not answer, and pings of one that is reached through relays. Both test
//! whether a link works, and carry link state in case the peer receives them.

use std::net::SocketAddr;
use std::time::Duration;

use super::thresholds::{PINGED_FOR, PROBE_AFTER, PROBE_FIRST, PROBE_LAST};
use super::{Mesh, Peer, Sent, Timing};
use crate::base::back_off::longer;
use crate::base::id::Incarnation;
use crate::base::limits::{CHANNEL_OVERHEAD, DATAGRAM_MAX};
use crate::base::time::Instant;
use crate::wire::mesh::{Hello, LinkReport, Links, Ping};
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
    /// The content.
    pub frames: Vec<Frame<'static>>,
}

/// The schedule of the probes and pings to one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Probing {
    /// When the next probe to all its addresses is due, while it does not answer.
    probe_at: Instant,
    /// The wait after that one, or zero for the first.
    pub(super) wait: Duration,
    probed_at: Instant,
    /// When the next ping is due, while relays carry everything else.
    ping_at: Instant,
    /// Whether a heartbeat has left since the last ping. A resting peer gets no other pings.
    pub(super) has_beaten: bool,
    /// Position of the address pinged last.
    pinged: usize,
}

impl Peer {
    /// Probes the peer at once, and then frequently.
    pub(super) fn probe_soon(&mut self, now: Instant) {
        self.wake(now);
        self.heartbeats.due_at = now;
        self.probing.probe_at = now;
        self.probing.wait = Duration::ZERO;
    }

    /// Probes the peer soon, because a datagram of it has arrived.
    pub(super) fn handle_sign_of_life(&mut self, now: Instant) {
        let probing = &mut self.probing;
        probing.wait = probing.wait.min(PROBE_LAST);
        if now.since(probing.probed_at) >= self.timing.pace() {
            probing.probe_at = now.min(probing.probe_at);
        }
    }

    /// When to probe all its addresses, because it does not answer.
    pub(super) fn probe_due(&self) -> Option<Instant> {
        if !self.contact.is_wanted || self.addresses.is_empty() {
            return None;
        }
        let late_at = self.late_at(PROBE_AFTER.of(self.suspect_after()))?;
        let may_probe_at = self.probing.probed_at + self.timing.back_off;
        Some(self.probing.probe_at.max(late_at).max(may_probe_at))
    }

    /// When to send links to a peer that has no heartbeats. It may lack them because it does not know the links.
    pub(super) fn links_due(&self) -> Option<Instant> {
        let is_probed = self.contact.is_wanted && self.contact.is_away() && !self.addresses.is_empty();
        if is_probed { self.flood.at } else { None }
    }

    /// Begins a round of probes. Returns a heartbeat for its route.
    ///
    /// If the wait for this probe is over, the next one waits longer.
    fn probe(&mut self, now: Instant, timing: &Timing) -> Hello {
        self.reports.begin_round();
        let probing = &mut self.probing;
        probing.probed_at = now;
        if probing.probe_at <= now {
            let wait = probing.wait.max(PROBE_FIRST);
            probing.probe_at = now + timing.repeat_after(wait);
            probing.wait = longer(wait, PROBE_LAST, timing.rests);
        }
        self.next_hello(Sent { at: now, is_direct: false }, true)
    }

    /// Returns the frames that test one address. The ping comes before the heartbeat, so that a receiver ignores both behind a relay.
    pub(super) fn challenge(&mut self, now: Instant, to: SocketAddr, way: u8) -> Vec<Frame<'static>> {
        let hello = self.next_hello(Sent { at: now, is_direct: true }, true);
        self.addresses.challenge(now, hello.number, to);
        let ping = Ping { number: hello.number, way, slow: !self.contact.is_connected() };
        vec![Frame::LinkReport(self.report(now)), Frame::Ping(ping), Frame::Hello(hello)]
    }

    /// When a ping is due. Relayed datagrams don't show whether the direct link works again.
    pub(super) fn ping_due(&self) -> Option<Instant> {
        if !self.contact.is_connected() || self.is_direct() || self.addresses.is_empty() {
            return None;
        }
        let links_at = if self.takes_links() { None } else { self.flood.at };
        if self.may_rest() && !self.probing.has_beaten {
            return links_at;
        }
        Some(links_at.map_or(self.probing.ping_at, |at| at.min(self.probing.ping_at)))
    }

    /// Returns the next pings, each with its address: the next one in turn, and the path, if direct datagrams arrive.
    pub(super) fn ping(&mut self, now: Instant) -> Vec<(SocketAddr, Ping)> {
        let pace = self.timing.pace();
        self.reports.begin_round();
        // The peer may not have stretched its times, and would take each longer gap for an outage. One that rests gets a
        // ping only after a heartbeat, so its own questions set the pace.
        self.probing.ping_at = now + if self.timing.rests { self.timing.usual_pace } else { pace };
        self.probing.has_beaten = false;
        let ways = Vec::from_iter(self.addresses.ways());
        self.probing.pinged = (self.probing.pinged + 1) % ways.len().max(1);
        let is_heard = self.link.is_heard(now, pace * PINGED_FOR);
        let mut pings = Vec::new();
        for (place, (to, way)) in ways.into_iter().enumerate() {
            if place == self.probing.pinged || is_heard && self.addresses.path == Some(to) {
                let number = self.next_number(Sent { at: now, is_direct: true });
                pings.push((to, Ping { number, way, slow: false }));
            }
        }
        pings
    }
}

impl Mesh {
    /// Probes a peer now, because another node says that it is gone.
    pub fn probe(&mut self, now: Instant, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.probe_soon(now);
        }
    }

    /// Returns the next datagram that goes to an address instead of along a route.
    pub fn poll_probe(&mut self, now: Instant) -> Option<Probe> {
        if self.probes.is_empty() && !self.ping_next(now) {
            self.probe_next(now);
        }
        self.probes.pop_front()
    }

    /// Returns the sets of links that are due for a peer, up to `room` bytes.
    ///
    /// `beats` says whether a heartbeat leaves with them. A peer that is reached through relays gets none: each
    /// relay passes them on itself.
    pub fn poll_links(&mut self, now: Instant, node: Incarnation, beats: bool, room: usize) -> Vec<Links> {
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.takes_links()) else {
            return Vec::new();
        };
        if !peer.contact.is_connected() {
            // A peer that is no longer wanted may have an old set of this node, and so take it for a relay.
            let is_former = peer.contact.has_met() && !peer.contact.is_wanted;
            let is_due = beats && is_former && Links::frame_max(0) <= room;
            return if is_due { Vec::from_iter(self.links.withdrawal()) } else { Vec::new() };
        }
        let is_due = if beats { peer.may_flood(now) } else { peer.flood.at.is_some_and(|at| at <= now) };
        if !is_due {
            return Vec::new();
        }
        let sets = peer.flood.take(now, &self.links, room);
        if beats && peer.heartbeats.are_brief() {
            peer.flood.keep_until_echo(&sets, peer.sent.newest());
        }
        sets
    }

    /// Pings the next peer that is due, at one of its addresses. Returns false if there is none.
    fn ping_next(&mut self, now: Instant) -> bool {
        let due = |peer: &Peer| peer.ping_due().is_some_and(|at| at <= now);
        let Some((&node, peer)) = self.peers.iter_mut().find(|(_, peer)| due(peer)) else { return false };
        let mut sets = Vec::new();
        if !peer.takes_links() && peer.may_flood(now) {
            if peer.probing.ping_at <= now && !peer.may_rest() {
                peer.flood.heartbeat(&self.links, node);
            }
            sets = peer.flood.take(now, &self.links, ROOM);
        }
        for (to, ping) in peer.ping(now) {
            let report = LinkReport { echo: peer.heartbeats.echo(now), ..peer.report(now) };
            let mut frames = vec![Frame::LinkReport(report), Frame::Ping(ping)];
            frames.extend(sets.iter().cloned().map(Frame::Links));
            self.probes.push_back(Probe { node, to, frames });
        }
        true
    }

    /// Probes the next peer that does not answer, at all its addresses and along its route.
    fn probe_next(&mut self, now: Instant) {
        let due = |peer: &Peer| peer.probe_due().into_iter().chain(peer.links_due()).any(|at| at <= now);
        let Some((&node, peer)) = self.peers.iter_mut().find(|(_, peer)| due(peer)) else { return };
        let hello = peer.probe(now, &self.timing);
        peer.flood.heartbeat(&self.links, node);
        let sets = peer.flood.take(now, &self.links, ROOM);
        for (to, way) in Vec::from_iter(peer.addresses.ways()) {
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
