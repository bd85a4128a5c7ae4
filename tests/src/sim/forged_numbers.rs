//! Finds the one harm of a forger that lasts: a private message's number that its receiver has kept over a restart.
//!
//! The receiver takes all lower numbers of that run of the sender for duplicates. With encryption, a sender can only
//! do this to its own messages.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::MemberId;

use super::host_event::{HistoryRecord, HostEvent};
use super::host_id::HostId;

#[derive(Clone, Debug, Default)]
pub(super) struct ForgedNumbers {
    /// The number of each sender's last private message.
    sent: BTreeMap<MemberId, u64>,
    /// The hosts whose last stored message of a sender has a higher number than that.
    deceived: BTreeSet<(HostId, MemberId)>,
    has_lasted: bool,
}

impl ForgedNumbers {
    pub(super) fn observe(&mut self, record: &HistoryRecord) {
        match record.event {
            HostEvent::PrivateSent { id, .. } => _ = self.sent.insert(id.sender, id.count),
            HostEvent::Stored { id } if self.sent.get(&id.sender).is_some_and(|last| *last < id.count) => {
                self.deceived.insert((record.host, id.sender));
            }
            HostEvent::Stored { id } => _ = self.deceived.remove(&(record.host, id.sender)),
            HostEvent::Killed => {
                self.has_lasted |= self.deceived.iter().any(|(host, _)| *host == record.host)
            }
            _ => {}
        }
    }

    /// Whether a host has ended with such a number on its disk.
    pub(super) fn has_lasted(&self) -> bool {
        self.has_lasted
    }
}
