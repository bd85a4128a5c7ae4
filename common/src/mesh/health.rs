//! What the layers above base their decisions on: a peer's [`Health`], and its proofs of contact.

use super::thresholds::{ECHO_WITHIN, EXPECTED_FOR, LASTING_LOSS};
use super::{ContactState, Mesh, Record};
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

    /// Whether proofs have stopped.
    pub fn is_in_doubt(self) -> bool {
        matches!(self, Health::Doubted { .. } | Health::Suspected)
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
            (ContactState::Suspected { .. } | ContactState::Unreached { .. }, _) => Health::Suspected,
        }
    }

    /// Whether a peer's health is [`Health::Suspected`].
    pub fn suspects(&self, node: Incarnation) -> bool {
        self.health(node) == Health::Suspected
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

    /// Returns until when to expect that a suspected peer comes back, if there is reason to.
    ///
    /// The reason is a peer that is not suspected, and says that it and the suspected one reach each other.
    pub fn expected_until(&self, node: Incarnation) -> Option<Instant> {
        let peer = self.peers.get(&node)?;
        let (ContactState::Suspected { since } | ContactState::Unreached { since }) = peer.contact.state()
        else {
            return None;
        };
        for (&name, other) in &self.peers {
            let is_witness =
                other.contact.is_connected() && (other.timing.is_timely() || !peer.timing.is_timely());
            if is_witness && self.links.are_mutual(name, node) {
                return Some(since + EXPECTED_FOR.of(peer.timing.suspect_after()));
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
        peer.late_at(peer.timing.suspect_after()).is_none_or(|at| now < at)
    }

    /// Whether a peer still answers, however late.
    pub fn answers(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        peer.contact.is_mutual(now, peer.timing.trip() + peer.timing.suspect_after())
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
}
