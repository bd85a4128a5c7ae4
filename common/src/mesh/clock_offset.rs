//! Estimates how far a peer's clock is ahead of this node's.
//!
//! The method is that of NTP (RFC 5905, sections 8 and 10). This node sends a heartbeat at t1, and it arrives at the
//! peer at t2. The peer sends one back at t3, and it arrives here at t4. Whatever the two directions took, the peer's
//! clock is ahead by at most t2 - t1 and at least t3 - t4. The estimate is the middle, and its error is half of the
//! round trip. Queues make round trips longer and estimates worse, so the best of the last few measurements counts.

use std::time::Duration;

use arrayvec::ArrayVec;

use crate::base::time::Instant;

/// Number of measurements to keep: the stages of NTP's clock filter.
const STAGES: usize = 8;
/// Age at which a measurement expires, because clocks drift apart.
pub(super) const AGE_MAX: Duration = Duration::from_secs(10);
/// How fast two free-running clocks may drift apart, in parts per million.
const DRIFT_PPM: u64 = 100;
/// Rounding error of half a round trip, which depends on three readings in whole microseconds.
const PRECISION: Duration = Duration::from_micros(2);
/// Longest plausible latency. A timestamp that gives a longer one is wrong.
const LATENCY_MAX: Duration = Duration::from_secs(3_600);

/// How far another clock is ahead of this node's, and the error of that estimate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClockOffset {
    /// Number of microseconds that it is ahead; negative if it is behind.
    pub ahead_us: i64,
    /// Largest difference between the estimate and the true offset.
    pub error: Duration,
}

/// A duration that began by one clock and ended by another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Latency {
    /// The duration.
    pub time: Duration,
    /// The duration's error, which is that of the offset between the two clocks.
    pub clock_error: Duration,
}

impl ClockOffset {
    /// Returns the time from `then`, by the other clock, to `now`, by this node's.
    ///
    /// Returns `None` if no message can have taken that time: the timestamp is forged, or a clock was set.
    pub fn latency(&self, now: Instant, then: Instant) -> Option<Latency> {
        let elapsed = i128::from(now.as_micros()) + i128::from(self.ahead_us) - i128::from(then.as_micros());
        let error = i128::try_from(self.error.as_micros()).ok()?;
        let time = Duration::from_micros(u64::try_from(elapsed.max(0)).ok()?);
        (elapsed >= -error && time <= LATENCY_MAX).then_some(Latency { time, clock_error: self.error })
    }
}

/// One measurement.
#[derive(Clone, Copy, Debug)]
struct Sample {
    since: Instant,
    ahead_us: i64,
    round_trip: Duration,
}

impl Sample {
    fn offset(&self, now: Instant) -> ClockOffset {
        let age = u64::try_from(now.since(self.since).as_micros()).unwrap_or(u64::MAX);
        let drift = Duration::from_micros(age.saturating_mul(DRIFT_PPM) / 1_000_000);
        ClockOffset { ahead_us: self.ahead_us, error: self.round_trip / 2 + PRECISION + drift }
    }
}

/// A datagram's way to a peer, and the answer's way back.
#[derive(Clone, Copy, Debug)]
pub(super) struct RoundTrip {
    /// When the datagram left this node, and when the answer arrived, by this node's clock.
    pub(super) left: Instant,
    pub(super) back: Instant,
    /// When the answer left the peer, by the peer's clock.
    pub(super) returned: Instant,
    /// Time that the peer held the datagram before it answered.
    pub(super) held: Duration,
}

/// The last measurements of a peer's clock.
#[derive(Clone, Debug, Default)]
pub(super) struct ClockFilter {
    samples: ArrayVec<Sample, STAGES>,
}

impl ClockFilter {
    /// Adds the measurement of one round trip.
    pub(super) fn update(&mut self, RoundTrip { left, back, returned, held }: RoundTrip) {
        let Some(round_trip) = back.since(left).checked_sub(held) else { return };
        let micros = |at: Instant| i128::from(at.as_micros());
        let held = i128::try_from(held.as_micros()).unwrap_or(i128::MAX);
        let arrived = micros(returned) - held;
        let twice = (arrived - micros(left)) + (micros(returned) - micros(back));
        let Ok(ahead_us) = i64::try_from(twice / 2) else { return };
        if self.samples.is_full() {
            self.samples.remove(0);
        }
        self.samples.push(Sample { since: left, ahead_us, round_trip });
    }

    /// Returns the estimate with the smallest error, among the measurements up to this age.
    pub(super) fn best(&self, now: Instant, age_max: Duration) -> Option<ClockOffset> {
        let recent = self.samples.iter().filter(|sample| now.since(sample.since) <= age_max);
        recent.map(|sample| sample.offset(now)).min_by_key(|offset| offset.error)
    }

    pub(super) fn shortest_round_trip(&self) -> Option<Duration> {
        self.samples.iter().map(|sample| sample.round_trip).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AHEAD: i64 = -5_000_000;

    fn at(micros: u64) -> Instant {
        Instant::from_micros(micros)
    }

    /// Adds a round trip that begins at `left`. The peer's clock is `AHEAD`, and it holds the datagram for a second.
    fn round_trip(filter: &mut ClockFilter, left: u64, there: u64, back: u64) {
        let returned = (left + there + 1_000_000).strict_add_signed(AHEAD);
        let home = left + there + 1_000_000 + back;
        filter.update(RoundTrip {
            left: at(left),
            back: at(home),
            returned: at(returned),
            held: Duration::from_secs(1),
        });
    }

    #[test]
    fn the_true_offset_is_within_the_error_however_long_each_direction_takes() {
        for (there, back) in [(100, 100), (50, 5_000), (90_000, 0), (0, 0), (7, 12)] {
            let mut filter = ClockFilter::default();
            round_trip(&mut filter, 10_000_000, there, back);
            let offset = filter.best(at(11_100_000), AGE_MAX).unwrap();
            let wrong = Duration::from_micros(offset.ahead_us.abs_diff(AHEAD));
            assert!(wrong <= offset.error, "{there}, {back}: {offset:?}");
            let half = Duration::from_micros((there + back) / 2);
            assert!(offset.error <= half + Duration::from_micros(150), "{there}, {back}: {offset:?}");
        }
    }

    #[test]
    fn the_shortest_recent_round_trip_counts_until_it_expires() {
        let mut filter = ClockFilter::default();
        assert_eq!(filter.best(at(0), AGE_MAX), None);
        round_trip(&mut filter, 10_000_000, 80, 60);
        for late in 1..STAGES as u64 {
            round_trip(&mut filter, 10_000_000 + late * 100_000, 80, 4_000);
        }
        assert_eq!(filter.best(at(12_000_000), AGE_MAX).unwrap().ahead_us, AHEAD + 10);
        round_trip(&mut filter, 11_000_000, 80, 6_000);
        assert_eq!(filter.best(at(12_000_000), AGE_MAX).unwrap().ahead_us, AHEAD - 1_960);
        assert_eq!(filter.best(at(22_000_000), AGE_MAX), None);
    }

    #[test]
    fn the_error_grows_with_age_because_clocks_drift() {
        let mut filter = ClockFilter::default();
        round_trip(&mut filter, 10_000_000, 100, 100);
        let error = |seconds: u64| filter.best(at(10_000_000 + seconds * 1_000_000), AGE_MAX).unwrap().error;
        assert_eq!(error(9) - error(2), Duration::from_micros(700));
    }

    #[test]
    fn an_impossible_timestamp_gives_no_latency() {
        let clock = ClockOffset { ahead_us: 1_000, error: Duration::from_micros(50) };
        let time = |then| clock.latency(at(10_000), at(then)).map(|latency| latency.time.as_micros());
        assert_eq!(time(9_000), Some(2_000));
        assert_eq!(time(11_050), Some(0), "within the error, so it was sent just now");
        assert_eq!(time(11_051), None);
        assert_eq!(time(u64::MAX), None);
        let late = |now| clock.latency(at(now), at(0)).is_some();
        assert!(late(3_599_999_000) && !late(3_599_999_001) && !late(u64::MAX));
        let far = ClockOffset { ahead_us: i64::MAX, error: Duration::MAX };
        assert_eq!(far.latency(at(u64::MAX), at(0)), None);
        assert!(ClockOffset { ahead_us: i64::MIN, ..far }.latency(at(0), at(u64::MAX)).is_some());
    }

    #[test]
    fn nonsense_from_a_peer_gives_no_measurement() {
        let mut filter = ClockFilter::default();
        let ms = Duration::from_millis;
        for (back, returned, held) in
            [(1_000, u64::MAX, ms(0)), (1_000, 5, ms(2)), (u64::MAX, 0, Duration::MAX)]
        {
            filter.update(RoundTrip { left: at(0), back: at(back), returned: at(returned), held });
        }
        assert_eq!(filter.best(at(1_000), AGE_MAX), None);
    }
}
