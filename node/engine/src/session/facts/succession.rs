//! Keeps a secret group manageable when its founder leaves, vanishes or loses the key.
//!
//! An admin who leaves names a successor. Otherwise any member continues the group under a charter of their own. No one is
//! entitled to make the others follow, so each of them decides (`following`).

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, UserName};
use decury::endpoint::ViewInfo;
use decury::identity::{GroupKey, UserKey};
use decury::order::Order;
use decury_model::groups::charter::{Charter, Decision, KEY_HOLDERS_MAX};
use decury_model::groups::conversation::Continuation;
use decury_model::groups::handover::Founding;
use decury_model::groups::invitation::SECRET_NAME_MAX;
use decury_model::payload::note::Note;
use decury_model::people::visit::HostTag;
use decury_model::{ErrorCode, Login, PeopleNotice};
use decury_model::{Sentence, sentence};

use super::removal::invite;
use super::{Facts, KnownGroup, Request};
use crate::session::context::{Access, Core, Effect, Refusal};

impl KnownGroup {
    /// Returns the members who are expected back and have keys of their own, in the order in which they have joined.
    pub(super) fn remaining(&self, core: &Core, group: GroupName) -> Vec<(UserKey, Login)> {
        let members = core.members(group, |member| member.is_expected() && member.access == Access::Entitled);
        let mut members = Vec::from_iter(members.filter(|(key, _)| !self.is_visitor(*key)));
        members.sort_by_key(|(_, entry)| (entry.floor.unwrap_or(u64::MAX), entry.met));
        members.into_iter().map(|(key, entry)| (key, entry.name)).collect()
    }

    /// Returns the users to invite to a group that continues with a new charter.
    fn invited(&self, core: &Core, group: GroupName, view: &ViewInfo) -> Vec<UserName> {
        let facts = &self.stored.facts;
        // The visitors of other members come with their hosts, or not at all.
        let own_keys = core.people.retired().iter().chain([&core.me]).filter(|key| core.people.is_own(**key));
        let own = Vec::from_iter(own_keys.copied().map(HostTag::of));
        let is_foreign = |host: Option<HostTag>| host.is_some_and(|host| !own.contains(&host));
        let host_of = |key: UserKey| facts.details.visits.get(&key).map(|visit| visit.host);
        let mut invited = Vec::new();
        for member in &view.members {
            if !is_foreign(member.key.and_then(host_of).or(core.host_tag(member.id.incarnation))) {
                invited.push(member.name);
            }
        }
        let mut absent = Vec::new();
        if facts.charter.is_some() {
            let shunned = core.shunned(group);
            let is_promised = |key: &UserKey| match host_of(*key) {
                Some(host) => own.contains(&host),
                None => core.member(group, *key).access == Access::Entitled && !shunned.contains(key),
            };
            let promised = facts.key_holders.iter().filter(|(key, _)| is_promised(key));
            absent.extend(promised.map(|(&key, &name)| core.people.name_of(name, key)));
            let outsiders = core.members(group, |member| member.access != Access::Entitled);
            let successors = outsiders.filter(|(key, _)| core.people.is_accepted(*key));
            absent.extend(successors.map(|(key, entry)| core.people.name_of(entry.name, key)));
        } else {
            absent.extend(core.outside_view(group));
        }
        for user in absent {
            if !invited.contains(&user) {
                invited.push(user);
            }
        }
        invited
    }

    /// Returns those of them who can answer questions.
    pub(super) fn people(&self, core: &Core, group: GroupName) -> Vec<(UserKey, Login)> {
        let mut members = self.remaining(core, group);
        members.retain(|(key, _)| !core.people.is_unattended(*key));
        members
    }

    /// Returns the note that invites a member to the continuation that the user has founded with this key.
    pub(super) fn offer(&self, core: &Core, group: GroupName, key: GroupKey) -> Option<Note> {
        let to = Continuation { id: key.group(core.rosters.order(group)?), key: Some(key) };
        Some(Note::Moved(core.known_ids(group), to, Some(self.other_holders(core, group).collect())))
    }
}

impl Facts {
    /// Returns the members who could take over, the first to have joined first. There are none unless the user is the last admin.
    pub(crate) fn heirs(&self, core: &Core, group: GroupName) -> Vec<(UserKey, Login)> {
        let Some(known) = self.groups.get(&group).filter(|known| !known.is_expelled) else {
            return Vec::new();
        };
        let Some(charter) = &known.stored.facts.charter else { return Vec::new() };
        let members = known.people(core, group);
        let is_needed =
            charter.may_remove(core.me) && members.iter().all(|(key, _)| !charter.may_remove(*key));
        if is_needed && charter.has_room() { members } else { Vec::new() }
    }

    /// Makes a member an admin, because the last one leaves. All members get the charter, also those who are away.
    pub(crate) fn hand_over(&mut self, core: &mut Core, group: GroupName) {
        let heir = self.heirs(core, group).first().copied();
        let charter = self.groups.get(&group).and_then(|known| known.stored.facts.charter.clone());
        let Some(mut charter) = charter.filter(|charter| charter.may_remove(core.me)) else { return };
        if let Some((key, name)) = heir {
            charter.decide(core.letters.user(), Decision::Admin(key, name));
            self.adopt(core, (None, group), charter);
        }
        let (Some(known), Some(id)) = (self.groups.get(&group), core.groups.id(group)) else { return };
        for (key, name) in known.remaining(core, group) {
            core.push(Effect::Announce(name, key, Box::new(known.note(core, group, id))));
        }
    }

    /// Whether the user has been removed from a group.
    pub(crate) fn is_expelled(&self, group: GroupName) -> bool {
        self.groups.get(&group).is_some_and(|known| known.is_expelled)
    }

    /// Refuses to continue a group whose admins can still manage it.
    fn check_orphaned(&self, core: &Core, group: GroupName) -> Result<(), Refusal> {
        let Some(known) = self.groups.get(&group) else { return Ok(()) };
        let Some(charter) = &known.stored.facts.charter else { return Ok(()) };
        let elsewhere: BTreeSet<UserKey> = core.company_elsewhere(group).collect();
        let is_here = |key| core.member(group, key).is_here || elsewhere.contains(&key);
        let is_managed = if charter.founder() == core.me {
            charter.has_room()
        } else {
            let has_lost_office = core.people.retired().iter().any(|key| charter.may_remove(*key));
            !has_lost_office && core.entitled(group).any(|key| charter.may_remove(key) && is_here(key))
        };
        if is_managed {
            return Err((
                ErrorCode::NotAllowed,
                Sentence::advising(
                    sentence!("{group} is secret already"),
                    sentence!("its founder can use !remove USER"),
                ),
            ));
        }
        Ok(())
    }

    /// Continues a group as this user's secret one, and invites the members except some.
    pub(crate) fn secure(&mut self, core: &mut Core, request: &Request, without: &[UserName]) {
        match self.check_orphaned(core, request.group) {
            Ok(()) => self.found(core, request, without, None),
            Err((code, text)) => core.error(request.re, code, text),
        }
    }

    /// Does that in any case. `earlier` is set if the group is itself a continuation that has to be made again.
    pub(super) fn found(
        &mut self,
        core: &mut Core,
        request: &Request,
        without: &[UserName],
        earlier: Option<Founding>,
    ) {
        let Request { re, group, ref view } = *request;
        let known = self.groups.entry(group).or_default();
        let is_renewal =
            known.stored.facts.charter.as_ref().is_some_and(|charter| charter.founder() == core.me);
        let mut invited = known.invited(core, group, view);
        if let Some(user) = without.iter().find(|user| !core.seen().contains(user) && !invited.contains(user))
        {
            return core.error(
                re,
                ErrorCode::NoSuchUser,
                sentence!("{user} has not been here; {group} stays as it is"),
            );
        }
        if core.public_name(group).as_str().len() > SECRET_NAME_MAX {
            return core.error(
                re,
                ErrorCode::BadName,
                sentence!("the name {group} is too long for a secret group"),
            );
        }
        invited.retain(|user| {
            *user != core.config.name && !without.contains(user) && !core.people.has_retired_key(*user)
        });
        invited.retain(|user| is_renewal || !core.people.is_blocked(*user, None));
        // An invitation must reach the member, and no other user of that name.
        for (&key, &name) in &known.stored.facts.key_holders {
            core.update_people(|people| people.know(name, key));
        }
        let mut staying = BTreeMap::new();
        for &user in invited.iter().take(KEY_HOLDERS_MAX - 1) {
            core.meet_absent(user);
            staying.extend(core.people.key(user).map(|key| (key, user.into())));
        }
        staying.retain(|key, _| !known.is_visitor(*key));
        let key = Charter::first_key(core.me, core.secrets.random());
        let former = known.stored.facts.charter.clone();
        let mut founding = earlier.unwrap_or_else(|| Founding::new(key, former));
        let members = core.rosters.entries(group).map(|(key, _)| key).chain(core.entitled(group));
        founding.passed_over.extend(members.filter(|key| !staying.contains_key(key)));
        // A member who has a new key too comes along once the user has accepted it.
        founding.latecomers.extend(
            core.rosters.entries(group).filter(|(key, entry)| core.people.is_claim(entry.name, *key)),
        );
        let ids = core.known_ids(group);
        let to = Continuation { id: key.group(view.order), key: Some(key) };
        let note = Note::Moved(ids, to, Some(staying.iter().map(|(key, name)| (*key, *name)).collect()));
        for (&key, &name) in &staying {
            core.push(Effect::Announce(name, key, Box::new(note.clone())));
        }
        self.replace_key(core, group, (key, view.order), core.me, staying);
        let known = self.groups.entry(group).or_default();
        known.stored.founding = Some(Founding { key, ..founding });
        known.save(core, group);
        for &user in &invited {
            // A visitor gets the key from her host's program.
            if !core.people.key(user).is_some_and(|key| core.is_visitor(key)) {
                invite(core, request, user);
            }
        }
        core.report_change(re, PeopleNotice::Secured(group, invited));
    }

    /// Continues a group, with its title and history, under a key that does not follow from its charter.
    ///
    /// `founder` may have made the key. The users in `staying` keep their floors.
    pub(crate) fn replace_key(
        &mut self,
        core: &mut Core,
        group: GroupName,
        (key, order): (GroupKey, Order),
        founder: UserKey,
        staying: BTreeMap<UserKey, Login>,
    ) {
        let known = self.groups.entry(group).or_default();
        known.stored.predecessor = core.conversation(group).map(|former| former.identity);
        // The user may have trusted a thief's key, and can then still follow the founder's.
        let is_rival = |by: &UserKey| core.people.is_successor(founder) && core.people.is_successor(*by);
        // A user who continues the group beside another member can still follow that one.
        let is_own = Charter::founded(core.me, key).is_some();
        known
            .stored
            .continuations
            .retain(|by, moved| *by != founder && (is_rival(by) || is_own && moved.key.is_some()));
        known.stored.terms.retain(|by, _| known.stored.continuations.contains_key(by));
        known.stored.founding = None;
        known.stored.unposted.clear();
        known.has_overflowed = false;
        let facts = &mut known.stored.facts;
        facts.charter = Charter::founded(founder, key);
        facts.key_holders = staying;
        facts.key_holders.insert(core.me, core.config.name.into());
        // A visitor names her host anew in the first view, since that one may have another key by now.
        facts.details.visits.remove(&core.me);
        // The new charter needs half of the room for its own ids.
        let earlier = std::mem::replace(&mut facts.earlier, [core.group_id(group, order)].into());
        known.succeed(earlier);
        known.note_own_id(core.group_id(group, order));
        known.told.clear();
        // No successor inherits a place in a group that the old key has never been in.
        core.strike_off(group, |key, _| !known.stored.facts.key_holders.contains_key(&key));
        core.change_key(group, key, order);
        known.save(core, group);
        core.push(Effect::Rekeyed(group));
    }
}
