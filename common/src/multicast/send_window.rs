//! Limits how much this member may have in flight.

use std::collections::VecDeque;

use super::fragments;
use crate::base::limits::{WINDOW_BYTES, WINDOW_SLOTS};

/// The fragments and bytes of this member's stream that not every member holds.
#[derive(Clone, Debug, Default)]
pub(super) struct SendWindow {
    /// The last fragment sent.
    last: u64,
    stable: u64,
    /// Payload bytes above `stable`.
    bytes: usize,
    /// The batches that are not stable: the last fragment, and the number of messages.
    batches: VecDeque<(u64, u64)>,
    stable_messages: u64,
}

impl SendWindow {
    pub(super) fn last(&self) -> u64 {
        self.last
    }

    pub(super) fn stable(&self) -> u64 {
        self.stable
    }

    pub(super) fn stable_messages(&self) -> u64 {
        self.stable_messages
    }

    /// Notes that the last fragment ends a batch of this many messages.
    pub(super) fn end_batch(&mut self, messages: u64) {
        self.batches.push_back((self.last, messages));
    }

    pub(super) fn is_all_stable(&self) -> bool {
        self.stable == self.last
    }

    /// Whether a message of `len` bytes fits if all members have room for fragments up to `credit`.
    pub(super) fn fits(&self, len: usize, credit: u64) -> bool {
        let last = self.last + fragments::count(len);
        last - self.stable <= WINDOW_SLOTS as u64 && self.bytes + len <= WINDOW_BYTES && last <= credit
    }

    /// Returns the next number, for a fragment of `len` bytes.
    pub(super) fn push(&mut self, len: usize) -> u64 {
        self.last += 1;
        self.bytes += len;
        self.last
    }

    /// Advances to `stable`, up to which every member holds all. `len` returns a fragment's size in bytes.
    pub(super) fn advance(&mut self, stable: u64, len: impl Fn(u64) -> usize) {
        for seq in self.stable + 1..=stable {
            self.bytes = self.bytes.saturating_sub(len(seq));
            self.stable = seq;
        }
        while let Some(&(_, messages)) = self.batches.front().filter(|(last, _)| *last <= stable) {
            self.stable_messages += messages;
            self.batches.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::limits::PAYLOAD_MAX;

    #[test]
    fn fragments_bytes_and_credit_each_close_the_window() {
        let mut window = SendWindow::default();
        assert!(window.fits(PAYLOAD_MAX, u64::MAX));
        while window.fits(1, u64::MAX) {
            window.push(1);
        }
        assert_eq!(window.last(), WINDOW_SLOTS as u64);
        window.advance(1, |_| 1);
        assert!(window.fits(1, u64::MAX));
        window.advance(window.last(), |_| 1);
        assert!(window.is_all_stable());
        while window.fits(1000, u64::MAX) {
            window.push(1000);
        }
        assert_eq!(window.bytes, 262_000, "the bytes were the limit");
        window.advance(window.last(), |_| 1000);
        let last = window.last();
        assert!(window.fits(1, last + 1) && !window.fits(1, last));
    }
}
