//! The store as the main loop uses it: a thread that works on the database.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, TryRecvError, bounded, unbounded};
use decury::base::id::UserName;
use decury::identity::UserSecret;
use decury_files::database::{DatabaseError, explain};
use decury_model::base::wake::LoopWaker;
use decury_model::records::journal_record::{HistoryQuery, HistoryResult, StoreTrouble};
use decury_model::{Restored, StoreReply, StoreTask};

use super::database::Database;
use super::limit::HistoryLimit;
use super::worker::{Worker, size};

/// The store's file in the data directory.
pub const STORE_FILE: &str = "node.db";
/// Largest number of waiting tasks, and of bytes in them. Beyond that, the store accepts no task.
const TASKS_MAX: usize = 16_384;
const TASKS_BYTES: usize = 16 * 1024 * 1024;
/// Bytes of waiting tasks that are enough for a commit.
const HURRY_BYTES: usize = 512 * 1024;

/// Stores records and finds them again, for a session.
#[derive(Debug)]
pub struct Store {
    tasks: Sender<(u64, StoreTask)>,
    queued: Arc<AtomicUsize>,
    replies: Receiver<StoreReply>,
    loop_waker: Arc<LoopWaker>,
    /// Tells the thread to give up an export or a search.
    is_closing: Arc<AtomicBool>,
    /// Disconnected once the thread has ended.
    pub(super) ended: Receiver<()>,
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

/// Notes that the key in a file is about to be given up for that of the user's other computer.
pub fn discard_user(path: &Path, me: UserName, fresh: &UserSecret) -> Result<(), DatabaseError> {
    let (database, _) = Database::open(path, me, u64::MAX, fresh)?;
    database.discard_user().map_err(|error| explain(path, &error))
}

impl Store {
    /// Opens a file, or creates it with the key `fresh`. Without a path, the records stay in memory.
    /// Also returns the state to start a session with.
    ///
    /// `wake` wakes the main loop when there are answers.
    pub fn open(
        path: Option<&Path>,
        me: UserName,
        limit: HistoryLimit,
        fresh: &UserSecret,
        wake: impl Fn() + Send + Sync + 'static,
    ) -> Result<(Store, Restored), DatabaseError> {
        let unusable =
            |why: String| DatabaseError::Unusable(path.unwrap_or(Path::new(":memory:")).to_owned(), why);
        let history = match limit {
            HistoryLimit::None => u64::MAX,
            HistoryLimit::Enforced(bytes) | HistoryLimit::Suspended(bytes) => bytes,
        };
        let (mut database, mut restored) = match path {
            Some(path) => Database::open(path, me, history, fresh)?,
            None => Database::in_memory(me, history, fresh).map_err(|error| unusable(error.to_string()))?,
        };
        if matches!(limit, HistoryLimit::Suspended(_)) {
            database.history = u64::MAX;
            restored.excess = None;
        }
        restored.history_limit = database.history;
        let (tasks, receiver) = bounded(TASKS_MAX);
        let (sender, replies) = unbounded();
        let ((alive, ended), (hurry, hurried)) = (bounded(0), bounded(1));
        let (queued, loop_waker) = (Arc::new(AtomicUsize::new(0)), LoopWaker::new(wake));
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
            history_answers: VecDeque::new(),
            failed: None,
            is_drained: true,
            withdrawals: None,
        };
        let work = move || {
            worker.run();
            drop(alive);
        };
        let spawned = thread::Builder::new().name("store".to_owned()).spawn(work);
        spawned.map_err(|error| unusable(error.to_string()))?;
        Ok((Store { tasks, queued, replies, loop_waker, is_closing, ended, hurry }, restored))
    }

    /// Whether the store accepts a task now. If not, it wakes the main loop once it does.
    pub fn has_room(&self) -> bool {
        let has_room = || !self.tasks.is_full() && self.queued.load(Ordering::Relaxed) < TASKS_BYTES;
        if has_room() {
            return true;
        }
        self.loop_waker.arm();
        has_room()
    }

    /// Accepts a task that arrived at `at`, in microseconds since 1970.
    pub fn put(&mut self, at: u64, task: StoreTask) {
        let queued = self.queued.fetch_add(size(&task), Ordering::Relaxed);
        let is_urgent = !task.can_wait() || queued >= HURRY_BYTES;
        if self.tasks.send((at, task)).is_err() {
            log::error!("internal error: the storage thread has ended");
        }
        if is_urgent {
            self.hurry();
        }
    }

    /// Has the tasks so far written without a pause.
    pub fn hurry(&self) {
        _ = self.hurry.try_send(());
    }

    /// Reads earlier messages, and waits for them. Call this before any other task, since it drops all other answers.
    pub fn read_history(&mut self, query: HistoryQuery) -> HistoryResult {
        self.put(0, StoreTask::Query(query));
        let history = |reply| if let StoreReply::History(history) = reply { Some(history) } else { None };
        self.replies.iter().find_map(history).unwrap_or(Err(StoreTrouble::Unusable))
    }

    pub fn poll(&mut self) -> Option<StoreReply> {
        self.replies.try_recv().ok()
    }

    /// Whether the main loop may sleep, as far as the store is concerned. New answers will wake it.
    pub fn may_sleep(&self) -> bool {
        self.loop_waker.arm();
        self.replies.is_empty()
    }

    /// Whether the writing thread has ended, which it only does after a panic.
    pub fn has_failed(&self) -> bool {
        self.ended.try_recv() == Err(TryRecvError::Disconnected)
    }

    /// Waits until all tasks are done, at most for `within`. Returns whether they are.
    pub fn close(self, within: Duration) -> bool {
        let Store { tasks, ended, is_closing, hurry, .. } = self;
        is_closing.store(true, Ordering::Relaxed);
        drop((tasks, hurry));
        ended.recv_timeout(within) == Err(RecvTimeoutError::Disconnected)
    }
}
