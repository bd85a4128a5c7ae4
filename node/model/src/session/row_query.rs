//! What the timeline asks the store, and the answer.

use std::collections::BTreeMap;

use decury::base::id::{MessageId, UserName};

use super::mentions::Me;
use crate::base::chat::Chat;
use crate::groups::invitation_line::InvitationLine;
use crate::messages::file_report::FileReport;
use crate::messages::rows::{Placement, Position, Quote, Receipt, SystemLine};
use crate::records::journal_record::HistoryEntry;

/// A stored item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Row {
    Message(Box<MessageRow>),
    /// Something that has happened in the conversation.
    Line {
        /// Its number in the store.
        number: i64,
        /// When it happened, in microseconds since 1970.
        at: Option<u64>,
        /// What happened.
        line: SystemLine,
    },
}

/// A stored message, with what screens show beside it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageRow {
    pub entry: HistoryEntry,
    /// How it has come into the conversation.
    pub placement: Placement,
    /// The user's latest edit of it, with its time. The receipts are then those of the edit.
    pub edit: Option<(MessageId, u64)>,
    /// Empty unless the message is the user's. In a group, the user's own entry shows that receipts were kept.
    pub receipts: BTreeMap<UserName, Receipt>,
    /// The offer that it makes.
    pub file: Option<FileReport>,
    /// What [`Me::is_for_me`] says of it.
    pub is_for_me: bool,
}

impl MessageRow {
    /// Returns the message that has brought the text which the ticks are about.
    pub fn ticked(&self) -> MessageId {
        self.edit.map_or(self.entry.id, |(id, _)| id)
    }
}

/// The rows at a position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rows {
    /// The rows in the order of reading.
    pub rows: Vec<Row>,
    /// Whether no row comes before them.
    pub has_start: bool,
    /// Whether no row comes after them.
    pub has_end: bool,
    /// The conversation's message that has arrived last.
    pub latest: Option<MessageId>,
    /// The last amendment that has arrived after that.
    pub latest_amendment: Option<MessageId>,
}

impl Rows {
    /// The rows of an empty conversation.
    pub const EMPTY: Rows =
        Rows { rows: Vec::new(), has_start: true, has_end: true, latest: None, latest_amendment: None };

    /// Returns the last messages, each by the id that its ticks are about.
    pub fn last_ticked(&self, count: usize) -> impl Iterator<Item = MessageId> {
        let ticked = |row: &Row| if let Row::Message(row) = row { Some(row.ticked()) } else { None };
        self.rows.iter().rev().filter_map(ticked).take(count)
    }

    /// Returns the ids of the messages.
    pub fn ids(&self) -> impl DoubleEndedIterator<Item = MessageId> {
        self.rows.iter().filter_map(|row| if let Row::Message(row) = row { Some(row.entry.id) } else { None })
    }
}

/// A request for all that has changed on the screens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowQuery {
    /// The positions whose rows to read.
    pub positions: Vec<Position>,
    /// The conversations whose unread messages to count. `None` means all.
    pub counted: Option<Vec<Chat>>,
    /// The user, for finding mentions.
    pub me: Me,
    /// The users whose messages are left out.
    pub hidden: Vec<UserName>,
}

/// The answer to a [`RowQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowAnswer {
    /// The rows at each position.
    pub windows: BTreeMap<Position, Rows>,
    /// The messages behind each conversation's read mark, in the order of their arrival.
    pub unread: BTreeMap<Chat, Vec<UnreadMessage>>,
    /// The last message of each conversation, and its time of writing.
    pub latest: BTreeMap<Chat, (Quote, u64)>,
    /// The pinned message of each counted group that has one.
    pub pinned: BTreeMap<Chat, Quote>,
}

/// A message that the user has not read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadMessage {
    pub id: MessageId,
    /// What the read mark must pass: the message, or the edit that has made it unread again.
    pub mark: MessageId,
    /// Its place among the unread messages on a screen. A late message stands above those that have arrived before it.
    pub rank: usize,
    /// What [`Me::is_for_me`] says of it.
    pub is_for_me: bool,
    /// The invitation that it consists of, unless the node asks about that by itself.
    pub invitation: Option<Box<InvitationLine>>,
}

/// A message that may deserve a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Occasion {
    Arrived(MessageId),
    Edited(MessageId),
}

impl Occasion {
    pub fn message(self) -> MessageId {
        match self {
            Occasion::Arrived(id) | Occasion::Edited(id) => id,
        }
    }
}

/// Asks which of some messages the user wants to hear of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertQuery {
    pub chat: Chat,
    pub occasions: Vec<Occasion>,
    /// Whether the user wants to hear of all new messages, and not only of those that are for her.
    pub wants_all: bool,
    pub me: Me,
    /// The users whose messages are left out.
    pub hidden: Vec<UserName>,
}

/// The answer to an [`AlertQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AlertAnswer {
    /// Those that the user wants to hear of, and has read on no other computer.
    pub wanted: Vec<Occasion>,
    /// Those among them that are unread here too, each with its [`UnreadMessage::mark`].
    pub unread: Vec<(Occasion, MessageId)>,
    /// The last unread one, as it is shown now.
    pub latest: Option<HistoryEntry>,
}
