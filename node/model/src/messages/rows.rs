//! What the store knows beside the messages themselves: system lines, receipts, quotes and unread counts.

use std::collections::BTreeMap;

use decury::base::id::{BadMessageId, MemberId, MessageId, UserName};
use decury::endpoint::Spread;
use serde::{Deserialize, Serialize};

use crate::Sentence;
use crate::base::as_text;
use crate::base::chat::Chat;
use crate::base::short_text::Title;
use crate::messages::preview::{self, Preview};

/// The highest count of unread messages. It stands for all higher ones.
pub const UNREAD_MAX: usize = 1_000;

/// The identity of an item in its conversation. As text: a message's id, `line-7`, `typed-3`, `unsent-0` or `unread`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(into = "String", try_from = "String")]
#[cfg_attr(test, ts(type = "string"))]
pub enum Key {
    /// A message that has its id.
    Message(MessageId),
    /// A stored [`SystemLine`].
    Line(i64),
    /// A message without an id yet, by the number of its input line.
    Typed(u64),
    /// Such a message of a former run.
    Unsent(usize),
    /// The marker above unread messages.
    Unread,
}

impl From<Key> for String {
    fn from(key: Key) -> String {
        match key {
            Key::Message(id) => id.to_string(),
            Key::Line(number) => format!("line-{number}"),
            Key::Typed(re) => format!("typed-{re}"),
            Key::Unsent(index) => format!("unsent-{index}"),
            Key::Unread => "unread".to_owned(),
        }
    }
}

/// Only the keys of stored items are places to open.
impl TryFrom<String> for Key {
    type Error = BadMessageId;

    fn try_from(text: String) -> Result<Key, BadMessageId> {
        match text.strip_prefix("line-") {
            Some(number) => number.parse().map(Key::Line).map_err(|_| BadMessageId),
            None => text.parse().map(Key::Message),
        }
    }
}

/// What has happened in a conversation. It stays on this computer, and is stored as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SystemLine {
    /// A member has joined. Releases up to 0.4.0 have also stored it for each return.
    Joined(#[serde(with = "as_text")] UserName),
    /// A member has quit, and is expected back. Only those releases have stored it.
    Away(#[serde(with = "as_text")] UserName),
    /// A member has left for good.
    Left(#[serde(with = "as_text")] UserName),
    /// A member is cut off. Only those releases have stored it.
    Lost(#[serde(with = "as_text")] UserName),
    /// A member has changed the title.
    Titled(#[serde(with = "as_text")] UserName, Option<Title>),
    /// Messages are missing.
    Gap,
    /// Finished words. Releases up to 0.5.0 have stored these in the place of a change.
    Notice(String),
    /// The group's key, its admins or the user's access have changed.
    Change(GroupChange),
}

/// What a conversation keeps of a notice. The variants have the names of those notices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GroupChange {
    /// The user has entered the group.
    Entered {
        /// Whether anyone may.
        is_open: bool,
    },
    /// A member has become an admin.
    Admin(#[serde(with = "as_text")] UserName),
    /// This node's user has been removed.
    Expelled(#[serde(with = "as_text")] UserName),
    /// Another member has been removed.
    Removed(#[serde(with = "as_text")] UserName),
    /// A removed user is back.
    InvitedAgain(#[serde(with = "as_text")] UserName),
    /// A member's old key has been shut out.
    Rekeyed(#[serde(with = "as_text")] UserName),
    /// These members have the group's new key.
    NewKey(#[serde(with = "as_text::list")] Vec<UserName>),
    /// The user continues the group, and has invited these members.
    Secured(#[serde(with = "as_text::list")] Vec<UserName>),
    /// The user has followed a new founder.
    Followed(#[serde(with = "as_text")] UserName),
    /// Another invitation has replaced a pending one.
    NotCarriedOver,
    /// The user has left before the others confirmed it.
    LeftUnheard,
    /// The user has entered a secret group again, after an absence.
    Returned,
}

/// How far a message has come at one receiver. A later state replaces an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Receipt {
    /// The receiver has not confirmed it.
    Sent = 0,
    /// It is given up.
    Failed = 1,
    /// It waits for its turn there.
    Held = 2,
    /// It is in the receiver's mailbox.
    Stored = 3,
    /// The receiver has it.
    Delivered = 4,
}

impl From<Spread> for Receipt {
    fn from(spread: Spread) -> Receipt {
        match spread {
            Spread::Sent => Receipt::Sent,
            Spread::Held => Receipt::Held,
            Spread::Stored => Receipt::Stored,
            Spread::Delivered => Receipt::Delivered,
        }
    }
}

/// The stored messages of each author, the oldest first.
pub type ByAuthor = BTreeMap<UserName, Vec<MessageRange>>;

/// Successive messages of one sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageRange {
    pub sender: MemberId,
    /// The number of the first one.
    pub first: u64,
    /// The number of the last one.
    pub last: u64,
}

impl MessageRange {
    pub fn of(id: MessageId) -> MessageRange {
        MessageRange { sender: id.sender, first: id.count, last: id.count }
    }

    /// Whether a message is among them.
    pub fn contains(&self, id: MessageId) -> bool {
        id.sender == self.sender && (self.first..=self.last).contains(&id.count)
    }
}

/// The message that another one refers to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Quote {
    pub key: Key,
    /// Its author and the beginning of its text, on one line and without markup, unless it is not stored or its author is blocked.
    #[cfg_attr(test, ts(type = "[string, string] | null"))]
    pub said: Option<(UserName, String)>,
    /// The small picture of its file.
    #[serde(
        rename = "has_preview",
        serialize_with = "preview::as_flag",
        skip_serializing_if = "Option::is_none"
    )]
    #[cfg_attr(test, ts(rename = "has_preview", as = "Option<bool>", optional))]
    pub preview: Option<Preview>,
    /// The same as `said`, if that is the node's own words, such as "Photo".
    #[serde(skip)]
    pub stand_in: Option<Sentence>,
}

impl Quote {
    /// Returns the quote of a message that is not stored.
    pub fn missing(id: MessageId) -> Quote {
        Quote { key: Key::Message(id), said: None, preview: None, stand_in: None }
    }
}

/// The messages of others that no screen has shown to the user. Withdrawn ones do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Unread {
    /// Their number, up to [`UNREAD_MAX`].
    pub count: usize,
    /// How many of them name the user.
    pub mentions: usize,
    /// If the user has skipped some, the number of those below the last one that she has seen.
    pub later: usize,
    pub first: Option<Key>,
}

/// What only the delivery of a message shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Placement {
    /// Whether it has opened its view.
    pub is_first_of_view: bool,
    /// Whether members that were lost may lack it, in order `safe`.
    pub is_doubtful: bool,
}

/// A part of a conversation. A screen scrolls by opening another one, and gets only the difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Position {
    pub chat: Chat,
    /// The item in the middle. Without one, or if it is not stored, the window follows the end.
    pub around: Option<Key>,
    /// The number of items on each side: at most 300, and fewer if they exceed 1 MiB.
    pub reach: usize,
}
