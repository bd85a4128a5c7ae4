//! The contents of consecutive messages of one sender, which travel as one batch.
//!
//! A batch of one is the message itself. In a larger batch, each message follows its length (two bytes, little endian).

use std::collections::VecDeque;

use bytes::{Buf as _, Bytes, BytesMut};

use super::limits::{BATCH_BYTES, BATCH_MESSAGES, BATCHED_MAX, FRAGMENT_MAX};

/// Bytes of the length before a packed message.
const PREFIX: usize = 2;

/// The contents of some messages, taken from the front.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Payloads {
    bytes: Bytes,
    len: u16,
    is_packed: bool,
}

impl Payloads {
    /// Creates a batch of one.
    pub fn one(message: Bytes) -> Payloads {
        Payloads { bytes: message, len: 1, is_packed: false }
    }

    /// Takes bytes that [`Payloads::is_valid`] has accepted for this number of messages.
    pub(crate) fn from_wire(bytes: Bytes, len: u16) -> Payloads {
        Payloads { bytes, len, is_packed: len > 1 }
    }

    /// Whether the bytes are a batch of exactly `len` messages.
    pub fn is_valid(mut bytes: &[u8], len: u16) -> bool {
        let has_all = |bytes: &mut &[u8]| (0..len).all(|_| take(bytes).is_some_and(|one| !one.is_empty()));
        len == 1 || (usize::from(len) <= BATCH_MESSAGES && has_all(&mut bytes) && bytes.is_empty())
    }

    /// Returns the bytes to send.
    pub(crate) fn into_wire(mut self) -> Bytes {
        if self.is_packed && self.len == 1 {
            self.bytes.advance(PREFIX);
        }
        self.bytes
    }

    /// Returns the number of messages.
    #[inline]
    pub fn len(&self) -> usize {
        usize::from(self.len)
    }

    /// Whether all messages are taken.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the size on the wire, in bytes.
    pub fn size(&self) -> usize {
        self.bytes.len() - if self.is_packed && self.len == 1 { PREFIX } else { 0 }
    }

    /// Returns the room that the batch takes in flow control.
    pub fn fragments(&self) -> usize {
        self.size().div_ceil(FRAGMENT_MAX).max(1)
    }

    /// Iterates over the messages.
    #[inline]
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        let (mut rest, is_packed) = (&self.bytes[..], self.is_packed);
        (0..self.len).map(move |_| if is_packed { take(&mut rest).unwrap_or_default() } else { rest })
    }

    /// Takes the first message.
    #[inline]
    pub fn pop(&mut self) -> Option<Bytes> {
        if self.is_empty() {
            return None;
        }
        if !self.is_packed {
            self.len = 0;
            return Some(std::mem::take(&mut self.bytes));
        }
        Some(self.split_first())
    }

    /// Takes the first of the packed messages.
    #[inline(always)]
    pub(crate) fn split_first(&mut self) -> Bytes {
        debug_assert!(self.is_packed);
        self.len -= 1;
        let len = usize::from(u16::from_le_bytes([self.bytes[0], self.bytes[1]]));
        self.bytes.advance(PREFIX);
        self.bytes.split_to(len)
    }
}

/// Takes a packed message from the front.
#[inline]
fn take<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, rest) = bytes.split_first_chunk()?;
    let (message, rest) = rest.split_at_checked(usize::from(u16::from_le_bytes(*len)))?;
    *bytes = rest;
    Some(message)
}

/// Messages in the order of sending. Short ones that wait together are packed into batches.
#[derive(Clone, Debug, Default)]
pub struct PayloadQueue {
    batches: VecDeque<Payloads>,
    /// The batch that is still growing, and its number of messages. Batches share blocks of memory.
    open: (BytesMut, u16),
    messages: usize,
    /// Bytes in `batches`.
    bytes: usize,
}

impl PayloadQueue {
    /// Returns the number of messages.
    pub fn len(&self) -> usize {
        self.messages
    }

    /// Whether there is no message.
    pub fn is_empty(&self) -> bool {
        self.messages == 0
    }

    /// Returns the size of all messages, in bytes.
    pub fn size(&self) -> usize {
        self.bytes + self.open.0.len()
    }

    /// Appends a copy of a message, which must not be empty.
    #[inline]
    pub fn push(&mut self, message: &[u8]) {
        if message.len() > BATCHED_MAX {
            return self.append(Payloads::one(Bytes::copy_from_slice(message)));
        }
        let needed = PREFIX + message.len();
        if self.open.0.len() + needed > BATCH_BYTES || usize::from(self.open.1) == BATCH_MESSAGES {
            self.close();
        }
        let (bytes, len) = &mut self.open;
        if bytes.capacity() - bytes.len() < needed {
            bytes.reserve(BATCH_BYTES - bytes.len());
        }
        bytes.extend_from_slice(&(message.len() as u16).to_le_bytes());
        bytes.extend_from_slice(message);
        *len += 1;
        self.messages += 1;
    }

    /// Appends messages without copying them, except for a single short one.
    pub fn append(&mut self, batch: Payloads) {
        if !batch.is_packed && batch.bytes.len() <= BATCHED_MAX {
            return self.push(&batch.bytes);
        }
        self.close();
        self.messages += batch.len();
        self.bytes += batch.bytes.len();
        self.batches.push_back(batch);
    }

    /// Makes the next message begin a batch.
    pub fn close(&mut self) {
        let len = std::mem::take(&mut self.open.1);
        if len > 0 {
            self.bytes += self.open.0.len();
            self.batches.push_back(Payloads { bytes: self.open.0.split().freeze(), len, is_packed: true });
        }
    }

    /// Returns the size of the first batch, or of its first message alone.
    pub fn next_size(&self, is_whole: bool) -> Option<usize> {
        let (bytes, len) = match self.batches.front() {
            Some(batch) if !batch.is_packed => return Some(batch.bytes.len()),
            Some(batch) => (&batch.bytes[..], batch.len),
            None => (&self.open.0[..], self.open.1),
        };
        if is_whole && len > 1 { Some(bytes.len()) } else { take(&mut &*bytes).map(<[u8]>::len) }
    }

    /// Takes the first batch, or its first message alone.
    pub fn pop(&mut self, is_whole: bool) -> Option<Payloads> {
        if self.batches.is_empty() {
            self.close();
        }
        let first = self.batches.front_mut()?;
        let taken = if is_whole || first.len == 1 {
            self.bytes -= first.bytes.len();
            self.batches.pop_front()?
        } else {
            let message = first.pop()?;
            self.bytes -= PREFIX + message.len();
            Payloads::one(message)
        };
        self.messages -= taken.len();
        Some(taken)
    }

    /// Takes all messages.
    pub fn drain(&mut self) -> impl Iterator<Item = Bytes> {
        std::iter::from_fn(|| self.pop(false)?.pop())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    #[test]
    fn messages_of_all_sizes_survive_the_queue_and_the_wire() {
        let mut rng = Rng::from_seed(1);
        for longest in [1, 70, 2_000, 3 * BATCHED_MAX as u64] {
            let (mut queue, mut sent, mut received) = (PayloadQueue::default(), Vec::new(), Vec::new());
            while sent.len() < 3_000 || !queue.is_empty() {
                for _ in 0..if sent.len() < 3_000 { rng.below(700) } else { 0 } {
                    sent.push(vec![sent.len() as u8; 1 + rng.below(longest) as usize]);
                    queue.push(sent.last().unwrap());
                }
                let is_whole = rng.chance(2, 3);
                let size = queue.next_size(is_whole);
                let Some(batch) = queue.pop(is_whole) else { continue };
                assert_eq!(Some(batch.size()), size);
                let (len, bytes) = (batch.len, batch.into_wire());
                assert!(Payloads::is_valid(&bytes, len) && (len == 1 || bytes.len() <= BATCH_BYTES));
                let mut batch = Payloads::from_wire(bytes, len);
                let lent: Vec<Vec<u8>> = batch.iter().map(<[u8]>::to_vec).collect();
                assert!(std::iter::from_fn(|| batch.pop()).eq(lent.iter().cloned()));
                received.extend(lent);
            }
            assert!(received == sent && queue.size() == 0);
        }
    }

    #[test]
    fn only_a_batch_with_exactly_its_messages_is_valid() {
        assert!(Payloads::is_valid(b"\x01\0a\x02\0bc", 2));
        for (bytes, len) in [
            (&b"\x01\0a\x02\0bc"[..], 3),
            (b"\x01\0a\x02\0bcd", 2),
            (b"\x01\0a\x03\0bc", 2),
            (b"\x01\0a\0\0", 2),
            (&b"\x01\0a".repeat(BATCH_MESSAGES + 1), BATCH_MESSAGES as u16 + 1),
        ] {
            assert!(!Payloads::is_valid(bytes, len), "{bytes:?}");
        }
    }
}
