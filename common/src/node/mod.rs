//! A node with its own thread and socket: the simple way to use the library.
//!
//! The thread runs an [`Endpoint`]. The application talks to it through `queues`, so a [`Node`] and its
//! [`Group`]s can be cloned and used from many threads and tasks.
//!
//! Leaving and closing wait for as long as the others make progress. A fixed deadline would drop the messages for a slow
//! member, and without any a stuck one would keep the program from ending. Dropping the last handle waits for a second at
//! most, and only for unacknowledged messages, since that blocks an async runtime.

mod background;
mod budget;
mod builder;
mod call;
mod error;
mod given_up;
mod group;
mod group_error;
mod group_event;
mod group_options;
mod key_file;
mod limits;
mod log_thread;
mod peers;
mod queues;
mod replica;
mod shared;
mod strangers;

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bytes::Bytes;

pub use builder::NodeBuilder;
pub use call::{Call, TimedOut};
pub use error::Error;
pub use given_up::GivenUp;
pub use group::Group;
pub use group_error::{GroupError, TrySendError};
pub use group_event::{Direct, GroupEvent, Request, ViewChange};
pub use group_options::GroupOptions;
#[doc(hidden)]
pub use queues::rig;
pub use replica::{DirectoryError, DirectoryProblem, Replica, ReplicaError, ReplicaOptions};

use crate::base::id::{GroupName, UserName};
use crate::base::limits::MESSAGE_MAX;
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, Event, Opening, PeerLink, Stats, Traffic};
use crate::io::dialable;
use crate::order::Order;
use call::{block_on, call};
use limits::{CHANNEL_EVENTS, REOPEN_WITHIN};
use peers::on_this_machine;
use queues::{Attempt, Awaits, Inbox, Outbox, Shared, Tenant};
use shared::SharedNode;

/// A running node: one name, one UDP socket and one thread, for any number of groups.
///
/// [`Node::open`] joins a group and returns its handle, which also works in async code. [`Node::join`] is the short way
/// for programs with one loop: the node itself then sends, and returns the events of all such groups.
///
/// Clones are handles to the same node. When the last one and all its [`Group`]s are dropped, the node leaves its groups
/// in the background, after the messages that it has accepted. The drop waits up to a second for those, and logs a warning if
/// some remain. [`Node::close`] waits for as long as the others make progress.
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
/// # Threads
///
/// | thread | what it does | your code on it |
/// |---|---|---|
/// | `decury`, one for each node | runs the socket, the timers, and the protocols of all groups and replicas | the wakers of tasks |
/// | `decury log`, one in a process while there are records | passes on the library's log, from the first node's start on | the logger |
/// | `decury replica`, one for each replica | keeps the state | the [`StateMachine`](crate::StateMachine), and wakers |
/// | `decury disk`, one for each replica's directory | writes and syncs | wakers |
/// | the caller's | puts messages into a queue, takes events from one, and waits | the functions given to [`Replica::read`] and [`Replica::peek`], and the wakers of that replica's calls |
///
/// Further threads look up host names, and serve [`Node::into_channel`].
///
/// A caller's thread never runs the node. A reader may be paused, hold any lock, or never come back: the node still answers
/// its peers, and only the senders in the reader's group wait, once its queue is full. The logger may block too, or call the
/// node. If 4,096 records wait for it, further ones are dropped and counted.
///
/// There are three limits to this. A waker must not block. Unread requests and messages of [`Group::send_to`] hold up further
/// ones between the same two nodes, and also answers and those of replicas. And a call that is not waiting holds a lock for some
/// microseconds, so a debugger that stops only this thread just then stops the node, as it would inside the allocator.
///
/// # Limits
///
/// | | |
/// |---|---|
/// | members of a group | 10 |
/// | groups of a node | 64 |
/// | a message | 1 to 65,536 bytes |
/// | messages that wait to be sent | about 512 for each group, or 160 KiB if that is more; then sending waits |
/// | messages, requests and answers that wait for one member | about 512, or 384 KiB if that is less; then calls to that member wait |
/// | unread events before the senders wait | 1,024 for each group, and 1,536 for each sender, counted in fragments of 1,100 bytes; short messages that are sent together share fragments |
/// | further unread events, while no one reads and messages wait | 64 MiB; an event or a batch counts 512 bytes and its payload |
/// | *patience*: time without progress before the node gives up | twice the [suspicion time](NodeBuilder::suspect_after) in force and three seconds, within 7 to 60 seconds |
///
/// If the node's thread fails, all calls that wait and all later ones return [`Error::Stopped`].
#[derive(Clone, Debug)]
pub struct Node(Arc<Running>);

/// The node's thread, which ends when this value is dropped.
#[derive(Debug)]
struct Running {
    shared: Arc<SharedNode>,
    /// The events of the groups without a handle, and their outboxes.
    inbox: Shared<Inbox>,
    joined: RwLock<Vec<(GroupName, Shared<Outbox>)>>,
    name: UserName,
    bound: SocketAddr,
    advertised: Vec<SocketAddr>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.shared.close();
        // A waker may own the last handle, and the node's thread cannot wait for itself.
        let thread = self.thread.get_mut().unwrap_or_else(PoisonError::into_inner);
        if thread.as_ref().is_some_and(|node| node.thread().id() != thread::current().id()) {
            self.shared.linger();
        }
    }
}

impl Node {
    /// Configures a node for a user. Names are compared in lower case.
    pub fn builder(name: &str) -> NodeBuilder {
        NodeBuilder::new(name)
    }

    /// Returns the name under which other members see this node.
    pub fn name(&self) -> UserName {
        self.0.name
    }

    /// Returns the address of the node's UDP socket. Other nodes on this machine can use it as a peer.
    ///
    /// If the socket is bound to all addresses, this is `127.0.0.1` with its port.
    pub fn address(&self) -> SocketAddr {
        on_this_machine(self.0.bound)
    }

    /// Returns the addresses at which other machines can reach the node, the most useful first, or the
    /// [advertised](NodeBuilder::advertise) ones.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        dialable(self.0.bound, &self.0.advertised).to_vec()
    }

    /// Looks for another node at `HOST:PORT`, like [`NodeBuilder::peer`]. Groups that meet in this way merge.
    pub fn add_peer(&self, address: &str) -> Result<(), Error> {
        self.0.shared.change(|state, now| state.peers.add(now, &mut state.queues.endpoint, address))
    }

    /// Returns the counters since the start.
    pub fn stats(&self) -> Stats {
        self.0.shared.lock().queues.endpoint.stats()
    }

    /// Returns the bytes sent and received since the start.
    pub fn traffic(&self) -> Traffic {
        self.0.shared.lock().queues.endpoint.traffic()
    }

    /// Returns the route, the round trip and the loss to each peer that shares a group with this node, sorted by name.
    ///
    /// That includes former members who may come back. A node that [rests](NodeBuilder::rest_when_idle) measures only now and
    /// then, and this call does not wake it.
    pub fn links(&self) -> Vec<PeerLink> {
        self.0.shared.lock().queues.endpoint.links(self.0.shared.clock.now())
    }

    /// Returns the members of a group that get this node's messages by [IP multicast](NodeBuilder::multicast).
    pub fn reached_by_multicast(&self, group: GroupName) -> Vec<UserName> {
        self.0.shared.lock().queues.endpoint.reached_by_multicast(group)
    }

    /// Joins a group, and returns its handle. [`GroupEvent::View`] follows with the first view.
    ///
    /// `options` are [`GroupOptions`], or just an [`Order`]. If no peer is in the group, the node founds it after about a
    /// second. A group with the same name but another order or key is another group.
    ///
    /// If the node is still leaving the group, this call first waits for that, which usually takes milliseconds. The node
    /// then gets only the history that it has missed.
    ///
    /// # Errors
    ///
    /// [`Error::Join`] if the node is in a group with this name. [`Error::System`] if it has another one with this key, or is
    /// still leaving after two seconds.
    pub fn open(&self, group: &str, options: impl Into<GroupOptions>) -> Result<Group, Error> {
        self.open_for(parse(group)?, options.into(), None)
    }

    /// Joins a group. If there is a tenant, it gets the events in place of the handle.
    fn open_for(
        &self,
        group: GroupName,
        options: GroupOptions,
        tenant: Option<Arc<dyn Tenant>>,
    ) -> Result<Group, Error> {
        let mut audience = options.audience()?;
        audience.tenant = tenant;
        let leaving = self.0.shared.lock().queues.leaving(group);
        if let Some(outbox) = leaving
            && block_on(poll_fn(|cx| outbox.lock().poll_end(cx).map(Some)), REOPEN_WITHIN, || None).is_none()
        {
            let advice =
                format!("the node is still leaving #{group}; wait for `shutdown` before you open it again");
            return Err(io::Error::new(io::ErrorKind::TimedOut, advice).into());
        }
        let queues = self
            .0
            .shared
            .change(|state, now| state.queues.open(now, group, options.opening, Some(audience)))?;
        Ok(Group::new(self.clone(), group, queues))
    }

    /// Lends the node's state machine to a part that finds peers for it.
    #[doc(hidden)]
    pub fn with_endpoint<T>(&self, work: impl FnOnce(&mut Endpoint, Instant) -> T) -> Result<T, Error> {
        self.0.shared.change(|state, now| Ok(work(&mut state.queues.endpoint, now)))
    }

    /// Joins a group. [`Event::Joined`] follows with the first view.
    ///
    /// If no peer is in the group, the node founds it after at most 1.5 s. A group with the same name but another
    /// order is another group.
    pub fn join(&self, group: &str, order: Order) -> Result<GroupName, Error> {
        let group = parse(group)?;
        self.0.shared.change(|state, now| {
            let (outbox, _) = state.queues.open(now, group, Opening::new(order), None)?;
            let mut joined = self.0.joined.write().unwrap_or_else(PoisonError::into_inner);
            joined.retain(|(_, outbox)| outbox.lock().check_open().is_ok());
            joined.push((group, outbox));
            Ok(group)
        })
    }

    /// Leaves a group, once all members hold the messages sent to it. [`Event::Left`] follows. A group from
    /// [`Node::open`] is left with [`Group::shutdown`] instead.
    ///
    /// That takes as long as a slow member needs. If the group makes no progress for the node's [patience](Node#limits),
    /// the remaining messages are given up, and the event is not `clean`.
    pub fn leave(&self, group: GroupName) -> Result<(), Error> {
        self.0.shared.change(|state, _| {
            state.queues.check_open()?;
            let outbox = self.outbox(group).ok_or(Error::NotAMember(group))?;
            let mut outbox = outbox.lock();
            outbox.check_open().map_err(|_| Error::NotAMember(group))?;
            outbox.leave();
            Ok(())
        })
    }

    fn outbox(&self, group: GroupName) -> Option<Shared<Outbox>> {
        let joined = self.0.joined.read().unwrap_or_else(PoisonError::into_inner);
        joined.iter().find(|(name, _)| *name == group).map(|(_, outbox)| outbox.clone())
    }

    /// Sends a message to a group. This node delivers it too.
    ///
    /// Messages are queued while the group is being joined or is busy. If too many are queued, this call waits. So
    /// the slowest reader in the group sets the pace. In a group with people, a node that reads no events
    /// [leaves](GroupOptions::leave_if_stuck), and this call then says so.
    ///
    /// The thread that reads the events may also send. While it waits here, the node sets events aside for it. The node
    /// does the same if another thread has read nothing for a second.
    ///
    /// # Errors
    ///
    /// After an error the message is not queued. While no thread reads this node's events, the wait has two
    /// [limits](Node#limits), which give [`Error::System`] of these kinds:
    ///
    /// - [`WouldBlock`](io::ErrorKind::WouldBlock): 64 MiB of events are set aside. Read some, and send again. If
    ///   another thread reads them, it has the node's patience to continue.
    /// - [`TimedOut`](io::ErrorKind::TimedOut): the group has made no progress for the node's patience.
    ///   [`Event::WaitingFor`] names the member that holds it up.
    pub fn send(&self, group: GroupName, message: impl Into<Bytes>) -> Result<(), Error> {
        let message = message.into();
        if message.is_empty() || message.len() > MESSAGE_MAX {
            return Err(Error::Size(message.len()));
        }
        let sent = self.outbox(group).map(|outbox| {
            let (mut attempt, is_sole) =
                (Attempt::new(&outbox, Awaits::Room), || Arc::strong_count(&self.0) == 1);
            call(|cx| self.0.shared.poll_attempt(&mut attempt, cx, is_sole, |it| it.push(&[&message]))).wait()
        });
        match sent {
            Some(Ok(_)) => Ok(()),
            None | Some(Err(GroupError::Left(_) | GroupError::Refused { .. })) => {
                self.0.shared.change(|state, _| Ok(state.queues.check_open()?))?;
                Err(Error::NotAMember(group))
            }
            Some(Err(error)) => Err(error.into()),
        }
    }

    /// Returns the names of a group's members. Empty while the group is being joined, and once the node has stopped.
    pub fn members(&self, group: GroupName) -> Vec<UserName> {
        let view = self.0.shared.change(|state, _| Ok(state.queues.endpoint.view(group))).ok().flatten();
        view.map(|view| view.names().collect()).unwrap_or_default()
    }

    /// Waits for the next event.
    ///
    /// Read events steadily: if too many are unread, the senders in the group have to wait.
    #[inline]
    pub fn next_event(&self) -> Result<Event, Error> {
        Ok(self.0.shared.next_event(&self.0.inbox).wait()?)
    }

    /// Waits for the next event, but no longer than this. Returns `None` if there is none.
    pub fn next_event_within(&self, time: Duration) -> Result<Option<Event>, Error> {
        let next = poll_fn(|cx| self.0.shared.poll_event(&self.0.inbox, cx).map_ok(Some));
        Ok(block_on(next, time, || Ok(None))?)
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

fn parse(group: &str) -> Result<GroupName, Error> {
    group.parse().map_err(|reason| Error::Name { name: group.to_owned(), reason })
}
