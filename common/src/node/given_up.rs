//! The report of messages that a node accepted and could not pass on.

use std::fmt;

use bytes::Bytes;

use crate::base::id::GroupName;

/// Messages that a node has accepted, and that may not have reached their group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GivenUp {
    /// The group.
    pub group: GroupName,
    /// The last messages, which no member has, in the order of sending.
    pub unsent: Vec<Bytes>,
    /// The number of messages before these that were sent, but that some members may lack.
    ///
    /// It includes the messages to single members that these have not confirmed.
    pub unconfirmed: usize,
}

impl GivenUp {
    /// Whether all messages have reached the members that remain.
    pub fn is_empty(&self) -> bool {
        self.unsent.is_empty() && self.unconfirmed == 0
    }
}

impl fmt::Display for GivenUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (group, unsent, unconfirmed) = (self.group, self.unsent.len(), self.unconfirmed);
        write!(f, "#{group}: gave up {unsent} unsent and {unconfirmed} unconfirmed messages")
    }
}
