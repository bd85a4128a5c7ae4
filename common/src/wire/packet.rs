//! A datagram: a header followed by frames.

use std::net::SocketAddr;

use super::multicast::DataFrame;
use super::{DecodeError, Frame, Section, VERSION};
use crate::base::id::Incarnation;
use crate::base::limits::{BATCH_MESSAGES, CHANNEL_OVERHEAD, DATAGRAM_MAX, HOPS_MAX};
use crate::base::version::OtherVersion;
use crate::machine::Transmit;

/// Length of the shortest header of any version. Each begins with the version and the hop count.
const HEADER_MIN: usize = 18;

/// The kinds of datagrams.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DatagramKind {
    /// Frames that anyone can read and change, for tests.
    Plain = 0,
    /// Frames in a session.
    Sealed = 1,
    /// A question to a node for its key.
    CookieRequest = 2,
    /// The answer, with a cookie for the first message.
    CookieReply = 3,
    /// The first message of a handshake.
    Initiate = 4,
    /// The second message of a handshake.
    Respond = 5,
    /// Frames for all members of a view, sent by IP multicast.
    Cast = 6,
}

impl DatagramKind {
    fn from_byte(byte: u8) -> Option<DatagramKind> {
        use DatagramKind::{Cast, CookieReply, CookieRequest, Initiate, Plain, Respond, Sealed};
        [Plain, Sealed, CookieRequest, CookieReply, Initiate, Respond, Cast]
            .into_iter()
            .find(|&kind| kind as u8 == byte)
    }
}

/// A datagram's header: sender, receiver and hop count.
///
/// In a sealed datagram, the session and the counter follow. Other kinds have zeros there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The sender.
    pub from: Incarnation,
    /// The receiver; `None` if the sender knows only an address.
    pub to: Option<Incarnation>,
    /// Number of nodes that have relayed the datagram: 0 if it comes directly from its sender.
    ///
    /// A relay may change nothing else.
    pub hops: u8,
}

impl Header {
    /// Length of an encoded header, in bytes.
    pub const LEN: usize = 31;
    /// Position of the hop count.
    pub(crate) const HOPS: usize = 1;
    /// Position of the datagram's kind.
    pub(crate) const KIND: usize = 2;
    /// Position of the session, which is followed by the counter.
    const SESSION: usize = 19;
    const COUNTER: usize = 23;

    /// Returns the header's bytes for a datagram of this kind.
    pub fn encode(self, kind: DatagramKind) -> [u8; Header::LEN] {
        let mut bytes = [0; Header::LEN];
        (bytes[0], bytes[Header::HOPS], bytes[Header::KIND]) = (VERSION, self.hops, kind as u8);
        bytes[3..11].copy_from_slice(&self.from.0.to_le_bytes());
        bytes[11..19].copy_from_slice(&self.to.map_or(0, |to| to.0).to_le_bytes());
        bytes
    }

    /// Decodes the header, and returns the datagram's kind with it.
    pub fn decode(bytes: &[u8]) -> Result<(DatagramKind, Header), DecodeError> {
        let version = *bytes.first().ok_or(DecodeError::Short)?;
        if version != VERSION {
            return Err(DecodeError::Version);
        }
        let header: &[u8; Header::LEN] = bytes.first_chunk().ok_or(DecodeError::Short)?;
        let kind = DatagramKind::from_byte(header[Header::KIND]).ok_or(DecodeError::Frame)?;
        let number =
            |at: usize| (0..8).fold(0, |number, byte| number | u64::from(header[at + byte]) << (8 * byte));
        let to = number(11);
        let to = (to != 0).then_some(Incarnation(to));
        Ok((kind, Header { from: Incarnation(number(3)), to, hops: header[Header::HOPS] }))
    }

    /// Returns the other version whose datagram these bytes look like.
    pub fn other_version(bytes: &[u8]) -> Option<OtherVersion> {
        let header: &[u8; HEADER_MIN] = bytes.first_chunk()?;
        OtherVersion::of(header[0], VERSION).filter(|_| header[Header::HOPS] <= HOPS_MAX)
    }

    /// Whether these bytes look like a datagram of an earlier version, and a header would be no longer than they are.
    pub(crate) fn is_older(bytes: &[u8]) -> bool {
        bytes.len() >= Header::LEN && Header::other_version(bytes) == Some(OtherVersion::Older)
    }

    /// Marks an encoded header as that of a sealed datagram.
    pub(crate) fn write_sealed(header: &mut [u8], session: u32, counter: u64) {
        header[Header::KIND] = DatagramKind::Sealed as u8;
        header[Header::SESSION..Header::COUNTER].copy_from_slice(&session.to_le_bytes());
        header[Header::COUNTER..Header::LEN].copy_from_slice(&counter.to_le_bytes());
    }

    /// Returns the session and the counter of a sealed datagram.
    pub(crate) fn sealed(datagram: &[u8]) -> Option<(u32, u64)> {
        let session = datagram.get(Header::SESSION..Header::COUNTER)?.try_into().ok()?;
        let counter = datagram.get(Header::COUNTER..Header::LEN)?.try_into().ok()?;
        Some((u32::from_le_bytes(session), u64::from_le_bytes(counter)))
    }

    /// Returns a copy of a datagram with the hop count increased by one.
    pub fn pass_on(datagram: &[u8]) -> Vec<u8> {
        let mut bytes = datagram.to_vec();
        Header::count_hop(&mut bytes);
        bytes
    }

    /// Increases a datagram's hop count by one.
    pub fn count_hop(datagram: &mut [u8]) {
        if let Some(hops) = datagram.get_mut(Header::HOPS) {
            *hops = hops.saturating_add(1);
        }
    }
}

/// Size of a datagram without its seal.
const SIZE: usize = DATAGRAM_MAX - CHANNEL_OVERHEAD;
/// Largest number of datagrams that leave together. One system call takes little more.
const TOGETHER_MAX: usize = 48;
/// Largest part of a datagram that may be padded, so that further datagrams can leave with it.
const PADDING_MAX: usize = SIZE / 8;
/// Size of the cipher's blocks. An incomplete block takes it as long as ten complete ones.
const CIPHER_BLOCK: usize = 16;
/// Fills a datagram behind its last frame. No frame begins with this byte.
const PADDING: u8 = u8::MAX;

/// Fills datagrams for one receiver with frames. The first frame allocates the buffer.
#[derive(Clone, Debug)]
pub struct Packer {
    header: Header,
    /// The datagrams, each of [`DATAGRAM_MAX`] bytes, with room for its seal.
    bytes: Vec<u8>,
    /// Where the current datagram begins.
    start: usize,
    /// Length of the current datagram.
    len: usize,
    /// Length of the longest datagram before the current one.
    longest: usize,
    /// Bytes that are expected to follow, and bytes of padding in datagrams that were far from full.
    expected: usize,
    wasted: usize,
    section: Option<Section>,
}

impl Packer {
    /// Creates an empty datagram with this header.
    pub fn new(header: Header) -> Packer {
        let (bytes, len) = (Vec::new(), Header::LEN);
        Packer { header, bytes, start: 0, len, longest: 0, expected: 0, wasted: 0, section: None }
    }

    /// Number of bytes left for frames in the current datagram.
    pub fn room(&self) -> usize {
        SIZE - self.len
    }

    /// Whether the current datagram has no frame yet.
    pub fn is_empty(&self) -> bool {
        self.len == Header::LEN
    }

    /// Whether any of the datagrams has a frame.
    pub fn has_frames(&self) -> bool {
        self.start > 0 || !self.is_empty()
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
        let next = self.start + DATAGRAM_MAX;
        let all = (next + std::mem::take(&mut self.expected)).min(TOGETHER_MAX * DATAGRAM_MAX);
        let wasted = self.wasted + if self.room() > PADDING_MAX { self.room() } else { 0 };
        if self.is_empty() || wasted > all / 8 || next == TOGETHER_MAX * DATAGRAM_MAX {
            return false;
        }
        self.wasted = wasted;
        self.bytes[self.start + self.len..].fill(PADDING);
        self.bytes.reserve(all - next);
        self.longest = self.longest.max(self.len);
        (self.start, self.len, self.section) = (next, Header::LEN, None);
        true
    }

    /// Pads a datagram that has frames to its full size.
    pub fn fill(&mut self) {
        if !self.is_empty() {
            self.bytes[self.start + self.len..].fill(PADDING);
            self.len = SIZE;
        }
    }

    /// Adds a frame that belongs to no group. If it does not fit, adds nothing and returns false.
    pub fn push(&mut self, frame: &Frame<'_>) -> bool {
        let before = self.len;
        let is_announced = match frame {
            Frame::Data(DataFrame { head: Some(head), .. }) if head.earlier > 0 => {
                self.encode(&Frame::Batch(head.earlier))
            }
            _ => true,
        };
        let fits = is_announced && self.encode(frame);
        if !fits {
            self.len = before;
        }
        fits
    }

    fn encode(&mut self, frame: &Frame<'_>) -> bool {
        if self.bytes.len() == self.start {
            self.bytes.resize(self.start + DATAGRAM_MAX, 0);
            self.bytes[self.start..][..Header::LEN].copy_from_slice(&self.header.encode(DatagramKind::Plain));
        }
        match postcard::to_slice(frame, &mut self.bytes[self.start..][self.len..SIZE]) {
            Ok(written) => {
                self.len += written.len();
                true
            }
            Err(_) => false,
        }
    }

    /// Adds a group's frame, preceded by its section if necessary.
    ///
    /// If they do not fit, adds nothing and returns false.
    pub fn push_in(&mut self, section: Section, frame: &Frame<'_>) -> bool {
        let before = self.len;
        if self.section != Some(section) && !self.push(&Frame::Section(section)) {
            return false;
        }
        if self.push(frame) {
            self.section = Some(section);
            return true;
        }
        self.len = before;
        false
    }

    /// Returns the finished datagram, or several of them behind each other.
    pub fn finish(self) -> Vec<u8> {
        self.finish_with(0)
    }

    /// Returns a transmit of the datagrams to this address.
    pub fn transmit(self, to: SocketAddr) -> Transmit {
        Packer::together(to, self.finish(), DATAGRAM_MAX)
    }

    /// Returns a transmit in which each datagram ends with room for its seal.
    ///
    /// Padding costs the cipher as much as frames do. So datagrams that leave together are only as long as the longest
    /// one needs, rounded up to whole blocks.
    pub(crate) fn transmit_to_seal(self, to: SocketAddr) -> Transmit {
        let body = (self.longest.max(self.len) - Header::LEN).next_multiple_of(CIPHER_BLOCK);
        let segment = DATAGRAM_MAX.min(Header::LEN + body + CHANNEL_OVERHEAD);
        let mut bytes = self.finish_with(CHANNEL_OVERHEAD);
        let mut end = segment;
        for start in (DATAGRAM_MAX..bytes.len()).step_by(DATAGRAM_MAX) {
            let len = segment.min(bytes.len() - start);
            bytes.copy_within(start..start + len, end);
            end += len;
        }
        bytes.truncate(end);
        Packer::together(to, bytes, segment)
    }

    /// Returns the datagrams. All but the last have [`DATAGRAM_MAX`] bytes, and the last has `room` left at its end.
    fn finish_with(mut self, room: usize) -> Vec<u8> {
        if self.bytes.is_empty() {
            self.bytes = self.header.encode(DatagramKind::Plain).to_vec();
            self.bytes.resize(Header::LEN + room, 0);
            return self.bytes;
        }
        let is_unused = self.start > 0 && self.is_empty();
        self.bytes.truncate(self.start + if is_unused { 0 } else { self.len + room });
        self.bytes
    }

    fn together(to: SocketAddr, bytes: Vec<u8>, segment: usize) -> Transmit {
        Transmit { to, segment: (bytes.len() > segment).then_some(segment), bytes }
    }
}

/// Reads the frames of a datagram one by one, each with its section.
#[derive(Clone, Debug)]
pub struct Unpacker<'a> {
    rest: &'a [u8],
    section: Option<Section>,
}

impl<'a> Unpacker<'a> {
    /// Decodes a plain datagram's header, and returns it with a reader of the frames.
    pub fn new(bytes: &'a [u8]) -> Result<(Header, Unpacker<'a>), DecodeError> {
        match Header::decode(bytes)? {
            (DatagramKind::Plain, header) => Ok((header, Unpacker::of(&bytes[Header::LEN..]))),
            _ => Err(DecodeError::Frame),
        }
    }

    /// Reads frames that have no header before them.
    pub fn of(frames: &'a [u8]) -> Unpacker<'a> {
        Unpacker { rest: frames, section: None }
    }

    /// Returns the next frame. A section applies to the frames after it and is not returned.
    pub fn next_frame(&mut self) -> Result<Option<(Option<Section>, Frame<'a>)>, DecodeError> {
        let mut earlier = 0;
        while self.rest.first().is_some_and(|&first| first != PADDING) {
            let (frame, rest) = postcard::take_from_bytes(self.rest).map_err(|_| DecodeError::Frame)?;
            self.rest = rest;
            match frame {
                Frame::Section(section) => self.section = Some(section),
                Frame::Batch(messages) if usize::from(messages) < BATCH_MESSAGES => earlier = messages,
                Frame::Batch(_) => return Err(DecodeError::Frame),
                mut frame => {
                    if let Frame::Data(DataFrame { head: Some(head), .. }) = &mut frame {
                        head.earlier = earlier;
                    }
                    return Ok(Some((self.section, frame)));
                }
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, MemberId, ViewId};
    use crate::base::limits::{BULK_FRAGMENT, FRAGMENT_MAX};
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
        assert_eq!(transmit.segment, Some(DATAGRAM_MAX));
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
