//! Serves a page that has no session, without I/O. Hosts and origins are checked as for a user's page.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::Language;
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use tungstenite::protocol::frame::coding::CloseCode;

use super::access::Access;
use super::page_socket::{Heard, PageSocket};
use super::request::{self, HttpAnswer};
use super::response::HttpResponse;
use super::site::Site;
use super::transfer::Transfer;

/// Time for an HTTP request, and for the secret.
const REQUEST_WITHIN: Duration = Duration::from_secs(5);

/// What a page is for.
pub trait Service {
    /// Whether a socket must begin with the secret, and a transfer must name it.
    const HAS_SECRET: bool;

    /// Returns the first message for a page that has named the secret.
    fn greet(&mut self, _stream: StreamId, _language: Language) -> Option<String> {
        None
    }

    /// Returns the answer to a page's message, if one follows at once.
    fn answer(&mut self, stream: StreamId, text: &str) -> Option<String>;

    /// Returns the answer to a request about a file.
    fn transfer(&mut self, transfer: &Transfer, _content: &[u8]) -> HttpResponse {
        transfer.refusal("404 Not Found", "this page has no files")
    }
}

/// The server of such a page.
#[derive(Debug)]
pub struct SmallServer<S> {
    pub(crate) service: S,
    pub(super) access: Access,
    site: &'static Site,
    connections: BTreeMap<StreamId, Connection>,
    actions: VecDeque<StreamAction>,
    /// The time in microseconds since 1970.
    unix_us: u64,
}

#[derive(Debug)]
struct Connection {
    /// The start of the HTTP request, until there is a socket.
    request: Vec<u8>,
    socket: Option<PageSocket>,
    /// The latest time for the request and the secret, or `None` once the page is in.
    until: Option<Instant>,
}

impl<S: Service> SmallServer<S> {
    pub(super) fn with(service: S, access: Access, site: &'static Site) -> SmallServer<S> {
        SmallServer {
            service,
            access,
            site,
            connections: BTreeMap::new(),
            actions: VecDeque::new(),
            unix_us: 0,
        }
    }

    /// Sets the time that answers carry, in microseconds since 1970.
    pub fn set_time(&mut self, unix_us: u64) {
        self.unix_us = unix_us;
    }

    /// Whether a page is connected.
    pub fn has_pages(&self) -> bool {
        self.connections.values().any(|connection| connection.until.is_none())
    }

    /// Sends a message to a page, if it is still there.
    pub(super) fn send(&mut self, stream: StreamId, text: String) {
        if let Some(Connection { socket: Some(socket), until: None, .. }) = self.connections.get_mut(&stream)
        {
            socket.send(text);
            self.actions.push_back(StreamAction::Write { stream, bytes: socket.take_bytes() });
        }
    }

    /// Handles bytes of a request, and adds the answer to `out`. Returns whether the connection stays open.
    fn read_http(
        &mut self,
        stream: StreamId,
        connection: &mut Connection,
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> bool {
        connection.request.extend(bytes);
        let mut response = match request::answer(&self.access, self.site, &connection.request) {
            HttpAnswer::Later => return true,
            HttpAnswer::Whole(response) => response,
            HttpAnswer::Transfer(transfer) if S::HAS_SECRET && !self.access.opens(&transfer.secret) => {
                transfer.refusal("403 Forbidden", "wrong secret")
            }
            HttpAnswer::Transfer(transfer) => match connection.request.get(transfer.content.clone()) {
                Some(content) => self.service.transfer(&transfer, content),
                None => return true,
            },
            HttpAnswer::Socket { response, request_len, options } => {
                out.extend(response);
                connection.socket.insert(PageSocket::new()).options = options;
                if !S::HAS_SECRET {
                    connection.until = None;
                }
                let request = std::mem::take(&mut connection.request);
                return self.read(stream, connection, &request[request_len..], out);
            }
        };
        response.keeps_alive = false;
        out.extend(response.encode(self.unix_us));
        false
    }

    /// Does the same for any connection.
    fn read(
        &mut self,
        stream: StreamId,
        connection: &mut Connection,
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> bool {
        let Some(socket) = &mut connection.socket else {
            return self.read_http(stream, connection, bytes, out);
        };
        socket.handle_bytes(bytes);
        let refusal = loop {
            let answer = match socket.poll() {
                Heard::Nothing => break None,
                Heard::Text(text) if connection.until.is_none() => self.service.answer(stream, &text),
                Heard::Text(text) if self.access.opens(&text) => {
                    connection.until = None;
                    self.service.greet(stream, socket.options.language)
                }
                Heard::Text(_) => break Some((CloseCode::Policy, "wrong secret")),
                Heard::Bytes(_) => break Some((CloseCode::Unsupported, "expected text")),
                Heard::End => break Some((CloseCode::Normal, "")),
            };
            if let Some(answer) = answer {
                socket.send(answer);
            }
        };
        if let Some((code, reason)) = refusal {
            socket.close(code, reason);
        }
        out.extend(socket.take_bytes());
        refusal.is_none()
    }
}

impl<S: Service> StreamMachine for SmallServer<S> {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, _peer: SocketAddr) {
        let connection = Connection { request: Vec::new(), socket: None, until: Some(now + REQUEST_WITHIN) };
        self.connections.insert(stream, connection);
    }

    fn handle_bytes(&mut self, _now: Instant, stream: StreamId, bytes: &[u8]) {
        let Some(mut connection) = self.connections.remove(&stream) else { return };
        let mut out = Vec::new();
        let stays = self.read(stream, &mut connection, bytes, &mut out);
        if !out.is_empty() {
            self.actions.push_back(StreamAction::Write { stream, bytes: out });
        }
        if stays {
            self.connections.insert(stream, connection);
        } else {
            self.actions.push_back(StreamAction::Close { stream });
        }
    }

    fn handle_closed(&mut self, _now: Instant, stream: StreamId) {
        self.connections.remove(&stream);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.connections.retain(|&stream, connection| {
            let is_late = connection.until.is_some_and(|until| until <= now);
            if is_late {
                self.actions.push_back(StreamAction::Close { stream });
            }
            !is_late
        });
    }

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        let until = self.connections.values().filter_map(|connection| connection.until).min();
        until.map(|at| Wakeup { at, reason: "web: a browser must say what it wants" })
    }
}
