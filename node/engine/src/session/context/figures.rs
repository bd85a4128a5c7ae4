//! Statistics of a run: messages, throughput and latency, in total, in private, and for each group.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::limits::GROUPS_MAX;
use decury::base::time::Instant;
use decury::endpoint::{Endpoint, Latency};
use decury::group::Counts;
use decury_tracker::protocol::figures::{Figures, Percentiles, Tally};
use hdrhistogram::Histogram;

/// The longest time recorded: an hour, in microseconds. Longer times count as this.
const LONGEST_US: u64 = 3_600_000_000;
/// Significant digits of a time: an error of at most 1 %, in some 13 KiB.
const DIGITS: u8 = 2;

/// Statistics that are collected during a run.
///
/// Memory is limited: groups beyond those that a report has room for only count in the total.
#[derive(Clone, Debug)]
pub(crate) struct RunStatistics {
    since: Instant,
    all: GroupFigures,
    private: GroupFigures,
    groups: BTreeMap<GroupName, GroupFigures>,
    /// The user's messages that were neither sent nor kept, for lack of time or room.
    pub(super) dropped: u64,
}

#[derive(Clone, Debug, Default)]
struct GroupFigures {
    sent: u64,
    received: u64,
    /// When the first and the last message were delivered.
    deliveries: Option<(Instant, Instant)>,
    latencies: Option<Box<Latencies>>,
}

/// Latencies and clock errors, in microseconds.
#[derive(Clone, Debug)]
struct Latencies {
    times: Histogram<u32>,
    clock_errors: Histogram<u32>,
}

impl RunStatistics {
    pub(crate) fn new(now: Instant) -> RunStatistics {
        let (all, private) = Default::default();
        RunStatistics { since: now, all, private, groups: BTreeMap::new(), dropped: 0 }
    }

    /// Counts a message sent to a group, or in private.
    pub(crate) fn sent(&mut self, group: Option<GroupName>) {
        self.all.sent += 1;
        if let Some(figures) = self.group_figures(group) {
            figures.sent += 1;
        }
    }

    /// Counts a message received in a group or in private, with its latency if that was measured.
    pub(crate) fn received(&mut self, now: Instant, group: Option<GroupName>, latency: Option<Latency>) {
        self.all.receive(now, latency);
        if let Some(figures) = self.group_figures(group) {
            figures.receive(now, latency);
        }
    }

    fn group_figures(&mut self, group: Option<GroupName>) -> Option<&mut GroupFigures> {
        let Some(group) = group else { return Some(&mut self.private) };
        if self.groups.len() >= GROUPS_MAX && !self.groups.contains_key(&group) {
            return None;
        }
        Some(self.groups.entry(group).or_default())
    }

    /// Returns the statistics so far.
    pub(crate) fn figures(&self, now: Instant, endpoint: &Endpoint) -> Figures {
        let groups =
            self.groups.iter().map(|(&group, figures)| (group, figures.tally(endpoint.group_counts(group))));
        // Private conversations also carry the nodes' own notes, whose number no one could predict.
        Figures {
            ran_us: micros(now.since(self.since)),
            datagrams: endpoint.stats().datagrams_sent,
            all: self.all.tally(endpoint.counts_of_groups()),
            private: self.private.tally(Counts::default()),
            groups: groups.collect(),
        }
    }
}

impl GroupFigures {
    fn receive(&mut self, now: Instant, latency: Option<Latency>) {
        self.received += 1;
        let first = self.deliveries.map_or(now, |(first, _)| first);
        self.deliveries = Some((first, now));
        let Some(latency) = latency else { return };
        if self.latencies.is_none() {
            self.latencies = Latencies::new().map(Box::new);
        }
        if let Some(latencies) = &mut self.latencies {
            latencies.record(latency);
        }
    }

    fn tally(&self, counts: Counts) -> Tally {
        let spanned = self.deliveries.map_or(Duration::ZERO, |(first, last)| last.since(first));
        let latency = self.latencies.as_ref().map(|latencies| latencies.percentiles());
        Tally {
            sent: self.sent,
            received: self.received,
            spanned_us: micros(spanned),
            retransmitted: counts.multicast.repeated,
            latency,
            protocol: Some(counts.protocol),
        }
    }
}

impl Latencies {
    /// Returns `None` only if the constant bounds were invalid.
    fn new() -> Option<Latencies> {
        let times = Histogram::new_with_bounds(1, LONGEST_US, DIGITS).ok()?;
        Some(Latencies { clock_errors: times.clone(), times })
    }

    fn record(&mut self, latency: Latency) {
        for (histogram, time) in
            [(&mut self.times, latency.time), (&mut self.clock_errors, latency.clock_error)]
        {
            histogram.saturating_record(micros(time).min(LONGEST_US));
        }
    }

    fn percentiles(&self) -> Percentiles {
        Percentiles {
            p50_us: self.times.value_at_quantile(0.5),
            p99_us: self.times.value_at_quantile(0.99),
            clock_error_us: self.clock_errors.value_at_quantile(0.99),
        }
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(micros: u64) -> Instant {
        Instant::from_micros(micros)
    }

    fn took(time_us: u64, error_us: u64) -> Option<Latency> {
        let time = Duration::from_micros(time_us);
        Some(Latency { time, clock_error: Duration::from_micros(error_us) })
    }

    #[test]
    fn percentiles_are_right_within_one_percent() {
        let mut figures = GroupFigures::default();
        for sample in 1..=1_000 {
            figures.receive(at(sample), took(sample * 10, sample / 100));
        }
        let latency = figures.tally(Counts::default()).latency.unwrap();
        assert!(latency.p50_us.abs_diff(5_000) <= 50, "{latency:?}");
        assert!(latency.p99_us.abs_diff(9_900) <= 99, "{latency:?}");
        assert_eq!(latency.clock_error_us, 9);
    }

    #[test]
    fn times_beyond_the_longest_count_as_the_longest() {
        let mut figures = GroupFigures::default();
        figures.receive(at(0), took(u64::MAX, u64::MAX));
        figures.receive(at(0), took(0, 0));
        let latency = figures.tally(Counts::default()).latency.unwrap();
        assert!(latency.p99_us.abs_diff(LONGEST_US) <= LONGEST_US / 100, "{latency:?}");
        assert!(latency.p50_us <= 1, "{latency:?}");
    }

    #[test]
    fn groups_beyond_the_limit_only_count_in_the_total() {
        let mut statistics = RunStatistics::new(at(0));
        for number in 0..2 * GROUPS_MAX {
            statistics.sent(format!("g{number}").parse().ok());
        }
        statistics.received(at(1), "g0".parse().ok(), None);
        statistics.received(at(3), None, took(7, 1));
        assert_eq!((statistics.groups.len(), statistics.all.sent), (GROUPS_MAX, 2 * GROUPS_MAX as u64));
        let mut counts = Counts::default();
        counts.multicast.repeated = 4;
        let whole = statistics.all.tally(counts);
        assert_eq!((whole.received, whole.spanned_us, whole.retransmitted), (2, 2, 4));
        let private = statistics.private.tally(Counts::default());
        assert_eq!((private.received, private.sent), (1, 0));
        assert_eq!(statistics.groups[&"g0".parse().unwrap()].tally(Counts::default()).latency, None);
    }
}
