//! The sequence of requests behind a member's copy of the state. Only its end is kept.

use std::collections::VecDeque;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{MemberId, MessageId, ViewId};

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
}

fn chain(hash: u64, member: MemberId, number: u64) -> u64 {
    [member.incarnation.0, member.join.into(), number].into_iter().fold(hash, mix)
}

/// Adds a word to a hash. Members trust each other, so it only has to tell accidents apart.
pub(super) fn mix(hash: u64, word: u64) -> u64 {
    let hash = (hash ^ word).wrapping_add(1).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 31)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 29)
}

/// The description of a member's copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) stamp: Stamp,
    pub(super) end: Point,
    /// Whether the member has ever applied a request.
    pub(super) is_used: bool,
}

/// The requests of one note.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) packed: Bytes,
    /// The first ticket, if the requests are this member's.
    pub(super) own: Option<u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Log {
    pub(super) stamp: Stamp,
    pub(super) end: Point,
    /// The last entries, of which this member does not know that a majority has them. They are not applied.
    pub(super) tail: VecDeque<Entry>,
}

impl Log {
    pub(super) fn append(&mut self, id: MessageId, entry: Entry) {
        self.end = Point {
            count: self.end.count.saturating_add(1),
            hash: chain(self.end.hash, id.sender, id.count),
        };
        self.tail.push_back(entry);
    }

    /// Returns the number of entries that the state includes.
    pub(super) fn applied(&self) -> u64 {
        self.end.count.saturating_sub(self.tail.len() as u64)
    }

    pub(super) fn report(&self) -> Report {
        Report { stamp: self.stamp, end: self.end, is_used: self.applied() > 0 }
    }
}
