//! Stays in a view alone while another computer of the user has the user's place. The views merge once that one is gone.

use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::endpoint::JoinGroup;

use super::state::{GroupState, JoinIntent, Leave};
use super::{Groups, select};
use crate::session::context::Core;

/// The time in which the members merge with the other computer, before they can find this one again.
const ASIDE_FOR: Duration = Duration::from_secs(3);

/// Whether another computer of the user is in the group that this node wants to join.
pub(super) fn is_elsewhere(core: &Core, group: GroupName, intent: JoinIntent) -> bool {
    intent.order.is_some_and(|order| core.devices.are_in(core.secrets.id(group, order)))
}

impl Groups {
    /// Leaves a view, in order to enter the group again alone.
    pub(crate) fn step_aside(&mut self, core: &mut Core, now: Instant, group: GroupName) {
        if let Some(&GroupState::Member { order, .. }) = self.get(group) {
            self.aside_until.insert(group, now + ASIDE_FOR);
            self.leave(core, now, group, Leave::Retry(JoinIntent::new(None, Some(order))));
        }
    }

    pub(super) fn end_aside(&mut self, core: &mut Core, now: Instant, group: GroupName) {
        self.aside_until.remove(&group);
        if let Some(&GroupState::Asking(intent)) = self.get(group) {
            self.join(core, now, group, intent);
        }
    }

    /// Stops asking for a place that another computer of the user turns out to have. The members would refuse only after seconds.
    pub(crate) fn handle_own_status(&mut self, core: &mut Core, now: Instant) {
        for group in select(&self.states, GroupState::is_joining) {
            match self.get(group) {
                Some(&GroupState::Joining { intent, id, order, .. })
                    if !intent.is_alone && core.devices.are_in(id) =>
                {
                    self.leave(core, now, group, Leave::Retry(JoinIntent { order: Some(order), ..intent }));
                }
                Some(&(GroupState::Asking(intent) | GroupState::Waiting(intent)))
                    if is_elsewhere(core, group, intent) =>
                {
                    self.join(core, now, group, intent);
                }
                _ => {}
            }
        }
    }

    /// Founds a group whose order is known.
    pub(super) fn enter_alone(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        intent: JoinIntent,
    ) {
        let order = intent.order.unwrap_or_default();
        let id = core.secrets.id(group, order);
        let contacts = core.find_group(group, Some(order)).map(|found| found.contacts).unwrap_or_default();
        let join = JoinGroup { name: group, id, order, contacts: Vec::new() };
        self.enter(core, now, JoinIntent { is_alone: true, ..intent }, join);
        core.endpoint.add_contacts(now, group, &contacts);
    }
}
