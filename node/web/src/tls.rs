//! HTTPS: puts TLS between the connections and the page's server, without I/O of its own.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{Read as _, Write as _};
use std::net::SocketAddr;
use std::sync::Arc;

use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use rustls::{ServerConfig, ServerConnection};

/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 22;
const NOT_HTTPS: &[u8] =
    b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nOpen this address with https:// in front.";

/// A machine whose connections can be encrypted if there is a certificate.
#[derive(Debug)]
pub(super) struct Secured<M> {
    pub(super) inner: M,
    /// The certificate for new connections. Open ones keep theirs.
    pub(super) certificate: Option<Arc<ServerConfig>>,
    /// Whether all connections must use it. Otherwise each one's first byte decides.
    is_required: bool,
    /// The connections that have sent something, with TLS and without.
    sessions: BTreeMap<StreamId, ServerConnection>,
    plain: BTreeSet<StreamId>,
    actions: VecDeque<StreamAction>,
}

impl<M: StreamMachine> Secured<M> {
    /// A certificate that is there from the start is required of all connections.
    pub(super) fn new(inner: M, certificate: Option<Arc<ServerConfig>>) -> Secured<M> {
        Secured {
            inner,
            is_required: certificate.is_some(),
            certificate,
            sessions: BTreeMap::new(),
            plain: BTreeSet::new(),
            actions: VecDeque::new(),
        }
    }

    /// Decides what a connection speaks. Returns false if it may not.
    fn begin(&mut self, stream: StreamId, first_bytes: &[u8]) -> bool {
        let config = match &self.certificate {
            Some(config) if first_bytes.first() == Some(&HANDSHAKE) => config.clone(),
            _ if self.is_required => return false,
            _ => return self.plain.insert(stream),
        };
        let Ok(mut session) = ServerConnection::new(config) else { return false };
        // The driver limits what waits for a connection.
        session.set_buffer_limit(None);
        self.sessions.insert(stream, session);
        true
    }

    fn flush(&mut self, stream: StreamId) {
        let mut bytes = Vec::new();
        if let Some(session) = self.sessions.get_mut(&stream) {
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
        self.inner.handle_opened(now, stream, peer);
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        let is_new = !self.sessions.contains_key(&stream) && !self.plain.contains(&stream);
        if is_new && !self.begin(stream, bytes) {
            self.actions.push_back(StreamAction::Write { stream, bytes: NOT_HTTPS.to_vec() });
            return self.abort(now, stream);
        }
        if self.plain.contains(&stream) {
            return self.inner.handle_bytes(now, stream, bytes);
        }
        match self.sessions.get_mut(&stream).and_then(|session| decrypt(session, bytes)) {
            Some(plain) => self.inner.handle_bytes(now, stream, &plain),
            None => self.abort(now, stream),
        }
        self.flush(stream);
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        self.sessions.remove(&stream);
        self.plain.remove(&stream);
        self.inner.handle_closed(now, stream);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        self.inner.handle_stream_timeout(now);
    }

    fn poll_stream(&mut self, now: Instant) -> Option<StreamAction> {
        while self.actions.is_empty() {
            match self.inner.poll_stream(now)? {
                action @ StreamAction::Write { stream, .. } if self.plain.contains(&stream) => {
                    return Some(action);
                }
                StreamAction::Write { stream, bytes } => {
                    // Writing into memory cannot fail.
                    _ = self.sessions.get_mut(&stream).map(|session| session.writer().write_all(&bytes));
                    self.flush(stream);
                }
                action @ (StreamAction::Close { stream } | StreamAction::Open { stream, .. }) => {
                    if let Some(session) = self.sessions.get_mut(&stream) {
                        session.send_close_notify();
                    }
                    self.plain.remove(&stream);
                    self.flush(stream);
                    self.sessions.remove(&stream);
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
