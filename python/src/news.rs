//! News from the library's threads for one thread of Python: lines of the log, and the rings of bells without a socket.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, PoisonError};

use decury::io::PerProcess;
use log::{Level, LevelFilter, Log, Metadata, Record};
use pyo3::prelude::*;

/// The number of waiting news from which lines of the log are dropped.
const LINES_MAX: usize = 1_000;

/// The number of a bell, or a level of Python's `logging` with a text.
type News = (u64, Option<String>);

static NEWS: PerProcess<NewsQueue> = PerProcess::new();

#[derive(Default)]
struct NewsQueue {
    queue: Mutex<VecDeque<News>>,
    arrived: Condvar,
}

pub(crate) fn post(news: News) {
    let NewsQueue { queue, arrived } = NEWS.get();
    let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
    if news.1.is_none() || queue.len() < LINES_MAX {
        queue.push_back(news);
        arrived.notify_one();
    }
}

/// Waits for news, and returns all that there is.
#[pyfunction]
pub(crate) fn next_news(py: Python<'_>) -> Vec<News> {
    py.detach(|| {
        let NewsQueue { queue, arrived } = NEWS.get();
        let queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
        let queue = arrived.wait_while(queue, |queue| queue.is_empty());
        queue.unwrap_or_else(PoisonError::into_inner).drain(..).collect()
    })
}

struct Logger;

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let is_of_replica = || metadata.target().split("::").any(|module| module == "replica");
        metadata.level() <= Level::Warn || (metadata.level() == Level::Info && is_of_replica())
    }

    fn log(&self, record: &Record<'_>) {
        let level = match record.level() {
            Level::Error => 40,
            Level::Warn => 30,
            _ => 20,
        };
        if self.enabled(record.metadata()) {
            post((level, Some(record.args().to_string())));
        }
    }

    fn flush(&self) {}
}

/// Passes the library's warnings and errors on, and a replica's news.
pub(crate) fn collect_logs() {
    if log::set_logger(&Logger).is_ok() {
        log::set_max_level(LevelFilter::Info);
    }
}
