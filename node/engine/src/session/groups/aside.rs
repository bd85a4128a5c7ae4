//! Stays in a view alone while another computer of the user has the user's place. The views merge once that one is gone.

use std::time::Duration;

use decury::base::id::GroupName;
use decury::endpoint::JoinGroup;

use super::Groups;
use crate::session::context::{Core, GroupState, JoinIntent, Leave, select};

const ASIDE_MIN: Duration = Duration::from_secs(3);
const ASIDE_MAX: Duration = Duration::from_secs(8);

/// Returns the time in which the members merge with the other computer, before they can find this one again.
///
/// If that computer has just restarted, they may wait for its former run until they suspect that.
pub(super) fn aside_for(core: &Core) -> Duration {
    (core.config.suspect_after * 3 / 2).clamp(ASIDE_MIN, ASIDE_MAX)
}

/// Whether another computer of the user is in the group that this node wants to join.
pub(super) fn is_elsewhere(core: &Core, group: GroupName, intent: JoinIntent) -> bool {
    intent.order.is_some_and(|order| core.devices.are_in(core.group_id(group, order)))
}

impl Groups {
    /// Leaves a view, in order to enter the group again alone.
    pub(crate) fn step_aside(&mut self, core: &mut Core, group: GroupName) {
        if let Some(&GroupState::Member { order, .. }) = core.groups.get(group) {
            self.aside_until.insert(group, core.now + aside_for(core));
            self.leave(core, group, Leave::Retry(JoinIntent::new(None, Some(order))));
        }
    }

    pub(crate) fn end_aside(&mut self, core: &mut Core, group: GroupName) {
        self.aside_until.remove(&group);
        if let Some(&GroupState::Asking(intent)) = core.groups.get(group) {
            self.join(core, group, intent);
        }
    }

    /// Stops asking for a place that another computer of the user turns out to have. The members would refuse only after seconds.
    pub(crate) fn handle_own_status(&mut self, core: &mut Core) {
        for group in select(&core.groups.0, GroupState::is_joining) {
            match core.groups.get(group) {
                Some(&GroupState::Joining { intent, id, order, .. })
                    if !intent.is_alone && core.devices.are_in(id) =>
                {
                    self.leave(core, group, Leave::Retry(JoinIntent { order: Some(order), ..intent }));
                }
                Some(&(GroupState::Asking(intent) | GroupState::Waiting(intent)))
                    if is_elsewhere(core, group, intent) =>
                {
                    self.join(core, group, intent);
                }
                _ => {}
            }
        }
    }

    /// Founds a group whose order is known.
    pub(super) fn enter_alone(&mut self, core: &mut Core, group: GroupName, intent: JoinIntent) {
        let order = intent.order.unwrap_or_default();
        let id = core.group_id(group, order);
        let contacts = core.find_group(group, Some(order)).map(|found| found.contacts).unwrap_or_default();
        let join = JoinGroup { name: group, id, order, contacts: Vec::new() };
        self.enter(core, JoinIntent { is_alone: true, ..intent }, join);
        core.endpoint.add_contacts(core.now, group, &contacts);
    }
}
