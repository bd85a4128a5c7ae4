//! The recent record of one direction of a link, which says whether the link is *poor*: alive, but not reliable enough to
//! prove life within the suspicion time.
//!
//! The peer numbers the *rounds* in which it sends something over the link, usually one for each heartbeat. Many lost rounds
//! make the link poor, and so do two *lapses*: silences that take it down, or round trips that are too long. It is then on
//! probation. Without such hysteresis, routes would follow every lucky datagram (RFC 8966, appendix A.3).

use std::time::Duration;

use super::thresholds::{
    BURST, FLAPPING, LASTING_LOSS, LOSSY, PROBATION, RECENT, SHORT_PROBATION, STILL_LOSSY,
};
use crate::base::time::Instant;
use crate::wire::mesh::LinkReport;

#[derive(Clone, Debug, Default)]
pub(super) struct Record {
    /// The newest round that has arrived.
    pub(super) newest: Option<u16>,
    /// A bit for each of the last rounds, the newest lowest. It is set if the round was lost.
    lost: u64,
    /// Number of rounds that `lost` covers.
    rounds: u32,
    /// Number of rounds that must still arrive before the link is good.
    probation: u8,
    /// When the link last had a lapse, or came back from one.
    troubled_at: Option<Instant>,
    /// Number of outages that have each come soon after the lapse before.
    outages: u8,
    /// Whether the next gap in the rounds is an outage that is forgiven.
    forgives_gap: bool,
    /// Whether the last round trip was too long.
    pub(super) is_late: bool,
}

impl Record {
    pub(super) fn is_poor(&self) -> bool {
        self.probation > 0
    }

    /// Whether the link loses much at present, and has not only done so earlier.
    pub(super) fn is_lossy(&self) -> bool {
        self.recently_lost() >= STILL_LOSSY
    }

    /// The percentage of the last 64 rounds that were lost, if so many more have been since the last arrival.
    pub(super) fn loss(&self, missed: u32) -> u8 {
        let missed = missed.min(u64::BITS);
        let lost = self.lost.unbounded_shl(missed).count_ones() + missed;
        (lost * 100 / (self.rounds + missed).clamp(1, u64::BITS)) as u8
    }

    /// Whether the round before the newest one was lost.
    pub(super) fn has_just_lost(&self) -> bool {
        self.lost & 0b10 != 0
    }

    fn recently_lost(&self) -> u32 {
        (self.lost & ((1 << RECENT) - 1)).count_ones()
    }

    /// Handles the arrival of a round. Those between the last one and this one are lost.
    pub(super) fn handle_round(&mut self, round: u16) {
        let step = self.newest.replace(round).map_or(1, |newest| round.wrapping_sub(newest));
        // A round may arrive at several addresses. After a miscount, it may even seem to be an earlier one.
        if step == 0 || step > u16::MAX / 2 {
            return;
        }
        let missed = if self.forgives_gap { 0 } else { u32::from(step - 1) };
        self.forgives_gap = false;
        for _ in 0..missed.min(u64::BITS) {
            self.lost = self.lost << 1 | 1;
        }
        self.lost <<= 1;
        self.rounds = u64::BITS.min(self.rounds + missed + 1);

        let limit = if self.probation > SHORT_PROBATION { STILL_LOSSY } else { LOSSY };
        if self.recently_lost() >= limit {
            self.probation = PROBATION;
        } else if !self.is_late {
            self.probation = self.probation.saturating_sub(1);
        }
    }

    /// Handles the arrival of a round that a later one has overtaken. It is not lost after all.
    pub(super) fn handle_overtaken(&mut self, round: u16) {
        if let Some(newest) = self.newest {
            self.lost &= !1_u64.unbounded_shl(u32::from(newest.wrapping_sub(round)));
        }
    }

    /// Handles a round trip that has ended over the link. Lapses within `memory` of each other add up.
    pub(super) fn handle_trip(&mut self, now: Instant, is_late: bool, memory: Duration) {
        self.is_late = is_late;
        if is_late {
            self.probation = self.probation.max(SHORT_PROBATION);
            self.handle_lapse(now, memory);
        }
    }

    /// Ends the probation, unless the link is late, or keeps going down.
    pub(super) fn pardon(&mut self, now: Instant, memory: Duration) {
        // A poor link may be silent for longer before it is down, so further outages may only show as losses.
        let is_failing = self.is_troubled(now, memory) || self.loss(0) >= LASTING_LOSS;
        let is_flapping = self.outages >= FLAPPING && is_failing;
        if !self.is_late && !is_flapping {
            self.probation = 0;
        }
    }

    fn is_troubled(&self, now: Instant, memory: Duration) -> bool {
        self.troubled_at.is_some_and(|at| now.since(at) < memory)
    }

    /// Handles that the link has gone down.
    pub(super) fn handle_outage(&mut self, now: Instant, memory: Duration) {
        self.outages = if self.is_troubled(now, memory) { self.outages.saturating_add(1) } else { 1 };
        self.handle_lapse(now, memory);
        self.forgives_gap = !self.is_poor();
    }

    /// Handles that the link is up again.
    pub(super) fn handle_return(&mut self, now: Instant) {
        if self.troubled_at.is_some() {
            self.troubled_at = Some(now);
        }
    }

    fn handle_lapse(&mut self, now: Instant, memory: Duration) {
        match self.troubled_at.map(|at| now.since(at)) {
            // These are the consequences of one pause.
            Some(since) if since < BURST => return,
            Some(since) if since < memory => self.probation = PROBATION,
            Some(_) | None => {}
        }
        self.troubled_at = Some(now);
    }
}

/// The record of the heartbeats that relays bring. It gives the loss of a route, and no route follows it.
#[derive(Clone, Debug, Default)]
pub(super) struct RouteRecord {
    pub(super) record: Record,
    /// The number of the newest heartbeat, and the peer's round on the direct link at that time.
    newest: Option<(u64, u16)>,
}

impl RouteRecord {
    /// Handles a heartbeat. Pings on the direct link take numbers too, so a gap in the numbers is not the count of lost ones.
    ///
    /// A peer that is in touch sends a heartbeat for each number beyond its rounds. Otherwise it sends one with each round.
    pub(super) fn handle_heartbeat(&mut self, number: u64, report: Option<LinkReport>) {
        let Some(LinkReport { round, .. }) = report else { return };
        let (last_number, last_round) = self.newest.unwrap_or((number.saturating_sub(1), round));
        if number <= last_number {
            return;
        }
        let rounds = u64::from(round.wrapping_sub(last_round));
        let sent = (number - last_number).saturating_sub(rounds).max(rounds).min(u64::BITS.into());
        self.newest = Some((number, round));
        self.record.handle_round(self.record.newest.unwrap_or(0).wrapping_add(sent as u16));
    }
}

/// The reports of this node and of a peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Reports {
    /// The number of this node's rounds on the direct link.
    pub(super) round: u16,
    /// How far the numbers of heartbeats were ahead of that, when a heartbeat last had a report.
    pub(super) reported_lead: Option<u16>,
    /// The peer's newest report.
    pub(super) theirs: LinkReport,
    /// The record of its heartbeats that relays have brought since its direct link was last up.
    pub(super) relayed: Option<RouteRecord>,
}

impl Reports {
    pub(super) fn begin_round(&mut self) {
        self.round = self.round.wrapping_add(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    const MEMORY: Duration = Duration::from_secs(8);

    fn at(seconds: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(seconds)
    }

    /// Returns the percentage of the time for which a link with this loss is poor.
    fn poor_share(percent: u64) -> usize {
        let (mut record, mut rng) = (Record::default(), Rng::from_seed(percent));
        let is_poor = |round: &u16| {
            if !rng.chance(percent, 100) {
                record.handle_round(*round);
            }
            record.is_poor()
        };
        (0..50_000).filter(is_poor).count() / 500
    }

    #[test]
    fn a_link_is_poor_for_as_long_as_it_loses_much() {
        assert_eq!([0, 10].map(poor_share), [0, 0]);
        assert!(poor_share(20) < 10);
        assert_eq!([50, 90].map(poor_share), [99, 99]);
    }

    #[test]
    fn one_outage_is_forgiven_and_the_next_one_costs_a_probation() {
        let mut record = Record::default();
        record.handle_round(u16::MAX);
        record.handle_outage(at(1), MEMORY);
        record.handle_round(500);
        record.handle_return(at(60));
        assert_eq!((record.is_poor(), record.loss(0)), (false, 0));

        record.handle_outage(at(63), MEMORY);
        let mut rounds = 525..;
        while record.is_poor() {
            record.handle_round(rounds.next().unwrap());
        }
        assert_eq!(rounds.start - 525, u16::from(PROBATION) + (RECENT - STILL_LOSSY) as u16);
    }

    #[test]
    fn a_link_stays_poor_while_it_is_late() {
        let mut record = Record::default();
        for round in 0..1_000 {
            record.handle_trip(at(u64::from(round) * 20), true, MEMORY);
            record.handle_round(round);
            assert!(record.is_poor());
        }
    }
}
