//! The users who get a group's messages from a mailbox too.
//!
//! A node reads its mailbox whenever the tracker answers, so these messages may come after live ones. Letters may have
//! gaps, which are reported, filled later, and meanwhile passed on to other members.

use std::collections::BTreeSet;

use decury::base::id::GroupName;

use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::host_id::HostId;

#[derive(Clone, Debug, Default)]
pub(super) struct MailReaders(BTreeSet<(GroupName, HostId)>);

impl MailReaders {
    pub(super) fn observe(&mut self, record: &HistoryRecord) {
        if let HostEvent::Keeps(group) = record.event {
            self.0.insert((group, record.host));
        }
    }

    pub(super) fn contains(&self, group: GroupName, host: HostId) -> bool {
        self.0.contains(&(group, host))
    }

    pub(super) fn are_in(&self, group: GroupName) -> bool {
        self.0.iter().any(|(of, _)| *of == group)
    }
}
