//! What the hosts of a run with requests share, and the contents of their messages.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury::endpoint::RequestNumber;

use crate::sim::HostId;
use crate::sim::people::Reached;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Faulty,
    /// No one begins a call.
    Quiet,
    /// Each new request must get its answer or its refusal, unless it is for the deaf member.
    Healthy,
}

/// What a member does with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    Answer,
    Decline,
    /// Its answer is a byte too large.
    Overflow,
    Ignore,
}

/// What has become of a request at one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Unread,
    Withdrawn,
    Read(Treatment),
}

#[derive(Debug, Default)]
pub(super) struct Journal {
    pub(super) phase: Phase,
    /// The member who reads nothing.
    pub(super) deaf: Option<HostId>,
    /// The number of each host's calls that wait for another member than the deaf one.
    pub(super) waiting: BTreeMap<HostId, usize>,
    /// Whether a call of each host has waited for room in its queue for the deaf member.
    pub(super) blocked: BTreeMap<HostId, bool>,
    pub(super) view_sizes: BTreeMap<HostId, usize>,
    pub(super) answers: u64,
    pub(super) messages: u64,
    pub(super) reached: Reached,
    /// The requests that have arrived, by their serial numbers and the nodes at which they have.
    pub(super) fates: BTreeMap<(u64, Incarnation), Fate>,
    /// The last request of each node that has arrived, and where.
    pub(super) latest: BTreeMap<Incarnation, (RequestNumber, Incarnation)>,
    /// The messages of the healthy phase that no one has read.
    pub(super) unread: BTreeSet<u64>,
    serials: u64,
}

impl Journal {
    pub(super) fn reach(&mut self, situation: &'static str) {
        *self.reached.entry(situation).or_default() += 1;
    }

    /// Returns a number that is unique in the run, and rises.
    pub(super) fn next_serial(&mut self) -> u64 {
        self.serials += 1;
        self.serials
    }
}

/// Returns a message or a request of this size. Only a request with a deadline may be ignored.
pub(super) fn content(serial: u64, has_deadline: bool, size: usize) -> Bytes {
    let mut content = serial.to_le_bytes().to_vec();
    content.push(has_deadline.into());
    content.resize(size.max(content.len()), 0);
    content.into()
}

pub(super) fn serial_of(content: &[u8]) -> u64 {
    content.first_chunk().copied().map_or(0, u64::from_le_bytes)
}

pub(super) fn has_deadline(content: &[u8]) -> bool {
    content.get(size_of::<u64>()) == Some(&1)
}

/// Returns the one true answer of a node to a request, which is also its reason for a refusal.
pub(super) fn reply_of(node: Incarnation, serial: u64) -> String {
    format!("{node} to {serial}")
}
