//! The thread that writes the file. Tasks that arrive during one batch form the next one.
//!
//! No one waits for the messages of groups, so these gather for a moment before a commit. Any other task ends that pause.
//!
//! A search gets one slice after each batch, and all the time in which the thread would otherwise wait. Only while writing
//! fails does it run at once, because the unsaved records exist just for the length of one transaction.
//!
//! Each batch also removes a slice of a deleted conversation. Until that is done, the batches follow each other without a pause.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender};
use decury_model::base::wake::LoopWaker;
use decury_model::records::journal_record::{ExportRequest, SearchQuery, StoreTrouble};
use decury_model::{Chat, JournalRecord, StoreReply, StoreTask};

use super::database::Database;
use super::search::Search;
use super::unsaved::{self, is_request};

/// Largest number of tasks in one transaction.
const BATCH: usize = 4_096;
/// The longest time between a commit and the next batch.
const PAUSE: Duration = Duration::from_millis(50);
/// The time that a task may wait after a silence. The members on this computer deliver its message meanwhile.
const FIRST_PAUSE: Duration = Duration::from_millis(5);
/// Interval at which a failed write is repeated.
const RETRY_EVERY: Duration = Duration::from_secs(1);
/// The time without a further withdrawal after which a small store is rebuilt, and the longest time for which that waits.
const REBUILD_AFTER: Duration = Duration::from_secs(3);
const REBUILD_WITHIN: Duration = Duration::from_secs(60);
/// Largest number of waiting tasks, and of bytes in them, while writing fails. The oldest messages of groups are
/// dropped first.
const WAITING_MAX: usize = 16_384;
const WAITING_BYTES: usize = 16 * 1024 * 1024;

pub(super) struct Worker {
    pub(super) database: Database,
    pub(super) tasks: Receiver<(u64, StoreTask)>,
    /// Has a signal if the tasks must not wait.
    pub(super) hurried: Receiver<()>,
    /// Number of bytes waiting in `tasks`.
    pub(super) queued: Arc<AtomicUsize>,
    /// Whether the program ends, so that an export or a search must not continue.
    pub(super) is_closing: Arc<AtomicBool>,
    pub(super) replies: Sender<StoreReply>,
    pub(super) loop_waker: Arc<LoopWaker>,
    /// Tasks that are not written yet.
    pub(super) waiting: Vec<(u64, StoreTask)>,
    /// The search under way, and the answers that the session expects after it.
    pub(super) history_answers: VecDeque<HistoryAnswer>,
    pub(super) failed: Option<Failed>,
    /// Whether the last batch took all tasks, so that a later urgent one comes with a new signal.
    pub(super) is_drained: bool,
    pub(super) withdrawals: Option<Withdrawals>,
}

/// A burst of withdrawals, after which one rebuild follows.
#[derive(Clone, Copy)]
pub(super) struct Withdrawals {
    first: Instant,
    rebuild_at: Instant,
}

/// The answer to a search, a history request or an export. These are sent in the order of their tasks.
pub(super) enum HistoryAnswer {
    Searching(Search),
    Ready(StoreReply),
}

/// State while writing fails.
pub(super) struct Failed {
    retry_at: Instant,
    /// Number of messages dropped meanwhile.
    lost: u64,
}

impl Worker {
    /// Works until there are no more tasks.
    pub(super) fn run(mut self) {
        while self.gather() {
            let is_due = self.failed.as_ref().is_none_or(|failed| failed.retry_at <= Instant::now());
            if is_due {
                self.write();
            } else {
                self.hold();
            }
            self.loop_waker.wake();
            self.wipe_after_burst();
            self.advance_search();
            if self.is_drained && !self.is_sweeping() {
                self.pause();
            }
        }
        self.database.is_closing = true;
        if !self.waiting.is_empty() {
            self.write();
        }
        self.database.wipe_withdrawn_unless_early();
    }

    fn wipe_after_burst(&mut self) {
        let now = Instant::now();
        if std::mem::take(&mut self.database.has_withdrawn) {
            let first = self.withdrawals.map_or(now, |burst| burst.first);
            let rebuild_at = (now + REBUILD_AFTER).min(first + REBUILD_WITHIN) + self.database.wipe_delay();
            self.withdrawals = Some(Withdrawals { first, rebuild_at });
        }
        if self.withdrawals.take_if(|burst| burst.rebuild_at <= now).is_some() {
            self.database.wipe_withdrawn();
        }
    }

    /// Lets tasks gather until one of them is urgent, or the pause is over.
    fn pause(&mut self) {
        let until = Instant::now() + PAUSE;
        while self.is_searching() && self.hurried.is_empty() && Instant::now() < until {
            self.advance_search();
        }
        _ = self.hurried.recv_deadline(until);
    }

    /// The next run finishes a deletion that this one leaves.
    fn is_sweeping(&self) -> bool {
        self.database.is_sweeping() && !self.is_closing.load(Ordering::Relaxed)
    }

    fn is_searching(&self) -> bool {
        !self.history_answers.is_empty() && !self.is_closing.load(Ordering::Relaxed)
    }

    /// Reads one slice of the oldest search. If that completes it, sends its answer and those that have waited for it.
    fn advance_search(&mut self) {
        let Some(HistoryAnswer::Searching(search)) = self.history_answers.front_mut() else { return };
        let Some(found) = search.advance(&self.database.connection).transpose() else { return };
        self.history_answers.pop_front();
        _ = self.replies.send(StoreReply::Found(found.map_err(|error| self.database.note_trouble(&error))));
        for answer in std::mem::take(&mut self.history_answers) {
            match answer {
                HistoryAnswer::Ready(reply) => self.reply(reply),
                HistoryAnswer::Searching(_) => self.history_answers.push_back(answer),
            }
        }
        self.loop_waker.wake();
    }

    /// Collects the tasks that have arrived, or waits for one. Returns false at the end.
    fn gather(&mut self) -> bool {
        while self.is_searching() && !self.is_sweeping() && self.tasks.is_empty() {
            self.advance_search();
        }
        let was_idle = self.tasks.is_empty();
        let first = match (&self.failed, self.withdrawals) {
            (Some(failed), _) => self.tasks.recv_deadline(failed.retry_at),
            (None, _) if self.is_sweeping() => self.tasks.recv_timeout(Duration::ZERO),
            (None, Some(burst)) => self.tasks.recv_deadline(burst.rebuild_at),
            (None, None) => self.tasks.recv().map_err(|_| RecvTimeoutError::Disconnected),
        };
        match first {
            Ok(task) => self.take(task),
            Err(RecvTimeoutError::Timeout) => return true,
            Err(RecvTimeoutError::Disconnected) => return false,
        }
        if was_idle && self.waiting.iter().all(|(_, task)| task.can_wait()) {
            _ = self.hurried.recv_timeout(FIRST_PAUSE);
        }
        self.is_drained = false;
        _ = self.hurried.try_recv();
        for _ in 1..BATCH {
            // An export or a search follows its batch, so it must be the last task in it.
            if matches!(self.waiting.last(), Some((_, StoreTask::Export(_) | StoreTask::Search(_)))) {
                break;
            }
            let Ok(task) = self.tasks.try_recv() else {
                self.is_drained = true;
                break;
            };
            self.take(task);
        }
        true
    }

    fn take(&mut self, task: (u64, StoreTask)) {
        self.queued.fetch_sub(size(&task.1), Ordering::Relaxed);
        self.waiting.push(task);
    }

    /// Writes everything that waits. Queries are answered once all records before them are safe.
    fn write(&mut self) {
        let batch = match &self.waiting[..] {
            [before @ .., (_, StoreTask::Search(_))] => before,
            all => all,
        };
        match self.database.commit(batch) {
            Ok(answers) => {
                let last = self.waiting.drain(..).next_back();
                for answer in answers {
                    self.reply(answer);
                }
                if let Some(Failed { lost, .. }) = self.failed.take() {
                    log::info!("the data file is writable again");
                    self.reply(StoreReply::Working { lost });
                }
                match last {
                    Some((_, StoreTask::Export(request))) => self.export(&request),
                    Some((_, StoreTask::Search(query))) => self.start_search(query),
                    _ => {}
                }
            }
            // Damage that only a request meets must not keep the records from being saved.
            Err(_) if self.waiting.iter().any(is_request) => {
                self.answer_unsaved();
                self.write();
            }
            Err(error) => {
                let lost = match self.failed.take() {
                    Some(failed) => failed.lost,
                    None => {
                        // The user gets a notice, so the log only adds the system's words.
                        log::warn!("cannot write to the data file: {error}");
                        let trouble = self.database.note_trouble(&error);
                        self.reply(StoreReply::Trouble(trouble));
                        if trouble == StoreTrouble::Full {
                            self.reply(self.database.cramped());
                        }
                        0
                    }
                };
                self.failed = Some(Failed { retry_at: Instant::now() + RETRY_EVERY, lost });
                self.hold();
            }
        }
    }

    fn export(&mut self, request: &ExportRequest) {
        self.loop_waker.wake();
        let exported = self.database.export(request, &self.is_closing);
        let exported = exported.map_err(|error| self.database.note_trouble(&error));
        self.reply(exported.unwrap_or_else(|trouble| StoreReply::Exported(Err(trouble.to_string()))));
    }

    fn start_search(&mut self, query: SearchQuery) {
        match Search::start(&self.database.connection, query) {
            Ok(search) => self.history_answers.push_back(HistoryAnswer::Searching(search)),
            Err(error) => self.reply(StoreReply::Found(Err(self.database.note_trouble(&error)))),
        }
    }

    /// Continues without writing, so that no other part waits for the disk.
    ///
    /// If too many tasks wait, the oldest messages of groups are dropped. Private messages are not: their senders get
    /// no receipt before they are saved, and so stop in time.
    fn hold(&mut self) {
        self.answer_unsaved();
        self.reply(StoreReply::Waiting(self.database.records + self.waiting.len() as u64));
        let bytes: usize = self.waiting.iter().map(|task| size(&task.1)).sum();
        if self.waiting.len() > WAITING_MAX || bytes > WAITING_BYTES {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        let half = self.waiting.len() / 2;
        for (place, task) in std::mem::take(&mut self.waiting).into_iter().enumerate() {
            match task.1 {
                StoreTask::Append(JournalRecord::Accepted(_)) if place < half && task.1.can_wait() => {
                    if let Some(failed) = &mut self.failed {
                        failed.lost += 1;
                    }
                }
                StoreTask::Append(JournalRecord::Line { .. }) if place < half => {}
                // All go, because a part of a message's receivers would pass for all of them.
                StoreTask::Append(JournalRecord::Receipt { chat: Chat::Group(_), .. }) => {}
                _ => {
                    self.waiting.push(task);
                    continue;
                }
            }
            self.database.records += 1;
        }
    }

    fn answer_unsaved(&mut self) {
        for answer in unsaved::answer(&mut self.database, &mut self.waiting) {
            self.reply(answer);
        }
    }

    /// Sends an answer in its turn. If the session's thread has ended already, no one needs it.
    fn reply(&mut self, reply: StoreReply) {
        let is_history =
            matches!(reply, StoreReply::History(_) | StoreReply::Found(_) | StoreReply::Exported(_));
        if is_history && !self.history_answers.is_empty() {
            self.history_answers.push_back(HistoryAnswer::Ready(reply));
        } else {
            _ = self.replies.send(reply);
        }
    }
}

/// Estimates the memory that a task takes.
pub(super) fn size(task: &StoreTask) -> usize {
    let text = match task {
        StoreTask::Append(JournalRecord::Accepted(accepted)) => {
            accepted.messages.iter().map(|(message, _)| message.payload.len()).sum()
        }
        _ => 0,
    };
    text + size_of::<StoreTask>()
}

#[cfg(test)]
mod tests {
    use crossbeam_channel::unbounded;
    use decury_model::messages::rows::{MessageRange, Receipt, SystemLine};
    use decury_model::records::journal_record::HistoryQuery;
    use decury_model::session::sample;
    use decury_model::{Change, HistoryPart};

    use super::super::search_tests::{amended, haystack, search_for};
    use super::super::tests::{StoreDir, delivered, history, id, name, texts};
    use super::*;

    fn worker(database: Database) -> (Worker, Sender<(u64, StoreTask)>, Receiver<StoreReply>) {
        let (sender, tasks) = unbounded();
        let (replies, receiver) = unbounded();
        let worker = Worker {
            database,
            tasks,
            queued: Arc::default(),
            is_closing: Arc::default(),
            replies,
            loop_waker: LoopWaker::new(|| {}),
            waiting: Vec::new(),
            history_answers: VecDeque::new(),
            failed: None,
            hurried: unbounded().1,
            is_drained: true,
            withdrawals: None,
        };
        (worker, sender, receiver)
    }

    /// Runs a worker on the haystack until it ends, and returns its replies.
    fn replies_to(tasks: Vec<StoreTask>, is_closing: bool) -> Vec<StoreReply> {
        let (worker, sender, replies) = worker(haystack());
        worker.is_closing.store(is_closing, Ordering::Relaxed);
        for task in tasks {
            sender.send((0, task)).unwrap();
        }
        drop(sender);
        worker.run();
        replies.iter().collect()
    }

    #[test]
    fn other_tasks_overtake_a_search_and_requests_for_the_history_do_not() {
        use StoreReply::{Found, History, Holdings, Stored};
        let chats = vec![Chat::Group(name("a"))];
        let tasks = vec![
            StoreTask::Search(search_for("needle")),
            StoreTask::Query(HistoryQuery { chats, last: 1, part: HistoryPart::Latest, hidden: Vec::new() }),
            StoreTask::Search(search_for("thread")),
            StoreTask::Append(amended(1, Change::Unsend)),
            StoreTask::Holdings(name("a")),
        ];
        let replies = replies_to(tasks, false);
        let [.., Stored(1), Holdings(..), Found(Ok(needles)), History(_), Found(Ok(threads))] = &replies[..]
        else {
            panic!("{replies:?}")
        };
        assert_eq!((needles.messages.len(), threads.messages.len()), (2, 0));
    }

    #[test]
    fn a_store_that_closes_saves_its_records_and_gives_up_a_search() {
        let record = StoreTask::Append(delivered("a", id(3, 0, 1), "bye"));
        let replies = replies_to(vec![StoreTask::Search(search_for("needle")), record], true);
        assert_eq!(replies, [StoreReply::Stored(0), StoreReply::Stored(1)]);
    }

    #[test]
    #[ignore = "slow: .ci/run"]
    fn a_disk_without_room_costs_messages_of_groups_and_no_private_one() {
        let scratch = StoreDir::new();
        let (mut worker, ..) = worker(scratch.open(u64::MAX));
        worker.database.set_full(true);
        let from = "bob".parse().unwrap();
        let private = sample::received(from, id(2, 0, 1), "psst".into());
        let messages = (1..=WAITING_MAX as u64).map(|count| delivered("lobby", id(3, 0, count), "x"));
        worker.waiting = (1..).zip([private].into_iter().chain(messages).map(StoreTask::Append)).collect();
        worker.write();
        assert!(worker.failed.as_ref().is_some_and(|failed| failed.lost > 0));
        let group = "lobby".parse().unwrap();
        let range = MessageRange::of(id(1, 0, 1));
        let receipt =
            JournalRecord::Receipt { chat: Chat::Group(group), user: from, range, receipt: Receipt::Sent };
        for record in [receipt, JournalRecord::Line { group, line: SystemLine::Gap }] {
            worker.waiting.extend(vec![(0, StoreTask::Append(record)); WAITING_MAX]);
            worker.hold();
            assert!(worker.waiting.len() <= WAITING_MAX);
        }
        worker.waiting.truncate(1);
        worker.database.set_full(false);
        worker.write();
        assert_eq!(texts(&history(&mut worker.database, Chat::User(from), 9)), ["psst"]);
    }
}
