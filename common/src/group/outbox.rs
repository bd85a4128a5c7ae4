//! Queue of the application's messages before they enter the window.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

use super::SendError;
use crate::base::limits::{QUEUE_BYTES, QUEUE_MESSAGES};
use crate::base::time::Instant;

/// Shortest time between two messages that carry their sending time.
///
/// Messages sent at a steady pace all carry it, while those of a burst hardly pay for it.
const STAMP_EVERY: Duration = Duration::from_millis(1);

/// A message that waits to enter the window.
#[derive(Clone, Debug)]
pub(crate) struct Queued {
    /// Sequence number among this node's messages in the group.
    pub(crate) count: u64,
    /// When the application submitted the message, if the message shall carry this time.
    pub(super) sent_at: Option<Instant>,
    pub(super) payload: Bytes,
}

/// Queued messages with their numbers, in the order of sending.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    messages: VecDeque<Queued>,
    bytes: usize,
    /// Whether the application was refused and has not yet learned that there is room again.
    was_full: bool,
    /// When the last message that carries its sending time was submitted.
    stamped: Option<Instant>,
}

impl Outbox {
    /// Queues a message of 1 to `longest` bytes.
    pub(crate) fn push(
        &mut self,
        now: Instant,
        count: u64,
        payload: Bytes,
        longest: usize,
    ) -> Result<(), SendError> {
        if payload.is_empty() || payload.len() > longest {
            return Err(SendError::Size);
        }
        if !self.has_room(payload.len()) {
            self.was_full = true;
            return Err(SendError::Busy);
        }
        self.bytes += payload.len();
        let is_due = self.stamped.is_none_or(|last| now.since(last) >= STAMP_EVERY);
        let sent_at = is_due.then_some(now);
        self.stamped = sent_at.or(self.stamped);
        self.messages.push_back(Queued { count, sent_at, payload });
        Ok(())
    }

    /// Whether a message of `len` bytes can be queued now.
    pub(crate) fn has_room(&self, len: usize) -> bool {
        self.messages.len() < QUEUE_MESSAGES && self.bytes + len <= QUEUE_BYTES
    }

    /// Returns the next message if one of its length fits.
    pub(crate) fn pop_if(&mut self, fits: impl FnOnce(usize) -> bool) -> Option<Queued> {
        if !fits(self.messages.front()?.payload.len()) {
            return None;
        }
        let queued = self.messages.pop_front()?;
        self.bytes -= queued.payload.len();
        Some(queued)
    }

    /// Returns true once after the application was refused, as soon as half of the room is free.
    pub(crate) fn is_writable_again(&mut self) -> bool {
        let room = self.messages.len() < QUEUE_MESSAGES / 2 && self.bytes <= QUEUE_BYTES / 2;
        room && std::mem::take(&mut self.was_full)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.messages.len()
    }

    /// Returns the length of the next message.
    pub(super) fn next_len(&self) -> Option<usize> {
        self.messages.front().map(|queued| queued.payload.len())
    }

    /// Drops all queued messages and returns their numbers.
    pub(crate) fn clear(&mut self) -> impl Iterator<Item = u64> + use<> {
        self.bytes = 0;
        std::mem::take(&mut self.messages).into_iter().map(|queued| queued.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paced_messages_all_have_a_send_time_and_in_a_burst_one_per_millisecond_has() {
        let mut outbox = Outbox::default();
        let mut stamped = |micros: u64| {
            outbox.push(Instant::from_micros(micros), 1, Bytes::from_static(b"x"), 1).unwrap();
            outbox.pop_if(|_| true).unwrap().sent_at.map(Instant::as_micros)
        };
        for paced in [0, 1_000, 2_500, 4_000] {
            assert_eq!(stamped(paced), Some(paced));
        }
        let burst: Vec<u64> = (5_000..8_000).step_by(10).filter_map(stamped).collect();
        assert_eq!(burst, [5_000, 6_000, 7_000]);
    }
}
