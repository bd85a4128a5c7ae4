//! Hands a datagram or a heartbeat of one peer to its parts.

use std::net::SocketAddr;
use std::time::Duration;

use super::clock_offset::RoundTrip;
use super::contact::Proof;
use super::rtt::PauseFilter;
use super::thresholds::ECHO_WITHIN;
use super::{Peer, PeerAddresses};
use crate::base::time::Instant;
use crate::wire::Frame;
use crate::wire::mesh::{Echo, Hello};

impl Peer {
    /// Whether a direct datagram from this address is no news.
    #[inline]
    pub(super) fn is_heard_as_usual(&self, from: SocketAddr) -> bool {
        let PeerAddresses { path, source, .. } = self.addresses;
        self.contact.is_connected() && path == Some(from) && source == Some(from)
    }

    /// Notes the address that a direct datagram came from. Returns a probe for it, if it may be the better path.
    pub(super) fn handle_direct(&mut self, now: Instant, from: SocketAddr) -> Option<Vec<Frame<'static>>> {
        self.addresses.source = Some(from);
        // No heartbeats test the way to an unwanted peer, so answers go back the way that its datagrams come.
        if !self.contact.is_wanted {
            self.routing.prefer_direct();
        }
        if !self.contact.is_connected() || self.addresses.path.is_none_or(|path| path == from) {
            self.addresses.path = Some(from);
            return None;
        }
        let echo_within = self.timing.pace() * ECHO_WITHIN;
        let is_path_proven = self.is_direct() && self.contact.is_mutual(now, echo_within);
        if is_path_proven || self.addresses.is_challenged(now, echo_within) {
            return None;
        }
        Some(self.challenge(now, from, 0))
    }

    /// Handles a heartbeat. Returns the round trip of its route, if it proves one.
    pub(super) fn handle_hello(&mut self, now: Instant, hello: &Hello) -> Option<Duration> {
        let is_newest = self.is_newest(now, hello.number);
        self.note_hello(now, hello);
        let echo = hello.echo?;
        match self.handle_echo(now, echo, hello.at) {
            Some(sample) => self.round_trip.add(now, sample, &mut self.timing),
            None if is_newest => self.handle_repeated_echo(now, echo),
            None => None,
        }
    }

    /// Handles an echo; `at` is when the peer sent it, by its own clock. Returns its round trip if it is a new proof.
    ///
    /// Any other echo has been overtaken, and says nothing about the present route.
    fn handle_echo(&mut self, now: Instant, echo: Echo, at: Instant) -> Option<Duration> {
        let sent = self.sent.get(echo.number)?;
        let held = Duration::from_micros(u64::from(echo.held_us));

        // Even a late echo shows that its heartbeat has arrived, with all that it carried.
        self.confirm_news(echo.number);
        self.size.handle_echo(echo.number, self.is_direct() && self.routing.hears_me());
        self.addresses.handle_echo(echo.number);
        self.round_trip.clock.update(RoundTrip { left: sent.at, back: now, returned: at, held });
        self.confirm_groups(sent.at);

        let proof = Proof { number: echo.number, trip: sent.least_trip(now, held) };
        if !self.contact.prove(sent.at, proof) {
            return None;
        }
        self.heartbeats.answers = 0;
        self.copies.echoes_owed = self.copies.echoes_owed.saturating_sub(u8::from(sent.is_direct));
        self.probing.wait = Duration::ZERO;

        let may_be_drift = held > self.timing.usual_pace * 2 && proof.trip.is_zero();
        if may_be_drift && self.round_trip.rtt.is_some() {
            // It is no sample, but it was quick. Otherwise the next pause would confirm the last one.
            self.round_trip.pauses = PauseFilter::default();
            // A node that only answers keepalives gets no samples unless it asks.
            if self.round_trip.is_outdated(&self.timing) {
                self.wake(now);
            }
            return None;
        }
        Some(now.since(sent.at).saturating_sub(held))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::address::outside_address;
    use crate::base::id::Incarnation;
    use crate::base::limits::{PEERS_MAX, SUSPECT_AFTER};
    use crate::mesh::heartbeat::Beats;
    use crate::mesh::{Mesh, Timing};

    fn meet(peer: &mut Peer) {
        peer.contact.prove(Instant::ZERO, Proof { number: 0, trip: Duration::ZERO });
    }

    #[test]
    fn datagrams_go_directly_while_the_outside_relay_is_down() {
        let (now, node, address) = (Instant::ZERO, Incarnation(2), SocketAddr::from(([192, 0, 2, 2], 7401)));
        let mut mesh = Mesh::new(Incarnation(1), SUSPECT_AFTER, 0);
        mesh.want(now, node, &[address]);
        mesh.allow_outside_relay(now, node);
        mesh.peers.get_mut(&node).unwrap().addresses.path = Some(address);
        for (is_down, hop) in [(true, address), (false, outside_address(node))] {
            assert!(mesh.set_outside_relay_down(now, is_down));
            assert_eq!(mesh.next_hop(node), Some(hop));
        }
    }

    #[test]
    fn an_outside_relay_is_down_also_for_peers_that_get_it_later() {
        let (now, known, new) = (Instant::ZERO, Incarnation(2), Incarnation(3));
        let mut mesh = Mesh::new(Incarnation(1), SUSPECT_AFTER, 0);
        mesh.want(now, known, &[]);
        mesh.set_outside_relay_down(now, true);
        mesh.want(now, new, &[]);
        for node in [known, new] {
            mesh.allow_outside_relay(now, node);
            assert_eq!(mesh.next_hop(node), None);
        }
    }

    #[test]
    fn a_resting_node_with_stretched_times_pings_as_often_as_its_peer_asks() {
        let mut peer = Peer::new(Instant::ZERO, 0, Timing::new(SUSPECT_AFTER), false);
        peer.contact.set_wanted(Instant::ZERO, true);
        meet(&mut peer);
        peer.routing.relay = Some(Incarnation(3));
        peer.timing.rests = true;
        peer.profile.rests = true;
        peer.heartbeats.beats = Beats::OnDemand;
        peer.addresses.path = Some(SocketAddr::from(([192, 0, 2, 2], 7401)));
        peer.timing.note_trip(Instant::ZERO, SUSPECT_AFTER);
        assert!(peer.timing.is_stretched());

        for question in 0..3 {
            let now = Instant::ZERO + peer.timing.usual_pace * question;
            assert_eq!(peer.ping_due(), None, "no ping is due without a heartbeat");
            peer.hello(now, false);
            assert_eq!(peer.ping_due(), Some(now));
            peer.ping(now);
        }
    }

    #[test]
    fn a_wanted_peer_takes_the_place_of_an_unwanted_one() {
        let (now, unwanted, new) = (Instant::ZERO, Incarnation(2), Incarnation(1_000));
        let mut mesh = Mesh::new(Incarnation(1), SUSPECT_AFTER, 0);
        (2..).take(PEERS_MAX).for_each(|node| mesh.want(now, Incarnation(node), &[]));
        mesh.peers.values_mut().for_each(meet);
        assert!(!mesh.has_room());
        mesh.peers.get_mut(&unwanted).unwrap().contact.set_wanted(now, false);
        assert!(mesh.has_room());
        mesh.want(now, new, &[]);
        assert!(mesh.wants(new) && !mesh.knows(unwanted));
    }
}
