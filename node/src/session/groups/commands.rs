//! Checks and starts the user's requests to join a group.

use decury::base::id::GroupName;
use decury::base::member::NodeContact;
use decury::order::Order;

use super::Groups;
use crate::model::invitation::SECRET_NAME_MAX;
use crate::model::{ErrorCode, Invitation, Notice};
use crate::session::context::{Core, GroupState, JoinIntent};

impl Groups {
    /// Returns the group that a line means, by default the current one. Rejects the line if there is none.
    pub(crate) fn target(
        &self,
        core: &mut Core,
        re: Option<u64>,
        group: Option<GroupName>,
    ) -> Option<GroupName> {
        let group = group.or(self.current());
        if group.is_none() {
            let text = "no current group; use !j GROUP to join one, or !w GROUP to switch";
            core.error(re, ErrorCode::NoCurrentGroup, text);
        }
        group
    }

    /// Joins a group that this node has nothing to do with yet, and makes it current.
    pub(crate) fn join_on_request(&mut self, core: &mut Core, group: GroupName, intent: JoinIntent) {
        if group.is_alias() {
            let text = format!("#{group} is a secret group; ask one of its members for an invitation");
            return core.error(intent.re, ErrorCode::NotInvited, text);
        }
        self.choose(core, intent.re, group);
        if !core.returns_to(group) {
            self.end_pending(core, group);
        }
        self.join(core, group, intent);
        if intent.re.is_some()
            && matches!(core.groups.get(group), Some(GroupState::Asking(_)))
            && core.lacks_tracker()
            && !self.is_independent(core, group)
        {
            core.notice(None, Notice::TrackerAwaited { group: Some(group) });
        }
    }

    /// Explains why a line for this group waits, if the wait may be long.
    pub(crate) fn explain_wait(&self, core: &mut Core, group: GroupName) {
        if core.lacks_tracker()
            && matches!(core.groups.get(group), Some(GroupState::Asking(_) | GroupState::Waiting(_)))
        {
            core.notice(None, Notice::NotInYet { group });
        }
    }

    /// Creates the key of a secret group, unless this node is in it. Returns false if it rejects the line.
    #[must_use]
    pub(crate) fn create_key(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        group: GroupName,
        order: Option<Order>,
    ) -> bool {
        if group.as_str().len() > SECRET_NAME_MAX {
            let text = format!("the name of a secret group has at most {SECRET_NAME_MAX} characters");
            core.error(re, ErrorCode::BadName, text);
            return false;
        }
        if core.groups.get(group).is_none() {
            core.secrets.create(group, order.unwrap_or_default(), core.me);
        } else if !core.secrets.contains(group) {
            self.refuse_second(core, re, group);
            return false;
        }
        true
    }

    /// Takes the key of an invitation, unless this node is in the group. Returns false if it rejects the line.
    #[must_use]
    pub(crate) fn accept_key(&mut self, core: &mut Core, re: Option<u64>, invitation: &Invitation) -> bool {
        let &Invitation { group, order, key, .. } = invitation;
        if core.groups.get(group).is_none() {
            core.secrets.set(group, key, order);
        } else if core.secrets.key(group) != key {
            self.refuse_second(core, re, group);
            return false;
        }
        true
    }

    /// Rejects a join because this node is in another group of that name.
    fn refuse_second(&self, core: &mut Core, re: Option<u64>, group: GroupName) {
        let text = format!("you are in another group called #{group}; leave it first, with !e {group}");
        core.error(re, ErrorCode::AlreadyJoined, text);
    }

    /// Joins the group of an invitation through the node that wrote it.
    pub(crate) fn join_invited(&mut self, core: &mut Core, re: Option<u64>, invitation: &Invitation) {
        let &Invitation { inviter, group, order, ref addresses, .. } = invitation;
        self.choose(core, re, group);
        self.begin_pending(core, invitation);
        let intent = JoinIntent::new(re, Some(order));
        let contact = NodeContact { incarnation: inviter, addresses: addresses.iter().copied().collect() };
        self.join_through(core, group, intent, contact)
    }
}
