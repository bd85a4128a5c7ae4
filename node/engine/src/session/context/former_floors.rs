//! Keeps the members' floors in the groups that the user has left.
//!
//! Her messages stay when she leaves. If she returns, the members whom she knew are no newcomers to them, and she may be the last
//! who can hand them over. The floors go by the group's id, so they end with its key, which each removal changes.

use std::collections::BTreeMap;

use decury::base::id::{GroupId, GroupName};
use decury::identity::UserKey;
use decury_model::groups::roster::{Floors, ROSTER_ENTRIES};
use decury_model::{JournalRecord, Restored};

use super::Core;

#[derive(Clone, Debug)]
pub(super) struct FormerFloors(BTreeMap<GroupId, Floors>);

impl FormerFloors {
    pub(super) fn new(restored: &mut Restored) -> FormerFloors {
        FormerFloors(std::mem::take(&mut restored.former_floors))
    }
}

impl Core {
    /// Saves the floors of a group that the user is about to leave.
    pub(super) fn keep_floors(&mut self, group: GroupName) {
        let Some(id) = self.rosters.id(group) else { return };
        let mut floors =
            Floors::from_iter(self.rosters.entries(group).filter_map(|(key, it)| Some((key, it.floor?))));
        // She may not have heard of everyone again since her last return.
        for (key, floor) in self.former_floors.0.remove(&id).unwrap_or_default() {
            if floors.len() < ROSTER_ENTRIES {
                floors.entry(key).or_insert(floor);
            }
        }
        if !floors.is_empty() {
            self.former_floors.0.insert(id, floors.clone());
            self.append(JournalRecord::FormerFloors { group: id, floors });
        }
    }

    /// Returns the floor that a member had when the user last left the group.
    pub(super) fn former_floor(&self, group: GroupName, key: UserKey) -> Option<u64> {
        self.former_floors.0.get(&self.rosters.id(group)?)?.get(&key).copied()
    }
}
