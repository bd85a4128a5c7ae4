//! One direction of a link: whether this node receives from a peer directly, without a relay.
//!
//! Only numbered heartbeats and pings count, and each must be newer than all before: a datagram that was delayed in a
//! queue says nothing about the link's present state.
//!
//! Routes go by a link's [`Quality`]. Suspicion goes by proofs alone, and a good way around only extends its deadline.

use std::time::Duration;

use super::Record;
use super::thresholds::{ALIVE_AFTER, NUMBER_HOLDS, POOR_SILENCES, UNPROVEN_SILENCE};
use crate::base::time::Instant;
use crate::wire::mesh::{Neighbour, Ping};

/// The receiver's judgement of one direction of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Quality {
    /// Silence leads here. A probe leads to `Unproven`. The first heartbeat ever, or a series of them, leads to `Good`.
    #[default]
    Dead,
    /// The link is alive, but its [`Record`] has put it on probation.
    Poor,
    /// The sender only probes, less and less often, so the link may have died unnoticed. A heartbeat leads to `Good`.
    Unproven,
    Good,
}

impl Quality {
    /// Reads an entry of a set of links.
    pub(super) fn of(link: Neighbour) -> Quality {
        match link.way {
            Neighbour::UNHEARD => Quality::Dead,
            Neighbour::POOR.. => Quality::Poor,
            Neighbour::SLOW.. => Quality::Unproven,
            _ => Quality::Good,
        }
    }

    /// Whether nothing speaks against the link.
    pub(super) fn is_usable(self) -> bool {
        matches!(self, Quality::Unproven | Quality::Good)
    }
}

/// Whether a heartbeat is news, by its number; `newest` is the highest so far, and when it came.
///
/// A heartbeat that a queue has held back has a lower number. But a forged number may be higher than the peer will ever
/// come to, so it counts only until the peer had time to go on from it.
pub(super) fn is_news(newest: Option<(u64, Instant)>, now: Instant, pace: Duration, number: u64) -> bool {
    newest.is_none_or(|(newest, at)| newest < number || now.since(at) > pace * NUMBER_HOLDS)
}

#[derive(Clone, Debug, Default)]
pub(super) struct Link {
    /// The quality by arrivals alone, which is never `Poor`.
    liveness: Quality,
    /// The highest number that counts.
    newest: u64,
    /// When that number arrived.
    pub(super) heard_at: Option<Instant>,
    /// From when datagrams that arrive without a gap count as proof.
    since: Instant,
    /// Position, in the peer's list, of the address of this node that works.
    way: u8,
    /// `None` until the first heartbeat has come by any route. Before that, silence is no loss.
    pub(super) record: Option<Record>,
}

impl Link {
    pub(super) fn is_up(&self) -> bool {
        self.liveness != Quality::Dead
    }

    #[inline]
    pub(super) fn quality(&self) -> Quality {
        let is_poor = self.is_up() && self.record.as_ref().is_some_and(Record::is_poor);
        if is_poor { Quality::Poor } else { self.liveness }
    }

    /// Whether more heartbeats could show that the link is good.
    pub(super) fn needs_test(&self) -> bool {
        !self.quality().is_usable() && !self.record.as_ref().is_some_and(|record| record.is_late)
    }

    /// Whether the peer has said that it sends rarely.
    pub(super) fn is_rare(&self) -> bool {
        self.liveness == Quality::Unproven
    }

    /// Whether the link is avoided anyway, or has carried a heartbeat or ping since this time.
    pub(super) fn is_settled_since(&self, since: Instant) -> bool {
        !self.quality().is_usable() || self.heard_at.is_some_and(|at| at >= since)
    }

    /// Whether a heartbeat or ping has arrived over the link within `limit`.
    pub(super) fn is_heard(&self, now: Instant, limit: Duration) -> bool {
        self.heard_at.is_some_and(|at| now.since(at) < limit)
    }

    /// Returns the state that this node announces to others.
    pub(super) fn way(&self) -> u8 {
        match self.quality() {
            Quality::Dead => Neighbour::UNHEARD,
            Quality::Poor => self.way + Neighbour::POOR,
            Quality::Unproven => self.way + Neighbour::SLOW,
            Quality::Good => self.way,
        }
    }

    fn is_news(&self, now: Instant, pace: Duration, number: u64) -> bool {
        is_news(self.heard_at.map(|at| (self.newest, at)), now, pace, number)
    }

    /// Counts the round of a heartbeat or ping. Without a report, the rounds have gone on as the numbers have.
    pub(super) fn count_round(&mut self, now: Instant, pace: Duration, number: u64, reported: Option<u16>) {
        let is_news = self.is_news(now, pace, number);
        let Some(record) = &mut self.record else { return };
        let step = number.wrapping_sub(self.newest) as u16;
        match reported.or(record.newest.map(|newest| newest.wrapping_add(step))) {
            Some(round) if is_news => record.handle_round(round),
            Some(round) => record.handle_overtaken(round),
            None => {}
        }
        // After an outage, lucky datagrams must not make a lossy link look good. So a loss begins a proof of twice the length.
        if is_news && self.liveness == Quality::Dead && !record.is_poor() && record.has_just_lost() {
            self.since = now + pace * ALIVE_AFTER;
        }
    }

    /// Handles the number of a heartbeat or ping.
    fn handle_number(&mut self, now: Instant, pace: Duration, number: u64) {
        if !self.is_news(now, pace, number) {
            return;
        }
        self.newest = number;
        if self.heard_at.is_none_or(|at| now.since(at) > pace * ALIVE_AFTER) {
            self.since = now.max(self.since);
        }
        if self.heard_at.is_none() || now.since(self.since) >= pace * ALIVE_AFTER {
            self.go_up(now);
        }
        self.heard_at = Some(now);
    }

    fn go_up(&mut self, now: Instant) {
        if let (Quality::Dead, Some(record)) = (self.liveness, &mut self.record) {
            record.handle_return(now);
        }
        self.liveness = Quality::Good;
    }

    /// Handles a ping, which names the address of this node that it was sent to.
    pub(super) fn handle_ping(&mut self, now: Instant, pace: Duration, ping: Ping) {
        if ping.number != self.newest && !self.is_news(now, pace, ping.number) {
            return;
        }
        self.handle_number(now, pace, ping.number);
        if ping.slow {
            self.go_up(now);
            self.liveness = Quality::Unproven;
        } else if self.is_rare() {
            self.liveness = Quality::Good;
        }
        if self.way == 0 && ping.way < Neighbour::SLOW {
            self.way = ping.way;
        }
    }

    /// Handles a heartbeat, which means that the peer sends at its usual pace.
    pub(super) fn handle_hello(&mut self, now: Instant, pace: Duration, number: u64) {
        if self.is_rare() && self.is_news(now, pace, number) {
            self.liveness = Quality::Good;
        }
        self.handle_number(now, pace, number);
    }

    /// Returns the time at which the link goes down unless something arrives, which is expected from `since` on.
    pub(super) fn expires_at(&self, since: Instant, silence: Duration) -> Option<Instant> {
        let silence = match self.quality() {
            Quality::Dead => return None,
            Quality::Poor => silence * POOR_SILENCES,
            Quality::Unproven | Quality::Good => silence,
        };
        let silence = if self.is_rare() { silence.max(UNPROVEN_SILENCE) } else { silence };
        Some(self.heard_at?.max(since) + silence)
    }

    pub(super) fn go_down(&mut self) {
        debug_assert!(self.is_up(), "only a link that is up expires");
        self.liveness = Quality::Dead;
        self.way = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PACE: Duration = Duration::from_millis(100);
    const SILENCE: Duration = Duration::from_millis(500);

    impl Link {
        fn handle_timeout(&mut self, now: Instant, silence: Duration) {
            if self.expires_at(Instant::ZERO, silence).is_some_and(|at| at <= now) {
                self.go_down();
            }
        }
    }

    fn at(ms: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(ms)
    }

    /// Returns the state at `now` of a link over which heartbeats arrived at these times.
    fn heard(times: &[u64], now: u64) -> Link {
        let mut link = Link::default();
        for &time in times {
            link.handle_timeout(at(time), SILENCE);
            link.handle_hello(at(time), PACE, time + 1);
        }
        link.handle_timeout(at(now), SILENCE);
        link
    }

    #[test]
    fn a_link_is_up_at_once_and_down_after_silence() {
        assert!(!Link::default().is_up());
        assert!(heard(&[0], 499).is_up());
        assert!(!heard(&[0], 500).is_up());
        assert!(heard(&[0, 450], 949).is_up());
    }

    #[test]
    fn a_link_that_was_down_must_prove_itself() {
        assert!(!heard(&[0, 1_000, 1_001, 1_199], 1_199).is_up());
        assert!(heard(&[0, 1_000, 1_100, 1_200], 1_200).is_up());
        assert!(!heard(&[0, 1_000, 1_100, 1_301, 1_400], 1_400).is_up(), "a gap starts the proof again");
        assert!(heard(&[0, 1_000, 1_150, 1_350], 1_350).is_up());
    }

    #[test]
    fn a_link_that_was_down_is_not_good_while_it_loses_rounds() {
        let is_good_after = |rounds: &[u16]| {
            let mut link = Link { record: Some(Record::default()), ..heard(&[0], 1_000) };
            for &round in rounds {
                let (now, number) = (at(u64::from(round) * 100), u64::from(round));
                link.count_round(now, PACE, number, Some(round));
                link.handle_hello(now, PACE, number);
            }
            link.quality().is_usable()
        };
        assert!(is_good_after(&[10, 11, 12]));
        assert!(!is_good_after(&[10, 12, 13, 14]));
        assert!(is_good_after(&[10, 12, 13, 14, 15, 16]));
    }

    #[test]
    fn a_peer_that_announces_to_send_rarely_may_be_silent_for_longer() {
        let mut link = heard(&[0], 1_000);
        link.handle_ping(at(1_000), PACE, Ping { number: 2_000, way: 3, slow: true });
        assert!(link.is_up() && link.way() == 3 + Neighbour::SLOW);
        link.handle_timeout(at(5_400), SILENCE);
        assert!(link.is_up());
        link.handle_timeout(at(5_500), SILENCE);
        assert!(!link.is_up() && link.way() == Neighbour::UNHEARD);
        link.handle_ping(at(6_000), PACE, Ping { number: 2_001, way: 1, slow: true });
        link.handle_hello(at(6_000), PACE, 2_002);
        link.handle_timeout(at(6_500), SILENCE);
        assert!(!link.is_up(), "after a heartbeat the next one is due soon");
    }

    #[test]
    fn the_address_that_worked_first_is_kept() {
        let mut link = heard(&[0], 0);
        for (number, way) in [(2, 2), (3, 1)] {
            link.handle_ping(at(0), PACE, Ping { number, way, slow: false });
        }
        assert_eq!(link.way(), 2);
    }

    #[test]
    fn a_forged_number_counts_for_five_heartbeats() {
        let mut link = heard(&[0, 100], 100);
        link.handle_hello(at(150), PACE, u64::MAX);
        for time in (200..=1_200).step_by(100) {
            link.handle_timeout(at(time), SILENCE);
            link.handle_hello(at(time), PACE, time + 1);
        }
        assert!(link.is_up());
    }

    #[test]
    fn delayed_datagrams_do_not_count() {
        let mut link = heard(&[0, 100, 200], 200);
        for number in [1, 101, 200] {
            link.handle_hello(at(600), PACE, number);
            link.handle_ping(at(600), PACE, Ping { number, way: 1, slow: true });
        }
        link.handle_timeout(at(700), SILENCE);
        assert!(!link.is_up());
    }
}
