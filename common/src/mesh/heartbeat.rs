//! When a heartbeat leaves, and what travels with it.
//!
//! Older releases get everything with each heartbeat. A peer that reads [`Brief`] ones gets news until it has echoed a
//! heartbeat that carried them, and all else only if it asks, or now and then.

use std::net::SocketAddr;
use std::time::Duration;

use super::Mesh;
use super::carriers::Carriers;
use super::peer::Peer;
use super::second_way::Original;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::QUIET;
use crate::wire::mesh::{Brief, Hello, LinkReport};

/// Number of regular heartbeats from one that repeats everything to the next.
const REFRESH_EVERY: u32 = 32;
/// The time between two such heartbeats if both nodes rest.
const RESTING_REFRESH: Duration = Duration::from_secs(120);
/// Number of heartbeats at a resting node from one that asks for the groups to the next.
const ASK_EVERY: u32 = 2;
/// How long a confirmation waits for a datagram to ride on, if there are no heartbeats. Its receiver asks later than that.
const RESTING_DELAY: Duration = Duration::from_millis(40);

/// A heartbeat that is about to leave.
#[derive(Clone, Copy, Debug)]
pub struct Heartbeat {
    /// The heartbeat itself.
    pub hello: Hello,
    /// The report that goes before it, if there is anything to report.
    pub report: Option<LinkReport>,
    /// What it asks for, if the peer can read that.
    pub brief: Option<Brief>,
    /// Whether this node's buffer and card go with it.
    pub has_profile: bool,
    /// Whether this node's state in the groups goes with it.
    pub has_groups: bool,
}

impl Peer {
    /// When a heartbeat is due. A peer that does not answer only gets probes, and an unwanted one only gets answers.
    pub(super) fn hello_due(&self) -> Option<Instant> {
        let own = if self.may_rest() { self.question_at() } else { self.hello_at };
        self.answer_due().into_iter().chain(self.is_in_touch().then_some(own)).min()
    }

    /// Whether it lacks something that no regular heartbeat would bring.
    pub(super) fn has_news(&self) -> bool {
        self.profile.is_some() || self.takes_links() && self.flood.is_due()
    }

    /// Returns a heartbeat, and notes whether it asks for an answer.
    fn beat(&mut self, now: Instant) -> Hello {
        let pace = self.timing.pace();
        let probe = if self.may_rest() {
            self.question_at() <= now
        } else {
            // The newest proof is as old as a round trip. On a slow line, that age alone is no reason to request
            // another one.
            let slow = self.rtt.map_or(Duration::ZERO, |rtt| rtt.timeout() + pace);
            self.rests && self.is_in_touch() || !self.is_mutual(now, slow.max(pace * 3))
        };
        if probe && self.may_rest() {
            self.rest.asked_since.get_or_insert(now);
            self.rest.asked_at = now;
        }
        self.hello(now, probe)
    }
}

impl Mesh {
    /// Whether a heartbeat is due for this peer. With `may_ride`, one that is half due counts, since a datagram leaves anyway.
    pub fn is_heartbeat_due(&self, now: Instant, node: Incarnation, may_ride: bool) -> bool {
        // A datagram with a heartbeat would get no copy.
        let may_ride = may_ride && self.second_way(now, node, Original::New).is_none();
        self.peers.get(&node).is_some_and(|peer| self.needs_heartbeat(now, peer, may_ride))
    }

    /// Returns where datagrams for this peer go, unless a heartbeat would ride on them.
    pub(crate) fn plain_hop(&self, now: Instant, node: Incarnation) -> Option<SocketAddr> {
        self.next_hop_to(self.peers.get(&node).filter(|peer| !self.needs_heartbeat(now, peer, true))?)
    }

    #[inline]
    fn needs_heartbeat(&self, now: Instant, peer: &Peer, may_ride: bool) -> bool {
        let is_early = may_ride && peer.is_brief && !peer.may_rest();
        let early = if is_early { self.timing.usual_pace() / 2 } else { Duration::ZERO };
        peer.hello_due().is_some_and(|due| due <= now + early)
    }

    /// Returns the next heartbeat for this peer.
    pub fn heartbeat(&mut self, now: Instant, node: Incarnation, reads_brief: bool) -> Option<Heartbeat> {
        self.check_relay(now, node);
        let peer = self.peers.get_mut(&node)?;
        let (hello, pace) = (peer.beat(now), peer.timing.pace());
        let is_whole = !peer.is_brief || peer.refresh_at <= now;
        if is_whole {
            let is_resting = peer.may_rest() && peer.rests;
            peer.refresh_at = now + if is_resting { RESTING_REFRESH } else { pace * REFRESH_EVERY };
            if peer.takes_links() && peer.is_in_touch() {
                peer.flood.heartbeat(&self.links, node);
            }
        }
        let may_ask = !peer.may_rest() || hello.probe && peer.groups_at + pace * ASK_EVERY <= now;
        let groups = peer.needs_groups || peer.rest.awaited_since.is_some() && may_ask;
        if groups {
            peer.groups_at = now;
        }
        if let Some(carriers) = &mut peer.profile {
            carriers.set(hello.number, true);
        }
        let asked = std::mem::take(&mut peer.asked);
        Some(Heartbeat {
            hello,
            report: peer.report_with_heartbeat(now),
            brief: reads_brief.then_some(Brief { groups, profile: peer.buffer.is_none() }),
            has_profile: is_whole || asked.profile || peer.profile.is_some(),
            has_groups: is_whole || asked.groups || groups,
        })
    }

    /// Handles what the last heartbeat of a peer asks for. Returns whether it is the first one that is brief.
    pub fn handle_brief(&mut self, node: Incarnation, brief: Brief) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        if !peer.capabilities.is_some_and(|shared| shared.has(QUIET)) {
            return false;
        }
        peer.asked = brief;
        peer.is_restful = self.timing.rests;
        !std::mem::replace(&mut peer.is_brief, true)
    }

    /// Sends all wanted peers this node's buffer and card, which have changed.
    pub fn renew_profile(&mut self) {
        for peer in self.peers.values_mut().filter(|peer| peer.wanted) {
            peer.profile = Some(Carriers::default());
        }
    }

    /// Returns how long confirmations for this peer may wait for a datagram to ride on. `None` if it needs them soon.
    pub fn confirmation_delay(&self, node: Incarnation) -> Option<Duration> {
        let peer = self.peers.get(&node).filter(|peer| peer.is_brief)?;
        Some(if peer.is_restful { RESTING_DELAY } else { self.timing.usual_pace() })
    }
}
