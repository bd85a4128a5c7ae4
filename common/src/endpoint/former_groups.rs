//! The memory of the groups that a node has left, in case it joins again.

use bytes::Bytes;

use crate::base::id::{GroupId, GroupName, MessageId};
use crate::base::limits::GROUPS_MAX;
use crate::base::logging;
use crate::base::recent::Recent;
use crate::group::{Group, Remembered};
use crate::multicast::Counters;

/// The state and the counters of the groups that this node has left last.
#[derive(Clone, Debug)]
pub(super) struct FormerGroups {
    states: Recent<GroupName, Remembered>,
    counters: Recent<GroupName, Counters>,
}

impl Default for FormerGroups {
    fn default() -> FormerGroups {
        FormerGroups { states: Recent::new(GROUPS_MAX), counters: Recent::new(GROUPS_MAX) }
    }
}

impl FormerGroups {
    /// Stores a former run's state of a group. If there are too many, the first ones stay.
    pub(super) fn restore(&mut self, group: GroupName, state: Remembered) {
        if self.states.iter().count() < GROUPS_MAX {
            self.states.insert(group, state);
        } else {
            logging::info!(
                "not remembering #{group}, beyond {GROUPS_MAX} groups: a join will bring its last messages again"
            );
        }
    }

    /// Stores what is left of a group. If there are too many, it replaces the oldest.
    pub(super) fn insert(&mut self, group: Group) {
        let name = group.name();
        let counters = self.counters(name).plus(group.counters());
        self.counters.insert(name, counters);
        self.states.insert(name, group.into_former());
    }

    /// Removes and returns the state with which a new stay in the group begins.
    pub(super) fn take(&mut self, group: GroupName) -> Option<Remembered> {
        self.states.remove(&group)
    }

    /// Makes the messages of a group that had one of the `earlier` ids those of the group `id`.
    pub(super) fn succeed(&mut self, group: GroupName, earlier: &[GroupId], id: GroupId) {
        if let Some(state) = self.states.get_mut(&group).filter(|state| earlier.contains(&state.former.group))
        {
            state.former.group = id;
        }
    }

    pub(super) fn replace(&mut self, group: GroupName, id: MessageId, payload: &Bytes) {
        let mut messages =
            self.states.get_mut(&group).into_iter().flat_map(|state| &mut state.former.messages);
        if let Some(message) = messages.find(|message| message.id == id) {
            (message.payload, message.proof) = (payload.clone(), None);
        }
    }

    pub(super) fn counters(&self, group: GroupName) -> Counters {
        self.counters.get(&group).copied().unwrap_or_default()
    }
}
