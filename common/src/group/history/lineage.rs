//! The ids that a secret group had under earlier keys. A newcomer needs them to check the signatures in its history.
//!
//! They travel in front of each part of that history, as a message with the number 0. No real message has that number.

use crate::base::id::{GroupId, MessageId};
use crate::base::list::List;
use crate::wire::membership::{HistoryChunk, HistoryMessage};

/// The number of ids that a member passes on, or learns.
const EARLIER_MAX: usize = 64;

/// Puts these ids in front of a chunk's messages.
pub(super) fn attach(chunk: &mut HistoryChunk, earlier: &[GroupId]) {
    if earlier.is_empty() {
        return;
    }
    let Some(first) = chunk.said.first() else { return };
    let ids = HistoryMessage {
        id: MessageId { sender: first.id.sender, count: 0 },
        from: first.from,
        clock: List::new(),
        payload: earlier.iter().take(EARLIER_MAX).flat_map(|id| id.0.to_le_bytes()).collect(),
        proof: None,
    };
    debug_assert!(!chunk.said.is_full(), "a source leaves room for the ids");
    chunk.said = std::iter::once(ids).chain(std::mem::take(&mut chunk.said)).collect();
}

/// Adds the ids in front of a chunk's messages to the known ones.
pub(super) fn learn(chunk: &HistoryChunk, earlier: &mut Vec<GroupId>) {
    let Some(ids) = chunk.said.first().filter(|first| first.id.count == 0) else { return };
    for &bytes in ids.payload.as_chunks().0 {
        let id = GroupId(u64::from_le_bytes(bytes));
        if earlier.len() < EARLIER_MAX && !earlier.contains(&id) {
            earlier.push(id);
        }
    }
}
