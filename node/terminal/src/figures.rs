//! Formats statistics: a table for forty columns, and the last line of a run.

use std::fmt::Write as _;

use decury::base::protocol_counts::ProtocolCounts;
use decury_tracker::protocol::figures::{Figures, Tally};

/// Width of the narrowest terminal supported, in columns.
const WIDTH: usize = 40;

/// Formats a block for the total, for each group and for private messages. Empty ones are left out.
pub(super) fn table(figures: &Figures) -> String {
    let mut text = block("in all", &figures.all);
    let groups = figures.groups.iter().map(|(name, tally)| (format!("#{name}"), tally));
    let private = Tally { protocol: None, ..figures.private };
    let private = std::iter::once(("in private".to_owned(), &private));
    for (name, tally) in groups.chain(private).filter(|(_, tally)| tally.total() > 0) {
        text.push('\n');
        text.push_str(&block(&name, tally));
    }
    text
}

/// Formats a block with the bytes of all datagrams.
pub(super) fn traffic(traffic: decury::Traffic) -> String {
    let [sent, received] = [traffic.bytes_sent, traffic.bytes_received].map(count);
    format!("bytes on the network\n  {:<11}{sent:>7}  {:<11}{received:>7}", "sent", "received")
}

/// Formats the result of a run, and the reason for its end, in one line.
pub(super) fn farewell(figures: &Figures, why: Option<&str>) -> String {
    let Tally { sent, received, latency, protocol, .. } = &figures.all;
    let mut text = format!("bye: {sent} sent, {received} delivered");
    // Writing into a string cannot fail.
    if let Some(latency) = latency {
        let [p50, p99, error] = [latency.p50_us, latency.p99_us, latency.clock_error_us].map(millis);
        _ = write!(text, "; latency p50 {p50} ms, p99 {p99} ms (clocks +-{error} ms)");
    }
    if let Some(protocol) = *protocol
        && protocol != ProtocolCounts::default()
        && sent + received > 0
    {
        let ProtocolCounts { data, acknowledgements, proposals, decisions, .. } = protocol;
        _ = write!(text, "; protocol: data {data}, acks {acknowledgements}, proposals {proposals}, ");
        _ = write!(text, "decisions {decisions}, sent again {}", protocol.retransmissions);
    }
    if let Some(why) = why {
        _ = write!(text, "; {why}");
    }
    text
}

fn block(name: &str, tally: &Tally) -> String {
    let latency = |of: Option<u64>| of.map_or_else(|| "-".to_owned(), millis);
    let Tally { sent, received, latency: measured, .. } = tally;
    let protocol = tally.protocol.unwrap_or_default();
    let rows = [
        [("sent", count(*sent)), ("delivered", count(*received))],
        [("total", count(tally.total())), ("sent again", count(tally.sent_again()))],
        [
            ("per second", rate(tally.messages_per_s())),
            ("clocks +-ms", latency(measured.map(|m| m.clock_error_us))),
        ],
        [("p50 ms", latency(measured.map(|m| m.p50_us))), ("p99 ms", latency(measured.map(|m| m.p99_us)))],
        [("data", count(protocol.data)), ("acks", count(protocol.acknowledgements))],
        [("proposals", count(protocol.proposals)), ("decisions", count(protocol.decisions))],
    ];
    let mut text: String = name.chars().take(WIDTH).collect();
    let shown = if tally.protocol.is_some() { rows.len() } else { rows.len() - 2 };
    for [(left, a), (right, b)] in rows.into_iter().take(shown) {
        _ = write!(text, "\n  {left:<11}{a:>7}  {right:<11}{b:>7}");
    }
    text
}

/// Formats a number in at most seven characters, up to ten billion.
fn count(count: u64) -> String {
    match count {
        0..10_000_000 => count.to_string(),
        _ => format!("{:.1}M", count as f64 / 1e6),
    }
}

fn rate(rate: f64) -> String {
    if rate < 1_000.0 { format!("{rate:.1}") } else { count(rate.round() as u64) }
}

/// Formats milliseconds in at most seven characters, up to an hour and more.
fn millis(micros: u64) -> String {
    let millis = micros as f64 / 1_000.0;
    match micros {
        0..1_000_000 => format!("{millis:.2}"),
        1_000_000..99_000_000 => format!("{millis:.1}"),
        _ => format!("{millis:.0}"),
    }
}

#[cfg(test)]
mod tests {
    use decury_tracker::protocol::figures::Percentiles;

    use super::*;

    fn figures() -> Figures {
        let latency = Some(Percentiles { p50_us: 310, p99_us: 1_250, clock_error_us: 40 });
        let protocol = Some(ProtocolCounts {
            data: 24,
            acknowledgements: 26,
            proposals: 13,
            decisions: 22,
            retransmissions: 3,
        });
        let all =
            Tally { sent: 12, received: 25, spanned_us: 7_500_000, retransmitted: 2, latency, protocol };
        let quiet = Tally { latency: None, spanned_us: 0, received: 0, ..all };
        let groups = [("lobby".parse().unwrap(), quiet), ("silent".parse().unwrap(), Tally::default())];
        Figures { all, groups: groups.into_iter().collect(), ..Figures::default() }
    }

    #[test]
    fn the_table_has_a_block_for_the_total_and_for_each_group_with_messages() {
        assert_eq!(
            table(&figures()),
            "in all\n  \
             sent            12  delivered       25\n  \
             total           37  sent again       3\n  \
             per second     3.2  clocks +-ms   0.04\n  \
             p50 ms        0.31  p99 ms        1.25\n  \
             data            24  acks            26\n  \
             proposals       13  decisions       22\n\
             #lobby\n  \
             sent            12  delivered        0\n  \
             total           12  sent again       3\n  \
             per second     0.0  clocks +-ms      -\n  \
             p50 ms           -  p99 ms           -\n  \
             data            24  acks            26\n  \
             proposals       13  decisions       22"
        );
    }

    #[test]
    fn the_table_always_fits_forty_columns() {
        let latency =
            Some(Percentiles { p50_us: 999_999, p99_us: 3_600_000_000, clock_error_us: 98_999_999 });
        let most = 4_999_949_999;
        let protocol = Some(ProtocolCounts { data: most, proposals: most, ..ProtocolCounts::default() });
        let tally = Tally {
            sent: most,
            received: most,
            spanned_us: 1_000_000_000,
            retransmitted: most,
            latency,
            protocol,
        };
        let name = "x".repeat(50).parse().unwrap();
        let groups = std::iter::once((name, tally)).collect();
        let table = table(&Figures { private: Tally { sent: 1, ..tally }, groups, ..Figures::default() });
        assert_eq!(table.lines().count(), 17);
        for line in table.lines() {
            assert!(line.chars().count() <= WIDTH, "{line}");
        }
    }

    #[test]
    fn the_last_line_only_shows_what_was_measured() {
        let all = Tally { protocol: figures().all.protocol, ..Tally::default() };
        assert_eq!(farewell(&Figures { all, ..Figures::default() }, None), "bye: 0 sent, 0 delivered");
        assert_eq!(
            farewell(&figures(), Some("ended by SIGTERM")),
            "bye: 12 sent, 25 delivered; latency p50 0.31 ms, p99 1.25 ms (clocks +-0.04 ms); \
             protocol: data 24, acks 26, proposals 13, decisions 22, sent again 3; ended by SIGTERM"
        );
    }
}
