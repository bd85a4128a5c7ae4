//! Watches what changes in the cluster, on a thread of its own.
//!
//! etcd cancels a watch that begins at a revision that it has compacted, and the tracker must then read everything again.
//! So the known revision follows the cluster's even while no entry changes: by etcd's progress notifications, and by
//! the **pulse**, an empty entry that each tracker rewrites with its lease. etcd's notifications alone come only every
//! ten minutes, too rarely to tell a quiet stream from a dead one.

use std::sync::mpsc::Sender;
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use super::client::{EtcdClient, SILENCE_MAX};
use super::error::EtcdError;
use super::messages::{Number, Watch, WatchAnswer, WatchedChange, WatchedRange};
use super::snapshot::entries;
use super::transaction::{PULSE, key, name};
use super::worker::WorkerInput;
use crate::store::KeyValue;

/// Pause before another attempt to watch.
const AGAIN_AFTER: Duration = Duration::from_millis(100);
/// Time without a working watch after which the log says so.
const WARN_AFTER: Duration = Duration::from_secs(10);

/// The watch ends soon after this value is dropped.
#[derive(Debug)]
pub(super) struct WatchHandle {
    _wanted: Arc<()>,
}

/// Starts to watch after a revision.
pub(super) fn start(
    client: EtcdClient,
    revision: Number,
    news: Sender<WorkerInput>,
) -> Result<WatchHandle, EtcdError> {
    let wanted = Arc::new(());
    let position = WatchPosition { revision, is_lost: false };
    let watcher = Watcher {
        client,
        position,
        news,
        wanted: Arc::downgrade(&wanted),
        heard_at: None,
        warn_at: Some(Instant::now() + WARN_AFTER),
    };
    thread::Builder::new()
        .name("etcd-watch".to_owned())
        .spawn(move || watcher.run())
        .map_err(EtcdError::Thread)?;
    Ok(WatchHandle { _wanted: wanted })
}

struct Watcher {
    client: EtcdClient,
    position: WatchPosition,
    news: Sender<WorkerInput>,
    wanted: Weak<()>,
    /// The time of the last answer in the current stream.
    heard_at: Option<Instant>,
    /// When to warn if no answer comes, unless that is done.
    warn_at: Option<Instant>,
}

/// How far the news has come.
#[derive(Debug, PartialEq, Eq)]
struct WatchPosition {
    /// Everything up to this revision is known.
    revision: Number,
    /// Whether the cluster has forgotten or undone changes since.
    is_lost: bool,
}

impl Watcher {
    fn run(mut self) {
        while self.is_wanted() {
            let Err(error) = (if self.position.is_lost { self.read_again() } else { self.follow() }) else {
                continue;
            };
            match self.warn_at.take_if(|at| *at <= Instant::now()) {
                Some(_) => log::warn!("no news of other trackers, because the watch on etcd fails: {error}"),
                None => log::debug!("watching again: {error}"),
            }
            // After a quiet while the member is probably fine. If not, the next attempt gets no answer.
            if self.heard_at.take().is_none_or(|at| at.elapsed() < SILENCE_MAX) {
                self.client.next_member();
                thread::sleep(if error.is_final() { SILENCE_MAX } else { AGAIN_AFTER });
            }
        }
    }

    fn is_wanted(&self) -> bool {
        self.wanted.strong_count() > 0
    }

    /// Passes on the news of one stream, until some is lost or the other thread has left the member.
    fn follow(&mut self) -> Result<(), EtcdError> {
        self.heard_at = None;
        let (mut stream, mut answer) = self.client.watch(&self.position.request())?;
        loop {
            let news = self.position.handle_answer(answer);
            if !news.is_empty() {
                // The worker only ends with the store.
                _ = self.news.send(WorkerInput::News(news));
            }
            if self.position.is_lost || self.client.has_left_member() || !self.is_wanted() {
                self.heard_at = None;
                return Ok(());
            }
            let now = Instant::now();
            (self.heard_at, self.warn_at) = (Some(now), Some(now + WARN_AFTER));
            answer = stream.next_answer()?;
        }
    }

    fn read_again(&mut self) -> Result<(), EtcdError> {
        let (entries, revision) = entries(&mut self.client)?;
        log::info!("read all {} entries again, because etcd has compacted or undone changes", entries.len());
        self.position = WatchPosition { revision, is_lost: false };
        _ = self.news.send(WorkerInput::All(entries));
        Ok(())
    }
}

impl WatchPosition {
    /// Returns the request for the changes from here on.
    ///
    /// It includes the known revision: older versions of etcd drop a deletion in silence if a watch begins exactly at the
    /// compacted revision.
    fn request(&self) -> Watch {
        let create_request = WatchedRange {
            key: key(""),
            range_end: key(&format!("{PULSE}\0")),
            start_revision: self.revision,
            progress_notify: true,
            fragment: true,
        };
        Watch { create_request }
    }

    /// Moves on with an answer, and returns its news.
    fn handle_answer(&mut self, answer: WatchAnswer) -> Vec<KeyValue> {
        let known = self.revision;
        // A cluster that was restored from a backup is at an earlier revision.
        if answer.is_compacted() || (answer.created && answer.header.revision < known) {
            self.is_lost = true;
            return Vec::new();
        }
        self.revision = known.max(match answer.events.last() {
            // The next fragment may have more events of the same revision.
            Some(last) if answer.fragment => Number(last.kv.mod_revision.0 - 1),
            // The header can be far ahead of the events, also that of the first answer.
            Some(last) => last.kv.mod_revision,
            None if answer.created => known,
            None => answer.header.revision,
        });
        let changes = answer.events.into_iter().filter(|change| change.kv.mod_revision > known);
        changes.map(entry).filter(|(name, _)| name != PULSE).collect()
    }
}

fn entry(change: WatchedChange) -> KeyValue {
    let value = (change.kind != "DELETE").then_some(change.kv.value.0);
    (name(&change.kv.key), value)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Handles an answer whose header has this revision. Returns the names in its news, and the known revision.
    fn handle(position: &mut WatchPosition, revision: i64, mut answer: Value) -> (Vec<String>, i64) {
        answer["header"] = json!({"revision": Number(revision)});
        let news = position.handle_answer(serde_json::from_value(answer).unwrap());
        (news.into_iter().map(|(name, _)| name).collect(), position.revision.0)
    }

    fn put(name: &str, revision: i64) -> Value {
        json!({"kv": {"key": key(name), "mod_revision": Number(revision)}})
    }

    #[test]
    fn the_revision_follows_events_pulses_and_progress_but_never_passes_unseen_changes() {
        let at = &mut WatchPosition { revision: Number(10), is_lost: false };
        let names = |names: &[&str]| names.iter().map(ToString::to_string).collect::<Vec<_>>();
        assert_eq!(handle(at, 50, json!({"created": true})), (names(&[]), 10));
        let first = json!({"events": [put("known", 10), put("a", 12)], "fragment": true});
        assert_eq!(handle(at, 50, first), (names(&["a"]), 11));
        assert_eq!(handle(at, 50, json!({"events": [put("b", 12)]})), (names(&["b"]), 12));
        assert_eq!(handle(at, 50, json!({"events": [put(PULSE, 40)]})), (names(&[]), 40));
        assert_eq!(handle(at, 60, json!({})), (names(&[]), 60));
        assert!(!at.is_lost);
    }

    #[test]
    fn news_is_lost_after_compaction_or_a_restore() {
        for (revision, answer) in
            [(0, json!({"canceled": true, "compact_revision": "30"})), (9, json!({"created": true}))]
        {
            let mut position = WatchPosition { revision: Number(10), is_lost: false };
            handle(&mut position, revision, answer);
            assert_eq!(position, WatchPosition { revision: Number(10), is_lost: true });
        }
    }
}
