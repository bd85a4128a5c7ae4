//! Says what is in the queue, and what each message there waits for.

use super::Total;
use crate::base::id::Rank;
use crate::order::{Awaited, InQueue, OrderedLater, RankClock};

impl Total {
    /// Lists the held messages.
    ///
    /// A message whose priority is not final waits for that, and not for the head of the queue: it may still overtake that.
    pub(in crate::order) fn held(&self) -> Vec<OrderedLater> {
        let Some(((_, head_sender, head_index), false)) = self.head() else { return Vec::new() };
        let mut held = Vec::new();
        for (sender, stream) in self.streams.iter().enumerate() {
            let Some(first) = stream.front().map(|first| first.index) else { continue };
            for pending in stream.pending() {
                let waits_for = match self.place(sender, pending.index) {
                    _ if pending.index > first => Awaited::Message(sender, first),
                    Some((_, true)) => Awaited::Message(head_sender, head_index),
                    _ => self.lacks(sender, pending.index),
                };
                let last = OrderedLater { sender, index: pending.index, count: pending.count, waits_for };
                held.extend(last.with_earlier(pending.earlier));
            }
        }
        held
    }

    /// Returns the vector clock, and the queue in the order of its present priorities.
    pub(in crate::order) fn state(&self) -> (RankClock, Vec<InQueue>) {
        let mut queue = Vec::new();
        for (sender, stream) in self.streams.iter().enumerate() {
            for pending in stream.pending() {
                let (proposed, agreed) = (stream.mine.get(pending.index), stream.finals.get(pending.index));
                let mut proposals = Vec::new();
                if sender == self.me && agreed.is_none() {
                    proposals.extend(proposed);
                    proposals.extend(self.proposed.iter().filter_map(|runs| runs.get(pending.index)));
                }
                for message in InQueue::batch(sender, pending.earlier, pending.count, &pending.clock) {
                    queue.push(InQueue { proposed, agreed, proposals: proposals.clone(), ..message });
                }
            }
        }
        queue.sort_by_key(|message| (message.agreed.or(message.proposed), message.sender));
        // A view change has replaced this member's proposals with placeholders, which no one has proposed.
        if self.adopted.is_some() {
            for message in &mut queue {
                message.proposed = None;
                message.proposals.clear();
            }
        }
        (self.delivered.clone(), queue)
    }

    /// Returns the head of the queue, if the message is here and waits for its priority.
    pub(in crate::order) fn first_held(&self) -> Option<OrderedLater> {
        let ((_, sender, index), false) = self.head()? else { return None };
        let first = self.streams[sender].front().filter(|pending| pending.index == index)?;
        Some(OrderedLater { sender, index, count: first.count, waits_for: self.lacks(sender, index) })
    }

    /// Returns the input that the priority of a sender's first message in the queue is waiting for.
    ///
    /// The sender decides when all members have proposed. In `safe`, all members must then acknowledge the decision.
    fn lacks(&self, sender: Rank, index: u64) -> Awaited {
        if let Some(silent) = self.lacks_acknowledgement(sender, index) {
            return Awaited::Acknowledgement(silent);
        }
        if sender != self.me {
            return Awaited::Decision(sender);
        }
        let mut others = self.proposed.iter().enumerate().filter(|&(rank, _)| rank != self.me);
        let silent = others.find(|(_, runs)| runs.upto() < index);
        silent.map_or(Awaited::Decision(sender), |(rank, _)| Awaited::Proposal(rank))
    }
}
