//! Which members have the same state.
//!
//! An empty batch asks each member to hash its saved state, and to send the hash to the batch's author.

use crate::base::id::UserName;

/// The result of [`Replica::compare_states`](crate::Replica::compare_states). All names are sorted.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StateComparison {
    /// The index of the entry after which the states were compared.
    pub index: u64,
    /// The members that have answered, grouped by their states, the largest group first. If all agree, there is one.
    pub groups: Vec<Vec<UserName>>,
    /// The members that are out of reach, too slow or still loading, or cannot save their state.
    pub unanswered: Vec<UserName>,
}
