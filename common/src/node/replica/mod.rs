//! The handle of a replicated state machine.

mod desk;
mod error;
mod options;
mod worker;

use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::thread::{self, Thread};
use std::time::SystemTime;

use super::call::{Call, call, wake_all};
use super::queues::Shared;
use super::{Error, GroupError, Node};
use crate::base::limits::MEMBERS_MAX;
use crate::replica::{COMMAND_MAX, NoQuorum, Outcome, Replication, StateMachine};
use desk::{Answer, Desk, Request};
pub use error::ReplicaError;
pub use options::ReplicaOptions;
use worker::{Replicated, Worker, check_outside};

/// One member's copy of a [`StateMachine`] that behaves like a single one: it is *linearizable*.
///
/// A command takes effect once more than half of the *voters* hold it. So three voters outlast the loss of one, and only
/// one side of a partition continues. A member that joins or returns gets the state while the others go on.
///
/// ```
/// use std::io::{self, Read, Write};
/// use decury::{Node, Replica, ReplicaOptions, StateMachine};
///
/// struct Counter(u64);
///
/// impl StateMachine for Counter {
///     type Command = u64;
///     type Output = u64;
///
///     fn apply(&mut self, step: u64) -> u64 {
///         self.0 = self.0.wrapping_add(step);
///         self.0
///     }
///
///     fn save(&self, to: &mut dyn Write) -> io::Result<()> {
///         to.write_all(&self.0.to_le_bytes())
///     }
///
///     fn load(from: &mut dyn Read) -> io::Result<Counter> {
///         let mut bytes = [0; 8];
///         from.read_exact(&mut bytes)?;
///         Ok(Counter(u64::from_le_bytes(bytes)))
///     }
/// }
///
/// let ann = Node::builder("ann").bind("127.0.0.1:0").start()?;
/// let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&ann.address().to_string()).start()?;
/// let start = |node| Replica::start(node, "counter", ReplicaOptions::new(["ann", "bob"]), Counter(0));
/// let (at_ann, at_bob) = (start(&ann)?, start(&bob)?);
///
/// assert_eq!(at_ann.submit(&5).wait()?, 5);
/// assert_eq!(at_bob.read(|counter| counter.0).wait()?, 5);
/// # Ok::<(), decury::ReplicaError>(())
/// ```
///
/// # The state lives in memory
///
/// Nothing that was acknowledged is lost while more than half of the voters keep running. A voter that restarts counts
/// again once it has the state: wait for a [`read`](Replica::read) there before you restart the next one.
///
/// - **The first start needs all voters**, because empty ones cannot tell whether a missing one has the state. All then
///   take the initial state of the voter whose name sorts first.
/// - If most voters restart, the rest refuses to continue until you call [`Replica::recover`]. If all do, that is a first
///   start.
/// - Never run two nodes with one voter's name at the same time. The list of voters cannot change.
///
/// If the state must outlast a power cut, take a library with a log on disk, such as openraft.
///
/// # Limits
///
/// | | |
/// |---|---|
/// | members, voters included | 10 |
/// | an encoded command | 65,000 bytes |
/// | requests under way at a member | 65,536, or 16 MiB |
/// | the state | any size; while it is transferred, sender and receiver also hold its saved form |
/// | commands during a transfer | 16 MiB; further ones wait for its end |
///
/// Clones are handles to the same replica. It leaves its group when the last one is dropped.
pub struct Replica<S: StateMachine>(Arc<Handle<S>>);

struct Handle<S: StateMachine> {
    shared: Arc<Replicated<S>>,
    thread: Thread,
}

impl<S: StateMachine> Handle<S> {
    fn stop(&self) {
        let mut woken = Vec::new();
        self.shared.stop("it was shut down".to_owned(), &mut woken);
        wake_all(woken);
        self.thread.unpark();
    }
}

impl<S: StateMachine> Drop for Handle<S> {
    fn drop(&mut self) {
        self.stop();
    }
}

impl<S: StateMachine<Output: Send> + Send + 'static> Replica<S> {
    /// Starts this node's replica in a group of its own, with a thread that runs the state machine.
    ///
    /// It returns at once. Requests wait until a majority is there.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Voters`], and the errors of [`Node::open`].
    pub fn start(
        node: &Node,
        group: &str,
        options: ReplicaOptions,
        initial: S,
    ) -> Result<Self, ReplicaError> {
        let voters = options.group.parsed_voters()?;
        if voters.is_empty() || voters.len() > MEMBERS_MAX {
            return Err(ReplicaError::Voters(voters.len()));
        }
        let replication = Mutex::new(Replication::new(node.name(), voters, options.patience, initial));
        let (group, clock) = (node.open(group, options.group)?, node.0.shared.clock);
        let shared = Arc::new(Replicated { replication, desk: Shared::new(Desk::new()), group });
        let (thread, worked) = (thread::Builder::new().name("decury replica".to_owned()), shared.clone());
        let thread = thread.spawn(move || Worker::run(&worked, clock)).map_err(Error::System)?;
        Ok(Replica(Arc::new(Handle { shared, thread: thread.thread().clone() })))
    }

    /// Applies a command at all members, and returns its output once a majority holds it.
    ///
    /// The command is under way at once, also if the call is dropped. So submit many before you wait for the first.
    /// Those of one member take effect in the order of submission, each at most once.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::NoQuorum`] or [`ReplicaError::Unknown`] if there is no result
    /// [in time](ReplicaOptions::give_up_after), and the errors for wrong use.
    pub fn submit(
        &self,
        command: &S::Command,
    ) -> Call<impl Future<Output = Result<S::Output, ReplicaError>> + Unpin + use<S>> {
        let mut answer = encode::<S>(command).and_then(|command| self.request(Request::Command(command)));
        call(move |cx| match &mut answer {
            Ok(answer) => answer.poll(cx).map(|outcome| match outcome {
                Outcome::Applied(output) => Ok(output),
                Outcome::Refused(reason) => Err(ReplicaError::NoQuorum(reason)),
                Outcome::Passed(_) | Outcome::Unknown => Err(ReplicaError::Unknown),
            }),
            Err(error) => Poll::Ready(Err(std::mem::replace(error, ReplicaError::Unknown))),
        })
    }

    /// Reads a state that includes every command that was acknowledged anywhere before this call.
    ///
    /// That takes as long as a command does. Commands wait while `read` runs, so keep it short.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::NoQuorum`] if no majority confirms in time that this member is up to date.
    pub fn read<T>(
        &self,
        read: impl FnOnce(&S) -> T,
    ) -> Call<impl Future<Output = Result<T, ReplicaError>> + Unpin> {
        let mut read = Some(read);
        Call(Box::pin(async move {
            loop {
                let passed = self.pass(Request::Barrier).await?;
                // A copy that was loaded meanwhile may not have applied as much.
                let current = |(_, applied): &(&S, u64)| *applied >= passed;
                let lend = |it: &mut Replication<S>| {
                    it.state().filter(current).and_then(|it| Some(read.take()?(it.0)))
                };
                if let Some(value) = self.0.shared.with(lend)? {
                    return Ok(value);
                }
            }
        }))
    }

    /// Reads this member's copy as it is, also without a quorum. It may be old, or still the initial state.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Stopped`] after the end.
    pub fn peek<T>(&self, read: impl FnOnce(&S) -> T) -> Result<T, ReplicaError> {
        let value = self.0.shared.with(|replication| replication.state().map(|(state, _)| read(state)))?;
        value.ok_or(ReplicaError::NoQuorum(NoQuorum::CatchingUp))
    }

    /// Returns whether this member believes that it can commit now. It notices a partition only after some seconds.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::NoQuorum`] with the reason, or [`ReplicaError::Stopped`].
    pub fn status(&self) -> Result<(), ReplicaError> {
        self.0.shared.with(|replication| replication.status())?.map_err(ReplicaError::NoQuorum)
    }

    /// Continues with the newest copy among the voters in reach, after [`NoQuorum::Forgotten`] or [`NoQuorum::FirstStart`].
    ///
    /// **Acknowledged commands may be lost**: the copies of members that come back later are replaced. It still needs more
    /// than half of the voters, with or without their memory. If there is a quorum, it changes nothing.
    ///
    /// # Errors
    ///
    /// As for [`Replica::read`].
    pub fn recover(&self) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin> {
        let era = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        Call(Box::pin(async move { self.pass(Request::Recovery(era)).await.map(drop) }))
    }

    /// Stops this member's replica, and waits until it has left the group. Open commands end as unknown.
    ///
    /// The others continue at once. If the program just ends, they first wait for it until they suspect it.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Node`] if the node's thread has failed.
    pub fn shutdown(&self) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin> {
        self.0.stop();
        let left = self.0.shared.group.shutdown();
        Call(Box::pin(
            async move { left.await.map(drop).map_err(|error: GroupError| Error::from(error).into()) },
        ))
    }

    fn request(&self, request: Request) -> Result<Answer<S::Output>, ReplicaError> {
        check_outside()?;
        let mut desk = self.0.shared.desk.lock();
        let (answer, is_first) = (desk.push(request), desk.new.len() == 1);
        drop(desk);
        if is_first {
            self.0.thread.unpark();
        }
        answer
    }

    /// Waits for a barrier. Returns the number of entries that a current state includes.
    async fn pass(&self, barrier: Request) -> Result<u64, ReplicaError> {
        let answer = self.request(barrier)?;
        match poll_fn(|cx| answer.poll(cx)).await {
            Outcome::Passed(entries) => Ok(entries),
            Outcome::Refused(reason) => Err(ReplicaError::NoQuorum(reason)),
            Outcome::Applied(_) | Outcome::Unknown => {
                self.0.shared.desk.lock().check_open().and(Err(ReplicaError::Unknown))
            }
        }
    }
}

/// Encodes a command, and checks that it decodes: one that does not would stop every member.
fn encode<S: StateMachine>(command: &S::Command) -> Result<Vec<u8>, ReplicaError> {
    let explain = |error: postcard::Error| ReplicaError::Encoding(error.to_string());
    let bytes = postcard::to_extend(command, Vec::with_capacity(64)).map_err(explain)?;
    if bytes.len() > COMMAND_MAX {
        return Err(ReplicaError::Size(bytes.len()));
    }
    postcard::from_bytes::<S::Command>(&bytes).map_err(explain)?;
    Ok(bytes)
}

impl<S: StateMachine> Clone for Replica<S> {
    fn clone(&self) -> Replica<S> {
        Replica(self.0.clone())
    }
}

impl<S: StateMachine> fmt::Debug for Replica<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replica").field("group", &self.0.shared.group.name()).finish_non_exhaustive()
    }
}
