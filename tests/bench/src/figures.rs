//! The result of a run: a row of the table, or a JSON object.

use std::fmt;

use hdrhistogram::Histogram;
use serde::Serialize;

use super::options::BenchRun;

/// The columns' names and widths.
pub(crate) const HEAD: &str = "via     members order   bytes senders mode   deliveries/s   p50 us   p99 us   max us  \
    cpu us  datagrams  repeated   MiB  packets   bytes switches";

/// The figures of a run without errors.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct BenchFigures {
    #[serde(flatten)]
    pub(crate) run: BenchRun,
    /// Messages sent by all members together.
    pub(crate) sent: u64,
    /// Deliveries at all members together.
    pub(crate) deliveries: u64,
    /// Deliveries per second at the slowest member, from its first delivery to its last.
    pub(crate) deliveries_per_s: f64,
    /// Latency in paced runs.
    ///
    /// It counts from writing a line until another member's node has printed the `message`. With the library, it
    /// counts from `send` to the event.
    pub(crate) latency_us: Option<BenchLatency>,
    /// Processor time of all members per delivery.
    pub(crate) cpu_us_per_delivery: f64,
    /// UDP datagrams sent by all members.
    pub(crate) datagrams: u64,
    /// Messages, or fragments of them, that were sent again.
    pub(crate) retransmitted: u64,
    /// Peak memory of any node.
    pub(crate) peak_kib: u64,
    /// The cost on the wire, if the members have hosts of their own.
    #[serde(flatten)]
    pub(crate) wire: Option<WireCost>,
}

/// The cost of messages by the kernel's counters. Datagrams that leave together count as one, except with `--loss`.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct WireCost {
    /// Packets of all members for each message.
    pub(crate) packets_per_message: f64,
    /// Bytes that the senders send for each byte of text.
    pub(crate) bytes_per_byte: f64,
    /// Context switches of the members' threads for each message, voluntary or not.
    pub(crate) switches_per_message: f64,
}

/// Latencies in microseconds.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct BenchLatency {
    pub(crate) p50: f64,
    pub(crate) p99: f64,
    pub(crate) max: f64,
}

impl BenchLatency {
    /// Summarises a histogram of nanoseconds; `None` if it is empty.
    pub(crate) fn of(histogram: &Histogram<u64>) -> Option<BenchLatency> {
        let at = |quantile| histogram.value_at_quantile(quantile) as f64 / 1e3;
        let max = histogram.max() as f64 / 1e3;
        (!histogram.is_empty()).then(|| BenchLatency { p50: at(0.5), p99: at(0.99), max })
    }
}

/// Returns the first columns of a row, which identify the run.
pub(crate) fn name(run: &BenchRun) -> String {
    let BenchRun { via, members, order, size, senders, mode, .. } = run;
    format!("{via:7} {members:7} {order:6} {size:6} {senders:7} {mode:6}")
}

impl fmt::Display for BenchFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:12.0}", name(&self.run), self.deliveries_per_s)?;
        match self.latency_us {
            Some(BenchLatency { p50, p99, max }) => write!(f, " {p50:8.0} {p99:8.0} {max:8.0}")?,
            None => write!(f, " {0:>8} {0:>8} {0:>8}", "-")?,
        }
        let mib = self.peak_kib as f64 / 1024.0;
        let (cpu, datagrams, repeated) = (self.cpu_us_per_delivery, self.datagrams, self.retransmitted);
        write!(f, " {cpu:7.2} {datagrams:10} {repeated:9} {mib:5.1}")?;
        match self.wire {
            Some(wire) => write!(
                f,
                " {:8.1} {:7.2} {:8.1}",
                wire.packets_per_message, wire.bytes_per_byte, wire.switches_per_message
            ),
            None => write!(f, " {0:>8} {0:>7} {0:>8}", "-"),
        }
    }
}
