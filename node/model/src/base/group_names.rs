//! The user's groups, by the handles of commands and by the titles that screens show.

use std::collections::BTreeMap;

use decury::base::id::GroupName;

use super::short_text::Title;

/// The groups that the user is in, is joining, or has left.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupNames(BTreeMap<GroupName, NamedGroup>);

/// One of these groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamedGroup {
    pub title: Option<Title>,
    /// Whether only its history remains.
    pub is_left: bool,
}

impl GroupNames {
    /// Whether the user has a group with this handle.
    pub fn contains(&self, group: GroupName) -> bool {
        self.0.contains_key(&group)
    }

    /// Whether the user has no group at all.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the group with this handle.
    pub fn get(&self, group: GroupName) -> Option<&NamedGroup> {
        self.0.get(&group)
    }

    /// Returns a group for changing it. One that is new has no title.
    pub fn entry(&mut self, group: GroupName) -> &mut NamedGroup {
        self.0.entry(group).or_default()
    }

    /// Returns the groups in the order of their handles.
    pub fn iter(&self) -> impl Iterator<Item = (GroupName, &NamedGroup)> {
        self.0.iter().map(|(group, named)| (*group, named))
    }
}
