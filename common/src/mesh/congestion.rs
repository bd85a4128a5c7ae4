//! Lets a resting node notice a queue while it is filling.
//!
//! A long round trip usually needs a second one as its confirmation, for each peer. On a thin link, that one takes longer than
//! the suspicion time, and the node would meanwhile keep filling the queue. These signs come earlier.

use std::time::Duration;

use super::timing::stretched_by;
use super::{Mesh, Peer, Trust};
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::mesh::Echo;

impl Peer {
    /// Handles a heartbeat that may repeat the echo of the last proof. Returns the round trip that it shows, if any.
    ///
    /// Behind a growing queue, such heartbeats take longer and longer. No pause of the peer can cause that.
    pub(super) fn handle_repeated_echo(&mut self, now: Instant, echo: Echo) -> Option<Duration> {
        let proof = self.contact.proof?;
        if !self.may_rest() || echo.number != proof.number {
            return None;
        }
        let trip = self.least_trip(now, echo)?;
        if trip <= proof.trip + self.timing.usual_pace {
            return None;
        }
        // A pause of this node can, but then it has not repeated its question meanwhile.
        let repetitions = u32::try_from(self.sent.newest() - proof.number).ok()?.checked_sub(1)?;
        let trip = self.timing.plausible(trip.min(self.timing.pace() * repetitions));
        self.timing.note_trip(now, trip);
        Some(trip)
    }

    /// Returns until when an unconfirmed round trip excuses a missing proof. It does only while heartbeats come, so not after a crash.
    pub(super) fn excused_until(&self, unproven_since: Instant) -> Option<Instant> {
        if !self.may_rest() {
            return None;
        }
        let (proof, (_, heard_at)) = self.contact.proof.zip(self.heartbeats.newest)?;
        Some((unproven_since + stretched_by(proof.trip)).min(heard_at + self.timing.suspect_after()))
    }

    fn least_trip(&self, now: Instant, echo: Echo) -> Option<Duration> {
        Some(self.sent.get(echo.number)?.least_trip(now, Duration::from_micros(u64::from(echo.held_us))))
    }

    fn is_new(&self, now: Instant) -> bool {
        let is_recent = now.since(self.contact.wanted_at) < self.timing.configured;
        self.timing.rests && self.contact.is_wanted && is_recent
    }
}

impl Mesh {
    /// Takes a new peer's long round trip for that of all new peers, until each has a confirmed one of its own.
    ///
    /// Nodes that meet send handshakes, links and a view change at once. A queue is then much more likely than a pause.
    pub(super) fn assume_shared_queue(&mut self, now: Instant, node: Incarnation, echo: Echo) {
        let new = self.peers.get(&node).filter(|peer| peer.is_new(now));
        let Some(trip) = new.and_then(|peer| peer.least_trip(now, echo)) else { return };
        if !(self.timing.usual_pace..self.timing.configured).contains(&trip) {
            return;
        }
        self.timing.note_trip(now, trip);
        for peer in self.peers.values_mut().filter(|peer| peer.is_new(now) && peer.timing.trip() < trip) {
            peer.timing.note_trip(now, trip);
            peer.round_trip.change(Trust::Confirmed, Trust::Overruled);
        }
    }

    /// Ends that assumption for a peer that has a round trip of its own, and for all if that refutes it. One that has crashed
    /// could not do so.
    pub(super) fn review_shared_queue(&mut self, node: Incarnation, trip: Duration) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.round_trip.change(Trust::Overruled, Trust::Unconfirmed);
        }
        if trip > self.timing.usual_pace {
            return;
        }
        for peer in self.peers.values_mut().filter(|peer| peer.round_trip.trust == Trust::Overruled) {
            peer.timing.forget_trips();
            peer.round_trip.change(Trust::Overruled, Trust::Unconfirmed);
        }
    }
}
