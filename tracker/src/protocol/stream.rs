//! Frames over an ordered byte stream.
//!
//! Each side first sends one byte, [`VERSION`]. Each frame is a length (two bytes, little endian) followed by a value
//! in postcard's encoding, which [`FrameStream`](super::frame_stream::FrameStream) encrypts. A stream can split the
//! bytes anywhere, so [`FrameReader`] accepts whatever has arrived. It never holds more than one frame.

use decury::base::version::{Capabilities, OtherVersion};
use decury::noise::TAG;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::limits::STREAM_FRAME_MAX as FRAME_MAX;

/// Version of the stream protocol. A stream that begins with another byte is refused.
pub const VERSION: u8 = 4;
/// The capabilities that both sides announce, and that a client requires of its tracker: the numbers 0 to 4.
pub const CAPABILITIES: Capabilities = Capabilities::below(5);

/// Largest encrypted frame, in bytes.
const SEALED_MAX: usize = FRAME_MAX + TAG;
/// Length of the prefix before each frame, in bytes.
pub(super) const LENGTH: usize = 2;

/// The reason why a stream cannot be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum StreamError {
    /// The first byte is not [`VERSION`].
    #[error("{}", self.other_version().map_or("it does not answer like Decury".to_owned(), |version| format!("it {version}")))]
    Version(u8),
    /// The tracker lacks one of the [`CAPABILITIES`].
    #[error("it {}", OtherVersion::Older)]
    Outdated,
    /// The length of a frame is 0 or exceeds the limit.
    #[error("invalid frame length {0}; expected 1 to {SEALED_MAX}")]
    Length(usize),
    /// A frame does not decode, exceeds a limit, or has bytes left over.
    #[error("invalid frame")]
    Frame,
    /// A handshake failed, or bytes were changed on the way.
    #[error("the data was changed on the way")]
    Seal,
}

impl StreamError {
    /// Returns the version that the other side seems to have, if that is the cause.
    pub fn other_version(self) -> Option<OtherVersion> {
        match self {
            StreamError::Version(theirs) => OtherVersion::of(theirs, VERSION),
            StreamError::Outdated => Some(OtherVersion::Older),
            StreamError::Length(_) | StreamError::Frame | StreamError::Seal => None,
        }
    }
}

/// Encodes a value as a frame, with its length in front.
///
/// The types of transmitted values bound every list, so that each value fits. A value that did not fit would become
/// an empty frame, which every reader refuses.
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    let body = postcard::to_stdvec(value).unwrap_or_default();
    debug_assert!((1..=FRAME_MAX).contains(&body.len()), "a frame exceeds its limit");
    framed(&body)
}

/// Puts the length in front of a frame.
pub(super) fn framed(body: &[u8]) -> Vec<u8> {
    let length = u16::try_from(body.len()).ok().filter(|&n| usize::from(n) <= SEALED_MAX).unwrap_or(0);
    let mut bytes = Vec::with_capacity(LENGTH + usize::from(length));
    bytes.extend_from_slice(&length.to_le_bytes());
    bytes.extend_from_slice(&body[..usize::from(length)]);
    bytes
}

/// Returns the encoded length of a value, in bytes.
pub fn encoded_len<T: Serialize>(value: &T) -> usize {
    postcard::to_stdvec(value).map_or(usize::MAX, |bytes| bytes.len())
}

/// Decodes a frame's value, which must use up the whole frame.
pub fn decode<'a, T: Deserialize<'a>>(frame: &'a [u8]) -> Result<T, StreamError> {
    match postcard::take_from_bytes(frame) {
        Ok((value, [])) => Ok(value),
        _ => Err(StreamError::Frame),
    }
}

/// Splits a stream into frames.
#[derive(Clone, Debug, Default)]
pub struct FrameReader {
    greeted: bool,
    /// The incoming frame with its length in front: at most `LENGTH + SEALED_MAX` bytes.
    held: Vec<u8>,
}

impl FrameReader {
    /// Creates the reader of a new stream.
    pub fn new() -> FrameReader {
        FrameReader::default()
    }

    /// Consumes bytes from `input` up to the end of a frame, and returns the frame.
    ///
    /// Returns `None` if it has consumed all bytes and the frame is still incomplete. After an error the stream is
    /// unusable.
    pub fn next_frame(&mut self, input: &mut &[u8]) -> Result<Option<Vec<u8>>, StreamError> {
        if !self.greeted {
            match take(input, 1) {
                [] => return Ok(None),
                [VERSION] => self.greeted = true,
                [other, ..] => return Err(StreamError::Version(*other)),
            }
        }
        if !self.fill(LENGTH, input) {
            return Ok(None);
        }
        let length = usize::from(u16::from_le_bytes([self.held[0], self.held[1]]));
        if length == 0 || length > SEALED_MAX {
            return Err(StreamError::Length(length));
        }
        if !self.fill(LENGTH + length, input) {
            return Ok(None);
        }
        Ok(Some(std::mem::take(&mut self.held).split_off(LENGTH)))
    }

    /// Moves bytes from `input` until `held` has `wanted` bytes; returns whether it does.
    fn fill(&mut self, wanted: usize, input: &mut &[u8]) -> bool {
        let missing = wanted.saturating_sub(self.held.len());
        self.held.extend_from_slice(take(input, missing));
        self.held.len() >= wanted
    }
}

/// Removes at most `count` bytes from the front of `input`, and returns them.
fn take<'a>(input: &mut &'a [u8], count: usize) -> &'a [u8] {
    let (taken, rest) = input.split_at(count.min(input.len()));
    *input = rest;
    taken
}

#[cfg(test)]
mod tests {
    use super::*;
    use decury::base::rng::Rng;

    fn stream(values: &[&str]) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        values.iter().for_each(|value| bytes.extend(encode(value)));
        bytes
    }

    fn read(reader: &mut FrameReader, mut bytes: &[u8]) -> Result<Vec<String>, StreamError> {
        let mut values = Vec::new();
        while let Some(frame) = reader.next_frame(&mut bytes)? {
            values.push(decode::<&str>(&frame)?.to_owned());
        }
        assert!(bytes.is_empty(), "the reader must consume the bytes of an incomplete frame");
        Ok(values)
    }

    #[test]
    fn frames_survive_any_split_of_the_stream() {
        let values = ["a", "", "some longer text", &"x".repeat(FRAME_MAX - 2 - 1)];
        let bytes = stream(&values);
        let mut rng = Rng::from_seed(1);
        for chunk in (1..40).chain((0..40).map(|_| 1 + rng.below(20_000) as usize)) {
            let mut reader = FrameReader::new();
            let got: Vec<String> =
                bytes.chunks(chunk).flat_map(|part| read(&mut reader, part).unwrap()).collect();
            assert_eq!(got, values);
        }
    }

    #[test]
    fn another_version_is_refused_at_the_first_byte() {
        assert_eq!(read(&mut FrameReader::new(), b"GET / HTTP/1.1"), Err(StreamError::Version(b'G')));
    }

    #[test]
    fn a_length_beyond_the_limit_is_refused_before_the_frame_arrives() {
        let mut bytes = vec![VERSION];
        bytes.extend_from_slice(&u16::try_from(SEALED_MAX + 1).unwrap().to_le_bytes());
        assert_eq!(read(&mut FrameReader::new(), &bytes), Err(StreamError::Length(SEALED_MAX + 1)));
        assert_eq!(read(&mut FrameReader::new(), &[VERSION, 0, 0]), Err(StreamError::Length(0)));
    }

    #[test]
    fn a_frame_with_bytes_left_over_does_not_decode() {
        assert_eq!(decode::<u8>(&[1]), Ok(1));
        assert_eq!(decode::<u8>(&[1, 2]), Err(StreamError::Frame));
        assert_eq!(decode::<u8>(&[]), Err(StreamError::Frame));
    }
}
