//! Shuts retired keys out of groups, and lets in the successors that an admin has accepted (`docs/internals/keys.md`).
//!
//! All of this follows from the stored state, so it happens on whichever computer of an admin first knows enough.
//!
//! All admins may be away. So each member leaves any view with Bob's old key, and then ignores that key and its announced
//! replacements. The first admin to hear the news removes the old key, which changes the group's key. Once an admin accepts
//! the new key, Bob is back, with the same access to the history.
//!
//! Without an announcement, an ordinary member cannot keep the old key out alone, and stays if the others bring it back. An admin
//! removes it as a replacement, so that no one reads "Bob was removed". Keys that were online together may be two people, so
//! the admin is asked first.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use decury_model::groups::charter::{Charter, Decision};
use decury_model::groups::roster::RosterEntry;
use decury_model::people::retirement::Recantation;
use decury_model::{Doubt, KeyNotice, Login};

use super::{Facts, KnownGroup, Request};
use crate::session::context::{Access, Belonging, Core, Effect};
use crate::session::mail::Outbox;

impl KnownGroup {
    /// Returns the admins who are expected back, also those who have new keys themselves.
    fn other_admins(&self, core: &Core, group: GroupName, charter: &Charter) -> Vec<UserName> {
        let is_expected =
            |key| matches!(core.member(group, key).belonging, Belonging::Retired | Belonging::Expected);
        let admins = self.stored.facts.key_holders.iter().filter(|(key, _)| charter.may_remove(**key));
        let others = admins.filter(|(key, _)| is_expected(**key) && !core.people.is_own(**key));
        others.map(|(&key, &name)| core.people.person_of(name, key)).collect()
    }

    /// Invites a member who has started afresh, unless that is up to an admin. An open group has none, and none outranks a founder.
    fn invite_successor(&self, core: &mut Core, group: GroupName, old: UserKey) {
        let (Belonging::Expected, Some(entry)) =
            (core.belonging_unless_retired(group, old), core.rosters.get(group, old))
        else {
            return;
        };
        let has_admin = self.stored.facts.charter.as_ref().is_some_and(|charter| charter.founder() != old);
        if has_admin
            || core.people.has_statement(old)
            || core.people.is_own(old)
            || core.config.host.is_some()
        {
            return;
        }
        let is_outside =
            |new: &UserKey| core.people.is_accepted(*new) && !core.member(group, *new).belonging.is_listed();
        if let Some(new) = core.people.successors(old).into_iter().find(is_outside) {
            core.push(Effect::Invite(group, core.people.name_of(entry.name, new)));
        }
    }

    /// Returns why this computer must not remove a retired key by itself: a wrong answer must not cost a member the place.
    pub(super) fn doubt(&self, core: &Core, group: GroupName, key: UserKey) -> Option<Doubt> {
        if core.people.is_contested(key) {
            return Some(Doubt::InUseTogether);
        }
        if core.people.has_statement(key) || self.answered_here.contains(&key) {
            return None;
        }
        // The user may have taken the answer back on another computer, which this one has not met since.
        let mut removals = self.stored.facts.charter.iter().flat_map(Charter::removals);
        let was_replaced = removals.any(|(_, removal)| removal.key == key && removal.is_replacement());
        (was_replaced && core.member(group, key).access == Access::Entitled).then_some(Doubt::LetBackIn)
    }
}

/// Returns the retired keys that have a group's present key, with their login names.
pub(super) fn retired_inside(core: &Core, group: GroupName) -> Vec<(UserKey, Login)> {
    let is_inside = |key| key != core.me && core.member(group, key).access == Access::Entitled;
    core.people.retirements().filter(|it| is_inside(it.old)).map(|it| (it.old, it.name)).collect()
}

/// Whether this node's user can remove that key.
fn may_expel(core: &Core, charter: &Charter, key: UserKey) -> bool {
    let has_right = charter.founder() == core.me || (charter.may_remove(core.me) && !charter.may_remove(key));
    has_right && charter.has_room()
}

/// Gives a member an entry again. His floor has passed to the other key at the wrong answer, and he may still lack older messages.
fn expect_again(core: &mut Core, group: GroupName, key: UserKey, recantation: &Recantation) {
    let Recantation { name, new, since, .. } = *recantation;
    let heirs = core.people.descendants(new).into_iter().chain([new]);
    let floor = heirs.filter_map(|heir| core.rosters.get(group, heir)?.floor).fold(since, u64::min);
    let entry = RosterEntry { floor: Some(floor), ..RosterEntry::new(name, since) };
    core.merge_roster(group, core.me, &[(key, entry)]);
    core.expect_back(group, key, true);
}

impl Facts {
    /// Notes that the user has just retired or restored these keys. Such an answer overrules what a group has done about an earlier one.
    pub(crate) fn note_answer(&mut self, core: &mut Core, keys: &BTreeSet<UserKey>) {
        for (&group, known) in &mut self.groups {
            known.answered_here.extend(keys);
            keys.iter().for_each(|&old| known.invite_successor(core, group, old));
        }
    }

    /// Does what the known retirements require in each group.
    pub(crate) fn apply_retirements(&mut self, core: &mut Core, outbox: &mut Outbox) {
        self.apply_hearsay(core);
        if !core.people.has_key_news() || core.phase.is_over() {
            return;
        }
        for group in core.groups.joined() {
            let Some(view) = core.view(group) else { continue };
            // A thief's computer must not decide for the user.
            if !core.people.is_retired(core.me) {
                self.manage_keys(core, outbox, &Request { re: None, group, view });
            }
            match core.view(group) {
                // The members need each other's frames in order to part cleanly, so the rule begins with the next stay.
                Some(_) if core.has_shunned_member(group) => {
                    core.rosters.avoid(group, core.people.retired());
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
        if core.people.successors(charter.founder()).contains(&core.me) {
            return self.secure(core, request, &[]);
        }
        let inside = retired_inside(core, group);
        let certain = Vec::from_iter(
            inside.iter().copied().filter(|(key, _)| known.doubt(core, group, *key).is_none()),
        );
        if let Some(&(key, name)) = certain.iter().find(|(key, _)| may_expel(core, &charter, *key)) {
            return self.remove_key(core, outbox, request, charter, (name, key));
        }
        for &(key, name) in &inside {
            if !known.asked_about.insert(key) {
                continue;
            }
            if core.people.successors(key).contains(&core.me) {
                let admins = known.other_admins(core, group, &charter);
                core.notice(None, KeyNotice::AdminAwaited(group, admins));
            } else if may_expel(core, &charter, key)
                && let Some(doubt) = known.doubt(core, group, key)
            {
                let (user, old) = (core.people.person_of(name, key), core.people.name_of(name, key));
                core.notice(None, KeyNotice::OldKeyStays { group, user, old, doubt });
            } else if key != charter.founder() {
                core.notice(None, KeyNotice::RekeyAwaited(group, core.people.person_of(name, key)));
            }
        }
        if certain.is_empty() && charter.may_remove(core.me) {
            self.let_back_in(core, outbox, group, &charter);
            self.let_successors_in(core, outbox, group, charter);
        }
    }

    /// Expects a user back whose key a wrong answer has retired, wherever that has not cost the place.
    pub(crate) fn restore_member(&mut self, core: &mut Core, recantation: &Recantation) {
        let key = recantation.old;
        for &group in self.groups.keys() {
            if core.member(group, key).can_read() {
                expect_again(core, group, key, recantation);
            }
            core.endpoint.shun(group, core.shunned(group));
        }
    }

    /// Undoes the removals that have followed from a wrong answer.
    ///
    /// Only the user's own count. Another admin who still says yes would remove the key again, and so on until the charter is full.
    fn let_back_in(&mut self, core: &mut Core, outbox: &mut Outbox, group: GroupName, charter: &Charter) {
        for recantation in Vec::from_iter(core.people.recantations().copied()) {
            for key in [recantation.old, recantation.new] {
                let Some((keys, current)) = core.people.keys_in_use(recantation.name, key) else { continue };
                let removals = Vec::from_iter(charter.removals().filter(|(_, it)| keys.contains(&it.key)));
                let Some(known) = self.groups.get_mut(&group) else { return };
                // Only a key's first removal can say that it is a replacement. A later one has followed from a further yes, or is meant.
                let was_replaced = removals.iter().any(|(_, it)| it.is_replacement());
                let are_all_replacements = removals.iter().all(|(_, it)| it.is_replacement());
                let is_answered_here = known.answered_here.remove(&current);
                let is_undone = was_replaced && (are_all_replacements || is_answered_here);
                let are_own = removals.iter().all(|(by, _)| core.people.is_own(*by));
                if is_undone && are_own && core.member(group, current).access != Access::Entitled {
                    expect_again(core, group, current, &recantation);
                    self.let_in(core, None, (group, recantation.name, current));
                    self.post(core, outbox);
                }
            }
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
        let is_decided = |key| {
            let member = core.member(group, key);
            member.access == Access::Entitled || member.belonging == Belonging::Removed
        };
        let latecomers = known.stored.founding.iter().flat_map(|it| it.latecomers.clone());
        let accepted = core
            .rosters
            .entries(group)
            .chain(latecomers)
            .find(|(key, _)| !is_decided(*key) && core.people.is_accepted(*key));
        let Some((key, entry)) = accepted else { return };
        core.expect_back(group, key, true);
        self.let_in(core, None, (group, entry.name, key));
        // Whoever has started afresh has no group that could follow a new key.
        if !core.people.retirements().any(|it| it.new == key && it.statement.is_some()) {
            core.push(Effect::Invite(group, core.people.name_of(entry.name, key)));
        }
        let was_admin = charter.admins().any(|(admin, _)| core.people.has_replaced(key, admin));
        if was_admin && charter.founder() == core.me && charter.has_room() {
            charter.decide(core.letters.user(), Decision::Admin(key, entry.name));
            self.adopt(core, (None, group), charter);
        }
        self.post(core, outbox);
    }
}
