//! Finds a path that silently drops large datagrams, such as a tunnel with too small an MTU.
//!
//! Every IPv6 path must carry the largest datagram, so there is no MTU discovery.
//!
//! Heartbeats are short, so the peer seems well while a large fragment never arrives, and its group waits for ever. If one
//! fragment has to be repeated again and again between heartbeats that get through, the path is put on trial: every datagram
//! to the peer is padded to the full size, until an echo proves that such a datagram has arrived.
//!
//! A good path passes in one round trip. A narrow one now looks dead, and the mesh treats it like any dead link: it finds a
//! relay, or suspects the peer. The padded probes also show when the path has been mended. The peer needs no capability for
//! any of this.
//!
//! A relay that passes on a padded datagram tries its own route too. It may have nothing large to send, and would otherwise go
//! on offering a route that has failed.
//!
//! Often all links of one end are narrow, and to find them one by one would take longer than the suspicion time. So once the
//! direct link has failed, the sender tries its links to all relays, and gives each a padded datagram to pass on.

use std::net::SocketAddr;
use std::time::Duration;

use arrayvec::ArrayVec;

use super::Mesh;
use super::thresholds::{FAR_EVIDENCE, NEAR_EVIDENCE};
use crate::base::id::Incarnation;
use crate::base::limits::DATAGRAM_MAX;
use crate::base::logging;
use crate::base::time::Instant;

/// For how many suspicion times after a peer's last datagram its relays are tried.
const RELAYS_TRIED_FOR: u32 = 8;

/// What is known about the sizes that the ways to one peer carry.
#[derive(Clone, Debug, Default)]
pub(super) struct PathSize {
    /// The oldest fragment, which outlasts others that take turns with it, and the latest, in case the oldest has arrived.
    watched: ArrayVec<Watched, 2>,
    /// While the route is on trial: the number of the first heartbeat that was padded.
    pub(super) route_trial: Option<u64>,
    /// The same for the direct link, whose trial goes on while a relay serves.
    link_trial: Option<u64>,
    /// Whether the present trial has failed.
    has_failed: bool,
    /// When the last trial began.
    tried_at: Option<Instant>,
}

/// A large fragment that is being repeated.
#[derive(Clone, Copy, Debug)]
struct Watched {
    fragment: u64,
    repetitions: u32,
    /// The repetitions that followed a proof of contact, and when the last of them left.
    proofs: u32,
    at: Instant,
}

impl Watched {
    /// Counts a repetition. Returns whether there have been too many.
    fn count(&mut self, now: Instant, mutual_at: Instant, (failures, proofs): (u32, u32)) -> bool {
        self.repetitions += 1;
        // Without an echo in between, the link may just be down.
        if mutual_at > self.at {
            self.proofs += 1;
            self.at = now;
        }
        self.repetitions > failures && self.proofs >= proofs
    }
}

impl PathSize {
    /// Returns the record of a fragment that is being repeated.
    fn watch(&mut self, now: Instant, fragment: u64, forget_after: Duration) -> &mut Watched {
        // A fragment that is not repeated any more has arrived.
        self.watched.retain(|watched| now.since(watched.at) < forget_after);
        if let Some(place) = self.watched.iter().position(|watched| watched.fragment == fragment) {
            return &mut self.watched[place];
        }
        self.watched.truncate(1);
        let place = self.watched.len();
        self.watched.push(Watched { fragment, repetitions: 0, proofs: 0, at: now });
        &mut self.watched[place]
    }

    /// Handles the echo of a heartbeat. `is_direct` says that the peer is known to hear this node, and gets all directly.
    pub(super) fn handle_echo(&mut self, number: u64, is_direct: bool) {
        self.route_trial.take_if(|first| number >= *first);
        self.link_trial.take_if(|first| number >= *first && is_direct);
        if !self.is_on_trial() {
            self.has_failed = false;
        }
    }

    fn is_on_trial(&self) -> bool {
        self.route_trial.is_some() || self.link_trial.is_some()
    }
}

impl Mesh {
    /// Notes that a datagram for this peer repeats a large fragment, whose number only has to tell it from the others.
    /// Returns whether the path should be put on trial.
    pub(crate) fn note_repetition(&mut self, now: Instant, node: Incarnation, fragment: u64) -> bool {
        let has_stand_in = self.stand_in(node).is_some();
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        // Repetitions back off to one a second, whatever the suspicion time is.
        let forget_after = peer.timing.suspect_after().max(Duration::from_secs(2));
        let needed = if peer.is_near() || has_stand_in { NEAR_EVIDENCE } else { FAR_EVIDENCE };
        peer.size.route_trial.is_none()
            && peer.size.watch(now, fragment, forget_after).count(now, peer.contact.mutual_at, needed)
    }

    /// Whether passing on a datagram of this size should put the path to this peer on trial.
    pub(crate) fn needs_relay_trial(&self, now: Instant, node: Incarnation, bytes: usize) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        let is_recent = |at| now.since(at) < peer.timing.suspect_after();
        bytes == DATAGRAM_MAX && peer.size.route_trial.is_none() && !peer.size.tried_at.is_some_and(is_recent)
    }

    /// If the route to this peer is on trial and has left the direct link, returns a relay to try, with its address.
    pub(crate) fn untried_relay(&self, now: Instant, node: Incarnation) -> Option<(Incarnation, SocketAddr)> {
        let peer = self.peers.get(&node).filter(|peer| peer.size.route_trial.is_some())?;
        // The trial of a peer that has crashed never ends, and would keep all relays busy.
        if now.since(peer.contact.heard_at?) > peer.timing.suspect_after() * RELAYS_TRIED_FOR {
            return None;
        }
        let chosen = peer.routing.relay?;
        for (&name, relay) in &self.peers {
            let may_serve = name == chosen || relay.is_near() && self.links.hears(node, name).is_some();
            let Some(address) = relay.addresses.path else { continue };
            if may_serve && self.needs_relay_trial(now, name, DATAGRAM_MAX) {
                return Some((name, address));
            }
        }
        None
    }

    /// Pads the datagrams for this peer from now on, until a heartbeat among them is echoed.
    pub(crate) fn begin_trial(&mut self, now: Instant, node: Incarnation) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        logging::debug!("route to {node}: padding all datagrams, as a large one keeps getting lost");
        let first = peer.sent.newest() + 1;
        peer.size.watched.clear();
        peer.size.tried_at = Some(now);
        peer.size.route_trial = Some(first);
        if peer.is_direct() {
            peer.size.link_trial = Some(first);
        }
        peer.wake(now);
    }

    /// Whether a datagram for this peer that leaves for this address must be padded to the full size.
    #[inline]
    pub(crate) fn must_pad(&self, node: Incarnation, to: SocketAddr) -> bool {
        let Some(peer) = self.peers.get(&node).filter(|peer| peer.size.is_on_trial()) else { return false };
        let is_relayed = !peer.is_direct() && self.next_hop_to(peer) == Some(to);
        peer.size.route_trial.is_some() || !is_relayed
    }

    /// Reports a trial as failed if the peer is now suspected, or reached only through a relay.
    pub(super) fn judge_trial(&mut self, node: Incarnation) {
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.size.is_on_trial()) else { return };
        let is_bypassed = peer.size.route_trial.is_none() && !peer.is_direct();
        let is_cut_off = peer.contact.is_suspected() && peer.size.route_trial.is_some();
        if (is_bypassed || is_cut_off) && !peer.size.has_failed {
            peer.size.has_failed = true;
            _ = self.narrow_paths.try_push(node);
        }
    }

    /// Returns a peer whose path has been found to drop large datagrams, once.
    pub(crate) fn poll_narrow_path(&mut self) -> Option<Incarnation> {
        self.narrow_paths.pop()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many of these repetitions lead to a trial. They are 100 ms apart.
    fn trial_after(fragments: impl Iterator<Item = u64>, is_answered: bool) -> Option<u32> {
        let mut size = PathSize::default();
        let begins_trial = |&(count, fragment): &(u32, u64)| {
            let now = Instant::ZERO + Duration::from_millis(100) * count;
            let mutual_at = if is_answered { now } else { Instant::ZERO };
            size.watch(now, fragment, Duration::from_secs(2)).count(now, mutual_at, FAR_EVIDENCE)
        };
        (1..100).zip(fragments).find(begins_trial).map(|(count, _)| count)
    }

    #[test]
    fn other_fragments_do_not_hide_one_that_keeps_getting_lost() {
        assert_eq!(trial_after(std::iter::repeat(7), true), Some(6));
        assert_eq!(trial_after([6].into_iter().chain(std::iter::repeat(7)), true), Some(7));
        assert_eq!(trial_after((7..10).cycle(), true), Some(16));
    }

    #[test]
    fn neither_single_losses_nor_a_dead_link_begin_a_trial() {
        assert_eq!(trial_after(0..100, true), None);
        assert_eq!(trial_after(std::iter::repeat(7), false), None);
    }
}
