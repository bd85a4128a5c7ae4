//! The protocol between nodes and the tracker, as frames of a [`stream`](super::stream).
//!
//! A node sends numbered [`TrackerRequest`]s, and the first one signs it in. The tracker answers each request, in
//! order, and pushes [`TrackerNotice`]s in between. The members of a group are those that its members report; the
//! tracker only remembers them.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::figures::{Figures, ReportedRun, RunCounts};
use super::mail::{LetterPart, MailPage};
use super::roster::RosterEntry;
use super::status::{TrackerMetrics, TrackerStatus};
use super::stream::{StreamError, decode};
use super::token::TokenProof;
use crate::limits::{LISTING_MAX, MAIL_PAGE_MAX, NAMES_IN_PAGE, PATH_MAX, ROSTER_PAGE_MAX};
use decury::base::address::Addresses;
use decury::base::id::{GroupId, GroupName, Incarnation, MemberId, UserName};
use decury::base::limits::{CONTACTS_MAX, DATAGRAM_MAX, GROUPS_MAX, MEMBERS_MAX};
use decury::base::list::List;
use decury::base::member::NamedNode;
use decury::base::order::Order;
use decury::base::version::Reserved;
use decury::identity::{Certificate, KeyChange, UserKey};

/// A datagram between two nodes. Only they can read it.
pub type SealedDatagram = List<u8, DATAGRAM_MAX>;

/// A frame from a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackerRequestFrame {
    /// The node's number for the request. The answer repeats it.
    pub request: u32,
    pub body: TrackerRequest,
}

/// A node's request to the tracker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrackerRequest {
    /// Signs in. The first request of a connection, after a token. Answer: [`TrackerAnswer::Welcome`].
    SignIn(Box<SignIn>),
    /// Keeps the connection alive. Answer: [`TrackerAnswer::Done`].
    Heartbeat,
    /// Reports a group that the node is in. Answer: [`TrackerAnswer::Done`].
    ///
    /// Sent after the sign-in and whenever the node's view of the group changes.
    Report(GroupReport),
    /// Requests to join a group, which is created if it does not exist. Answer: [`TrackerAnswer::Joined`].
    Join {
        group: GroupName,
        /// The order for a new group (`None` means causal). An existing group keeps its own.
        order: Option<Order>,
    },
    /// Reports that the node has left a group or no longer wants to join it. Answer: [`TrackerAnswer::Done`].
    Leave { group: GroupName },
    /// Lists the groups by name. Answer: [`TrackerAnswer::Groups`].
    Groups {
        /// Lists only names after this one: the last of the previous answer, if that had `more`.
        after: Option<GroupName>,
    },
    /// Lists the members of a group. Answer: [`TrackerAnswer::Members`].
    Members { group: GroupName },
    /// Lists the users by name, whether they are signed in or not. Answer: [`TrackerAnswer::Users`].
    Users {
        /// Lists only names after this one: the last of the previous answer, if that had `more`.
        after: Option<UserName>,
    },
    /// Signs out and leaves all groups. Answer: [`TrackerAnswer::Done`], then the tracker closes the connection.
    SignOut,
    /// Finds a user's node. Answer: [`TrackerAnswer::Found`], and that node gets [`TrackerNotice::Sought`]; or
    /// [`TrackerAnswer::Away`].
    Find { user: UserName },
    /// No client sends this.
    Reserved(Reserved),
    /// Lists the reported runs, the oldest first. Answer: [`TrackerAnswer::Runs`].
    ///
    /// This request needs no sign-in.
    Runs {
        /// Lists only runs after this number: the last of the previous answer, if that had `more`.
        after: Option<u64>,
    },
    /// Passes a datagram to a node that shares a group with this one. That node gets [`TrackerNotice::Relayed`].
    ///
    /// This is the only request without an answer. Like a network, the tracker may drop the datagram.
    Relay { to: Incarnation, datagram: SealedDatagram },
    /// Confirms relayed datagrams. Answer: [`TrackerAnswer::Done`].
    ///
    /// The answer confirms that the tracker has read all datagrams that this node has sent before.
    Confirm {
        /// The total length of the datagrams that this node has read on this connection, each counted with
        /// [`RELAY_DATAGRAM_COST`](crate::limits::RELAY_DATAGRAM_COST).
        read: u64,
    },
    /// Asks how the tracker is. Answer: [`TrackerAnswer::Status`]. This request needs no sign-in.
    Status,
    /// Deletes this user's account with all that belongs to it. Answer: [`TrackerAnswer::Done`], then the tracker
    /// closes the connection.
    DeleteAccount,
    /// Removes another user's account, so that the name is free. Answer: [`TrackerAnswer::Done`].
    ///
    /// This request needs no sign-in, but only a client with the tracker's own key may send it.
    Forget { user: UserName },
    /// Copies the tracker's data to a file on its machine. Answer: [`TrackerAnswer::Done`]. Needs the same key.
    Backup {
        /// The absolute path, in UTF-8.
        path: List<u8, PATH_MAX>,
    },
    /// Puts a part of a letter into a user's mailbox. Answer: [`TrackerAnswer::Done`], once it is durable.
    Post { to: UserName, part: LetterPart },
    /// Reads this user's mailbox. Answer: [`TrackerAnswer::Mail`].
    Mail {
        /// Lists only items after this number: the last of the previous answer, if that had `more`.
        after: u64,
    },
    /// Removes items from this user's mailbox, because the node has them on its disk. Answer: [`TrackerAnswer::Done`].
    ///
    /// Their senders get receipts.
    TakeMail {
        /// The numbers of the items.
        numbers: List<u64, MAIL_PAGE_MAX>,
    },
    /// Removes items that the client cannot use. Their senders get no receipts. Answer: [`TrackerAnswer::Done`].
    DropMail {
        /// The numbers of the items.
        numbers: List<u64, MAIL_PAGE_MAX>,
    },
    /// Shows that the client holds the tracker's token. Answer: [`TrackerAnswer::Admitted`].
    ///
    /// A closed tracker refuses all requests before this one, except those of its operator.
    Token(TokenProof),
    /// Lists the users for the operator. Answer: [`TrackerAnswer::Roster`]. Needs the tracker's own key.
    Roster {
        /// Lists only entries after this position: the last of the previous answer, if that had `more`.
        after: Option<(UserName, UserKey)>,
    },
    /// Signs out a user's key, and refuses it from now on. Answer: [`TrackerAnswer::Done`]. Needs the tracker's own key.
    Ban {
        /// A user who has an account or is signed in.
        user: UserName,
    },
    /// Ends the bans of a name. Answer: [`TrackerAnswer::Done`]. Needs the tracker's own key.
    Unban { user: UserName },
    /// Gives an account to its key's successor, and empties its mailbox. It precedes the sign-in, and is always answered
    /// with `Done`.
    MoveAccount(Box<KeyChange>),
    /// Removes the sender's letters from a mailbox.
    Recall {
        /// The mailbox's owner.
        to: UserName,
    },
    /// Reports the statistics of a run that ends. Answer: [`TrackerAnswer::Done`].
    CountedRun(Figures, RunCounts),
    /// Removes some of the sender's letters from a mailbox.
    RecallFrom {
        /// The mailbox's owner.
        to: UserName,
        /// The senders in the ids of those letters.
        senders: List<MemberId, MAIL_PAGE_MAX>,
    },
    /// Lists the open groups with their members, without a sign-in. Answer: [`TrackerAnswer::OpenGroups`].
    OpenGroups {
        /// Lists only names after this one: the last of the previous answer, if that had `more`.
        after: Option<GroupName>,
    },
    /// Asks for all that `--metrics` shows. Answer: [`TrackerAnswer::Metrics`].
    Metrics,
}

impl TrackerRequest {
    /// Whether only a client with the tracker's own key may send it.
    pub(crate) fn needs_operator(&self) -> bool {
        matches!(
            self,
            Self::Forget { .. }
                | Self::Backup { .. }
                | Self::Roster { .. }
                | Self::Ban { .. }
                | Self::Unban { .. }
        )
    }
}

/// The user, number and addresses of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignIn {
    /// The user's name and key, signed for the node's own key. The client has proved that it owns that one.
    pub certificate: Certificate,
    /// The running node: a hash of its key.
    pub incarnation: Incarnation,
    /// Whether the user keeps no key, and so gets no account. The name is then free again after the sign-out.
    pub is_guest: bool,
    /// The addresses at which the node's UDP socket can be reached.
    pub addresses: Addresses,
    /// The groups that the node is in or joining. A [`TrackerRequest::Report`] follows for each.
    ///
    /// The tracker forgets what it knows of this node in other groups.
    pub groups: List<GroupName, GROUPS_MAX>,
}

/// A group as one of its members sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupReport {
    pub group: GroupName,
    pub id: GroupId,
    pub order: Order,
    /// The members of the reporting node's view. Empty while it is joining.
    pub members: List<NamedNode, MEMBERS_MAX>,
}

/// A peer and its addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackerContact {
    pub incarnation: Incarnation,
    pub name: UserName,
    /// The addresses at which the node's UDP socket can be reached.
    ///
    /// 0.0.0.0 stands for the address at which the receiver reaches the tracker.
    pub addresses: Addresses,
}

/// A node that is connected to the tracker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundUser {
    pub contact: TrackerContact,
    /// Milliseconds since the tracker last received a frame from it.
    pub silent_ms: u32,
    /// Whether it is signed in at another tracker of the same cluster. This one can't relay datagrams to it.
    pub is_elsewhere: bool,
    /// The key of the user's account, for letters if the node turns out to be gone. Guests have none.
    pub key: Option<UserKey>,
}

/// A frame from the tracker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrackerFrame {
    /// The answer to a request.
    Answer {
        request: u32,
        /// The answer, or the reason why the request was refused.
        result: Result<TrackerAnswer, TrackerRefusal>,
    },
    /// A notice, which answers no request.
    Notice(TrackerNotice),
    /// The last frame of a connection that the tracker closes.
    Closing(Closing),
}

impl TrackerFrame {
    /// Decodes a frame from before the end of the handshake. It may only close the connection, which an attacker could
    /// do anyway.
    pub fn unproven(frame: &[u8]) -> Result<TrackerFrame, StreamError> {
        match decode(frame)? {
            closing @ TrackerFrame::Closing(_) => Ok(closing),
            TrackerFrame::Answer { .. } | TrackerFrame::Notice(_) => Err(StreamError::Frame),
        }
    }
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "a frame lives for a moment; a box would cost more")]
pub enum TrackerAnswer {
    /// The node is signed in.
    Welcome(Welcome),
    /// The request was carried out.
    Done,
    /// The node may join the group.
    Joined(Joined),
    /// A list of groups.
    Groups {
        /// The groups, sorted by name.
        groups: List<GroupEntry, LISTING_MAX>,
        /// Whether there are more after the last.
        more: bool,
    },
    /// A group's members.
    Members {
        group: GroupName,
        /// The members, sorted by name, including nodes that are joining.
        members: List<UserName, CONTACTS_MAX>,
    },
    /// A list of users.
    Users {
        /// The users, sorted by name.
        users: List<UserEntry, LISTING_MAX>,
        /// Whether there are more after the last.
        more: bool,
    },
    /// A user's node, which is connected to the tracker.
    Found(FoundUser),
    /// The user has an account, but is not connected. Letters can be sealed for this key.
    Away {
        key: UserKey,
    },
    /// A part of a mailbox's content.
    Mail {
        items: MailPage,
        /// Whether there are more after the last.
        more: bool,
    },
    /// The tracker's state in numbers.
    Status(TrackerStatus),
    Runs {
        /// The runs, sorted by number.
        runs: List<ReportedRun, LISTING_MAX>,
        /// Whether there are more after the last.
        more: bool,
    },
    /// The client may send further requests.
    Admitted {
        /// Whether the tracker has a token. An open one admits a client with any.
        is_closed: bool,
    },
    /// The operator's list of users.
    Roster {
        /// The users, sorted by name and key.
        users: List<RosterEntry, ROSTER_PAGE_MAX>,
        /// Whether there are more after the last.
        more: bool,
    },
    /// Carries [`TrackerAnswer::Runs`] with the counts of the protocol, which its own encoding lacks.
    CountedRuns {
        /// The runs, sorted by number.
        runs: List<(ReportedRun, RunCounts), LISTING_MAX>,
        /// Whether there are more after the last.
        more: bool,
    },
    OpenGroups {
        /// The groups, sorted by name.
        groups: List<OpenGroup, NAMES_IN_PAGE>,
        /// Whether there are more after the last.
        more: bool,
    },
    Metrics(TrackerMetrics),
}

impl TrackerAnswer {
    /// Returns an answer whose encoding keeps the protocol counts, if there are any.
    pub(crate) fn packed(self) -> TrackerAnswer {
        match self {
            TrackerAnswer::Runs { runs, more }
                if runs.iter().any(|run| run.figures.all.protocol.is_some()) =>
            {
                let runs = runs.iter().map(|run| (run.clone(), run.figures.counts())).collect();
                TrackerAnswer::CountedRuns { runs, more }
            }
            other => other,
        }
    }

    /// Reverses [`TrackerAnswer::packed`].
    pub(crate) fn unpacked(self) -> TrackerAnswer {
        let TrackerAnswer::CountedRuns { runs, more } = self else { return self };
        let runs = runs
            .into_iter()
            .map(|(run, counts)| ReportedRun { figures: run.figures.with_counts(&counts), ..run });
        TrackerAnswer::Runs { runs: runs.collect(), more }
    }
}

/// The terms of a sign-in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The node's address as the tracker sees it.
    ///
    /// Unless it is a loopback address, the tracker gives it to other nodes too, with the port of the node's first
    /// address.
    pub observed: IpAddr,
    /// Longest interval between two frames from the node, in milliseconds.
    pub heartbeat_ms: u32,
    /// Time without a frame after which the tracker considers the node gone, in milliseconds.
    pub lease_ms: u32,
    /// Whether the tracker keeps its key when it restarts. The node then accepts no other one at this address.
    pub keeps_key: bool,
    /// Whether the name belongs to the user's key from now on. Otherwise the user is a guest, or the tracker could not
    /// store the account.
    pub has_account: bool,
}

/// All that a node needs to join a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Joined {
    pub group: GroupName,
    pub id: GroupId,
    pub order: Order,
    /// Whether the group was created by this request.
    pub created: bool,
    /// Whether the group exists with another order than the requested one. It keeps its own.
    pub order_differs: bool,
    /// The other nodes in the group or joining it. Those that lost their connection to the tracker come last.
    pub contacts: List<TrackerContact, CONTACTS_MAX>,
}

/// A group in a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupEntry {
    pub name: GroupName,
    pub id: GroupId,
    pub order: Order,
    /// Number of members, including nodes that are joining.
    pub members: u8,
}

/// A group in the operator's list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenGroup {
    pub name: GroupName,
    pub order: Order,
    /// The members, sorted by name, including nodes that are joining.
    pub members: List<UserName, CONTACTS_MAX>,
}

/// A user in a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserEntry {
    pub name: UserName,
    /// When the user was last signed in, in microseconds since 1970. `None` if that is now.
    pub seen_us: Option<u64>,
}

/// The reason why a request was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum TrackerRefusal {
    #[error("the name belongs to another user")]
    NameTaken,
    /// The same user has signed in with another node since.
    #[error("you have signed in with another program")]
    SignedInElsewhere,
    /// The name and the number do not belong to the key that the client has proved.
    #[error("the node's keys are invalid")]
    NotProven,
    /// The tracker has reached its limit of users, or of names for this key.
    #[error("too many names are signed in, in total or with your key")]
    TrackerFull,
    /// The connection is not signed in, and the request is not a sign-in.
    #[error("not signed in")]
    NotSignedIn,
    #[error("already signed in")]
    AlreadySignedIn,
    /// The tracker does not know the group.
    #[error("unknown group")]
    NoSuchGroup,
    /// The requesting node is not in the group.
    #[error("not a member of this group")]
    NotAMember,
    /// The group has ten members, including nodes that are joining.
    #[error("the group is full (limit: ten members)")]
    GroupFull,
    /// The node has reached its limit of groups, or the tracker has.
    #[error("too many groups")]
    TooManyGroups,
    /// As far as the tracker remembers, no user with this name has ever signed in.
    #[error("unknown user")]
    NoSuchUser,
    /// The user has signed in before, but is not connected now.
    #[error("the user is away")]
    Away,
    /// The user has no account.
    #[error("there is no such account")]
    NoAccount,
    /// The client has not proved the tracker's own key.
    #[error("only the tracker's operator may do this")]
    NotOperator,
    /// The tracker cannot use its disk. Nothing has changed.
    #[error("the tracker cannot save changes now; its log says why")]
    NotSaved,
    /// The receiver's mailbox has no room for the letter, or a quota is used up.
    #[error("a limit for stored messages is reached")]
    MailboxFull,
    /// The tracker is closed, and the client has shown no token.
    #[error("the tracker is closed, and needs its token")]
    TokenNeeded,
    /// The tracker is closed, and the client has shown another token.
    #[error("the tracker has another token")]
    WrongToken,
    #[error("the tracker's operator has banned this user")]
    Banned,
    /// No ban belongs to this name.
    #[error("no user with this name is banned")]
    NotBanned,
}

/// A message that the tracker sends without a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrackerNotice {
    /// Another node in a group that the receiving node is in or joining.
    ///
    /// The tracker sends it when that node starts joining, when it reports to be in the group again, or when it is
    /// missing in the view that the receiving node has reported.
    Contact {
        group: GroupName,
        /// The node and its addresses.
        contact: TrackerContact,
    },
    /// A node has left the group, has signed out, or has lost its connection to the tracker.
    ///
    /// This is only a hint to check that node.
    MemberGone { group: GroupName, incarnation: Incarnation },
    /// Another group has this name now, so the node must leave its own and ask to join again.
    ///
    /// The tracker has restarted and forgotten the node's group. Meanwhile another group has got the name,
    /// and the one with the smaller id keeps it.
    GroupReplaced {
        group: GroupName,
        /// The id of the group that has the name now.
        id: GroupId,
    },
    /// Another node looks for the receiving one, which should send it a datagram.
    ///
    /// That node's firewall may let in answers only. The receiving node should also send something to the tracker, so
    /// that the tracker learns that it is running.
    ///
    /// Ahead of [`TrackerRefusal::SignedInElsewhere`], it names another node of the user. The connection may then stay open for the relay.
    Sought {
        /// The node and its addresses.
        contact: TrackerContact,
    },
    /// There is something in this user's mailbox: after a sign-in, or because it has just come.
    MailWaiting {
        /// Number of messages that have waited for the sign-in.
        messages: u32,
    },
    /// Another node has sent a datagram with [`TrackerRequest::Relay`].
    Relayed { from: Incarnation, datagram: SealedDatagram },
    /// The next answer may be out of date, because the tracker cannot reach the store that it shares with others.
    Outdated,
}

/// The reason why the tracker closes a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum Closing {
    /// The received bytes are not frames of this protocol and version.
    #[error("the tracker received invalid data; it may have an incompatible version")]
    Malformed,
    /// No frame arrived within the lease.
    #[error("the tracker received nothing for too long")]
    Silent,
    /// The client sent too many requests at once.
    #[error("too many requests at once")]
    TooFast,
    /// The tracker has reached its limit of connections, in total or for the client's network.
    #[error("too many connections, in total or from your network")]
    TooManyConnections,
    /// The same running node has signed in on another connection.
    ///
    /// That may be a former connection of its own, whose bytes took long to arrive. The node then tries again.
    #[error("this node has signed in on another connection")]
    SignedInElsewhere,
    /// The tracker ends. It may start again soon.
    #[error("the tracker has ended")]
    Ending,
    /// The node has signed out with [`TrackerRequest::SignOut`].
    #[error("signed out")]
    SignedOut,
}

#[cfg(test)]
mod tests;
