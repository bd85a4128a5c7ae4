//! The system lines about members who join a group or leave it for good.
//!
//! A user whom the roster expects back is a member already. So a restart, a merge or a move to a new key leaves no line.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, UserName};
use decury::endpoint::{Cause, ViewInfo};
use decury::identity::UserKey;
use decury_model::JournalRecord;
use decury_model::groups::roster::Roster;
use decury_model::messages::rows::SystemLine;

use super::Groups;
use crate::session::context::{Belonging, Core, Member};

/// What the lines of one group depend on, beside its roster.
#[derive(Clone, Debug, Default)]
pub(super) struct Company {
    /// The members of the last view, and those who are cut off and whom the roster does not expect back, such as guests.
    members: BTreeMap<UserName, Option<UserKey>>,
    /// Whether this node is new in the group. The first roster that it gets lists those who were there before.
    awaits_roster: bool,
    /// The members who are invited to the continuation that this node has followed, until its roster lists them again.
    carried_over: BTreeSet<UserKey>,
}

impl Company {
    /// Begins with the members whom this node finds in a group.
    pub(super) fn new(view: &ViewInfo, awaits_roster: bool) -> Company {
        let members = view.members.iter().map(|member| (member.name, member.key)).collect();
        Company { members, awaits_roster, carried_over: BTreeSet::new() }
    }

    pub(super) fn remove(&mut self, user: UserName) {
        self.members.remove(&user);
    }
}

impl Groups {
    /// Notes the members of a continuation. They don't join it, since they were there before.
    pub(crate) fn carry_over(&mut self, group: GroupName, members: BTreeSet<UserKey>) {
        self.company.entry(group).or_default().carried_over = members;
    }

    /// Records who has joined or left with a view. The roster must not have that view yet.
    pub(crate) fn record_presence(
        &mut self,
        core: &mut Core,
        group: GroupName,
        view: &ViewInfo,
        left: &[UserName],
        cause: Cause,
    ) {
        if self.is_following(core, group) || core.groups.is_leaving(group) {
            return;
        }
        // When an invitation is answered at last, the newcomer is this node's user.
        if self.pending.contains_key(&group) {
            self.company.insert(group, Company::new(view, true));
            return;
        }
        let Company { members, carried_over, .. } = self.company.entry(group).or_default();
        if !matches!(cause, Cause::Merge | Cause::Suspected) {
            for &user in left {
                let is_expected = core
                    .members(group, Member::is_expected)
                    .any(|(key, entry)| core.people.name_of(entry.name, key) == user);
                if members.remove(&user).is_some() && !is_expected {
                    core.append(JournalRecord::Line { group, line: SystemLine::Left(user) });
                }
            }
        }
        let before = members.clone();
        let is_unexpected =
            |key| matches!(core.member(group, key).belonging, Belonging::Left | Belonging::Known);
        members.retain(|_, key| key.is_none_or(is_unexpected));
        let me = core.config.name;
        for member in view.members.iter().filter(|member| member.name != me) {
            members.insert(member.name, member.key);
            let is_expected = member.key.is_some_and(|key| core.member(group, key).is_expected());
            let is_carried_over = member.key.is_some_and(|key| carried_over.remove(&key));
            if !is_expected && !is_carried_over && before.get(&member.name) != Some(&member.key) {
                core.append(JournalRecord::Line { group, line: SystemLine::Joined(member.name) });
            }
        }
    }

    /// Records who has joined or left in this node's absence, after another node's roster has changed the one `before`.
    pub(crate) fn record_missed_presence(&mut self, core: &mut Core, group: GroupName, before: &Roster) {
        let Some(company) = self.company.get_mut(&group) else { return };
        if std::mem::take(&mut company.awaits_roster) {
            return;
        }
        for (key, entry) in Vec::from_iter(core.rosters.entries(group)) {
            // Some members may still list a key that is replaced, and one with the user's name may be the user's lost one.
            let is_former = core.people.is_retired(key) || entry.name.is_of(core.config.name);
            let is_carried_over = company.carried_over.remove(&key);
            let member = core.member(group, key);
            if member.is_here || is_former || is_carried_over {
                continue;
            }
            let user = core.people.name_of(entry.name, key);
            let was_member = before.get(&key).is_some_and(|known| !known.has_left);
            let is_member = member.is_expected() || core.company_elsewhere(group).any(|other| other == key);
            // A user gets a floor by entering the group. Only a new key inherits one.
            let had_floor = before.get(&key).is_some_and(|known| known.floor.is_some());
            let has_entered = entry.floor.is_some() && !had_floor && !core.people.is_successor(key);
            let has_joined = !was_member && (has_entered || member.is_expected());
            if has_joined {
                core.append(JournalRecord::Line { group, line: SystemLine::Joined(user) });
            }
            if (was_member || has_joined) && !is_member {
                company.remove(user);
                core.append(JournalRecord::Line { group, line: SystemLine::Left(user) });
            }
        }
    }
}
