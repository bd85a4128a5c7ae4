//! The times of the mesh, and how they follow slow links.

use std::time::Duration;

use crate::base::time::Instant;

/// Number of slow round trips that the suspicion time lasts at least, at a node that rests.
const TRIPS: u32 = 10;
/// The longest suspicion time that slow round trips cause.
const STRETCHED_MAX: Duration = Duration::from_secs(30);
/// The time in which a slow round trip is forgotten. A queue that has run empty fills again with the next burst.
const FORGOTTEN_IN: Duration = Duration::from_secs(60);

/// The times that count for all peers. Their datagrams share this node's link, and so its queue.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timing {
    configured: Duration,
    usual_pace: Duration,
    /// Whether silent peers may rest, and slow round trips stretch the suspicion time.
    pub(super) rests: bool,
    /// The slowest recent round trip, as of `at`.
    trip: Duration,
    at: Instant,
}

impl Timing {
    pub(super) fn new(suspect_after: Duration) -> Timing {
        let usual_pace = (suspect_after / 16).clamp(Duration::from_millis(10), Duration::from_millis(250));
        Timing {
            configured: suspect_after,
            usual_pace,
            rests: false,
            trip: Duration::ZERO,
            at: Instant::ZERO,
        }
    }

    /// Notes a round trip, and lets the earlier ones fade.
    pub(super) fn note_trip(&mut self, now: Instant, trip: Duration) {
        let passed = now.since(self.at).min(FORGOTTEN_IN / 2);
        let faded = self.trip.as_micros() * passed.as_micros() / FORGOTTEN_IN.as_micros();
        if faded > 0 || trip >= self.trip {
            self.trip = trip.max(self.trip - Duration::from_micros(faded as u64));
            self.at = now;
        }
    }

    pub(super) fn suspect_after(&self) -> Duration {
        match self.rests {
            true => self.configured.max(STRETCHED_MAX.min(self.trip * TRIPS)),
            false => self.configured,
        }
    }

    /// The longest round trip that measures the network. During a longer one, a node was stopped.
    pub(super) fn longest_trip(&self) -> Duration {
        if self.rests { self.suspect_after() * 2 } else { self.configured }
    }

    /// The time between two heartbeats to a peer that expects them unasked.
    pub(super) fn usual_pace(&self) -> Duration {
        self.usual_pace
    }

    /// The time between two heartbeats that this node needs for itself.
    #[inline]
    pub(super) fn pace(&self) -> Duration {
        if self.rests {
            self.usual_pace + (self.suspect_after() - self.configured) / 16
        } else {
            self.usual_pace
        }
    }

    /// The shortest time between two datagrams with news about links.
    pub(super) fn flood_gap(&self) -> Duration {
        self.pace() / 4 + (self.suspect_after() - self.configured) / 16
    }

    /// Silence after which a link is down.
    ///
    /// It is five heartbeats, so that the link is noticed and avoided before its peer is suspected. With a longer
    /// suspicion time, a silent link gets more time as well.
    pub(super) fn silence(&self) -> Duration {
        self.suspect_after() * 5 / 16
    }

    /// The same without the effect of slow round trips.
    pub(super) fn usual_silence(&self) -> Duration {
        self.configured * 5 / 16
    }

    /// Time without proof after which other peers are preferred as relays.
    ///
    /// The news of a dead link usually spreads faster. But between some of the nodes that need it, there may be none
    /// to pass it on.
    pub(super) fn doubt_after(&self) -> Duration {
        self.suspect_after() * 7 / 16
    }

    /// Returns the wait before a repetition: at least `usual`, and long enough for an answer.
    pub(super) fn repeat_after(&self, usual: Duration) -> Duration {
        usual.max((self.trip * 5 / 4).min(self.suspect_after() / 8))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_round_trips_stretch_only_a_resting_node_and_fade() {
        let (ms, mut timing) = (Duration::from_millis, Timing::new(Duration::from_secs(2)));
        timing.note_trip(Instant::ZERO, ms(800));
        assert_eq!((timing.suspect_after(), timing.repeat_after(ms(100))), (ms(2_000), ms(250)));
        timing.rests = true;
        assert_eq!((timing.suspect_after(), timing.repeat_after(ms(100))), (ms(8_000), ms(1_000)));
        assert_eq!((timing.pace(), timing.usual_pace()), (ms(500), ms(125)));
        for second in 1..=120 {
            timing.note_trip(Instant::ZERO + ms(1_000) * second, ms(1));
        }
        assert_eq!(timing.suspect_after(), ms(2_000));
        timing.note_trip(Instant::ZERO + ms(121_000), ms(60_000));
        assert_eq!(timing.suspect_after(), STRETCHED_MAX);
    }
}
