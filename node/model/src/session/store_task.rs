//! The tasks that a session gives its store, and the answers.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, Incarnation, MessageId, UserName};
use decury::endpoint::StoredMessage;

use super::row_query::{AlertAnswer, AlertQuery, RowAnswer, RowQuery};
use crate::base::chat::Chat;
use crate::messages::erasure::{ErasureDates, Inventory};
use crate::messages::file_report::FileReport;
use crate::messages::origin::Origin;
use crate::messages::rows::{ByAuthor, Quote, Receipt};
use crate::messages::times::Times;
use crate::payload::sync::Answer;
use crate::records::files::{FileAnswer, FileQuery};
use crate::records::journal_record::{
    ExportRequest, Exported, HistoryEntry, HistoryQuery, HistoryResult, JournalRecord, LookedUp, Lookup,
    Matches, SearchQuery, StoreTrouble,
};
use crate::records::pin::PinChange;
use crate::records::private::Filed;
use crate::records::review::Review;
use crate::records::sync::{Comparison, Difference, Serving};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreTask {
    /// Store a record. [`StoreReply::Stored`] follows later.
    Append(JournalRecord),
    /// Find earlier messages, including all records before this task. [`StoreReply::History`] answers it.
    Query(HistoryQuery),
    /// Find messages by their words, including all records before this task. [`StoreReply::Found`] answers it.
    ///
    /// Later tasks may be done first. A message that they add or delete is not found.
    Search(SearchQuery),
    /// Find one message, including all records before this task. [`StoreReply::LookedUp`] answers it.
    Lookup(Lookup),
    /// Write a conversation's messages to a file, including all records before this task. [`StoreReply::Exported`] answers it.
    Export(ExportRequest),
    /// Read what the screens show. [`StoreReply::Rows`] answers it.
    Rows(Box<RowQuery>),
    /// Quote a message, unless one of these users has written it. [`StoreReply::Quote`] answers it.
    Quote(Chat, MessageId, Vec<UserName>),
    /// List a group's latest messages. [`StoreReply::Holdings`] answers it.
    Holdings(GroupName),
    /// Find out who has a message of the user. [`StoreReply::Receipts`] answers it.
    Receipts(MessageId),
    /// Find out which of some messages deserve a notification. [`StoreReply::Alerts`] follows.
    Alerts(Box<AlertQuery>),
    /// Read the first of these messages for a letter to this member. [`StoreReply::Backlog`] answers it.
    Backlog(GroupName, UserName, Vec<MessageId>),
    /// Answer another node's query. [`StoreReply::Served`] follows.
    Serve(Box<Serving>),
    /// Compare another node's answer with this store. [`StoreReply::Compared`] follows.
    Compare(Box<Comparison>),
    /// Read the user's latest messages in a group, as far as no other member is known to have them.
    LastWords(GroupName),
    /// Find the messages of a conversation, or those that a deletion of release 0.6.0 covers. [`StoreReply::Inventory`] follows.
    Inventory(Chat, Option<ErasureDates>),
    /// Read about offers or copies, including all records before this task. [`StoreReply::Files`] answers it.
    Files(FileQuery),
    /// Read the state that a session would start with now.
    Restore,
    /// Commit the records so far without a pause, because the user waits for them. Nothing answers it.
    Commit,
}

impl StoreTask {
    /// Whether nothing that the user sees waits for this task.
    pub fn can_wait(&self) -> bool {
        use JournalRecord::{Known, Line, Read, ReadElsewhere, Receipt, Roster, Shown, Synced};
        let StoreTask::Append(record) = self else { return false };
        match record {
            JournalRecord::Accepted(accepted) => {
                matches!(accepted.origin, Origin::Live(_) | Origin::CaughtUp)
            }
            Shown { chat, .. } => chat.group().is_some(),
            Known { .. } | Line { .. } | Read { .. } | ReadElsewhere { .. } => true,
            Receipt { .. } | Roster { .. } | Synced { .. } => true,
            _ => false,
        }
    }

    /// Returns the answer to a request that has failed.
    pub fn failed(&self, trouble: StoreTrouble) -> Option<StoreReply> {
        Some(match *self {
            StoreTask::Append(_) | StoreTask::Commit => return None,
            StoreTask::Query(_) => StoreReply::History(Err(trouble)),
            StoreTask::Search(_) => StoreReply::Found(Err(trouble)),
            StoreTask::Lookup(_) => StoreReply::LookedUp(Err(trouble)),
            StoreTask::Export(_) => StoreReply::Exported(Err(trouble.to_string())),
            StoreTask::Rows(_) => StoreReply::Rows(Err(trouble)),
            StoreTask::Quote(chat, id, _) => StoreReply::Quote(chat, Quote::missing(id)),
            StoreTask::Holdings(group) => StoreReply::Holdings(group, ByAuthor::new()),
            StoreTask::Receipts(..) => StoreReply::Receipts(BTreeMap::new(), None),
            StoreTask::Alerts(ref query) => StoreReply::Alerts(query.chat, Box::default()),
            StoreTask::Backlog(group, user, _) => StoreReply::Backlog(group, user, Err(trouble)),
            StoreTask::LastWords(group) => StoreReply::LastWords(group, Vec::new()),
            StoreTask::Inventory(..) => StoreReply::Inventory(Err(trouble)),
            StoreTask::Files(ref query) => StoreReply::Files(query.clone(), Err(trouble)),
            StoreTask::Restore => StoreReply::Restored(Err(trouble)),
            StoreTask::Serve(ref serving) => {
                StoreReply::Served(serving.node, serving.number, Box::new(Answer::Later))
            }
            StoreTask::Compare(ref comparison) => StoreReply::Compared(comparison.number, None),
        })
    }
}

/// An answer of the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreReply {
    /// This many records, counted from the first, are durable.
    Stored(u64),
    /// The answer to [`StoreTask::LastWords`], the latest message first.
    LastWords(GroupName, Vec<(StoredMessage, Times)>),
    /// The answer to [`StoreTask::Restore`].
    Restored(Result<Box<crate::Restored>, StoreTrouble>),
    /// This many records wait in memory, because a reported problem prevents that they are saved.
    Waiting(u64),
    /// The answer to the oldest history request: the latest messages, oldest first. `None` if none are stored.
    History(HistoryResult),
    /// The answer to the oldest search, in the place of its request among those for the history.
    Found(Result<Matches, StoreTrouble>),
    /// The answer to the oldest export, in the place of its request among those for the history: what was
    /// written, or the reason why the file cannot be.
    Exported(Result<Exported, String>),
    /// The answer to the oldest lookup.
    LookedUp(Result<LookedUp, StoreTrouble>),
    /// What the screens show.
    Rows(Result<RowAnswer, StoreTrouble>),
    /// A message of this conversation.
    Quote(Chat, Quote),
    /// A group's latest messages.
    Holdings(GroupName, ByAuthor),
    /// How far a message has come at each receiver, and the message with its reactions if it is a line.
    Receipts(BTreeMap<UserName, Receipt>, Option<Box<HistoryEntry>>),
    /// The messages of a conversation that deserve a notification.
    Alerts(Chat, Box<AlertAnswer>),
    /// A group's pin has changed.
    Pinned(Box<PinChange>),
    /// The next messages for a member's mailbox.
    Backlog(GroupName, UserName, Result<Backlog, StoreTrouble>),
    /// The answer to the query with this number from this node.
    Served(Incarnation, u32, Box<Answer>),
    /// The result of the comparison with this number, unless the store cannot be read.
    Compared(u32, Option<Box<Difference>>),
    /// The lines that sync has added to a conversation, after their amendments.
    Added(Chat, Origin, Vec<HistoryEntry>),
    /// A private message that has just been recorded was there already, because sync has brought it.
    Repeated(Chat, MessageId),
    /// A stored message has been amended.
    Reviewed(Box<Review>),
    /// What a [`JournalRecord::Filed`] has done.
    Filed(Box<Filed>),
    /// The answer to the oldest [`StoreTask::Inventory`].
    Inventory(Result<Inventory, StoreTrouble>),
    /// The answer to this question.
    Files(FileQuery, Result<FileAnswer, StoreTrouble>),
    /// These offers have gone with their messages.
    OffersGone(Vec<FileReport>),
    /// This node has made an offer whose file is here already.
    FileHeld(Incarnation, Box<FileReport>),
    /// This conversation is the first to lose messages to this limit.
    Trimmed(Chat, u64),
    /// No deleted message is stored any more.
    Swept(Swept),
    /// The store cannot save records at the moment. It tries again.
    Trouble(StoreTrouble),
    /// The trouble is a full disk.
    Cramped {
        /// The bytes that would let messages be saved for a while.
        lacking: u64,
        /// The conversation that takes most room, and its bytes with those of its files.
        largest: Option<(Chat, u64)>,
    },
    /// The store saves records again.
    Working {
        /// The number of messages that were delivered meanwhile and not saved.
        lost: u64,
    },
}

/// The end of the work on deletions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Swept {
    /// The number of records, counted from the first, whose deletions are carried out.
    pub records: u64,
    /// The conversations that have lost a message.
    pub chats: BTreeSet<Chat>,
    /// Why traces may remain in the store's free space. The next run tries again.
    pub traces: Option<StoreTrouble>,
}

/// The messages for one letter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Backlog {
    pub messages: Vec<(StoredMessage, Times)>,
    /// Those that were asked for, and are no longer stored.
    pub gone: Vec<MessageId>,
}

impl StoreReply {
    /// Whether this reports what records have changed, and answers no request.
    pub fn is_about_records(&self) -> bool {
        matches!(
            self,
            StoreReply::Reviewed(_)
                | StoreReply::Added(..)
                | StoreReply::Repeated(..)
                | StoreReply::Filed(_)
                | StoreReply::OffersGone(_)
                | StoreReply::FileHeld(..)
                | StoreReply::Trimmed(..)
                | StoreReply::Swept(_)
        )
    }
}
