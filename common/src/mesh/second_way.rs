//! Sends messages over another relay as well, while the next link of their route loses some datagrams but is not poor.
//!
//! Heartbeats need many seconds to tell a loss of one half from bad luck, and a smaller loss never makes a link poor. Meanwhile
//! each message that is lost twice or more would wait for timeouts that double. A route must not follow such weak evidence,
//! since two nodes could then each choose the other as their relay. A copy can, because it does no harm if it is lost.
//!
//! A link that has just come back gets copies too. A few lucky pings may have brought it up, and a longer proof would slow
//! every healing. Heartbeats get no copies, so they still measure the direct link.

use std::net::SocketAddr;

use super::thresholds::{COPIED_FROM_LOSS, COPIED_MAX, KEEPALIVE_MIN, NEAR};
use super::{Mesh, Peer};
use crate::base::id::Incarnation;
use crate::base::time::Instant;

/// The copies for one peer.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Copies {
    /// How many bytes have been copied, and since when.
    bytes: usize,
    since: Instant,
    /// Number of direct heartbeats that it must still echo before a link that has come back needs no copies.
    pub(super) echoes_owed: u8,
}

/// A datagram that may get a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Original {
    New,
    /// It has something that this node has sent before.
    Repetition,
    /// That is a large fragment. Unless heartbeats get lost too, the path may be too narrow, which a copy would hide.
    LargeRepetition,
    /// It has come from this address, and must not go back there.
    Relayed(SocketAddr),
}

impl Peer {
    /// Whether it reports losses on the link from this node.
    pub(super) fn reports_losses(&self) -> bool {
        self.reports.theirs.loss >= COPIED_FROM_LOSS
    }

    /// Whether its link may get copies even if this node doesn't rest.
    pub(super) fn may_need_copies(&self) -> bool {
        self.reports_losses() || self.copies.echoes_owed > 0
    }

    /// Whether its link has just come back or is being tested at rest, so that no report may have come yet.
    fn may_lose(&self, now: Instant) -> bool {
        let is_tested = self.may_rest() && now < self.rest.testing_until;
        // A recent proof rules out a mere delay.
        self.copies.echoes_owed > 0 || is_tested && self.contact.is_mutual(now, self.timing.usual_pace * NEAR)
    }

    /// Whether no router can have forgotten its link. A copy would hide that, and the keepalives would never adapt.
    fn is_in_use(&self, now: Instant) -> bool {
        self.contact.heard_at.is_some_and(|at| now.since(at) <= KEEPALIVE_MIN)
    }

    /// Whether it is reached directly and quickly.
    pub(super) fn is_near(&self) -> bool {
        let is_quick = self.timing.trip() <= self.timing.usual_pace * NEAR;
        self.contact.is_connected() && self.is_direct() && is_quick
    }
}

impl Mesh {
    /// Returns the relay to which a copy of so many bytes for this peer goes, if any.
    #[inline]
    pub(crate) fn second_hop(
        &mut self,
        now: Instant,
        node: Incarnation,
        bytes: usize,
        original: Original,
    ) -> Option<SocketAddr> {
        let hop = self.second_way(now, node, original)?;
        let peer = self.peers.get_mut(&node)?;
        // With copies, no message waits long enough to cause a question. The link could die or recover unnoticed.
        if peer.rest.awaited_since.is_some() {
            peer.wake(now);
        }
        let copies = &mut peer.copies;
        if now.since(copies.since) >= self.timing.usual_pace {
            copies.bytes = 0;
            copies.since = now;
        }
        copies.bytes += bytes;
        (copies.bytes <= COPIED_MAX).then_some(hop)
    }

    /// Whether new messages for a peer also take a second way.
    #[inline]
    pub(crate) fn copies_to(&self, now: Instant, node: Incarnation) -> bool {
        self.second_way(now, node, Original::New).is_some()
    }

    /// Whether a repetition for a peer would take a second way. That includes all cases in which a new message would.
    pub(crate) fn may_copy_to(&self, now: Instant, node: Incarnation) -> bool {
        self.second_way(now, node, Original::Repetition).is_some()
    }

    #[inline]
    fn second_way(&self, now: Instant, node: Incarnation, original: Original) -> Option<SocketAddr> {
        if self.may_need_copies || self.rests() { self.find_second_way(now, node, original) } else { None }
    }

    /// Returns a quick relay that can carry copies while a slow link is tried for large datagrams, which takes seconds.
    ///
    /// A link that loses heartbeats too may be thin, and gets no such load.
    pub(super) fn stand_in(&self, node: Incarnation) -> Option<SocketAddr> {
        let peer = self.peers.get(&node)?;
        if !peer.contact.is_connected() || !peer.is_direct() || peer.is_near() || peer.reports_losses() {
            return None;
        }
        self.quick_relays(node).next()?.addresses.path
    }

    /// Iterates over the near peers that have a good link to this one.
    fn quick_relays(&self, node: Incarnation) -> impl Iterator<Item = &Peer> {
        let relays = self.peers.iter().filter(move |&(&name, _)| self.links.is_good(name, node));
        relays.map(|(_, relay)| relay).filter(|relay| relay.is_near() && !relay.contact.is_lapsed())
    }

    fn find_second_way(&self, now: Instant, node: Incarnation, original: Original) -> Option<SocketAddr> {
        let peer = self.peers.get(&node)?;
        if peer.size.route_trial.is_some()
            && !matches!(original, Original::Relayed(_))
            && let Some(relay) = self.stand_in(node)
        {
            return Some(relay);
        }
        let first = match peer.routing.relay {
            Some(relay) => self.peers.get(&relay)?,
            None => peer,
        };
        let is_waiting =
            peer.rest.awaited_since.is_some_and(|since| now.since(since) >= self.timing.usual_pace / 2);
        // At rest, too few heartbeats flow for a timely report.
        let may_lose = match original {
            Original::New | Original::Relayed(_) => first.may_lose(now),
            Original::Repetition => {
                first.may_lose(now) || is_waiting && peer.may_rest() && first.is_in_use(now)
            }
            Original::LargeRepetition => false,
        };
        if !(first.reports_losses() || may_lose) || !first.is_near() {
            return None;
        }
        let is_other = |relay: &&Peer| {
            relay.addresses.path != first.addresses.path
                && relay.addresses.path.map(Original::Relayed) != Some(original)
        };
        let relay = self.quick_relays(node).filter(is_other).min_by_key(|relay| relay.reports.theirs.loss)?;
        // If all links lose alike, copies would only add to the load. But at rest, the relay's figure may be minutes old.
        let is_better = relay.reports.theirs.loss <= first.reports.theirs.loss / 2;
        if is_better || is_waiting { relay.addresses.path } else { None }
    }
}
