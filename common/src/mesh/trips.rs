//! Measures round trips to one peer: when each heartbeat left, and which of the samples say something about the network.

use std::collections::VecDeque;
use std::time::Duration;

use super::thresholds::BURST;
use crate::base::time::Instant;

/// Number of heartbeats that are remembered at most. At their greatest rate, they cover a round trip of half a minute.
const SENT_MAX: usize = 1_024;
/// Number of heartbeats that are remembered before the newest one with an echo.
const ANSWERED_MAX: u64 = 128;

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
