//! Reports two users with the same name whom a program of the library keeps from sharing a group.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::{GroupId, GroupName, UserName};
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury::machine::Wakeup;
use decury_model::payload::note::Note;
use decury_model::{Login, Notice};

use crate::session::context::{Core, Member, Part};

/// Extra time after the suspicion time. After that, neither node can be a former incarnation of the other.
const REPORT_AFTER: Duration = Duration::from_secs(1);

/// Users with the name of a member, and when to report each. `None` means that this has been done.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameConflicts(BTreeMap<(GroupName, UserName), Option<Instant>>);

/// Whether all nodes with a name belong to one user, and stay in step with each other.
fn has_several_computers(core: &Core, user: UserName) -> bool {
    let is_me = user == core.config.name;
    let Some(key) = core.people.key(user) else { return false };
    core.endpoint.certificates().all(|its| its.name != user || its.user == key)
        && core.capable_nodes(key).len() + usize::from(is_me) > 1
}

/// Whether a member in reach is not with this node in a group.
fn is_cut_off(core: &Core, group: GroupName) -> bool {
    let shunned = core.shunned(group);
    let mut outside = core.members(group, Member::is_away);
    core.leader(group).is_none()
        && outside.any(|(key, _)| !shunned.contains(&key) && !core.endpoint.nodes_of(key).is_empty())
}

/// Tells the users in reach that this node's name keeps it out of a group. A secret one is not listed, so they cannot see that.
pub(crate) fn tell_members(core: &mut Core, id: GroupId) {
    let nodes = Vec::from_iter(core.users_in_reach().into_iter().filter_map(|user| core.endpoint.find(user)));
    for node in nodes {
        if core.is_messenger(node.incarnation) {
            _ = core.send_private(&node, Note::NameTaken(id).encode());
        }
    }
}

/// Tells the user of a conflict. If it is about the user's own name, the members hear of it too.
fn report(core: &mut Core, group: GroupName, user: UserName) {
    core.notice(None, Notice::NameConflict { group, user });
    if let Some(id) = core.groups.id(group).filter(|_| user == core.config.name) {
        tell_members(core, id);
    }
}

impl NameConflicts {
    /// Reports such a note, if another user has its sender's name in that group.
    pub(crate) fn handle_note(&mut self, core: &mut Core, from: UserName, key: UserKey, id: GroupId) {
        let Some(group) = core.groups.with_id(id) else { return };
        let mut members = core.view(group).into_iter().flat_map(|view| view.members);
        let namesake = members.find(|member| Login::from(from).is_of(member.name) && member.key != Some(key));
        if let Some(user) = namesake.map(|member| member.name)
            && core.has_library_peer()
            && self.0.insert((group, user), None) != Some(None)
        {
            report(core, group, user);
        }
    }

    /// Updates the list of users with the name of a member.
    pub(crate) fn update(&mut self, core: &Core) {
        let mut found = core.endpoint.name_conflicts();
        found.retain(|&(_, user)| !has_several_computers(core, user));
        if core.has_namesake_in_reach() {
            let groups = core.groups.joined().filter(|group| is_cut_off(core, *group));
            found.extend(groups.map(|group| (group, core.config.name)));
        }
        found.retain(|_| core.has_library_peer());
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
                report(core, group, user);
            }
        }
    }
}
