//! A user's node, whose store saves everything at once.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury::endpoint::Protection;
use decury::identity::UserSecret;
use decury::machine::{Machine as _, Transmit};
use decury::order::Order;
use decury_engine::session::{FileReply, FileTask, Session, SessionConfig};
use decury_engine::store::Database;
use decury_model::journal_record::LookedUp;
use decury_model::journal_record::StoredGroup;
use decury_model::{HostName, Restored, SessionEvent, StoreReply, StoreTask};

use super::name;

/// What an empty store restores.
static FIRST_START: LazyLock<Restored> = LazyLock::new(|| {
    let user = UserSecret::from_bytes(&[1; 32]);
    Database::in_memory(name("ann"), u64::MAX, &user).unwrap_or_else(|error| unreachable!("{error}")).1
});

/// Datagrams and events that one input may cause.
const RESULTS_MAX: usize = 10_000;

#[derive(Clone)]
pub(super) struct TestedNode {
    pub(super) session: Session,
    /// Number of records in the store.
    records: u64,
}

/// Returns the address of the host with this number.
pub(super) fn address(host: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, host], 7_400))
}

impl TestedNode {
    /// Creates a node on host 1, which wants to join the group `lobby`.
    pub(super) fn new(now: Instant, trackers: Vec<HostName>, peers: Vec<HostName>) -> TestedNode {
        let config = SessionConfig {
            is_guest: true,
            addresses: [address(1)].into_iter().collect(),
            trackers,
            port: address(1).port(),
            peers,
            suspect_after: Duration::from_secs(2),
            seed: 1,
            ..SessionConfig::new(name("ann"), Protection::Plain(Incarnation(1)))
        };
        let mut restored = FIRST_START.clone();
        restored.groups.push(StoredGroup { group: name("lobby"), order: Order::default(), key: None });
        TestedNode { session: Session::new(config, restored, now), records: 0 }
    }

    /// Answers the node's tasks for the store. Returns what it sends and reports.
    pub(super) fn settle(&mut self, now: Instant) -> (Vec<Transmit>, Vec<SessionEvent>) {
        while let Some(task) = self.session.poll_task() {
            let reply = match task {
                StoreTask::Append(_) => {
                    self.records += 1;
                    StoreReply::Stored(self.records)
                }
                StoreTask::Query(_) => StoreReply::History(Ok(None)),
                StoreTask::Lookup(_) => StoreReply::LookedUp(Ok(LookedUp::Missing)),
                StoreTask::Export(_) => StoreReply::Exported(Ok(Default::default())),
                StoreTask::Search(_) => StoreReply::Found(Ok(Vec::new())),
                StoreTask::LastWords(group) => StoreReply::LastWords(group, Vec::new()),
                StoreTask::Restore => unreachable!("the node keeps its key"),
                StoreTask::Holdings(group) => StoreReply::Holdings(group, Default::default()),
                StoreTask::Receipts(..) => StoreReply::Receipts(Default::default()),
                StoreTask::Serve(_) | StoreTask::Compare(_) => unreachable!("the node has no card"),
                StoreTask::Backlog(..) => unreachable!("the node has no tracker"),
                StoreTask::Rows(_) | StoreTask::Quote(..) | StoreTask::Unread(..) => {
                    unreachable!("the node has no screen")
                }
            };
            self.session.handle_store_reply(now, reply);
        }
        while let Some(task) = self.session.poll_file_task() {
            if let Some(reply) = execute(task) {
                self.session.handle_file_reply(now, reply);
            }
        }
        let sent: Vec<_> = std::iter::from_fn(|| self.session.poll_transmit(now)).take(RESULTS_MAX).collect();
        let events: Vec<_> = std::iter::from_fn(|| self.session.poll_event(now)).take(RESULTS_MAX).collect();
        assert!(sent.len() < RESULTS_MAX, "a node sends without end");
        assert!(events.len() < RESULTS_MAX, "a node reports without end");
        (sent, events)
    }
}

/// Executes a task on a disk that finds every file, and forgets what it writes.
fn execute(task: FileTask) -> Option<FileReply> {
    Some(match task {
        FileTask::Describe { number, path } => {
            FileReply::Described { number, path, found: Err("there is no file".to_owned()) }
        }
        FileTask::Read { number, to, request, bytes, .. } => {
            let (_, len) = request.range(bytes);
            FileReply::Read { number, to, request, bytes: Some(vec![0; len].into()) }
        }
        FileTask::Begin { number, path, .. } => {
            FileReply::Begun { number, path: path.unwrap_or_default(), done: 0 }
        }
        FileTask::Write { number, at, bytes } => FileReply::Written { number, done: at + bytes.len() as u64 },
        FileTask::Finish { number } => FileReply::Finished { number, path: PathBuf::new(), modified_us: 1 },
        FileTask::Copy { .. }
        | FileTask::Delete { .. }
        | FileTask::Discard { .. }
        | FileTask::Release { .. } => return None,
    })
}
