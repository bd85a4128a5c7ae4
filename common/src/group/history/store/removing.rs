//! Removes messages that the application must not pass on any more.
//!
//! Another content in their place would keep other members from ever getting the true one. A hole only makes them ask elsewhere.

use std::collections::VecDeque;

use super::{History, StoredBatch, StoredMessage};

impl History {
    /// Removes the stored messages that match. They stay known, so they are not delivered again.
    pub(in crate::group) fn remove(&mut self, matches: &dyn Fn(&StoredMessage) -> bool) {
        let mut kept = VecDeque::new();
        // The number of messages before the next one, dropped ones included.
        let mut earlier = self.gone;
        for batch in std::mem::take(&mut self.entries) {
            if !batch.clone().any(|message| matches(&message)) {
                earlier += batch.payloads.len() as u64;
                kept.push_back(batch);
                continue;
            }
            self.bytes -= batch.payloads.size();
            for message in batch {
                if matches(&message) {
                    self.messages -= 1;
                    for position in self.positions_after(earlier) {
                        position.end -= 1;
                    }
                } else {
                    earlier += 1;
                    self.bytes += message.payload.len();
                    kept.push_back(StoredBatch::from(message));
                }
            }
        }
        debug_assert_eq!(earlier, self.gone + self.messages as u64);
        self.entries = kept;
    }
}
