//! The tracker's heartbeats: a node that stays silent for too long is taken out of its groups.
//!
//! TCP does not report a peer that has lost its power or its network. So the tracker is a failure detector with a timeout
//! (Coulouris et al., *Distributed Systems*, section 15.1). The time for which it believes in a node is called a *lease*.
//!
//! 1. A new connection gets a lease, of 15 seconds by default: [`Leases::open`].
//! 2. The node sends a heartbeat every 5 seconds (`client/timeouts.rs`). That renews the lease: [`Leases::renew`].
//! 3. If a lease runs out, the server closes the connection, and removes the node from all lists:
//!    [`Leases::poll_lapsed`].
//!
//! Any request counts as a heartbeat, so a busy node sends none. A node whose connection breaks keeps its name and its
//! places for one more lease, since it will usually connect again: [`Leases::await_return`].
//!
//! This decides only whom the tracker lists. The members of a group watch each other with heartbeats of their own, over
//! UDP (`common/src/mesh/contact.rs`), and go on without a tracker.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Wakeup;

use crate::stream_machine::StreamId;

/// The reason why a lease has run out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lapse {
    /// The connection is open, but no heartbeat has arrived.
    Silent,
    /// The connection was lost a lease ago.
    Lost,
}

/// The lease of an open connection.
#[derive(Clone, Copy, Debug)]
struct Lease {
    /// When the last heartbeat has arrived.
    heard_at: Instant,
    /// When to look at the lease next. That is never after its end.
    check_at: Instant,
}

/// The leases of all connections.
#[derive(Clone, Debug)]
pub(super) struct Leases {
    length: Duration,
    open: BTreeMap<StreamId, Lease>,
    /// The `check_at` of each open connection, sorted by time.
    checks: BTreeSet<(Instant, StreamId)>,
    /// The lost connections with the end of their leases. All leases are equally long, so this is sorted too.
    lost: VecDeque<(Instant, StreamId)>,
}

impl Leases {
    pub(super) fn new(length: Duration) -> Leases {
        Leases { length, open: BTreeMap::new(), checks: BTreeSet::new(), lost: VecDeque::new() }
    }

    /// Step 1. A client that never signs in needs a lease too, or it could hold a connection for ever.
    pub(super) fn open(&mut self, now: Instant, stream: StreamId) {
        debug_assert!(!self.open.contains_key(&stream), "no number of a connection is used twice");
        let check_at = now + self.length;
        self.open.insert(stream, Lease { heard_at: now, check_at });
        self.checks.insert((check_at, stream));
    }

    /// Step 2. The check stays where it is, and finds the new end then. So a heartbeat costs no sorting.
    pub(super) fn renew(&mut self, now: Instant, stream: StreamId) {
        if let Some(lease) = self.open.get_mut(&stream) {
            lease.heard_at = now;
        }
    }

    /// Returns when an open connection has last renewed its lease.
    pub(super) fn heard_at(&self, stream: StreamId) -> Option<Instant> {
        self.open.get(&stream).map(|lease| lease.heard_at)
    }

    /// Stops expecting heartbeats from a connection that has ended.
    pub(super) fn close(&mut self, stream: StreamId) {
        if let Some(lease) = self.open.remove(&stream) {
            self.checks.remove(&(lease.check_at, stream));
        }
    }

    /// Gives the user of a lost connection one more lease.
    pub(super) fn await_return(&mut self, now: Instant, stream: StreamId) {
        debug_assert!(!self.open.contains_key(&stream), "the connection has ended");
        self.lost.push_back((now + self.length, stream));
    }

    /// Step 3: returns a connection whose lease has run out.
    pub(super) fn poll_lapsed(&mut self, now: Instant) -> Option<(StreamId, Lapse)> {
        debug_assert_eq!(self.checks.len(), self.open.len(), "each open connection has one check");
        while let Some(&(_, stream)) = self.checks.first().filter(|(at, _)| *at <= now) {
            self.checks.pop_first();
            let Some(lease) = self.open.get_mut(&stream) else { continue };
            let until = lease.heard_at + self.length;
            if until <= now {
                self.open.remove(&stream);
                return Some((stream, Lapse::Silent));
            }
            // Checks at whole seconds share a wakeup. Only a client that is still silent then needs one for itself.
            let second = whole_second_before(until);
            lease.check_at = if second > now { second } else { until };
            self.checks.insert((lease.check_at, stream));
        }
        let &(_, stream) = self.lost.front().filter(|(at, _)| *at <= now)?;
        self.lost.pop_front();
        Some((stream, Lapse::Lost))
    }

    /// Returns when to call [`Leases::poll_lapsed`] next.
    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        let silence = self.checks.first().map(|&(at, _)| Wakeup { at, reason: "server: client timeout" });
        let lost = self.lost.front().map(|&(at, _)| Wakeup { at, reason: "server: a lease expires" });
        Wakeup::earliest(silence, lost)
    }
}

fn whole_second_before(time: Instant) -> Instant {
    Instant::from_micros(time.as_micros() / 1_000_000 * 1_000_000)
}
