//! Limits how many handshakes others may cause, because each costs a fraction of a millisecond.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::address::IpNetwork;
use crate::base::limits::PeerLimits;
use crate::base::time::Instant;

/// Number of handshakes that count as hardly any.
const HANDSHAKES_AT_FIRST: u32 = 3;

/// The handshakes of the current second.
#[derive(Clone, Debug, Default)]
pub(super) struct HandshakeBudget {
    began_at: Instant,
    total: u32,
    of: BTreeMap<IpNetwork, u32>,
}

impl HandshakeBudget {
    /// Whether one more handshake from this address is within the limits. Counts it if so.
    pub(super) fn take(&mut self, now: Instant, from: SocketAddr, limits: &PeerLimits) -> bool {
        if now.since(self.began_at) >= Duration::from_secs(1) {
            *self = HandshakeBudget { began_at: now, ..HandshakeBudget::default() };
        }
        let count = self.of.get(&IpNetwork::of(from.ip())).copied().unwrap_or_default();
        // Half of the budget is for addresses that have hardly used it, so that a few others cannot lock them out.
        let total = if count < HANDSHAKES_AT_FIRST { limits.handshakes } else { limits.handshakes / 2 };
        if self.total >= total || count >= limits.network_handshakes {
            return false;
        }
        let count = self.of.entry(IpNetwork::of(from.ip())).or_default();
        (*count, self.total) = (*count + 1, self.total + 1);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_address_cannot_use_up_what_all_may_cause() {
        let (mut budget, limits) = (HandshakeBudget::default(), PeerLimits::default());
        let at = |text: &str| text.parse::<SocketAddr>().unwrap();
        let taken = |budget: &mut HandshakeBudget, now, from: &dyn Fn(u32) -> SocketAddr| {
            (0..10 * limits.handshakes).filter(|&n| budget.take(now, from(n), &limits)).count() as u32
        };
        let port = |n: u32| SocketAddr::from(([10, 0, 0, 1], n as u16));
        assert_eq!(taken(&mut budget, Instant::ZERO, &port), limits.network_handshakes);
        assert!(budget.take(Instant::ZERO, at("10.0.0.2:1"), &limits));
        let same_line = |n: u32| at(&format!("[2001:db8::{:x}]:1", n % 65_536));
        let second = |n: u64| Instant::from_micros(n * 1_000_000);
        assert_eq!(taken(&mut budget, second(1), &same_line), limits.network_handshakes);
        let five = |n: u32| SocketAddr::from(([10, 0, 1, (n % 5) as u8], n as u16));
        assert!(taken(&mut budget, second(2), &five) < limits.handshakes, "there is room for others");
        assert!(budget.take(second(2), at("10.0.0.2:1"), &limits));
        let anywhere = |n: u32| SocketAddr::from((n.to_be_bytes(), 1));
        assert_eq!(taken(&mut budget, second(3), &anywhere), limits.handshakes);
    }
}
