//! What the two ends of a link tell each other about it, and how its receiver judges it.
//!
//! The receiver judges each direction, because only it sees what arrives and when. Reports are about the link between the two
//! nodes alone, and set no timer. So a false one can only make its own sender look badly connected.

use std::time::Duration;

use super::Peer;
use super::thresholds::LAPSES_ADD_UP;
use super::timing::longest_trip;
use crate::base::time::Instant;
use crate::wire::mesh::{Echo, LinkReport};

impl Peer {
    /// Returns this node's report, without an echo.
    pub(super) fn report(&self, now: Instant) -> LinkReport {
        let loss = self.inward_loss(now).unwrap_or(0);
        LinkReport { round: self.reports.round, echo: None, loss, is_too_slow: self.is_too_slow() }
    }

    /// Returns the percentage of its recent rounds that were lost. On a link that is down, each heartbeat's time counts as one.
    pub(super) fn inward_loss(&self, now: Instant) -> Option<u8> {
        let record = self.link.record.as_ref()?;
        if self.link.is_up() {
            return Some(record.loss(0));
        }
        let silence = now.since(self.link.heard_at.unwrap_or(self.contact.wanted_at));
        Some(record.loss(self.heartbeats_in(silence)))
    }

    pub(super) fn heartbeats_in(&self, time: Duration) -> u32 {
        time.div_duration_f32(self.timing.pace()) as u32
    }

    /// Returns the report for the heartbeat that was made last, unless the peer can do without.
    pub(super) fn report_with_heartbeat(&mut self, now: Instant) -> Option<LinkReport> {
        self.link.record.as_ref()?;
        let report = self.report(now);
        let mut is_due = report.loss > 0 || report.is_too_slow;
        if self.is_direct() {
            let lead = Some((self.sent.newest() as u16).wrapping_sub(report.round));
            is_due |= lead != self.reports.reported_lead;
            self.reports.reported_lead = lead;
        }
        is_due.then_some(report)
    }

    /// Handles the report of a heartbeat with this number, or that it has none.
    pub(super) fn handle_report(&mut self, now: Instant, number: u64, report: Option<LinkReport>) {
        if self.is_newest(now, number) {
            self.reports.theirs = report.unwrap_or_default();
        }
    }

    /// Adds a heartbeat or ping that has come directly to the link's record. Call this before the link handles it.
    pub(super) fn judge_link(&mut self, now: Instant, number: u64, round: Option<u16>, echo: Option<Echo>) {
        let is_late = echo.and_then(|echo| self.is_late(now, echo));
        let lapse_memory = self.lapse_memory();
        // A paused peer's first answer is late. That is still its outage, and not a second lapse.
        let memory = if self.link.is_up() { lapse_memory } else { Duration::ZERO };
        if let (Some(is_late), Some(record)) = (is_late, &mut self.link.record) {
            record.handle_trip(now, is_late, memory);
        }
        self.link.count_round(now, self.timing.pace(), number, round);
        // Long round trips and losses together are the signs of a full queue. A detour would only add to it.
        if let (true, Some(record)) = (self.timing.is_stretched(), &mut self.link.record) {
            record.pardon(now, lapse_memory);
        }
    }

    /// Whether the round trip of an echo that has come directly is too long. `None` if it measures nothing.
    fn is_late(&self, now: Instant, echo: Echo) -> Option<bool> {
        let Some(sent) = self.sent.get(echo.number) else {
            // Its heartbeat is forgotten if many later ones have an echo.
            return self.sent.is_forgotten(echo.number).then_some(true);
        };
        let trip = sent.least_trip(now, Duration::from_micros(u64::from(echo.held_us)));
        let limit = self.timing.longest_trip();
        // If a relay carries the other direction, both links may be used again at the same moment. So each gets half.
        let half = longest_trip(self.timing.configured) / 2;
        // A slow route stretches the limit, but is no reason to change to a link that is many times as slow.
        let margin = self.timing.trip().clamp(half, limit / 2);
        let route = self.round_trip.rtt.map_or(trip, |rtt| rtt.smoothed);
        Some(trip > limit || !sent.is_direct && trip > route + margin)
    }

    pub(super) fn note_outage(&mut self, now: Instant) {
        let memory = self.lapse_memory();
        if let Some(record) = &mut self.link.record {
            record.handle_outage(now, memory);
        }
    }

    pub(super) fn lapse_memory(&self) -> Duration {
        self.timing.suspect_after() * LAPSES_ADD_UP
    }

    /// Whether its answers take too long for this node's suspicion time.
    pub(super) fn is_too_slow(&self) -> bool {
        let limit = longest_trip(self.suspect_after());
        self.timing.trip() > limit && self.round_trip.rtt.is_some_and(|rtt| rtt.smoothed > limit)
    }
}
