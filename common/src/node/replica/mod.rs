//! The handle of a replicated state machine.

mod applying;
mod desk;
#[cfg(feature = "durable")]
mod directory;
mod error;
mod hub;
mod lender;
mod once;
mod options;
mod watching;

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, SystemTime};
use std::{fmt, iter, thread};

use super::call::{Call, call};
use super::group_options::parse_member;
use super::shared::SharedNode;
use super::{Error, Group, Node};
use crate::base::id::UserName;
use crate::base::limits::MEMBERS_MAX;
use crate::io::random_u64;
use crate::replica::{
    Applier, COMMAND_MAX, Change, Engine, LogLimits, NoQuorum, Outcome, ReplicaInfo, Request, Settings,
    StateComparison, StateMachine, decode_command,
};
use applying::Restoration;
use desk::{Answer, End};
pub use error::{DirectoryError, DirectoryProblem, ReplicaError};
use hub::Hub;
use lender::Lender;
pub use options::ReplicaOptions;
use watching::Watch;

/// One member's copy of a [`StateMachine`] that behaves like a single one: it is *linearizable*.
///
/// A command takes effect once more than half of the *voters* hold it. So three voters outlast the loss of one, and only
/// one side of a partition continues. A member that joins or returns gets the state while the others go on, and
/// one that hangs or has a bad link holds no one up.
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
/// # Operation
///
/// With [`ReplicaOptions::directory`], nothing that was acknowledged is lost while more than half of the voters keep their
/// disks. Without it, more than half must keep running. A voter that starts empty counts again once it has the state: wait
/// for a [`read`](Replica::read) there before you restart the next one.
///
/// - **The first start needs all voters**, because empty ones cannot tell whether a missing one has the state. All then
///   take the initial state of the voter whose name sorts first.
/// - If most voters lose the state, the rest refuses to continue until you call [`Replica::recover`]. If all members do,
///   that is a first start, unless they have [`ReplicaOptions::join_only`].
/// - A member whose directory has other commands than most voters stops with [`DirectoryProblem::Diverged`].
/// - Never run two nodes with one voter's name at the same time.
///
/// The repository's `docs/library/replicas.md` covers upgrades, new machines and backups.
///
/// # Limits
///
/// | | |
/// |---|---|
/// | members, voters included | 10 |
/// | an encoded command | 65,000 bytes |
/// | requests under way at a member | 65,536, or 16 MiB |
/// | the state | any size that fits in memory twice, since it is saved there for a snapshot or a transfer |
/// | commands kept for a member that is behind | 32 MiB, and 256 MiB during a transfer; beyond that it gets the state |
/// | callers of [`submit_once`](Replica::submit_once) | the latest 65,536, and all of the last five minutes; from about four million on, further ones are refused for a while |
/// | [outputs kept](StateMachine::save_output) for repeats | those of the latest 65,536 callers, up to 16 MiB |
///
/// Clones are handles to the same replica. It leaves its group when the last one is dropped.
pub struct Replica<S: StateMachine>(Arc<Handle<S>>);

struct Handle<S: StateMachine> {
    hub: Arc<Hub<S::Output>>,
    state: Arc<Lender<Applier<S>>>,
    node: Arc<SharedNode>,
    group: Group,
    patience: Duration,
}

impl<S: StateMachine> Handle<S> {
    fn stop(&self) {
        self.hub.stop(End::Closed("it was shut down".to_owned()));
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
    /// It returns once its directory is read. Requests wait until a majority is there. `initial` matters only for the
    /// first start.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Voters`], [`ReplicaError::NoKey`], [`ReplicaError::Directory`], and the errors of [`Node::open`].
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
        if !options.is_access_chosen && !node.0.bound.ip().to_canonical().is_loopback() {
            return Err(ReplicaError::NoKey(node.0.bound));
        }
        let group = super::parse(group)?;
        let ReplicaOptions { patience, version, is_join_only, .. } = options;
        let me = node.name();
        let seed = random_u64().map_err(Error::from)?;
        let limits = LogLimits::default();
        let settings = Settings { me, voters, is_join_only, version, patience, limits, seed };

        #[cfg(feature = "durable")]
        let (mut directory, stored) = {
            let opened =
                options.directory.as_ref().map(|path| directory::Directory::open(path, me, group, version));
            opened.transpose().map_err(ReplicaError::Directory)?.unzip()
        };
        #[cfg(feature = "durable")]
        let saved_state = directory.as_mut().and_then(|directory| directory.saved_state.take());
        #[cfg(not(feature = "durable"))]
        let (stored, saved_state) = (None, None);
        let mut engine = Engine::new(node.0.shared.clock.now(), settings, stored);
        let restoration = Restoration { jobs: iter::from_fn(|| engine.poll_job()).collect(), saved_state };

        let hub = Arc::new(Hub::new(&node.0.shared, group, options.directory, engine));
        let state = Arc::new(Lender::new());
        let group = node.open_for(group, options.group, Some(hub.clone()))?;
        let handle =
            Handle { hub: hub.clone(), state: state.clone(), node: node.0.shared.clone(), group, patience };
        #[cfg(feature = "durable")]
        if let Some(directory) = directory {
            directory.serve(hub.clone()).map_err(Error::System)?;
        }
        let apply = move || applying::run(&hub, &state, Applier::new(initial, limits.callers), restoration);
        thread::Builder::new().name("decury replica".to_owned()).spawn(apply).map_err(Error::System)?;
        Ok(Replica(Arc::new(handle)))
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
        let mut answer =
            encode::<S>(command).and_then(|command| self.request(Request::Command(command, None)));
        call(move |cx| poll_output(&mut answer, cx).map(|output| output?.ok_or(ReplicaError::Unknown)))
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
            let Handle { hub, state, patience, .. } = &*self.0;
            let deadline = hub.clock.now() + *patience;
            let poll_state = |cx: &mut Context<'_>| {
                let taken = state.poll_take(cx);
                if taken.is_pending() {
                    self.sleep(cx)?;
                    if hub.clock.now() >= deadline {
                        return Poll::Ready(Err(ReplicaError::NoQuorum(NoQuorum::Slow)));
                    }
                }
                taken.map(Ok)
            };
            loop {
                let passed = self.pass(Request::Barrier).await?;
                let value = state.lend(poll_fn(poll_state).await?, |applier| {
                    // A copy that was loaded meanwhile may not have applied as much.
                    let (state, _) = applier.state().filter(|(_, applied)| *applied >= passed)?;
                    Some(read.take()?(state))
                });
                if let Some(value) = value {
                    return Ok(value);
                }
            }
        }))
    }

    /// Reads this member's copy as it is, also without a quorum. It may be old, or still the initial state.
    ///
    /// It blocks while `apply`, `save` or `load` runs. It still works after a failure has stopped the replica, so that
    /// the state can be rescued.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Stopped`] after a shutdown, a panic in `apply`, or a failure of `load`.
    pub fn peek<T>(&self, read: impl FnOnce(&S) -> T) -> Result<T, ReplicaError> {
        self.peek_call(read).wait()
    }

    /// [`Replica::peek`] without blocking, for the bindings.
    #[doc(hidden)]
    pub fn peek_call<T>(
        &self,
        read: impl FnOnce(&S) -> T,
    ) -> Call<impl Future<Output = Result<T, ReplicaError>> + Unpin> {
        Call(Box::pin(async move {
            check_outside()?;
            let Handle { hub, state, .. } = &*self.0;
            let end = || hub.desk.lock().end.clone();
            if let Some(end @ End::Closed(_)) = end() {
                return Err(end.into_error());
            }
            let applier = poll_fn(|cx| state.poll_take(cx)).await;
            let value = state.lend(applier, |applier| applier.state().map(|(state, _)| read(state)));
            value.ok_or_else(|| end().map_or(ReplicaError::NoQuorum(NoQuorum::CatchingUp), End::into_error))
        }))
    }

    /// Waits until this member has applied a command, or a change of the voters, after the entry with this index.
    ///
    /// It returns the applied index, for the next call. Begin with 0 or [`ReplicaInfo::applied`], and
    /// [`peek`](Replica::peek) after each return. It has no time limit, and reads do not end it.
    ///
    /// # Errors
    ///
    /// The reason why the replica has stopped.
    pub fn changed(&self, since: u64) -> Call<impl Future<Output = Result<u64, ReplicaError>> + Unpin> {
        let Handle { hub, node, .. } = &*self.0;
        let watch = Watch::new(&hub.desk);
        call(move |cx| {
            check_outside()?;
            node.poll_fairly(hub.desk.id(), cx, || {
                watch.renew(cx.waker())?;
                let applied = hub.protocol.lock().engine.changed_since(since);
                applied.map_or(Poll::Pending, |applied| Poll::Ready(Ok(applied)))
            })
        })
    }

    /// Waits until the [leader](ReplicaInfo::leader) is another than `known`, and returns it. `None` means that there is none.
    ///
    /// Begin with `None`, and pass each result to the next call. It has no time limit. A replica that
    /// [rests](crate::NodeBuilder::rest_when_idle) stays at rest, and so notices a dead leader within a minute.
    ///
    /// The result is this member's knowledge. A leader that is cut off takes itself for the leader for some seconds beside
    /// its successor, for up to a minute if it rests, and for as long as its process is paused. So give the
    /// [term](ReplicaInfo::term) to whatever a leader writes to, and let that refuse a lower one than it has seen. Reset that
    /// fence after a restore, a recovery or a restart of all members in memory, as terms can then begin anew. The term also shows
    /// if the lead has gone to another member and back between two calls.
    ///
    /// # Errors
    ///
    /// The reason why the replica has stopped.
    pub fn leader_changed(
        &self,
        known: Option<UserName>,
    ) -> Call<impl Future<Output = Result<Option<UserName>, ReplicaError>> + Unpin> {
        let Handle { hub, node, .. } = &*self.0;
        let watch = Watch::new(&hub.desk);
        call(move |cx| {
            check_outside()?;
            node.poll_fairly(hub.desk.id(), cx, || {
                watch.renew(cx.waker())?;
                let leader = hub.protocol.lock().engine.leader();
                if leader == known { Poll::Pending } else { Poll::Ready(Ok(leader)) }
            })
        })
    }

    /// Returns whether a request at this member could succeed now. It notices a partition or hung disks within seconds.
    ///
    /// It never waits. An idle replica tries its disks once a second for as long as some member keeps calling this.
    ///
    /// During an [upgrade](ReplicaOptions::version), a member whose own commands are still refused counts as healthy.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::NoQuorum`] with the reason, or [`ReplicaError::CannotSave`]. After the end,
    /// [`ReplicaError::Stopped`] or [`ReplicaError::Directory`].
    pub fn status(&self) -> Result<(), ReplicaError> {
        check_outside()?;
        self.0.hub.desk.lock().check_open()?;
        let engine = &mut self.0.hub.protocol.lock().engine;
        engine.watch_health(self.0.hub.clock.now());
        engine.status().map_err(ReplicaError::NoQuorum)?;
        engine.save_failure().map_or(Ok(()), |reason| Err(ReplicaError::CannotSave(reason.to_owned())))
    }

    /// Has each member hash its state after the same command, and returns which of them agree.
    ///
    /// This finds an `apply` that is not deterministic. The hash covers what `save` writes, so equal states must be saved
    /// as equal bytes: use a `BTreeMap` instead of a `HashMap`. Commands wait at each member while its `save` runs.
    ///
    /// # Errors
    ///
    /// As for [`Replica::read`].
    pub fn compare_states(
        &self,
    ) -> Call<impl Future<Output = Result<StateComparison, ReplicaError>> + Unpin> {
        Call(Box::pin(async move {
            match self.outcome_of(Request::Comparison).await? {
                Outcome::Compared(comparison) => Ok(*comparison),
                _ => Err(ReplicaError::Unknown),
            }
        }))
    }

    /// Returns the voters, the holders, the applied index and who lags. It never waits for the state or the network.
    ///
    /// # Errors
    ///
    /// The reason why the replica has stopped.
    pub fn info(&self) -> Result<ReplicaInfo, ReplicaError> {
        self.0.hub.desk.lock().check_open()?;
        Ok(self.0.hub.protocol.lock().engine.info())
    }

    /// Makes a member a voter, once it holds the state. Start its replica first. If it is a voter, nothing changes.
    ///
    /// Any member can call this, and changes take effect one at a time. It returns once most of the new voters have
    /// stored the change.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Change`], and those of [`Replica::submit`]. The call can always be repeated.
    pub fn add_voter(
        &self,
        member: &str,
    ) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin + use<S>> {
        self.change(member, Change::Add)
    }

    /// Takes a member's vote away, whether it runs or not.
    ///
    /// It stays a member until it is shut down.
    ///
    /// # Errors
    ///
    /// As for [`Replica::add_voter`]. [`BadChange::NoVoter`](crate::BadChange::NoVoter) if it has no vote.
    pub fn remove_voter(
        &self,
        member: &str,
    ) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin + use<S>> {
        self.change(member, Change::Remove)
    }

    /// Continues with the newest copy among the members in reach, after [`NoQuorum::Forgotten`] or [`NoQuorum::FirstStart`].
    ///
    /// **Acknowledged commands may be lost**: the copies of members that come back later are replaced. It still needs more
    /// than half of the voters, with or without their memory. If there is a quorum, it changes nothing.
    ///
    /// # Errors
    ///
    /// As for [`Replica::read`].
    pub fn recover(&self) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin> {
        let era = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
        Call(Box::pin(async move { self.pass(Request::Recovery(era)).await.map(drop) }))
    }

    /// Stops this member's replica, and waits until it has left the group and closed its directory.
    ///
    /// Open commands end as unknown. A program that just ends loses nothing more, but its next start waits until the others
    /// suspect the former one.
    ///
    /// # Errors
    ///
    /// [`ReplicaError::Node`] if the node's thread has failed.
    pub fn shutdown(&self) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin> {
        self.0.stop();
        let left = self.0.group.shutdown();
        let closed = poll_fn(|cx| {
            let mut desk = self.0.hub.desk.lock();
            desk.sleepers.add(cx.waker());
            if desk.has_directory { Poll::Pending } else { Poll::Ready(()) }
        });
        Call(Box::pin(async move {
            closed.await;
            left.await.map_err(Error::from)?;
            Ok(())
        }))
    }

    fn change(
        &self,
        member: &str,
        change: fn(UserName) -> Change,
    ) -> Call<impl Future<Output = Result<(), ReplicaError>> + Unpin + use<S>> {
        let member = parse_member(member).map_err(ReplicaError::Node);
        let mut answer = member.and_then(|member| self.request(Request::Change(Box::new(change(member)))));
        call(move |cx| poll_output(&mut answer, cx).map_ok(drop))
    }

    fn request(&self, request: Request) -> Result<Answer<S::Output>, ReplicaError> {
        check_outside()?;
        let mut desk = self.0.hub.desk.lock();
        let answer = desk.push(request);
        let is_first = desk.new.len() == 1;
        drop(desk);
        if is_first {
            self.0.hub.wake_node();
        }
        answer
    }

    /// Has a call polled again after the next heartbeat, unless the replica has stopped.
    fn sleep(&self, cx: &Context<'_>) -> Result<(), ReplicaError> {
        let mut desk = self.0.hub.desk.lock();
        desk.check_open()?;
        desk.sleepers.add(cx.waker());
        Ok(())
    }

    /// Waits for a barrier. Returns the number of entries that a current state includes.
    async fn pass(&self, barrier: Request) -> Result<u64, ReplicaError> {
        match self.outcome_of(barrier).await? {
            Outcome::Passed(entries) => Ok(entries),
            _ => Err(ReplicaError::Unknown),
        }
    }

    /// Waits for a request that changes nothing. Its outcome is unknown only if the replica has stopped.
    async fn outcome_of(&self, request: Request) -> Result<Outcome<S::Output>, ReplicaError> {
        let answer = self.request(request)?;
        match poll_fn(|cx| answer.poll(cx)).await {
            Outcome::Refused(reason) => Err(ReplicaError::NoQuorum(reason)),
            Outcome::Unknown => self.0.hub.desk.lock().check_open().and(Err(ReplicaError::Unknown)),
            outcome => Ok(outcome),
        }
    }
}

/// Fails within code that is lent a state, where a call would wait for itself.
fn check_outside() -> Result<(), ReplicaError> {
    if lender::is_borrowing() { Err(ReplicaError::Reentered) } else { Ok(()) }
}

/// Polls a request that changes something. It has an output if it was a command, and is applied now.
fn poll_output<T>(
    answer: &mut Result<Answer<T>, ReplicaError>,
    cx: &Context<'_>,
) -> Poll<Result<Option<T>, ReplicaError>> {
    let answer = answer.as_mut().map_err(|error| std::mem::replace(error, ReplicaError::Unknown))?;
    Poll::Ready(match ready!(answer.poll(cx)) {
        Outcome::Applied(output) => Ok(Some(output)),
        Outcome::Passed(_) | Outcome::Compared(_) => Ok(None),
        Outcome::Refused(reason) => Err(ReplicaError::NoQuorum(reason)),
        Outcome::Declined(reason) => Err(ReplicaError::Change(reason)),
        Outcome::Unknown => Err(ReplicaError::Unknown),
    })
}

/// Encodes a command, and checks that it decodes: one that does not would stop every member.
fn encode<S: StateMachine>(command: &S::Command) -> Result<Vec<u8>, ReplicaError> {
    let explain = |error: postcard::Error| ReplicaError::Encoding(error.to_string());
    let bytes = postcard::to_extend(command, Vec::with_capacity(64)).map_err(explain)?;
    if bytes.len() > COMMAND_MAX {
        return Err(ReplicaError::Size(bytes.len()));
    }
    decode_command::<S::Command>(&bytes).map_err(ReplicaError::Encoding)?;
    Ok(bytes)
}

impl<S: StateMachine> Clone for Replica<S> {
    fn clone(&self) -> Replica<S> {
        Replica(self.0.clone())
    }
}

impl<S: StateMachine> fmt::Debug for Replica<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replica").field("group", &self.0.group.name()).finish_non_exhaustive()
    }
}
