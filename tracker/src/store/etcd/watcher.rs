//! Watches what changes in the cluster, on a thread of its own.

use std::sync::mpsc::Sender;
use std::thread;
use std::time::{Duration, Instant};

use super::client::{EtcdClient, EtcdError, SILENCE_MAX};
use super::messages::{Number, Streamed, Watch, WatchAnswer, WatchedChange, WatchedRange};
use super::snapshot::{entries, watched};
use super::transaction::name;
use super::worker::WorkerInput;
use crate::store::KeyValue;

/// Pause before another attempt to watch.
const AGAIN_AFTER: Duration = Duration::from_millis(100);

/// Starts to watch after a revision, until no one takes the news any more.
pub(super) fn start(
    client: EtcdClient,
    revision: Number,
    news: Sender<WorkerInput>,
) -> Result<(), EtcdError> {
    let watcher = Watcher { client, revision, news };
    let thread = thread::Builder::new().name("etcd-watch".to_owned()).spawn(move || watcher.run());
    thread.map_err(|error| EtcdError::Unreachable("the system".to_owned(), error.to_string())).map(drop)
}

struct Watcher {
    client: EtcdClient,
    /// Everything up to this revision is known.
    revision: Number,
    news: Sender<WorkerInput>,
}

impl Watcher {
    fn run(mut self) {
        loop {
            let mut answered_at = None;
            let (start, end) = watched();
            let range =
                WatchedRange { key: start, range_end: end, start_revision: Number(self.revision.0 + 1) };
            let (news, revision) = (&self.news, &mut self.revision);
            let (mut is_wanted, mut is_lost) = (true, false);
            let watched = self.client.stream("/v3/watch", &Watch { create_request: range }, |streamed| {
                let Streamed { result: WatchAnswer { header, events, canceled } } = streamed;
                answered_at = Some(Instant::now());
                // A cluster that was restored from a backup is at an earlier revision.
                is_lost = canceled || header.revision < *revision;
                // The answer's header can be far ahead of its events.
                if let Some(last) = events.last() {
                    *revision = (*revision).max(last.kv.mod_revision);
                    is_wanted = news.send(WorkerInput::News(events.into_iter().map(entry).collect())).is_ok();
                }
                is_wanted && !is_lost
            });
            if !is_wanted {
                return;
            }
            if is_lost && !self.read_again() {
                return;
            }
            if let Err(error) = watched {
                log::debug!("watching again: {error}");
                // After a quiet while the member is probably fine. If not, the next attempt gets no answer.
                if answered_at.is_none_or(|at| at.elapsed() < SILENCE_MAX) {
                    self.client.next_member();
                    thread::sleep(AGAIN_AFTER);
                }
            }
        }
    }

    /// Reads all entries, because the cluster has forgotten or undone changes. Returns false if no one
    /// wants them.
    fn read_again(&mut self) -> bool {
        match entries(&mut self.client) {
            Ok((entries, revision)) => {
                self.revision = revision;
                self.news.send(WorkerInput::All(entries)).is_ok()
            }
            Err(error) => {
                log::info!("cannot read the entries again: {error}");
                thread::sleep(AGAIN_AFTER);
                true
            }
        }
    }
}

fn entry(change: WatchedChange) -> KeyValue {
    let value = (change.kind != "DELETE").then_some(change.kv.value.0);
    (name(&change.kv.key), value)
}
