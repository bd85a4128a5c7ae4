//! Data about the order that a view change carries.

use serde::{Deserialize, Serialize};

use super::order::Agreed;
use crate::base::limits::{MEMBERS_MAX, REPORT_RANGES_MAX};
use crate::base::list::List;

/// A member's report about the order, sent with its promise of a view change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderReport {
    /// `fifo` and `causal`: the messages carry everything that is needed.
    #[default]
    None,
    /// `total` and `safe`.
    Total(TotalReport),
}

/// A member's knowledge of the priorities of messages that are not stable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotalReport {
    /// The largest counter that the member has seen.
    ///
    /// It covers its own proposals, the senders' proposals it received, final priorities, and decisions it has
    /// adopted.
    pub clock: u64,
    /// One entry per member of the view, by rank.
    pub of: List<SenderReport, MEMBERS_MAX>,
}

/// A member's knowledge about one sender's messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SenderReport {
    /// The last stable message: every member holds all messages up to it and their final priorities, and this member
    /// has delivered them.
    pub stable: u64,
    /// Final priorities of the messages after `stable`, without gaps.
    pub finals: List<Agreed, REPORT_RANGES_MAX>,
    /// The member's proposals for the messages after those in `finals`, without gaps. Empty in `safe`.
    pub proposals: List<Agreed, REPORT_RANGES_MAX>,
}

/// The decisions about the order for the members that continue together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderTable {
    /// `fifo` and `causal`: there is nothing to decide.
    #[default]
    None,
    /// `total` and `safe`.
    Total(TotalTable),
}

/// The data from which all participants decide the same priorities.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotalTable {
    /// One entry per member of the view, by rank.
    pub of: List<SenderTable, MEMBERS_MAX>,
    /// For messages beyond every entry: the largest (clock + 1, rank) among the promisers.
    pub beyond: (u64, u8),
}

/// The promisers' combined knowledge about one sender's messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SenderTable {
    /// Final priorities that any promiser knows, in ascending order of messages. There may be gaps.
    pub finals: List<Agreed, REPORT_RANGES_MAX>,
    /// The last message that any promiser knows to be stable. Up to it, only listed final priorities count.
    pub stable: u64,
    /// For the messages after `stable`, without gaps: the largest of the promisers' proposals. A promiser that has
    /// not proposed counts with (clock + 1, rank).
    pub proposals: List<Agreed, REPORT_RANGES_MAX>,
    /// `safe`: whether the sender is not among the promisers. Its messages without a final priority then come
    /// last, because no promiser can decide about them.
    pub absent: bool,
}
