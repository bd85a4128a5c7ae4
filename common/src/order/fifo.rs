//! FIFO order: delivers each sender's messages in the order of sending.
//!
//! In the textbook, a sender numbers its messages, and a receiver holds one back until it has delivered the previous one
//! (Coulouris et al., *Distributed Systems*, section 15.4.3). The multicast does both already, since it needs the numbers
//! for its acknowledgements. So [`Fifo::accept`] queues a message, and [`Fifo::poll_deliver`] returns it unchanged.
//!
//! Nothing relates the messages of different senders, so an answer can overtake its question.

use std::collections::VecDeque;

use super::{Ordered, RankClock};
use crate::multicast::Arrived;
use crate::wire::multicast::Head;

/// The queue of a `fifo` view, which never holds a message back.
#[derive(Clone, Debug, Default)]
pub(super) struct Fifo {
    ready: VecDeque<Arrived>,
    refused: u64,
}

impl Fifo {
    pub(super) fn accept(&mut self, arrived: Arrived) {
        // No correct member of such a group sends a vector clock.
        self.refused += arrived.head.deps.len() as u64;
        self.ready.push_back(arrived);
    }

    pub(super) fn poll_deliver(&mut self) -> Option<Ordered> {
        let Arrived { sender, index, head, payload, .. } = self.ready.pop_front()?;
        let Head { count, earlier, sent_at, .. } = head;
        Some(Ordered {
            earlier,
            sender,
            index,
            count,
            payload,
            clock: RankClock::new(),
            position: None,
            uniform: None,
            placed: None,
            sent_at,
        })
    }

    pub(super) fn refused(&self) -> u64 {
        self.refused
    }
}
