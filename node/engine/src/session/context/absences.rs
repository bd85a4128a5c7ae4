//! A user who returns to a secret group gets nothing that was written while she was out.
//!
//! Her old invitation still works, since leaving changes no key, and members send their recent messages to whoever enters. So her
//! own node passes over them. The absence lasts until she has first caught up with a member, and ends above all that it has brought.

use std::collections::BTreeMap;

use decury::base::id::GroupName;
use decury::endpoint::StoredMessage;
use decury_model::groups::conversation::GroupIdentity;
use decury_model::messages::times::Times;
use decury_model::{Chat, JournalRecord, Origin, Restored, payload};

use super::Core;

/// The end of an absence that still lasts.
const LASTING: u64 = u64::MAX;

/// For each group to which the user has returned, the lowest sort time after her absence.
#[derive(Clone, Debug)]
pub(super) struct Absences(BTreeMap<GroupName, u64>);

impl Absences {
    pub(super) fn new(restored: &mut Restored) -> Absences {
        Absences(std::mem::take(&mut restored.absences))
    }

    /// Changes as the store does.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match *record {
            JournalRecord::Absence { group, until: Some(until) } => _ = self.0.insert(group, until),
            JournalRecord::Absence { group, until: None } | JournalRecord::Left { group } => {
                _ = self.0.remove(&group)
            }
            _ => {}
        }
    }
}

impl Core {
    /// Notes whether the group that the user is about to enter is a secret one that she has left.
    pub(crate) fn note_entering(&mut self, group: GroupName) {
        let identity = GroupIdentity::new(self.public_name(group), self.secrets.key(group));
        let is_back_elsewhere = self.secrets.present_id(group).is_some_and(|id| self.devices.are_in(id));
        let is_return =
            identity.key.is_some() && self.find_history(&identity).is_some() && !is_back_elsewhere;
        let until = is_return.then_some(LASTING);
        if self.absences.0.get(&group).copied() != until {
            self.append(JournalRecord::Absence { group, until });
        }
    }

    /// Ends an absence, now that this node has caught up with a member. Sync begins at the same time.
    pub(super) fn end_absence(&mut self, group: GroupName) {
        if self.absences.0.get(&group) == Some(&LASTING) {
            let sort_time = self.sort_times.above_past(group);
            self.append(JournalRecord::Absence { group, until: Some(sort_time) });
            self.append(JournalRecord::Horizon { chat: Chat::Group(group), sort_time });
        }
    }

    /// Whether another member has written a message while the user was out. A deletion has no text, and may concern what she has.
    pub(super) fn is_from_absence(
        &self,
        chat: Chat,
        origin: Origin,
        (message, times): &(StoredMessage, Times),
    ) -> bool {
        let Some(&until) = chat.group().and_then(|group| self.absences.0.get(&group)) else { return false };
        origin == Origin::CaughtUp
            && times.sort_time < Some(until)
            && message.from != self.config.name
            && payload::withdrawn_by(chat, &message.payload).is_none()
            && payload::group_codec::subscription(&message.payload).is_none()
    }
}
