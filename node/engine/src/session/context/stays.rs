//! The user's stays in groups, for the program around the session. Its doors and visits last only as long as these.

use decury_model::groups::stay::{self, Stay, Stays};
use decury_model::{JournalRecord, Restored};

#[derive(Clone, Debug)]
pub(crate) struct OwnStays {
    pub(crate) of: Stays,
    begun: u64,
}

impl OwnStays {
    pub(super) fn new(restored: &Restored) -> OwnStays {
        OwnStays { of: stay::restore(restored), begun: 0 }
    }

    /// Changes as the store does. Quitting leaves no record, and so ends no stay.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match *record {
            JournalRecord::Joined { group, .. } if !matches!(self.of.get(&group), Some(Stay::Lasting(_))) => {
                self.begun += 1;
                self.of.insert(group, Stay::Lasting(self.begun));
            }
            JournalRecord::Left { group } => _ = self.of.insert(group, Stay::Over),
            _ => {}
        }
    }
}
