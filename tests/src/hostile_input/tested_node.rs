//! A user's node on the rig, whose store saves everything at once.

use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury::endpoint::Protection;
use decury::identity::UserSecret;
use decury::machine::{Machine as _, Transmit};
use decury::order::Order;
use decury_engine::rig::{NodeDisk, Rig};
use decury_engine::session::SessionConfig;
use decury_model::records::journal_record::StoredGroup;
use decury_model::{HostName, SessionEvent};

use super::name;

thread_local! {
    /// Copying a database is much faster than creating one.
    static EMPTY: NodeDisk = NodeDisk::new(name("ann"), &UserSecret::from_bytes(&[1; 32]));
}

/// Datagrams and events that one input may cause.
const RESULTS_MAX: usize = 10_000;

/// Returns the address of the host with this number.
pub(super) fn address(host: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, host], 7_400))
}

/// Starts a node on host 1, which wants to join the group `lobby`.
pub(super) fn start(now: Instant, trackers: Vec<HostName>, peers: Vec<HostName>) -> Rig {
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
    let mut disk = EMPTY.with(NodeDisk::clone);
    let mut restored = disk.restart();
    restored.groups.push(StoredGroup { group: name("lobby"), order: Order::default(), key: None });
    Rig::start_from(config, disk, restored, now)
}

/// Does a node's tasks for the store and for files. Returns what it sends and reports.
pub(super) fn settle(node: &mut Rig, now: Instant) -> (Vec<Transmit>, Vec<SessionEvent>) {
    while node.commit(now) {}
    node.work_on_files(now);
    let sent: Vec<_> = std::iter::from_fn(|| node.session.poll_transmit(now)).take(RESULTS_MAX).collect();
    let events: Vec<_> = std::iter::from_fn(|| node.poll_event(now)).take(RESULTS_MAX).collect();
    assert!(sent.len() < RESULTS_MAX, "a node sends without end");
    assert!(events.len() < RESULTS_MAX, "a node reports without end");
    (sent, events)
}
