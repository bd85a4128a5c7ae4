//! A user who returns to a secret group gets nothing that was written while she was out, on any of her computers.
//!
//! Her old invitation still works, since leaving changes no key, and members give their messages to whoever enters. So her own
//! node passes over them. An absence is the sort time at which it has ended, and the later one always wins. A computer learns it
//! in one of three ways:
//!
//! 1. She returns on this computer. The absence lasts until she has first caught up with a member.
//! 2. Another computer of hers says so, before it names the group.
//! 3. A member shows her own signed return, to a computer that has slept through it all (`facts/history_gate.rs`).
//!
//! An absence has no beginning. What she had before it comes from her other computers, which it does not limit.

use std::collections::{BTreeMap, VecDeque};

use decury::base::id::{GroupName, Incarnation};
use decury::base::limits::GROUPS_MAX;
use decury::endpoint::StoredMessage;
use decury_model::groups::conversation::GroupIdentity;
use decury_model::messages::times::Times;
use decury_model::{Chat, JournalRecord, Origin, Restored, payload};

use super::Core;

/// The end of an absence that still lasts.
pub(crate) const LASTING: u64 = u64::MAX;

#[derive(Clone, Debug)]
pub(super) struct Absences {
    /// For each group to which the user has returned, the lowest sort time after her absence.
    ends: BTreeMap<GroupName, u64>,
    /// The same for the groups that this computer has yet to enter, the latest last.
    announced: VecDeque<(GroupIdentity, u64)>,
}

impl Absences {
    pub(super) fn new(restored: &mut Restored) -> Absences {
        Absences { ends: std::mem::take(&mut restored.absences), announced: VecDeque::new() }
    }

    /// Changes as the store does.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match *record {
            JournalRecord::Absence { group, until: Some(until) } => _ = self.ends.insert(group, until),
            JournalRecord::Absence { group, until: None } | JournalRecord::Left { group } => {
                _ = self.ends.remove(&group)
            }
            _ => {}
        }
    }

    fn take_announced(&mut self, identity: &GroupIdentity) -> Option<u64> {
        let place = self.announced.iter().position(|(its, _)| its.is_same(identity))?;
        self.announced.remove(place).map(|(_, end)| end)
    }
}

impl Core {
    /// Returns the lowest sort time after the user's last absence from a group.
    pub(crate) fn absence_end(&self, group: GroupName) -> Option<u64> {
        self.absences.ends.get(&group).copied()
    }

    fn identity_now(&self, group: GroupName) -> GroupIdentity {
        GroupIdentity::new(self.public_name(group), self.secrets.key(group))
    }

    /// Saves the absence from a group that this computer is about to enter, if there is one.
    ///
    /// `chosen_at` is the date at which the user has joined it on another computer.
    pub(crate) fn note_entering(&mut self, group: GroupName, chosen_at: Option<u64>) {
        let identity = self.identity_now(group);
        let has_left = identity.key.is_some() && self.find_history(&identity).is_some();
        let announced = self.absences.take_announced(&identity);
        let until = match chosen_at {
            _ if !has_left => announced,
            Some(at) => announced.or(Some(at.min(self.time_of_day()))),
            None => Some(LASTING),
        };
        if self.absence_end(group) != until {
            self.append(JournalRecord::Absence { group, until });
        }
    }

    /// Notes that the user has returned to a secret group, no earlier than at this sort time.
    pub(crate) fn note_return(&mut self, identity: &GroupIdentity, end: u64) {
        match self.find_conversation(|own| own.identity.is_same(identity)) {
            Some(group) if self.returns_to(group) => self.prolong_absence(group, end),
            _ => self.announce_absence(identity.clone(), end),
        }
    }

    /// Does the same for a group that this computer is in, or is entering.
    pub(crate) fn prolong_absence(&mut self, group: GroupName, end: u64) {
        if !self.secrets.contains(group) {
            return;
        }
        if !self.returns_to(group) {
            self.announce_absence(self.identity_now(group), end);
        } else if self.absence_end(group) < Some(end) {
            self.append(JournalRecord::Absence { group, until: Some(end) });
        }
    }

    fn announce_absence(&mut self, identity: GroupIdentity, end: u64) {
        let known = self.absences.take_announced(&identity).unwrap_or(0);
        if self.absences.announced.len() == GROUPS_MAX {
            self.absences.announced.pop_front();
        }
        self.absences.announced.push_back((identity, end.max(known)));
    }

    /// Ends an absence, now that one of the user's computers has caught up with a member.
    ///
    /// That member may lack what others have written about her, so it ends no earlier than now.
    pub(super) fn end_absence(&mut self, group: GroupName) {
        if self.absence_end(group) != Some(LASTING) {
            return;
        }
        let end =
            self.by_slowest_clock(group, None, self.time_of_day()).max(self.sort_times.above_past(group));
        self.append(JournalRecord::Absence { group, until: Some(end) });
    }

    /// Converts a date of this computer to the slowest clock in a group's view, or of the member who is about to let it in.
    ///
    /// Otherwise a clock that is ahead would hide the messages after the user's return.
    pub(crate) fn by_slowest_clock(
        &self,
        group: GroupName,
        doorkeeper: Option<Incarnation>,
        date: u64,
    ) -> u64 {
        let members = self.view(group).into_iter().flat_map(|view| view.members);
        let nodes = members.map(|member| member.id.incarnation).chain(doorkeeper);
        let clocks = nodes.filter_map(|node| self.endpoint.time_of_day_at(self.now, node));
        let own = self.time_of_day();
        let lead = own - clocks.fold(own, u64::min);
        date.saturating_sub(lead)
    }

    /// Whether another member has written a message while the user was out. A deletion has no text, and may concern what she has.
    pub(super) fn is_from_absence(
        &self,
        chat: Chat,
        origin: Origin,
        (message, times): &(StoredMessage, Times),
    ) -> bool {
        let Some(until) = chat.group().and_then(|group| self.absence_end(group)) else { return false };
        origin == Origin::CaughtUp
            && times.sort_time < Some(until)
            && message.from != self.config.name
            && payload::withdrawn_by(chat, &message.payload).is_none()
            && payload::group_codec::subscription(&message.payload).is_none()
    }
}
