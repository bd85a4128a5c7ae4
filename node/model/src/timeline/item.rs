//! The items of a conversation, ready to draw. All their texts are safe to show.

use std::collections::BTreeMap;

use decury::base::id::UserName;
use serde::Serialize;

use crate::messages::markup::Style;
use crate::messages::preview::{self, Preview};
use crate::messages::rows::{Key, Quote, Receipt};
use crate::{Chat, Emoji, FileState, Shape};

/// One entry of a conversation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Item {
    /// Unique in its conversation.
    pub key: Key,
    /// When it was written or happened, in microseconds since 1970. Only stored items have a time.
    pub at: Option<u64>,
    /// What it is.
    pub content: Content,
}

impl Item {
    /// Returns the message, if this is one.
    pub fn message(&self) -> Option<&Message> {
        if let Content::Message(message) = &self.content { Some(message) } else { None }
    }
}

/// The kinds of items.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", content = "value", rename_all = "snake_case")]
pub enum Content {
    /// What a user has written.
    Message(Box<Message>),
    /// What has happened, in words.
    System(String),
    /// Messages are missing here.
    Gap(String),
    /// The user had not read the next message.
    UnreadMarker,
}

/// A message with all that has become of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Message {
    #[cfg_attr(test, ts(type = "string"))]
    pub author: UserName,
    /// The text as it was typed, or words for a file or a withdrawal.
    pub text: String,
    /// The pieces to show in its place, if it has markup.
    #[cfg_attr(test, ts(type = "[string, string[]][]"))]
    pub parts: Vec<(String, Vec<Style>)>,
    /// The message that it answers.
    pub quote: Option<Quote>,
    /// Each reaction with its users, the first one first.
    #[cfg_attr(test, ts(type = "[string, string[]][]"))]
    pub reactions: Vec<(Emoji, Vec<UserName>)>,
    /// What is unusual about it.
    pub flags: Vec<Flag>,
    /// The file that it offers.
    pub file: Option<File>,
    /// The invitation that it consists of.
    pub invitation: Option<GroupInvitation>,
    /// How many messages of each member its author had read in its view. Empty in `fifo` and in private.
    #[cfg_attr(test, ts(type = "Record<string, number>"))]
    pub clock: BTreeMap<UserName, u64>,
    /// The messages above it in the window that its author is known not to have read.
    pub crossed: Vec<Key>,
    /// How far it has come, if it is the user's own.
    pub delivery: Option<Delivery>,
    /// The same for each receiver. The latest messages of other authors name only those who still lack them.
    #[cfg_attr(test, ts(as = "BTreeMap<String, Receipt>"))]
    pub receipts: BTreeMap<UserName, Receipt>,
}

/// A property of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Flag {
    /// The author has changed it.
    Edited,
    /// The author has withdrawn it.
    Withdrawn,
    /// It names the user.
    Mention,
    /// It was written while this node was not there.
    CaughtUp,
    /// Another member could have changed or invented it.
    Unproven,
    /// In order `safe`: members that were lost may lack it.
    NotUniform,
    /// Clocks begin anew with it.
    FirstOfView,
}

/// How far a message of the user has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Delivery {
    /// It waits on this computer.
    Pending,
    /// It is in the group, but a member has not confirmed it, or no one else was there.
    Sent,
    /// For all who lack it, a mailbox or a member keeps it.
    Stored,
    /// All its receivers have it.
    Delivered,
    /// It is given up.
    Failed,
    /// An earlier release has sent it, and kept no receipts.
    Unknown,
}

/// An invitation to a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct GroupInvitation {
    /// The group. On this computer it may get another name.
    pub chat: Chat,
    /// What the inviter calls it.
    pub name: String,
    /// The argument for `!j`.
    pub code: String,
    /// Whether there is nothing to join: the user is in that group, or in the one that has taken its place.
    pub is_spent: bool,
}

/// An offered file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct File {
    pub name: String,
    pub bytes: u64,
    /// Its width, height and duration, as its author claims them.
    pub shape: Option<Shape>,
    /// A small picture of it.
    #[serde(
        rename = "has_preview",
        serialize_with = "preview::as_flag",
        skip_serializing_if = "Option::is_none"
    )]
    #[cfg_attr(test, ts(rename = "has_preview", as = "Option<bool>", optional))]
    pub preview: Option<Preview>,
    /// What its author has written with it, if anything.
    pub caption: String,
    /// The pieces to show in the caption's place, if it has markup.
    #[cfg_attr(test, ts(type = "[string, string[]][]"))]
    pub caption_parts: Vec<(String, Vec<Style>)>,
    /// Its number at this node, unless the store could not save it.
    pub number: Option<u32>,
    /// Its place on this node's disk. A visitor does not learn it.
    pub path: Option<String>,
    /// Whether that is the copy in the data directory, and no place that the user has chosen.
    pub is_in_store: bool,
    /// When it was written to the user's place. A file that is saved again differs in this, however quickly that went.
    pub modified_us: Option<u64>,
    /// Whether it is the user's own, and no other computer is known to have it.
    pub is_only_here: bool,
    /// Its state here, and then at each user who gets it from here.
    pub transfers: Vec<Transfer>,
}

/// The state of a file at one user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Transfer {
    /// The user, if it is another one.
    #[cfg_attr(test, ts(type = "string | null"))]
    pub by: Option<UserName>,
    pub state: FileState,
    /// The bytes that have arrived.
    pub done: u64,
    /// The speed.
    pub bytes_per_s: Option<u64>,
    /// The name of the author, while no node in reach has the file.
    pub waits_for: Option<String>,
    /// The name of a nearer member who gets the file first, and passes it on.
    pub follows: Option<String>,
    /// The reason for a failure.
    pub why: Option<String>,
}
