//! Suspects peers that may have crashed or be out of reach, because proof has been missing for the suspicion time that
//! both nodes reach each other.

use std::time::Duration;

use super::peer::Peer;
use super::{Mesh, MeshEvent};
use crate::base::id::Incarnation;
use crate::base::logging;
use crate::base::time::Instant;

impl Mesh {
    /// The suspicion time for the slowest peer that counts. Slow round trips may stretch it.
    pub fn suspect_after(&self) -> Duration {
        self.timing.suspect_after()
    }

    /// Suspects the peers without proof for so long, and doubts them as relays earlier. Returns whether any peer's
    /// state has changed.
    pub(super) fn suspect_silent(&mut self, now: Instant) -> bool {
        let mut has_changed = false;
        let mut suspected = Vec::new();
        for (&node, peer) in &mut self.peers {
            if peer.doubt_at().is_some_and(|at| at <= now) {
                peer.doubted = true;
                peer.doubt_way();
                if peer.outside_way().is_some() {
                    peer.flood_all(now, node, &self.links);
                }
                has_changed = true;
            }
            if let Some(at) = peer.suspect_at().filter(|&at| at <= now) {
                logging::debug!(
                    "suspecting {node}: no proof of contact for {:?}; {}",
                    peer.timing.suspect_after(),
                    match peer.heard_at {
                        Some(at) => format!("its last datagram came {:?} ago", now.since(at)),
                        None => "none of its datagrams has arrived".to_owned(),
                    }
                );
                peer.suspected = true;
                peer.suspected_at = at;
                peer.prefers_outside = true;
                peer.probe_soon(now);
                suspected.push(node);
                has_changed = true;
            }
        }
        for node in suspected {
            self.events.push(MeshEvent::Suspected(node));
            self.judge_trial(node);
        }
        has_changed
    }

    /// Stretches the timers of slow peers if no peer answers in time, and ends that as soon as one does.
    pub(super) fn update_isolation(&mut self) {
        let is_isolated = !self.peers.values().any(|peer| peer.is_in_touch() && peer.timing.is_timely());
        if is_isolated != self.timing.is_isolated() {
            self.timing.set_isolated(is_isolated);
            for peer in self.peers.values_mut() {
                peer.timing.set_isolated(is_isolated);
            }
        }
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
        let in_touch = self.peers.iter().filter(|(_, other)| other.is_in_touch());
        let witnesses = in_touch.filter(|(_, other)| other.timing.is_timely() || !peer.timing.is_timely());
        let is_near = witnesses.map(|(&other, _)| other).any(|other| self.links.are_mutual(other, node));
        is_near.then(|| peer.suspected_at + peer.timing.suspect_after() / 2)
    }
}

impl Peer {
    /// Since when proof has been missing that both reach each other, or `None` while it rests.
    pub(super) fn unproven_since(&self) -> Option<Instant> {
        self.alert_since().map(|since| self.mutual_at.max(since))
    }

    /// When the last proof that both reach each other is older than `limit`, or `None` while it rests.
    pub(super) fn late_at(&self, limit: Duration) -> Option<Instant> {
        match (self.met, self.may_rest()) {
            (false, _) => Some(Instant::ZERO),
            (true, false) => Some(self.mutual_at + limit),
            (true, true) => self.unproven_since().map(|since| since + limit),
        }
    }

    /// When it becomes suspected, unless there is proof before.
    ///
    /// Resting nodes find dead links only by trying them, one after the other. So a peer gets more time while a relay
    /// still claims to hear it. After a crash, all have withdrawn that claim within the suspicion time.
    pub(super) fn suspect_at(&self) -> Option<Instant> {
        if !self.wanted || self.suspected {
            return None;
        }
        let suspect_after = self.timing.suspect_after();
        let limit = if self.may_rest() && self.is_heard_elsewhere && self.relay.is_some() {
            suspect_after * 2
        } else if self.has_way_around {
            // A detour begins only after the silence, and may be as slow as any good link.
            suspect_after + self.timing.silence()
        } else {
            suspect_after
        };
        let since = self.unproven_since()?;
        Some(since + limit).max(self.excused_until(since))
    }

    /// When it becomes a doubtful relay, unless there is proof before.
    pub(super) fn doubt_at(&self) -> Option<Instant> {
        let is_trusted = self.is_in_touch() && !self.doubted;
        self.unproven_since().filter(|_| is_trusted).map(|since| since + self.timing.doubt_after())
    }
}
