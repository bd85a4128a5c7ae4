//! The thread that calls the application's logger, so that no node ever waits for that.
//!
//! All nodes of a process share it. It runs only while there are records, so a program without a logger never has it.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use log::{Level, Log, Metadata, Record};

use super::limits::LOG_RECORDS;
use crate::base::logging;
use crate::io::PerProcess;

/// The longest time for which a node that ends waits for the logger.
const FLUSH_WITHIN: Duration = Duration::from_secs(1);

static LOG_THREAD: PerProcess<LogThread> = PerProcess::new();

/// Passes all further records of the library through the thread.
pub(super) fn install() {
    logging::divert(&Diversion);
}

/// The logger that leads to the thread of the present process.
struct Diversion;

#[derive(Default)]
struct LogThread {
    backlog: Mutex<Backlog>,
    has_ended: Condvar,
}

#[derive(Default)]
struct Backlog {
    records: VecDeque<OwnedRecord>,
    /// The number of records that found the queue full, and are not yet reported.
    dropped: u64,
    is_running: bool,
}

struct OwnedRecord {
    level: Level,
    /// The module is also the target, because the library names no other.
    module: Option<&'static str>,
    file: Option<&'static str>,
    line: Option<u32>,
    text: String,
}

impl LogThread {
    fn lock(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self) {
        while let Some(record) = self.next() {
            // The panic hook has reported a logger's panic, and the next record may fare better.
            _ = catch_unwind(AssertUnwindSafe(|| record.write()));
        }
        self.has_ended.notify_all();
    }

    /// Returns the next record. If there is none, the thread counts as ended.
    fn next(&self) -> Option<OwnedRecord> {
        let mut backlog = self.lock();
        let record = backlog.records.pop_front().or_else(|| backlog.report_dropped());
        backlog.is_running = record.is_some();
        record
    }
}

impl Log for Diversion {
    /// Asking the application's logger would already run its code.
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        let record = OwnedRecord {
            level: record.level(),
            module: record.module_path_static(),
            file: record.file_static(),
            line: record.line(),
            text: record.args().to_string(),
        };
        let log_thread = LOG_THREAD.get();
        let mut backlog = log_thread.lock();
        if backlog.records.len() < LOG_RECORDS {
            backlog.records.push_back(record);
        } else {
            backlog.dropped += 1;
        }
        if !backlog.is_running {
            // If the system has no thread to spare, the records wait for the next attempt.
            let spawned = thread::Builder::new().name("decury log".to_owned()).spawn(|| log_thread.run());
            backlog.is_running = spawned.is_ok();
        }
    }

    /// Waits until the logger has had all records, unless it is stuck.
    fn flush(&self) {
        let log_thread = LOG_THREAD.get();
        let is_running = |backlog: &mut Backlog| backlog.is_running;
        drop(log_thread.has_ended.wait_timeout_while(log_thread.lock(), FLUSH_WITHIN, is_running));
    }
}

impl Backlog {
    fn report_dropped(&mut self) -> Option<OwnedRecord> {
        let dropped = std::mem::take(&mut self.dropped);
        if dropped == 0 || Level::Warn > log::max_level() {
            return None;
        }
        Some(OwnedRecord {
            level: Level::Warn,
            module: Some(module_path!()),
            file: Some(file!()),
            line: Some(line!()),
            text: format!("{dropped} records were dropped, because the logger was too slow"),
        })
    }
}

impl OwnedRecord {
    fn write(&self) {
        log::logger().log(
            &Record::builder()
                .level(self.level)
                .target(self.module.unwrap_or_default())
                .module_path_static(self.module)
                .file_static(self.file)
                .line(self.line)
                .args(format_args!("{}", self.text))
                .build(),
        );
    }
}
