//! What the timeline asks the store, and the answer.

use std::collections::BTreeMap;

use decury::base::id::{MessageId, UserName};

use super::chat::Chat;
use super::journal_record::HistoryEntry;
use super::mentions::Me;
use super::rows::{Placement, Position, Quote, Receipt, SystemLine};

/// A stored item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Row {
    #[cfg_attr(not(feature = "io"), expect(dead_code, reason = "only the store makes these"))]
    Message(Box<MessageRow>),
    Line {
        number: i64,
        at: Option<u64>,
        line: SystemLine,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MessageRow {
    pub(crate) entry: HistoryEntry,
    pub(crate) placement: Placement,
    /// Empty unless the message is the user's. In a group, the user's own entry shows that receipts were kept.
    pub(crate) receipts: BTreeMap<UserName, Receipt>,
}

/// The rows at a position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rows {
    pub(crate) rows: Vec<Row>,
    pub(crate) has_start: bool,
    pub(crate) has_end: bool,
    /// The conversation's message that has arrived last.
    pub(crate) latest: Option<MessageId>,
}

impl Rows {
    pub(crate) const EMPTY: Rows = Rows { rows: Vec::new(), has_start: true, has_end: true, latest: None };

    pub(crate) fn ids(&self) -> impl DoubleEndedIterator<Item = MessageId> {
        self.rows.iter().filter_map(|row| if let Row::Message(row) = row { Some(row.entry.id) } else { None })
    }
}

/// A request for all that has changed on the screens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowQuery {
    pub(crate) positions: Vec<Position>,
    /// The conversations whose unread messages to count. `None` means all.
    pub(crate) counted: Option<Vec<Chat>>,
    pub(crate) me: Me,
    pub(crate) hidden: Vec<UserName>,
}

/// The answer to a [`RowQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowAnswer {
    pub(crate) windows: BTreeMap<Position, Rows>,
    /// The messages behind each conversation's read mark, in the order of their arrival.
    pub(crate) unread: BTreeMap<Chat, Vec<UnreadMessage>>,
    /// The last message of each conversation, and its time of writing.
    pub(crate) latest: BTreeMap<Chat, (Quote, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UnreadMessage {
    pub(crate) id: MessageId,
    /// Its place among the unread messages on a screen. A late message stands above those that have arrived before it.
    pub(crate) rank: usize,
    pub(crate) is_mention: bool,
}
