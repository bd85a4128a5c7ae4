//! The rules that the order `safe` adds to `total`.
//!
//! A message is delivered only when every member is known to hold it and its final priority. A member's
//! [`Decided`](crate::wire::order::Decided) frame acknowledges both, because a member takes decisions only about
//! messages that it holds. So once any member has delivered a message, every promise of a view change reports the
//! message and its priority. All members then deliver it in the same position, even if the first one vanished right
//! after delivering it.
//!
//! Two rules make this hold. A member acknowledges nothing after its promise (a frozen member sends nothing). A view
//! change decides only priorities above everything that any promiser has seen.
//!
//! A view's last messages cannot wait for acknowledgements. If all members take part in the view change, an install
//! proves that all hold the cut and its decisions. Otherwise only the messages that a participant had delivered are known
//! to be everywhere, and the rest is marked as outside the promise.

use super::Total;
use super::priorities::{PriorityBase, PriorityRuns};
use crate::base::id::Rank;
use crate::base::time::Instant;
use crate::wire::order_report::TotalTable;

/// The stamp of an absent sender's messages whose priority no participant knows. They come after all others.
///
/// The sender may have delivered them anywhere. No counter of a correct member is as high.
pub(super) const UNPLACED: PriorityBase = (u64::MAX, 0);

impl Total {
    /// Returns a member that has not acknowledged the message's final priority.
    pub(super) fn lacks_acknowledgement(&self, sender: Rank, index: u64) -> Option<Rank> {
        let stream = &self.streams[sender];
        stream.finals.get(index).filter(|_| self.uniform)?;
        (0..self.streams.len()).find(|&member| stream.decided_by(member) < index)
    }

    /// Whether deliveries wait for `member`, and it is time to request its `Decided` frame.
    pub(super) fn asks(&mut self, now: Instant, member: Rank) -> bool {
        let waits = self.uniform
            && self.streams.iter().any(|stream| {
                stream.front().is_some() && stream.decided_by(member) < stream.decided_by(self.me)
            });
        self.announcer.asks(now, member, waits)
    }

    /// Whether every member of the view is known to hold a message that is delivered now, and its final priority.
    pub(super) fn is_everywhere(&self, sender: Rank, index: u64) -> bool {
        !self.finished || self.everywhere.get(sender).is_none_or(|&upto| index <= upto)
    }

    /// Keeps the decisions of a cut that are final, and notes which messages its install would prove to be everywhere.
    ///
    /// Once this member is ready for the cut, another one may install by it and vanish. If all members take part, that one
    /// has delivered everything unmarked, so all decisions are final, and replace those of attempts that have failed.
    /// Otherwise only the decisions about this member's own messages are, and those that were final before.
    pub(super) fn keep_finals(&mut self, table: &TotalTable, adopted: &[PriorityRuns]) {
        let is_whole_view = table.of.iter().all(|of| !of.absent);
        self.everywhere =
            table.of.iter().map(|of| if is_whole_view { u64::MAX } else { of.stable }).collect();
        for (rank, (stream, runs)) in self.streams.iter_mut().zip(adopted).enumerate() {
            if is_whole_view {
                stream.finals.truncate(runs.floor());
            }
            let known = table.of.get(rank).and_then(|of| of.finals.last()).map_or(0, |last| last.last());
            let upto = if is_whole_view || rank == self.me { u64::MAX } else { known };
            let decided = runs.from(stream.finals.upto() + 1).take_while(|run| run.stamp != UNPLACED);
            let decided: Vec<_> = decided.take_while(|run| run.first <= upto).collect();
            for run in decided {
                stream.finals.extend(run.last.min(upto), run.stamp);
            }
        }
    }
}
