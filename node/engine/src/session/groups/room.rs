//! Tells a user who waits beside a full view of a group.
//!
//! A second computer always stays in a view alone, so the endpoint reports the full one there too. That is no news while the
//! first computer is in it. But the endpoint reports it only once, and someone else may take that computer's place later.

use decury::base::id::GroupName;
use decury::base::limits::MEMBERS_MAX;
use decury_model::Notice;

use super::Groups;
use crate::session::context::{Core, Member, select};

/// The number of suspicion times in which this node takes a place that has become free, if it can.
const MERGES_WITHIN: u32 = 5;

impl Groups {
    /// Handles the endpoint's report of a full view beside this node's.
    pub(crate) fn handle_full_view(&mut self, core: &mut Core, group: GroupName) {
        if may_be_in_elsewhere(core, group) {
            self.untold_full.insert(group, None);
        } else {
            core.notice(None, Notice::MergeRefused { group });
        }
    }

    /// Forgets the report of a former view. The endpoint repeats it if it still holds.
    pub(crate) fn forget_full_view(&mut self, group: GroupName) {
        self.untold_full.remove(&group);
    }

    /// Tells the user of each full view that has gone on without the other computer for a while.
    pub(crate) fn tell_of_full_views(&mut self, core: &mut Core) {
        let soon = core.now + core.endpoint.suspect_after() * MERGES_WITHIN;
        for (&group, tell_at) in &mut self.untold_full {
            let is_left_out = !may_be_in_elsewhere(core, group) && reaches_the_others(core, group);
            *tell_at = is_left_out.then(|| tell_at.unwrap_or(soon));
        }
        for group in select(&self.untold_full, |tell_at| tell_at.is_some_and(|at| at <= core.now)) {
            self.untold_full.remove(&group);
            core.notice(None, Notice::MergeRefused { group });
        }
    }
}

/// Whether another computer of the user is with other members, or has not said yet where it is.
fn may_be_in_elsewhere(core: &Core, group: GroupName) -> bool {
    core.company_elsewhere(group).next().is_some()
        || core.devices.nodes.values().any(|own| own.status.is_none())
}

/// Whether enough members are in reach to fill a view. The one who has taken the last place may be unknown here.
fn reaches_the_others(core: &Core, group: GroupName) -> bool {
    let members = core.members(group, Member::is_expected);
    members.filter(|(key, _)| !core.endpoint.nodes_of(*key).is_empty()).count() >= MEMBERS_MAX - 1
}
