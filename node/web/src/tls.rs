//! HTTPS: puts TLS between the connections and the page's server, without I/O of its own.
//!
//! This is the one place that keeps plain HTTP from the network. Such a request never reaches the server, and gets a redirect.

use std::collections::{BTreeMap, VecDeque};
use std::io::{Read as _, Write as _};
use std::net::SocketAddr;
use std::sync::Arc;

use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use rustls::{ServerConfig, ServerConnection};

use super::request;

/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 22;

/// Who may speak plain HTTP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PlainHttp {
    /// The user has a certificate of her own.
    NoOne,
    Loopback,
    /// The user has named a proxy, which may be on another computer.
    Anyone,
}

/// What a connection speaks. Its first byte decides.
#[derive(Debug)]
enum Protocol {
    Unknown {
        may_be_plain: bool,
    },
    Tls(Box<ServerConnection>),
    Plain,
    /// It must not be plain. This is its request so far.
    Refused(Vec<u8>),
}

/// A machine whose connections are encrypted.
#[derive(Debug)]
pub(super) struct Secured<M> {
    pub(super) inner: M,
    /// The certificate for new connections. Open ones keep theirs.
    pub(super) certificate: Option<Arc<ServerConfig>>,
    pub(super) plain_http: PlainHttp,
    connections: BTreeMap<StreamId, Protocol>,
    actions: VecDeque<StreamAction>,
}

impl<M: StreamMachine> Secured<M> {
    pub(super) fn new(inner: M, certificate: Option<Arc<ServerConfig>>, plain_http: PlainHttp) -> Secured<M> {
        Secured { inner, certificate, plain_http, connections: BTreeMap::new(), actions: VecDeque::new() }
    }

    fn protocol(&self, first_bytes: &[u8], may_be_plain: bool) -> Protocol {
        let config = self.certificate.clone().filter(|_| first_bytes.first() == Some(&HANDSHAKE));
        match config.and_then(|config| ServerConnection::new(config).ok()) {
            Some(mut session) => {
                // The driver limits what waits for a connection.
                session.set_buffer_limit(None);
                Protocol::Tls(Box::new(session))
            }
            None if may_be_plain => Protocol::Plain,
            None => Protocol::Refused(Vec::new()),
        }
    }

    fn flush(&mut self, stream: StreamId) {
        let mut bytes = Vec::new();
        if let Some(Protocol::Tls(session)) = self.connections.get_mut(&stream) {
            while session.wants_write() && session.write_tls(&mut bytes).is_ok() {}
        }
        self.actions.extend((!bytes.is_empty()).then_some(StreamAction::Write { stream, bytes }));
    }

    fn abort(&mut self, now: Instant, stream: StreamId) {
        self.flush(stream);
        self.actions.push_back(StreamAction::Close { stream });
        self.handle_closed(now, stream);
    }
}

/// Returns the content of the records in these bytes, or `None` if the connection is broken.
fn decrypt(session: &mut ServerConnection, mut bytes: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::new();
    while !bytes.is_empty() {
        session.read_tls(&mut bytes).ok().filter(|read| *read > 0)?;
        let len = session.process_new_packets().ok()?.plaintext_bytes_to_read();
        session.reader().take(len as u64).read_to_end(&mut plain).ok()?;
    }
    Some(plain)
}

impl<M: StreamMachine> StreamMachine for Secured<M> {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr) {
        let may_be_plain = match self.plain_http {
            PlainHttp::NoOne => false,
            PlainHttp::Loopback => peer.ip().to_canonical().is_loopback(),
            PlainHttp::Anyone => true,
        };
        self.connections.insert(stream, Protocol::Unknown { may_be_plain });
        self.inner.handle_opened(now, stream, peer);
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        match self.connections.get_mut(&stream) {
            Some(&mut Protocol::Unknown { may_be_plain }) if !bytes.is_empty() => {
                self.connections.insert(stream, self.protocol(bytes, may_be_plain));
                self.handle_bytes(now, stream, bytes);
            }
            Some(Protocol::Plain) => self.inner.handle_bytes(now, stream, bytes),
            Some(Protocol::Tls(session)) => {
                match decrypt(session, bytes) {
                    Some(plain) => self.inner.handle_bytes(now, stream, &plain),
                    None => self.abort(now, stream),
                }
                self.flush(stream);
            }
            Some(Protocol::Refused(so_far)) => {
                so_far.extend(bytes);
                if let Some(response) = request::redirect(so_far) {
                    self.actions.push_back(StreamAction::Write { stream, bytes: response.encode(None) });
                    self.abort(now, stream);
                }
            }
            Some(Protocol::Unknown { .. }) | None => {}
        }
    }

    fn takes_bytes(&self, stream: StreamId) -> bool {
        self.inner.takes_bytes(stream)
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        self.connections.remove(&stream);
        self.inner.handle_closed(now, stream);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.inner.handle_stream_timeout(now);
    }

    fn poll_stream(&mut self, now: Instant) -> Option<StreamAction> {
        while self.actions.is_empty() {
            match self.inner.poll_stream(now)? {
                StreamAction::Write { stream, bytes } => match self.connections.get_mut(&stream) {
                    Some(Protocol::Plain) => return Some(StreamAction::Write { stream, bytes }),
                    Some(Protocol::Tls(session)) => {
                        // Writing into memory cannot fail.
                        _ = session.writer().write_all(&bytes);
                        self.flush(stream);
                    }
                    Some(Protocol::Unknown { .. } | Protocol::Refused(_)) | None => {}
                },
                action @ (StreamAction::Close { stream } | StreamAction::Open { stream, .. }) => {
                    if let Some(Protocol::Tls(session)) = self.connections.get_mut(&stream) {
                        session.send_close_notify();
                    }
                    self.flush(stream);
                    self.connections.remove(&stream);
                    self.actions.push_back(action);
                }
            }
        }
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        self.inner.poll_stream_timeout()
    }
}
