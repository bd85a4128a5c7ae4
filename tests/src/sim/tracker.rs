//! A host that runs a tracker's server. A crash leaves its key, and the accounts and mailboxes that are on its disk.

use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::Protection;
use decury::identity::KeyPair;
use decury::machine::{Machine, Wakeup};
use decury_tracker::protocol::frame_stream::StreamProtection;
use decury_tracker::server::{Server, ServerConfig};
use decury_tracker::store::memory::MemoryStore;
use decury_tracker::store::{DirectoryStore, StoreChange, StoreEvent};
use decury_tracker::stream_machine::StreamMachine;

use super::program::{Disk, HostContext, HostProgram, Starter, UserCommand};

/// Longest time for a commit while the disk works, in microseconds.
const COMMIT_US: u64 = 5_000;

/// Returns a starter for trackers.
pub fn starter() -> Starter {
    Rc::new(|boot| {
        let protection = match &boot.protection {
            Protection::Sealed(keys) => {
                StreamProtection::sealed(KeyPair::from_bytes([7; 32]), keys.rng("tracker").bytes())
            }
            Protection::Plain(_) => StreamProtection::Plain,
        };
        let config = ServerConfig { keeps_key: true, ..ServerConfig::default() };
        let committed = match boot.disk {
            Some(Disk::Tracker(store)) => store,
            _ => MemoryStore::default(),
        };
        let entries = committed.entries();
        let store = SlowStore { committed, writing: VecDeque::new() };
        Box::new(TrackerHost {
            server: Server::with_store(config, protection, store, entries),
            commit_at: None,
            stalled_until: Instant::ZERO,
            rng: Rng::from_seed(boot.seed),
        })
    })
}

/// A store whose changes take time. A crash loses the changes that are being written, and the results of those that
/// were written just before.
#[derive(Clone, Debug)]
struct SlowStore {
    committed: MemoryStore,
    writing: VecDeque<StoreChange>,
}

impl DirectoryStore for SlowStore {
    fn submit(&mut self, changes: Vec<StoreChange>) {
        self.writing.extend(changes);
    }

    fn poll(&mut self) -> Option<StoreEvent> {
        self.committed.poll()
    }
}

#[derive(Clone)]
struct TrackerHost {
    server: Server<SlowStore>,
    /// When the changes that are being written will be on the disk.
    commit_at: Option<Instant>,
    stalled_until: Instant,
    rng: Rng,
}

impl HostProgram for TrackerHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        None
    }

    fn accepts(&self) -> bool {
        true
    }

    fn streams(&mut self) -> Option<&mut dyn StreamMachine> {
        Some(&mut self.server)
    }

    fn command(&mut self, _command: UserCommand, _context: &mut HostContext<'_>) {}

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let store = self.server.store_mut();
        if store.writing.is_empty() {
            return false;
        }
        let fresh = || context.now + Duration::from_micros(self.rng.below(COMMIT_US));
        let at = *self.commit_at.get_or_insert_with(fresh);
        if context.now < at.max(self.stalled_until) {
            return false;
        }
        self.commit_at = None;
        store.committed.submit(store.writing.drain(..).collect());
        true
    }

    fn stall_disk(&mut self, until: Instant) {
        self.stalled_until = until;
    }

    fn disk(&self) -> Option<Disk> {
        Some(Disk::Tracker(self.server.store().committed.after_crash()))
    }

    fn wakeup(&self) -> Option<Wakeup> {
        let at = self.commit_at?.max(self.stalled_until);
        Some(Wakeup { at, reason: "the tracker's disk commits" })
    }

    fn wants(&self, _group: GroupName) -> bool {
        false
    }

    fn status(&self) -> String {
        format!("{:?}", self.server.directory())
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
