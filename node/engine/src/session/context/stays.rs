//! The user's stays in groups, for the program around the session. Its doors and visits last only as long as these.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury_model::groups::stay::{self, Stay, Stays};
use decury_model::messages::rows::{GroupChange, SystemLine};
use decury_model::{Chat, JournalRecord, Restored};

#[derive(Clone, Debug)]
pub(crate) struct OwnStays {
    pub(crate) of: Stays,
    /// The groups in which a removal has ended the stay, until the user deletes their messages.
    pub(crate) removed: BTreeSet<GroupName>,
    /// The ids that each of them had until then. No member answers an invitation with one of those.
    pub(super) void_ids: BTreeMap<GroupName, BTreeSet<GroupId>>,
    begun: u64,
}

impl OwnStays {
    pub(super) fn new(restored: &Restored) -> OwnStays {
        let ids_of = |group: &GroupName| Some((*group, restored.facts.get(group)?.own_ids.clone()));
        let void_ids = restored.removed.iter().filter_map(ids_of).collect();
        OwnStays { of: stay::restore(restored), removed: restored.removed.clone(), void_ids, begun: 0 }
    }

    /// Changes as the store does. Quitting leaves no record, and so ends no stay.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match *record {
            JournalRecord::Joined { group, .. } if !matches!(self.of.get(&group), Some(Stay::Lasting(_))) => {
                self.begun += 1;
                self.removed.remove(&group);
                self.void_ids.remove(&group);
                self.of.insert(group, Stay::Lasting(self.begun));
            }
            JournalRecord::Left { group } => _ = self.of.insert(group, Stay::Over),
            JournalRecord::Line { group, line: SystemLine::Change(GroupChange::Expelled(_)) } => {
                _ = self.removed.insert(group)
            }
            JournalRecord::Erased(Chat::Group(group), ..) => _ = self.removed.remove(&group),
            JournalRecord::Renamed { from, to } if self.removed.remove(&from) => {
                self.removed.insert(to);
                let ids = self.void_ids.remove(&from).unwrap_or_default();
                self.void_ids.insert(to, ids);
            }
            _ => {}
        }
    }
}
