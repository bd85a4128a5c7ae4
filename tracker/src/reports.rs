//! `tracker reports`: queries a tracker for the reported runs, and prints them.

use std::io::{self, Write};
use std::net::SocketAddr;

use decury::base::id::{Incarnation, UserName};
use decury::base::protocol_counts::ProtocolCounts;
use decury::base::time::Instant;
use decury::identity::KeyPair;
use decury::io::{SystemClock, random_bytes};
use serde::Serialize;

use crate::ask::{AskError, ask};
use crate::protocol::figures::{Readable, ReportedRun};
use crate::protocol::messages::{TrackerAnswer, TrackerRequest};
use crate::protocol::token::TrackerToken;

/// Queries the trackers for the runs, and writes them to `out`: one JSON object per line, or a table.
pub fn show(
    trackers: &[SocketAddr],
    token: Option<TrackerToken>,
    json: bool,
    out: &mut impl Write,
) -> Result<(), AskError> {
    let answers =
        ask(trackers, KeyPair::from_bytes(random_bytes()?), token, TrackerRequest::Runs { after: None })?;
    let runs = answers.into_iter().filter_map(|answer| match answer {
        TrackerAnswer::Runs { runs, .. } => Some(runs),
        _ => None,
    });
    let runs: Vec<ReportedRun> = runs.flatten().collect();
    let now_us = SystemClock::start().unix_micros(Instant::ZERO);
    let written = if json { lines(&runs, out) } else { table(&runs, now_us, out) };
    written.and_then(|()| out.flush()).map_err(AskError::Output)
}

#[derive(Serialize)]
struct ReportLine<'a> {
    number: u64,
    at: u64,
    user: UserName,
    #[serde(serialize_with = "as_text")]
    incarnation: Incarnation,
    #[serde(flatten)]
    figures: Readable<'a>,
}

fn as_text<S: serde::Serializer>(incarnation: &Incarnation, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(incarnation)
}

fn lines(runs: &[ReportedRun], out: &mut impl Write) -> io::Result<()> {
    for run in runs {
        let ReportedRun { number, at_us: at, user, incarnation, figures } = run;
        let (number, at, user, incarnation) = (*number, *at, *user, *incarnation);
        serde_json::to_writer(
            &mut *out,
            &ReportLine { number, at, user, incarnation, figures: figures.into() },
        )?;
        out.write_all(b"\n")?;
    }
    Ok(())
}

const COLUMNS: [&str; 14] = [
    "user",
    "ended",
    "ran",
    "sent",
    "delivered",
    "per s",
    "p50 ms",
    "p99 ms",
    "+- ms",
    "data",
    "acks",
    "proposals",
    "decisions",
    "sent again",
];

type Row = [String; COLUMNS.len()];

fn table(runs: &[ReportedRun], now_us: u64, out: &mut impl Write) -> io::Result<()> {
    if runs.is_empty() {
        return writeln!(out, "no reports yet");
    }
    let head = COLUMNS.map(str::to_owned);
    let rows: Vec<Row> = std::iter::once(head).chain(runs.iter().map(|run| row(run, now_us))).collect();
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let widths: [usize; COLUMNS.len()] = std::array::from_fn(width);
    for row in &rows {
        let cells = row.iter().zip(widths).enumerate().map(|(column, (cell, width))| match column {
            0 => format!("{cell:<width$}"),
            _ => format!("{cell:>width$}"),
        });
        writeln!(out, "{}", cells.collect::<Vec<_>>().join("  "))?;
    }
    Ok(())
}

fn row(run: &ReportedRun, now_us: u64) -> Row {
    let all = &run.figures.all;
    let latency = |of: fn(&crate::protocol::figures::Percentiles) -> u64| match &all.latency {
        Some(latency) => format!("{:.2}", of(latency) as f64 / 1_000.0),
        None => "-".to_owned(),
    };
    let protocol = |of: fn(ProtocolCounts) -> u64| match all.protocol {
        Some(protocol) => of(protocol).to_string(),
        None => "-".to_owned(),
    };
    [
        run.user.to_string(),
        format!("{} ago", roughly(now_us.saturating_sub(run.at_us))),
        roughly(run.figures.ran_us),
        all.sent.to_string(),
        all.received.to_string(),
        format!("{:.1}", all.messages_per_s()),
        latency(|latency| latency.p50_us),
        latency(|latency| latency.p99_us),
        latency(|latency| latency.clock_error_us),
        protocol(|protocol| protocol.data),
        protocol(|protocol| protocol.acknowledgements),
        protocol(|protocol| protocol.proposals),
        protocol(|protocol| protocol.decisions),
        all.sent_again().to_string(),
    ]
}

/// Formats a time in the largest unit that gives a number of at least two.
pub(crate) fn roughly(micros: u64) -> String {
    let seconds = micros / 1_000_000;
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        7_200..172_800 => format!("{} h", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use crate::protocol::figures::{Figures, Percentiles, Tally};

    use super::*;

    fn run() -> ReportedRun {
        let latency = Some(Percentiles { p50_us: 310, p99_us: 1_250, clock_error_us: 40 });
        let protocol = Some(ProtocolCounts {
            data: 4,
            acknowledgements: 5,
            proposals: 1,
            decisions: 4,
            retransmissions: 2,
        });
        let all = Tally { sent: 2, received: 3, spanned_us: 1_000_000, retransmitted: 1, latency, protocol };
        let groups = std::iter::once(("lobby".parse().unwrap(), all)).collect();
        let figures = Figures { ran_us: 130_000_000, datagrams: 9, all, groups, private: Tally::default() };
        let (user, incarnation) = ("ann".parse().unwrap(), Incarnation(0xa));
        ReportedRun { number: 7, at_us: 5_000_000, user, incarnation, figures }
    }

    fn text(write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) -> String {
        let mut out = Vec::new();
        write(&mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_line_of_json_has_exactly_these_fields() {
        let protocol =
            r#""protocol":{"data":4,"acknowledgements":5,"proposals":1,"decisions":4,"retransmissions":2}"#;
        assert_eq!(
            text(|out| lines(&[run()], out)),
            r#"{"number":7,"at":5000000,"user":"ann","incarnation":"000000000000000a","#.to_owned()
                + r#""sent":2,"received":3,"total":5,"messages_per_s":2.0,"#
                + r#""latency_us":{"p50":310,"p99":1250,"clock_error_us":40},"retransmitted":1,"#
                + protocol
                + r#","datagrams":9,"ran_us":130000000,"per_group":{"lobby":{"sent":2,"received":3,"total":5,"#
                + r#""messages_per_s":2.0,"latency_us":{"p50":310,"p99":1250,"clock_error_us":40},"#
                + r#""retransmitted":1,"#
                + protocol
                + r#"}},"private":{"sent":0,"received":0,"total":0,"messages_per_s":0.0,"#
                + r#""latency_us":{"p50":null,"p99":null,"clock_error_us":null},"retransmitted":0,"protocol":null}}"#
                + "\n"
        );
    }

    #[test]
    fn the_table_has_a_line_for_each_run() {
        let mut quiet = run();
        quiet.figures.all = Tally::default();
        quiet.user = "bartholomew".parse().unwrap();
        assert_eq!(
            text(|out| table(&[run(), quiet], 65_000_000, out)),
            "user            ended    ran  sent  delivered  per s  p50 ms  p99 ms  +- ms  data  acks  proposals  decisions  sent again\n\
             ann          60 s ago  2 min     2          3    2.0    0.31    1.25   0.04     4     5          1          4           2\n\
             bartholomew  60 s ago  2 min     0          0    0.0       -       -      -     -     -          -          -           0\n"
        );
        assert_eq!(text(|out| table(&[], 0, out)), "no reports yet\n");
    }

    #[test]
    fn times_are_shown_in_a_suitable_unit() {
        let texts = [0, 119, 120, 7_199, 7_200, 172_799, 172_800].map(|seconds| roughly(seconds * 1_000_000));
        assert_eq!(texts, ["0 s", "119 s", "2 min", "119 min", "2 h", "47 h", "2 days"]);
    }
}
