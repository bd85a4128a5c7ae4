//! Remembers at which of this machine's addresses each peer has asked, so that answers leave from there.
//!
//! The system would choose by the route, and a stateful firewall or a NAT drops an answer from another address (RFC
//! 1122, 4.1.3.5).

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::base::time::Instant;

/// A peer that sends nothing is remembered for this long at least, and twice as long at most.
const GENERATION: Duration = Duration::from_secs(3);
/// Number of peers in one generation. A flood of forged senders only makes it end early.
const PEERS_MAX: usize = 1_024;

/// The local address for each peer that has sent something lately.
#[derive(Debug, Default)]
pub(super) struct AskedAddresses {
    current: BTreeMap<SocketAddr, Source>,
    former: BTreeMap<SocketAddr, Source>,
    began_at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Source {
    local: IpAddr,
    is_answered: bool,
}

impl AskedAddresses {
    /// Notes a datagram from `peer` to `local`.
    ///
    /// If a peer asks at several addresses at once, the first one answers, because peers try the most useful first.
    pub(super) fn note(&mut self, peer: SocketAddr, local: IpAddr) {
        if self.current.len() >= PEERS_MAX {
            self.former = std::mem::take(&mut self.current);
        }
        let asked = Source { local, is_answered: false };
        let source = self.current.entry(peer).or_insert(asked);
        if source.is_answered {
            *source = asked;
        }
    }

    /// Returns the address from which to send to a peer, or `None` if the system may choose.
    pub(super) fn answer(&mut self, peer: SocketAddr) -> Option<IpAddr> {
        let source = self.current.get_mut(&peer).or_else(|| self.former.get_mut(&peer))?;
        source.is_answered = true;
        Some(source.local)
    }

    /// Forgets an address that this machine cannot send from.
    pub(super) fn forget(&mut self, peer: SocketAddr) {
        self.current.remove(&peer);
        self.former.remove(&peer);
    }

    /// Forgets silent peers. The address that they asked may no longer be a way to them.
    pub(super) fn expire(&mut self, now: Instant) {
        let age = now.since(self.began_at);
        if age >= GENERATION {
            (self.former, self.began_at) = (std::mem::take(&mut self.current), now);
        }
        if age >= 2 * GENERATION {
            self.former.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(port: usize) -> SocketAddr {
        SocketAddr::from(([192, 0, 2, 9], port as u16))
    }

    #[test]
    fn the_first_address_asked_since_the_last_answer_counts_until_the_peer_falls_silent() {
        let (mut sources, [first, second]) =
            (AskedAddresses::default(), [1, 2].map(|n| IpAddr::from([192, 0, 2, n])));
        assert_eq!(sources.answer(peer(1)), None);
        sources.note(peer(1), first);
        sources.note(peer(1), second);
        assert_eq!(sources.answer(peer(1)), Some(first));
        sources.note(peer(1), second);
        sources.expire(Instant::ZERO + GENERATION);
        assert_eq!(sources.answer(peer(1)), Some(second));
        sources.expire(Instant::ZERO + 2 * GENERATION);
        assert_eq!(sources.answer(peer(1)), None);
    }

    #[test]
    fn a_flood_of_senders_takes_bounded_memory() {
        let mut sources = AskedAddresses::default();
        (0..10 * PEERS_MAX).for_each(|port| sources.note(peer(port), IpAddr::from([192, 0, 2, 1])));
        assert_eq!(sources.current.len() + sources.former.len(), 2 * PEERS_MAX);
    }
}
