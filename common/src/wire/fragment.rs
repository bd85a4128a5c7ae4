//! The short way for the most frequent datagram: a section, a packet number, and a fragment without a head.
//!
//! The bytes are those of the three frames. But the section is copied or compared as a whole, and the rest has a fixed layout.

use arrayvec::ArrayVec;
use serde::Serialize;

use super::multicast::{DataFrame, PacketNumber};
use super::{Frame, Section};

/// The size of the longest section frame.
const SECTION_MAX: usize = 40;
/// The numbers of [`Frame::Data`] and [`Frame::PacketNumber`].
const DATA: u8 = 5;
const PACKET_NUMBER: u8 = 6;
const NO_HEAD: u8 = 0;
/// Fills a datagram behind its last frame. No frame begins with this byte.
pub(super) const PADDING: u8 = u8::MAX;

/// A section, together with its frame's bytes.
#[derive(Clone, Debug)]
pub(crate) struct EncodedSection {
    pub(crate) section: Section,
    pub(super) bytes: ArrayVec<u8, SECTION_MAX>,
}

/// A packet number and a fragment that continues a message.
#[derive(Debug, Serialize)]
pub(crate) struct FurtherFragment<'a> {
    number_kind: u8,
    pub(crate) number: PacketNumber,
    data_kind: u8,
    sender: u8,
    seq: u64,
    has_head: bool,
    last: bool,
    #[serde(serialize_with = "super::as_bytes")]
    payload: &'a [u8],
}

impl EncodedSection {
    pub(crate) fn new(section: Section) -> EncodedSection {
        let mut bytes = ArrayVec::from([0; SECTION_MAX]);
        let len = postcard::to_slice(&Frame::Section(section), &mut bytes).map_or(0, |written| written.len());
        debug_assert!(len > 0, "every section fits");
        bytes.truncate(len);
        EncodedSection { section, bytes }
    }

    /// Reads the frames of a datagram, if they are only this section and a further fragment.
    #[inline]
    pub(crate) fn further_fragment<'a>(&self, frames: &'a [u8]) -> Option<FurtherFragment<'a>> {
        let [PACKET_NUMBER, rest @ ..] = frames.strip_prefix(&self.bytes[..])? else { return None };
        let (number, [DATA, sender, rest @ ..]) = varint(rest)? else { return None };
        let (seq, [NO_HEAD, last @ (0 | 1), rest @ ..]) = varint(rest)? else { return None };
        let (len, rest) = varint(rest)?;
        let (payload, [] | [PADDING, ..]) = rest.split_at_checked(usize::try_from(len).ok()?)? else {
            return None;
        };
        Some(FurtherFragment::new(PacketNumber(number), *sender, seq, *last == 1, payload))
    }
}

/// Splits off a number as postcard writes it. One of more than four bytes is left to the general way.
#[inline(always)]
fn varint(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let mut number = 0;
    for (index, byte) in bytes.first_chunk::<4>()?.iter().enumerate() {
        number |= u64::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Some((number, &bytes[index + 1..]));
        }
    }
    None
}

impl<'a> FurtherFragment<'a> {
    pub(crate) fn new(number: PacketNumber, sender: u8, seq: u64, last: bool, payload: &'a [u8]) -> Self {
        FurtherFragment {
            number_kind: PACKET_NUMBER,
            number,
            data_kind: DATA,
            sender,
            seq,
            has_head: false,
            last,
            payload,
        }
    }

    #[inline]
    pub(crate) fn data(&self) -> DataFrame<'a> {
        DataFrame { sender: self.sender, seq: self.seq, head: None, last: self.last, payload: self.payload }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, Incarnation, MemberId, ViewId};
    use crate::base::rng::Rng;
    use crate::wire::{Header, Packer, check_short_way};

    #[test]
    fn both_ways_write_and_read_the_same_also_after_damage() {
        let mut rng = Rng::from_seed(60);
        for round in 0..20_000 {
            let mut any = || if round == 0 { u64::MAX } else { rng.bits() >> rng.below(64) };
            let coordinator = MemberId { incarnation: Incarnation(any()), join: any() as u32 };
            let section =
                Section { group: GroupId(any()), view: Some(ViewId { number: any(), coordinator }) };
            let payload = vec![7; any() as usize % 1_101];
            let fragment =
                FurtherFragment::new(PacketNumber(any()), any() as u8, any(), any() % 2 == 0, &payload);

            let mut short = Packer::new(Header { from: Incarnation(1), to: None, hops: 0 });
            let mut general = short.clone();
            assert!(short.push_fragment(section, &fragment));
            assert!(general.push_in(section, &Frame::PacketNumber(fragment.number)));
            assert!(general.push_in(section, &Frame::Data(fragment.data())));
            let mut bytes = short.finish();
            assert_eq!(bytes, general.finish());

            let frames = &mut bytes[Header::LEN..];
            match EncodedSection::new(section).further_fragment(frames) {
                Some(read) => assert_eq!((read.number, read.data()), (fragment.number, fragment.data())),
                None => assert!(fragment.number.0.max(fragment.seq) >= 1 << 28 || payload.len() < 3),
            }
            frames[rng.below(frames.len().min(60) as u64) as usize] = rng.below(8) as u8;
            check_short_way(frames);
        }
    }
}
