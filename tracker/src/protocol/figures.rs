//! The figures of a node's run, for the tracker and for programs that read them.

use serde::ser::SerializeMap as _;
use serde::{Deserialize, Serialize, Serializer};

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::limits::GROUPS_MAX;
use decury::base::list::List;
use decury::base::protocol_counts::ProtocolCounts;

/// The figures of a run, either current or final.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    /// Duration of the run, in microseconds.
    pub ran_us: u64,
    /// UDP datagrams sent.
    pub datagrams: u64,
    /// Totals of all groups and private messages.
    pub all: Tally,
    /// Totals of private messages.
    pub private: Tally,
    /// Totals of each group that the node has been in, by name.
    ///
    /// If there were more groups than fit, the list has the earliest ones.
    pub groups: List<(GroupName, Tally), GROUPS_MAX>,
}

/// Message counts, rates and latencies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub sent: u64,
    /// Messages delivered, including the node's own.
    pub received: u64,
    /// Time from the first delivery to the last, in microseconds.
    pub spanned_us: u64,
    /// Messages, or fragments of them, that were sent again.
    pub retransmitted: u64,
    /// Latency of the messages, if any was measured.
    pub latency: Option<Percentiles>,
    /// What the protocol has sent. Runs that were stored before release 0.6.0 lack it.
    ///
    /// The encoding of a tally is released, so this travels beside it, in [`RunCounts`].
    #[serde(skip)]
    pub protocol: Option<ProtocolCounts>,
}

/// The field `protocol` of each tally of a run: in total, in private, and for each group.
pub type RunCounts = List<Option<ProtocolCounts>, { GROUPS_MAX + 2 }>;

/// Percentiles of the latency, in microseconds.
///
/// Latency is the time from handing a message over for sending until its delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Percentiles {
    pub p50_us: u64,
    pub p99_us: u64,
    /// The 99th percentile of the error of the offset between the two clocks.
    pub clock_error_us: u64,
}

/// A run that has ended, as a tracker stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedRun {
    /// The run's number at the tracker, which rises with each report.
    pub number: u64,
    /// Time of the report in microseconds since 1970, by the tracker's clock.
    pub at_us: u64,
    pub user: UserName,
    pub incarnation: Incarnation,
    pub figures: Figures,
}

impl Figures {
    /// Returns what the encoding of these figures leaves out.
    pub fn counts(&self) -> RunCounts {
        let groups = self.groups.iter().map(|(_, tally)| tally);
        [&self.all, &self.private].into_iter().chain(groups).map(|tally| tally.protocol).collect()
    }

    /// Puts that back into decoded figures.
    #[must_use]
    pub fn with_counts(self, counts: &RunCounts) -> Figures {
        let mut counts = counts.iter().copied();
        let mut complete = |tally| Tally { protocol: counts.next().flatten(), ..tally };
        Figures {
            all: complete(self.all),
            private: complete(self.private),
            groups: self.groups.iter().map(|&(name, tally)| (name, complete(tally))).collect(),
            ..self
        }
    }
}

impl Tally {
    /// Number of messages sent and received together.
    pub fn total(&self) -> u64 {
        self.sent.saturating_add(self.received)
    }

    /// Number of retransmissions of any kind, as far as they are known.
    pub fn sent_again(&self) -> u64 {
        self.protocol.map_or(self.retransmitted, |protocol| protocol.retransmissions)
    }

    /// Deliveries per second between the first and the last, or zero if no time passed.
    pub fn messages_per_s(&self) -> f64 {
        let intervals = self.received.saturating_sub(1) as f64;
        if self.spanned_us == 0 { 0.0 } else { intervals * 1_000_000.0 / self.spanned_us as f64 }
    }
}

/// Figures under the names by which programs read them, serialised as a map.
///
/// The keys are `sent`, `received`, `total`, `messages_per_s`, `latency_us` (`p50`, `p99`, `clock_error_us`; null if
/// nothing was measured), `retransmitted`, `protocol`, `datagrams` and `ran_us`. `private`, and each group by
/// name in `per_group`, have the same keys except the last two.
#[derive(Clone, Debug, Serialize)]
pub struct Readable<'a> {
    #[serde(flatten)]
    all: ReadableTally,
    datagrams: u64,
    ran_us: u64,
    #[serde(serialize_with = "by_name")]
    per_group: &'a [(GroupName, Tally)],
    private: ReadableTally,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct ReadableTally {
    sent: u64,
    received: u64,
    total: u64,
    messages_per_s: f64,
    latency_us: ReadableLatency,
    retransmitted: u64,
    protocol: Option<ProtocolCounts>,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct ReadableLatency {
    p50: Option<u64>,
    p99: Option<u64>,
    clock_error_us: Option<u64>,
}

impl<'a> From<&'a Figures> for Readable<'a> {
    fn from(figures: &'a Figures) -> Readable<'a> {
        let Figures { ran_us, datagrams, all, private, groups } = figures;
        Readable {
            all: all.into(),
            datagrams: *datagrams,
            ran_us: *ran_us,
            per_group: groups,
            private: private.into(),
        }
    }
}

impl From<&Tally> for ReadableTally {
    fn from(tally: &Tally) -> ReadableTally {
        let latency = tally.latency;
        ReadableTally {
            sent: tally.sent,
            received: tally.received,
            total: tally.total(),
            messages_per_s: (tally.messages_per_s() * 10.0).round() / 10.0,
            latency_us: ReadableLatency {
                p50: latency.map(|latency| latency.p50_us),
                p99: latency.map(|latency| latency.p99_us),
                clock_error_us: latency.map(|latency| latency.clock_error_us),
            },
            retransmitted: tally.retransmitted,
            protocol: tally.protocol,
        }
    }
}

fn by_name<S: Serializer>(groups: &[(GroupName, Tally)], serializer: S) -> Result<S::Ok, S::Error> {
    let mut map = serializer.serialize_map(Some(groups.len()))?;
    for (name, tally) in groups {
        map.serialize_entry(name, &ReadableTally::from(tally))?;
    }
    map.end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throughput_counts_the_intervals_between_deliveries() {
        let tally = |received, spanned_us| Tally { received, spanned_us, ..Tally::default() };
        for (received, spanned_us, rate) in
            [(0, 0, 0.0), (1, 0, 0.0), (5, 0, 0.0), (2, 1_000_000, 1.0), (101, 50_000, 2_000.0)]
        {
            assert_eq!(tally(received, spanned_us).messages_per_s(), rate);
        }
        assert!(tally(u64::MAX, 1).messages_per_s().is_finite());
        assert_eq!(Tally { sent: u64::MAX, received: 1, ..Tally::default() }.total(), u64::MAX);
    }
}
