//! What the application decides about single groups: their names among peers, whether they are announced, the users whom
//! they exclude, and whether their events wait.

use std::collections::{BTreeMap, BTreeSet};

use super::Endpoint;
use crate::base::id::{GroupName, Incarnation};
use crate::base::time::Instant;
use crate::channel::Channel;
use crate::identity::UserKey;

/// The rules of the groups that have any. Usually there are none.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupRules {
    public_names: BTreeMap<GroupName, GroupName>,
    shunned: BTreeMap<GroupName, BTreeSet<UserKey>>,
    pub(super) secluded: BTreeSet<GroupName>,
    pub(super) held: BTreeSet<GroupName>,
    /// The node of a shunned user that a group has last ignored, until the application asks.
    pub(super) turned_away: Option<(GroupName, Incarnation)>,
}

impl GroupRules {
    pub(super) fn public_name(&self, group: GroupName) -> GroupName {
        self.public_names.get(&group).copied().unwrap_or(group)
    }

    /// Whether a group exchanges no frames with this node.
    #[inline]
    pub(super) fn shuns(&self, group: GroupName, channel: &Channel, node: Incarnation) -> bool {
        let Some(shunned) = self.shunned.get(&group) else { return false };
        channel.certificate(node).is_some_and(|certificate| shunned.contains(&certificate.user))
    }

    #[inline]
    pub(super) fn shuns_any(&self) -> bool {
        !self.shunned.is_empty()
    }
}

impl Endpoint {
    /// Sets the name that peers have for a group. The application needs another one if two groups share that name.
    #[doc(hidden)]
    pub fn set_public_name(&mut self, group: GroupName, name: GroupName) {
        if name == group {
            self.rules.public_names.remove(&group);
        } else {
            self.rules.public_names.insert(group, name);
        }
    }

    /// Returns the name that peers have for a group.
    #[doc(hidden)]
    pub fn public_name(&self, group: GroupName) -> GroupName {
        self.rules.public_name(group)
    }

    /// Sets the open groups that are not announced, and that ignore what peers announce. Contacts still lead into them.
    #[doc(hidden)]
    pub fn seclude(&mut self, now: Instant, groups: BTreeSet<GroupName>) {
        self.rules.secluded = groups;
        self.send_listings(now);
        self.schedule.handle_command(now);
    }

    /// Makes a group neither hear nor answer the nodes of these users. Other members may still bring them into its view.
    #[doc(hidden)]
    pub fn shun(&mut self, group: GroupName, users: BTreeSet<UserKey>) {
        if users.is_empty() {
            self.rules.shunned.remove(&group);
        } else {
            self.rules.shunned.insert(group, users);
        }
    }

    /// Sets whether [`Endpoint::poll_event`] leaves a group's events where they are, as a slow application would.
    #[doc(hidden)]
    pub fn hold_events(&mut self, group: GroupName, is_on: bool) {
        if is_on {
            self.rules.held.insert(group);
        } else {
            self.rules.held.remove(&group);
        }
        if let Some(group) = self.group_mut(group) {
            group.hold_events(is_on);
        }
    }

    /// Returns the node of a shunned user that has tried to enter a group with the last datagram.
    #[doc(hidden)]
    pub fn take_turned_away(&mut self) -> Option<(GroupName, Incarnation)> {
        self.rules.quietly().turned_away.take()
    }
}
