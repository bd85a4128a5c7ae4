//! Lists messages that are held here and cannot be delivered yet.

use super::Multicast;
use crate::base::id::Rank;

/// A whole message that waits for an earlier one of the same sender.
#[derive(Clone, Copy, Debug)]
pub struct MessageBehindGap {
    /// The sender.
    pub sender: Rank,
    /// The message's sequence number in the group.
    pub count: u64,
    /// The index in this view of the sender's first missing message.
    pub lacks: u64,
}

impl Multicast {
    /// Returns the whole messages behind a gap.
    pub fn beyond_gaps(&self) -> impl Iterator<Item = MessageBehindGap> + '_ {
        self.windows.iter().enumerate().flat_map(|(sender, window)| {
            let lacks = window.prefix().messages + 1;
            let counts = window.whole_beyond().flat_map(|whole| whole.counts);
            counts.map(move |count| MessageBehindGap { sender, count, lacks })
        })
    }

    /// Returns the whole messages not polled yet, each with its sender and its sequence number in the group.
    pub fn unread(&self) -> impl Iterator<Item = (Rank, u64)> + '_ {
        let windows = self.windows.iter().enumerate();
        windows.flat_map(|(sender, window)| window.unread().map(move |count| (sender, count)))
    }

    /// Returns the number of messages that a member had sent to the group before this view.
    ///
    /// Returns `None` until one of this view has arrived. A sender numbers its messages without gaps over all views.
    pub fn sent_before(&self, sender: Rank) -> Option<u64> {
        let prefix = self.windows.get(sender)?.prefix();
        prefix.count.checked_sub(prefix.messages).filter(|_| prefix.messages > 0)
    }
}
