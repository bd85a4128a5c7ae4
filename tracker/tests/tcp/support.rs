//! A machine to drive over TCP, and helpers that run the event loop.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::{Duration, Instant as StdInstant};

use decury::base::time::Instant;
use decury::io::Driver;
use decury::machine::Wakeup;
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use decury_tracker::tcp::Streams;

const PATIENCE: Duration = Duration::from_secs(20);

/// An event loop with its TCP connections.
pub(crate) struct Loop {
    pub(crate) driver: Driver,
    pub(crate) streams: Streams,
}

impl Loop {
    pub(crate) fn new() -> Loop {
        let driver = Driver::new().unwrap();
        Loop { streams: Streams::new(&driver).unwrap(), driver }
    }

    pub(crate) fn listening() -> (Loop, SocketAddr) {
        let mut this = Loop::new();
        let at = this.streams.listen(loopback()).unwrap();
        (this, at)
    }
}

/// A connection machine that echoes received data, or sends a farewell.
#[derive(Default)]
pub(crate) struct EchoServer {
    pub(crate) actions: VecDeque<StreamAction>,
    pub(crate) silent: bool,
    pub(crate) farewell: Option<Vec<u8>>,
    pub(crate) open: BTreeSet<StreamId>,
    pub(crate) received: BTreeMap<StreamId, usize>,
    pub(crate) opened: usize,
    pub(crate) closed: usize,
}

impl StreamMachine for EchoServer {
    fn handle_opened(&mut self, _now: Instant, stream: StreamId, _peer: SocketAddr) {
        assert!(self.open.insert(stream));
        self.opened += 1;
    }

    fn handle_bytes(&mut self, _now: Instant, stream: StreamId, bytes: &[u8]) {
        assert!(self.open.contains(&stream));
        *self.received.entry(stream).or_default() += bytes.len();
        if let Some(farewell) = self.farewell.take() {
            self.open.remove(&stream);
            self.actions.push_back(StreamAction::Write { stream, bytes: farewell });
            self.actions.push_back(StreamAction::Close { stream });
        } else if !self.silent {
            self.actions.push_back(StreamAction::Write { stream, bytes: bytes.to_vec() });
        }
    }

    fn handle_closed(&mut self, _now: Instant, stream: StreamId) {
        self.open.remove(&stream);
        self.closed += 1;
    }

    fn handle_stream_timeout(&mut self, _now: Instant) {}

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        None
    }
}

pub(crate) fn loopback() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

/// Passes everything between the connections and the machine once.
pub(crate) fn turn(tcp: &mut Loop, machine: &mut dyn StreamMachine) {
    tcp.streams.receive(&mut tcp.driver, machine);
    tcp.streams.transmit(&mut tcp.driver, machine);
}

/// Runs turns of the loop until `done` returns true. The test fails if that takes too long.
pub(crate) fn turns_until(tcp: &mut Loop, mut done: impl FnMut(&mut Loop) -> bool) {
    let began = StdInstant::now();
    while !done(tcp) {
        assert!(began.elapsed() < PATIENCE, "it did not happen");
        let at = tcp.driver.clock().now() + Duration::from_millis(5);
        tcp.driver.wait(Some(Wakeup { at, reason: "test" })).unwrap();
    }
}
