//! Stays in a view alone while another computer of the user has the user's place. The views merge once that one is gone.

use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::endpoint::JoinGroup;

use super::Groups;
use super::state::{GroupState, JoinIntent, Leave};
use crate::session::context::Core;

/// The time in which the members merge with the other computer, before they can find this one again.
const ASIDE_FOR: Duration = Duration::from_secs(3);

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
