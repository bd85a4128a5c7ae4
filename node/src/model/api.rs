//! Input and output of a [`Session`](super::Session), as plain data.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, MessageId, UserName};
use decury::endpoint::{Cause, HeldMessage, Message, Reached, Spread, ViewInfo};
use decury::identity::UserKey;
use decury::order::Order;
use decury_tracker::protocol::figures::Figures;

use super::alerts::Alerts;
use super::chat::Chat;
use super::error_code::ErrorCode;
use super::fault_rule::FaultRule;
use super::file_report::FileReport;
use super::host_name::HostName;
use super::invitation::Invitation;
use super::journal_record::{FoundMessage, HistoryEntry, HistoryPart};
use super::name_pattern::Pattern;
use super::notice::Notice;
use super::obstacle::Obstacle;
use super::text::Text;

/// A message that a user names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageRef {
    /// The message with this id.
    Id(MessageId),
    /// The latest message of this user in the group, which is the current one if the command names none.
    LatestOf(UserName),
}

/// One line of input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputLine {
    /// The line's number, starting at 1, which its answers carry. `None` if no user typed it.
    pub re: Option<u64>,
    /// The command on the line.
    pub command: Command,
}

/// A user's command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Join a group and make it current.
    Join {
        /// The group.
        group: GroupName,
        /// The order for a new group. `None` means the default.
        order: Option<Order>,
    },
    /// Create a secret group and make it current. Only people with an invitation can join it.
    CreateSecret {
        /// The group.
        group: GroupName,
        /// The group's order. `None` means the default.
        order: Option<Order>,
    },
    /// Write an invitation to a group.
    Invite {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
    },
    /// Join the group of an invitation through the node that wrote it, and make the group current.
    Accept {
        /// The invitation.
        invitation: Box<Invitation>,
    },
    /// Make a group current.
    Switch {
        /// The group.
        group: GroupName,
    },
    /// Send text to a group.
    Send {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
        /// The text: UTF-8, sanitised, 1 to 65,536 bytes.
        text: Bytes,
    },
    /// Send text to one user only.
    Private {
        /// The receiver.
        to: UserName,
        /// The text: UTF-8, sanitised, 1 to 65,536 bytes.
        text: Bytes,
    },
    /// List all groups.
    Groups,
    /// List a group's members.
    Members {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
    },
    /// Show which messages a group holds back, and what each is waiting for.
    Why {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
    },
    /// Show how far a message has come at each member.
    Info {
        /// The message.
        message: MessageRef,
    },
    /// Report how far each message comes, or stop reporting it.
    Progress {
        /// Whether to report it.
        is_on: bool,
    },
    /// Answer a message in a group.
    Reply {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
        /// The message to answer.
        to: MessageRef,
        /// The text: UTF-8, sanitised, 1 to 65,536 bytes.
        text: Bytes,
    },
    /// Ring the terminal's bell for these messages.
    Notify {
        /// The messages.
        of: Alerts,
    },
    /// Offer a file.
    SendFile {
        /// The conversations that the user may mean: a group that this node is in counts before a user.
        chats: Vec<Chat>,
        /// The file.
        path: PathBuf,
    },
    /// List the known files.
    Files,
    /// Accept a file that another user has offered.
    AcceptFile {
        /// The file's number. `None` means the last one.
        number: Option<u32>,
        /// The directory or the new file to write to. `None` means the current directory.
        path: Option<PathBuf>,
    },
    /// Stop the transfer of a file, or withdraw an offer.
    CancelFile {
        /// The file's number.
        number: u32,
    },
    /// Write the messages of the current group to a file for ShiViz.
    Export {
        /// The file, which must not exist yet.
        path: PathBuf,
    },
    /// Show earlier messages.
    History {
        /// The conversations to search: the first one with stored messages counts. Empty means the current group.
        chats: Vec<Chat>,
        /// The largest number of messages.
        last: usize,
        /// The part of the history.
        part: HistoryPart,
    },
    /// Search all conversations.
    Find {
        /// The words that a message must contain, [folded](super::fold).
        words: Vec<String>,
    },
    /// Let the others store a group's messages for this node's user while away, or no longer.
    Keep {
        /// The group.
        group: GroupName,
        /// Whether to store them from now on.
        is_on: bool,
    },
    /// Leave a group.
    Leave {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
    },
    /// List users.
    Users {
        /// The pattern that names must match. `None` means all users.
        pattern: Option<Pattern>,
        /// List only names after this one, because an earlier list was too long.
        after: Option<UserName>,
    },
    /// Delete the user's account at the tracker.
    DeleteAccount {
        /// The user's name.
        name: UserName,
        /// Whether the user has confirmed it.
        is_confirmed: bool,
    },
    /// Look for a peer at an address.
    Peer {
        /// The peer's address.
        host: HostName,
    },
    /// Show the code to compare with another user, or check that user's code.
    Verify {
        /// The other user.
        user: UserName,
        /// The code that the other user sees.
        code: Option<String>,
    },
    /// Show the statistics of this run.
    Figures,
    /// Show the injected faults, after applying a change if there is one.
    Fault {
        /// The change.
        change: Option<FaultChange>,
    },
    /// Leave all groups and end.
    Quit,
    /// Return help. The front end has already produced the text; the event only keeps the answers in order.
    Help {
        /// The command that the help is about.
        topic: Option<&'static str>,
        /// The help text.
        text: String,
    },
    /// Report an invalid line. The front end has already produced the error; the event only keeps the answers in
    /// order.
    Refuse {
        /// The error's code.
        code: ErrorCode,
        /// The error as a sentence for the user.
        text: String,
    },
    /// The same for a line that may be meant to make another group current. No group is current afterwards.
    RefuseJoin {
        /// The error's code.
        code: ErrorCode,
        /// The error as a sentence for the user.
        text: String,
    },
}

/// A change of the injected faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultChange {
    /// Add a rule.
    Add(FaultRule),
    /// Remove all rules.
    Clear,
}

/// An event that a session reports. `re` is the number of the input line that it answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEvent {
    /// The session accepts input from now on.
    Ready {
        /// This node's user.
        user: UserName,
        /// The address at which this node can be reached.
        udp: SocketAddr,
        /// The tracker that this node is signed in at, if any.
        tracker: Option<SocketAddr>,
        /// The user's key.
        key: UserKey,
    },
    /// This node has joined a group and has its first view.
    Joined {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group.
        group: GroupName,
        /// The first view.
        view: ViewInfo,
        /// Whether the group is now the current one.
        current: bool,
        /// Whether the group admits anyone, or only users with an invitation.
        is_open: bool,
    },
    /// The users in reach or their open groups have changed. Only a session that lists them reports this.
    Nearby {
        /// The other users, sorted by name.
        users: Vec<UserName>,
        /// The open groups, including this node's own.
        groups: Vec<GroupSummary>,
    },
    /// A group has a new view.
    View {
        /// The group.
        group: GroupName,
        /// The new view.
        view: ViewInfo,
        /// The members that joined.
        joined: Vec<UserName>,
        /// The members that left.
        left: Vec<UserName>,
        /// The reason for the change.
        cause: Cause,
    },
    /// This node has left a group.
    Left {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group.
        group: GroupName,
    },
    /// The current group has changed.
    ///
    /// A [`SessionEvent::Joined`] or [`SessionEvent::Left`] that implies the change is not followed by this event.
    Current {
        /// The input line that this answers.
        re: Option<u64>,
        /// The new current group, if any.
        group: Option<GroupName>,
    },
    /// This node's message has its id and is being sent.
    Sent {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group.
        group: GroupName,
        /// The message's id.
        id: MessageId,
    },
    /// This node's private message has its id and is being sent. [`SessionEvent::Receipt`] follows once it has arrived.
    ///
    /// An error with the same id says that the confirmation is taking long.
    PrivateSent {
        /// The input line that this answers.
        re: Option<u64>,
        /// The receiver.
        to: UserName,
        /// The message's id.
        id: MessageId,
    },
    /// A private message to this node's user has arrived.
    Private {
        /// The sender.
        from: UserName,
        /// This node's user.
        to: UserName,
        /// The message's id.
        id: MessageId,
        /// The message's text.
        text: Text,
        /// Whether the message has waited at the tracker.
        stored: bool,
        /// Whether the former run may have shown the message just before its end.
        again: bool,
    },
    /// This node's private message waits at the tracker until its receiver is back. [`SessionEvent::Receipt`] follows.
    Stored {
        /// The message's id.
        id: MessageId,
        /// The receiver.
        to: UserName,
        /// The message's text.
        text: Text,
    },
    /// This node's private message has arrived.
    Receipt {
        /// The message's id.
        id: MessageId,
        /// The receiver, whose node has the message.
        by: UserName,
        /// The message's text, if an error has reported it as unconfirmed before.
        late: Option<Text>,
    },
    /// A message is delivered in a group. This includes the node's own messages.
    Message {
        /// The message, as the group has delivered it.
        message: Message,
        /// The group's order.
        order: Order,
        /// The decoded content of the message.
        text: Text,
        /// Whether the former run may have shown the message just before its end.
        again: bool,
    },
    /// The known files, the oldest first.
    Files {
        /// The input line that this answers.
        re: Option<u64>,
        /// The files.
        files: Vec<FileReport>,
    },
    /// The state of an offered file.
    File {
        /// The input line that this answers.
        re: Option<u64>,
        /// The file.
        file: Box<FileReport>,
    },
    /// The list of groups.
    Groups {
        /// The input line that this answers.
        re: Option<u64>,
        /// The groups, sorted by name.
        groups: Vec<GroupSummary>,
    },
    /// The list of users.
    Users {
        /// The input line that this answers.
        re: Option<u64>,
        /// The users, sorted by name.
        users: Vec<UserSummary>,
        /// The name after which the list continues, if it is too long.
        more_after: Option<UserName>,
    },
    /// The list of a group's members.
    Members {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group.
        group: GroupName,
        /// The members by rank. For a group that this node is not in, by name.
        members: Vec<MemberSummary>,
    },
    /// The messages that a group has received and not delivered yet.
    Held {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group.
        group: GroupName,
        /// The messages by sender, each sender's in order.
        waiting: Vec<HeldMessage>,
    },
    /// How far a message has come.
    Info {
        /// The input line that this answers.
        re: Option<u64>,
        /// The message's id.
        id: MessageId,
        /// Its state at the other members. Empty for a message from before the current view.
        members: Vec<(UserName, Spread)>,
    },
    /// A message has come further at a member.
    Progress {
        /// The group.
        group: GroupName,
        /// The message's id.
        id: MessageId,
        /// The member.
        by: UserName,
        /// The message's state there.
        state: Spread,
    },
    /// A new invitation.
    Invite {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group to join with it.
        group: GroupName,
        /// The invitation as text.
        text: String,
    },
    /// Earlier messages.
    History {
        /// The input line that this answers.
        re: Option<u64>,
        /// The conversation.
        chat: Chat,
        /// The latest messages, oldest first.
        messages: Vec<HistoryEntry>,
    },
    /// The messages that a search has found.
    Found {
        /// The input line that this answers.
        re: Option<u64>,
        /// The latest messages that match, oldest first.
        messages: Vec<FoundMessage>,
    },
    /// The statistics of this run so far.
    Figures {
        /// The input line that this answers.
        re: Option<u64>,
        /// The statistics.
        figures: Box<Figures>,
    },
    /// The injected faults in force.
    Faults {
        /// The input line that this answers.
        re: Option<u64>,
        /// The rules, in the order in which they were added.
        rules: Vec<FaultRule>,
    },
    /// Requested help.
    Help {
        /// The input line that this answers.
        re: Option<u64>,
        /// The command that the help is about.
        topic: Option<&'static str>,
        /// The help text.
        text: String,
    },
    /// A notice for the user.
    Notice {
        /// The input line that it concerns, if any.
        re: Option<u64>,
        /// The notice.
        notice: Notice,
    },
    /// A command or another operation has failed.
    Error {
        /// The input line that this answers.
        re: Option<u64>,
        /// The error's code.
        code: ErrorCode,
        /// The id of the message that is affected, if any.
        id: Option<MessageId>,
        /// The error as a sentence for the user.
        text: String,
    },
    /// The tracker has refused the sign-in. The session ends.
    Refused {
        /// The reason's code.
        code: ErrorCode,
        /// The reason as a sentence for the user.
        text: String,
    },
    /// The session's last event.
    Bye {
        /// The statistics of the whole run.
        figures: Box<Figures>,
        /// The cause of the end, if it was not a command.
        why: Option<String>,
    },
}

/// A group in a list of groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSummary {
    /// The group's name.
    pub name: GroupName,
    /// The group's order.
    pub order: Order,
    /// The number of members.
    pub members: usize,
    /// The largest number of members.
    pub limit: usize,
    /// Whether the group admits anyone, or only users with an invitation.
    pub is_open: bool,
}

impl GroupSummary {
    /// Describes an open group.
    pub fn open(name: GroupName, order: Order, members: usize) -> GroupSummary {
        GroupSummary { name, order, members, limit: decury::base::limits::MEMBERS_MAX, is_open: true }
    }
}

/// A user in a list of users.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UserSummary {
    /// The user's name.
    pub name: UserName,
    /// Whether the user is online.
    pub is_online: bool,
    /// When the tracker last saw an absent user, in microseconds since 1970, if it knows.
    pub seen_us: Option<u64>,
}

/// A member in a list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberSummary {
    /// The member's name.
    pub name: UserName,
    /// The way in which this node reaches the member.
    pub reached: Reached,
    /// The smoothed round-trip time, once measured.
    pub rtt: Option<Duration>,
    /// The obstacle between this node and the member, if known.
    pub obstacle: Option<Obstacle>,
    /// Whether the user has compared codes with this one.
    pub is_verified: bool,
}
