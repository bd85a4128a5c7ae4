//! Places in groups, if several trackers share one store.
//!
//! News of a join takes a moment, so two trackers could give away the same place. Therefore each group has a **place
//! list** in the store: the users who had a place after the last join. A join replaces the list, on the condition that its
//! tracker knows the current one. It drops a user only if it also knows that user's current entry. Otherwise the store
//! returns what the tracker has missed, and the tracker decides again.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName, UserName};
use decury::base::list::List;
use decury::order::Order;

use super::{Directory, SessionId};
use crate::protocol::messages::GroupReport;
use crate::store::StoreChange;

/// The first part of a place list's key in the store. The group's name follows.
pub(super) const PLACE_LIST: &str = "group/";

type PlaceList = BTreeSet<UserName>;

/// The store's place lists, and the joins on their way there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SharedGroups {
    lists: BTreeMap<GroupName, PlaceList>,
    /// The users whose joins wait for the store.
    joining: BTreeMap<(GroupName, SessionId), UserName>,
    /// Groups whose place lists may be of no more use.
    changed: BTreeSet<GroupName>,
}

impl SharedGroups {
    /// Handles an entry of the store. Returns false if it is invalid.
    pub(super) fn handle_stored(&mut self, group: &str, value: Option<&[u8]>) -> bool {
        let list = value.map(postcard::from_bytes::<PlaceList>).transpose();
        let (Ok(group), Ok(list)) = (group.parse(), list) else { return false };
        match list {
            Some(list) => _ = self.lists.insert(group, list),
            None => _ = self.lists.remove(&group),
        }
        self.note_change(group);
        true
    }

    /// Notes that a group may have ended.
    pub(super) fn note_change(&mut self, group: GroupName) {
        if self.lists.contains_key(&group) {
            self.changed.insert(group);
        }
    }

    /// Returns the keys of all place lists in the store.
    pub(super) fn keys(&self) -> impl Iterator<Item = String> {
        self.lists.keys().map(|group| format!("{PLACE_LIST}{group}"))
    }

    /// Returns the users whose joins of a group wait for the store. It may have given them their places already.
    pub(super) fn joining(&self, group: GroupName) -> impl Iterator<Item = UserName> {
        self.joining.range((group, SessionId(0))..=(group, SessionId(u64::MAX))).map(|(_, name)| *name)
    }
}

impl Directory {
    /// Returns the change that reserves a place in a group; `None` if the join needs none, or is to be refused.
    ///
    /// [`Directory::end_join`] must follow it.
    pub fn plan_join(
        &mut self,
        session: SessionId,
        group: GroupName,
        order: Option<Order>,
    ) -> Option<StoreChange> {
        let name = *self.sessions.get(&session)?;
        let known = self.groups.get(&group);
        if known.is_some_and(|known| known.has(name)) || self.may_join(name, group).is_err() {
            return None;
        }
        let order = known.map_or(order.unwrap_or_default(), |known| known.order);
        let place = GroupReport { group, id: GroupId::of(group, order), order, members: List::new() };
        let mut change = self.plan_place(name, place)?;
        self.shared_groups.joining.insert((group, session), name);
        let StoreChange { expected, writes, .. } = self.list_change(group, &self.taken_places(group));
        change.expected.extend(expected);
        change.writes.extend(writes);
        Some(change)
    }

    /// Handles the end of a change of [`Directory::plan_join`]. Unless the join is applied now, its place is free again.
    pub fn end_join(&mut self, session: SessionId, group: GroupName) {
        if let Some(name) = self.shared_groups.joining.remove(&(group, session)) {
            self.end_sharing(name, false);
            self.shared_groups.note_change(group);
        }
    }

    /// Returns the changes that remove the place lists of groups that have ended.
    pub fn plan_list_removals(&mut self) -> Vec<StoreChange> {
        let mut ended = std::mem::take(&mut self.shared_groups.changed);
        ended.retain(|group| self.shared_groups.lists.contains_key(group));
        ended.retain(|group| !self.has_group(*group) && self.taken_places(*group).is_empty());
        ended.into_iter().map(|group| self.list_change(group, &PlaceList::new())).collect()
    }

    /// Returns the change of a group's place list to `new`. An empty one is removed.
    fn list_change(&self, group: GroupName, new: &PlaceList) -> StoreChange {
        let encode = |list: &PlaceList| postcard::to_stdvec(list).unwrap_or_default();
        let old = self.shared_groups.lists.get(&group);
        let value = (!new.is_empty()).then(|| encode(new));
        let mut change = StoreChange::of(format!("{PLACE_LIST}{group}"), old.map(encode), value);
        let dropped = old.into_iter().flat_map(|old| old.difference(new));
        change.expected.extend(dropped.map(|name| self.shared.entry(*name)));
        change
    }
}
