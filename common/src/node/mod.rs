//! A node with its own thread and socket: the simple way to use the library.
//!
//! The thread runs an [`Endpoint`](crate::endpoint::Endpoint). Every call locks it briefly, so a [`Node`] can be cloned
//! and used from many threads.

mod background;
mod builder;
mod error;
mod outbox;

use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use bytes::Bytes;

pub use builder::NodeBuilder;
pub use error::Error;

use crate::base::id::{GroupName, UserName};
use crate::base::limits::MESSAGE_MAX;
use crate::endpoint::Event;
use crate::order::Order;
use background::SharedNode;
use outbox::QueuedEndpoint;

/// A running node, which joins groups, sends messages and receives events.
///
/// Clones are handles to the same node. When the last one is dropped, the node leaves its groups in the background;
/// [`Node::close`] waits for that.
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
        self.shared.stop();
    }
}

impl Node {
    /// Configures a node for a user. Names are compared in lower case.
    pub fn builder(name: &str) -> NodeBuilder {
        NodeBuilder::new(name)
    }

    /// Returns the address of the node's UDP socket. Other nodes on this machine can use it as a peer.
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
        let join = |node: &mut QueuedEndpoint, now| node.endpoint.join(now, group, order);
        self.0.shared.change(join).map_err(|reason| Error::Join { group, reason })?;
        Ok(group)
    }

    /// Leaves a group, once the messages sent to it have left. [`Event::Left`] follows.
    pub fn leave(&self, group: GroupName) -> Result<(), Error> {
        self.0.shared.change(|node, now| node.leave(now, group))
    }

    /// Sends a message to a group. This node delivers it too.
    ///
    /// Messages are queued while the group is being joined or is busy. If too many are queued, this call waits.
    pub fn send(&self, group: GroupName, message: impl Into<Bytes>) -> Result<(), Error> {
        let message = message.into();
        if message.is_empty() || message.len() > MESSAGE_MAX {
            return Err(Error::Size(message.len()));
        }
        self.0.shared.wait_for(None, |node, now| Ok(node.send(now, group, &message)?.then_some(())))?;
        Ok(())
    }

    /// Returns the names of a group's members. Empty while the group is being joined.
    pub fn members(&self, group: GroupName) -> Vec<UserName> {
        let view = self.0.shared.lock().node.endpoint.view(group);
        view.map(|view| view.names().collect()).unwrap_or_default()
    }

    /// Waits for the next event.
    ///
    /// Read events steadily: if too many are unread, the senders in the group have to wait.
    pub fn next_event(&self) -> Result<Event, Error> {
        let event = self.0.shared.wait_for(None, |node, now| Ok(node.poll_event(now)))?;
        event.ok_or_else(|| Error::Stopped("no event".to_owned()))
    }

    /// Waits for the next event, but no longer than this. Returns `None` if there is none.
    pub fn next_event_within(&self, time: Duration) -> Result<Option<Event>, Error> {
        self.0.shared.wait_for(Some(Instant::now() + time), |node, now| Ok(node.poll_event(now)))
    }

    /// Sends all further events to a channel that holds this many.
    ///
    /// The channel closes when the node stops. If the receiver and all handles are dropped, the node stops at its next
    /// event. To stop it at once, keep a clone for [`Node::close`].
    pub fn into_channel(self, capacity: usize) -> Result<Receiver<Event>, Error> {
        let (sender, receiver) = sync_channel(capacity);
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

    /// Leaves all groups and waits until the others know, for a few seconds at most. Other handles stop working.
    pub fn close(self) {
        self.0.shared.stop();
        let thread = self.0.thread.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(thread) = thread
            && thread.join().is_err()
        {
            log::error!("the node's thread has panicked");
        }
    }
}
