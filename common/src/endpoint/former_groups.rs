//! The memory of the groups that a node has left, in case it joins again.

use bytes::Bytes;

use crate::base::id::{GroupId, GroupName, MessageId};
use crate::base::limits::GROUPS_MAX;
use crate::base::logging;
use crate::base::recent::Recent;
use crate::group::{Counts, Group, Remembered, StoredMessage};

/// The state and the counters of the groups that this node has left last.
#[derive(Clone, Debug)]
pub(super) struct FormerGroups {
    states: Recent<GroupName, Remembered>,
    counts: Recent<GroupName, Counts>,
    /// The sum for all groups that the node has left, which forgets none.
    total: Counts,
}

impl Default for FormerGroups {
    fn default() -> FormerGroups {
        FormerGroups {
            states: Recent::new(GROUPS_MAX),
            counts: Recent::new(GROUPS_MAX),
            total: Counts::default(),
        }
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
        self.total = self.total + group.counts();
        self.counts.insert(name, self.counts(name) + group.counts());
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

    pub(super) fn remove(&mut self, group: GroupName, matches: &dyn Fn(&StoredMessage) -> bool) {
        if let Some(state) = self.states.get_mut(&group) {
            state.former.messages.retain(|message| !matches(message));
        }
    }

    pub(super) fn counts(&self, group: GroupName) -> Counts {
        self.counts.get(&group).copied().unwrap_or_default()
    }

    pub(super) fn total(&self) -> Counts {
        self.total
    }
}
