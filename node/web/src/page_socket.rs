//! One socket without I/O: bytes go in, messages come out, and the other way round.

use std::collections::VecDeque;
use std::io::{self, Read, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use tungstenite::error::CapacityError;
use tungstenite::protocol::frame::coding::CloseCode;
use tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tungstenite::{Error, Message, WebSocket};

use super::fetch_socket::FetchSocket;
use super::page_files::PAGE_MESSAGE_MAX;
use super::request::SocketOptions;

/// A socket to a page.
#[derive(Debug)]
pub(super) struct PageSocket {
    transport: Transport,
    pub(super) options: SocketOptions,
}

#[derive(Debug)]
enum Transport {
    WebSocket(Box<WebSocket<SocketBytes>>),
    /// It carries only text.
    Fetch(FetchSocket),
}

/// The bytes on both sides of the protocol.
#[derive(Debug, Default)]
struct SocketBytes {
    arrived: VecDeque<u8>,
    leaving: Vec<u8>,
}

/// The result of reading from a page.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Heard {
    Text(String),
    /// A request about a file.
    Bytes(Vec<u8>),
    Nothing,
    /// The page has left, or has broken a rule.
    End,
}

impl PageSocket {
    /// Creates one end of a WebSocket.
    pub(super) fn at(role: Role) -> PageSocket {
        let config = WebSocketConfig::default()
            .read_buffer_size(4 * 1024)
            .max_message_size(Some(PAGE_MESSAGE_MAX))
            .max_frame_size(Some(PAGE_MESSAGE_MAX));
        let socket = WebSocket::from_raw_socket(SocketBytes::default(), role, Some(config));
        PageSocket { transport: Transport::WebSocket(Box::new(socket)), options: SocketOptions::default() }
    }

    pub(super) fn over_fetch(socket: FetchSocket, options: SocketOptions) -> PageSocket {
        PageSocket { transport: Transport::Fetch(socket), options }
    }

    pub(super) fn as_fetch(&mut self) -> Option<&mut FetchSocket> {
        if let Transport::Fetch(socket) = &mut self.transport { Some(socket) } else { None }
    }

    /// Takes bytes that have arrived on the socket's own connection.
    pub(super) fn handle_bytes(&mut self, bytes: &[u8]) {
        if let Transport::WebSocket(socket) = &mut self.transport {
            socket.get_mut().arrived.extend(bytes);
        }
    }

    /// Returns the next message that has arrived.
    pub(super) fn poll(&mut self) -> Heard {
        let socket = match &mut self.transport {
            Transport::WebSocket(socket) => socket,
            Transport::Fetch(socket) => {
                return socket.arrived.pop_front().map_or(Heard::Nothing, Heard::Text);
            }
        };
        loop {
            match socket.read() {
                Ok(Message::Text(text)) => return Heard::Text(text.as_str().to_owned()),
                Ok(Message::Binary(bytes)) => return Heard::Bytes(bytes.into()),
                Ok(Message::Ping(_) | Message::Pong(_) | Message::Close(_) | Message::Frame(_)) => {}
                Err(Error::Io(error)) if error.kind() == io::ErrorKind::WouldBlock => return Heard::Nothing,
                Err(Error::Capacity(CapacityError::MessageTooLong { .. })) => {
                    self.close(CloseCode::Size, "the line is too long");
                    return Heard::End;
                }
                Err(_) => return Heard::End,
            }
        }
    }

    /// Sends text. After the end it is dropped.
    pub(super) fn send(&mut self, text: String) {
        match &mut self.transport {
            Transport::WebSocket(socket) => _ = socket.send(Message::text(text)),
            Transport::Fetch(socket) => socket.send(&text),
        }
    }

    /// Sends bytes. After the end they are dropped.
    pub(super) fn send_bytes(&mut self, bytes: Vec<u8>) {
        match &mut self.transport {
            Transport::WebSocket(socket) => _ = socket.send(Message::binary(bytes)),
            Transport::Fetch(_) => debug_assert!(false, "such a page can ask for neither gzip nor files"),
        }
    }

    pub(super) fn send_gzipped(&mut self, text: &[u8]) {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        // Writing into memory cannot fail.
        self.send_bytes(encoder.write_all(text).and_then(|()| encoder.finish()).unwrap_or_default());
    }

    /// Sends a ping, which every client answers by itself.
    pub(super) fn ping(&mut self) {
        match &mut self.transport {
            Transport::WebSocket(socket) => _ = socket.send(Message::Ping(Vec::new().into())),
            Transport::Fetch(socket) => socket.ping(),
        }
    }

    /// Says why the server closes the socket.
    pub(super) fn close(&mut self, code: CloseCode, reason: &'static str) {
        match &mut self.transport {
            Transport::WebSocket(socket) => {
                _ = socket.close(Some(CloseFrame { code, reason: reason.into() }));
                _ = socket.flush();
            }
            Transport::Fetch(socket) => socket.close(code.into(), reason),
        }
    }

    pub(super) fn take_bytes(&mut self) -> Vec<u8> {
        std::mem::take(match &mut self.transport {
            Transport::WebSocket(socket) => &mut socket.get_mut().leaving,
            Transport::Fetch(socket) => &mut socket.leaving,
        })
    }
}

impl Read for SocketBytes {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.arrived.is_empty() {
            true => Err(io::ErrorKind::WouldBlock.into()),
            false => self.arrived.read(buffer),
        }
    }
}

impl Write for SocketBytes {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.leaving.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
