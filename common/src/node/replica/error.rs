//! Errors of a [`Replica`](super::Replica), each with what to do about it.

use thiserror::Error;

use crate::base::limits::MEMBERS_MAX;
use crate::node::limits::{OPEN_BYTES, OPEN_REQUESTS};
use crate::node::{Error as NodeError, TimedOut};
use crate::replica::{COMMAND_MAX, NoQuorum};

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
    /// The command was sent, but this member was cut off or stopped before it learned the result.
    /// [`Replica::status`](super::Replica::status) says which.
    #[error(
        "the command may or may not take effect; this member was cut off or has stopped (see `status`), so read the state to find out"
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
}
