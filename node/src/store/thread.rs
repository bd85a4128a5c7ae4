//! The store as the main loop uses it: a thread that writes to a file, or memory.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, TryRecvError, bounded, unbounded};
use decury::base::id::UserName;
use decury::identity::UserSecret;
use decury::io::Waker;
use decury_cli::database::{DatabaseError, explain};

use super::database::Database;
use super::worker::{Worker, can_wait, size};
use crate::model::{Restored, StoreReply, StoreTask};
use crate::store::export::export;
use crate::store::memory::Memory;
use crate::wake::LoopWaker;

/// The store's file in the data directory.
pub const STORE_FILE: &str = "node.db";
/// Largest number of waiting tasks, and of bytes in them. Beyond that, the store accepts no task.
const TASKS_MAX: usize = 16_384;
const TASKS_BYTES: usize = 16 * 1024 * 1024;
/// Bytes of waiting tasks that are enough for a commit.
const HURRY_BYTES: usize = 512 * 1024;

/// Stores records and finds them again, for a session.
#[derive(Debug)]
pub enum Store {
    /// A store in a file.
    File(FileStore),
    /// A store in memory, whose content ends with the program.
    Memory {
        /// The content.
        memory: Box<Memory>,
        /// Answers that the session has not taken yet.
        replies: VecDeque<StoreReply>,
        /// Number of records so far.
        records: u64,
    },
}

/// A store in a file, which a thread writes.
#[derive(Debug)]
pub struct FileStore {
    tasks: Sender<(u64, StoreTask)>,
    queued: Arc<AtomicUsize>,
    replies: Receiver<StoreReply>,
    loop_waker: Arc<LoopWaker>,
    /// Tells the thread to give up an export.
    is_closing: Arc<AtomicBool>,
    /// Disconnected once the thread has ended.
    ended: Receiver<()>,
    /// Ends the thread's pause between two commits. It is disconnected at the end.
    hurry: Sender<()>,
}

/// Returns the secret key of a user from the file, which is created with the key `fresh` if it is missing. Then
/// replaces the key, if there is a `new` one.
pub fn exchange_user(
    path: &Path,
    me: UserName,
    fresh: &UserSecret,
    new: Option<&UserSecret>,
) -> Result<UserSecret, DatabaseError> {
    let (mut database, restored) = Database::open(path, me, u64::MAX, fresh)?;
    if let Some(new) = new {
        database.set_user(new).map_err(|error| explain(path, &error))?;
    }
    Ok(restored.user)
}

impl Store {
    /// Opens a file, or creates it with the key `fresh`. Also returns the state to start a session with.
    ///
    /// The messages of one group or user may take `history` bytes. `waker` wakes the main loop when there
    /// are answers.
    pub fn open(
        path: &Path,
        me: UserName,
        history: u64,
        fresh: &UserSecret,
        waker: Waker,
    ) -> Result<(Store, Restored), DatabaseError> {
        let (database, restored) = Database::open(path, me, history, fresh)?;
        let unusable = |error: String| DatabaseError::Unusable(path.to_owned(), error);
        let (tasks, receiver) = bounded(TASKS_MAX);
        let (sender, replies) = unbounded();
        let ((alive, ended), (hurry, hurried)) = (bounded(0), bounded(1));
        let (queued, loop_waker) = (Arc::new(AtomicUsize::new(0)), LoopWaker::new(waker));
        let is_closing = Arc::new(AtomicBool::new(false));
        let worker = Worker {
            is_closing: is_closing.clone(),
            database,
            tasks: receiver,
            hurried,
            queued: queued.clone(),
            replies: sender,
            loop_waker: loop_waker.clone(),
            waiting: Vec::new(),
            records: 0,
            failed: None,
            is_drained: true,
        };
        let work = move || {
            worker.run();
            drop(alive);
        };
        let spawned = thread::Builder::new().name("store".to_owned()).spawn(work);
        spawned.map_err(|error| unusable(error.to_string()))?;
        Ok((
            Store::File(FileStore { tasks, queued, replies, loop_waker, is_closing, ended, hurry }),
            restored,
        ))
    }

    /// Creates a store in memory.
    pub fn in_memory(me: UserName, user: UserSecret) -> (Store, Restored) {
        let memory = Box::new(Memory::new(me, user));
        let restored = memory.restored();
        (Store::Memory { memory, replies: VecDeque::new(), records: 0 }, restored)
    }

    /// Whether the store accepts a task now. If not, it wakes the main loop once it does.
    pub fn has_room(&self) -> bool {
        let Store::File(file) = self else { return true };
        let has_room = || !file.tasks.is_full() && file.queued.load(Ordering::Relaxed) < TASKS_BYTES;
        if has_room() {
            return true;
        }
        file.loop_waker.arm();
        has_room()
    }

    /// Accepts a task that arrived at `at`, in microseconds since 1970.
    pub fn put(&mut self, at: u64, task: StoreTask) {
        match self {
            Store::File(file) => {
                let queued = file.queued.fetch_add(size(&task), Ordering::Relaxed);
                let is_urgent = !can_wait(&task) || queued >= HURRY_BYTES;
                if file.tasks.send((at, task)).is_err() {
                    log::error!("internal error: the storage thread has ended");
                }
                if is_urgent {
                    _ = file.hurry.try_send(());
                }
            }
            Store::Memory { memory, replies, records } => match task {
                StoreTask::Append(record) => {
                    memory.append(at, record);
                    *records += 1;
                    replies.extend(memory.take_reviews());
                    replies.push_back(StoreReply::Stored(*records));
                }
                StoreTask::Query(query) => replies.push_back(StoreReply::History(memory.query(&query))),
                StoreTask::Export(request) => {
                    let (lines, missing) = memory.messages(request.chat, &request.hidden);
                    replies.push_back(export(&request, missing, |add| lines.into_iter().try_for_each(add)));
                }
                StoreTask::Lookup(lookup) => {
                    replies.push_back(StoreReply::LookedUp(Ok(memory.look_up(lookup))))
                }
                StoreTask::Search(query) => replies.push_back(StoreReply::Found(Ok(memory.search(&query)))),
            },
        }
    }

    /// Returns the next answer.
    pub fn poll(&mut self) -> Option<StoreReply> {
        match self {
            Store::File(file) => file.replies.try_recv().ok(),
            Store::Memory { replies, .. } => replies.pop_front(),
        }
    }

    /// Whether the main loop may sleep, as far as the store is concerned. New answers will wake it.
    pub fn may_sleep(&self) -> bool {
        match self {
            Store::File(file) => {
                file.loop_waker.arm();
                file.replies.is_empty()
            }
            Store::Memory { replies, .. } => replies.is_empty(),
        }
    }

    /// Whether the writing thread has ended, which it only does after a panic.
    pub fn has_failed(&self) -> bool {
        matches!(self, Store::File(file) if file.ended.try_recv() == Err(TryRecvError::Disconnected))
    }

    /// Waits until all tasks are done, at most for `within`. Returns whether they are.
    pub fn close(self, within: Duration) -> bool {
        let Store::File(FileStore { tasks, ended, is_closing, hurry, .. }) = self else { return true };
        is_closing.store(true, Ordering::Relaxed);
        drop((tasks, hurry));
        ended.recv_timeout(within) == Err(RecvTimeoutError::Disconnected)
    }
}
