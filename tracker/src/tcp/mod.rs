//! TCP connections for any [`StreamMachine`], accepted and opened, with at most one listener.
//!
//! No connection can delay another or use unbounded memory. The reads per turn, the data waiting to be written and
//! the number of connections are all bounded; a connection whose peer reads too slowly is closed. Reading is
//! edge-triggered: a connection with data left goes to the end of the queue.
//!
//! [`Streams`] uses the program's [`Driver`], beside the machine that uses UDP. Each turn of the program's loop waits
//! for [`Streams::poll_timeout`] too, then calls [`Streams::receive`] and [`Streams::transmit`].

mod acceptor;
mod connection;
pub mod limits;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;

use decury::base::time::Instant;
use decury::io::Driver;
use decury::machine::Wakeup;
use mio::event::Event;
use mio::net::TcpStream;
use mio::{Interest, Registry, Token};

use crate::stream_machine::{StreamAction, StreamId, StreamMachine};
use acceptor::Acceptor;
#[cfg(feature = "io")]
pub use acceptor::allow_descriptors;
use connection::{Connection, ConnectionPhase, ReadOutcome};
use limits::{
    ACCEPTED_MAX, ACCEPTS_PER_TURN, CLOSE_WITHIN, CONNECT_WITHIN, OPENED_MAX, STREAM_ACTIONS_PER_TURN,
    STREAM_READ_BYTES, STREAM_READS_PER_TURN, STREAMS_PER_TURN, UNWRITTEN_MAX,
};

/// The listener's token in the poll.
const LISTENER: Token = Token(15);
/// The token of the first connection. The others have the tokens after it.
const FIRST_STREAM: Token = Token(16);

/// The connections of one machine. Their tokens in the poll are 15 and above.
#[derive(Debug)]
pub struct Streams {
    registry: Registry,
    acceptor: Option<Acceptor>,
    /// Connections by slot. A connection's token is that of its slot.
    ///
    /// A late event for the slot's former connection is harmless.
    slots: Vec<Option<Connection>>,
    free: Vec<usize>,
    /// Slots of the connections that the machine knows. Closing connections are not among them.
    known: BTreeMap<StreamId, usize>,
    accepted: usize,
    opened: usize,
    next_accepted: u64,
    accepted_max: usize,
    /// Largest number of unwritten bytes of one connection.
    unwritten_max: usize,
    /// Slots with data to read, or with a connection attempt that may have finished.
    queue: VecDeque<usize>,
    /// Slots with data for which the machine has had no room.
    paused: BTreeSet<usize>,
    /// Slots with data to write whose socket may accept it.
    unflushed: BTreeSet<usize>,
    deadlines: BTreeSet<(Instant, usize)>,
    /// Whether the machine may have further actions because the last turn stopped early.
    actions_left: bool,
    buffer: Box<[u8; STREAM_READ_BYTES]>,
}

impl Streams {
    /// Creates the set without connections or a listener.
    pub fn new(driver: &Driver) -> io::Result<Streams> {
        Ok(Streams {
            registry: driver.registry().try_clone()?,
            acceptor: None,
            slots: Vec::new(),
            free: Vec::new(),
            known: BTreeMap::new(),
            accepted: 0,
            opened: 0,
            next_accepted: 1,
            accepted_max: ACCEPTED_MAX,
            unwritten_max: UNWRITTEN_MAX,
            queue: VecDeque::new(),
            paused: BTreeSet::new(),
            unflushed: BTreeSet::new(),
            deadlines: BTreeSet::new(),
            actions_left: false,
            buffer: Box::new([0; STREAM_READ_BYTES]),
        })
    }

    /// Sets how many connections to accept, instead of [`ACCEPTED_MAX`]. Call this before [`Streams::listen`].
    pub fn set_accepted_max(&mut self, connections: usize) {
        self.accepted_max = connections;
    }

    /// Sets how many unwritten bytes a connection may have, instead of [`UNWRITTEN_MAX`].
    pub fn set_unwritten_max(&mut self, bytes: usize) {
        self.unwritten_max = bytes;
    }

    /// Listens at `addr` and returns the bound address. Port 0 picks any free port.
    ///
    /// Returns the system's error if the address is in use or not one of this machine.
    pub fn listen(&mut self, addr: SocketAddr) -> io::Result<SocketAddr> {
        #[cfg(feature = "io")]
        allow_descriptors(self.accepted_max);
        let acceptor = Acceptor::bind(addr, &self.registry, LISTENER)?;
        Ok(self.acceptor.insert(acceptor).local_addr())
    }

    /// Accepts no more connections. The open ones stay.
    pub fn stop_listening(&mut self) {
        self.acceptor = None;
    }

    /// Whether all writes and closes are complete. A program can wait for this before it exits.
    pub fn is_idle(&self) -> bool {
        !self.slots.iter().flatten().any(|connection| {
            connection.has_unwritten()
                || matches!(connection.phase, ConnectionPhase::Closing { finished: false })
        })
    }

    /// Whether there is work that needs no waiting.
    fn has_more(&self) -> bool {
        self.actions_left || !self.queue.is_empty() || self.acceptor.as_ref().is_some_and(Acceptor::is_ready)
    }

    /// Returns the next deadline of the machine, a connection or the listener.
    pub fn poll_timeout(&self, machine: &dyn StreamMachine) -> Option<Wakeup> {
        let connection =
            self.deadlines.first().map(|&(at, _)| Wakeup { at, reason: "tcp: connect or close timeout" });
        let pause = self.acceptor.as_ref().and_then(Acceptor::deadline);
        let pause = pause.map(|at| Wakeup { at, reason: "tcp: accept again" });
        Wakeup::earliest(machine.poll_stream_timeout(), Wakeup::earliest(connection, pause))
    }

    /// Handles an event from the poll. Events of other sources are ignored.
    fn handle_event(&mut self, event: &Event) {
        if event.token() == LISTENER {
            if let Some(acceptor) = &mut self.acceptor {
                acceptor.handle_event();
            }
            return;
        }
        let Some(slot) = event.token().0.checked_sub(FIRST_STREAM.0) else { return };
        let Some(connection) = self.slots.get_mut(slot).and_then(Option::as_mut) else { return };
        connection.readable |= event.is_readable() || event.is_read_closed() || event.is_error();
        if event.is_writable() || event.is_write_closed() || event.is_error() {
            self.unflushed.insert(slot);
        }
        self.enqueue(slot);
    }

    /// Feeds the machine accepted, opened and ended connections and received data, then the time if its deadline has
    /// passed.
    ///
    /// The program calls this once after each wait. The work of a call is bounded. If some is left, the next wait does
    /// not sleep.
    pub fn receive(&mut self, driver: &mut Driver, machine: &mut dyn StreamMachine) {
        let now = driver.now();
        driver.events().for_each(|event| self.handle_event(event));
        self.read_all(now, machine);
        if machine.poll_stream_timeout().is_some_and(|wakeup| wakeup.at <= now) {
            machine.handle_stream_timeout(now);
        }
        if self.has_more() {
            driver.stay_awake();
        }
    }

    fn read_all(&mut self, now: Instant, machine: &mut dyn StreamMachine) {
        self.expire(now, machine);
        self.accept(now, machine);
        for _ in 0..self.queue.len().min(STREAMS_PER_TURN) {
            let Some(slot) = self.queue.pop_front() else { break };
            let Some(connection) = self.slots.get_mut(slot).and_then(Option::as_mut) else { continue };
            connection.queued = false;
            match connection.phase {
                ConnectionPhase::Connecting => self.check_connecting(now, slot, machine),
                ConnectionPhase::Open | ConnectionPhase::Closing { .. } => self.read(now, slot, machine),
            }
        }
    }

    /// Performs the machine's actions, then writes.
    pub fn transmit(&mut self, driver: &mut Driver, machine: &mut dyn StreamMachine) {
        let now = driver.now();
        self.actions_left = true;
        for _ in 0..STREAM_ACTIONS_PER_TURN {
            let Some(action) = machine.poll_stream(now) else {
                self.actions_left = false;
                break;
            };
            match action {
                StreamAction::Open { stream, to } => self.open(now, stream, to, machine),
                StreamAction::Write { stream, bytes } => self.write(now, stream, &bytes, machine),
                StreamAction::Close { stream } => self.close(now, stream),
            }
        }
        for slot in std::mem::take(&mut self.unflushed) {
            self.flush(now, slot, machine);
        }
        self.resume(machine);
        if self.has_more() {
            driver.stay_awake();
        }
    }

    /// Lets the paused connections be read for which the machine has room again.
    fn resume(&mut self, machine: &dyn StreamMachine) {
        for slot in std::mem::take(&mut self.paused) {
            match &self.slots[slot] {
                Some(connection) if !machine.takes_bytes(connection.id) => _ = self.paused.insert(slot),
                _ => self.enqueue(slot),
            }
        }
    }

    fn accept(&mut self, now: Instant, machine: &mut dyn StreamMachine) {
        for _ in 0..ACCEPTS_PER_TURN {
            let Some((socket, peer)) = self.acceptor.as_mut().and_then(|acceptor| acceptor.accept(now))
            else {
                return;
            };
            if self.accepted >= self.accepted_max && !self.drop_closing() {
                log::debug!("{peer}: refused, {} connections are open", self.accepted);
                continue;
            }
            let stream = StreamId(self.next_accepted);
            self.next_accepted += 2;
            let connection = Connection::new(stream, peer, socket, true);
            connection.prefer_speed();
            match self.insert(connection) {
                Ok(_) => machine.handle_opened(now, stream, peer),
                Err(error) => log::debug!("{peer}: cannot watch the connection: {error}"),
            }
        }
    }

    /// Drops the accepted connection that has been closing for longest. Its peer has had time to read the rest.
    fn drop_closing(&mut self) -> bool {
        let is_accepted = |slot: &usize| self.slots[*slot].as_ref().is_some_and(|closing| closing.accepted);
        let oldest = self.deadlines.iter().map(|&(_, slot)| slot).find(is_accepted);
        oldest.is_some_and(|slot| self.release(slot).is_some())
    }

    fn open(&mut self, now: Instant, stream: StreamId, to: SocketAddr, machine: &mut dyn StreamMachine) {
        if !stream.0.is_multiple_of(2) || self.known.contains_key(&stream) {
            log::error!("{to}: internal error: the stream {stream:?} is invalid or in use");
            return;
        }
        let inserted = if self.opened == OPENED_MAX {
            Err(io::Error::other("too many connections are open"))
        } else {
            TcpStream::connect(to).and_then(|socket| self.insert(Connection::new(stream, to, socket, false)))
        };
        match inserted {
            Ok(slot) => self.set_deadline(slot, now + CONNECT_WITHIN),
            Err(error) => {
                log::debug!("{to}: cannot connect: {error}");
                machine.handle_closed(now, stream);
            }
        }
    }

    fn write(&mut self, now: Instant, stream: StreamId, bytes: &[u8], machine: &mut dyn StreamMachine) {
        // The connection has ended, and the machine has been informed.
        let Some(&slot) = self.known.get(&stream) else { return };
        let Some(connection) = &mut self.slots[slot] else { return };
        match connection.push(bytes, self.unwritten_max) {
            Ok(()) => drop(self.unflushed.insert(slot)),
            Err(error) => {
                log::debug!("{}: closed: {error}", connection.peer);
                self.end(now, slot, machine);
            }
        }
    }

    fn close(&mut self, now: Instant, stream: StreamId) {
        let Some(slot) = self.known.remove(&stream) else { return };
        let Some(connection) = &mut self.slots[slot] else { return };
        if connection.phase == ConnectionPhase::Connecting {
            self.release(slot);
            return;
        }
        connection.phase = ConnectionPhase::Closing { finished: false };
        self.unflushed.insert(slot);
        self.set_deadline(slot, now + CLOSE_WITHIN);
        self.enqueue(slot);
    }

    fn check_connecting(&mut self, now: Instant, slot: usize, machine: &mut dyn StreamMachine) {
        let Some(connection) = &mut self.slots[slot] else { return };
        match connection.is_connected() {
            Ok(false) => {}
            Ok(true) => {
                let (id, peer) = (connection.id, connection.peer);
                self.clear_deadline(slot);
                self.unflushed.insert(slot);
                machine.handle_opened(now, id, peer);
                self.enqueue(slot);
            }
            Err(error) => {
                log::debug!("{}: cannot connect: {error}", connection.peer);
                self.end(now, slot, machine);
            }
        }
    }

    fn read(&mut self, now: Instant, slot: usize, machine: &mut dyn StreamMachine) {
        let Some(connection) = &mut self.slots[slot] else { return };
        for _ in 0..STREAM_READS_PER_TURN {
            if !connection.readable {
                return;
            }
            if !machine.takes_bytes(connection.id) {
                self.paused.insert(slot);
                return;
            }
            match connection.read(&mut self.buffer) {
                ReadOutcome::Bytes(count) if connection.phase == ConnectionPhase::Open => {
                    machine.handle_bytes(now, connection.id, &self.buffer[..count]);
                }
                ReadOutcome::Bytes(_) => {}
                ReadOutcome::Nothing => return,
                // The peer sends no more, but may still read the remaining data.
                ReadOutcome::Eof if connection.phase == (ConnectionPhase::Closing { finished: false }) => {
                    connection.readable = false;
                    return;
                }
                ReadOutcome::Eof | ReadOutcome::Lost => {
                    self.end(now, slot, machine);
                    return;
                }
            }
        }
        self.enqueue(slot);
    }

    fn flush(&mut self, now: Instant, slot: usize, machine: &mut dyn StreamMachine) {
        let Some(connection) = self.slots.get_mut(slot).and_then(Option::as_mut) else { return };
        match connection.flush() {
            Ok(()) if connection.readable => self.enqueue(slot),
            Ok(()) => {}
            Err(error) => {
                log::debug!("{}: connection lost: {error}", connection.peer);
                self.end(now, slot, machine);
            }
        }
    }

    fn expire(&mut self, now: Instant, machine: &mut dyn StreamMachine) {
        if let Some(acceptor) = &mut self.acceptor {
            acceptor.handle_timeout(now);
        }
        while let Some(&(at, slot)) = self.deadlines.first()
            && at <= now
        {
            self.deadlines.pop_first();
            if let Some(connection) = &self.slots[slot] {
                log::debug!("{}: given up, {:?} took too long", connection.peer, connection.phase);
            }
            self.end(now, slot, machine);
        }
    }

    /// Ends a connection. The machine is informed unless it closed the connection itself.
    fn end(&mut self, now: Instant, slot: usize, machine: &mut dyn StreamMachine) {
        if let Some(id) = self.release(slot)
            && self.known.remove(&id).is_some()
        {
            machine.handle_closed(now, id);
        }
    }

    fn insert(&mut self, mut connection: Connection) -> io::Result<usize> {
        let slot = self.free.last().copied().unwrap_or(self.slots.len());
        let token = Token(FIRST_STREAM.0 + slot);
        self.registry.register(&mut connection.socket, token, Interest::READABLE | Interest::WRITABLE)?;
        *self.count(connection.accepted) += 1;
        self.known.insert(connection.id, slot);
        if self.free.pop().is_none() {
            self.slots.push(None);
        }
        self.slots[slot] = Some(connection);
        self.enqueue(slot);
        Ok(slot)
    }

    fn release(&mut self, slot: usize) -> Option<StreamId> {
        self.clear_deadline(slot);
        self.unflushed.remove(&slot);
        let mut connection = self.slots[slot].take()?;
        *self.count(connection.accepted) -= 1;
        self.free.push(slot);
        if let Err(error) = self.registry.deregister(&mut connection.socket) {
            log::debug!("{}: cannot deregister: {error}", connection.peer);
        }
        Some(connection.id)
    }

    fn count(&mut self, accepted: bool) -> &mut usize {
        if accepted { &mut self.accepted } else { &mut self.opened }
    }

    fn enqueue(&mut self, slot: usize) {
        if let Some(connection) = self.slots[slot].as_mut().filter(|connection| !connection.queued) {
            connection.queued = true;
            self.queue.push_back(slot);
        }
    }

    fn set_deadline(&mut self, slot: usize, at: Instant) {
        self.clear_deadline(slot);
        if let Some(connection) = &mut self.slots[slot] {
            connection.deadline = Some(at);
            self.deadlines.insert((at, slot));
        }
    }

    fn clear_deadline(&mut self, slot: usize) {
        if let Some(at) = self.slots[slot].as_mut().and_then(|connection| connection.deadline.take()) {
            self.deadlines.remove(&(at, slot));
        }
    }
}
