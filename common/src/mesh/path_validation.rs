//! Finds out which of a peer's addresses leads to it, as QUIC does (RFC 9000, section 8.2).
//!
//! The source of a datagram proves nothing. The way back may be dead, and an attacker's copy can arrive first from
//! anywhere. The echo of a number that went to one address only is a proof.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::time::Instant;

/// Number of probes that may wait for their echoes.
const CHALLENGES_MAX: usize = 64;

/// The unanswered probes to one peer, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct PathValidation(VecDeque<PathChallenge>);

#[derive(Clone, Copy, Debug)]
struct PathChallenge {
    number: u64,
    address: SocketAddr,
    at: Instant,
}

impl PathValidation {
    /// Notes that the heartbeat with this number goes to this address only.
    pub(super) fn begin(&mut self, now: Instant, number: u64, address: SocketAddr) {
        if self.0.len() == CHALLENGES_MAX {
            self.0.pop_front();
        }
        self.0.push_back(PathChallenge { number, address, at: now });
    }

    /// Whether a probe that is younger than `limit` waits for its echo.
    pub(super) fn is_waiting(&self, now: Instant, limit: Duration) -> bool {
        self.0.back().is_some_and(|challenge| now.since(challenge.at) < limit)
    }

    /// Returns the address that an echo proves. Among probes that left together, the first answer wins.
    pub(super) fn handle_echo(&mut self, number: u64) -> Option<SocketAddr> {
        let answered = *self.0.iter().find(|challenge| challenge.number == number)?;
        self.0.retain(|challenge| challenge.at > answered.at);
        Some(answered.address)
    }
}
