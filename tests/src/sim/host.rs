//! A host: an address, a clock, and the program that runs there until it is killed.

use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::endpoint::LastAudit;
use decury::group::HistoryBounds;
use decury::machine::Wakeup;
use decury_tracker::stream_machine::StreamId;
use serde::{Deserialize, Serialize};

use super::host_clock::HostClock;
use super::host_id::HostId;
use super::program::{Disk, HostProgram, Starter};

/// A host's behaviour, which stays the same while it runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Habits {
    /// The host's clock.
    pub clock: HostClock,
    /// How long the host collects input before it takes a turn, like a busy machine or a driver that reads in
    /// batches.
    pub gather: Duration,
    /// Whether the host also calls `handle_timeout` when nothing is due, which must be harmless.
    pub nudges: bool,
    /// The number of senders in a digest, if it is so small that a young group overflows it.
    pub digest: Option<usize>,
    /// Whether the host's programs let silent peers rest.
    pub rests: bool,
    /// Whether they use IP multicast.
    pub multicast: bool,
    /// Whether bare endpoints propose priorities by the textbook's rule.
    pub textbook: bool,
}

impl Habits {
    /// Returns the sizes of the history's tables.
    pub fn bounds(self) -> HistoryBounds {
        let usual = HistoryBounds::default();
        HistoryBounds { digest: self.digest.unwrap_or(usual.digest), ..usual }
    }
}

/// Input at a host's sockets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostInput {
    /// A datagram with its source address.
    Datagram(SocketAddr, Vec<u8>),
    /// A connection was opened, with the peer's address.
    Opened(StreamId, SocketAddr),
    /// Data from a connection.
    Bytes(StreamId, Vec<u8>),
    /// A connection has ended or could not be opened.
    Closed(StreamId),
}

/// Datagrams that a host's socket keeps while its program does not read. Further ones are lost.
const SOCKET_BUFFER: usize = 512;

/// A simulated host.
#[derive(Clone)]
pub(crate) struct Host {
    pub(crate) id: HostId,
    pub(crate) name: UserName,
    pub(crate) habits: Habits,
    pub(crate) starter: Starter,
    pub(crate) program: Option<Box<dyn HostProgram>>,
    pub(crate) last_audit: LastAudit,
    pub(crate) boots: u32,
    pub(crate) disk: Option<Disk>,
    /// Input that has not been read yet.
    pub(crate) inbox: Vec<HostInput>,
    /// The process is stopped until this time.
    pub(crate) paused_until: Option<Instant>,
    /// The host's user (or program) reads nothing until this time.
    pub(crate) stalled_until: Option<Instant>,
    /// The host's next turn, in the world's time.
    pub(crate) due: Option<Instant>,
    /// The current millisecond, and the number of turns in it caused by deadlines since the last input.
    pub(crate) wakeups: (u64, u32),
}

impl Host {
    pub(crate) fn new(id: HostId, name: UserName, habits: Habits, starter: Starter) -> Host {
        Host {
            id,
            name,
            habits,
            starter,
            program: None,
            last_audit: LastAudit::default(),
            boots: 0,
            disk: None,
            inbox: Vec::new(),
            paused_until: None,
            stalled_until: None,
            due: None,
            wakeups: (0, 0),
        }
    }

    /// Adds input to the host's sockets.
    ///
    /// Returns false if no program is listening, or if the socket is too full for a datagram.
    pub(crate) fn arrive(&mut self, now: Instant, input: HostInput) -> bool {
        let full = matches!(input, HostInput::Datagram(..)) && self.inbox.len() >= SOCKET_BUFFER;
        if self.program.is_none() || full {
            return false;
        }
        self.inbox.push(input);
        let turn = now + self.habits.gather;
        let turn = self.paused_until.map_or(turn, |until| turn.max(until));
        self.due = Some(self.due.map_or(turn, |due| due.min(turn)));
        true
    }

    /// Schedules the next turn that happens without input.
    pub(crate) fn plan_turn(&mut self, now: Instant) {
        let Some(program) = &mut self.program else { return };
        let machine = program.machine().and_then(|machine| machine.poll_timeout());
        let streams = program.streams().and_then(|streams| streams.poll_stream_timeout());
        let user = if self.stalled_until.is_none() { program.wakeup() } else { None };
        let local = [machine, streams, user].into_iter().flatten().map(|wakeup| wakeup.at).min();
        let due = local.map(|at| self.habits.clock.world(at)).into_iter().chain(self.stalled_until).min();
        self.due = due.map(|due| due.max(now));
    }

    /// Counts a turn caused by a deadline. Returns their number in this millisecond.
    pub(crate) fn count_wakeup(&mut self, now: Instant) -> u32 {
        let millisecond = now.as_micros() / 1000;
        if self.wakeups.0 != millisecond {
            self.wakeups = (millisecond, 0);
        }
        self.wakeups.1 += 1;
        self.wakeups.1
    }
}

/// Passes an input to the machine that it is for.
pub(super) fn read(program: &mut dyn HostProgram, now: Instant, input: HostInput) {
    match input {
        HostInput::Datagram(from, mut bytes) => {
            if let Some(machine) = program.machine() {
                machine.handle_datagram(now, from, &mut bytes);
            }
        }
        HostInput::Opened(stream, peer) => {
            if let Some(streams) = program.streams() {
                streams.handle_opened(now, stream, peer);
            }
        }
        HostInput::Bytes(stream, bytes) => {
            if let Some(streams) = program.streams() {
                streams.handle_bytes(now, stream, &bytes);
            }
        }
        HostInput::Closed(stream) => {
            if let Some(streams) = program.streams() {
                streams.handle_closed(now, stream);
            }
        }
    }
}

/// Fires a program's timeout if it is due, or if the host nudges it. Returns the wakeup that was due.
pub(super) fn fire(program: &mut dyn HostProgram, now: Instant, nudge: bool) -> Option<Wakeup> {
    let is_due = |wakeup: &Wakeup| wakeup.at <= now;
    let mut due = None;
    if let Some(machine) = program.machine() {
        due = machine.poll_timeout().filter(is_due);
        if due.is_some() || nudge {
            machine.handle_timeout(now);
        }
    }
    if let Some(streams) = program.streams() {
        let streams_due = streams.poll_stream_timeout().filter(is_due);
        if streams_due.is_some() || nudge {
            streams.handle_stream_timeout(now);
        }
        due = due.or(streams_due);
    }
    due
}
