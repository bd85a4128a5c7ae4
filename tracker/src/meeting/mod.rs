//! A tracker as the meeting point of programs around the library.

mod attendant;
mod board;

use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::{io, net};

use decury::gossip::HostName;
use decury::io::{Driver, Waker};
use decury::{GroupName, Node, Order};
use thiserror::Error;

pub use crate::protocol::token::{EmptyToken, TrackerToken};
pub use crate::protocol::tracker_key::TrackerKey;
use attendant::Attendant;
use board::Board;

/// The trackers of a [`Meeting`]. A text converts into the options for that one tracker.
#[derive(Clone, Debug)]
pub struct MeetingOptions {
    trackers: Vec<String>,
    key: Option<TrackerKey>,
    token: Option<TrackerToken>,
}

impl MeetingOptions {
    /// Uses the trackers of one cluster, each as `HOST:PORT`, in turn until one answers.
    pub fn new(trackers: impl IntoIterator<Item: Into<String>>) -> MeetingOptions {
        MeetingOptions { trackers: trackers.into_iter().map(Into::into).collect(), key: None, token: None }
    }

    /// Accepts only a tracker with this key. By default, the first key that it meets counts until the meeting ends.
    #[must_use]
    pub fn key(mut self, key: TrackerKey) -> MeetingOptions {
        self.key = Some(key);
        self
    }

    /// Signs in at a closed tracker with its token, as in `.token(text.parse()?)`. An open tracker ignores it.
    #[must_use]
    pub fn token(mut self, token: TrackerToken) -> MeetingOptions {
        self.token = Some(token);
        self
    }
}

impl From<&str> for MeetingOptions {
    fn from(tracker: &str) -> MeetingOptions {
        MeetingOptions::new([tracker])
    }
}

/// The reason why a node is not at its tracker.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum MeetingError {
    /// A text is no address, or there is none.
    #[error("{0:?} is no address of a tracker; write it like 192.0.2.7:7400 or host.example:7400")]
    Address(String),
    /// The first attempt is under way.
    #[error("the node is connecting to the tracker")]
    Connecting,
    /// The tracker is out of reach, has another key, or refuses the node. The attempts continue.
    #[error("{0}; the node keeps trying")]
    Trouble(String),
    /// The node or the system has failed, or the node was closed.
    #[error("the meeting has ended: {0}")]
    Stopped(String),
}

impl From<io::Error> for MeetingError {
    fn from(error: io::Error) -> MeetingError {
        MeetingError::Stopped(error.to_string())
    }
}

impl From<decury::Error> for MeetingError {
    fn from(error: decury::Error) -> MeetingError {
        MeetingError::Stopped(error.to_string())
    }
}

/// Lets a [`Node`] find the other members of its groups at a tracker, as long as this value lives.
///
/// ```no_run
/// use decury::{Node, Order};
/// use decury_tracker::meeting::Meeting;
///
/// let node = Node::builder("ann").start()?;
/// let _meeting = Meeting::start(&node, "tracker.example:7400")?;
/// let group = node.open("orders", Order::Total)?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// The node signs in as a guest, so its name must be free there. The tracker learns the names of its open groups, and only
/// an alias of a closed one. Messages never pass through it: members must reach each other over UDP, and their groups go
/// on without it.
#[derive(Debug)]
#[must_use = "the meeting ends when it is dropped"]
pub struct Meeting {
    board: Arc<Board>,
    waker: Waker,
    thread: Option<JoinHandle<()>>,
}

/// An open group at the tracker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListedGroup {
    /// Its name.
    pub name: GroupName,
    /// Its order. A node that opens the name with another one is in another group.
    pub order: Order,
    /// The number of its members, with those that are joining.
    pub members: usize,
}

impl Meeting {
    /// Connects in the background, and again whenever that is needed. A group that the node has opened before may
    /// begin alone, and then merges.
    ///
    /// # Errors
    ///
    /// [`MeetingError::Address`], or [`MeetingError::Stopped`] if the node has stopped.
    pub fn start(node: &Node, options: impl Into<MeetingOptions>) -> Result<Meeting, MeetingError> {
        let MeetingOptions { trackers, key, token } = options.into();
        let parse = |text: String| text.parse::<HostName>().map_err(|_| MeetingError::Address(text));
        let hosts = trackers.into_iter().map(parse).collect::<Result<Vec<_>, _>>()?;
        if hosts.is_empty() {
            return Err(MeetingError::Address(String::new()));
        }
        let (driver, board) = (Driver::new()?, Arc::new(Board::default()));
        let waker = driver.waker();
        let attendant = Attendant::new(node.clone(), driver, hosts, key, token, board.clone())?;
        let thread =
            thread::Builder::new().name("decury meeting".to_owned()).spawn(move || attendant.run())?;
        Ok(Meeting { board, waker, thread: Some(thread) })
    }

    /// Returns the address of the tracker at which the node is signed in, or why it is not.
    pub fn status(&self) -> Result<net::SocketAddr, MeetingError> {
        self.board.status()
    }

    /// Asks the tracker for its open groups, sorted by name. This blocks until the answer comes, for six seconds at most.
    ///
    /// # Errors
    ///
    /// Those of [`Meeting::status`], or [`MeetingError::Trouble`] if the tracker does not answer.
    pub fn groups(&self) -> Result<Vec<ListedGroup>, MeetingError> {
        let answer = self.board.ask_for_groups()?;
        self.waker.wake();
        answer.recv().unwrap_or_else(|_| Err(MeetingError::Stopped("its thread has ended".to_owned())))
    }

    /// Whether the tracker has no room for this node in a group that it has opened. The node is then alone there, and asks again
    /// every few seconds. This is known before the group's first view.
    pub fn is_full(&self, group: GroupName) -> bool {
        self.board.is_full(group)
    }

    /// Returns why the tracker refuses this node, if waiting will not help: its name is taken, its user is banned, or it lacks the
    /// token. [`Meeting::status`] calls that trouble, and the attempts continue, in case the tracker's operator steps in.
    pub fn refusal(&self) -> Option<String> {
        self.board.refusal()
    }
}

impl Drop for Meeting {
    fn drop(&mut self) {
        self.board.set(Err(MeetingError::Stopped("it was dropped".to_owned())));
        self.waker.wake();
        // The thread signs out without waiting for an answer.
        _ = self.thread.take().map(JoinHandle::join);
    }
}
