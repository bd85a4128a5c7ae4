//! One end of the stream between a client and the tracker: frames go in and out, encrypted bytes travel.
//!
//! After the version, three messages agree on keys (Noise's pattern XX): each side learns the key of the other one,
//! which proves that it owns it and announces its capabilities. Then each frame is sealed with the number of its place, so
//! none can be changed, left out, repeated or moved. All state is plain data: a handshake is computed again from its
//! random bytes when its next message arrives.
//!
//! Only the client checks the capabilities. The tracker learns the client's after its own last message, so a refusal
//! would look like an absent tracker. The client's peers tell it to update instead.

use decury::base::version::Capabilities;
use decury::identity::{KeyPair, SecretRng};
use decury::noise::{HandshakePattern, HandshakeSetup, TrafficKey};
use serde::Serialize;

use super::stream::{self, CAPABILITIES, FrameReader, StreamError, VERSION};

/// Shortest message of a handshake, in bytes: a key.
const HANDSHAKE_MIN: usize = 32;

/// How the streams of a client or a tracker are protected.
#[derive(Clone, Debug)]
pub enum StreamProtection {
    /// Encrypted and authenticated.
    Sealed(Box<StreamKeys>),
    /// Not at all, for tests that read and write frames.
    Plain,
}

/// The keys of one side.
#[derive(Clone, Debug)]
pub struct StreamKeys {
    /// The keys by which the other side recognises this one.
    pair: KeyPair,
    /// Randomness for the handshakes.
    rng: SecretRng,
}

/// The result of reading from a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamItem {
    /// The handshake is over, and the other side has proved that it owns this key.
    Open([u8; 32]),
    Frame(Vec<u8>),
    /// A frame from before the end of the handshake. Nothing proves who has sent it.
    Unproven(Vec<u8>),
}

/// One end of a stream.
#[derive(Clone, Debug)]
pub struct FrameStream {
    reader: FrameReader,
    state: StreamState,
    /// Messages of the handshake to send.
    answer: Vec<u8>,
}

#[derive(Clone, Debug)]
enum StreamState {
    Plain,
    /// A client waits for the second message.
    Called(Ours),
    /// A tracker waits for the first message.
    Accepted(Ours),
    /// A tracker has received this first message, and waits for the third one.
    Answered(Ours, Vec<u8>),
    Open(Box<Seals>),
}

/// This side's part of a handshake.
#[derive(Clone, Debug)]
struct Ours {
    pair: KeyPair,
    random: [u8; 32],
}

/// The keys of an open stream, each with the number of its next frame.
#[derive(Clone, Debug)]
struct Seals {
    send: (TrafficKey, u64),
    receive: (TrafficKey, u64),
}

impl StreamProtection {
    /// Creates the protection of a side with these keys, from 32 random bytes that are never used again.
    pub fn sealed(pair: KeyPair, random: [u8; 32]) -> StreamProtection {
        let rng = SecretRng::from_seed(random);
        StreamProtection::Sealed(Box::new(StreamKeys { pair, rng }))
    }

    /// Returns this side's public key, if it has one.
    pub fn key(&self) -> Option<[u8; 32]> {
        match self {
            StreamProtection::Sealed(keys) => Some(keys.pair.public()),
            StreamProtection::Plain => None,
        }
    }

    /// Begins a stream at a client. [`FrameStream::take_answer`] has the first bytes to send.
    pub fn call(&mut self) -> FrameStream {
        let Some(ours) = self.ours() else { return FrameStream::new(StreamState::Plain) };
        let first = ours.setup().initiate(None).and_then(|mut handshake| handshake.write(&()));
        let mut stream = FrameStream::new(StreamState::Called(ours));
        stream.answer.extend(stream::framed(&first.unwrap_or_default()));
        stream
    }

    /// Begins a stream at the tracker. [`FrameStream::take_answer`] has the first bytes to send.
    pub fn accept(&mut self) -> FrameStream {
        FrameStream::new(self.ours().map_or(StreamState::Plain, StreamState::Accepted))
    }

    fn ours(&mut self) -> Option<Ours> {
        match self {
            StreamProtection::Sealed(keys) => {
                Some(Ours { pair: keys.pair.clone(), random: keys.rng.bytes() })
            }
            StreamProtection::Plain => None,
        }
    }
}

impl Ours {
    fn setup(&self) -> HandshakeSetup<'_> {
        let prologue = b"decury tracker 4";
        HandshakeSetup {
            pattern: HandshakePattern::Strangers,
            keys: &self.pair,
            random: self.random,
            prologue,
        }
    }

    /// Reads the tracker's answer. Returns its key, its capabilities, the last message and the keys of the stream.
    fn conclude(&self, second: &[u8]) -> Option<([u8; 32], Capabilities, Vec<u8>, Seals)> {
        let mut handshake = self.setup().initiate(None)?;
        handshake.write(&())?;
        let ((), theirs) = handshake.read_announced(second)?;
        let (peer, last) = (handshake.peer()?, handshake.write_announcing(&(), CAPABILITIES)?);
        let (send, receive) = handshake.finish()?;
        Some((peer, theirs, last, Seals::new(send, receive)))
    }

    /// Reads a client's first message, and returns the answer to it.
    fn answer(&self, first: &[u8]) -> Option<Vec<u8>> {
        let mut handshake = self.setup().respond()?;
        handshake.read::<()>(first)?;
        handshake.write_announcing(&(), CAPABILITIES)
    }

    /// Reads a client's last message. Returns its key and the keys of the stream.
    fn complete(&self, first: &[u8], third: &[u8]) -> Option<([u8; 32], Seals)> {
        let mut handshake = self.setup().respond()?;
        handshake.read::<()>(first)?;
        handshake.write_announcing(&(), CAPABILITIES)?;
        handshake.read::<()>(third)?;
        let peer = handshake.peer()?;
        let (receive, send) = handshake.finish()?;
        Some((peer, Seals::new(send, receive)))
    }
}

impl Seals {
    fn new(send: TrafficKey, receive: TrafficKey) -> Seals {
        Seals { send: (send, 0), receive: (receive, 0) }
    }
}

impl FrameStream {
    fn new(state: StreamState) -> FrameStream {
        FrameStream { reader: FrameReader::new(), state, answer: vec![VERSION] }
    }

    /// Whether frames can be sent. Otherwise [`StreamItem::Open`] follows.
    pub fn is_open(&self) -> bool {
        matches!(self.state, StreamState::Plain | StreamState::Open(_))
    }

    /// Returns the bytes that this side must send now: its version, and its part of the handshake.
    pub fn take_answer(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.answer)
    }

    /// Encodes and seals a value as the next frame. Before the stream is open, nothing protects it.
    pub fn encode<T: Serialize>(&mut self, value: &T) -> Vec<u8> {
        let mut frame = stream::encode(value);
        let StreamState::Open(seals) = &mut self.state else { return frame };
        let (key, number) = &mut seals.send;
        let mut body = frame.split_off(stream::LENGTH);
        let tag = key.seal(*number, &mut body).unwrap_or_default();
        *number += 1;
        body.extend_from_slice(&tag);
        stream::framed(&body)
    }

    /// Consumes bytes from `input` up to the end of an item, and returns it.
    ///
    /// Returns `None` if it has consumed all bytes. Call [`FrameStream::take_answer`] after each item. After an error
    /// the stream is unusable.
    pub fn next_item(&mut self, input: &mut &[u8]) -> Result<Option<StreamItem>, StreamError> {
        while let Some(frame) = self.reader.next_frame(input)? {
            if let Some(item) = self.take_frame(frame)? {
                return Ok(Some(item));
            }
        }
        Ok(None)
    }

    fn take_frame(&mut self, mut frame: Vec<u8>) -> Result<Option<StreamItem>, StreamError> {
        let is_handshake = frame.len() >= HANDSHAKE_MIN;
        match &mut self.state {
            StreamState::Plain => Ok(Some(StreamItem::Frame(frame))),
            StreamState::Open(seals) => {
                let (key, number) = &mut seals.receive;
                let body = key.open(*number, &mut frame).ok_or(StreamError::Seal)?.len();
                *number += 1;
                frame.truncate(body);
                Ok(Some(StreamItem::Frame(frame)))
            }
            _ if !is_handshake => Ok(Some(StreamItem::Unproven(frame))),
            StreamState::Called(ours) => {
                let (peer, theirs, last, seals) = ours.conclude(&frame).ok_or(StreamError::Seal)?;
                if !theirs.has(CAPABILITIES) {
                    return Err(StreamError::Outdated);
                }
                self.answer.extend(stream::framed(&last));
                self.state = StreamState::Open(Box::new(seals));
                Ok(Some(StreamItem::Open(peer)))
            }
            StreamState::Accepted(ours) => {
                let second = ours.answer(&frame).ok_or(StreamError::Seal)?;
                self.answer.extend(stream::framed(&second));
                self.state = StreamState::Answered(ours.clone(), frame);
                Ok(None)
            }
            StreamState::Answered(ours, first) => {
                let (peer, seals) = ours.complete(first, &frame).ok_or(StreamError::Seal)?;
                self.state = StreamState::Open(Box::new(seals));
                Ok(Some(StreamItem::Open(peer)))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn side(n: u8) -> StreamProtection {
        StreamProtection::sealed(KeyPair::from_bytes([n; 32]), [n; 32])
    }

    /// Passes bytes to a stream, and returns the items in them.
    fn pass(to: &mut FrameStream, bytes: &[u8]) -> Result<Vec<StreamItem>, StreamError> {
        let (mut input, mut items) = (bytes, Vec::new());
        while let Some(item) = to.next_item(&mut input)? {
            items.push(item);
        }
        Ok(items)
    }

    /// Creates the two ends of an open stream.
    fn open() -> (FrameStream, FrameStream) {
        let (mut client, mut tracker) = (side(1).call(), side(2).accept());
        assert_eq!(pass(&mut tracker, &client.take_answer()), Ok(vec![]));
        let theirs = KeyPair::from_bytes([2; 32]).public();
        assert_eq!(pass(&mut client, &tracker.take_answer()), Ok(vec![StreamItem::Open(theirs)]));
        let ours = KeyPair::from_bytes([1; 32]).public();
        assert_eq!(pass(&mut tracker, &client.take_answer()), Ok(vec![StreamItem::Open(ours)]));
        assert!(client.is_open() && tracker.is_open());
        (client, tracker)
    }

    #[test]
    fn frames_arrive_in_both_directions_and_nobody_else_can_read_them() {
        let (mut client, mut tracker) = open();
        for n in 0..3 {
            for (from, to) in [(true, "hello tracker"), (false, "hello client")] {
                let (sender, receiver) =
                    if from { (&mut client, &mut tracker) } else { (&mut tracker, &mut client) };
                let text = format!("{to} {n}");
                let bytes = sender.encode(&text);
                assert!(!bytes.windows(5).any(|part| part == b"hello"));
                let Ok([StreamItem::Frame(frame)]) =
                    pass(receiver, &bytes).as_deref().map(|all| <&[_; 1]>::try_from(all).unwrap().clone())
                else {
                    panic!()
                };
                assert_eq!(stream::decode::<String>(&frame), Ok(text));
            }
        }
    }

    #[test]
    fn a_client_refuses_a_tracker_that_lacks_a_capability() {
        let later = CAPABILITIES.with(Capabilities::numbered(63));
        for (announced, error) in [(Capabilities::below(4), Some(StreamError::Outdated)), (later, None)] {
            let (mut client, tracker) = (side(1).call(), side(2).ours().unwrap());
            let mut handshake = tracker.setup().respond().unwrap();
            handshake.read::<()>(&client.take_answer()[1 + stream::LENGTH..]).unwrap();
            let second = stream::framed(&handshake.write_announcing(&(), announced).unwrap());
            assert_eq!(pass(&mut client, &[&[VERSION], &second[..]].concat()).err(), error);
            assert_eq!(client.is_open(), error.is_none());
        }
    }

    #[test]
    fn a_changed_repeated_or_missing_frame_ends_the_stream() {
        let (mut client, tracker) = open();
        let (first, second) = (client.encode(&1_u8), client.encode(&2_u8));
        assert!(pass(&mut tracker.clone(), &first).is_ok());
        for bytes in [second, [&first[..], &first].concat()] {
            assert_eq!(pass(&mut tracker.clone(), &bytes), Err(StreamError::Seal));
        }
        for place in 2..first.len() {
            let mut changed = first.clone();
            changed[place] ^= 1;
            assert_eq!(pass(&mut tracker.clone(), &changed), Err(StreamError::Seal), "byte {place}");
        }
    }

    #[test]
    fn a_refusal_before_the_handshake_is_marked_as_unproven() {
        let (mut client, mut tracker) = (side(1).call(), side(2).accept());
        let bytes = [tracker.take_answer(), tracker.encode(&7_u8)].concat();
        assert_eq!(pass(&mut client, &bytes), Ok(vec![StreamItem::Unproven(vec![7])]));
    }

    #[test]
    fn a_stream_without_protection_is_open_at_once() {
        let (mut client, mut tracker) = (StreamProtection::Plain.call(), StreamProtection::Plain.accept());
        assert!(client.is_open());
        let bytes = [client.take_answer(), client.encode(&7_u8)].concat();
        assert_eq!(pass(&mut tracker, &bytes), Ok(vec![StreamItem::Frame(vec![7])]));
    }
}
