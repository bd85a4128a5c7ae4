//! Counts the groups that each network has created.

use decury::base::address::IpNetwork;
use decury::base::id::GroupName;

use super::Directory;
use super::group::TrackedGroup;

impl Directory {
    /// Whether a group with this name exists.
    pub(crate) fn has_group(&self, group: GroupName) -> bool {
        self.groups.contains_key(&group)
    }

    /// Returns the number of existing groups that a network has created.
    pub(crate) fn groups_of(&self, network: IpNetwork) -> usize {
        self.created.get(&network).copied().unwrap_or(0)
    }

    /// Counts a group for a network, unless it counts for one already.
    pub(crate) fn note_creator(&mut self, group: GroupName, network: IpNetwork) {
        if let Some(known) = self.groups.get_mut(&group).filter(|known| known.creator.is_none()) {
            known.creator = Some(network);
            *self.created.entry(network).or_default() += 1;
        }
    }

    /// Stops counting a group that has ended.
    pub(super) fn forget_creator(&mut self, group: &TrackedGroup) {
        if let Some(network) = group.creator
            && let Some(count @ 2..) = self.created.remove(&network)
        {
            self.created.insert(network, count - 1);
        }
    }
}
