//! The founder of a continuation may know less than its members, as after restoring an old backup. Their word corrects that.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, UserName};
use decury::identity::{GroupKey, UserKey};
use decury_model::Login;
use decury_model::groups::charter::{Charter, ROSTER_MAX};
use decury_model::groups::handover::Handover;
use decury_model::payload::note::Note;

use super::{Facts, KnownGroup, Request};
use crate::session::context::{Core, Effect};

/// Adds the genuine entries of a member's charter, and returns the users whose removals are new.
fn merge_removals(origin: &mut Charter, theirs: &Charter) -> BTreeSet<UserKey> {
    let before = origin.clone();
    origin.merge(theirs);
    let new = origin.removals().filter(|(_, removal)| before.removals().all(|(_, known)| known != *removal));
    new.map(|(_, removal)| removal.key).collect()
}

impl KnownGroup {
    /// Offers the continuation to a member. One who is new to this computer must first learn whose key this is.
    pub(super) fn send_offer(&self, core: &mut Core, group: GroupName, name: Login, key: UserKey) {
        // Release 0.4.0 has kept no founding.
        let first_key =
            self.stored.founding.as_ref().map(|founding| founding.key).or(core.secrets.key(group));
        let statements = core.people.leading_to(core.me).into_iter().map(|it| Note::KeyChange(Box::new(it)));
        if let Some(offer) = first_key.and_then(|first_key| self.offer(core, group, first_key)) {
            statements.chain([offer]).for_each(|note| core.push(Effect::Announce(name, key, Box::new(note))));
        }
    }
}

impl Facts {
    /// Repeats the offer of the continuation with this key, since the first one may wait in a mailbox that the user cannot reach.
    pub(crate) fn repeat_offer(&self, core: &mut Core, user: UserName, group_key: GroupKey) {
        let (Some(key), Some(founded)) = (core.people.key(user), Charter::founded(core.me, group_key)) else {
            return;
        };
        for (&group, known) in &self.groups {
            let is_meant = known.stored.facts.charter.as_ref().is_some_and(|it| it.blank() == founded);
            if is_meant && known.entitled().contains(&key) {
                known.send_offer(core, group, user.into(), key);
            }
        }
    }

    /// Makes the continuation again if a removed user has been invited, and notes the members whom this computer did not know.
    pub(crate) fn take_handover(&mut self, core: &mut Core, from: UserKey, handover: Handover) {
        let is_meant = |(group, known): &(&GroupName, &mut KnownGroup)| {
            known.stored.founding.is_some()
                && known.entitled().contains(&from)
                && core.known_ids(**group).contains(&handover.offer)
        };
        let Some((&group, known)) = self.groups.iter_mut().find(is_meant) else {
            return log::info!("dropped a handover: it is for no continuation of this user");
        };
        let (entitled, is_stale) = (known.entitled(), !core.known_ids(group).contains(&handover.id));
        let Some(founding) = &mut known.stored.founding else { return };
        if !founding.arrived.contains(&from)
            && let (Some(origin), Some(theirs)) = (&mut founding.origin, &handover.charter)
        {
            let is_back =
                |key: &UserKey| handover.members.iter().any(|(member, _)| member == key) || *key == from;
            founding.removed.extend(merge_removals(origin, theirs).into_iter().filter(|key| !is_back(key)));
        }
        for &(key, entry) in handover.members.iter() {
            let is_known = key == core.me || entitled.contains(&key) || founding.passed_over.contains(&key);
            if !is_known && !core.people.is_retired(key) && founding.latecomers.len() < ROSTER_MAX {
                founding.latecomers.entry(key).or_insert(entry);
            }
        }
        let is_current =
            core.rosters.order(group).is_some_and(|order| founding.key.group(order) == handover.offer);
        let is_made_again = !founding.removed.is_disjoint(&entitled);
        known.leave_id(handover.id);
        known.save(core, group);
        let needs_offer = (is_stale || !is_current) && !is_made_again;
        if needs_offer && let Some(name) = core.rosters.name_of(from) {
            known.send_offer(core, group, name, from);
        }
        core.push(Effect::ShareFacts);
    }

    /// Makes each continuation again to which a removed user has been invited.
    pub(crate) fn apply_handovers(&mut self, core: &mut Core) {
        for group in core.groups.joined() {
            let Some(known) = self.groups.get(&group) else { continue };
            let Some(founding) = known.stored.founding.as_ref().filter(|it| !it.removed.is_empty()) else {
                continue;
            };
            let mut founding = founding.clone();
            let removed = std::mem::take(&mut founding.removed);
            let inside = known.stored.facts.roster.iter().filter(|(key, _)| removed.contains(key));
            let inside = Vec::from_iter(inside.map(|(key, name)| (*key, *name)));
            let (Some(view), Some(left), false) =
                (core.view(group), core.rosters.id(group), inside.is_empty())
            else {
                continue;
            };
            let without = Vec::from_iter(inside.iter().map(|&(key, name)| core.people.name_of(name, key)));
            self.found(core, &Request { re: None, group, view }, &without, Some(founding));
            inside.into_iter().for_each(|(key, name)| core.push(Effect::TellRemoved(group, name, key, left)));
        }
    }
}
