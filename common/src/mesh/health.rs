//! Gives the layers above each peer's [`Health`], and the measurements behind that.

use std::time::Duration;

use super::clock_offset::{self, ClockOffset};
use super::thresholds::{
    ECHO_WITHIN, EXPECTED_FOR, LASTING_LOSS, RESTING_KEPT, TOLERABLE_LOSS, UNWANTED_KEPT,
};
use super::{ContactState, Mesh, Peer, Record, Rtt};
use crate::base::id::Incarnation;
use crate::base::time::Instant;

/// The state of contact with a peer, and of the links that lead there and back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// It is new, or not wanted. An unwanted peer gets no heartbeats, and could not end a suspicion.
    Unknown,
    /// It answers in time, over good links.
    Good {
        /// Since when the links have been good.
        since: Instant,
    },
    /// It answers in time, but no good links lead there and back.
    Poor,
    /// Proofs have stopped, and it may soon be suspected.
    Doubted {
        /// Since when the links have been good, if they still seem so.
        good_since: Option<Instant>,
    },
    /// There has been no proof for the suspicion time.
    Suspected,
}

impl Health {
    /// Returns since when good links have led to the peer and back, if they do.
    pub fn good_since(self) -> Option<Instant> {
        match self {
            Health::Good { since } => Some(since),
            Health::Doubted { good_since } => good_since,
            Health::Unknown | Health::Poor | Health::Suspected => None,
        }
    }
}

/// A round trip that is too long for a suspicion time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slowness {
    /// The slowest recent round trip.
    pub round_trip: Duration,
    /// Whether only the peer's suspicion time is too short for it.
    pub is_own: bool,
}

impl Peer {
    /// Whether one of its datagrams arrived a moment ago.
    pub(super) fn is_recent(&self, now: Instant) -> bool {
        let kept_for = if self.profile.rests { RESTING_KEPT } else { UNWANTED_KEPT };
        self.contact.heard_at.is_some_and(|at| now.since(at) < kept_for)
    }
}

impl Mesh {
    /// Returns a peer's health.
    #[inline]
    pub fn health(&self, node: Incarnation) -> Health {
        let Some(peer) = self.peers.get(&node).filter(|peer| peer.contact.is_wanted) else {
            return Health::Unknown;
        };
        match (peer.contact.state(), peer.routing.good_since) {
            (ContactState::New, _) => Health::Unknown,
            (ContactState::InTouch, Some(since)) => Health::Good { since },
            (ContactState::InTouch, None) => Health::Poor,
            (ContactState::Doubted(_), good_since) => Health::Doubted { good_since },
            (ContactState::Suspected { .. }, _) => Health::Suspected,
        }
    }

    /// Whether a peer's health is [`Health::Suspected`].
    pub fn suspects(&self, node: Incarnation) -> bool {
        self.health(node) == Health::Suspected
    }

    /// The same, but also for a peer that is no longer wanted.
    pub fn has_lost(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.contact.is_suspected())
    }

    /// Whether no good links lead to a peer, and the direct one is bad at present. It is not just on probation.
    pub fn is_failing(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        let is_bad = |record: &Record| record.is_lossy() || record.is_late;
        let is_bad_inward = !peer.link.is_up() || peer.link.record.as_ref().is_some_and(is_bad);
        // The reported loss covers 64 rounds, so it outlasts the fault.
        let is_echo_missing = !peer.contact.is_mutual(now, peer.timing.pace() * ECHO_WITHIN);
        let is_bad_outward =
            !peer.routing.hears_me() || peer.reports.theirs.loss >= LASTING_LOSS && is_echo_missing;
        peer.routing.good_since.is_none() && (is_bad_inward || is_bad_outward)
    }

    /// Returns since when a peer has not been suspected, if it answers in time and its route loses less than half.
    ///
    /// Such a route may be poor, but repetitions get every message across. The loss follows a fault only slowly, and behind
    /// relays it is known for one direction. So a doubt counts too.
    pub fn tolerable_since(&self, now: Instant, node: Incarnation) -> Option<Instant> {
        let peer = self.peers.get(&node)?;
        let loss = self.relayed_loss(now, node).or_else(|| self.loss(now, node))?;
        let is_in_touch = peer.contact.is_wanted && peer.contact.state() == ContactState::InTouch;
        let is_tolerable = is_in_touch && loss < TOLERABLE_LOSS && self.slowness(node).is_none();
        is_tolerable.then_some(peer.contact.connected_at)
    }

    /// Returns until when to expect that a suspected peer comes back, if there is reason to.
    ///
    /// The reason is a peer that is not suspected, and says that it and the suspected one reach each other.
    pub fn expected_until(&self, node: Incarnation) -> Option<Instant> {
        let peer = self.peers.get(&node)?;
        let ContactState::Suspected { since } = peer.contact.state() else {
            return None;
        };
        for (&name, other) in &self.peers {
            let is_witness =
                other.contact.is_connected() && (other.timing.is_timely() || !peer.timing.is_timely());
            if is_witness && self.links.are_mutual(name, node) {
                return Some(since + EXPECTED_FOR.of(peer.suspect_after()));
            }
        }
        None
    }

    /// Whether a peer says that it has a good link from a node other than this one.
    pub fn has_good_neighbour(&self, node: Incarnation) -> bool {
        let mut links = self.links.sets().get(&node).into_iter().flat_map(|set| &set.peers);
        links.any(|link| link.node != self.me && link.is_heard_steadily())
    }

    /// Whether the last proof from a peer is within the suspicion time, or it rests and owes none.
    pub fn reaches(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        peer.late_at(peer.suspect_after()).is_none_or(|at| now < at)
    }

    /// Whether a peer still answers, however late.
    pub fn answers(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        peer.contact.is_mutual(now, peer.timing.trip() + peer.suspect_after())
    }

    /// Whether a peer has echoed a heartbeat that left at this time or later.
    pub fn has_answered_since(&self, node: Incarnation, since: Instant) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.contact.has_met() && peer.contact.mutual_at >= since)
    }

    /// Whether a peer has ever echoed a heartbeat's number, which proves that it is where this node sends to.
    pub fn has_met(&self, node: Incarnation) -> bool {
        self.has_answered_since(node, Instant::ZERO)
    }

    /// Returns when the last datagram of a peer came.
    pub fn heard_at(&self, node: Incarnation) -> Option<Instant> {
        self.peers.get(&node)?.contact.heard_at
    }

    /// Whether a peer would be remembered even if it were not wanted.
    pub fn is_recent(&self, now: Instant, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.is_recent(now))
    }

    /// Returns the suspicion time without the effect of slow round trips.
    pub fn configured(&self) -> Duration {
        self.timing.configured
    }

    /// The suspicion time for the slowest peer that counts. Slow round trips may stretch it.
    pub fn suspect_after(&self) -> Duration {
        self.timing.suspect_after_over(self.hops_max)
    }

    /// Returns the suspicion time that is in force for a peer.
    pub fn suspect_after_of(&self, node: Incarnation) -> Duration {
        self.peers.get(&node).map_or(self.timing.suspect_after(), Peer::suspect_after)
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

    /// Returns the shortest of the last few round trips to this peer.
    pub(crate) fn shortest_round_trip(&self, node: Incarnation) -> Option<Duration> {
        self.peers.get(&node)?.round_trip.clock.shortest_round_trip()
    }

    /// Returns the offset of this peer's clock, while it is known.
    pub fn clock(&self, now: Instant, node: Incarnation) -> Option<ClockOffset> {
        let peer = self.peers.get(&node)?;
        peer.round_trip.clock.best(now, if peer.may_rest() { RESTING_KEPT } else { clock_offset::AGE_MAX })
    }

    /// Returns the percentage of recent heartbeats that the direct link to a peer has lost, in its worse direction.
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
        Some(peer.reports.relayed.as_ref()?.record.loss(missed))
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
        let is_confirmed = peer.reports.theirs.is_too_slow && peer.timing.trip() > peer.timing.usual_pace;
        // The slowest one fades between the rare probes of a suspect, which must not make a screen flicker.
        let round_trip = peer.timing.trip().max(peer.round_trip.rtt?.smoothed);
        (!is_own || is_confirmed).then_some(Slowness { round_trip, is_own })
    }

    /// Returns the round trip to a slow peer if a quick one with a fixed suspicion time does not put up with it.
    pub fn slowness_for(&self, node: Incarnation, quick: Incarnation) -> Option<Duration> {
        let slow = self.peers.get(&node).filter(|peer| !peer.timing.is_timely())?;
        let judge = self.peers.get(&quick)?;
        let is_strict = judge.contact.is_connected() && judge.timing.is_timely() && !judge.profile.rests;
        if is_strict && !self.links.is_good(node, quick) { Some(slow.timing.trip()) } else { None }
    }
}
