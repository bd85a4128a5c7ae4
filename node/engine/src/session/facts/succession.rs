//! Keeps a secret group manageable when its founder leaves, vanishes or loses the key (`docs/internals/keys.md`).
//!
//! An admin who leaves names a successor. Otherwise any member continues the group under a charter of their own. No one is
//! entitled to make the others follow, so each of them decides.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, UserName};
use decury::endpoint::ViewInfo;
use decury::identity::{GroupKey, UserKey};
use decury::order::Order;
use decury_model::Sentence;
use decury_model::charter::{Charter, Decision, ROSTER_MAX};
use decury_model::conversation::Continuation;
use decury_model::invitation::SECRET_NAME_MAX;
use decury_model::payload::note::Note;
use decury_model::visit::HostTag;
use decury_model::{ErrorCode, MembershipNotice, PeopleNotice};

use super::removal::invite;
use super::{Facts, KnownGroup, Request};
use crate::session::context::{Core, Effect, Refusal};

impl KnownGroup {
    /// Returns the members who are expected back and have keys of their own, in the order in which they have joined.
    fn remaining(&self, core: &Core, group: GroupName) -> Vec<(UserKey, UserName)> {
        let entitled = self.entitled();
        let mut members: Vec<_> = core.rosters.entries(group).collect();
        members.retain(|(key, entry)| !entry.has_left && entitled.contains(key) && !self.is_visitor(*key));
        members.sort_by_key(|(_, entry)| (entry.floor.unwrap_or(u64::MAX), entry.met));
        members.into_iter().map(|(key, entry)| (key, entry.name)).collect()
    }

    /// Returns the users to invite to a group that continues with a new charter.
    fn invited(&self, core: &Core, group: GroupName, view: &ViewInfo) -> Vec<UserName> {
        let facts = &self.stored.facts;
        // The visitors of other members come with their hosts, or not at all.
        let is_foreign = |host: Option<HostTag>| host.is_some_and(|host| host != HostTag::of(core.me));
        let host_of = |key: UserKey| facts.details.visits.get(&key).map(|visit| visit.host);
        let mut invited = Vec::new();
        for member in &view.members {
            if !is_foreign(member.key.and_then(host_of).or(core.host_tag(member.id.incarnation))) {
                invited.push(member.name);
            }
        }
        let mut absent = Vec::new();
        if facts.charter.is_some() {
            let entitled = &self.entitled() - &core.shunned(group);
            let promised =
                facts.roster.iter().filter(|(key, _)| entitled.contains(key) && !self.is_visitor(**key));
            absent.extend(promised.map(|(&key, &name)| core.name_of(name, key)));
            let successors = core.rosters.entries(group).filter(|(key, _)| core.is_trusted_successor(*key));
            absent.extend(
                successors.filter(|(key, _)| !self.entitled().contains(key)).map(|(_, entry)| entry.name),
            );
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

    /// Returns the members who invite the user to continuations, each with that group's key.
    fn offers(&self) -> impl Iterator<Item = (UserKey, GroupKey)> {
        self.stored.continuations.iter().filter_map(|(by, continuation)| Some((*by, continuation.key?)))
    }

    /// Returns the offer that this node takes without its user.
    ///
    /// That is the one of a founder whose new key the user has accepted. A node without a person also follows the majority.
    fn due_offer(&self, core: &Core, group: GroupName) -> Option<UserKey> {
        let founder = self.stored.facts.charter.as_ref()?.founder();
        let is_founder = |by: &UserKey| {
            core.is_trusted_successor(*by) && core.retirements.successors(founder).contains(by)
        };
        let moved = &self.stored.continuations;
        // A founder who is gone cannot vote.
        let mut voters = self.remaining(core, group);
        voters.retain(|(key, _)| *key != founder || moved.contains_key(key));
        let has_majority = |by: &UserKey| {
            let followers =
                voters.iter().filter(|(key, _)| moved.get(key).is_some_and(|it| it.id == moved[by].id));
            2 * followers.count() > voters.len()
        };
        let is_unattended = core.config.is_unattended && !core.timeline.has_screens();
        self.offers().map(|(by, _)| by).find(|by| is_founder(by) || (is_unattended && has_majority(by)))
    }
}

impl Facts {
    /// Returns the members who could take over, the first to have joined first. There are none unless the user is the last admin.
    pub(crate) fn heirs(&self, core: &Core, group: GroupName) -> Vec<(UserKey, UserName)> {
        let Some(known) = self.groups.get(&group).filter(|known| !known.is_expelled) else {
            return Vec::new();
        };
        let Some(charter) = &known.stored.facts.charter else { return Vec::new() };
        let members = known.remaining(core, group);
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
        let is_here = |key: &UserKey| core.rosters.is_here(group, *key) || elsewhere.contains(key);
        let is_managed = if charter.founder() == core.me {
            charter.has_room()
        } else {
            let has_lost_office = core.retirements.retired().into_iter().any(|key| charter.may_remove(key));
            !has_lost_office && known.entitled().iter().any(|key| charter.may_remove(*key) && is_here(key))
        };
        if is_managed {
            return Err((
                ErrorCode::NotAllowed,
                Sentence::advising(format!("#{group} is secret already"), "its founder can use !remove USER"),
            ));
        }
        Ok(())
    }

    /// Continues a group as this user's secret one, and invites the members except some.
    pub(crate) fn secure(&mut self, core: &mut Core, request: &Request, without: &[UserName]) {
        let Request { re, group, ref view } = *request;
        if let Err((code, text)) = self.check_orphaned(core, group) {
            return core.error(re, code, text);
        }
        let known = self.groups.entry(group).or_default();
        let is_renewal =
            known.stored.facts.charter.as_ref().is_some_and(|charter| charter.founder() == core.me);
        let mut invited = known.invited(core, group, view);
        if let Some(user) = without.iter().find(|user| !core.seen().contains(user) && !invited.contains(user))
        {
            return core.error(
                re,
                ErrorCode::NoSuchUser,
                format!("{user} has not been here; #{group} stays as it is"),
            );
        }
        if core.public_name(group).as_str().len() > SECRET_NAME_MAX {
            return core.error(
                re,
                ErrorCode::BadName,
                format!("the name #{group} is too long for a secret group"),
            );
        }
        invited.retain(|user| {
            *user != core.config.name && !without.contains(user) && !core.has_retired_key(*user)
        });
        invited.retain(|user| is_renewal || !core.is_blocked(*user, None));
        // An invitation must reach the member, and no other user of that name.
        for (&key, &name) in &known.stored.facts.roster {
            core.note_key(name, key);
        }
        let mut staying = BTreeMap::new();
        for &user in invited.iter().take(ROSTER_MAX - 1) {
            core.meet_absent(user);
            staying.extend(core.known_users.key(user).map(|key| (key, user.unmarked())));
        }
        staying.retain(|key, _| !known.is_visitor(*key));
        let key = Charter::first_key(core.me, core.secrets.random());
        let note =
            Note::Moved(core.known_ids(group), Continuation { id: key.group(view.order), key: Some(key) });
        for (&key, &name) in &staying {
            core.push(Effect::Announce(name, key, Box::new(note.clone())));
        }
        self.replace_key(core, group, (key, view.order), core.me, staying);
        for &user in &invited {
            invite(core, request, user);
        }
        core.report_change(re, PeopleNotice::Secured(group, invited));
    }

    /// Notes where a member has moved. If that member invites the user there, the user is asked once.
    pub(crate) fn handle_moved(
        &mut self,
        core: &mut Core,
        group: GroupName,
        by: UserKey,
        moved: Continuation,
    ) {
        let (Some(entry), Some(order)) = (core.rosters.get(group, by), core.rosters.order(group)) else {
            return;
        };
        let is_genuine = |key: GroupKey| Charter::founded(by, key).is_some() && key.group(order) == moved.id;
        if !moved.key.is_none_or(is_genuine) || core.known_ids(group).contains(&moved.id) {
            return log::info!("ignored the news that {} has moved on from #{group}", entry.name);
        }
        let known = self.groups.entry(group).or_default();
        known.stored.continuations.retain(|member, _| core.rosters.get(group, *member).is_some());
        if known.stored.continuations.insert(by, moved) != Some(moved) {
            known.save(core, group);
            ask(core, group, by, moved);
            core.push(Effect::ShareFacts);
        }
    }

    /// Asks about the offers that a former run has not taken.
    pub(super) fn repeat_offers(&self, core: &mut Core) {
        for (&group, known) in &self.groups {
            for (&by, &moved) in &known.stored.continuations {
                ask(core, group, by, moved);
            }
        }
    }

    /// Returns the groups that a member continues elsewhere.
    pub(crate) fn offered(&self) -> impl Iterator<Item = GroupName> {
        self.groups.iter().filter(|(_, known)| known.offers().next().is_some()).map(|(group, _)| *group)
    }

    /// Returns the group and the member whose continuation has this key.
    pub(crate) fn find_offer(&self, key: GroupKey) -> Option<(GroupName, UserKey)> {
        self.groups.iter().find_map(|(&group, known)| Some((group, known.offers().find(|it| it.1 == key)?.0)))
    }

    /// Moves to the continuation of a group. `user` names its founder, if there are several.
    pub(crate) fn follow(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        group: GroupName,
        user: Option<UserName>,
    ) {
        let known = self.groups.entry(group).or_default();
        let named = |(by, _)| Some((by, core.name_of(core.rosters.get(group, by)?.name, by)));
        let offers: Vec<_> =
            known.offers().filter_map(named).filter(|(_, name)| user.is_none_or(|it| it == *name)).collect();
        let founder = known.stored.facts.charter.as_ref().map(Charter::founder);
        match (&offers[..], founder.and_then(|key| core.rosters.get(group, key))) {
            (&[(by, name)], _) if name.is_marked() && core.retirements.is_successor(by) => {
                let name = name.unmarked();
                let text = Sentence::advising(
                    format!("{name} continues #{group} with a new key"),
                    format!("compare codes, and accept it with !trust {name}"),
                );
                core.error(re, ErrorCode::KeyMismatch, text);
            }
            (&[(by, _)], _) => self.take_offer(core, re, group, by),
            // This node may have been quicker than its user.
            ([], Some(founder)) if known.stored.predecessor.is_some() && user.is_none() => {
                core.notice(re, MembershipNotice::Followed(group, founder.name));
            }
            ([], _) => {
                let who = user.map_or("no one".to_owned(), |user| format!("no one called {user}"));
                core.error(
                    re,
                    ErrorCode::BadCommand,
                    format!("{who} has invited you to continue #{group} elsewhere"),
                );
            }
            _ => {
                let choices: Vec<String> =
                    offers.iter().map(|(_, name)| format!("!follow {group} {name}")).collect();
                core.error(
                    re,
                    ErrorCode::BadCommand,
                    Sentence::advising(
                        format!("several members continue #{group}"),
                        format!("type {}", choices.join(" or ")),
                    ),
                );
            }
        }
    }

    /// Moves to a member's continuation, and tells the other members, whose unattended nodes count the followers.
    pub(crate) fn take_offer(&mut self, core: &mut Core, re: Option<u64>, group: GroupName, by: UserKey) {
        let known = self.groups.entry(group).or_default();
        let key = known.offers().find(|offer| offer.0 == by).map(|(_, key)| key);
        let (Some(key), Some(entry), Some(order)) =
            (key, core.rosters.get(group, by), core.rosters.order(group))
        else {
            return core.not_a_member(re, group);
        };
        let note = Note::Moved(core.known_ids(group), Continuation { id: key.group(order), key: None });
        for (member, name) in known.remaining(core, group).into_iter().filter(|(member, _)| *member != by) {
            core.push(Effect::Announce(name, member, Box::new(note.clone())));
        }
        self.replace_key(core, group, (key, order), by, [(by, entry.name)].into());
        core.expect_back(group, by, true);
        core.report_change(re, MembershipNotice::Followed(group, core.name_of(entry.name, by)));
    }

    /// Takes the offers that need no decision of the user.
    pub(crate) fn take_due_offers(&mut self, core: &mut Core) {
        for group in core.groups.joined() {
            let known = self.groups.get(&group).filter(|known| !known.stored.continuations.is_empty());
            if let Some(by) = known.and_then(|known| known.due_offer(core, group)) {
                self.take_offer(core, None, group, by);
            }
        }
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
        staying: BTreeMap<UserKey, UserName>,
    ) {
        let known = self.groups.entry(group).or_default();
        known.stored.predecessor = core.conversation(group).map(|former| former.identity);
        // The user may have trusted a thief's key, and can then still follow the founder's.
        let is_rival =
            |by: &UserKey| core.retirements.is_successor(founder) && core.retirements.is_successor(*by);
        known.stored.continuations.retain(|by, _| *by != founder && is_rival(by));
        known.stored.unposted.clear();
        known.has_overflowed = false;
        let facts = &mut known.stored.facts;
        facts.charter = Charter::founded(founder, key);
        facts.roster = staying;
        facts.roster.insert(core.me, core.config.name);
        // The new charter needs half of the room for its own ids.
        let earlier = std::mem::replace(&mut facts.earlier, [core.group_id(group, order)].into());
        known.succeed(earlier);
        known.told.clear();
        // No successor inherits a place in a group that the old key has never been in.
        core.strike_off(group, |key| !known.stored.facts.roster.contains_key(key));
        core.change_key(group, key, order);
        known.save(core, group);
        core.push(Effect::Rekeyed(group));
    }
}

fn ask(core: &mut Core, group: GroupName, by: UserKey, moved: Continuation) {
    let Some(entry) = core.rosters.get(group, by).filter(|_| moved.key.is_some()) else { return };
    let user = core.name_of(entry.name, by);
    // The question about a new key comes first.
    let is_untrusted_successor = user.is_marked() && core.retirements.is_successor(by);
    if !core.is_blocked(user, Some(by)) && !is_untrusted_successor {
        core.notice(None, MembershipNotice::Continued(group, user));
    }
}
