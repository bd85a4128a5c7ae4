//! Executes the user's commands for a group, as far as the group's state allows.

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::order::Order;

use super::state::{GroupState, JoinIntent};
use super::{GroupOutcome, Groups};
use crate::model::invitation::SECRET_NAME_MAX;
use crate::model::payload::group_codec;
use crate::model::{ErrorCode, Invitation, Notice, SessionEvent};
use crate::session::context::Core;
use crate::session::keeper::keep_check::NoStorage;

/// A command for a known group. It may not be possible yet.
#[derive(Clone, Debug)]
pub(crate) struct GroupCommand {
    pub(crate) re: Option<u64>,
    pub(crate) group: GroupName,
    pub(crate) action: GroupAction,
}

/// The operation on the group.
#[derive(Clone, Debug)]
pub(crate) enum GroupAction {
    Join(Option<Order>),
    Switch,
    Invite,
    Send(Bytes),
    Members,
    Why,
    Keep { is_on: bool },
    Leave,
}

/// The rest of a command, which involves other parts of the session.
#[must_use]
#[derive(Debug)]
pub(crate) enum GroupFollowUp {
    /// Nothing remains to do.
    Done,
    /// The line waits until this action is possible.
    Wait(GroupAction),
    /// Lines that wait may be possible now.
    Retry,
    /// A join has begun. [`Groups::explain_join`] follows its consequences.
    Joining(GroupOutcome),
    /// Subscribe to the group, which has this order, if its messages can be stored.
    Subscribe(Order),
    /// Leave the group, which this node is in.
    Leave,
    /// List the members of the group, which this node is in.
    ListOwnMembers,
    /// List the members of the group, which this node is not in.
    ListOtherMembers,
    /// Reject the line, with an error that says whether the group exists.
    Reject { leaves: bool },
}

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
            core.error(re, ErrorCode::NoCurrentGroup, text.to_owned());
        }
        group
    }

    /// Executes a command, if it is possible now.
    pub(crate) fn execute(&mut self, core: &mut Core, now: Instant, task: GroupCommand) -> GroupFollowUp {
        match self.get(task.group) {
            None => self.execute_outside(core, now, task),
            Some(&GroupState::Member { order, since, .. }) if core.journal.is_released(since) => {
                self.execute_inside(core, now, task, order)
            }
            Some(GroupState::Member { .. }) => GroupFollowUp::Wait(task.action),
            Some(_) => self.execute_in_transition(core, now, task),
        }
    }

    /// Handles a command for a group that is being joined or left.
    ///
    /// A request to join replaces an automatic one. The group can become current, so that text is queued for it.
    /// While no tracker has answered the join, the group can be forgotten. Everything else waits.
    fn execute_in_transition(&mut self, core: &mut Core, now: Instant, task: GroupCommand) -> GroupFollowUp {
        let GroupCommand { re, group, ref action } = task;
        if let GroupAction::Join(order) = *action
            && self.adopt(re, group, order)
        {
            self.ask_again(core, now, group);
            self.choose(core, re, group);
            self.explain_wait(core, group);
            return GroupFollowUp::Done;
        }
        match (action, self.get(group)) {
            // The next lines must wait for this group and must not go to the former one.
            (GroupAction::Switch, Some(state)) if state.is_joining() => {
                self.switch(core, re, group);
                GroupFollowUp::Done
            }
            (GroupAction::Leave, Some(GroupState::Waiting(_))) => {
                self.forget(core, re, group);
                GroupFollowUp::Retry
            }
            _ => GroupFollowUp::Wait(task.action),
        }
    }

    fn execute_outside(&mut self, core: &mut Core, now: Instant, task: GroupCommand) -> GroupFollowUp {
        let GroupCommand { re, group, action } = task;
        match action {
            GroupAction::Join(_) if group.is_alias() => {
                let text = format!("#{group} is a secret group; ask one of its members for an invitation");
                core.error(re, ErrorCode::NotInvited, text);
                GroupFollowUp::Done
            }
            GroupAction::Join(order) => {
                self.choose(core, re, group);
                let intent = JoinIntent { re, order, is_misled: false };
                GroupFollowUp::Joining(self.join(core, now, group, intent))
            }
            GroupAction::Leave if core.journal.returns_to(group) => {
                self.forget(core, re, group);
                GroupFollowUp::Retry
            }
            GroupAction::Send(_) | GroupAction::Keep { .. } => {
                core.not_a_member(re, group);
                GroupFollowUp::Done
            }
            GroupAction::Members => GroupFollowUp::ListOtherMembers,
            GroupAction::Switch | GroupAction::Why | GroupAction::Invite => {
                GroupFollowUp::Reject { leaves: false }
            }
            GroupAction::Leave => GroupFollowUp::Reject { leaves: true },
        }
    }

    fn execute_inside(
        &mut self,
        core: &mut Core,
        now: Instant,
        task: GroupCommand,
        order: Order,
    ) -> GroupFollowUp {
        let GroupCommand { re, group, action } = task;
        match action {
            GroupAction::Join(wanted) => {
                self.switch(core, re, group);
                core.compare_orders(re, group, order, wanted);
            }
            GroupAction::Switch => self.switch(core, re, group),
            GroupAction::Invite => {
                let text = core.invitation(group, order).to_string();
                core.emit(SessionEvent::Invite { re, group, text });
            }
            GroupAction::Send(text) => {
                if let Some(text) = self.send(core, now, re, group, text) {
                    return GroupFollowUp::Wait(GroupAction::Send(text));
                }
            }
            GroupAction::Keep { is_on: true } => return GroupFollowUp::Subscribe(order),
            GroupAction::Keep { is_on: false } if core.config.is_guest => {
                let (code, text) = NoStorage::Guest.error(group);
                core.error(re, code, text);
            }
            GroupAction::Keep { is_on: false } => {
                let action = GroupAction::Send(group_codec::encode_subscription(None));
                return self.execute(core, now, GroupCommand { re, group, action });
            }
            GroupAction::Members => return GroupFollowUp::ListOwnMembers,
            GroupAction::Why => {
                let waiting = core.endpoint.held(group);
                core.emit(SessionEvent::Held { re, group, waiting });
            }
            GroupAction::Leave => return GroupFollowUp::Leave,
        }
        GroupFollowUp::Done
    }

    /// Explains why a line for this group waits, if the wait may be long.
    pub(crate) fn explain_wait(&self, core: &mut Core, group: GroupName) {
        if core.lacks_tracker()
            && matches!(self.get(group), Some(GroupState::Asking(_) | GroupState::Waiting(_)))
        {
            core.notice(None, Notice::NotInYet { group });
        }
    }

    /// Informs the user if a request to join waits for a tracker.
    pub(crate) fn explain_join(&self, core: &mut Core, re: Option<u64>, group: GroupName) {
        let is_asking = matches!(self.get(group), Some(GroupState::Asking(_)));
        if re.is_some() && is_asking && core.lacks_tracker() {
            core.notice(None, Notice::TrackerAwaited { group: Some(group) });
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
        if self.get(group).is_none() {
            core.secrets.create(group, order.unwrap_or_default());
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
        if self.get(group).is_none() {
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
    pub(crate) fn join_invited(
        &mut self,
        core: &mut Core,
        now: Instant,
        re: Option<u64>,
        invitation: &Invitation,
    ) -> GroupOutcome {
        let &Invitation { inviter, group, order, ref addresses, .. } = invitation;
        self.choose(core, re, group);
        let intent = JoinIntent { re, order: Some(order), is_misled: false };
        let contact = NodeContact { incarnation: inviter, addresses: addresses.iter().copied().collect() };
        self.join_through(core, now, group, intent, contact)
    }
}
