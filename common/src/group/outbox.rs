//! Queue of the application's messages before they enter the window.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

use super::SendError;
use crate::base::limits::{PAYLOAD_MAX, QUEUE_BYTES, QUEUE_MESSAGES};
use crate::base::payloads::{PayloadQueue, Payloads};
use crate::base::time::Instant;

/// Shortest time between two messages that carry their sending time.
///
/// Messages sent at a steady pace all carry it, while those of a burst hardly pay for it.
const STAMP_EVERY: Duration = Duration::from_millis(1);

/// Largest batch of messages that are queued one by one. Flow control counts batches, so larger ones would put minutes of
/// reading before a person's next line if a script floods the group.
const PACKED_HERE: u64 = 4;

/// A batch that enters the window.
#[derive(Clone, Debug)]
pub(crate) struct Queued {
    /// Sequence number of the last message among this node's messages in the group.
    pub(crate) count: u64,
    /// When the application submitted the first message, if the batch shall carry this time.
    pub(super) sent_at: Option<Instant>,
    pub(super) payloads: Payloads,
}

/// Queued messages, in the order of sending. They are numbered from 1.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    messages: PayloadQueue,
    /// Number of messages that were ever queued.
    count: u64,
    /// Whether the application was refused and has not yet learned that there is room again.
    was_full: bool,
    /// The queued messages that carry their sending time, by number. Each begins a batch.
    stamps: VecDeque<(u64, Instant)>,
    /// When the last of these was submitted.
    stamped: Option<Instant>,
    /// Whether the application keeps the messages from leaving.
    pub(super) is_held: bool,
}

impl Outbox {
    /// Queues messages of 1 to [`PAYLOAD_MAX`] bytes. Returns the number of the last one.
    pub(crate) fn push(&mut self, now: Instant, payloads: Payloads) -> Result<u64, SendError> {
        if !Outbox::takes(&payloads) {
            return Err(SendError::Size);
        }
        if !self.has_room(payloads.size()) {
            self.was_full = true;
            return Err(SendError::Busy);
        }
        if self.stamped.is_none_or(|last| now.since(last) >= STAMP_EVERY) {
            self.stamped = Some(now);
            self.stamps.push_back((self.count + 1, now));
            self.messages.close();
        }
        self.count += payloads.len() as u64;
        self.messages.append(payloads);
        if self.count.is_multiple_of(PACKED_HERE) {
            self.messages.close();
        }
        Ok(self.count)
    }

    /// Whether these messages have a size that can be sent.
    pub(super) fn takes(payloads: &Payloads) -> bool {
        (1..=PAYLOAD_MAX).contains(&payloads.size())
    }

    /// Whether `len` bytes can be queued now.
    pub(crate) fn has_room(&self, len: usize) -> bool {
        self.messages.len() < QUEUE_MESSAGES && self.messages.size() + len <= QUEUE_BYTES
    }

    /// Returns the next batch, or else its first message, if one of its length fits.
    pub(crate) fn pop_if(&mut self, is_whole: bool, fits: impl FnOnce(usize) -> bool) -> Option<Queued> {
        if self.is_held || !fits(self.messages.next_size(is_whole)?) {
            return None;
        }
        let payloads = self.messages.pop(is_whole)?;
        let count = self.count - self.messages.len() as u64;
        let sent_at = self.stamps.front().filter(|stamp| stamp.0 <= count).map(|stamp| stamp.1);
        if sent_at.is_some() {
            self.stamps.pop_front();
        }
        Some(Queued { count, sent_at, payloads })
    }

    /// Returns true once after the application was refused, as soon as half of the room is free.
    pub(crate) fn is_writable_again(&mut self) -> bool {
        let room = self.messages.len() < QUEUE_MESSAGES / 2 && self.messages.size() <= QUEUE_BYTES / 2;
        room && std::mem::take(&mut self.was_full)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.messages.len()
    }

    /// Returns the bytes of the queued messages.
    #[cfg(feature = "io")]
    pub(crate) fn size(&self) -> usize {
        self.messages.size()
    }

    /// Returns the number of the last message that was queued, or 0 before the first.
    pub(super) fn last_count(&self) -> u64 {
        self.count
    }

    /// Returns the length of the next batch, or of its first message.
    pub(super) fn next_len(&self, is_whole: bool) -> Option<usize> {
        self.messages.next_size(is_whole)
    }

    /// Takes all queued messages back, each with its number.
    pub(crate) fn clear(&mut self) -> impl Iterator<Item = (u64, Bytes)> {
        self.stamps.clear();
        (self.count + 1 - self.messages.len() as u64..).zip(self.messages.drain())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paced_messages_all_have_a_send_time_and_in_a_burst_one_per_millisecond_has() {
        let mut outbox = Outbox::default();
        let mut stamped = |micros: u64| {
            outbox.push(Instant::from_micros(micros), Payloads::one("x".into())).unwrap();
            outbox.pop_if(true, |_| true).unwrap().sent_at.map(Instant::as_micros)
        };
        for paced in [0, 1_000, 2_500, 4_000] {
            assert_eq!(stamped(paced), Some(paced));
        }
        let burst: Vec<u64> = (5_000..8_000).step_by(10).filter_map(stamped).collect();
        assert_eq!(burst, [5_000, 6_000, 7_000]);
    }
}
