//! Serves the page of `decury lesson`, which is in `page/`.
//!
//! A page sends its whole run over a WebSocket, and gets what to show. Hosts and origins are checked as for a user's page.
//! There is no secret, because an answer contains nothing that was not in the question.

mod files;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use tungstenite::protocol::frame::coding::CloseCode;

use super::access::Access;
use super::page_socket::{Heard, PageSocket};
use super::request::{self, HttpAnswer};
use crate::playground::Playground;

/// Time for an HTTP request.
const REQUEST_WITHIN: Duration = Duration::from_secs(5);

/// The server of the lesson's page, without I/O.
#[derive(Debug)]
pub(crate) struct LessonServer {
    access: Access,
    connections: BTreeMap<StreamId, Connection>,
    actions: VecDeque<StreamAction>,
    playground: Playground,
    /// The time in microseconds since 1970.
    unix_us: u64,
}

#[derive(Debug)]
struct Connection {
    /// The start of the HTTP request, until there is a socket.
    request: Vec<u8>,
    socket: Option<PageSocket>,
    /// The latest time for the request, or `None` once there is a socket.
    until: Option<Instant>,
}

impl LessonServer {
    pub(crate) fn new(bound: SocketAddr) -> LessonServer {
        LessonServer {
            access: Access::new(bound, None, &[0; 32], false),
            connections: BTreeMap::new(),
            actions: VecDeque::new(),
            playground: Playground::default(),
            unix_us: 0,
        }
    }

    /// Sets the time that answers carry, in microseconds since 1970.
    pub(crate) fn set_time(&mut self, unix_us: u64) {
        self.unix_us = unix_us;
    }

    /// Handles bytes, and adds the answer to `out`. Returns whether the connection stays open.
    fn read(&mut self, connection: &mut Connection, bytes: &[u8], out: &mut Vec<u8>) -> bool {
        let Some(socket) = &mut connection.socket else {
            connection.request.extend(bytes);
            return match request::answer(&self.access, &files::SITE, &connection.request) {
                HttpAnswer::Later => true,
                HttpAnswer::Whole(mut response) => {
                    response.keeps_alive = false;
                    out.extend(response.encode(self.unix_us));
                    false
                }
                HttpAnswer::Transfer(transfer) => {
                    out.extend(
                        transfer.refusal("404 Not Found", "the lesson has no files").encode(self.unix_us),
                    );
                    false
                }
                HttpAnswer::Socket { response, request_len, .. } => {
                    out.extend(response);
                    connection.socket = Some(PageSocket::new());
                    connection.until = None;
                    let request = std::mem::take(&mut connection.request);
                    self.read(connection, &request[request_len..], out)
                }
            };
        };
        socket.handle_bytes(bytes);
        let refusal = loop {
            match socket.poll() {
                Heard::Nothing => break None,
                Heard::Text(text) => socket.send(self.playground.answer(&text)),
                Heard::Bytes(_) => break Some((CloseCode::Unsupported, "expected text")),
                Heard::End => break Some((CloseCode::Normal, "")),
            }
        };
        if let Some((code, reason)) = refusal {
            socket.close(code, reason);
        }
        out.extend(socket.take_bytes());
        refusal.is_none()
    }
}

impl StreamMachine for LessonServer {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, _peer: SocketAddr) {
        let connection = Connection { request: Vec::new(), socket: None, until: Some(now + REQUEST_WITHIN) };
        self.connections.insert(stream, connection);
    }

    fn handle_bytes(&mut self, _now: Instant, stream: StreamId, bytes: &[u8]) {
        let Some(mut connection) = self.connections.remove(&stream) else { return };
        let mut out = Vec::new();
        let stays = self.read(&mut connection, bytes, &mut out);
        self.actions.extend((!out.is_empty()).then_some(StreamAction::Write { stream, bytes: out }));
        match stays {
            true => _ = self.connections.insert(stream, connection),
            false => self.actions.push_back(StreamAction::Close { stream }),
        }
    }

    fn handle_closed(&mut self, _now: Instant, stream: StreamId) {
        self.connections.remove(&stream);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.connections.retain(|&stream, connection| {
            let is_late = connection.until.is_some_and(|until| until <= now);
            self.actions.extend(is_late.then_some(StreamAction::Close { stream }));
            !is_late
        });
    }

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        let until = self.connections.values().filter_map(|connection| connection.until).min();
        until.map(|at| Wakeup { at, reason: "lesson: a browser must say what it wants" })
    }
}
