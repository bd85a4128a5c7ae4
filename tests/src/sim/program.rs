//! The program on a host, and the user (or program) that uses it, as the world sees them.

use std::rc::Rc;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::endpoint::{Endpoint, MemberStatus, Protection, Stats};
use decury::group::HistoryBounds;
use decury::identity::{NodeKeys, UserSecret};
use decury::machine::{Machine, Wakeup};
use decury::order::Order;
use decury_engine::rig::NodeDisk;
use decury_tracker::store::memory::MemoryStore;
use decury_tracker::stream_machine::StreamMachine;

use super::directory::SimDirectory;
use super::history::RunHistory;
use super::host_event::HostEvent;
use super::host_id::HostId;

/// A command from a host's user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserCommand {
    /// Joins or founds a group.
    Join {
        /// Which.
        group: GroupName,
        /// The group's order, if it must be founded.
        order: Order,
    },
    /// Leaves a group.
    Leave {
        /// Which.
        group: GroupName,
    },
    /// Leaves all groups and ends the program.
    Quit,
    /// Lists the existing groups.
    List,
    /// Sends messages to a group, in one turn.
    Send {
        /// The group.
        group: GroupName,
        /// The messages' contents.
        payloads: Vec<Bytes>,
    },
    /// Sends a private message.
    Say {
        /// The receiving user.
        to: UserName,
        /// The message's content.
        payload: Bytes,
    },
    /// Opens a file as a page does.
    OpenFile {
        /// The number of its offer.
        number: u32,
    },
    /// Lets another program take all room for files, or give it back.
    FillDisk {
        /// Which of the two.
        is_full: bool,
    },
}

/// A program's surroundings: the time, the directory of groups, and the history.
pub struct HostContext<'a> {
    /// The time by the host's own clock.
    pub now: Instant,
    /// The world's time.
    pub world_now: Instant,
    /// The host that the program runs on.
    pub host: HostId,
    /// The directory in which groups are found.
    pub directory: &'a mut SimDirectory,
    /// The history of the run.
    pub history: &'a mut RunHistory,
}

impl HostContext<'_> {
    /// Records an event at this host.
    pub fn record(&mut self, event: HostEvent) {
        self.history.record(self.world_now, self.host, event);
    }
}

/// A length that must never exceed its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gauge {
    /// The name of the measured length.
    pub name: &'static str,
    /// The current length.
    pub value: usize,
    /// The limit.
    pub limit: usize,
}

/// The program on a host: one or two state machines, and the user (or program) that uses them.
pub trait HostProgram {
    /// Returns the machine behind the UDP socket, if there is one.
    fn machine(&mut self) -> Option<&mut dyn Machine>;

    /// Returns the protocol's state, if the program is a node.
    fn endpoint(&self) -> Option<&Endpoint> {
        None
    }

    /// Whether the program accepts connections.
    fn accepts(&self) -> bool {
        false
    }

    /// Whether the program has ended by itself. It then counts as killed.
    fn has_ended(&self) -> bool {
        false
    }

    /// Returns the machine behind the TCP sockets, if there is one.
    fn streams(&mut self) -> Option<&mut dyn StreamMachine> {
        None
    }

    /// Handles a command from the host's user.
    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>);

    /// Reads the machine's reports and does what is due at [`HostProgram::wakeup`]. Returns whether there was anything
    /// to do.
    fn attend(&mut self, context: &mut HostContext<'_>) -> bool;

    /// Returns when [`HostProgram::attend`] must be called even if nothing has arrived.
    fn wakeup(&self) -> Option<Wakeup>;

    /// Whether the program's user wants to be in the group.
    fn wants(&self, group: GroupName) -> bool;

    /// Describes the program's state in a few lines for a failure report.
    fn status(&self) -> String;

    /// Whether the machine has taken all of the user's commands.
    fn is_flushed(&self) -> bool {
        true
    }

    /// Returns the protocol's counters.
    fn stats(&self) -> Stats {
        Stats::default()
    }

    /// Returns how the node reaches each member of a group.
    fn members(&self, _group: GroupName) -> Vec<MemberStatus> {
        Vec::new()
    }

    /// Returns what the program has committed to its host's disk, which is all that is left after a kill.
    fn disk(&self) -> Option<Disk> {
        None
    }

    /// Stops the host's disk from committing anything until this time by the host's clock.
    fn stall_disk(&mut self, _until: Instant) {}

    /// Returns the program's bounded lengths in a world of `hosts` hosts.
    fn gauges(&self, _hosts: usize) -> Vec<Gauge> {
        Vec::new()
    }

    /// Returns a copy, as [`Clone`] would make it.
    fn boxed_clone(&self) -> Box<dyn HostProgram>;
}

impl Clone for Box<dyn HostProgram> {
    fn clone(&self) -> Self {
        self.boxed_clone()
    }
}

/// The committed contents of a host's disk.
#[derive(Clone, Debug)]
pub enum Disk {
    /// A node's store.
    Node(NodeDisk),
    /// A tracker's store.
    Tracker(MemoryStore),
}

/// The parameters with which a program starts.
#[derive(Clone, Debug)]
pub struct Boot {
    /// The host.
    pub host: HostId,
    /// The user's name.
    pub name: UserName,
    /// How its datagrams are protected. The program's incarnation belongs to it.
    pub protection: Protection,
    /// The sizes of its history's tables.
    pub bounds: HistoryBounds,
    /// Whether it lets silent peers rest.
    pub rests: bool,
    /// Whether it uses IP multicast.
    pub multicast: bool,
    /// Whether it proposes priorities by the textbook's rule.
    pub textbook: bool,
    /// Seed for the random back-offs.
    pub seed: u64,
    /// The time by the host's clock.
    pub now: Instant,
    /// The disk contents that a former program has left.
    pub disk: Option<Disk>,
}

impl Boot {
    /// Returns the disk that the former node has left, or an empty one.
    pub(super) fn node_disk(&self) -> NodeDisk {
        match &self.disk {
            Some(Disk::Node(disk)) => disk.clone(),
            _ => NodeDisk::new(self.name, &UserSecret::from_bytes(&[self.host.0 as u8; 32])),
        }
    }

    /// Makes the program one of another host's user.
    pub(super) fn for_user_of(mut self, owner: HostId, name: UserName) -> Boot {
        self.protection = Boot::protection(owner, name, true, [self.incarnation().0, self.seed]);
        let empty = || Disk::Node(NodeDisk::new(name, &UserSecret::from_bytes(&[owner.0 as u8; 32])));
        self.disk.get_or_insert_with(empty);
        Boot { name, ..self }
    }

    /// Returns the protection of a new program on this host, which `number` and `seed` make unique.
    pub fn protection(host: HostId, name: UserName, is_sealed: bool, [number, seed]: [u64; 2]) -> Protection {
        if !is_sealed {
            return Protection::Plain(Incarnation(number));
        }
        let user = UserSecret::from_bytes(&[host.0 as u8; 32]);
        let mut random = [0; 32];
        random[..8].copy_from_slice(&number.to_le_bytes());
        random[8..16].copy_from_slice(&seed.to_le_bytes());
        Protection::Sealed(Box::new(NodeKeys::new(&user, name, random)))
    }

    /// Whether datagrams are protected.
    pub fn is_sealed(&self) -> bool {
        matches!(self.protection, Protection::Sealed(_))
    }

    /// Returns the program's incarnation.
    pub fn incarnation(&self) -> Incarnation {
        self.protection.incarnation()
    }

    /// Makes this the start of another program on the same host.
    pub fn renew(&mut self, now: Instant, [number, seed]: [u64; 2]) {
        self.protection = Boot::protection(self.host, self.name, self.is_sealed(), [number, seed]);
        (self.seed, self.now) = (seed, now);
    }
}

/// Starts a program, the first time and after each crash.
pub type Starter = Rc<dyn Fn(Boot) -> Box<dyn HostProgram>>;
