//! The mesh's measurements: for the timers of the layers above, and to tell people what is wrong with a link.

use std::time::Duration;

use super::clock_offset::{self, ClockOffset};
use super::thresholds::RESTING_KEPT;
use super::{Mesh, Record, Rtt};
use crate::base::id::Incarnation;
use crate::base::time::Instant;

/// A round trip that is too long for a suspicion time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slowness {
    /// The slowest recent round trip.
    pub round_trip: Duration,
    /// Whether only the peer's suspicion time is too short for it.
    pub is_own: bool,
}

impl Mesh {
    /// Returns the suspicion time without the effect of slow round trips.
    pub fn configured(&self) -> Duration {
        self.timing.configured()
    }

    /// The suspicion time for the slowest peer that counts. Slow round trips may stretch it.
    pub fn suspect_after(&self) -> Duration {
        self.timing.suspect_after()
    }

    /// Returns the suspicion time that is in force for a peer.
    pub fn suspect_after_of(&self, node: Incarnation) -> Duration {
        self.peers.get(&node).map_or(&self.timing, |peer| &peer.timing).suspect_after()
    }

    /// Returns the wait before a repetition: at least `usual`, and long enough for an answer.
    pub fn repeat_after(&self, usual: Duration) -> Duration {
        self.timing.repeat_after(usual)
    }

    /// Returns the slowest recent round trip to any peer that is quick enough for this node.
    pub fn slowest_trip(&self) -> Duration {
        self.timing.trip()
    }

    /// Returns the round-trip time to this peer, once it is measured.
    pub fn rtt(&self, node: Incarnation) -> Option<Rtt> {
        self.peers.get(&node)?.round_trip.rtt
    }

    /// Returns the offset of this peer's clock, while it is known.
    pub fn clock(&self, now: Instant, node: Incarnation) -> Option<ClockOffset> {
        let peer = self.peers.get(&node)?;
        peer.round_trip.clock.best(now, if peer.may_rest() { RESTING_KEPT } else { clock_offset::AGE_MAX })
    }

    /// Returns the percentage of recent heartbeats that the direct link to a peer has lost, in its worse direction.
    ///
    /// Older releases don't tell which heartbeats they have sent there.
    pub fn loss(&self, now: Instant, node: Incarnation) -> Option<u8> {
        let peer = self.peers.get(&node)?;
        Some(peer.inward_loss(now)?.max(peer.reports.theirs.loss.min(100)))
    }

    /// Returns the percentage of a peer's recent heartbeats that relays have lost, if its direct link is not in use.
    pub fn relayed_loss(&self, now: Instant, node: Incarnation) -> Option<u8> {
        let peer = self.peers.get(&node)?;
        if peer.link.is_heard(now, peer.lapse_memory()) {
            return None;
        }
        // As on a link that is down, each heartbeat's time counts as a loss while none arrives.
        let missed = match peer.contact.heard_at {
            Some(at) if !peer.contact.is_connected() => peer.heartbeats_in(now.since(at)),
            _ => 0,
        };
        Some(peer.reports.relayed.as_ref()?.loss(missed))
    }

    /// Whether the outside relay may serve a peer whose direct link is alive, but poor.
    pub fn bypasses_poor_link(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        let is_poor = peer.link.record.as_ref().is_some_and(Record::is_poor);
        peer.uses_outside() && is_poor && peer.link.is_heard(now, peer.lapse_memory())
    }

    /// Returns the round trip to a peer if it is too long for the suspicion time at either end.
    pub fn slowness(&self, node: Incarnation) -> Option<Slowness> {
        let peer = self.peers.get(&node)?;
        let is_own = !peer.is_too_slow();
        // The peer's word counts only if this node measures a long round trip too.
        let is_confirmed = peer.reports.theirs.is_too_slow && peer.timing.trip() > peer.timing.usual_pace();
        (!is_own || is_confirmed).then_some(Slowness { round_trip: peer.timing.trip(), is_own })
    }

    /// Returns the round trip to a slow peer if a quick one with a fixed suspicion time does not put up with it.
    pub fn slowness_for(&self, node: Incarnation, quick: Incarnation) -> Option<Duration> {
        let slow = self.peers.get(&node).filter(|peer| !peer.timing.is_timely())?;
        let judge = self.peers.get(&quick)?;
        let is_strict = judge.contact.is_connected() && judge.timing.is_timely() && !judge.profile.rests;
        if is_strict && !self.links.is_good(node, quick) { Some(slow.timing.trip()) } else { None }
    }
}
