//! Reports two users with the same name. Their sides of a group cannot merge, and the users should know why.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::Notice;

use crate::session::context::{Core, Part};

/// Extra time after the suspicion time. After that, neither node can be a former incarnation of the other.
const REPORT_AFTER: Duration = Duration::from_secs(1);

/// Users with the name of a member, and when to report each. `None` means that this has been done.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameConflicts(BTreeMap<(GroupName, UserName), Option<Instant>>);

/// Whether all nodes with a name belong to one user, and stay in step with each other.
fn has_several_computers(core: &Core, user: UserName) -> bool {
    let is_me = user == core.config.name;
    let Some(key) = is_me.then_some(core.me).or_else(|| core.known_users.key(user)) else { return false };
    core.endpoint.certificates().all(|its| its.name != user || its.user == key)
        && core.capable_nodes(key).len() + usize::from(is_me) > 1
}

impl NameConflicts {
    /// Updates the list of users with the name of a member.
    pub(crate) fn update(&mut self, core: &Core) {
        let mut found = core.endpoint.name_conflicts();
        found.retain(|&(_, user)| !has_several_computers(core, user));
        self.0.retain(|conflict, _| found.contains(conflict));
        let report_at = core.now + core.endpoint.suspect_after() + REPORT_AFTER;
        for conflict in found {
            self.0.entry(conflict).or_insert(Some(report_at));
        }
    }
}

impl Part for NameConflicts {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let at = self.0.values().flatten().min()?;
        Some(Wakeup { at: *at, reason: "session: report a name conflict" })
    }

    /// Reports the users that are due.
    fn handle_timeout(&mut self, core: &mut Core) {
        if self.timeout(core).is_none_or(|wakeup| wakeup.at > core.now) {
            return;
        }
        self.update(core);
        for (&(group, user), report_at) in &mut self.0 {
            if report_at.take_if(|at| *at <= core.now).is_some() {
                core.notice(None, Notice::NameConflict { group, user });
            }
        }
    }
}
