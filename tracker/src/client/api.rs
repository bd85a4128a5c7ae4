//! Input and output of a [`TrackerClient`](super::TrackerClient).

use std::net::{IpAddr, SocketAddr};

use crate::limits::MAIL_PAGE_MAX;
use crate::protocol::frame_stream::StreamProtection;
use crate::protocol::mail::{LetterPart, MailItem};
use crate::protocol::messages::{
    Closing, FoundUser, GroupEntry, Joined, TrackerNotice, TrackerRefusal, TrackerRequest, UserEntry,
};
use crate::protocol::stream::StreamError;
use crate::protocol::tracker_key::TrackerKey;
use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation, MemberId, UserName};
use decury::base::list::List;
use decury::identity::{Certificate, UserKey};
use decury::order::Order;
use thiserror::Error;

use super::KnownTrackers;
use decury::gossip::HostName;

#[derive(Clone, Debug)]
pub struct TrackerClientConfig {
    /// The trackers, in the order in which to try them.
    pub trackers: Vec<SocketAddr>,
    /// Whether more trackers are still being resolved. [`set_trackers`](super::TrackerClient::set_trackers) adds
    /// them.
    pub awaits_trackers: bool,
    /// The user's name and key, signed for this running node.
    pub certificate: Certificate,
    /// This running node's id.
    pub incarnation: Incarnation,
    /// Whether the user's key ends with this run.
    pub is_guest: bool,
    /// How the stream is protected.
    pub protection: StreamProtection,
    /// The keys by which to recognise the trackers.
    pub known_trackers: KnownTrackers,
    /// The addresses at which the node's UDP socket can be reached.
    pub addresses: Addresses,
    /// The seed of all random back-offs.
    pub seed: u64,
}

/// A request to the tracker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrackerQuestion {
    /// Join a group and get its members. The group is created if it does not exist. Answer: [`Reply::Joined`].
    Join {
        group: GroupName,
        /// The order for a new group. `None` means causal.
        order: Option<Order>,
    },
    /// Report that this node has left a group or was not admitted. Answer: [`Reply::Done`].
    Leave { group: GroupName },
    /// List all groups. Answer: [`Reply::Groups`].
    Groups,
    /// List a group's members. Answer: [`Reply::Members`].
    Members { group: GroupName },
    /// Check whether a group exists. Answer: [`Reply::Members`].
    Exists {
        group: GroupName,
        /// Whether the user wanted to leave the group. An error then does not explain how to join.
        leaves: bool,
    },
    /// List the users. Answer: [`Reply::Users`].
    Users {
        /// List only names after this one.
        after: Option<UserName>,
    },
    /// Locate a user's node. Answer: [`Reply::Found`].
    Find { user: UserName },
    /// Put a part of a letter into a user's mailbox. Answer: [`Reply::Done`].
    Post { to: UserName, part: Box<LetterPart> },
    /// Read a part of this user's mailbox. Answer: [`Reply::Mail`].
    Mail {
        /// Read only items with a higher number.
        after: u64,
    },
    /// Remove items from this user's mailbox. Answer: [`Reply::Done`].
    TakeMail { numbers: List<u64, MAIL_PAGE_MAX> },
    /// Remove items without receipts for their senders. Answer: [`Reply::Done`].
    DropMail { numbers: List<u64, MAIL_PAGE_MAX> },
    /// Delete the account of this node's user. Answer: [`Reply::Done`], after which the client makes no more attempts.
    DeleteAccount,
    /// Remove this user's letters from a mailbox. Ask this only if the tracker can.
    Recall {
        /// The mailbox's owner.
        to: UserName,
    },
    /// Remove only some of them. Ask this only if the tracker can.
    RecallFrom {
        /// The mailbox's owner.
        to: UserName,
        /// The senders in the ids of those letters.
        senders: List<MemberId, MAIL_PAGE_MAX>,
    },
}

impl TrackerQuestion {
    /// Whether it serves to send or recall a letter. A node may ask that while it stands by.
    pub(super) fn is_about_letters(&self) -> bool {
        use TrackerQuestion::{Find, Post, Recall, RecallFrom};
        matches!(self, Find { .. } | Post { .. } | Recall { .. } | RecallFrom { .. })
    }

    /// Converts the question into its first request. Lists start from the beginning.
    pub(super) fn request(&self) -> TrackerRequest {
        match *self {
            TrackerQuestion::Post { to, ref part } => {
                TrackerRequest::Post { to, part: LetterPart::clone(part) }
            }
            TrackerQuestion::Mail { after } => TrackerRequest::Mail { after },
            TrackerQuestion::DropMail { ref numbers } => {
                TrackerRequest::DropMail { numbers: numbers.clone() }
            }
            TrackerQuestion::TakeMail { ref numbers } => {
                TrackerRequest::TakeMail { numbers: numbers.clone() }
            }
            TrackerQuestion::Join { group, order } => TrackerRequest::Join { group, order },
            TrackerQuestion::Leave { group } => TrackerRequest::Leave { group },
            TrackerQuestion::Groups => TrackerRequest::Groups { after: None },
            TrackerQuestion::Members { group } | TrackerQuestion::Exists { group, .. } => {
                TrackerRequest::Members { group }
            }
            TrackerQuestion::Users { after } => TrackerRequest::Users { after },
            TrackerQuestion::DeleteAccount => TrackerRequest::DeleteAccount,
            TrackerQuestion::Recall { to } => TrackerRequest::Recall { to },
            TrackerQuestion::RecallFrom { to, ref senders } => {
                TrackerRequest::RecallFrom { to, senders: senders.clone() }
            }
            TrackerQuestion::Find { user } => TrackerRequest::Find { user },
        }
    }
}

/// The tracker's answer to a [`TrackerQuestion`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "a reply lives for a moment; a box would cost more")]
pub enum Reply {
    /// The tracker has processed the request.
    Done,
    /// The information needed to join a group.
    Joined(Joined),
    /// All groups, sorted by name.
    Groups(Vec<GroupEntry>),
    /// A group's members, sorted by name.
    Members {
        group: GroupName,
        /// The members, including nodes that are still joining.
        members: Vec<UserName>,
    },
    /// The users, sorted by name.
    Users {
        users: Vec<UserEntry>,
        /// Whether there are more after the last.
        more: bool,
    },
    /// The user's node and its addresses.
    Found(FoundUser),
    /// The user is away, and has a mailbox.
    Away { key: UserKey },
    /// Items of this user's mailbox.
    Mail {
        /// The items, sorted by number.
        items: Vec<MailItem>,
        /// Whether there are more after the last.
        more: bool,
    },
}

/// The reason why there is no [`Reply`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum QuestionFailure {
    /// No tracker answered in time.
    #[error("no tracker answers at the moment (the option --host runs one)")]
    Unavailable,
    #[error("{0}")]
    Refused(#[from] TrackerRefusal),
}

/// The reason why there is no connection to the tracker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ConnectionTrouble {
    /// The connection was refused or has ended.
    #[error("no connection")]
    NoConnection,
    /// The connection did not open, or an answer did not arrive, in time.
    #[error("no answer")]
    NoAnswer,
    /// The received data does not follow the tracker's protocol.
    #[error("{0}")]
    Stream(#[from] StreamError),
    /// The tracker closed the connection.
    #[error("{0}")]
    Closing(#[from] Closing),
    /// The tracker does not have the expected key.
    #[error("it has an unexpected key")]
    WrongKey,
}

/// An event that a client reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrackerClientEvent {
    /// The client has signed in for the first time.
    SignedIn {
        tracker: SocketAddr,
        /// The address at which the tracker sees this node.
        observed: IpAddr,
    },
    /// The client has signed in again after [`TrackerClientEvent::Lost`], and has reported the node's groups.
    Back {
        tracker: SocketAddr,
        /// The address at which the tracker sees this node.
        observed: IpAddr,
    },
    /// The client has tried every tracker, and none could be reached.
    ///
    /// This event occurs once. The attempts continue.
    Unreachable {
        /// The tracker tried last.
        tracker: SocketAddr,
        /// The problem with that tracker.
        why: ConnectionTrouble,
    },
    /// The connection to the tracker is lost after a sign-in. The client tries to connect again.
    Lost { tracker: SocketAddr, why: ConnectionTrouble },
    /// The tracker has an unexpected key, so the node does not sign in there.
    ///
    /// This event occurs once for each address. The attempts continue.
    WrongKey {
        tracker: SocketAddr,
        /// The key that it should have.
        expected: TrackerKey,
        /// The key that it has.
        found: TrackerKey,
    },
    /// The node has signed in at this tracker for the first time. From now on, it accepts no other key there.
    NewTracker {
        /// The tracker, as the user has named it.
        tracker: HostName,
        key: TrackerKey,
    },
    /// The tracker could not store the user's account, so the name belongs to the user only while signed in.
    ///
    /// This event occurs once.
    NoAccount,
    /// The tracker refuses the sign-in. This event occurs once. The attempts continue every few seconds.
    Refused(TrackerRefusal),
    /// Another node of the user is signed in, and this one can post letters from now on. It occurs once for each connection.
    StandingBy,
    /// The result of a [`TrackerClient::ask`](super::TrackerClient::ask).
    Answer {
        /// The number that `ask` returned.
        number: u32,
        question: TrackerQuestion,
        /// The answer, or the reason why there is none.
        result: Result<Reply, QuestionFailure>,
    },
    /// The tracker has sent a notice that no request asked for.
    Notice(TrackerNotice),
}
