//! How many pieces of a file may be under way, so that messages hardly notice the transfer.
//!
//! This follows LEDBAT (RFC 6817): the transfer takes the bandwidth that others leave. It slows down as soon as its
//! pieces wait in a queue on the way, and not only once some are lost.

use std::time::Duration;

use decury::base::time::Instant;

/// The longest time that pieces may wait in queues on the way. A message waits no longer because of a transfer.
const QUEUED_FOR: Duration = Duration::from_millis(40);
/// Pieces under way at the start, at least and at most.
const START: f64 = 16.0;
const LEAST: f64 = 2.0;
const MOST: f64 = 768.0;
/// How long the shortest measured delay counts. Later, the way may be a longer one. Then the transfer rests for a moment,
/// because the delays that it measures include the queue that it has filled itself.
const SHORTEST_FOR: Duration = Duration::from_secs(20);

/// The pace of one transfer.
#[derive(Clone, Debug)]
pub(super) struct Pace {
    /// Pieces that may be under way.
    window: f64,
    /// Whether the window still grows with each piece, since nothing has shown its limit yet.
    is_starting: bool,
    /// The shortest delays of the current interval and the one before.
    shortest: [Duration; 2],
    interval_ends: Instant,
    rests_until: Instant,
    delay: Duration,
    /// When the window may shrink again. Earlier signs belong to the last time.
    shrinks_after: Instant,
}

impl Pace {
    pub(super) fn new(now: Instant) -> Pace {
        Pace {
            window: START,
            is_starting: true,
            shortest: [Duration::MAX; 2],
            interval_ends: now + SHORTEST_FOR,
            rests_until: now,
            delay: Duration::from_millis(100),
            shrinks_after: now,
        }
    }

    /// Returns how many pieces may be under way.
    pub(super) fn window(&self, now: Instant) -> u32 {
        if now < self.rests_until { LEAST as u32 } else { self.window as u32 }
    }

    /// Returns the time after which a request without an answer is lost.
    pub(super) fn timeout(&self) -> Duration {
        self.delay * 3 + Duration::from_millis(200)
    }

    /// Handles the first piece that answers a request.
    pub(super) fn handle_answer(&mut self, now: Instant, delay: Duration) {
        if now >= self.interval_ends {
            self.shortest = [Duration::MAX, self.shortest[0]];
            self.interval_ends = now + SHORTEST_FOR;
            self.rests_until = now + 3 * self.delay;
        }
        self.shortest[0] = self.shortest[0].min(delay);
        self.delay = (self.delay * 7 + delay) / 8;
        if self.queued(delay) > QUEUED_FOR {
            self.shrink(now, 0.8);
        }
    }

    /// Handles a piece.
    pub(super) fn handle_piece(&mut self) {
        if self.is_starting {
            self.window += 1.0;
        } else if self.queued(self.delay) < QUEUED_FOR / 2 {
            self.window += 4.0 / self.window;
        }
        self.window = self.window.min(MOST);
    }

    /// Handles that pieces are lost.
    pub(super) fn handle_loss(&mut self, now: Instant) {
        self.shrink(now, 0.5);
    }

    fn queued(&self, delay: Duration) -> Duration {
        delay.saturating_sub(self.shortest[0].min(self.shortest[1]))
    }

    fn shrink(&mut self, now: Instant, factor: f64) {
        if now >= self.shrinks_after {
            self.window = (self.window * factor).max(LEAST);
            self.is_starting = false;
            self.shrinks_after = now + self.delay;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_follows_the_free_bandwidth() {
        let (mut now, ms) = (Instant::ZERO, Duration::from_millis(1));
        let mut pace = Pace::new(now);
        pace.handle_answer(now, 10 * ms);
        (0..100).for_each(|_| pace.handle_piece());
        assert_eq!(pace.window(now), 116);
        for _ in 0..40 {
            now += 200 * ms;
            pace.handle_answer(now, 100 * ms);
        }
        assert_eq!(pace.window(now), LEAST as u32, "others use the line");
        (0..100).for_each(|_| pace.handle_answer(now, 10 * ms));
        (0..1_000).for_each(|_| pace.handle_piece());
        assert!(pace.window(now) > 50, "the line is free again: {}", pace.window(now));
        let before = pace.window(now);
        (0..10).for_each(|_| pace.handle_loss(now + 200 * ms));
        assert_eq!(pace.window(now), before / 2, "one burst of losses counts once");
    }
}
