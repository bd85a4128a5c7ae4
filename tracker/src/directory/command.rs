//! Input and output types of a [`Directory`](super::Directory).

use crate::protocol::figures::Figures;
use crate::protocol::messages::{GroupReport, SignIn, TrackerAnswer, TrackerNotice, TrackerRefusal};
use decury::base::id::GroupName;
use decury::order::Order;

/// The server's number for a client's connection. No number is used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionId(pub u64);

/// A change of the directory.
///
/// It contains everything that depends on time or chance. So the same commands always lead to the same directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryCommand {
    /// The connection that the change is about.
    pub session: SessionId,
    /// The time of the change, in microseconds since 1970.
    pub at_us: u64,
    pub action: DirectoryChange,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DirectoryChange {
    /// A user signs in on a new connection.
    SignIn(Box<SignIn>),
    /// A node reports its view of a group that it is in.
    Report(GroupReport),
    /// A node wants to join a group.
    Join {
        group: GroupName,
        /// The order to create it with; `causal` if missing.
        order: Option<Order>,
    },
    /// A node has left a group.
    Leave { group: GroupName },
    /// A node reports its run at the end.
    Run(Figures),
    /// The connection is lost. The node may return within its lease.
    Disconnect,
    /// The lease has expired after the connection was lost.
    Expire,
    /// The user signs out, and leaves all groups.
    SignOut,
    /// The user has deleted the account, and signs out.
    Delete,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryOutcome {
    /// The answer to the client.
    pub result: Result<TrackerAnswer, TrackerRefusal>,
    /// Notices for other clients.
    pub notices: Vec<(SessionId, TrackerNotice)>,
    /// The connection that a sign-in replaces. It is still open, or lost and waiting for its lease to expire.
    pub replaced: Option<SessionId>,
}

impl Default for DirectoryOutcome {
    fn default() -> DirectoryOutcome {
        DirectoryOutcome::of(Ok(TrackerAnswer::Done))
    }
}

impl DirectoryOutcome {
    pub(super) fn of(result: Result<TrackerAnswer, TrackerRefusal>) -> DirectoryOutcome {
        DirectoryOutcome { result, notices: Vec::new(), replaced: None }
    }
}
