//! A node's disk: the program's own database, in memory.
//!
//! It holds only what is committed. The rig keeps the other tasks, and so loses them in a crash.

#![allow(
    clippy::expect_used,
    reason = "a database in memory fails only through a bug, which must end the run"
)]

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury::identity::UserSecret;
use decury_model::messages::rows::Receipt;
use decury_model::payload::sync::Listed;
use decury_model::records::journal_record::{HISTORY_QUERY_MAX, HistoryEntry, HistoryQuery};
use decury_model::{Chat, HistoryPart, Restored, StoreReply, StoreTask};

use crate::store::Database;

/// A node's committed records. Clones share one database until one of them writes.
#[derive(Clone, Debug)]
pub struct NodeDisk(Rc<RefCell<Database>>);

impl From<Database> for NodeDisk {
    fn from(database: Database) -> NodeDisk {
        NodeDisk(Rc::new(RefCell::new(database)))
    }
}

impl NodeDisk {
    pub fn new(name: UserName, user: &UserSecret) -> NodeDisk {
        let (database, _) = Database::in_memory(name, u64::MAX, user).expect("a new database");
        database.into()
    }

    fn unshared(&mut self) -> RefMut<'_, Database> {
        if Rc::strong_count(&self.0) > 1 {
            let copy = self.0.borrow_mut().try_clone().expect("a copy of the database");
            self.0 = Rc::new(RefCell::new(copy));
        }
        self.0.borrow_mut()
    }

    /// Opens the database for a new session.
    pub fn restart(&mut self) -> Restored {
        self.unshared().restart().expect("a readable database")
    }

    /// Returns the state that a session would start with.
    pub fn restored(&self) -> Restored {
        self.0.borrow().restored().expect("a readable database")
    }

    /// Commits tasks, and returns the store's replies.
    pub fn run(&mut self, now: Instant, tasks: impl IntoIterator<Item = StoreTask>) -> Vec<StoreReply> {
        let tasks: Vec<_> = tasks.into_iter().map(|task| (now.as_micros(), task)).collect();
        self.unshared().run(&tasks).expect("a writable database")
    }

    /// Answers the requests among the tasks as if the records among them were stored, and changes nothing.
    pub fn preview(&self, tasks: &[StoreTask]) -> Vec<StoreReply> {
        let tasks: Vec<_> = tasks.iter().map(|task| (0, task.clone())).collect();
        self.0.borrow_mut().preview(&tasks).expect("a readable database")
    }

    /// Takes the key of the user's other computer, as pairing does.
    pub fn pair(&mut self, user: &UserSecret) {
        let mut database = self.unshared();
        database.discard_user().and_then(|()| database.set_user(user)).expect("a writable database");
    }

    /// Returns the data as a restored backup has it.
    pub fn into_restored(mut self) -> NodeDisk {
        self.unshared().note_other_computer().expect("a writable database");
        self
    }

    /// Stores a record for the next session to find. The present one does not learn of it.
    #[cfg(test)]
    pub(crate) fn plant(&mut self, record: decury_model::JournalRecord) {
        self.unshared().write([(0, StoreTask::Append(record))].iter()).expect("a writable database");
    }

    /// Returns the latest messages of a conversation, oldest first.
    pub fn messages(&self, chat: Chat) -> Vec<HistoryEntry> {
        self.history(chat, HistoryPart::Latest)
    }

    pub fn pinned(&self, group: GroupName) -> Option<HistoryEntry> {
        self.history(Chat::Group(group), HistoryPart::Pinned).pop()
    }

    fn history(&self, chat: Chat, part: HistoryPart) -> Vec<HistoryEntry> {
        let query = HistoryQuery { chats: vec![chat], last: HISTORY_QUERY_MAX, part, hidden: Vec::new() };
        let replies = self.0.borrow_mut().run(&[(0, StoreTask::Query(query))]);
        match replies.expect("a readable database").pop() {
            Some(StoreReply::History(Ok(Some((_, messages))))) => messages,
            _ => Vec::new(),
        }
    }

    /// Returns all messages of a conversation in the order of reading.
    pub fn listed(&self, chat: Chat) -> Vec<Listed> {
        self.0.borrow().listed(chat).expect("a readable database")
    }

    /// Returns how far a message of the user has come at each receiver.
    pub fn receipts(&self, id: MessageId) -> BTreeMap<UserName, Receipt> {
        let replies = self.0.borrow_mut().run(&[(0, StoreTask::Receipts(id))]);
        match replies.expect("a readable database").pop() {
            Some(StoreReply::Receipts(receipts, _)) => receipts,
            _ => BTreeMap::new(),
        }
    }

    /// Whether a message is stored.
    pub fn has(&self, chat: Chat, id: MessageId) -> bool {
        self.0.borrow().has(chat, id).expect("a readable database")
    }

    /// Returns all bytes of the database, free space included.
    pub fn image(&self) -> Vec<u8> {
        self.0.borrow_mut().image().expect("a readable database")
    }
}
