//! The state of a tracker in numbers, for its operator.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackerStatus {
    /// Time since the tracker's start, in seconds.
    pub uptime_s: u64,
    /// Open connections.
    pub connections: u64,
    /// Users who are signed in.
    pub users: u64,
    /// Users with accounts.
    pub accounts: u64,
    pub groups: u64,
    /// Messages in all mailboxes.
    pub waiting_messages: u64,
    /// Bytes of these messages.
    pub waiting_bytes: u64,
    /// Requests since the start.
    pub requests: u64,
    /// Bytes relayed between nodes since the start.
    pub relayed_bytes: u64,
    /// Changes since the start that the disk did not take.
    pub failed_changes: u64,
}

impl TrackerStatus {
    /// Returns the numbers with their names and meanings, as Prometheus knows them.
    pub fn figures(&self) -> [(&'static str, &'static str, u64); 10] {
        [
            ("uptime_seconds", "Time since the tracker's start.", self.uptime_s),
            ("connections", "Open connections.", self.connections),
            ("users", "Users who are signed in.", self.users),
            ("accounts", "Users with accounts.", self.accounts),
            ("groups", "Groups.", self.groups),
            ("waiting_messages", "Messages in all mailboxes.", self.waiting_messages),
            ("waiting_bytes", "Bytes of the messages in all mailboxes.", self.waiting_bytes),
            ("requests_total", "Requests since the start.", self.requests),
            ("relayed_bytes_total", "Bytes relayed between nodes since the start.", self.relayed_bytes),
            ("failed_changes_total", "Changes that the disk did not take.", self.failed_changes),
        ]
    }
}

/// The status, and the counters that only a monitor needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackerMetrics {
    pub status: TrackerStatus,
    /// Sign-ins since the start that were refused.
    pub refused_sign_ins: u64,
    /// Users since the start whose leases have run out.
    pub lapsed_leases: u64,
}

impl TrackerMetrics {
    /// Returns the numbers with their names and meanings, as Prometheus knows them.
    pub fn figures(&self) -> impl Iterator<Item = (&'static str, &'static str, u64)> {
        self.status.figures().into_iter().chain([
            ("refused_sign_ins_total", "Sign-ins that were refused.", self.refused_sign_ins),
            (
                "lapsed_leases_total",
                "Users who were dropped because their leases ran out.",
                self.lapsed_leases,
            ),
        ])
    }
}
