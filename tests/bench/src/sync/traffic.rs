//! Counts the bytes of all datagrams while two sessions meet, once with sync and once without.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use decury::base::time::Instant;
use decury::endpoint::Protection;
use decury::identity::NodeKeys;
use decury::machine::Machine as _;
use decury_engine::rig::Rig;
use decury_engine::session::SessionConfig;
use decury_engine::store::Database;
use decury_model::SessionEvent;

use super::{Outcome, stores};

/// The length of a meeting, and the time that a datagram takes.
const MEETING: Duration = Duration::from_secs(10);
const DELAY: Duration = Duration::from_millis(1);
const EPOCH: u64 = 1_800_000_000_000_000;

fn address(node: usize) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1 + node as u8], 7467))
}

fn start(node: usize, path: &Path, syncs: bool) -> Outcome<Rig> {
    let text = ["ann", "bob"][node];
    let (name, user) = (text.parse()?, stores::user(text));
    let (database, restored) = Database::open(path, name, u64::MAX, &user)?;
    let config = SessionConfig {
        addresses: [address(node)].into_iter().collect(),
        port: address(node).port(),
        peers: vec![address(1 - node).into()],
        suspect_after: Duration::from_secs(2),
        seed: node as u64,
        epoch: EPOCH,
        syncs,
        ..SessionConfig::new(name, Protection::Sealed(Box::new(NodeKeys::new(&user, name, [node as u8; 32]))))
    };
    Ok(Rig::start_from(config, database.into(), restored, Instant::ZERO))
}

/// Returns the bytes that sync adds to a meeting, in which it must bring so many messages.
pub(super) fn of_sync(stores: [&Path; 2], lacking: u64) -> Outcome<usize> {
    // The first meeting leaves addresses and keys in the stores.
    meet(stores, false)?;
    let without = meet(stores, false)?.bytes;
    let Meeting { bytes: with, fetched, .. } = meet(stores, true)?;
    if fetched != lacking {
        return Err(format!("sync has brought {fetched} messages instead of {lacking}").into());
    }
    Ok(with.checked_sub(without).ok_or("the two meetings differ in more than sync")?)
}

/// Returns how long the first meeting of two stores takes, and the median of five later ones.
pub(super) fn time_of_meetings(stores: [&Path; 2]) -> Outcome<(Duration, Duration)> {
    let first = meet(stores, true)?.time;
    let mut later = (0..5).map(|_| Ok(meet(stores, true)?.time)).collect::<Outcome<Vec<_>>>()?;
    later.sort_unstable();
    Ok((first, later[2]))
}

struct Meeting {
    /// The bytes of all datagrams.
    bytes: usize,
    /// The number of messages that sync has brought.
    fetched: u64,
    /// The real time that both sessions have taken after their start.
    time: Duration,
}

fn meet(stores: [&Path; 2], syncs: bool) -> Outcome<Meeting> {
    let mut nodes = [start(0, stores[0], syncs)?, start(1, stores[1], syncs)?];
    let began = std::time::Instant::now();
    let (mut now, mut bytes, mut fetched) = (Instant::ZERO, 0, 0);
    let mut under_way = VecDeque::<(usize, Vec<u8>)>::new();
    while now < Instant::ZERO + MEETING {
        now += DELAY;
        for (from, mut datagram) in std::mem::take(&mut under_way) {
            nodes[1 - from].session.handle_datagram(now, address(from), &mut datagram);
        }
        for (node, rig) in nodes.iter_mut().enumerate() {
            if rig.session.poll_timeout().is_some_and(|wakeup| wakeup.at <= now) {
                rig.session.handle_timeout(now);
            }
            while let Some(event) = rig.poll_event(now) {
                fetched +=
                    u64::from(matches!(event, SessionEvent::Message(arrival) if arrival.origin.is_synced()));
            }
            while rig.take_task().is_some() {
                let replies = rig.write(now + Duration::from_micros(EPOCH), 1);
                rig.reply(now, replies);
            }
            while let Some(transmit) = rig.session.poll_transmit(now) {
                for datagram in transmit.datagrams() {
                    bytes += datagram.len();
                    under_way.push_back((node, datagram.to_vec()));
                }
            }
        }
    }
    Ok(Meeting { bytes, fetched, time: began.elapsed() })
}
