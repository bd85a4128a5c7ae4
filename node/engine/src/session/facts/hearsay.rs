//! What another person's answer about a key may do here. That answer may be wrong, so it never costs a member the place.

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::{KeyNotice, Login};

use super::{Facts, KnownGroup};
use crate::session::context::{Access, Belonging, Core, Effect};

/// The number of answers that wait for a common group, or for a removal.
const HEARSAY_MAX: usize = 32;

/// Another user has accepted a key in the place of an older one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Acceptance {
    pub(crate) from: UserName,
    pub(crate) by: UserKey,
    pub(crate) name: Login,
    pub(crate) old: UserKey,
    pub(crate) new: UserKey,
}

impl Acceptance {
    fn adopt(self, core: &mut Core) {
        let Acceptance { name, old, new, .. } = self;
        let is_open = !core.people.is_retired(new) && !core.people.is_accepted(new);
        if is_open && !core.people.is_own(old) && !core.people.is_own(new) {
            let latest = core.latest_time();
            core.update_people(|people| people.accept_after(name, old, new, latest));
        }
    }
}

impl KnownGroup {
    /// Tells `People` which keys the group has shut out for their successors, so that private messages wait for the user's answer.
    pub(super) fn publish_replacements(&self, core: &mut Core) {
        let facts = &self.stored.facts;
        for (_, removal) in facts.charter.iter().flat_map(|charter| charter.removals()) {
            if removal.is_replacement() && !facts.key_holders.contains_key(&removal.key) {
                core.update_people(|people| {
                    people.note_replacement(removal.name, removal.key, removal.successor())
                });
            }
        }
    }
}

impl Facts {
    pub(crate) fn handle_acceptance(&mut self, core: &mut Core, said: Acceptance) {
        let Acceptance { from, by, old, new, .. } = said;
        if old == core.me {
            core.update_people(|people| people.note_refusal(from, by));
        } else if core.config.host == Some(by) {
            // A visitor's host can read and write all of its messages, so the host's word adds no risk.
            said.adopt(core);
        } else if new == core.me || (core.is_unattended() && self.is_admin_over(core, by, old)) {
            self.hearsay.retain(|other| (other.by, other.new) != (by, new));
            self.hearsay.truncate(HEARSAY_MAX - 1);
            self.hearsay.push_front(said);
            core.push(Effect::ShareFacts);
        }
    }

    /// Handles that a user has taken such an answer back.
    pub(crate) fn handle_recantation(&mut self, core: &mut Core, said: Acceptance) {
        let Acceptance { from, by, name, old, new } = said;
        self.hearsay.retain(|other| (other.by, other.old, other.new) != (by, old, new));
        if old == core.me {
            core.update_people(|people| people.end_refusal(from, by));
        } else if new == core.me {
            core.update_people(|people| people.end_mistake(by, old));
        } else if core.config.host == Some(by) || (core.is_unattended() && self.is_admin_over(core, by, old))
        {
            let latest = core.latest_time();
            core.update_people(|people| people.recant_after(name, old, new, latest));
        }
        core.push(Effect::ShareFacts);
    }

    /// Whether the user has yet to say if the key with this handle was their own.
    pub(super) fn is_taken_for(&self, core: &Core, founder: UserName) -> bool {
        let Some(old) = core.people.key(founder) else { return false };
        let is_said = self.hearsay.iter().any(|said| (said.old, said.new) == (old, core.me));
        is_said && core.people.is_undecided(old)
    }

    /// Whether a user may remove members from a group of this node in which this key is, or has been.
    fn is_admin_over(&self, core: &Core, admin: UserKey, key: UserKey) -> bool {
        self.groups.iter().any(|(&group, known)| {
            let is_admin = known.stored.facts.charter.as_ref().is_some_and(|it| it.may_remove(admin));
            is_admin
                && (core.member(group, key).access == Access::Entitled
                    || core.belonging_unless_retired(group, key) == Belonging::Removed)
        })
    }

    pub(super) fn apply_hearsay(&mut self, core: &mut Core) {
        let is_back = |&key: &UserKey| {
            let groups = || self.groups.keys().copied();
            groups().any(|group| core.member(group, key).access == Access::Entitled)
                && groups().all(|group| core.belonging_unless_retired(group, key) != Belonging::Removed)
        };
        for key in Vec::from_iter(core.people.replaced_keys().filter(is_back)) {
            core.update_people(|people| people.forget_replacement(key));
        }
        for said in std::mem::take(&mut self.hearsay) {
            if said.new == core.me {
                self.ask_about_own_key(core, said);
            } else if self.is_shut_out(core, said.old) {
                said.adopt(core);
                continue;
            }
            self.hearsay.push_back(said);
        }
    }

    /// Whether a key has no place left to lose. An unattended node takes an admin's word only then.
    fn is_shut_out(&self, core: &Core, key: UserKey) -> bool {
        core.people.is_retired(key) || !self.groups.keys().any(|&group| core.member(group, key).can_read())
    }

    /// Asks the user about a key that someone takes for their former one. Only they know.
    ///
    /// A founder who has started afresh cannot be removed, and must continue the group. And the conversation of a namesake
    /// must not come here, where it would show as the user's own.
    fn ask_about_own_key(&mut self, core: &mut Core, Acceptance { from, by, old, .. }: Acceptance) {
        let me = core.config.name;
        let mut must_ask = core.update_people(|people| people.note_mistake(from, by, old));
        for (&group, known) in &mut self.groups {
            let facts = &known.stored.facts;
            let is_founder = facts.charter.as_ref().is_some_and(|charter| charter.founder() == old)
                && facts.key_holders.get(&old) == Some(&me.into());
            let is_from_member = core.member(group, by).access == Access::Entitled;
            if !is_founder || !core.people.is_undecided(old) || !is_from_member {
                continue;
            }
            // The question about the founder has the same answers.
            must_ask = false;
            if !known.is_taken_for_founder {
                known.is_taken_for_founder = true;
                core.update_people(|people| people.know(me, old));
                let founder = core.people.name_of(me, old);
                core.notice(None, KeyNotice::TakenForFounder { group, by: from, founder, me });
            }
        }
        if must_ask {
            let other = core.people.name_of(me, old);
            core.notice(None, KeyNotice::TakenForOther { by: from, other, me });
        }
    }
}
