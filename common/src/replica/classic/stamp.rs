//! What a member reports about its copy.

use serde::{Deserialize, Serialize};

use crate::base::id::{Incarnation, MemberId, MessageId, ViewId};
use crate::replica::voters::mix;

/// Precedes all views.
pub(super) const NO_VIEW: ViewId =
    ViewId { number: 0, coordinator: MemberId { incarnation: Incarnation(0), join: 0 } };

/// The last view in which a copy was the one that counts. A larger stamp is a newer one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Stamp {
    /// Rises with each forced recovery, because the ids of views may begin anew then.
    pub(super) era: u64,
    pub(super) view: ViewId,
}

/// A place in a log. Logs that end at the same place are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Point {
    /// The number of entries, and a hash of their message ids.
    pub(super) count: u64,
    hash: u64,
}

impl Point {
    /// Returns the beginning of a log that was founded in this view.
    pub(super) fn origin(view: ViewId) -> Point {
        Point { count: 0, hash: chain(0, view.coordinator, view.number) }
    }

    /// Returns the end of a log that a leader has handed over.
    pub(super) fn handed_over(era: u64, count: u64) -> Point {
        Point { count, hash: mix(era, count) }
    }

    /// Returns the place after one more entry.
    pub(super) fn after(self, id: MessageId) -> Point {
        Point { count: self.count + 1, hash: chain(self.hash, id.sender, id.count) }
    }
}

fn chain(hash: u64, member: MemberId, number: u64) -> u64 {
    [member.incarnation.0, member.join.into(), number].into_iter().fold(hash, mix)
}

/// The description of a member's copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) stamp: Stamp,
    pub(super) end: Point,
    /// Whether the member has ever applied a request.
    pub(super) is_used: bool,
}
