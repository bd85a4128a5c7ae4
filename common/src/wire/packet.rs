//! A datagram: a header followed by frames.

use super::multicast::DataFrame;
use super::numbers::Reader;
use super::{DecodeError, EncodedSection, Frame, PADDING, Section, Traffic, VERSION};
use crate::base::id::Incarnation;
use crate::base::limits::{BATCH_MESSAGES, HOPS_MAX};
use crate::base::version::OtherVersion;

/// The first byte of a [`Frame::Section`].
const SECTION: u8 = 3;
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
    #[inline]
    pub fn decode(bytes: &[u8]) -> Result<(DatagramKind, Header), DecodeError> {
        let version = *bytes.first().ok_or(DecodeError::Short)?;
        if version != VERSION {
            return Err(DecodeError::Version);
        }
        let header: &[u8; Header::LEN] = bytes.first_chunk().ok_or(DecodeError::Short)?;
        let kind = DatagramKind::from_byte(header[Header::KIND]).ok_or(DecodeError::Frame)?;
        let number = |at: usize| header[at..].first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes));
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

    /// Whether any frame is left.
    #[inline]
    pub(crate) fn has_more(&self) -> bool {
        self.rest.first().is_some_and(|&first| first != PADDING)
    }

    /// Whether the next frame is in a section, or begins one.
    #[inline]
    pub(crate) fn may_have_traffic(&self) -> bool {
        self.has_more() && (self.section.is_some() || self.rest[0] == SECTION)
    }

    pub(super) fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Returns whether the next frames are in this section, and skips its frame.
    #[inline]
    pub(crate) fn enter(&mut self, encoded: &EncodedSection) -> bool {
        if let Some(rest) = self.rest.strip_prefix(&encoded.bytes[..]) {
            self.rest = rest;
            self.section = Some(encoded.section);
            return true;
        }
        self.section == Some(encoded.section)
    }

    /// Passes on the frames about messages, up to the first other one. This is much quicker than [`Unpacker::next_frame`].
    #[inline]
    pub(crate) fn take_traffic(&mut self, mut handle: impl FnMut(Traffic<'_>)) {
        let mut reader = Reader(self.rest);
        while reader.traffic(&mut handle).is_some() {
            self.rest = reader.0;
        }
    }

    /// Returns the next frame. A section applies to the frames after it and is not returned.
    pub fn next_frame(&mut self) -> Result<Option<(Option<Section>, Frame<'a>)>, DecodeError> {
        let mut earlier = 0;
        while self.has_more() {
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
