//! The listening socket. It accepts in bounded batches, and pauses after errors that would repeat at once.

use std::io;
use std::net::SocketAddr;

use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use socket2::Type;

use super::limits::{ACCEPT_PAUSE, LISTEN_BACKLOG};
use decury::base::address::canonical;
use decury::base::time::Instant;

#[derive(Debug)]
pub(super) struct Acceptor {
    listener: TcpListener,
    local: SocketAddr,
    /// Whether connections may be waiting: set by the poll, cleared by `WouldBlock`.
    ready: bool,
    paused_until: Option<Instant>,
}

impl Acceptor {
    /// Listens. Connections of a former process do not block a restart.
    pub(super) fn bind(addr: SocketAddr, registry: &Registry, token: Token) -> io::Result<Acceptor> {
        let socket = decury::io::bind(addr, Type::STREAM, |socket| {
            // A tracker can then restart at once. On Windows it can anyway, and the option would share the port.
            socket.set_reuse_address(cfg!(unix))
        })?;
        socket.listen(LISTEN_BACKLOG)?;
        let mut listener = TcpListener::from_std(socket.into());
        registry.register(&mut listener, token, Interest::READABLE)?;
        Ok(Acceptor { local: listener.local_addr()?, listener, ready: true, paused_until: None })
    }

    pub(super) fn local_addr(&self) -> SocketAddr {
        self.local
    }

    pub(super) fn handle_event(&mut self) {
        self.ready = true;
    }

    /// Whether [`Acceptor::accept`] may return a connection now.
    pub(super) fn is_ready(&self) -> bool {
        self.ready && self.paused_until.is_none()
    }

    /// Returns the end of the current pause.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.paused_until
    }

    pub(super) fn handle_timeout(&mut self, now: Instant) {
        self.paused_until = self.paused_until.filter(|&until| now < until);
    }

    /// Accepts the next waiting connection, if there is one.
    pub(super) fn accept(&mut self, now: Instant) -> Option<(TcpStream, SocketAddr)> {
        while self.is_ready() {
            match self.listener.accept() {
                Ok((socket, peer)) => return Some((socket, canonical(peer))),
                Err(error) => self.handle_error(now, &error),
            }
        }
        None
    }

    fn handle_error(&mut self, now: Instant, error: &io::Error) {
        use io::ErrorKind::{ConnectionAborted, ConnectionReset, Interrupted, WouldBlock};
        match error.kind() {
            WouldBlock => self.ready = false,
            // Only this connection failed. The next one in the queue may be fine.
            Interrupted | ConnectionAborted | ConnectionReset => {}
            // The process is out of descriptors or memory. The connection stays in the queue, so the error would
            // repeat.
            _ => {
                log::info!("{}: cannot accept a connection; will try again: {error}", self.local);
                self.paused_until = Some(now + ACCEPT_PAUSE);
            }
        }
    }
}

/// Raises this process's descriptor limit as far as this many connections need and the system allows.
///
/// The usual limit of 1,024 is too low.
#[cfg(feature = "io")]
pub fn allow_descriptors(accepted_max: usize) {
    let needed = super::limits::OTHER_DESCRIPTORS.saturating_add(accepted_max as u64);
    if let Some(limit) = decury_platform::allow_descriptors(needed) {
        log::warn!(
            "the system allows this process {limit} open files, but {accepted_max} connections need {needed}"
        );
    }
}
