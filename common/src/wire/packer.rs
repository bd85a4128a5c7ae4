//! Fills datagrams with frames.

use std::net::SocketAddr;

use postcard::ser_flavors::Flavor;
use serde::Serialize;

use super::numbers::Writer;
use super::packet::{DatagramKind, Header};
use super::{EncodedSection, Frame, PADDING, Section};
use crate::base::limits::{CHANNEL_OVERHEAD, DATAGRAM_MAX};
use crate::machine::Transmit;

/// Size of a datagram without its seal.
const SIZE: usize = DATAGRAM_MAX - CHANNEL_OVERHEAD;
/// The memory with which a datagram begins. Most are short, and allocators keep small blocks at hand.
const FIRST_BYTES: usize = 768;
/// Largest number of datagrams that leave together. One system call takes little more.
const TOGETHER_MAX: usize = 48;
/// Largest part of a datagram that may be padded, so that further datagrams can leave with it.
const PADDING_MAX: usize = SIZE / 8;
/// Size of the cipher's blocks. An incomplete block takes it as long as ten complete ones.
const CIPHER_BLOCK: usize = 16;
/// Size of a fragment from which a path may drop it. Every IPv4 path carries packets of 576 bytes.
const LARGE_FRAGMENT: usize = 400;

/// Fills datagrams for one receiver with frames. The first frame allocates the buffer.
#[derive(Clone, Debug)]
pub struct Packer {
    header: Header,
    /// The finished datagrams, each of `stride` bytes with room for its seal, and then the current one.
    bytes: Vec<u8>,
    finished: usize,
    /// What the longest finished datagram needs. Padding costs the cipher and the network as much as frames do.
    stride: usize,
    /// Bytes that are expected to follow, and bytes of padding in datagrams that were far from full.
    expected: usize,
    wasted: usize,
    /// The last section, and whether the current datagram is in it.
    section: Option<EncodedSection>,
    is_in_section: bool,
    /// Whether a writer may begin further datagrams by itself.
    pub(crate) allows_runs: bool,
    /// The number of the first large fragment here that was sent before.
    pub(crate) repeated: Option<u64>,
    /// Whether any fragment, proposal or decision here was sent before.
    pub(crate) has_repetition: bool,
    /// Whether the first frame is a datagram of the application, and so are all others.
    pub(crate) is_for_application: bool,
}

/// Appends what postcard encodes, up to a length.
struct Appender<'a> {
    bytes: &'a mut Vec<u8>,
    end: usize,
}

impl Appender<'_> {
    #[inline]
    fn value(&mut self, value: &impl Serialize) -> postcard::Result<()> {
        postcard::serialize_with_flavor(value, Appender { bytes: self.bytes, end: self.end })
    }

    fn frame(&mut self, frame: &Frame<'_>) -> postcard::Result<()> {
        let Some(traffic) = frame.traffic() else { return self.value(frame) };
        Writer(self.bytes).traffic(traffic);
        self.check_room(0)
    }

    #[inline]
    fn check_room(&self, more: usize) -> postcard::Result<()> {
        if self.bytes.len() + more > self.end { Err(postcard::Error::SerializeBufferFull) } else { Ok(()) }
    }
}

impl Flavor for Appender<'_> {
    type Output = ();

    #[inline]
    fn try_push(&mut self, byte: u8) -> postcard::Result<()> {
        self.try_extend(&[byte])
    }

    #[inline]
    fn try_extend(&mut self, more: &[u8]) -> postcard::Result<()> {
        self.check_room(more.len())?;
        match *more {
            // Most numbers are short, and a call to copy them would take longer.
            [first] => self.bytes.push(first),
            [first, second] => self.bytes.extend_from_slice(&[first, second]),
            _ => self.bytes.extend_from_slice(more),
        }
        Ok(())
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}

impl Packer {
    /// Creates an empty datagram with this header.
    pub fn new(header: Header) -> Packer {
        Packer {
            header,
            bytes: Vec::new(),
            finished: 0,
            stride: 0,
            expected: 0,
            wasted: 0,
            section: None,
            is_in_section: false,
            allows_runs: false,
            repeated: None,
            has_repetition: false,
            is_for_application: false,
        }
    }

    /// Where the current datagram begins.
    #[inline]
    fn start(&self) -> usize {
        self.finished * self.stride
    }

    /// The length of the current datagram. Its header is written with its first frame.
    #[inline]
    fn len(&self) -> usize {
        (self.bytes.len() - self.start()).max(Header::LEN)
    }

    /// Number of bytes left for frames in the current datagram.
    pub fn room(&self) -> usize {
        SIZE - self.len()
    }

    /// Whether the current datagram has no frame yet.
    pub fn is_empty(&self) -> bool {
        self.len() == Header::LEN
    }

    /// Whether any of the datagrams has a frame.
    pub fn has_frames(&self) -> bool {
        self.finished > 0 || !self.is_empty()
    }

    /// Notes that about this many bytes follow the current datagram at once.
    pub fn expect(&mut self, bytes: usize) {
        self.expected = bytes;
    }

    /// Begins another datagram that leaves together with the ones before.
    ///
    /// The network takes several datagrams at once if only the last one is shorter than the others. So the current one
    /// is padded. Returns false if that would waste too much of it and of all together, or if there are enough datagrams.
    #[must_use]
    pub fn begin_next(&mut self) -> bool {
        let next = (self.finished + 1) * DATAGRAM_MAX;
        let all = (next + std::mem::take(&mut self.expected)).min(TOGETHER_MAX * DATAGRAM_MAX);
        let wasted = self.wasted + if self.room() > PADDING_MAX { self.room() } else { 0 };
        if self.is_empty() || wasted > all / 8 || self.finished + 1 == TOGETHER_MAX {
            return false;
        }
        self.wasted = wasted;
        if self.bytes.capacity() < next + DATAGRAM_MAX {
            // Frames take more room than their payloads, and growing again would copy all datagrams.
            self.bytes.reserve((all - next) * 5 / 4 + 2 * DATAGRAM_MAX);
        }
        self.widen();
        self.finished += 1;
        self.bytes.resize(self.start(), PADDING);
        self.is_in_section = false;
        true
    }

    /// Makes the finished datagrams as long as the current one needs to be, in whole blocks. That is rare after the second.
    #[inline]
    fn widen(&mut self) {
        let body = (self.len() - Header::LEN).next_multiple_of(CIPHER_BLOCK);
        let (old, new) = (self.stride, DATAGRAM_MAX.min(Header::LEN + body + CHANNEL_OVERHEAD));
        if new > old {
            self.spread(old, new);
        }
    }

    #[cold]
    fn spread(&mut self, old: usize, new: usize) {
        let (start, end) = (self.start(), self.bytes.len());
        self.stride = new;
        if self.finished > 0 {
            self.bytes.resize(self.finished * new + end - start, PADDING);
            self.bytes.copy_within(start..end, self.finished * new);
        }
        for number in (0..self.finished).rev() {
            self.bytes.copy_within(number * old..(number + 1) * old, number * new);
            self.bytes[number * new..][old..new].fill(PADDING);
        }
    }

    /// Notes that the fragment just added, which has this number and size, was sent before.
    pub(crate) fn note_repetition(&mut self, number: u64, size: usize) {
        self.has_repetition = true;
        if size >= LARGE_FRAGMENT {
            self.repeated.get_or_insert(number);
        }
    }

    /// Pads a datagram that has frames to its full size.
    pub fn fill(&mut self) {
        if !self.is_empty() {
            self.bytes.resize(self.start() + SIZE, PADDING);
        }
    }

    /// Adds a frame that belongs to no group. If it does not fit, adds nothing and returns false.
    pub fn push(&mut self, frame: &Frame<'_>) -> bool {
        let (before, end) = (self.bytes.len(), self.start() + SIZE);
        self.begin();
        let fits = Appender { bytes: &mut self.bytes, end }.frame(frame).is_ok();
        if !fits {
            self.bytes.truncate(before);
        }
        fits
    }

    /// Writes the header of the current datagram, unless it has one.
    #[inline]
    fn begin(&mut self) {
        if self.bytes.len() == self.start() {
            self.bytes.reserve(FIRST_BYTES);
            self.bytes.extend_from_slice(&self.header.encode(DatagramKind::Plain));
        }
    }

    /// Adds a group's frame, preceded by its section if necessary.
    ///
    /// If they do not fit, adds nothing and returns false.
    pub fn push_in(&mut self, section: Section, frame: &Frame<'_>) -> bool {
        let before = self.enter(section);
        let end = self.start() + SIZE;
        let is_written = Appender { bytes: &mut self.bytes, end }.frame(frame).is_ok();
        self.keep_if(is_written, before)
    }

    /// Adds frames about messages in the same way.
    #[inline(always)]
    pub(super) fn push_with(&mut self, section: Section, write: impl FnOnce(&mut Writer<'_>)) -> bool {
        let before = self.enter(section);
        write(&mut Writer(&mut self.bytes));
        self.keep_if(self.bytes.len() <= self.start() + SIZE, before)
    }

    /// Spares the first frame in this section from encoding it.
    #[inline]
    pub(crate) fn expect_section(&mut self, encoded: &EncodedSection) {
        self.section.get_or_insert_with(|| encoded.clone());
    }

    /// Makes this section the current one. Returns the length before that, and whether a section was open.
    #[inline(always)]
    fn enter(&mut self, section: Section) -> (usize, bool) {
        let is_open = self.is_in_section && self.section.as_ref().is_some_and(|last| last.section == section);
        let before = (self.bytes.len(), is_open);
        if !is_open {
            self.begin_section(section);
        }
        before
    }

    /// Takes back all since [`Packer::enter`], unless it fits.
    #[inline(always)]
    fn keep_if(&mut self, fits: bool, (len, was_open): (usize, bool)) -> bool {
        if !fits {
            self.bytes.truncate(len);
        }
        self.is_in_section = fits || was_open;
        fits
    }

    /// Appends a section's frame, even if it does not fit.
    fn begin_section(&mut self, section: Section) {
        self.begin();
        self.section.take_if(|last| last.section != section);
        let encoded = self.section.get_or_insert_with(|| EncodedSection::new(section));
        self.bytes.extend_from_slice(&encoded.bytes);
    }

    /// Returns the finished datagram, or several of them behind each other.
    pub fn finish(mut self) -> Vec<u8> {
        self.end(0);
        self.bytes
    }

    /// Returns a transmit of the datagrams to this address.
    pub fn transmit(self, to: SocketAddr) -> Transmit {
        self.transmit_with(to, 0)
    }

    /// Returns a transmit in which each datagram ends with room for its seal.
    pub(crate) fn transmit_to_seal(self, to: SocketAddr) -> Transmit {
        self.transmit_with(to, CHANNEL_OVERHEAD)
    }

    fn transmit_with(mut self, to: SocketAddr, room: usize) -> Transmit {
        self.end(room);
        Transmit { to, segment: (self.bytes.len() > self.stride).then_some(self.stride), bytes: self.bytes }
    }

    /// Ends the last datagram with this much room. It may be shorter than the others, but not longer.
    fn end(&mut self, room: usize) {
        if !self.has_frames() {
            self.bytes = self.header.encode(DatagramKind::Plain).to_vec();
        }
        if self.bytes.len() > self.start() {
            self.widen();
            self.bytes.resize(self.bytes.len() + room, 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, Incarnation, MemberId, ViewId};
    use crate::base::limits::{BULK_FRAGMENT, FRAGMENT_MAX};
    use crate::wire::Unpacker;
    use crate::wire::membership::{BulkFragment, BulkKind};
    use crate::wire::multicast::{DataFrame, PacketNumber};

    #[test]
    fn the_longest_fragments_fit_a_datagram_that_every_ipv6_path_passes() {
        let member = MemberId { incarnation: Incarnation(u64::MAX), join: u32::MAX };
        let view = Some(ViewId { number: u64::MAX, coordinator: member });
        let section = Section { group: GroupId(u64::MAX), view };
        let header = Header { from: Incarnation(u64::MAX), to: Some(Incarnation(u64::MAX)), hops: u8::MAX };
        let payload = [7; FRAGMENT_MAX];
        let data = DataFrame { sender: u8::MAX, seq: u64::MAX, head: None, last: true, payload: &payload };
        let (kind, bytes) = (BulkKind::HistoryChunk, &[7; BULK_FRAGMENT][..]);
        let piece = BulkFragment { kind, number: u64::MAX, fragment: u16::MAX, fragments: u16::MAX, bytes };
        for frames in [
            vec![Frame::PacketNumber(PacketNumber(u64::MAX)), Frame::Data(data)],
            vec![Frame::BulkFragment(piece)],
        ] {
            let mut packer = Packer::new(header);
            assert!(frames.iter().all(|frame| packer.push_in(section, frame)));
            assert!(packer.finish().len() + CHANNEL_OVERHEAD + 48 <= 1_280);
        }
    }

    #[test]
    fn datagrams_that_leave_together_have_one_size_and_arrive_as_they_were_filled() {
        let header = Header { from: Incarnation(1), to: Some(Incarnation(2)), hops: 0 };
        let section = Section { group: GroupId(1), view: None };
        let (mut packer, mut sent) = (Packer::new(header), 0);
        assert!(!packer.begin_next(), "an empty one would only be padding");
        for payload in std::iter::repeat([7; 100]) {
            let data = DataFrame { sender: 0, seq: sent, head: None, last: true, payload: &payload };
            if !packer.push_in(section, &Frame::Data(data)) {
                if !packer.begin_next() {
                    break;
                }
                continue;
            }
            sent += 1;
        }
        let transmit = packer.transmit(([10, 0, 0, 1], 1).into());
        assert!(transmit.segment.is_some_and(|segment| segment <= DATAGRAM_MAX));
        assert_eq!(transmit.datagrams().count(), TOGETHER_MAX);
        let mut received = 0;
        for datagram in transmit.datagrams() {
            let (_, mut frames) = Unpacker::new(datagram).unwrap();
            while let Some((found, Frame::Data(data))) = frames.next_frame().unwrap() {
                assert_eq!((found, data.seq), (Some(section), received));
                received += 1;
            }
        }
        assert_eq!(received, sent);
    }

    #[test]
    fn a_short_datagram_is_padded_only_if_much_follows_it() {
        let mut packer = Packer::new(Header { from: Incarnation(1), to: Some(Incarnation(2)), hops: 0 });
        assert!(packer.push(&Frame::Buffer(1)));
        packer.expect(2 * DATAGRAM_MAX);
        assert!(!packer.begin_next());
        packer.expect(8 * DATAGRAM_MAX);
        assert!(packer.begin_next());
    }

    #[test]
    fn datagrams_to_seal_are_padded_to_the_longest_one_and_keep_their_frames() {
        let header = Header { from: Incarnation(1), to: Some(Incarnation(2)), hops: 0 };
        for middle in 1_040..1_175 {
            for lengths in [&[middle][..], &[1_050, middle], &[1_050, middle, 3], &[middle, 1_050, 1_100]] {
                let (mut packer, mut longest) = (Packer::new(header), 0);
                for &len in lengths {
                    let payload = &vec![len as u8; len];
                    let data = DataFrame { sender: 0, seq: 1, head: None, last: true, payload };
                    assert!(packer.push(&Frame::Data(data)));
                    longest = longest.max(DATAGRAM_MAX - packer.room());
                    _ = packer.begin_next();
                }
                let transmit = packer.transmit_to_seal(([10, 0, 0, 1], 1).into());
                assert_eq!(transmit.datagrams().count(), lengths.len());
                for (datagram, &len) in transmit.datagrams().zip(lengths) {
                    assert!(datagram.len() <= DATAGRAM_MAX && datagram.len() < longest + CIPHER_BLOCK);
                    let (_, mut frames) =
                        Unpacker::new(&datagram[..datagram.len() - CHANNEL_OVERHEAD]).unwrap();
                    let Ok(Some((_, Frame::Data(data)))) = frames.next_frame() else { panic!("{lengths:?}") };
                    assert_eq!(data.payload, vec![len as u8; len]);
                    assert!(frames.next_frame().unwrap().is_none());
                }
            }
        }
    }
}
