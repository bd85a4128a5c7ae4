//! The interface between a state machine that uses TCP and its driver: the counterpart of
//! [`Machine`](decury::machine::Machine).

use std::net::SocketAddr;

use decury::base::time::Instant;
use decury::machine::Wakeup;

/// The number that a machine and its driver use for a connection. No number is used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StreamId(pub u64);

/// An instruction to the driver about a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamAction {
    /// Opens a connection. [`StreamMachine::handle_opened`] or [`StreamMachine::handle_closed`] follows.
    Open {
        /// The connection's number, which the machine chooses. It is even; accepted connections get odd numbers
        /// from the driver.
        stream: StreamId,
        /// The address to connect to.
        to: SocketAddr,
    },
    /// Writes bytes. If too many bytes of a connection are unwritten, the driver closes it.
    Write {
        stream: StreamId,
        /// The bytes to write.
        bytes: Vec<u8>,
    },
    /// Closes the connection once everything is written. The driver reports nothing more about it.
    Close { stream: StreamId },
}

/// A state machine that communicates over ordered byte streams (TCP).
pub trait StreamMachine {
    /// Handles an open connection, which [`StreamAction::Open`] requested or the driver accepted.
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr);

    /// Handles bytes from a connection. They may be split anywhere.
    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]);

    /// Whether the machine has room for more bytes of a connection. Otherwise the driver reads none, so that the peer waits.
    fn takes_bytes(&self, _stream: StreamId) -> bool {
        true
    }

    /// Handles the end of a connection, or the failure to open it.
    fn handle_closed(&mut self, now: Instant, stream: StreamId);

    /// Handles the passing of time. Early and late calls are harmless.
    fn handle_stream_timeout(&mut self, now: Instant);

    fn poll_stream(&mut self, now: Instant) -> Option<StreamAction>;

    fn poll_stream_timeout(&self) -> Option<Wakeup>;
}
