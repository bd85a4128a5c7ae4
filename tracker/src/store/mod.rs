//! The data that survives the tracker: keys with values, which change under conditions.
//!
//! The server submits the changes of a turn, and answers its clients once they are durable. It never waits, so a slow
//! disk delays no other client. Any database with conditional writes can stand behind [`DirectoryStore`]: here it is a
//! file (`sqlite`, feature `io`), a cluster that many trackers share (`etcd`, too), or [`memory`], where
//! nothing survives.
//!
//! SQL tables would need a second implementation for clusters. The file is SQLite's because the node has that anyway, and
//! its behaviour on full or damaged disks is best known. A damaged file ends the start, since anyone could otherwise take
//! a name.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

#[cfg(feature = "io")]
pub mod etcd;
pub mod memory;
#[cfg(feature = "io")]
pub mod sqlite;

/// A key and its value, or `None` if the key is missing or to be deleted.
pub type KeyValue = (String, Option<Vec<u8>>);

/// The beginning of keys with large values. A tracker does not read them at its start. No other key comes behind them.
pub const SEALED: &str = "sealed/";
/// The beginning of keys whose entries end with the tracker that has written them, if it shares the store with others.
pub const LIVE: &str = "live/";

/// The number of a running tracker among those that share a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TrackerNumber(pub u64);

/// A change of a few keys: either all of it happens, or nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreChange {
    /// The values that these keys must have.
    pub expected: Vec<KeyValue>,
    pub writes: Vec<KeyValue>,
    /// The keys whose values to return.
    pub reads: Vec<String>,
    /// The file to copy the whole store to afterwards.
    pub copy_to: Option<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeResult {
    /// The change is durable. These are the values to return.
    Done(Vec<KeyValue>),
    /// Some keys have other values than expected. These are the current values of all expected keys.
    Conflict(Vec<KeyValue>),
    /// The store cannot be written. It has logged the reason.
    Failed,
}

/// Something that a store reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreEvent {
    /// The result of a change. There is one for each, in the order of the changes.
    Result(ChangeResult),
    /// Entries that have changed. Other trackers may have done it, or this one.
    News(Vec<KeyValue>),
    /// All entries but those with large values, because some news is lost.
    All(Vec<KeyValue>),
    /// Whether the store accepts changes from now on. Until the first such event, it does.
    Reached(bool),
}

/// A place for data that survives the tracker.
pub trait DirectoryStore: std::fmt::Debug {
    /// Accepts the changes of one turn, which share a commit.
    fn submit(&mut self, changes: Vec<StoreChange>);

    /// Returns the next event. Only a shared store has news.
    fn poll(&mut self) -> Option<StoreEvent>;

    /// Returns this tracker's number, if others may share the store.
    fn shared_as(&self) -> Option<TrackerNumber> {
        None
    }
}

impl<S: DirectoryStore + ?Sized> DirectoryStore for Box<S> {
    fn submit(&mut self, changes: Vec<StoreChange>) {
        (**self).submit(changes);
    }

    fn poll(&mut self) -> Option<StoreEvent> {
        (**self).poll()
    }

    fn shared_as(&self) -> Option<TrackerNumber> {
        (**self).shared_as()
    }
}

impl StoreChange {
    /// Creates the change of a single key.
    pub fn of(key: String, expected: Option<Vec<u8>>, value: Option<Vec<u8>>) -> StoreChange {
        StoreChange {
            expected: vec![(key.clone(), expected)],
            writes: vec![(key, value)],
            ..StoreChange::default()
        }
    }
}
