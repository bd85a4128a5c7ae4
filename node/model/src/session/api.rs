//! The output of a session, as plain data.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::endpoint::{Cause, HeldMessage, OrderState, Reached, Spread, ViewInfo};
use decury::identity::UserKey;
use decury::order::Order;
use decury_tracker::protocol::figures::Figures;
use strum::IntoStaticStr;

use crate::base::chat::Chat;
use crate::base::error_code::ErrorCode;
use crate::base::fault_rule::FaultRule;
use crate::base::obstacle::Obstacle;
use crate::base::short_text::{DisplayName, Emoji, Title};
use crate::groups::roster::AwayMember;
use crate::messages::amendment::Change;
use crate::messages::file_report::FileReport;
use crate::messages::rows::Quote;
use crate::messages::rows::Receipt;
use crate::messages::text::Text;
use crate::notice::Notice;
use crate::notice::upkeep::Upkeep;
use crate::records::arrival::Arrival;
use crate::records::files::CopyNews;
use crate::records::journal_record::{FoundMessage, HistoryEntry, HistoryPart};

/// An event that a session reports. `re` is the number of the input line that it answers.
#[derive(Clone, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum SessionEvent {
    /// The session accepts input from now on.
    Ready {
        /// This node's user.
        user: UserName,
        /// The address at which this node can be reached.
        udp: SocketAddr,
        /// The tracker that this node is signed in at, if any.
        tracker: Option<SocketAddr>,
        key: UserKey,
    },
    /// This node has joined a group and has its first view.
    Joined {
        /// The input line that this answers.
        re: Option<u64>,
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
        group: GroupName,
        view: ViewInfo,
        joined: Vec<UserName>,
        left: Vec<UserName>,
        /// Those among them who remain members, and are only away.
        away: Vec<UserName>,
        /// The reason for the change.
        cause: Cause,
    },
    /// This node has left a group.
    Left {
        /// The input line that this answers.
        re: Option<u64>,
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
    /// A private conversation is now the current one.
    Talking {
        /// The input line that this answers.
        re: Option<u64>,
        /// The other user.
        user: UserName,
    },
    /// The user has read a conversation up to a message, in any front end.
    Read {
        /// The input line that this answers.
        re: Option<u64>,
        chat: Chat,
        id: MessageId,
    },
    /// A reaction, an edit or a withdrawal has taken effect.
    Amended {
        chat: Chat,
        id: MessageId,
        /// The user who has made the change.
        from: UserName,
        change: Change,
        /// The message before the change, unless it is withdrawn.
        quote: Quote,
    },
    /// A user is shown under another display name from now on, or under the login name.
    Named { user: UserName, name: Option<DisplayName> },
    /// A group has another title, or none.
    Titled {
        group: GroupName,
        /// The user who has just set it, if one has.
        from: Option<UserName>,
        title: Option<Title>,
    },
    /// A group has another pinned message, or none.
    Pinned {
        group: GroupName,
        /// The user who has pinned or unpinned, if that is the cause.
        from: Option<UserName>,
        /// The message, with its beginning.
        message: Option<(MessageId, Quote)>,
    },
    /// A terminal rings its bell. No program gets this.
    Bell,
    /// A request for the server of the page, which answers it. No front end gets this.
    Door {
        /// The input line to answer.
        re: Option<u64>,
        request: DoorRequest,
    },
    /// A standing notice no longer applies. Screens drop it, and nothing is printed.
    Over(Notice),
    /// A task for the program around the session, which answers it. No front end gets this.
    Upkeep {
        /// The input line to answer.
        re: Option<u64>,
        task: Upkeep,
    },
    /// Browsers in the network can come in at an address, or no longer.
    Entrance {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group that visitors may ask to join. `None` means the user's own page.
        group: Option<GroupName>,
        url: Option<String>,
    },
    /// A visitor can get back into her account at this address, once and for a short time.
    PersonalCode {
        /// The input line that this answers.
        re: Option<u64>,
        user: UserName,
        url: String,
    },
    /// This node's message has its id and is being sent.
    Sent {
        /// The input line that this answers.
        re: Option<u64>,
        group: GroupName,
        id: MessageId,
    },
    /// This node's private message has its id and is being sent. [`SessionEvent::Receipt`] follows once it has arrived.
    ///
    /// An error with the same id says that the confirmation is taking long.
    PrivateSent {
        /// The input line that this answers.
        re: Option<u64>,
        to: UserName,
        id: MessageId,
    },
    /// This node's private message waits for its receiver at the tracker, or with a member. [`SessionEvent::Receipt`] follows.
    Stored { id: MessageId, to: UserName, text: Text, carrier: Option<UserName> },
    /// This node's private message has arrived.
    Receipt {
        id: MessageId,
        /// The receiver, whose node has the message.
        by: UserName,
        /// The message's text, if an error has reported it as unconfirmed before.
        late: Option<Text>,
    },
    /// A message has come, by whichever route. In a group, this includes the node's own messages.
    Message(Arrival),
    /// The latest offers, the oldest first.
    Files {
        /// The input line that this answers.
        re: Option<u64>,
        files: Vec<FileReport>,
    },
    /// The state of an offered file.
    File {
        /// The input line that this answers.
        re: Option<u64>,
        file: Box<FileReport>,
    },
    /// News of the copies in the data directory. No front end shows it.
    Copies(CopyNews),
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
        group: GroupName,
        /// The members by rank. For a group that this node is not in, by name.
        members: Vec<MemberSummary>,
        /// Those who are not here, by name.
        away: Vec<AwayMember>,
    },
    /// The messages that a group has received and not delivered yet.
    Held {
        /// The input line that this answers.
        re: Option<u64>,
        group: GroupName,
        /// The messages by sender, each sender's in order.
        waiting: Vec<HeldMessage>,
        /// The vector clocks and priorities by which they wait.
        state: OrderState,
    },
    /// How far a message has come.
    Info {
        /// The input line that this answers.
        re: Option<u64>,
        id: MessageId,
        /// Its state at the other members. Empty for another user's message from before the current view.
        members: Vec<(UserName, Receipt)>,
        /// The visitors among them whose nodes have it, and whose pages do not.
        at_host: Vec<UserName>,
        /// Each user's reaction, and `None` for a member of the group who is known to have made none.
        reactions: BTreeMap<UserName, Option<Emoji>>,
    },
    /// A message has come further at a member.
    Progress {
        group: GroupName,
        id: MessageId,
        by: UserName,
        /// The message's state there.
        state: Spread,
    },
    Invite {
        /// The input line that this answers.
        re: Option<u64>,
        /// The group to join with it.
        group: GroupName,
        /// The invitation as text.
        text: String,
    },
    History {
        /// The input line that this answers.
        re: Option<u64>,
        chat: Chat,
        part: HistoryPart,
        /// The latest messages, oldest first.
        messages: Vec<HistoryEntry>,
    },
    /// The messages that a search has found.
    Found {
        /// The input line that this answers.
        re: Option<u64>,
        /// The latest messages that match, oldest first.
        messages: Vec<FoundMessage>,
        /// Whether earlier ones match too.
        has_more: bool,
    },
    /// The statistics of this run so far.
    Figures {
        /// The input line that this answers.
        re: Option<u64>,
        figures: Box<Figures>,
        /// The bytes of all datagrams.
        traffic: decury::Traffic,
    },
    /// The injected faults in force.
    Faults {
        /// The input line that this answers.
        re: Option<u64>,
        /// The rules, in the order in which they were added.
        rules: Vec<FaultRule>,
    },
    Help {
        /// The input line that this answers.
        re: Option<u64>,
        /// The command that the help is about.
        topic: Option<&'static str>,
        text: String,
    },
    /// A notice for the user.
    Notice {
        /// The input line that it concerns, if any.
        re: Option<u64>,
        notice: Notice,
    },
    /// A command or another operation has failed.
    Error {
        /// The input line that this answers.
        re: Option<u64>,
        code: ErrorCode,
        /// The id of the message that is affected, if any.
        id: Option<MessageId>,
        /// The error as a sentence for the user.
        text: crate::Sentence,
    },
    /// The tracker has refused the sign-in. The session ends.
    Refused {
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

/// A request about the browsers that may come in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DoorRequest {
    /// Let browsers ask to join a group, or no longer.
    Visitors(GroupName, bool),
    /// Admit the person with this login name or display name. One who is admitted already gets a personal code.
    Admit(String),
    /// Refuse such a person, or send such a visitor away.
    Deny(String),
    /// Let the user's other devices open the user's own page, or no longer.
    Link(bool),
}

/// A group in a list of groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupSummary {
    pub name: GroupName,
    pub order: Order,
    /// The number of members, up to the limit.
    pub members: usize,
    /// The number of further members, who wait for room.
    pub waiting: usize,
    /// The largest number of members.
    pub limit: usize,
    /// Whether the group admits anyone, or only users with an invitation.
    pub is_open: bool,
}

impl GroupSummary {
    /// Describes an open group with so many connected members. Those beyond the limit are in views of their own.
    pub fn open(name: GroupName, order: Order, members: usize) -> GroupSummary {
        let limit = decury::base::limits::MEMBERS_MAX;
        let (members, waiting) = (members.min(limit), members.saturating_sub(limit));
        GroupSummary { name, order, members, waiting, limit, is_open: true }
    }
}

/// A user in a list of users.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UserSummary {
    pub name: UserName,
    pub is_online: bool,
    /// When the tracker last saw an absent user, in microseconds since 1970, if it knows.
    pub seen_us: Option<u64>,
    /// Since when the user is a visitor without a page. Her node is online, but she is away.
    pub page_closed_at: Option<u64>,
}

/// A member in a list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberSummary {
    pub name: UserName,
    /// The way in which this node reaches the member.
    pub reached: Reached,
    /// Whether the member gets this node's messages by IP multicast.
    pub has_multicast: bool,
    /// Whether those messages also go over a relay, because the usual way loses some.
    pub has_copies: bool,
    /// The smoothed round-trip time, once measured.
    pub rtt: Option<Duration>,
    /// The percentage of recent heartbeats that the direct link has lost, if it has lost any.
    pub loss: Option<u8>,
    /// The obstacle between this node and the member, if known.
    pub obstacle: Option<Obstacle>,
    /// Whether the user has compared codes with this one.
    pub is_verified: bool,
    /// The user on whose computer this member's node runs, if the member is a visitor.
    pub host: Option<UserName>,
    /// Since when that visitor has no page, in microseconds since 1970. Her node is connected, but she is away.
    pub page_closed_at: Option<u64>,
}

impl MemberSummary {
    /// Returns a member of whom only the route is known.
    pub fn new(name: UserName, reached: Reached) -> MemberSummary {
        MemberSummary {
            name,
            reached,
            has_multicast: false,
            has_copies: false,
            rtt: None,
            loss: None,
            obstacle: None,
            is_verified: false,
            host: None,
            page_closed_at: None,
        }
    }
}
