//! The numbers by which an order decides, for people who want to see them.

use super::RankClock;
use crate::base::id::Rank;

/// A priority's counter, and the rank of the member that has proposed it.
pub(crate) type RankPriority = (u64, Rank);

/// A message in a hold-back queue.
#[derive(Clone, Debug)]
pub(crate) struct InQueue {
    pub(crate) sender: Rank,
    /// Sequence number among the sender's messages in the group.
    pub(crate) count: u64,
    pub(crate) clock: RankClock,
    pub(crate) proposed: Option<RankPriority>,
    pub(crate) agreed: Option<RankPriority>,
    /// For this member's own message, the proposals so far.
    pub(crate) proposals: Vec<RankPriority>,
}

impl InQueue {
    /// Lists the messages of a batch, given its last one's count and clock. They have no priorities yet.
    pub(super) fn batch(
        sender: Rank,
        earlier: u16,
        count: u64,
        clock: &RankClock,
    ) -> impl Iterator<Item = InQueue> {
        (0..=u64::from(earlier)).rev().map(move |before| {
            let mut clock = clock.clone();
            clock[sender] = clock[sender].saturating_sub(before);
            InQueue {
                sender,
                count: count - before,
                clock,
                proposed: None,
                agreed: None,
                proposals: Vec::new(),
            }
        })
    }
}
