//! A store that many trackers share: a cluster of etcd.
//!
//! Each tracker reads everything but the message bodies at its start, and then watches for changes. If it dies, its lease lasts up to
//! ten more seconds, so its users keep their places while they move to another tracker.
//!
//! One thread sends the changes and keeps the tracker's lease, another one watches what changes. The first one also passes
//! on the news, always between two requests. So what a request has returned never hides something newer.
//!
//! **Each transaction raises the tracker's own number** in the cluster, and has its former value as a condition. So if
//! the answer to a transaction is lost, it can be sent again, to any member: it happens once. The number has the
//! tracker's lease. When that has ended, nothing is written before the others know that this tracker is back.
//!
//! **Each change has the format of the keys as a condition**, so none is written after a later release has raised it.
//!
//! **Each renewal of the lease rewrites the empty key `decury/sealed/`**. So
//! a healthy watch is never silent, and its revision is never compacted. etcd's own progress reports come only every ten
//! minutes, and a requested one can overtake events before versions 3.4.25 and 3.5.8.

mod client;
mod error;
mod format;
mod messages;
mod options;
mod pager;
mod shared_key;
mod snapshot;
mod transaction;
mod watcher;
mod worker;

pub use error::EtcdError;
pub use format::ETCD_FORMAT;
pub use options::EtcdOptions;

use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};

use decury::identity::KeyPair;
use decury::io::Waker;

use super::{ChangeResult, DirectoryStore, KeyValue, StoreChange, StoreEvent, TrackerNumber};
use client::EtcdClient;
use watcher::WatchHandle;
use worker::{EtcdWorker, WorkerInput};

/// The store. Dropping it waits for the last changes.
#[derive(Debug)]
pub struct EtcdStore {
    me: TrackerNumber,
    inputs: Option<Sender<WorkerInput>>,
    events: Receiver<StoreEvent>,
    /// Number of changes without a result.
    open: usize,
    thread: Option<JoinHandle<()>>,
    _watch: WatchHandle,
}

impl EtcdStore {
    /// Connects to a cluster. Also returns its entries, but not those with large values.
    ///
    /// `waker` wakes the main loop when there are events. `me` must be new. `keys` are replaced by those of the
    /// cluster; a new cluster takes them.
    pub fn open(
        options: EtcdOptions,
        me: TrackerNumber,
        keys: &mut KeyPair,
        waker: Waker,
    ) -> Result<(EtcdStore, Vec<KeyValue>), EtcdError> {
        let ((inputs, receiver), (sender, events)) = (channel(), channel());
        let client = EtcdClient::new(options)?;
        let (worker, entries, revision) =
            EtcdWorker::start(client.clone(), me, keys, receiver, sender, waker)?;
        let watch = watcher::start(client, revision, inputs.clone())?;
        let thread = thread::Builder::new().name("etcd".to_owned()).spawn(move || worker.run());
        let thread = Some(thread.map_err(EtcdError::Thread)?);
        Ok((EtcdStore { me, inputs: Some(inputs), events, open: 0, thread, _watch: watch }, entries))
    }
}

impl DirectoryStore for EtcdStore {
    fn submit(&mut self, changes: Vec<StoreChange>) {
        self.open += changes.len();
        if let Some(inputs) = &self.inputs {
            // If the thread has panicked, `poll` reports each change as failed.
            _ = inputs.send(WorkerInput::Changes(changes));
        }
    }

    fn poll(&mut self) -> Option<StoreEvent> {
        let event = match self.events.try_recv() {
            Ok(event) => event,
            Err(std::sync::mpsc::TryRecvError::Disconnected) if self.open > 0 => {
                StoreEvent::Result(ChangeResult::Failed)
            }
            Err(_) => return None,
        };
        self.open -= usize::from(matches!(event, StoreEvent::Result(_)));
        Some(event)
    }

    fn shared_as(&self) -> Option<TrackerNumber> {
        Some(self.me)
    }
}

impl Drop for EtcdStore {
    fn drop(&mut self) {
        if let Some(inputs) = self.inputs.take() {
            _ = inputs.send(WorkerInput::End);
        }
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            log::error!("internal error: the thread that writes to etcd has panicked");
        }
    }
}
