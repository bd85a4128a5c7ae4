//! Timeouts for a peer, based on round trips measured by the mesh and by acknowledgements.

use std::time::Duration;

use crate::mesh::Rtt;

/// How long an acknowledgement to the data's sender waits for another datagram to ride on.
pub(super) const ACK_DELAY: Duration = Duration::from_millis(2);
/// The same for the other members, which learn from it which fragments are stable and who could repair.
pub(super) const NEWS_DELAY: Duration = Duration::from_millis(10);
/// The same while little is sent. In a group of ten, these datagrams would be most of all.
pub(super) const QUIET_DELAY: Duration = Duration::from_millis(100);

/// The estimate before any measurement.
const UNMEASURED: Rtt = Rtt { smoothed: Duration::from_millis(50), variation: Duration::from_millis(25) };
/// Smallest margin between the smoothed round trip and a timeout.
const MARGIN: Duration = Duration::from_millis(10);
/// Smallest allowance for reordering.
const REORDERING_MIN: Duration = Duration::from_millis(1);
/// Two acknowledgements in a row within this time refute a long estimate. A thin link has none so quick.
const QUICK: Duration = Duration::from_millis(25);
/// Upper limit of the backed-off timeout, unless a single round trip takes longer.
const TIMEOUT_MAX: Duration = Duration::from_secs(1);

/// The round-trip estimates of one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Timing {
    mesh: Option<Rtt>,
    acks: Option<Rtt>,
    /// The time that the last acknowledgement took.
    latest: Duration,
}

impl Timing {
    pub(super) fn set(&mut self, rtt: Rtt) {
        self.mesh = Some(rtt);
    }

    /// Adds the time that an acknowledgement took. It includes the queues under load, which heartbeats do not show.
    pub(super) fn sample(&mut self, took: Duration) {
        // With few messages, a pause or a queue that is long gone would delay repetitions for minutes.
        if self.acks.is_some_and(|rtt| rtt.timeout() > QUICK * 4) && took.max(self.latest) <= QUICK {
            self.acks = None;
        }
        self.acks = Some(Rtt::update(self.acks, took));
        self.latest = took;
    }

    /// Returns the smoothed time until an acknowledgement.
    pub(super) fn smoothed(&self) -> Duration {
        self.acks.or(self.mesh).unwrap_or(UNMEASURED).smoothed
    }

    /// Returns how long after its sending a fragment counts as lost if a later one is acknowledged.
    ///
    /// The latest round trip counts too, as in RFC 9002, 6.1.2: the smoothed one lags behind a growing queue.
    pub(super) fn patience(&self) -> Duration {
        let smoothed = self.smoothed();
        smoothed.max(self.latest) + (smoothed / 4).max(REORDERING_MIN)
    }

    /// Returns how long after its sending a fragment counts as lost without any acknowledgement.
    ///
    /// The estimate is that of RFC 6298, with a lower minimum.
    pub(super) fn timeout(&self) -> Duration {
        let timeout = |rtt: Rtt| rtt.smoothed + (rtt.variation * 4).max(MARGIN) + ACK_DELAY;
        let mesh = self.mesh.map(timeout);
        let acks = self.acks.map(timeout);
        mesh.max(acks).unwrap_or(timeout(UNMEASURED))
    }

    /// Returns the same by heartbeats alone, if they have measured it. A frozen view has no acknowledgements, so their
    /// estimate may stem from a queue that is long gone.
    pub(super) fn timeout_while_frozen(&self) -> Duration {
        Timing { acks: self.acks.filter(|_| self.mesh.is_none()), ..*self }.timeout()
    }

    /// Returns the same timeout after `times` timeouts in a row.
    pub(super) fn backed_off(&self, times: u32) -> Duration {
        let timeout = self.timeout();
        (timeout * (1 << times.min(10))).min(TIMEOUT_MAX.max(timeout))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_queue_leaves_time_for_reordering() {
        let mut timing = Timing::default();
        for took in (1..=20).map(Duration::from_millis) {
            timing.sample(took);
            assert!(timing.patience() >= took + REORDERING_MIN, "{took:?}");
        }
    }

    #[test]
    fn two_quick_acknowledgements_end_the_effect_of_a_pause() {
        let mut timing = Timing::default();
        for took in [1, 4_000, 1] {
            timing.sample(Duration::from_millis(took));
        }
        assert!(timing.timeout() > Duration::from_secs(1));
        timing.sample(Duration::from_millis(1));
        assert!(timing.timeout() < QUICK);
    }

    #[test]
    fn a_timeout_exceeds_the_round_trip_and_backs_off_to_a_second() {
        let ms = Duration::from_millis;
        let mut timing = Timing::default();
        for _ in 0..50 {
            timing.sample(ms(100));
        }
        assert!(timing.timeout() >= ms(110) && timing.timeout() < ms(120));
        assert!(timing.patience() >= ms(125));
        assert_eq!(timing.backed_off(9), TIMEOUT_MAX);
        timing.set(Rtt { smoothed: ms(3000), variation: ms(10) });
        assert!(timing.backed_off(9) > ms(3000));
    }
}
