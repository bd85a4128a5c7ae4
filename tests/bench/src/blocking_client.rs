//! A connection to a tracker that waits for each answer.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::TcpStream;

use decury::identity::KeyPair;
use decury_tracker::protocol::frame_stream::{FrameStream, StreamItem, StreamProtection};
use decury_tracker::protocol::messages::{
    TrackerAnswer, TrackerFrame, TrackerRefusal, TrackerRequest, TrackerRequestFrame,
};
use decury_tracker::protocol::stream;

/// A client. Dropping it closes the connection.
#[derive(Debug)]
pub(crate) struct BlockingClient {
    pub(crate) socket: TcpStream,
    frames: FrameStream,
    unread: Vec<u8>,
}

impl BlockingClient {
    /// Agrees on keys with the tracker at the other end of this socket. The random bytes must never be used again.
    pub(crate) fn open(socket: TcpStream, keys: KeyPair, random: [u8; 32]) -> io::Result<BlockingClient> {
        let frames = StreamProtection::sealed(keys, random).call();
        let mut client = BlockingClient { socket, frames, unread: Vec::new() };
        match client.next_item()? {
            Some(StreamItem::Open(_)) => Ok(client),
            _ => Err(ErrorKind::ConnectionAborted.into()),
        }
    }

    /// Returns the bytes of the next request, which the caller must send.
    pub(crate) fn seal(&mut self, body: TrackerRequest) -> Vec<u8> {
        self.frames.encode(&TrackerRequestFrame { request: 1, body })
    }

    /// Sends a request without waiting for its answer.
    pub(crate) fn send(&mut self, body: TrackerRequest) -> io::Result<()> {
        let bytes = self.seal(body);
        self.socket.write_all(&bytes)
    }

    /// Waits for the next frame. Returns `None` once the connection has ended.
    pub(crate) fn next_frame(&mut self) -> io::Result<Option<TrackerFrame>> {
        match self.next_item()? {
            None => Ok(None),
            Some(StreamItem::Frame(frame)) => stream::decode(&frame).map(Some).map_err(io::Error::other),
            Some(_) => Err(ErrorKind::InvalidData.into()),
        }
    }

    /// Sends a request, and waits for the answer.
    pub(crate) fn ask(&mut self, body: TrackerRequest) -> io::Result<Result<TrackerAnswer, TrackerRefusal>> {
        self.send(body)?;
        self.answer()
    }

    /// Waits for the answer to a request that was sent. Notices before it are dropped.
    pub(crate) fn answer(&mut self) -> io::Result<Result<TrackerAnswer, TrackerRefusal>> {
        loop {
            match self.next_frame()? {
                Some(TrackerFrame::Answer { result, .. }) => return Ok(result),
                Some(TrackerFrame::Notice(_)) => {}
                Some(TrackerFrame::Closing(why)) => return Err(io::Error::other(why)),
                None => return Err(ErrorKind::UnexpectedEof.into()),
            }
        }
    }

    fn next_item(&mut self) -> io::Result<Option<StreamItem>> {
        loop {
            let mut bytes = &self.unread[..];
            let item = self.frames.next_item(&mut bytes).map_err(io::Error::other)?;
            self.unread = bytes.to_vec();
            // The tracker may close the connection at the same time.
            _ = self.socket.write_all(&self.frames.take_answer());
            if item.is_some() {
                return Ok(item);
            }
            let mut buffer = [0; 4096];
            match self.socket.read(&mut buffer) {
                Ok(0) => return Ok(None),
                Ok(count) => self.unread.extend_from_slice(&buffer[..count]),
                Err(error) if error.kind() == ErrorKind::ConnectionReset => return Ok(None),
                Err(error) => return Err(error),
            }
        }
    }
}
