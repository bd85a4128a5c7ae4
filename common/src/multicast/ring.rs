//! Ring buffer for the fragments of one sender, indexed by `seq & mask`.

use bytes::Bytes;

use crate::wire::multicast::Head;

/// A fragment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Slot {
    /// The message's head, present in its first fragment only.
    pub(super) head: Option<Box<Head>>,
    /// Whether this is the message's last fragment.
    pub(super) last: bool,
    /// Whether another member has sent it in the sender's place.
    pub(super) is_repair: bool,
    /// The fragment's bytes.
    pub(super) payload: Bytes,
}

/// Largest number of slots that an empty ring keeps. A larger ring frees its memory.
const KEPT_SLOTS: usize = 512;
const FIRST_SLOTS: usize = 16;

/// Slots for the numbers above `floor`.
///
/// The ring grows with the range of numbers in use. It has no limit itself; its owner must enforce one.
#[derive(Clone, Debug, Default)]
pub(super) struct Ring {
    /// The slots. Their number is zero or a power of two.
    slots: Vec<Option<Slot>>,
    /// Last number that has been freed, with all before it.
    floor: u64,
    held: usize,
}

impl Ring {
    /// Returns the last number that has been freed, with all before it.
    pub(super) fn floor(&self) -> u64 {
        self.floor
    }

    #[inline]
    pub(super) fn get(&self, seq: u64) -> Option<&Slot> {
        if !self.spans(seq) {
            return None;
        }
        self.slots[self.place(seq)].as_ref()
    }

    pub(super) fn get_mut(&mut self, seq: u64) -> Option<&mut Slot> {
        if !self.spans(seq) {
            return None;
        }
        let place = self.place(seq);
        self.slots[place].as_mut()
    }

    /// Inserts a fragment above the floor unless its slot is taken. Returns whether it was inserted.
    pub(super) fn insert(&mut self, seq: u64, slot: impl FnOnce() -> Slot) -> bool {
        if seq <= self.floor || self.get(seq).is_some() {
            return false;
        }
        if !self.spans(seq) {
            self.grow(seq);
        }
        let place = self.place(seq);
        self.slots[place] = Some(slot());
        self.held += 1;
        true
    }

    /// Frees all fragments up to `upto`.
    pub(super) fn free(&mut self, upto: u64) {
        for seq in self.floor + 1..=upto {
            if !self.spans(seq) {
                break;
            }
            let place = self.place(seq);
            if self.slots[place].take().is_some() {
                self.held -= 1;
            }
        }
        self.floor = self.floor.max(upto);
        if self.held == 0 && self.slots.len() > KEPT_SLOTS {
            self.slots = Vec::new();
        }
    }

    fn spans(&self, seq: u64) -> bool {
        seq > self.floor && seq - self.floor <= self.slots.len() as u64
    }

    fn place(&self, seq: u64) -> usize {
        seq as usize & (self.slots.len() - 1)
    }

    fn grow(&mut self, seq: u64) {
        let distance = usize::try_from(seq - self.floor).unwrap_or(usize::MAX);
        let grown = Ring {
            slots: vec![None; distance.next_power_of_two().max(FIRST_SLOTS)],
            floor: self.floor,
            held: self.held,
        };
        let old = std::mem::replace(self, grown);
        let mut slots = old.slots;
        let mask = slots.len().wrapping_sub(1);
        for seq in old.floor + 1..=old.floor + slots.len() as u64 {
            let place = self.place(seq);
            self.slots[place] = slots[seq as usize & mask].take();
        }
    }

    #[cfg(test)]
    pub(super) fn capacity(&self) -> usize {
        self.slots.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(byte: u8) -> impl FnOnce() -> Slot {
        move || Slot { head: None, last: true, is_repair: false, payload: Bytes::copy_from_slice(&[byte]) }
    }

    fn byte(ring: &Ring, seq: u64) -> Option<u8> {
        ring.get(seq).map(|slot| slot.payload[0])
    }

    #[test]
    fn growing_keeps_every_fragment_in_its_place() {
        let mut ring = Ring::default();
        ring.free(1000);
        for seq in (1001..1300).rev().step_by(3) {
            assert!(ring.insert(seq, slot(seq as u8)));
        }
        for seq in 1001..1300 {
            let expected = ((1299 - seq) % 3 == 0).then_some(seq as u8);
            assert_eq!(byte(&ring, seq), expected, "{seq}");
        }
    }

    #[test]
    fn nothing_is_found_below_the_floor_or_a_turn_later() {
        let mut ring = Ring::default();
        ring.insert(1, slot(1));
        assert_eq!(byte(&ring, 1 + ring.capacity() as u64), None);
        assert!(!ring.insert(1, slot(2)), "a second fragment of the same number is ignored");
        assert_eq!(byte(&ring, 1), Some(1));
        ring.free(1);
        assert_eq!(byte(&ring, 1), None);
        assert!(!ring.insert(1, slot(1)));
    }

    #[test]
    fn an_empty_ring_gives_a_large_memory_back() {
        let mut ring = Ring::default();
        for seq in 1..=600 {
            ring.insert(seq, slot(0));
        }
        assert_eq!(ring.capacity(), 1024);
        ring.free(599);
        assert_eq!(ring.capacity(), 1024);
        ring.free(600);
        assert_eq!(ring.capacity(), 0);
        assert!(ring.insert(601, slot(7)));
        assert_eq!(byte(&ring, 601), Some(7));
    }
}
