//! Whether this node and a peer reach each other, by any route.
//!
//! Only the age of the last *proof* decides that: of the newest heartbeat of this node that the peer has echoed.

use std::time::Duration;

use self::ContactState::{Doubted, InTouch, New, Suspected};
use super::route::Route;
use super::thresholds::{DETOUR_TRIPS, WITNESSED_FOR};
use super::{Mesh, MeshEvent, Peer, Timing};
use crate::base::logging;
use crate::base::time::Instant;

/// How far the proofs are behind. Only a wanted peer moves to a worse state, as no other one gets heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ContactState {
    /// There has been no proof yet. The first one leads to `InTouch`, and the suspicion time to `Suspected`.
    New,
    /// Proofs come in time. If they stop, the peer is `Doubted`.
    InTouch,
    /// Other peers are preferred as relays. A fresh proof leads to `InTouch`, and the suspicion time to `Suspected`.
    Doubted(Grace),
    /// A proof within the suspicion time leads to `Doubted`, and a fresh one to `InTouch`.
    Suspected { since: Instant },
}

/// A reason to give a doubted peer more than the suspicion time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Grace {
    None,
    /// Good links lead around a bad one.
    WayAround,
    /// The peer may rest, and a relay claims to hear it. After a crash, all withdraw that claim within the suspicion time.
    Witness,
}

/// A heartbeat that the peer has echoed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Proof {
    pub(super) number: u64,
    /// Its round trip, be it unconfirmed.
    pub(super) trip: Duration,
}

#[derive(Clone, Debug)]
pub(super) struct Contact {
    state: ContactState,
    /// Whether a group or conversation needs the peer. Other peers only get answers.
    pub(super) is_wanted: bool,
    /// When it last became wanted. Before, no heartbeats were sent to it, so its silence means nothing.
    pub(super) wanted_at: Instant,
    pub(super) proof: Option<Proof>,
    /// When the heartbeat of that proof left; at first, when the peer became known.
    pub(super) mutual_at: Instant,
    /// The same for the proof that ended the last suspicion, or else for the first one.
    pub(super) connected_at: Instant,
    /// When a datagram of the peer arrived last. That proves only one direction.
    pub(super) heard_at: Option<Instant>,
}

impl Contact {
    pub(super) fn new(now: Instant) -> Contact {
        Contact {
            state: New,
            is_wanted: false,
            wanted_at: now,
            proof: None,
            mutual_at: now,
            connected_at: now,
            heard_at: None,
        }
    }

    fn enter(&mut self, next: ContactState) {
        let is_allowed = match (self.state, next) {
            (InTouch, Doubted(_)) | (New | Doubted(_), Suspected { .. }) => self.is_wanted,
            (New | Doubted(_) | Suspected { .. }, InTouch) => self.has_met(),
            (Suspected { .. }, Doubted(_)) => self.has_met(),
            _ => false,
        };
        debug_assert!(is_allowed, "{self:?} cannot become {next:?}");
        if self.is_away() {
            self.connected_at = self.mutual_at;
        }
        self.state = next;
    }

    /// Notes the echo of a heartbeat that left at this time. Returns whether it is a new proof.
    pub(super) fn prove(&mut self, sent_at: Instant, proof: Proof) -> bool {
        if self.has_met() && sent_at <= self.mutual_at {
            return false;
        }
        self.mutual_at = sent_at.max(self.mutual_at);
        self.proof = Some(proof);
        if self.state == New {
            self.enter(InTouch);
        }
        true
    }

    /// Ends a doubt or a suspicion if the last proof is recent enough. Returns whether the state has changed.
    pub(super) fn recover(&mut self, now: Instant, timing: &Timing, hops: u32) -> bool {
        let is_fresh = || self.is_mutual(now, timing.doubt_after(hops));
        let is_valid = || self.is_mutual(now, timing.suspect_after_over(hops));
        let next = match self.state {
            Doubted(_) | Suspected { .. } if is_fresh() => InTouch,
            Suspected { .. } if is_valid() => Doubted(Grace::None),

            _ => return false,
        };
        self.enter(next);
        true
    }

    /// Sets the grace, if the peer is doubted.
    pub(super) fn grant(&mut self, grace: Grace) {
        if let Doubted(former) = &mut self.state {
            *former = grace;
        }
    }

    pub(super) fn set_wanted(&mut self, now: Instant, is_wanted: bool) {
        if is_wanted && !self.is_wanted {
            self.wanted_at = now;
        }
        self.is_wanted = is_wanted;
    }

    pub(super) fn state(&self) -> ContactState {
        self.state
    }

    /// Whether there has ever been a proof.
    pub(super) fn has_met(&self) -> bool {
        self.proof.is_some()
    }

    /// Whether both have reached each other within `limit`.
    pub(super) fn is_mutual(&self, now: Instant, limit: Duration) -> bool {
        self.has_met() && now.since(self.mutual_at) < limit
    }

    /// Whether the peer is suspected, or still new.
    pub(super) fn is_away(&self) -> bool {
        !matches!(self.state, InTouch | Doubted(_))
    }

    /// Whether heartbeats go both ways. If not, a wanted peer is probed.
    pub(super) fn is_connected(&self) -> bool {
        self.is_wanted && !self.is_away()
    }

    /// Whether proofs have stopped.
    pub(super) fn is_lapsed(&self) -> bool {
        matches!(self.state, Doubted(_) | Suspected { .. })
    }

    pub(super) fn is_suspected(&self) -> bool {
        matches!(self.state, Suspected { .. })
    }
}

impl Mesh {
    /// Doubts and suspects the peers whose deadlines have passed. Returns whether there were any.
    pub(super) fn suspect_silent(&mut self, now: Instant) -> bool {
        let mut has_changed = false;
        let mut suspected = Vec::new();
        for (&node, peer) in &mut self.peers {
            if peer.doubt_at().is_some_and(|at| at <= now) {
                peer.contact.enter(Doubted(Grace::None));
                // The present way has brought no proof, so the other one gets its turn.
                match peer.route() {
                    Route::Outside(_) => peer.routing.prefer_direct(),
                    _ => peer.routing.prefer_outside(),
                }
                if peer.is_outside() {
                    peer.flood_all(now, node, &self.links);
                }
                has_changed = true;
            }
            if let Some(at) = peer.suspect_at().filter(|&at| at <= now) {
                logging::debug!(
                    "suspecting {node}: no proof of contact for {:?}; {}",
                    peer.suspect_after(),
                    match peer.contact.heard_at {
                        Some(at) => format!("its last datagram came {:?} ago", now.since(at)),
                        None => "none of its datagrams has arrived".to_owned(),
                    }
                );
                peer.contact.enter(Suspected { since: at });
                peer.routing.prefer_outside();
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

    /// Tells the timers of relayed peers how much of their round trip this node's own link may take.
    pub(super) fn update_first_link(&mut self) {
        if self.hops_max <= 1 {
            return;
        }
        let neighbours = self.peers.values().filter(|peer| peer.routing.hops == 1);
        let first_link = neighbours.map(|peer| peer.timing.trip()).max().unwrap_or_default();
        self.timing.first_link = first_link;
        for peer in self.peers.values_mut() {
            peer.timing.first_link = first_link;
        }
    }

    /// Stretches the timers of slow peers if no peer answers in time, and ends that as soon as one does.
    pub(super) fn update_isolation(&mut self) {
        let is_isolated =
            !self.peers.values().any(|peer| peer.contact.is_connected() && peer.timing.is_timely());
        if is_isolated != self.timing.is_isolated {
            self.timing.set_isolated(is_isolated);
            for peer in self.peers.values_mut() {
                peer.timing.set_isolated(is_isolated);
            }
        }
    }
}

impl Peer {
    /// The time without proof after which it is suspected.
    #[inline]
    pub(super) fn suspect_after(&self) -> Duration {
        self.timing.suspect_after_over(self.routing.hops)
    }

    /// Since when proof has been missing that both reach each other, or `None` while it rests.
    pub(super) fn unproven_since(&self) -> Option<Instant> {
        self.alert_since().map(|since| self.contact.mutual_at.max(since))
    }

    /// When the last proof that both reach each other is older than `limit`, or `None` while it rests.
    pub(super) fn late_at(&self, limit: Duration) -> Option<Instant> {
        match (self.contact.has_met(), self.may_rest()) {
            (false, _) => Some(Instant::ZERO),
            (true, false) => Some(self.contact.mutual_at + limit),
            (true, true) => self.unproven_since().map(|since| since + limit),
        }
    }

    /// When it becomes doubted, unless there is proof before.
    pub(super) fn doubt_at(&self) -> Option<Instant> {
        if !self.contact.is_wanted || self.contact.state != InTouch {
            return None;
        }
        Some(self.unproven_since()? + self.timing.doubt_after(self.routing.hops))
    }

    /// When it becomes suspected, unless there is proof before.
    pub(super) fn suspect_at(&self) -> Option<Instant> {
        if !self.contact.is_wanted {
            return None;
        }
        let suspect_after = self.suspect_after();
        let limit = match self.contact.state {
            New | InTouch | Doubted(Grace::None) => suspect_after,
            // A detour begins only after the silence, and may be as slow as any good link.
            Doubted(Grace::WayAround) => {
                suspect_after
                    + self.timing.silence()
                    + self.timing.trip().min(self.timing.longest_trip()) * DETOUR_TRIPS
            }
            Doubted(Grace::Witness) => suspect_after * WITNESSED_FOR,
            Suspected { .. } => return None,
        };
        let since = self.unproven_since()?;
        match self.excused_until(since) {
            Some(excused_until) => Some(excused_until.max(since + limit)),
            None => Some(since + limit),
        }
    }
}
