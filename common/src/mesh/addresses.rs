//! The addresses of one peer, and which of them leads to it.
//!
//! The source of a datagram proves nothing. The way back may be dead, and an attacker's copy can arrive first from
//! anywhere. The echo of a number that went to one address only is a proof, as in QUIC (RFC 9000, section 8.2).

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::address::Addresses;
use crate::base::time::Instant;

/// Number of probes that may wait for their echoes.
const CHALLENGES_MAX: usize = 64;

#[derive(Clone, Copy, Debug)]
struct PathChallenge {
    number: u64,
    address: SocketAddr,
    at: Instant,
}

#[derive(Clone, Debug, Default)]
pub(super) struct PeerAddresses {
    /// Where it may be, as it or others say.
    pub(super) known: Addresses,
    /// Where direct datagrams go.
    pub(super) path: Option<SocketAddr>,
    /// Where its newest direct datagram came from.
    pub(super) source: Option<SocketAddr>,
    /// The unanswered probes, oldest first.
    challenges: VecDeque<PathChallenge>,
}

impl PeerAddresses {
    /// Adds an address. Returns false if it is known, or there is no room.
    pub(super) fn add(&mut self, address: SocketAddr) -> bool {
        !self.known.contains(&address) && self.known.try_push(address).is_ok()
    }

    /// Whether there is no address to try.
    pub(super) fn is_empty(&self) -> bool {
        self.path.is_none() && self.known.is_empty()
    }

    /// Whether this is the path, or the address that its datagrams come from.
    pub(super) fn is_at(&self, address: SocketAddr) -> bool {
        [self.path, self.source].contains(&Some(address))
    }

    /// Iterates over all addresses, each with the number that pings use for it: its *way*.
    pub(super) fn ways(&self) -> impl Iterator<Item = (SocketAddr, u8)> + '_ {
        let known = self.known.iter().copied().zip(1..);
        let other_source = if self.source == self.path { None } else { self.source };
        let seen = other_source.into_iter().chain(self.path);
        known.chain(seen.filter(|address| !self.known.contains(address)).map(|address| (address, 0)))
    }

    /// Makes the known address with this number the path, if there is one.
    pub(super) fn take_way(&mut self, way: u8) {
        if let Some(&address) = usize::from(way).checked_sub(1).and_then(|index| self.known.get(index)) {
            self.path = Some(address);
        }
    }

    /// Notes that the heartbeat with this number goes to this address only.
    pub(super) fn challenge(&mut self, now: Instant, number: u64, address: SocketAddr) {
        if self.challenges.len() == CHALLENGES_MAX {
            self.challenges.pop_front();
        }
        self.challenges.push_back(PathChallenge { number, address, at: now });
    }

    /// Whether a probe that is younger than `limit` waits for its echo.
    pub(super) fn is_challenged(&self, now: Instant, limit: Duration) -> bool {
        self.challenges.back().is_some_and(|challenge| now.since(challenge.at) < limit)
    }

    /// Makes the address that an echo proves the path. Among probes that left together, the first answer wins.
    pub(super) fn handle_echo(&mut self, number: u64) {
        let Some(&answered) = self.challenges.iter().find(|it| it.number == number) else { return };
        self.challenges.retain(|challenge| challenge.at > answered.at);
        self.path = Some(answered.address);
    }
}
