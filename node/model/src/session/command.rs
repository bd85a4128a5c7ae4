//! The input of a session, as plain data.

use std::path::PathBuf;

use bytes::Bytes;
use decury::base::id::{GroupName, MessageId, UserName};
use decury::order::Order;

use super::api::{DoorRequest, SessionEvent};
use crate::base::chat::Chat;
use crate::base::error_code::ErrorCode;
use crate::base::fault_rule::FaultRule;
use crate::base::host_name::HostName;
use crate::base::short_text::{DisplayName, Title};
use crate::groups::invitation::Invitation;
use crate::messages::alerts::Alerts;
use crate::messages::amendment::Change;
use crate::messages::file_offer::FileNote;
use crate::messages::message_ref::MessageRef;
use crate::notice::upkeep::Upkeep;
use crate::people::name_pattern::Pattern;
use crate::records::journal_record::{ExportFormat, HistoryPart};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputLine {
    /// The line's number, starting at 1, which its answers carry. `None` if no user typed it.
    pub re: Option<u64>,
    /// The command on the line.
    pub command: Command,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Join a group and make it current.
    Join {
        group: GroupName,
        /// The order for a new group. `None` means the default.
        order: Option<Order>,
    },
    /// Create a secret group and make it current. Only people with an invitation can join it.
    CreateSecret {
        group: GroupName,
        /// The group's order. `None` means the default.
        order: Option<Order>,
    },
    /// Create a group with this title, under a handle that is free. Fails if an open one would have to be joined instead.
    Create {
        title: Title,
        /// The group's order. `None` means the default.
        order: Option<Order>,
        is_secret: bool,
    },
    /// Join an open group only if it has a member, unless the user is in it already.
    JoinMembers {
        group: GroupName,
        /// The order that the group should have.
        order: Option<Order>,
    },
    /// Join or create a group with this command, and give it a title unless it has one.
    Titled(Title, Box<Command>),
    /// Join a group with this command, unless that would found it. Its name looks like a mistake, which the sentence explains.
    UnlessNew(crate::Sentence, Box<Command>),
    /// Write an invitation to a group.
    Invite {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
    },
    /// Join the group of an invitation through the node that wrote it, and make the group current.
    Accept {
        invitation: Box<Invitation>,
    },
    /// Make a group current.
    Switch {
        group: GroupName,
    },
    /// Make a private conversation current.
    TalkTo {
        /// The other user.
        user: UserName,
    },
    /// Note that the user has read a conversation up to a message.
    Read {
        chat: Chat,
        id: MessageId,
    },
    /// Something about people.
    People(PeopleCommand),
    /// Report an event that has happened outside of the session, so that it keeps its place among the others.
    Report(Box<SessionEvent>),
    /// Send text to a group.
    Send {
        /// The group. `None` means the current conversation.
        group: Option<GroupName>,
        /// The text: UTF-8, sanitised, 1 to 65,536 bytes.
        text: Bytes,
    },
    /// Send text to one user only.
    Private {
        to: UserName,
        /// The text: UTF-8, sanitised, 1 to 65,536 bytes.
        text: Bytes,
    },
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
        of: Alerts,
        /// The conversation. `None` means all that have no choice of their own.
        chat: Option<Chat>,
    },
    /// List the choices of [`Command::Notify`].
    NotifyChoices,
    SendFile {
        /// The conversations that the user may mean: a group that this node is in counts before a user.
        chats: Vec<Chat>,
        path: PathBuf,
        /// What goes with it.
        note: FileNote,
        /// Whether it is sent even if it tells where it was taken.
        is_original: bool,
    },
    /// List the latest offers.
    Files,
    /// Accept a file that another user has offered.
    AcceptFile {
        /// The file's number. `None` means the last one.
        number: Option<u32>,
        /// The directory or the new file to write to. `None` means the current directory.
        path: Option<PathBuf>,
    },
    /// Get a file into the data directory, from where a page reads it.
    OpenFile {
        /// The file's number. `None` means the last one.
        number: Option<u32>,
    },
    /// Say where the file with this number is, because a page reads it. [`SessionEvent::Copies`] answers it.
    LocateFile(u32),
    /// Delete the kept files whose messages the store does not know.
    DeleteStrayFiles,
    /// Stop the transfer of a file, or withdraw an offer.
    CancelFile {
        number: u32,
    },
    /// Write the messages of a conversation to a file.
    Export {
        /// The conversation. `None` means the current one.
        chat: Option<Chat>,
        format: ExportFormat,
        /// The file, which must not exist yet.
        path: PathBuf,
    },
    History {
        /// The conversations to search: the first one with stored messages counts. Empty means the current group.
        chats: Vec<Chat>,
        /// The largest number of messages.
        last: usize,
        part: HistoryPart,
    },
    /// Delete a conversation for the user alone, on all of the user's computers.
    Erase(Chat),
    /// Search the stored messages.
    Find {
        /// The conversation, or `None` for all.
        chat: Option<Chat>,
        /// The words and phrases that a message must contain, as [`search_terms`](crate::search_terms) returns them.
        words: Vec<String>,
        /// Whether the user wants as many messages as a history can have.
        is_all: bool,
    },
    /// Let a group have no pinned message.
    Unpin {
        /// The group, or `None` for the current one.
        group: Option<GroupName>,
    },
    /// Let the others store a group's messages for this node's user while away, or no longer.
    Keep {
        group: GroupName,
        /// Whether to store them from now on.
        is_on: bool,
    },
    Leave {
        /// The group. `None` means the current one.
        group: Option<GroupName>,
    },
    Users {
        /// The pattern that names must match. `None` means all users.
        pattern: Option<Pattern>,
        /// List only names after this one, because an earlier list was too long.
        after: Option<UserName>,
    },
    /// Delete the user's account at the tracker.
    DeleteAccount {
        name: UserName,
        /// Whether the user has confirmed it.
        is_confirmed: bool,
    },
    /// Look for a peer at an address.
    Peer {
        host: HostName,
    },
    /// Show the code to compare with another user, or check that user's code.
    Verify {
        /// The other user.
        user: UserName,
        /// The code that the other user sees.
        code: Option<String>,
        /// The known person whose new key this is.
        person: Option<UserName>,
    },
    /// Accept a user's new key. Without one, this is the same as [`Command::Verify`].
    Trust {
        /// The user, with a mark if that is needed to tell which key is meant.
        user: UserName,
        /// The code that the other user sees.
        code: Option<String>,
        /// The known person whose new key this is.
        person: Option<UserName>,
    },
    /// Say that a user with a marked name is not the known one of that name.
    TellApart {
        user: UserName,
        /// The code that this user sees.
        code: Option<String>,
    },
    /// Replace the user's key.
    NewKey,
    /// Add another computer of the user.
    Device(DeviceCommand),
    /// Look after the user's data or the program. The session only keeps it in its place among the lines.
    Upkeep(Upkeep),
    /// Show the statistics of this run.
    Figures,
    /// Show the injected faults, after applying a change if there is one.
    Fault {
        change: Option<FaultChange>,
    },
    /// Leave all groups and end.
    Quit,
    /// Return help. The front end has already produced the text; the event only keeps the answers in order.
    Help {
        /// The command that the help is about.
        topic: Option<&'static str>,
        text: String,
    },
    /// Report an invalid line. The front end has already produced the error; the event only keeps the answers in
    /// order.
    Refuse {
        code: ErrorCode,
        /// The error as a sentence for the user.
        text: crate::Sentence,
    },
    /// The same for a line that may be meant to make another group current. No group is current afterwards.
    RefuseJoin {
        code: ErrorCode,
        /// The error as a sentence for the user.
        text: crate::Sentence,
    },
}

/// A step in adding another computer of the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceCommand {
    /// Show a new code.
    Code,
    /// Give the key to the computer that shows this number.
    Confirm(u32),
    /// Withdraw the code.
    Off,
}

/// A change of the injected faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultChange {
    Add(FaultRule),
    Clear,
}

/// A command about people, or about a message of theirs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeopleCommand {
    /// Set the user's display name, or have none.
    Nick(Option<DisplayName>),
    /// Block a user, or no longer.
    Block(UserName, bool),
    /// Respond to a stored message.
    Respond {
        /// The conversation. `None` means any for an id, and otherwise the current one.
        chat: Option<Chat>,
        /// The message. `None` means the user's own latest one.
        message: Option<MessageRef>,
        response: Response,
    },
    /// Manage a group. `None` means the current one.
    Manage(Option<GroupName>, Management),
    /// Let browsers in, or no longer. The session only keeps it in its place among the lines.
    Door(DoorRequest),
}

/// A response to a stored message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// A reaction, an edit or a withdrawal.
    Amend(Change),
    /// An answer in a private conversation.
    Reply(Bytes),
    /// An answer in a group.
    GroupReply {
        text: Bytes,
        /// Whether the user has named the group. Otherwise a later private message may be meant.
        names_group: bool,
    },
    /// The author makes it her group's pinned message.
    Pin,
    /// The question how far the message has come.
    Info,
}

/// A change of a group itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Management {
    /// Set its title, or have none.
    Title(Option<Title>),
    /// Take a user out, until a new invitation.
    Remove(UserName),
    /// Let a user remove others.
    Admin(UserName),
    /// Continue it as a secret group of this user, and invite all members but these.
    Secure(Vec<UserName>),
    /// Move to the group with which a member continues it. The member matters only if there are several.
    Follow(Option<UserName>),
    /// Let browsers ask to join it, or no longer.
    Visitors(bool),
    /// Send this user an invitation in private.
    Invite(UserName),
}

impl Command {
    /// Returns the conversation to which the command leads, if it is a join or a switch.
    pub fn destination(&self) -> Option<Chat> {
        match self {
            Command::Join { group, .. }
            | Command::JoinMembers { group, .. }
            | Command::CreateSecret { group, .. }
            | Command::Switch { group } => Some(Chat::Group(*group)),
            Command::Accept { invitation } => Some(Chat::Group(invitation.group)),
            Command::Titled(_, command) | Command::UnlessNew(_, command) => command.destination(),
            Command::TalkTo { user } => Some(Chat::User(*user)),
            _ => None,
        }
    }

    /// Whether the lines after this one are meant for another group than those before it.
    pub fn changes_group(&self) -> bool {
        self.destination().is_some() || matches!(self, Command::RefuseJoin { .. })
    }

    /// Returns the group whose key this command sets. That must wait until a group of the same name is left.
    pub fn keyed_group(&self) -> Option<GroupName> {
        match self {
            Command::CreateSecret { group, .. } => Some(*group),
            Command::Accept { invitation } => Some(invitation.group),
            Command::Titled(_, command) | Command::UnlessNew(_, command) => command.keyed_group(),
            _ => None,
        }
    }

    /// Whether the command may lead to another group than the one whose handle it names.
    pub fn may_mean_namesake(&self) -> bool {
        match self {
            Command::Titled(_, command) | Command::UnlessNew(_, command) => command.may_mean_namesake(),
            _ => matches!(self, Command::CreateSecret { .. } | Command::Accept { .. }),
        }
    }

    /// Returns the group of a command that is about the current one unless it names another.
    pub fn group_mut(&mut self) -> Option<&mut Option<GroupName>> {
        match self {
            Command::Send { group, .. }
            | Command::Reply { group, .. }
            | Command::Invite { group }
            | Command::Members { group }
            | Command::Why { group }
            | Command::Leave { group }
            | Command::Unpin { group }
            | Command::People(PeopleCommand::Manage(group, _)) => Some(group),
            _ => None,
        }
    }

    /// Returns why the line is refused, if it is.
    pub fn refusal(&self) -> Option<ErrorCode> {
        match self {
            Command::Refuse { code, .. } | Command::RefuseJoin { code, .. } => Some(*code),
            _ => None,
        }
    }
}
