//! Errors of a [`Node`](super::Node), each with what to do about it.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use thiserror::Error;

use super::GroupError;
use crate::base::id::{BadName, GroupName};
use crate::base::limits::MESSAGE_MAX;
use crate::endpoint::JoinError;
use crate::io::NoEntropy;

/// The reason why a node did not do what it was asked to.
#[derive(Debug, Error)]
pub enum Error {
    /// The text cannot be the name of a user or a group.
    #[error("invalid name {name:?}: {reason}")]
    Name {
        /// The text.
        name: String,
        /// The rule for names.
        reason: BadName,
    },
    /// An address does not parse, or a host name to bind to or to advertise cannot be found.
    #[error("cannot resolve {address:?} ({reason}); write it like 192.0.2.7:7401 or host.example:7401")]
    Address {
        /// The text.
        address: String,
        /// The system's error.
        reason: io::Error,
    },
    /// The UDP socket cannot be opened.
    #[error("cannot use the UDP address {address}: {reason}; port 0 takes any free port")]
    Bind {
        /// The address.
        address: SocketAddr,
        /// The system's error.
        reason: io::Error,
    },
    /// The node is in the group already, or in too many.
    #[error("cannot join #{group}: {reason}")]
    Join {
        /// The group.
        group: GroupName,
        /// The reason.
        reason: JoinError,
    },
    /// The node is not in this group.
    #[error("not in #{0}: join it first")]
    NotAMember(GroupName),
    /// The message is empty or too long.
    #[error("a message has 1 to {MESSAGE_MAX} bytes, this one has {0}")]
    Size(usize),
    /// The node has been closed, or its thread has failed.
    #[error("the node has stopped: {0}")]
    Stopped(String),
    /// The system refuses a thread or another resource, or [`Node::send`](super::Node::send) has reached a limit.
    #[error("{0}")]
    System(#[from] io::Error),
    /// The system provides no random numbers.
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
}

/// Lets `?` pass on the errors of a [`Group`](super::Group). Those without a variant here become [`Error::System`].
impl From<GroupError> for Error {
    fn from(error: GroupError) -> Error {
        let kind = match error {
            GroupError::Size(len) => return Error::Size(len),
            GroupError::Left(group) => return Error::NotAMember(group),
            GroupError::Closed => return Error::Stopped("it was closed".to_owned()),
            GroupError::Failed(reason) => return Error::Stopped(reason),
            GroupError::Unread(_) => ErrorKind::WouldBlock,
            GroupError::Stuck { .. } | GroupError::TimedOut(_) => ErrorKind::TimedOut,
            GroupError::NoSuchMember { .. }
            | GroupError::Unanswered { .. }
            | GroupError::Declined { .. }
            | GroupError::Refused { .. }
            | GroupError::Removed { .. } => ErrorKind::Other,
        };
        Error::System(io::Error::new(kind, error))
    }
}
