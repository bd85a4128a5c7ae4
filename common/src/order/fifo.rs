//! Delivers each sender's messages in the order of sending, as the multicast hands them over.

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
