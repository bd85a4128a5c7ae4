//! Round-trip times, as RFC 6298 estimates them.

use std::time::Duration;

use super::Timing;
use super::clock_offset::ClockFilter;
use super::thresholds::OUTDATED_FROM;
use super::trips::PauseFilter;
use crate::base::time::Instant;

/// A peer's smoothed round-trip time and its variation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rtt {
    /// The smoothed round-trip time.
    pub smoothed: Duration,
    /// Mean deviation of the samples from it.
    pub variation: Duration,
}

impl Rtt {
    /// Adds a sample. The first one sets the estimate, later ones smooth it (RFC 6298, section 2).
    pub fn update(estimate: Option<Rtt>, sample: Duration) -> Rtt {
        match estimate {
            None => Rtt { smoothed: sample, variation: sample / 2 },
            Some(old) => {
                let error = old.smoothed.abs_diff(sample);
                Rtt { smoothed: (old.smoothed * 7 + sample) / 8, variation: (old.variation * 3 + error) / 4 }
            }
        }
    }

    /// Returns the time without an answer after which a loss is probable: `smoothed + 4 * variation`.
    pub fn timeout(&self) -> Duration {
        self.smoothed + self.variation * 4
    }
}

/// How far an estimate can be trusted. A sample smooths a confirmed one, and replaces any other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Trust {
    /// It may stem from a pause, or is outdated. A confirmed sample leads to `Confirmed`.
    #[default]
    Unconfirmed,
    Confirmed,
    /// It was confirmed, but the times follow another peer's longer round trip (see `congestion`).
    Overruled,
}

/// What the round trips to one peer show. The samples may include pauses.
#[derive(Clone, Debug, Default)]
pub(super) struct RttEstimator {
    pub(super) rtt: Option<Rtt>,
    pub(super) trust: Trust,
    pub(super) pauses: PauseFilter,
    pub(super) clock: ClockFilter,
}

impl RttEstimator {
    /// Changes the trust, if it is `from`.
    pub(super) fn change(&mut self, from: Trust, to: Trust) {
        debug_assert!(to != Trust::Confirmed, "only a sample confirms");
        debug_assert!(to != Trust::Overruled || from == Trust::Confirmed, "there is nothing to overrule");
        if self.trust == from {
            self.trust = to;
        }
    }

    /// Whether the estimate is long, and no recent round trip accounts for that.
    pub(super) fn is_outdated(&self, timing: &Timing) -> bool {
        let recent = timing.trip().max(timing.usual_pace());
        self.rtt.is_some_and(|rtt| rtt.timeout() > recent * OUTDATED_FROM)
    }

    /// Adds a sample, and lets the peer's times follow it. Returns the round trip that it proves, if any.
    pub(super) fn add(&mut self, now: Instant, sample: Duration, timing: &mut Timing) -> Option<Duration> {
        let sample = timing.plausible(sample);
        if sample <= timing.usual_pace() && self.is_outdated(timing) {
            self.change(Trust::Confirmed, Trust::Unconfirmed);
        }
        let confirmed = if self.trust == Trust::Confirmed { self.rtt } else { None };
        // At rest, the estimate has so few samples that it outlives a slow phase. A pause must not pass as usual then.
        let usual = confirmed.map_or(Duration::ZERO, |rtt| rtt.timeout().min(timing.trip() * OUTDATED_FROM));
        let proven = self.pauses.confirm(now, sample, usual + timing.usual_pace());
        // Any first estimate is better than none, but a pause must not outlast the first confirmed one.
        let trip = if self.rtt.is_some() { proven? } else { sample };
        if confirmed.is_none() {
            timing.forget_trips();
        }
        if proven.is_some() {
            self.trust = Trust::Confirmed;
        }
        self.rtt = Some(Rtt::update(confirmed, trip));
        timing.note_trip(now, trip);
        proven
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_steady_rtt_converges_and_a_jump_widens_the_timeout() {
        let ms = Duration::from_millis;
        let mut rtt = Rtt::update(None, ms(10));
        assert_eq!(rtt.timeout(), ms(30));
        for _ in 0..50 {
            rtt = Rtt::update(Some(rtt), ms(10));
        }
        assert!(rtt.timeout() < ms(11));
        assert!(Rtt::update(Some(rtt), ms(50)).timeout() > ms(50));
    }
}
