//! The fragments held of one sender: joins them to messages, and forgets them when allowed.
//!
//! This member's own stream has a receive window too.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use bytes::Bytes;

use super::Arrived;
use super::assembly::Assembly;
use super::blocks::Memory;
use super::fragments;
use super::ranges::Ranges;
use super::ring::{Ring, Slot};
use crate::base::audit::{Audited, Trend, holds};
use crate::base::id::Rank;
use crate::base::limits::{FRAGMENT_MAX, FRAGMENTS_MAX, RING_SLOTS};
use crate::base::payloads::Payloads;
use crate::wire::membership::Holding;
use crate::wire::multicast::{Ack, DataFrame, Head};

/// The number of messages whose ends are remembered, if every member holds them.
const ENDS: usize = 64;

/// The result of adding a fragment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Accepted {
    New,
    /// The fragment is new and opens or closes a gap, so the sender should know at once.
    Gap,
    Duplicate,
    Refused,
}

/// A whole message beyond the contiguous prefix.
#[derive(Clone, Debug)]
pub(super) struct WholeMessage {
    /// Its first and its last fragment.
    pub(super) first: u64,
    pub(super) last: u64,
    /// The sequence numbers among the sender's messages in the group: more than one for a batch.
    pub(super) counts: RangeInclusive<u64>,
}

/// The whole messages in the contiguous prefix.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WholePrefix {
    /// The number of these messages.
    pub(super) messages: u64,
    /// The last one's sequence number among the sender's messages in the group.
    pub(super) count: u64,
}

/// One sender's stream as held here.
///
/// The fragment numbers are always in this order: freed (the ring's floor) <= delivered <= handed <= whole <=
/// contiguous.
#[derive(Clone, Debug)]
pub(super) struct ReceiveWindow {
    sender: Rank,
    ring: Ring,
    /// Last fragment of the contiguous prefix.
    contiguous: u64,
    /// Fragments received beyond the contiguous prefix.
    beyond: Ranges,
    /// Last fragment of the last whole message in the contiguous prefix.
    whole: u64,
    /// The messages of that prefix.
    prefix: WholePrefix,
    /// Last fragment of the last message that was handed out.
    handed: u64,
    /// Number of messages handed out.
    index: u64,
    /// The batches that were handed out and that the application has not taken yet: last index and last fragment.
    waiting: VecDeque<(u64, u64)>,
    /// Last fragment of the last message that the application has taken.
    delivered: u64,
    /// The latest messages that were handed out, newest first: the sender's counts and the last fragment of each batch.
    ends: VecDeque<(RangeInclusive<u64>, u64)>,
    /// Highest fragment that is accepted.
    limit: u64,
    /// Number of fragment sequences that did not form a message.
    malformed: u64,
    assembly: Assembly,
    /// The messages of several fragments that are in one piece already, with their fragments, in order. All are sound, and none is a repair.
    joined: VecDeque<(RangeInclusive<u64>, Bytes)>,
}

impl ReceiveWindow {
    pub(super) fn new(sender: Rank) -> ReceiveWindow {
        ReceiveWindow {
            sender,
            ring: Ring::default(),
            contiguous: 0,
            beyond: Ranges::default(),
            whole: 0,
            prefix: WholePrefix::default(),
            handed: 0,
            index: 0,
            waiting: VecDeque::new(),
            delivered: 0,
            ends: VecDeque::new(),
            limit: RING_SLOTS as u64,
            malformed: 0,
            assembly: Assembly::default(),
            joined: VecDeque::new(),
        }
    }

    pub(super) fn contiguous(&self) -> u64 {
        self.contiguous
    }

    /// Checks the invariants behind `docs/internals/multicast.md`.
    pub(super) fn audit(&self, is_frozen: bool, trend: &mut Trend) -> Audited {
        let numbers = [self.ring.floor(), self.delivered, self.handed, self.whole, self.contiguous];
        holds(numbers.is_sorted(), "freed <= delivered <= handed <= whole <= contiguous")?;
        let highest = self.beyond.end().unwrap_or(self.contiguous);
        holds(highest <= self.limit, "nothing outside a window is accepted")?;
        if is_frozen {
            let last = self.ring.get(self.holding().contiguous);
            holds(last.is_none_or(|slot| slot.last), "a promise reports only whole messages")?;
        }
        trend.stays(is_frozen.then_some((0, self.delivered.into())), "a frozen member delivers nothing")
    }

    /// Whether fragments have arrived beyond a missing one.
    pub(super) fn has_gap(&self) -> bool {
        !self.beyond.is_empty()
    }

    /// Returns a number that grows with every fragment.
    pub(super) fn held(&self) -> u64 {
        let beyond = self.beyond.iter().map(|(first, last)| last - first + 1);
        beyond.fold(self.contiguous, u64::wrapping_add)
    }

    pub(super) fn malformed(&self) -> u64 {
        self.malformed
    }

    /// Returns a fragment. Another member's may need [`ReceiveWindow::end_assembly`] first.
    pub(super) fn get(&self, seq: u64) -> Option<&Slot> {
        debug_assert!(!self.assembly.contains(seq));
        self.ring.get(seq)
    }

    /// Lets the message that is arriving be joined from its fragments, which have their own payloads from now on.
    pub(super) fn end_assembly(&mut self) {
        if self.assembly.is_open() {
            self.assembly.close(&mut self.ring);
        }
    }

    /// Notes that the fragments from `first` on, which end the prefix, are the parts of this payload.
    pub(super) fn note_joined(&mut self, first: u64, payload: Bytes) {
        if first < self.contiguous {
            self.joined.push_back((first..=self.contiguous, payload));
        }
    }

    /// Adds a fragment from the network.
    pub(super) fn receive(&mut self, data: &DataFrame<'_>, is_repair: bool, memory: &mut Memory) -> Accepted {
        let (seq, len) = (data.seq, data.payload.len());
        let slot =
            |payload| Slot { head: data.head.clone().map(Box::new), last: data.last, is_repair, payload };
        let is_next = seq == self.contiguous + 1 && self.beyond.is_empty() && seq <= self.limit;
        if is_next && !is_repair && len <= FRAGMENT_MAX {
            let is_first = !data.last && self.whole == self.contiguous;
            if is_first && let Some(head) = &data.head {
                self.assembly.begin(seq, head, memory);
            }
            if (is_first && data.head.is_some()) || self.assembly.takes(data) {
                self.assembly.push(data.payload);
                self.ring.insert(seq, || slot(Bytes::new()));
                self.contiguous = seq;
                if data.last {
                    let (first, payload) = self.assembly.close(&mut self.ring);
                    // The check reads the whole batch, which is still in the cache now.
                    let head = self.ring.get(first).and_then(|slot| slot.head.as_deref());
                    if head.is_some_and(|head| is_sound(head, &payload)) {
                        self.note_joined(first, payload);
                    }
                    self.note_whole(seq);
                }
                return Accepted::New;
            }
        }
        self.end_assembly();
        let blocks = if data.head.is_some() && data.last { &mut memory.messages } else { &mut memory.parts };
        self.accept(seq, len, || slot(blocks.copy(data.payload)))
    }

    /// Returns the parts of `first` to `last` that have not arrived and would be accepted.
    pub(super) fn missing(&self, first: u64, last: u64) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.beyond.gaps(first.max(self.contiguous + 1), last.min(self.limit))
    }

    /// Returns how many fragments up to `upto` have not arrived.
    pub(super) fn lacking(&self, upto: u64) -> u64 {
        self.beyond.gaps(self.contiguous + 1, upto).map(|(first, last)| last - first + 1).sum()
    }

    /// Adds a fragment with `len` bytes of payload. Creates its slot only if it is new.
    pub(super) fn accept(&mut self, seq: u64, len: usize, slot: impl FnOnce() -> Slot) -> Accepted {
        if seq > self.limit || seq == 0 || len > FRAGMENT_MAX {
            return Accepted::Refused;
        }
        if seq <= self.contiguous || !self.ring.insert(seq, slot) {
            return Accepted::Duplicate;
        }
        if seq == self.contiguous + 1 {
            let gap = !self.beyond.is_empty();
            self.advance(seq);
            return if gap { Accepted::Gap } else { Accepted::New };
        }
        let before = self.beyond.count();
        self.beyond.insert(seq);
        if self.beyond.count() == before { Accepted::New } else { Accepted::Gap }
    }

    fn advance(&mut self, seq: u64) {
        let from = self.contiguous + 1;
        self.contiguous = self.beyond.take_from(seq + 1).unwrap_or(seq);
        for seq in from..=self.contiguous {
            if self.ends_message(self.whole + 1, seq) {
                self.note_whole(seq);
            }
        }
    }

    /// Notes that the message after the last whole one ends with this fragment.
    fn note_whole(&mut self, last: u64) {
        let head = self.ring.get(self.whole + 1).and_then(|slot| slot.head.as_deref());
        self.prefix.messages += head.map_or(1, Head::messages);
        self.prefix.count = head.map_or(self.prefix.count, |head| head.count);
        self.whole = last;
    }

    /// Whether the message that began with `first` ends with `seq`.
    ///
    /// If a sender never ends a message, it is cut off at the size of the largest one. All members see its stream
    /// alike.
    fn ends_message(&self, first: u64, seq: u64) -> bool {
        seq - first + 1 == FRAGMENTS_MAX as u64 || self.ring.get(seq).is_some_and(|slot| slot.last)
    }

    /// Returns the next whole message that ends at `upto` or before.
    #[inline]
    pub(super) fn poll(&mut self, upto: u64) -> Option<Arrived> {
        if self.handed < self.whole { self.hand_out(upto) } else { None }
    }

    fn hand_out(&mut self, upto: u64) -> Option<Arrived> {
        while self.handed < self.whole {
            let first = self.handed + 1;
            let joined = self.joined.front().filter(|(fragments, _)| *fragments.start() == first);
            let last = match joined {
                Some((fragments, _)) => *fragments.end(),
                None => (first..=self.whole).find(|&seq| self.ends_message(first, seq))?,
            };
            if last > upto {
                return None;
            }
            self.handed = last;
            let slots = (first..=last).filter_map(|seq| self.ring.get(seq));
            let is_repair = joined.is_none() && slots.clone().any(|slot| slot.is_repair);
            let message = if joined.is_some() {
                let head = self.ring.get(first).and_then(|slot| slot.head.as_deref().cloned());
                head.zip(self.joined.pop_front().map(|(_, payload)| payload))
            } else {
                fragments::join(slots).filter(|(head, payload)| is_sound(head, payload))
            };
            if let Some((head, payload)) = message {
                self.index += head.messages();
                self.waiting.push_back((self.index, last));
                self.note_end(head.counts(), last);
                return Some(Arrived { sender: self.sender, index: self.index, head, payload, is_repair });
            }
            self.skip(last);
        }
        None
    }

    /// Skips fragments that form no message. They count as delivered along with the message before them.
    fn skip(&mut self, last: u64) {
        self.malformed += 1;
        match self.waiting.back_mut() {
            Some((_, end)) => *end = last,
            None => self.delivered = last,
        }
    }

    /// Marks the messages up to number `index` as taken by the application. Returns whether this changes anything.
    pub(super) fn deliver(&mut self, index: u64) -> bool {
        let before = self.delivered;
        while let Some(&(_, end)) = self.waiting.front().filter(|(last, _)| *last <= index) {
            self.waiting.pop_front();
            self.delivered = end;
        }
        self.delivered > before
    }

    /// Remembers where a message ends. Those that some member may lack are all remembered, and the latest others.
    fn note_end(&mut self, counts: RangeInclusive<u64>, last: u64) {
        let floor = self.ring.floor();
        while self.ends.len() >= ENDS && self.ends.back().is_some_and(|end| end.1 <= floor) {
            self.ends.pop_back();
        }
        self.ends.push_front((counts, last));
    }

    /// Returns the last fragment of one of the latest messages, by the sender's count.
    pub(super) fn end(&self, count: u64) -> Option<u64> {
        self.ends.iter().find(|end| end.0.contains(&count)).map(|end| end.1)
    }

    /// Forgets the delivered fragments up to `stable`, which every member holds.
    #[inline]
    pub(super) fn free(&mut self, stable: u64) {
        let upto = stable.min(self.delivered);
        if upto > self.ring.floor() {
            self.ring.free(upto);
            self.limit = self.limit.max(upto + RING_SLOTS as u64);
        }
    }

    /// Accepts more fragments, so that a cut that reaches to `upto` can be fetched.
    ///
    /// The sender may have learned that all fragments held here are stable, and sent further ones, while this member
    /// does not know it. Frozen members would not tell it any more. So one more ring's length is accepted.
    pub(super) fn widen(&mut self, upto: u64) {
        self.limit = self.limit.max(upto.min(self.ring.floor() + 2 * RING_SLOTS as u64));
    }

    /// Returns the number of fragments in the contiguous prefix that wait to be delivered.
    pub(super) fn undelivered(&self) -> u64 {
        self.contiguous - self.delivered
    }

    /// Returns the report on this stream, with this many more fragments counted as unread.
    #[inline(always)]
    pub(super) fn ack(&self, more: u64) -> Ack {
        Ack {
            contiguous: self.contiguous,
            undelivered: self.undelivered().saturating_add(more),
            beyond: self.beyond.to_spans(self.contiguous),
        }
    }

    pub(super) fn holding(&self) -> Holding {
        let (mut messages, mut ends) = (Ranges::default(), Vec::new());
        for WholeMessage { first, last, counts } in self.whole_beyond() {
            messages.insert_range(first, last);
            ends.push((last, *counts.end()));
        }
        let count_at = |end| ends.iter().find(|&&(seq, _)| seq == end).map_or(0, |&(_, count)| count);
        Holding {
            contiguous: self.whole,
            messages: self.prefix.messages,
            count: self.prefix.count,
            beyond: messages.to_spans(self.whole),
            counts: messages.iter().map(|(_, last)| count_at(last)).collect(),
        }
    }

    /// Returns the whole messages beyond the contiguous prefix.
    pub(super) fn whole_beyond(&self) -> impl Iterator<Item = WholeMessage> + '_ {
        self.beyond.iter().flat_map(move |(first, last)| {
            let mut start = None;
            (first..=last).filter_map(move |seq| {
                let slot = self.ring.get(seq)?;
                start = slot.head.as_deref().map(|head| (seq, head.counts())).or(start.take());
                let (first, counts) = start.take_if(|_| slot.last)?;
                Some(WholeMessage { first, last: seq, counts })
            })
        })
    }

    /// Returns the sender's counts of the whole messages in the contiguous prefix that were not handed out.
    pub(super) fn unread(&self) -> impl Iterator<Item = u64> + '_ {
        let slots = (self.handed + 1..=self.whole).filter_map(|seq| self.ring.get(seq));
        slots.filter_map(|slot| slot.head.as_deref()).flat_map(Head::counts)
    }

    /// Returns the whole messages in the contiguous prefix.
    pub(super) fn prefix(&self) -> WholePrefix {
        self.prefix
    }

    #[cfg(test)]
    pub(super) fn capacity(&self) -> usize {
        self.ring.capacity()
    }
}

/// Whether a batch has the messages that its head announces.
fn is_sound(head: &Head, payload: &[u8]) -> bool {
    head.count >= u64::from(head.earlier) && Payloads::is_valid(payload, head.earlier + 1)
}
