//! Errors of a [`Replica`](super::Replica), each with what to do about it.

use std::path::PathBuf;

use thiserror::Error;

use crate::base::limits::MEMBERS_MAX;
use crate::node::limits::{OPEN_BYTES, OPEN_REQUESTS};
use crate::node::{Error as NodeError, TimedOut};
use crate::replica::{BadChange, COMMAND_MAX, NoQuorum};

/// The reason why a call of a [`Replica`](super::Replica) has failed.
///
/// After [`Unknown`](ReplicaError::Unknown) and [`TimedOut`](ReplicaError::TimedOut), a command may still take effect.
/// After all other errors it does not, and can be submitted again.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ReplicaError {
    /// No majority could take the request in time.
    #[error("no quorum: {0}")]
    NoQuorum(NoQuorum),
    /// The command was sent, but this member was cut off, too slow or stopped before it learned the result.
    /// [`Replica::status`](super::Replica::status) says which. A command of
    /// [`Replica::submit_once`](super::Replica::submit_once) can be repeated.
    #[error(
        "the command may or may not take effect; this member was cut off, is slow or has stopped (see `status`), so read the state to find out"
    )]
    Unknown,
    /// The time that [`Call::within`](crate::Call::within) was given has passed.
    #[error("{0}, but may still take effect")]
    TimedOut(#[from] TimedOut),
    /// Too many requests are under way.
    #[error("{OPEN_REQUESTS} requests or {} MiB are under way; wait for some of their results", OPEN_BYTES >> 20)]
    Busy,
    /// The encoded command has this many bytes, which is too many.
    #[error("a command has at most {COMMAND_MAX} bytes, this one has {0}; split it")]
    Size(usize),
    /// The command cannot be encoded, or not be decoded again.
    #[error(
        "the command does not decode from `postcard` ({0}); avoid serde's `untagged`, `flatten` and `skip_serializing_if`"
    )]
    Encoding(String),
    /// The list of voters has this many names.
    #[error("a replica needs 1 to {MEMBERS_MAX} voters, this one has {0}; three or five are usual")]
    Voters(usize),
    /// The call was made within `apply`, `save`, `load` or a reading function, where it would wait for itself.
    #[error("a replica cannot be used while its state is in use on the same thread; call it afterwards")]
    Reentered,
    /// The replica has ended, for this reason. Start a new one.
    #[error("the replica has stopped: {0}")]
    Stopped(String),
    /// The node cannot open the group.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The voters stay as they are.
    #[error("the voters are unchanged: {0}")]
    Change(BadChange),
    /// The replica cannot start, or has stopped, because of its directory.
    #[error(transparent)]
    Directory(DirectoryError),
    /// From [`Replica::status`](super::Replica::status): `save` has failed, for this reason. Requests still succeed.
    #[error("the state cannot be saved ({0}), so the directory keeps growing; correct `save`")]
    CannotSave(String),
    /// The node is bound to this address, which is not loopback, and the replica has no key.
    #[error(
        "anyone who reaches {0} could read and change the state; give all members one `key`, or choose `open_to_all`"
    )]
    NoKey(std::net::SocketAddr),
}

/// The reason why a replica cannot use its directory. The directory is never reset.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("the replica's directory {path:?} {problem}")]
#[non_exhaustive]
pub struct DirectoryError {
    /// The directory.
    pub path: PathBuf,
    /// What is wrong with it.
    pub problem: DirectoryProblem,
}

/// What is wrong with a replica's directory.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DirectoryProblem {
    /// The disk or the quota is full.
    #[error("is on a full disk; make room, and start the replica again")]
    Full,
    /// The database is missing, cut short, or fails its checksums.
    #[error(
        "is damaged; move it aside and start again, to get the state from the other members or from a backup"
    )]
    Damaged,
    /// Another replica has it open.
    #[error("is in use; stop the other replica, or give this one a directory of its own")]
    Locked,
    /// It belongs to another member, or another group.
    #[error("belongs to {member} in #{group}; use those names, or another directory")]
    #[non_exhaustive]
    Foreign {
        /// The member's name.
        member: String,
        /// The group's name.
        group: String,
    },
    /// A later release of Decury has written it, or a higher [version](super::ReplicaOptions::version) of the program.
    #[error("is from a newer version of this program or of Decury; start that version")]
    Newer,
    /// The system has reported this error.
    #[error("cannot be used: {0}; check the path, its permissions and the disk")]
    System(String),
    /// It has other commands than most voters have, as after old copies of directories were put back.
    #[error(
        "has other commands than most voters; look at both states with `peek`, then move it aside and start again to \
         get theirs, or restore this one as a backup"
    )]
    Diverged,
}
