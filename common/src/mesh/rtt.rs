//! Round trips to one peer: when each heartbeat left, which samples say something about the network, and their estimate.

use std::collections::VecDeque;
use std::time::Duration;

use super::Timing;
use super::clock_offset::ClockFilter;
use super::thresholds::{BURST, OUTDATED_FROM};
use crate::base::time::Instant;

/// Number of heartbeats that are remembered at most. At their greatest rate, they cover a round trip of half a minute.
const SENT_MAX: usize = 1_024;
/// Number of heartbeats that are remembered before the newest one with an echo.
const ANSWERED_MAX: u64 = 128;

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

/// Estimates the round trip to one peer, and its clock. The samples may include pauses.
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
        let recent = timing.trip().max(timing.usual_pace);
        self.rtt.is_some_and(|rtt| rtt.timeout() > recent * OUTDATED_FROM)
    }

    /// Adds a sample, and lets the peer's times follow it. Returns the round trip that it proves, if any.
    pub(super) fn add(&mut self, now: Instant, sample: Duration, timing: &mut Timing) -> Option<Duration> {
        let sample = timing.plausible(sample);
        if sample <= timing.usual_pace && self.is_outdated(timing) {
            self.change(Trust::Confirmed, Trust::Unconfirmed);
        }
        let confirmed = if self.trust == Trust::Confirmed { self.rtt } else { None };
        // At rest, the estimate has so few samples that it outlives a slow phase. A pause must not pass as usual then.
        let usual = confirmed.map_or(Duration::ZERO, |rtt| rtt.timeout().min(timing.trip() * OUTDATED_FROM));
        let proven = self.pauses.confirm(now, sample, usual + timing.usual_pace);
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

/// A heartbeat or ping that has left.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) at: Instant,
    /// Whether it took the direct link.
    pub(super) is_direct: bool,
}

impl Sent {
    /// Returns the least that its round trip can have taken, if the echo comes now.
    ///
    /// The peer's clock has measured how long the echo was held. After a rest, even a small drift matters.
    pub(super) fn least_trip(self, now: Instant, held: Duration) -> Duration {
        now.since(self.at).saturating_sub(held + held / 8)
    }
}

/// The recent heartbeats and pings, which have consecutive numbers.
#[derive(Clone, Debug)]
pub(super) struct SentLog {
    /// The first number that was used, and that of the first entry.
    start: u64,
    first: u64,
    entries: VecDeque<Sent>,
}

impl SentLog {
    /// Creates a log whose numbers continue after `number`.
    pub(super) fn after(number: u64) -> SentLog {
        SentLog { start: number + 1, first: number + 1, entries: VecDeque::new() }
    }

    /// The last number that was used.
    pub(super) fn newest(&self) -> u64 {
        self.first + self.entries.len() as u64 - 1
    }

    /// Adds a heartbeat, and returns its number.
    pub(super) fn push(&mut self, sent: Sent) -> u64 {
        if self.entries.len() == SENT_MAX {
            self.drop_first();
        }
        self.entries.push_back(sent);
        self.newest()
    }

    pub(super) fn get(&self, number: u64) -> Option<Sent> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.entries.get(index).copied()
    }

    /// Whether a heartbeat with this number has left, but too long ago.
    pub(super) fn is_forgotten(&self, number: u64) -> bool {
        (self.start..self.first).contains(&number)
    }

    /// Forgets the heartbeats long before this one, which has an echo.
    pub(super) fn handle_echo(&mut self, number: u64) {
        debug_assert!(number <= self.newest());
        while self.first + ANSWERED_MAX < number {
            self.drop_first();
        }
    }

    fn drop_first(&mut self) {
        self.entries.pop_front();
        self.first += 1;
    }
}

/// Tells a slow network from a process that was stopped, at either end.
///
/// Both make round trips long. But the answers that a pause has delayed all arrive in one burst, and the next one is quick. So
/// an unusually long round trip counts only once a later one confirms it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PauseFilter {
    /// When the last burst of long round trips began, and the shortest of them.
    burst: Option<(Instant, Duration)>,
}

impl PauseFilter {
    /// Returns the round trip that this sample proves, if any. Samples up to `usual` need no confirmation.
    pub(super) fn confirm(&mut self, now: Instant, trip: Duration, usual: Duration) -> Option<Duration> {
        if trip <= usual {
            self.burst = None;
            return Some(trip);
        }
        if let Some((began, shortest)) = &mut self.burst
            && now.since(*began) < BURST
        {
            *shortest = trip.min(*shortest);
            return None;
        }
        let (_, earlier) = self.burst.replace((now, trip))?;
        Some(trip.min(earlier))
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

    /// Returns the round trips that these samples prove. Each is its time of arrival and its length, in milliseconds.
    fn confirmed(samples: &[(u64, u64)]) -> Vec<u128> {
        let (ms, mut filter) = (Duration::from_millis, PauseFilter::default());
        let confirm = |&(at, trip): &(u64, u64)| filter.confirm(Instant::ZERO + ms(at), ms(trip), ms(100));
        samples.iter().filter_map(confirm).map(|trip| trip.as_millis()).collect()
    }

    #[test]
    fn a_pause_proves_nothing_and_a_slow_line_does() {
        assert_eq!(confirmed(&[(0, 1), (1_500, 1_500), (1_501, 1_400), (1_502, 1_300), (1_625, 1)]), [1, 1]);
        assert_eq!(confirmed(&[(0, 1), (1_500, 1_500), (1_625, 1_400), (1_750, 1_500)]), [1, 1_400, 1_400]);
    }

    #[test]
    fn the_log_is_short_while_echoes_come_and_bounded_otherwise() {
        let (mut log, sent) = (SentLog::after(7), Sent { at: Instant::ZERO, is_direct: true });
        for _ in 0..2 * SENT_MAX {
            log.push(sent);
        }
        assert_eq!((log.entries.len(), log.newest()), (SENT_MAX, 7 + 2 * SENT_MAX as u64));
        log.handle_echo(log.newest());
        assert_eq!(log.entries.len() as u64, ANSWERED_MAX + 1);
        assert!([0, 8, log.newest() + 1, u64::MAX].iter().all(|&number| log.get(number).is_none()));
    }
}
