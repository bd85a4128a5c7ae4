//! The invariants behind `docs/internals/ordering.md`.

use super::priorities::{PriorityBase, PriorityRuns};
use super::{Priority, Total};
use crate::base::audit::{Audited, Trend, holds};

impl Total {
    pub(in crate::order) fn audit(&self, trend: &mut Trend) -> Audited {
        let is_rising = |runs: &PriorityRuns| runs.from(0).map(|run| run.stamp).is_sorted();
        let is_seen = |runs: &PriorityRuns| {
            runs.get(runs.upto()).is_none_or(|stamp| stamp.0 <= self.counters.highest())
        };
        for (sender, stream) in self.streams.iter().enumerate() {
            let is_above = is_seen(&stream.mine) && is_seen(&stream.finals);
            holds(is_above, "a member proposes above every priority that it has proposed or seen final")?;
            holds(
                is_rising(&stream.finals),
                "the final priorities of one sender rise with its message numbers",
            )?;
            let first = stream.front().and_then(|first| Some((first, stream.finals.get(first.index)?)));
            // A view change decides without the proposals of members that take no part in it.
            if let Some((first, decided)) = first.filter(|_| !self.frozen) {
                let proposed = stream.mine.get(first.index).max(Some((first.proposal, sender)));
                holds(Some(decided) >= proposed, "a final priority is at least every proposal")?;
            }
            // In `safe`, a cut of the whole view replaces the decisions of failed attempts.
            let first = first.filter(|_| !(self.uniform && self.frozen));
            trend.stays(
                first.map(|(first, decided)| (first.index, base(decided))),
                "a final priority never changes",
            )?;
        }
        trend.rises(Some(number(self.passed)), "messages are delivered in the order of their priorities")?;
        // The same sender's next message waits behind it anyway, also while it has only a lower proposal.
        let others =
            self.streams.iter().enumerate().filter(|&(sender, _)| sender != self.passed.1 && !self.frozen);
        let mut queued = others.filter_map(|(sender, stream)| {
            let index = stream.front()?.index;
            Some((self.place(sender, index)?.0, sender, index))
        });
        holds(
            queued.all(|priority| priority > self.passed),
            "a delivered message is below everything that is still queued",
        )
    }

    /// Whether a view change is promised.
    pub(in crate::order) fn is_frozen(&self) -> bool {
        self.frozen
    }
}

fn base((counter, proposer): PriorityBase) -> u128 {
    u128::from(counter) << 8 | proposer as u128
}

/// Returns a number that sorts as the priority does.
fn number((stamp, sender, index): Priority) -> u128 {
    (base(stamp) << 8 | sender as u128) << 48 | u128::from(index)
}
