//! Priorities across a view change: report what is known, decide, adopt the decisions.
//!
//! Each message of the cut gets a final priority that any promiser knows. If no promiser knows one, the message gets
//! the largest of the sender's proposal, the promisers' proposals, and (clock + 1, rank) of each promiser that has
//! not proposed, whether or not that promiser holds the message. It never gets less than the decision about its
//! sender's previous message. Messages that any promiser knows to be stable are decided only by listed final
//! priorities.
//!
//! The coordinator gathers the reports in a table. The senders' own proposals are in the messages, which every
//! participant holds by then, so all participants compute the same result. The module `safe` describes how that order
//! differs.

use super::Total;
use super::priorities::{PriorityBase, PriorityRun, PriorityRuns};
use super::safe::UNPLACED;
use super::stream::{Stream, UndecidedMessage};
use crate::base::id::Rank;
use crate::base::limits::MEMBERS_MAX;
use crate::base::list::List;
use crate::wire::order::Agreed;
use crate::wire::order_report::{SenderReport, SenderTable, TotalReport, TotalTable};

impl Total {
    /// Freezes the order and reports what this member knows about unstable messages.
    pub(in crate::order) fn report(&mut self) -> TotalReport {
        self.frozen = true;
        let of = self.streams.iter().map(|stream| SenderReport {
            stable: stream.finals.floor(),
            finals: stream.finals.from(0).map(PriorityRun::to_wire).collect(),
            proposals: match self.uniform {
                // Without a proposal, the member counts with a priority above everything it has seen.
                true => List::new(),
                false => stream.mine.from(stream.finals.upto() + 1).map(PriorityRun::to_wire).collect(),
            },
        });
        TotalReport { clock: self.counters.highest(), of: of.collect() }
    }

    /// Adopts the decisions of a cut as this member's proposals; `safe` also keeps the final ones.
    ///
    /// All messages of the cut must have been accepted. No correct coordinator makes a table that lacks a sender; if
    /// one does, the member decides as if nothing were known about that sender.
    pub(in crate::order) fn adopt(&mut self, table: &TotalTable) {
        let beyond = (table.beyond.0, Rank::from(table.beyond.1));
        let nothing = SenderTable::default();
        let known = |rank| table.of.get(rank).unwrap_or(&nothing);
        let of = self.streams.iter().enumerate();
        let adopted: Vec<PriorityRuns> =
            of.map(|(rank, stream)| decisions(rank, known(rank), beyond, stream)).collect();
        let stamps = adopted.iter().flat_map(|runs| runs.from(0)).map(|run| run.stamp);
        let highest = stamps.filter(|&stamp| stamp != UNPLACED).max();
        match self.uniform {
            true => self.keep_finals(table, &adopted),
            false => self.propose(&adopted),
        }
        self.counters.see_agreed(highest.unwrap_or_default().0.min(super::COUNTER_MAX));
        self.adopted = Some(adopted);
        self.decided = table.of.iter().map(|known| ranges(&known.finals)).collect();
    }

    fn propose(&mut self, adopted: &[PriorityRuns]) {
        for (stream, runs) in self.streams.iter_mut().zip(adopted) {
            let finals = stream.finals.upto();
            stream.mine.truncate(finals);
            for run in runs.from(stream.mine.upto() + 1) {
                stream.mine.extend(run.last, run.stamp);
            }
        }
    }
}

/// Decides the priorities of one sender's messages that wait here.
fn decisions(sender: Rank, known: &SenderTable, beyond: PriorityBase, stream: &Stream) -> PriorityRuns {
    let (finals, proposals) = (ranges(&known.finals), ranges(&known.proposals));
    let first = stream.front().map_or(stream.accepted(), |pending| pending.first() - 1);
    let mut decided = PriorityRuns::after(first);
    let mut previous: PriorityBase = find(&finals, first).unwrap_or_default();
    for UndecidedMessage { index, proposal, .. } in stream.pending() {
        let stamp = find(&finals, *index).unwrap_or_else(|| {
            if known.absent {
                return UNPLACED;
            }
            let promised = find(&proposals, *index).unwrap_or(beyond);
            promised.max((*proposal, sender)).max(previous)
        });
        decided.extend(*index, stamp);
        previous = stamp;
    }
    decided
}

fn ranges(agreed: &[Agreed]) -> Vec<PriorityRun> {
    let run =
        |a: &Agreed| PriorityRun { first: a.first, last: a.last(), stamp: (a.counter, Rank::from(a.rank)) };
    agreed.iter().map(run).collect()
}

pub(super) fn find(runs: &[PriorityRun], index: u64) -> Option<PriorityBase> {
    let at = runs.partition_point(|run| run.last < index);
    runs.get(at).filter(|run| run.first <= index).map(|run| run.stamp)
}

/// Builds the coordinator's table from the reports of the members that promise together.
///
/// Each report comes with its member's rank in their view.
pub(in crate::order) fn decide(uniform: bool, reports: &[(Rank, &TotalReport)]) -> TotalTable {
    let beyond = reports.iter().map(|&(rank, report)| (report.clock.saturating_add(1), rank as u8)).max();
    let members = reports.iter().map(|(_, report)| report.of.len()).max().unwrap_or(0).min(MEMBERS_MAX);
    let of = (0..members).map(|sender| {
        let of: Vec<Knowledge> = reports
            .iter()
            .filter_map(|&(rank, report)| {
                let unproposed = (report.clock.saturating_add(1), rank);
                Some(Knowledge { unproposed, report: report.of.get(sender)? })
            })
            .collect();
        let absent = uniform && reports.iter().all(|&(rank, _)| rank != sender);
        SenderTable { absent, ..decide_sender(&of) }
    });
    TotalTable { of: of.collect(), beyond: beyond.unwrap_or_default() }
}

/// A promiser's knowledge of one sender's messages.
struct Knowledge<'a> {
    /// The promiser's priority for messages that it has not proposed one for.
    unproposed: PriorityBase,
    report: &'a SenderReport,
}

fn decide_sender(knowledge: &[Knowledge<'_>]) -> SenderTable {
    let stable = knowledge.iter().map(|of| of.report.stable).max().unwrap_or(0);
    let finals: Vec<Vec<PriorityRun>> = knowledge.iter().map(|of| ranges(&of.report.finals)).collect();
    let proposals: Vec<(PriorityBase, Vec<PriorityRun>)> =
        knowledge.iter().map(|of| (of.unproposed, ranges(&of.report.proposals))).collect();
    let bounds = finals.iter().chain(proposals.iter().map(|(_, runs)| runs)).flatten();
    let mut ends: Vec<u64> =
        bounds.flat_map(|run| [run.first.saturating_sub(1), run.last]).chain([stable]).collect();
    ends.sort_unstable();
    ends.dedup();
    let mut table = SenderTable { stable, ..SenderTable::default() };
    let (mut known, mut promised) = (Vec::new(), Vec::new());
    for pair in ends.windows(2) {
        let (first, last) = (pair[0] + 1, pair[1]);
        if let Some(stamp) = finals.iter().find_map(|runs| find(runs, first)) {
            push(&mut known, PriorityRun { first, last, stamp });
        }
        if first > stable {
            let of = proposals.iter().map(|(unproposed, runs)| find(runs, first).unwrap_or(*unproposed));
            push(&mut promised, PriorityRun { first, last, stamp: of.max().unwrap_or_default() });
        }
    }
    table.finals = known.into_iter().map(PriorityRun::to_wire).collect();
    table.proposals = promised.into_iter().map(PriorityRun::to_wire).collect();
    table
}

/// Appends a run, or extends the last one if the new run continues it.
fn push(runs: &mut Vec<PriorityRun>, run: PriorityRun) {
    match runs.last_mut() {
        Some(last) if last.stamp == run.stamp && last.last + 1 == run.first => last.last = run.last,
        _ => runs.push(run),
    }
}
