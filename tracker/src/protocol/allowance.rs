//! Limits how much a client may send, with a token bucket.

use std::time::Duration;

use decury::base::time::Instant;

use crate::limits::{
    RELAY_DATAGRAM_COST, RELAYED_BURST, RELAYED_PER_SECOND, REQUESTS_BURST, REQUESTS_PER_SECOND,
};

/// A bucket of tokens, which fills at a steady rate.
#[derive(Clone, Debug)]
pub struct Allowance {
    burst: u32,
    per_second: u32,
    left: u32,
    /// The time up to which tokens have been added.
    filled: Instant,
}

impl Allowance {
    /// Creates a full bucket.
    fn new(now: Instant, burst: u32, per_second: u32) -> Allowance {
        Allowance { burst, per_second, left: burst, filled: now }
    }

    /// Creates the bucket for a client's requests.
    pub fn for_requests(now: Instant) -> Allowance {
        Allowance::new(now, REQUESTS_BURST, REQUESTS_PER_SECOND)
    }

    /// Creates the bucket by which a client paces its requests. It leaves a quarter for reports and heartbeats.
    pub fn for_pacing(now: Instant) -> Allowance {
        Allowance::new(now, REQUESTS_BURST / 4 * 3, REQUESTS_PER_SECOND / 4 * 3)
    }

    /// Creates the bucket for a client's datagrams to other nodes. A token is a byte.
    ///
    /// `in_advance` is how many bytes the client may send at once beyond the burst.
    pub fn for_datagrams(now: Instant, in_advance: u32) -> Allowance {
        Allowance::new(now, RELAYED_BURST + in_advance, RELAYED_PER_SECOND)
    }

    /// Returns this bucket with another rate, of at least one token a second.
    pub(crate) fn with_rate(self, per_second: u32) -> Allowance {
        Allowance { per_second: per_second.max(1), ..self }
    }

    /// Takes this many tokens. Takes none and returns false if fewer are left.
    pub fn take(&mut self, now: Instant, count: u32) -> bool {
        const SECOND: u64 = Duration::from_secs(1).as_micros() as u64;
        let per_second = u64::from(self.per_second);
        let passed = u64::try_from(now.since(self.filled).as_micros()).unwrap_or(u64::MAX);
        let earned = passed.saturating_mul(per_second) / SECOND;
        if earned >= u64::from(self.burst - self.left) {
            (self.left, self.filled) = (self.burst, now);
        } else {
            self.left += u32::try_from(earned).unwrap_or(u32::MAX);
            self.filled += Duration::from_micros((earned * SECOND).div_ceil(per_second));
        }
        let is_allowed = self.left >= count;
        self.left -= if is_allowed { count } else { 0 };
        is_allowed
    }

    /// Takes the tokens for a datagram of this length.
    pub fn take_datagram(&mut self, now: Instant, len: usize) -> bool {
        self.take(now, u32::try_from(len + RELAY_DATAGRAM_COST).unwrap_or(u32::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_allowed_and_then_a_rate() {
        let mut now = Instant::ZERO;
        let mut allowance = Allowance::for_requests(now);
        let allowed = (0..2 * REQUESTS_BURST).filter(|_| allowance.take(now, 1)).count();
        assert_eq!(allowed, REQUESTS_BURST as usize);
        let allowed = (0..10_000).filter(|_| {
            now += Duration::from_millis(1);
            allowance.take(now, 1)
        });
        assert!((5_110..=5_130).contains(&allowed.count()), "512 requests a second for ten seconds");
    }

    #[test]
    fn datagrams_are_counted_by_their_length() {
        let mut now = Instant::ZERO;
        let mut allowance = Allowance::for_datagrams(now, 0);
        let cost = 1_000 + RELAY_DATAGRAM_COST as u32;
        let allowed = (0..1_000).filter(|_| allowance.take_datagram(now, 1_000)).count();
        assert_eq!(allowed, (RELAYED_BURST / cost) as usize);
        let allowed = (0..100_000).filter(|_| {
            now += Duration::from_micros(100);
            allowance.take_datagram(now, 1_000)
        });
        let (allowed, expected) = (allowed.count() as u32, 10 * RELAYED_PER_SECOND / cost);
        assert!((expected - 10..=expected + 1).contains(&allowed), "{allowed} in ten seconds");
    }
}
