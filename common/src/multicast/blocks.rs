//! Memory for the payloads that arrive.

use bytes::{Bytes, BytesMut};

use crate::base::limits::BATCH_BYTES;

/// Size of the first block in bytes. Each one has twice the size of the one before.
const FIRST: usize = 256;
/// Size of the largest block in bytes.
const LARGEST: usize = 16 * 1024;

/// Number of blocks that wait for batches. A turn of a busy node frees about as many, and the next one needs them.
const SPARE_MAX: usize = 128;

/// The memory of one view's streams.
#[derive(Clone, Debug, Default)]
pub(super) struct Memory {
    /// The fragments of a longer message are freed early, and must not keep blocks alive that history holds.
    pub(super) parts: Blocks,
    pub(super) messages: Blocks,
    spare: Vec<Vec<u8>>,
}

impl Memory {
    /// Returns an empty block for a batch.
    pub(super) fn for_batch(&mut self) -> Vec<u8> {
        self.spare.pop().unwrap_or_else(|| Vec::with_capacity(BATCH_BYTES))
    }

    /// Keeps the block of a batch, unless anyone still reads it. The allocator would take longer to merge and split it.
    pub(super) fn reuse(&mut self, mut batch: Bytes) {
        if self.spare.len() < SPARE_MAX && batch.is_unique() {
            batch.clear();
            self.spare.extend(Some(Vec::from(batch)).filter(|block| block.capacity() == BATCH_BYTES));
        }
    }

    /// Frees a spare block, so that a quiet group soon has none.
    pub(super) fn shrink(&mut self) {
        self.spare.pop();
    }
}

/// Copies payloads into blocks that they share, because an allocation for each takes longer than the copy.
///
/// A block is freed with the last of its payloads.
#[derive(Clone, Debug, Default)]
pub(super) struct Blocks {
    free: BytesMut,
    /// Size of the current block.
    size: usize,
}

impl Blocks {
    pub(super) fn copy(&mut self, payload: &[u8]) -> Bytes {
        if self.free.capacity() < payload.len() {
            self.size = (2 * self.size).clamp(FIRST, LARGEST).max(payload.len());
            self.free = BytesMut::with_capacity(self.size);
        }
        self.free.extend_from_slice(payload);
        self.free.split().freeze()
    }
}
