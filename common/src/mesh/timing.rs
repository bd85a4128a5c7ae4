//! The times of the mesh, and how they follow slow round trips.
//!
//! Each peer has its own, so a slow one never delays the detection of another's crash. They stretch at a node that rests,
//! and at one that no peer answers in time. If all peers look slow, the fault is probably this node's own (Dadgar, Phillips
//! and Currey, *Lifeguard*, 2018), and to suspect them all would protect no one.
//!
//! At a node that rests, losses leave the link to a slow peer good, since a detour would add to the queue.

use std::time::Duration;

use super::thresholds::{
    DEAD_AFTER, DOUBT_AFTER, FORGOTTEN_IN, LONGEST_TRIP, PACE, PACE_MAX, PACE_MIN, RELAYED_TRIPS,
    REPEAT_WITHIN, RESTING_FORGOTTEN_IN, STRETCHED_MAX, STRETCHED_TRIPS,
};
use crate::base::time::Instant;

/// The times for one peer, or for what concerns all peers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timing {
    pub(super) configured: Duration,
    /// The time between two heartbeats to a peer that expects them unasked.
    pub(super) usual_pace: Duration,
    /// The suspicion time in force.
    suspect_after: Duration,
    /// The least time between two probes, or two datagrams with sets of links. It is zero for a quick peer. Long round trips may
    /// be the sign of a full queue, and this node must not keep it full, stretched or not.
    pub(super) back_off: Duration,
    /// Whether this node lets silent peers rest.
    pub(super) rests: bool,
    /// Whether no peer answers this node in time.
    pub(super) is_isolated: bool,
    /// The round trip of this node's slowest good link. Any route may begin with that.
    pub(super) first_link: Duration,
    /// The slowest recent round trip, as of `at`.
    trip: Duration,
    at: Instant,
}

impl Timing {
    pub(super) fn new(suspect_after: Duration) -> Timing {
        let usual_pace = PACE.of(suspect_after).clamp(PACE_MIN, PACE_MAX);
        Timing {
            configured: suspect_after,
            usual_pace,
            suspect_after,
            back_off: Duration::ZERO,
            rests: false,
            is_isolated: false,
            first_link: Duration::ZERO,
            trip: Duration::ZERO,
            at: Instant::ZERO,
        }
    }

    /// Notes a round trip, and lets the earlier ones fade.
    pub(super) fn note_trip(&mut self, now: Instant, trip: Duration) {
        let forgotten_in = if self.rests { RESTING_FORGOTTEN_IN } else { FORGOTTEN_IN };
        let passed = now.since(self.at).min(forgotten_in / 2);
        let faded = self.trip.as_micros() * passed.as_micros() / forgotten_in.as_micros();
        if faded > 0 || trip >= self.trip {
            self.trip = trip.max(self.trip - Duration::from_micros(faded as u64));
            self.at = now;
            self.stretch();
        }
    }

    /// Forgets all round trips.
    pub(super) fn forget_trips(&mut self) {
        self.trip = Duration::ZERO;
        self.stretch();
    }

    pub(super) fn set_isolated(&mut self, is_isolated: bool) {
        self.is_isolated = is_isolated;
        self.stretch();
    }

    fn stretch(&mut self) {
        let may_stretch = self.rests || self.is_isolated && !self.is_timely();
        let stretched = self.configured.max(stretched_by(self.trip));
        self.suspect_after = if may_stretch { stretched } else { self.configured };
        self.back_off = PACE.of(stretched - self.configured);
    }

    /// Whether slow round trips have lengthened the suspicion time.
    pub(super) fn is_stretched(&self) -> bool {
        self.suspect_after > self.configured
    }

    /// Returns the suspicion time on a route of so many good links.
    #[inline]
    pub(super) fn suspect_after_over(&self, hops: u32) -> Duration {
        if hops > 1 { self.suspect_after.max(self.allowed_behind(hops - 1)) } else { self.suspect_after }
    }

    /// Returns the time for a peer behind so many relays. The link after each may take a good round trip.
    ///
    /// The first link gets only what it needs. A relay that rests calls even a very slow link good, and the member
    /// behind it must not use the rest.
    fn allowed_behind(&self, relays: u32) -> Duration {
        let first = (self.first_link * RELAYED_TRIPS).min(self.configured);
        (self.trip * RELAYED_TRIPS).min(first + self.configured * relays)
    }

    /// The slowest recent round trip.
    pub(super) fn trip(&self) -> Duration {
        self.trip
    }

    /// Whether the configured suspicion time is enough for the recent round trips.
    pub(super) fn is_timely(&self) -> bool {
        self.trip <= longest_trip(self.configured)
    }

    /// Limits a sample, which sets timers for repetitions. A peer can make a round trip look as long as it likes.
    pub(super) fn plausible(&self, trip: Duration) -> Duration {
        trip.min(self.configured.max(STRETCHED_MAX))
    }

    pub(super) fn suspect_after(&self) -> Duration {
        self.suspect_after
    }

    /// The longest round trip that the suspicion time in force allows.
    pub(super) fn longest_trip(&self) -> Duration {
        longest_trip(self.suspect_after)
    }

    /// The time between two heartbeats that this node needs for itself.
    #[inline]
    pub(super) fn pace(&self) -> Duration {
        if self.is_stretched() { self.usual_pace + self.back_off } else { self.usual_pace }
    }

    /// The shortest time between two datagrams with news about links.
    pub(super) fn flood_gap(&self) -> Duration {
        (self.usual_pace + self.back_off) / 4 + self.back_off
    }

    /// Silence after which a link is down.
    pub(super) fn silence(&self) -> Duration {
        DEAD_AFTER.of(self.suspect_after)
    }

    /// Time without proof after which a peer is doubted. Even the newest proof is as old as a round trip.
    pub(super) fn doubt_after(&self, hops: u32) -> Duration {
        (self.trip + self.silence()).clamp(DOUBT_AFTER.of(self.suspect_after), self.suspect_after_over(hops))
    }

    /// Returns the wait before a repetition: at least `usual`, and long enough for an answer.
    pub(super) fn repeat_after(&self, usual: Duration) -> Duration {
        usual.max((self.trip * 5 / 4).min(REPEAT_WITHIN.of(self.suspect_after)))
    }
}

/// Returns the suspicion time that a slow round trip calls for.
pub(super) fn stretched_by(trip: Duration) -> Duration {
    STRETCHED_MAX.min(trip.saturating_mul(STRETCHED_TRIPS))
}

/// Returns the longest round trip that proves life reliably within a suspicion time.
pub fn longest_trip(suspect_after: Duration) -> Duration {
    LONGEST_TRIP.of(suspect_after)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_round_trips_stretch_a_resting_node_and_fade() {
        let (ms, mut timing) = (Duration::from_millis, Timing::new(Duration::from_secs(2)));
        timing.note_trip(Instant::ZERO, ms(800));
        assert_eq!((timing.suspect_after(), timing.repeat_after(ms(100))), (ms(2_000), ms(250)));
        timing.rests = true;
        timing.note_trip(Instant::ZERO, ms(800));
        assert_eq!((timing.suspect_after(), timing.repeat_after(ms(100))), (ms(8_000), ms(1_000)));
        assert_eq!((timing.pace(), timing.usual_pace), (ms(500), ms(125)));
        for second in 1..=120 {
            timing.note_trip(Instant::ZERO + ms(1_000) * second, ms(1));
        }
        assert_eq!(timing.suspect_after(), ms(2_000));
        timing.note_trip(Instant::ZERO + ms(121_000), ms(60_000));
        assert_eq!(timing.suspect_after(), STRETCHED_MAX);
    }

    #[test]
    fn an_isolated_node_stretches_only_for_a_round_trip_that_needs_it() {
        let (ms, mut timing) = (Duration::from_millis, Timing::new(Duration::from_secs(2)));
        timing.set_isolated(true);
        timing.note_trip(Instant::ZERO, ms(1_400));
        assert_eq!(timing.suspect_after(), ms(2_000));
        timing.note_trip(Instant::ZERO, ms(2_000));
        assert_eq!(timing.suspect_after(), ms(20_000));
        timing.set_isolated(false);
        assert_eq!(timing.suspect_after(), ms(2_000));
    }
}
