//! The interface between state machines and their driver.
//!
//! A driver (the mio loop in `io`, or the simulator) passes in datagrams and the time. Then it drains
//! [`Machine::poll_transmit`] and the machine's own `poll_event`, and sleeps until [`Machine::poll_timeout`]. It is
//! harmless to drain late, or to call a handler early or twice. `quinn-proto` and `str0m` have the same interface.

use std::net::SocketAddr;

use crate::base::time::Instant;

/// Bytes to send over UDP.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transmit {
    /// The receiver's address.
    pub to: SocketAddr,
    /// One datagram, or several of `segment` bytes each. The last one may be shorter.
    pub bytes: Vec<u8>,
    /// Length of each datagram in `bytes` if there are several (generic segmentation offload).
    pub segment: Option<usize>,
}

impl Transmit {
    /// Iterates over the datagrams in `bytes`.
    pub fn datagrams(&self) -> impl Iterator<Item = &[u8]> {
        self.bytes.chunks(self.segment.unwrap_or(self.bytes.len()).max(1))
    }

    /// Iterates over the datagrams in `bytes`, to change them in place.
    pub fn datagrams_mut(&mut self) -> impl Iterator<Item = &mut [u8]> {
        let length = self.segment.unwrap_or(self.bytes.len()).max(1);
        self.bytes.chunks_mut(length)
    }
}

/// The time at which to call [`Machine::handle_timeout`], and the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wakeup {
    /// The earliest time for the call.
    pub at: Instant,
    /// The timer behind the wakeup. A trace of it shows why a machine spins.
    pub reason: &'static str,
}

impl Wakeup {
    /// Returns the earlier of two optional wakeups.
    pub fn earliest(a: Option<Wakeup>, b: Option<Wakeup>) -> Option<Wakeup> {
        match (a, b) {
            (Some(a), Some(b)) => Some(if b.at < a.at { b } else { a }),
            (a, b) => a.or(b),
        }
    }
}

/// Finds the earliest of many deadlines, of which most are not set.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Earliest(Wakeup);

const NEVER: Instant = Instant::from_micros(u64::MAX);

impl Default for Earliest {
    fn default() -> Earliest {
        Earliest(Wakeup { at: NEVER, reason: "" })
    }
}

impl Earliest {
    #[inline]
    pub(crate) fn offer(&mut self, at: Option<Instant>, reason: &'static str) {
        if let Some(at) = at.filter(|at| *at < self.0.at) {
            self.0 = Wakeup { at, reason };
        }
    }

    pub(crate) fn wakeup(self) -> Option<Wakeup> {
        (self.0.at < NEVER).then_some(self.0)
    }
}

/// A state machine that communicates over UDP.
pub trait Machine {
    /// Handles a datagram. Garbage is counted and never an error. The bytes may be decoded in place.
    fn handle_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]);

    /// Handles the passing of time. Early and late calls are harmless.
    fn handle_timeout(&mut self, now: Instant);

    /// Returns the next bytes to send. Packing happens here, so that everything due for a peer leaves together.
    fn poll_transmit(&mut self, now: Instant) -> Option<Transmit>;

    /// Returns the next deadline, or `None` if only input can change anything.
    fn poll_timeout(&self) -> Option<Wakeup>;
}
