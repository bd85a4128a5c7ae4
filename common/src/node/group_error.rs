//! Errors of a [`Group`](super::Group), each with what to do about it.

use std::fmt;
use std::time::Duration;

use thiserror::Error;

use crate::base::id::{GroupName, UserName};
use crate::base::limits::MESSAGE_MAX;
use crate::node::TimedOut;
use crate::node::limits::INBOX_BYTES;
use crate::wire::membership::Refusal;

/// The reason why a call of a [`Group`](super::Group) has failed.
///
/// A message whose call fails is not sent. A request may have been.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum GroupError {
    /// The message is empty or too long.
    #[error("a message has 1 to {MESSAGE_MAX} bytes, this one has {0}")]
    Size(usize),
    /// The receiver is not in the current view.
    #[error("{member} is not in #{group} now; wait for a view with that member")]
    NoSuchMember {
        /// The group.
        group: GroupName,
        /// The receiver.
        member: UserName,
    },
    /// The member of a [request](super::Group::ask) has left, crashed or been cut off before its answer came.
    #[error("{member} of #{group} was gone before answering, and may have read the request")]
    Unanswered {
        /// The group.
        group: GroupName,
        /// The member who was asked.
        member: UserName,
    },
    /// The member of a [request](super::Group::ask) has [said no](super::Group::decline).
    #[error("{member} has declined the request: {reason}")]
    Declined {
        /// The member who was asked.
        member: UserName,
        /// Its reason.
        reason: String,
    },
    /// No one reads this member's events, and no more can be set aside.
    #[error("{} MiB of events of #{} are unread; read some, then send again", INBOX_BYTES >> 20, .0)]
    Unread(GroupName),
    /// The group has made no progress for the node's [patience](crate::Node#limits). The call can be repeated.
    #[error("#{group} has not moved for {time:?}; read the events to see whom it waits for")]
    Stuck {
        /// The group.
        group: GroupName,
        /// The patience.
        time: Duration,
    },
    /// The time that [`Call::within`](crate::Call::within) was given has passed.
    #[error(transparent)]
    TimedOut(#[from] TimedOut),
    /// The group has not accepted this node.
    #[error("#{group} has refused this node: {}", explain(*.reason))]
    Refused {
        /// The group.
        group: GroupName,
        /// The reason.
        reason: Refusal,
    },
    /// This node has left the group, or is leaving it.
    #[error("this node has left #{0}; open the group again to return")]
    Left(GroupName),
    /// This node has left because of [`GroupOptions::leave_if_stuck`](crate::GroupOptions::leave_if_stuck).
    #[error(
        "this node has left #{group}, because no one read its events for {time:?}; a member must read them even if it only sends"
    )]
    Removed {
        /// The group.
        group: GroupName,
        /// The option's time, or its default.
        time: Duration,
    },
    /// The node has been closed.
    #[error("the node was closed")]
    Closed,
    /// The node's thread has failed. Any message may be lost.
    #[error("the node has stopped: {0}")]
    Failed(String),
}

fn explain(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::Full => {
            "it has ten members, counting any that has vanished in the last 15 seconds; try again later"
        }
        Refusal::NameTaken => "another member has its name; choose another one",
        Refusal::NotHere => "no member is in reach; try again",
    }
}

/// The reason why [`Group::try_send`](super::Group::try_send) has not sent a message, together with that message.
#[derive(Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum TrySendError<M> {
    /// Too many messages wait.
    #[error("too many messages wait to be sent; try again later, or use `send`")]
    Full(M),
    /// The message is invalid, or the stay in the group is over.
    #[error("{1}")]
    Failed(M, GroupError),
}

impl<M> TrySendError<M> {
    /// Returns the message.
    pub fn into_message(self) -> M {
        let (TrySendError::Full(message) | TrySendError::Failed(message, _)) = self;
        message
    }
}

/// Leaves out the message.
impl<M> fmt::Debug for TrySendError<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TrySendError::Full(_) => f.write_str("Full(..)"),
            TrySendError::Failed(_, error) => write!(f, "Failed(.., {error:?})"),
        }
    }
}
