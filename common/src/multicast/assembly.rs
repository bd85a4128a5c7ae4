//! Copies the fragments of a message that arrives in order straight to their places, so that joining them costs nothing.

use bytes::Bytes;

use super::blocks::Memory;
use super::ring::Ring;
use crate::base::limits::{FRAGMENT_MAX, FRAGMENTS_MAX, PAYLOAD_MAX};
use crate::wire::multicast::{DataFrame, Head};

/// The start of one message. Its fragments are in the ring already, but without their payloads.
#[derive(Clone, Debug, Default)]
pub(super) struct Assembly {
    /// The number of its first fragment.
    first: u64,
    bytes: Vec<u8>,
    /// Where each fragment ends.
    ends: Vec<usize>,
}

impl Assembly {
    pub(super) fn is_open(&self) -> bool {
        !self.ends.is_empty()
    }

    pub(super) fn contains(&self, seq: u64) -> bool {
        (self.first..self.first + self.ends.len() as u64).contains(&seq)
    }

    pub(super) fn begin(&mut self, seq: u64, head: &Head, memory: &mut Memory) {
        debug_assert!(!self.is_open());
        self.first = seq;
        // No frame says how long the message is, but batches are mostly full.
        self.bytes = if head.earlier > 0 { memory.for_batch() } else { Vec::with_capacity(2 * FRAGMENT_MAX) };
    }

    /// Whether the next fragment can continue the message.
    pub(super) fn takes(&self, data: &DataFrame<'_>) -> bool {
        self.is_open()
            && data.head.is_none()
            && (data.last || self.ends.len() + 1 < FRAGMENTS_MAX)
            && self.bytes.len() + data.payload.len() <= PAYLOAD_MAX
    }

    #[inline]
    pub(super) fn push(&mut self, payload: &[u8]) {
        self.bytes.extend_from_slice(payload);
        self.ends.push(self.bytes.len());
    }

    /// Gives the fragments their payloads. Returns the first one's number, and the bytes of all.
    pub(super) fn close(&mut self, ring: &mut Ring) -> (u64, Bytes) {
        let mut bytes = std::mem::take(&mut self.bytes);
        // The history keeps the message, and counts only its length.
        if bytes.len() < bytes.capacity() / 8 * 7 {
            bytes.shrink_to_fit();
        }
        let (bytes, mut start) = (Bytes::from(bytes), 0);
        for (seq, end) in (self.first..).zip(self.ends.drain(..)) {
            if let Some(slot) = ring.get_mut(seq) {
                slot.payload = bytes.slice(start..end);
            }
            start = end;
        }
        (self.first, bytes)
    }
}
