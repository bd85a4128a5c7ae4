//! Shuts retired keys out of groups, and lets in the successors that an admin has accepted (`docs/internals/keys.md`).
//!
//! All of this follows from the stored state, so it happens on whichever computer of an admin first knows enough.

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use decury_model::KeyNotice;
use decury_model::groups::charter::{Charter, Decision};

use super::{Facts, KnownGroup, Request};
use crate::session::context::{Core, Effect};
use crate::session::mail::Outbox;

/// The number of friends whose word about the user's former key waits for a common group.
const PREDECESSORS_MAX: usize = 32;

impl KnownGroup {
    /// Returns the retired keys that have the group's present key, with their login names.
    fn retired_inside(&self, core: &Core) -> Vec<(UserKey, UserName)> {
        let entitled = self.entitled();
        let inside = core.people.keys.iter().filter(|it| entitled.contains(&it.old) && it.old != core.me);
        inside.map(|it| (it.old, it.name)).collect()
    }
}

/// Whether this node's user can remove that key.
fn may_expel(core: &Core, charter: &Charter, key: UserKey) -> bool {
    let has_right = charter.founder() == core.me || (charter.may_remove(core.me) && !charter.may_remove(key));
    has_right && charter.has_room()
}

impl Facts {
    /// Whether a user may remove members from a group of this node in which this key is, or has been.
    pub(crate) fn is_admin_over(&self, admin: UserKey, key: UserKey) -> bool {
        self.groups.values().any(|known| {
            let charter = known.stored.facts.charter.as_ref().filter(|charter| charter.may_remove(admin));
            charter.is_some_and(|charter| known.entitled().contains(&key) || charter.gone().contains(&key))
        })
    }

    /// Notes that a friend has accepted this user's key in the place of another. That may have founded a group.
    pub(crate) fn note_predecessor(&mut self, friend: UserKey, old: UserKey) {
        self.predecessors.retain(|(other, _)| *other != friend);
        self.predecessors.truncate(PREDECESSORS_MAX - 1);
        self.predecessors.push_front((friend, old));
    }

    /// A founder who has started afresh cannot be removed, and must continue the group like one with a statement.
    fn retire_former_founder(&mut self, core: &mut Core) {
        let is_founder = |&&(friend, old): &&(UserKey, UserKey)| {
            self.groups.values().any(|known| {
                let facts = &known.stored.facts;
                facts.charter.as_ref().is_some_and(|charter| charter.founder() == old)
                    && facts.roster.get(&old) == Some(&core.config.name)
                    && known.entitled().contains(&friend)
            })
        };
        if let Some(&(_, old)) = self.predecessors.iter().find(is_founder) {
            self.predecessors.retain(|(_, other)| *other != old);
            let latest = core.latest_time();
            core.update_people(|people| people.retire_own(old, latest));
        }
    }

    /// Does what the known retirements require in each group.
    pub(crate) fn apply_retirements(&mut self, core: &mut Core, outbox: &mut Outbox) {
        self.retire_former_founder(core);
        if core.people.keys.is_empty() || core.phase.is_over() {
            return;
        }
        for group in core.groups.joined() {
            let Some(view) = core.view(group) else { continue };
            // A thief's computer must not decide for the user.
            if !core.people.keys.is_retired(core.me) {
                self.manage_keys(core, outbox, &Request { re: None, group, view });
            }
            match core.view(group) {
                // The members need each other's frames in order to part cleanly, so the rule begins with the next stay.
                Some(_) if core.has_shunned_member(group) => {
                    core.rosters.avoid(group, core.people.keys.retired());
                    core.push(Effect::StepAside(group));
                }
                Some(_) => core.endpoint.shun(group, core.shunned(group)),
                None => {}
            }
        }
    }

    fn manage_keys(&mut self, core: &mut Core, outbox: &mut Outbox, request: &Request) {
        let group = request.group;
        let Some(known) = self.groups.get_mut(&group) else { return };
        let Some(charter) = known.stored.facts.charter.clone() else { return };
        if core.people.keys.successors(charter.founder()).contains(&core.me) {
            return self.secure(core, request, &[]);
        }
        let inside = known.retired_inside(core);
        if let Some(&(key, name)) = inside.iter().find(|(key, _)| may_expel(core, &charter, *key)) {
            return self.remove_key(core, outbox, request, charter, (name, key));
        }
        for &(key, name) in inside.iter().filter(|(key, _)| known.asked_about.insert(*key)) {
            if core.people.keys.successors(key).contains(&core.me) {
                let admins = core
                    .rosters
                    .entries(group)
                    .filter(|(key, entry)| !entry.has_left && charter.may_remove(*key));
                let admins = admins.map(|(key, entry)| core.people.name_of(entry.name, key)).collect();
                core.notice(None, KeyNotice::AdminAwaited(group, admins));
            } else if key != charter.founder() {
                core.notice(None, KeyNotice::RekeyAwaited(group, name));
            }
        }
        if inside.is_empty() && charter.may_remove(core.me) {
            self.let_successors_in(core, outbox, group, charter);
        }
    }

    fn let_successors_in(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        group: GroupName,
        mut charter: Charter,
    ) {
        let Some(known) = self.groups.get(&group) else { return };
        let decided = &known.entitled() | &charter.gone();
        let accepted = core
            .rosters
            .entries(group)
            .find(|(key, _)| !decided.contains(key) && core.people.keys.is_accepted(*key));
        let Some((key, entry)) = accepted else { return };
        core.expect_back(group, key, true);
        self.let_in(core, None, (group, entry.name, key));
        let was_admin = charter.admins().any(|(admin, _)| core.people.keys.has_replaced(key, admin));
        if was_admin && charter.founder() == core.me && charter.has_room() {
            charter.decide(core.letters.user(), Decision::Admin(key, entry.name));
            self.adopt(core, (None, group), charter);
        }
        self.post(core, outbox);
    }
}
