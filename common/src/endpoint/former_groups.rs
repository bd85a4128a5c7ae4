//! The memory of the groups that a node has left, in case it joins again.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::base::id::{GroupId, GroupName, MessageId};
use crate::base::limits::GROUPS_MAX;
use crate::group::{Former, Group};
use crate::multicast::Counters;

/// The state and the counters of groups that this node has left.
#[derive(Clone, Debug, Default)]
pub(super) struct FormerGroups {
    states: BTreeMap<GroupName, Former>,
    counters: BTreeMap<GroupName, Counters>,
}

impl FormerGroups {
    /// Stores a former run's state of a group. Does nothing if there are too many.
    pub(super) fn restore(&mut self, group: GroupName, state: Former) {
        if self.states.len() < GROUPS_MAX {
            self.states.insert(group, state);
        }
    }

    /// Stores what is left of a group. If there are too many, it replaces another one.
    pub(super) fn insert(&mut self, group: Group) {
        let name = group.name();
        let counters = self.counters(name).plus(group.counters());
        put(&mut self.counters, name, counters);
        put(&mut self.states, name, group.into_former());
    }

    /// Removes and returns the state with which a new stay in the group begins.
    pub(super) fn take(&mut self, group: GroupName) -> Option<Former> {
        self.states.remove(&group)
    }

    /// Makes the messages of a group that had one of the `earlier` ids those of the group `id`.
    pub(super) fn succeed(&mut self, group: GroupName, earlier: &[GroupId], id: GroupId) {
        if let Some(state) = self.states.get_mut(&group).filter(|state| earlier.contains(&state.group)) {
            state.group = id;
        }
    }

    pub(super) fn replace(&mut self, group: GroupName, id: MessageId, payload: &Bytes) {
        let mut messages = self.states.get_mut(&group).into_iter().flat_map(|state| &mut state.messages);
        if let Some(message) = messages.find(|message| message.id == id) {
            (message.payload, message.proof) = (payload.clone(), None);
        }
    }

    pub(super) fn counters(&self, group: GroupName) -> Counters {
        self.counters.get(&group).copied().unwrap_or_default()
    }
}

fn put<T>(of: &mut BTreeMap<GroupName, T>, name: GroupName, value: T) {
    if of.len() >= GROUPS_MAX && !of.contains_key(&name) {
        of.pop_first();
    }
    of.insert(name, value);
}
