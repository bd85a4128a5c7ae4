//! A node with its own thread and socket: the simple way to use the library.
//!
//! The thread runs an [`Endpoint`](crate::endpoint::Endpoint). Every call locks it briefly, so a [`Node`] can be cloned
//! and used from many threads.

mod background;
mod builder;
mod error;
mod given_up;
mod inbox;
mod limits;
mod outbox;
mod peers;
mod queues;
mod readers;
mod shared;

use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bytes::Bytes;

pub use builder::NodeBuilder;
pub use error::Error;
pub use given_up::GivenUp;

use crate::base::id::{GroupName, UserName};
use crate::base::limits::MESSAGE_MAX;
use crate::endpoint::Event;
use crate::order::Order;
use limits::CHANNEL_EVENTS;
use readers::BlockedSender;
use shared::SharedNode;

/// A running node, which joins groups, sends messages and receives events.
///
/// Clones are handles to the same node. When the last one is dropped, the node leaves its groups in the background,
/// after the messages that it has accepted. Call [`Node::close`] before the program ends: it waits for that.
///
/// ```no_run
/// use decury::{Event, Node, Order};
///
/// fn main() -> Result<(), decury::Error> {
///     let node = Node::builder("ann").bind("0.0.0.0:7401").peer("192.0.2.2:7401").start()?;
///     let lobby = node.join("lobby", Order::Total)?;
///     node.send(lobby, "hello")?; // queued until the group is joined
///     loop {
///         match node.next_event()? {
///             Event::Message(m) => println!("{}: {}", m.from, m.text()),
///             Event::Left { .. } => return Ok(()),
///             _ => {}
///         }
///     }
/// }
/// ```
///
/// # Limits
///
/// | | |
/// |---|---|
/// | a message | 1 to 65,536 bytes |
/// | messages that wait to be sent | at most 512 for each group; then [`Node::send`] waits |
/// | unread events before the senders wait | 1,024 for each group, and 1,536 for each sender; a message counts once for each 1,100 bytes |
/// | further unread events, while no thread reads and messages wait | 64 MiB; an event counts 512 bytes and its payload |
/// | *patience*: time without progress before the node gives up | twice [`suspect_after`](NodeBuilder::suspect_after) and three seconds, within 7 to 60 seconds |
///
/// If the node's thread fails, all calls that wait and all later ones return [`Error::Stopped`].
#[derive(Clone, Debug)]
pub struct Node(Arc<Running>);

/// The node's thread, which ends when this value is dropped.
#[derive(Debug)]
struct Running {
    shared: Arc<SharedNode>,
    address: SocketAddr,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.shared.close();
    }
}

impl Node {
    /// Configures a node for a user. Names are compared in lower case.
    pub fn builder(name: &str) -> NodeBuilder {
        NodeBuilder::new(name)
    }

    /// Returns the address of the node's UDP socket. Other nodes on this machine can use it as a peer.
    ///
    /// If the socket is bound to all addresses, this is `127.0.0.1` with its port.
    pub fn address(&self) -> SocketAddr {
        self.0.address
    }

    /// Joins a group. [`Event::Joined`] follows with the first view.
    ///
    /// If no peer is in the group, the node founds it after about a second. A group with the same name but another
    /// order is another group.
    pub fn join(&self, group: &str, order: Order) -> Result<GroupName, Error> {
        let group: GroupName =
            group.parse().map_err(|reason| Error::Name { name: group.to_owned(), reason })?;
        self.0.shared.change(|node, now| node.join(now, group, order))?;
        Ok(group)
    }

    /// Leaves a group, once all members hold the messages sent to it. [`Event::Left`] follows.
    ///
    /// That takes as long as a slow member needs. If the group makes no progress for the node's [patience](Node#limits),
    /// the remaining messages are given up, and the event is not `clean`.
    pub fn leave(&self, group: GroupName) -> Result<(), Error> {
        self.0.shared.change(|node, now| node.leave(now, group))
    }

    /// Sends a message to a group. This node delivers it too.
    ///
    /// Messages are queued while the group is being joined or is busy. If too many are queued, this call waits. So
    /// the slowest reader in the group sets the pace.
    ///
    /// The thread that reads the events may also send. While it waits here, the node sets events aside for it. The node
    /// does the same if another thread has read nothing for a second.
    ///
    /// # Errors
    ///
    /// After an error the message is not queued. While no thread reads this node's events, the wait has two
    /// [limits](Node#limits), which give [`Error::System`] of these kinds:
    ///
    /// - [`WouldBlock`](std::io::ErrorKind::WouldBlock): 64 MiB of events are set aside. Read some, and send again. If
    ///   another thread reads them, it has the node's patience to continue.
    /// - [`TimedOut`](std::io::ErrorKind::TimedOut): the group has made no progress for the node's patience.
    ///   [`Event::WaitingFor`] names the member that holds it up.
    pub fn send(&self, group: GroupName, message: impl Into<Bytes>) -> Result<(), Error> {
        let message = message.into();
        if message.is_empty() || message.len() > MESSAGE_MAX {
            return Err(Error::Size(message.len()));
        }
        let mut since = None;
        self.0.shared.wait_for(|node, now| {
            if node.send(now, group, &message)? {
                return Ok(ControlFlow::Break(()));
            }
            let (thread, is_sole) = (thread::current().id(), Arc::strong_count(&self.0) == 1);
            let sender = BlockedSender { thread, is_sole, since: *since.get_or_insert(now) };
            node.unblock(now, group, &sender).map(ControlFlow::Continue)
        })
    }

    /// Returns the names of a group's members. Empty while the group is being joined, and once the node has stopped.
    pub fn members(&self, group: GroupName) -> Vec<UserName> {
        let view = self.0.shared.change(|node, _| Ok(node.endpoint.view(group))).ok().flatten();
        view.map(|view| view.names().collect()).unwrap_or_default()
    }

    /// Waits for the next event.
    ///
    /// Read events steadily: if too many are unread, the senders in the group have to wait.
    pub fn next_event(&self) -> Result<Event, Error> {
        loop {
            if let Some(event) = self.next_event_within(Duration::MAX)? {
                return Ok(event);
            }
        }
    }

    /// Waits for the next event, but no longer than this. Returns `None` if there is none.
    pub fn next_event_within(&self, time: Duration) -> Result<Option<Event>, Error> {
        let (thread, mut deadline) = (thread::current().id(), None);
        self.0.shared.wait_for(|node, now| {
            let (event, waited) = (node.poll_event(now), deadline.is_some());
            let left = deadline.get_or_insert(now + time).since(now);
            let waits = event.is_none() && !left.is_zero();
            node.readers.note(now, thread, waited, waits);
            Ok(if waits { ControlFlow::Continue(left) } else { ControlFlow::Break(event) })
        })
    }

    /// Sends all further events to a channel that holds this many, and 1,048,576 at most.
    ///
    /// The channel closes when the node stops. If the receiver and all handles are dropped, the node stops at its next
    /// event. To stop it at once, keep a clone for [`Node::close`].
    pub fn into_channel(self, capacity: usize) -> Result<Receiver<Event>, Error> {
        let (sender, receiver) = sync_channel(capacity.min(CHANNEL_EVENTS));
        let forward = move || {
            while let Ok(event) = self.next_event() {
                if sender.send(event).is_err() {
                    return;
                }
            }
        };
        thread::Builder::new().name("decury events".to_owned()).spawn(forward)?;
        Ok(receiver)
    }

    /// Leaves all groups as [`Node::leave`] does, and waits until the others know. Other handles stop working.
    ///
    /// Unread events are dropped. Messages that are given up get a warning in the log; [`Node::shutdown`] returns them.
    pub fn close(self) {
        // The node's thread has logged the outcome.
        _ = self.shutdown();
    }

    /// Closes the node like [`Node::close`], and returns the messages that it had to give up, by group.
    ///
    /// The list is empty if all accepted messages have reached the members that remain. It leaves out groups whose
    /// [`Event::Left`] or [`Event::Refused`] was read before.
    ///
    /// ```no_run
    /// # fn main() -> Result<(), decury::Error> {
    /// # let node = decury::Node::builder("ann").start()?;
    /// for given_up in node.shutdown()? {
    ///     eprintln!("{} messages did not reach #{}", given_up.unsent.len(), given_up.group);
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// [`Error::Stopped`] if the node's thread has failed. Any message may be lost then.
    pub fn shutdown(self) -> Result<Vec<GivenUp>, Error> {
        self.0.shared.close();
        // Other callers wait for this lock, and so for the thread's end.
        let mut thread = self.0.thread.lock().unwrap_or_else(PoisonError::into_inner);
        // The outcome says whether the thread has failed.
        _ = thread.take().map(JoinHandle::join);
        self.0.shared.outcome()
    }
}
