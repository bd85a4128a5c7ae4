//! Removes users from secret groups, and follows the removals of others to the group's new key.

use decury::base::id::{GroupId, GroupName, UserName};
use decury::endpoint::{Correspondent, ViewInfo};
use decury::identity::UserKey;
use decury_model::groups::charter::{CHARTER_MAX, Charter, Decision, KEY_HOLDERS_MAX, Removal};
use decury_model::groups::group_facts::GroupFacts;
use decury_model::groups::invitation_line;
use decury_model::payload::note::Note;
use decury_model::payload::parcel::ParcelContent;
use decury_model::timeline::Roles;
use decury_model::{Chat, ErrorCode, KeyNotice, Login, PeopleNotice};
use decury_model::{Sentence, sentence};

use super::{Facts, KnownGroup, reader};
use crate::session::context::{Access, Belonging, Core, Effect, Recall, Refusal};
use crate::session::mail::Outbox;

/// A command about a user in a group that this node is in.
pub(crate) struct Request {
    pub(crate) re: Option<u64>,
    pub(crate) group: GroupName,
    pub(crate) view: ViewInfo,
}

/// Invites a user whose node cannot follow by itself.
pub(super) fn invite(core: &mut Core, Request { group, view, .. }: &Request, user: UserName) {
    let invitation = core.invitation(*group, view.order);
    core.push(Effect::Tell(user, invitation_line::follow_text(&invitation)));
}

/// Whether a user may remove another one: the founder anyone, and an admin the ordinary members.
fn outranks(charter: &Charter, user: UserKey, other: UserKey) -> bool {
    user != other && charter.may_remove(user) && (user == charter.founder() || !charter.may_remove(other))
}

impl Request {
    /// Returns the members of the view, and then the absent ones.
    fn users(&self, facts: &GroupFacts) -> Vec<(UserKey, Login)> {
        let mut users: Vec<_> =
            self.view.members.iter().filter_map(|it| Some((it.key?, it.name.into()))).collect();
        let absent = facts
            .key_holders
            .iter()
            .filter(|(key, _)| self.view.members.iter().all(|it| it.key != Some(**key)));
        users.extend(absent.map(|(key, name)| (*key, *name)));
        users
    }
}

impl KnownGroup {
    /// Tells the user that she was removed. Returns false if she has been told.
    fn expel(&mut self, core: &mut Core, group: GroupName) -> bool {
        if std::mem::replace(&mut self.is_expelled, true) {
            return false;
        }
        // The notice waits for the disk, so her other computers could hear of the departure first.
        core.stays.removed.insert(group);
        core.report_change(None, PeopleNotice::Expelled(group, core.config.name));
        true
    }

    /// Lets an admin tell a node in reach if its user is removed. The first news reaches only one of her computers.
    pub(super) fn repeat_removal(
        &mut self,
        core: &mut Core,
        group: GroupName,
        user: UserName,
        node: &Correspondent,
        key: UserKey,
    ) {
        let Some(charter) = self.stored.facts.charter.as_ref().filter(|it| it.may_remove(core.me)) else {
            return;
        };
        let removals = Vec::from_iter(charter.removals().map(|(_, removal)| removal));
        let Some(hers) = removals.iter().rposition(|removal| removal.key == key) else { return };
        let is_removed =
            core.member(group, key).belonging == Belonging::Removed && !removals[hers].is_replacement();
        if !is_removed || self.told_removed.contains_key(&node.incarnation) {
            return;
        }
        // The computer may have missed earlier keys.
        for removal in &removals[..=hers] {
            if core.send_private(node, Note::Removed(removal.left).encode()).is_err() {
                return;
            }
        }
        self.told_removed.insert(node.incarnation, user);
    }

    /// Ends the entries of the visitors whose hosts the `new` charter removes, and returns the names of those who go for good.
    ///
    /// A host who has replaced her key brings hers back.
    fn dismiss_visitors(&self, core: &mut Core, group: GroupName, new: &Charter) -> Vec<UserName> {
        let gone = new.gone();
        let mut leaving = &self.with_visitors(gone.clone()) - &gone;
        leaving.retain(|&key| core.member(group, key).access == Access::Entitled);
        core.strike_off(group, |key, _| leaving.contains(&key));
        let replaced =
            self.with_visitors(gone.iter().copied().filter(|key| core.people.has_statement(*key)).collect());
        let removed = &leaving - &replaced;
        let visitors = self.stored.facts.key_holders.iter().filter(|(key, _)| removed.contains(key));
        visitors.map(|(&key, &name)| core.people.name_of(name, key)).collect()
    }
}

impl Facts {
    /// Returns what screens show and offer about the members of a group that has a founder.
    pub(crate) fn roles(&self, core: &Core, group: GroupName) -> Option<Roles> {
        let known = self.groups.get(&group)?;
        let charter = known.stored.facts.charter.as_ref()?;
        let request = Request { re: None, group, view: core.view(group)? };
        let mut roles = Roles::default();
        for (key, name) in request.users(&known.stored.facts) {
            let user = core.people.name_of(name, key);
            if charter.may_remove(key) {
                roles.admins.push(user);
            } else if charter.founder() == core.me && !known.is_visitor(key) {
                roles.appointable.push(user);
            }
            if outranks(charter, core.me, key) {
                roles.removable.push(user);
            }
        }
        Some(roles)
    }

    /// Returns the charter and the user's key, if this node's user may decide about that user.
    fn check(&self, core: &Core, request: &Request, user: UserName) -> Result<(Charter, UserKey), Refusal> {
        let group = request.group;
        let facts = self.groups.get(&group).map(|known| &known.stored.facts);
        let Some((facts, charter)) = facts.and_then(|facts| Some((facts, facts.charter.as_ref()?))) else {
            let fact = match core.secrets.contains(group) {
                true => sentence!("{group} has no known founder, so no one can be removed"),
                false => sentence!("{group} is open to any new name, so no one can be removed"),
            };
            let offer = sentence!(
                "!secret {user:#} continues it as your secret group, and invites all other members"
            );
            return Err((ErrorCode::NotSecret, Sentence::advising(fact, offer)));
        };
        let left_out = self.groups.get(&group).into_iter().flat_map(|known| known.left_out(core, group));
        let mut users = request.users(facts).into_iter().chain(left_out);
        let listed = users.find(|&(key, name)| core.people.name_of(name, key) == user).map(|(key, _)| key);
        // A user whom a full list has dropped may still have the key.
        let may_have_key =
            |key: &UserKey| facts.key_holders.len() == KEY_HOLDERS_MAX || charter.staying().contains(key);
        let Some(key) = listed.or_else(|| core.people.key(user).filter(may_have_key)) else {
            return Err((ErrorCode::NoSuchUser, sentence!("{user} is no member of {group}")));
        };
        let is_founder = charter.founder() == core.me;
        let why = if key == core.me {
            Sentence::advising(sentence!("you are {user}"), sentence!("!e leaves the group"))
        } else if !charter.may_remove(core.me) {
            Sentence::advising(
                sentence!("only the founder of {group} and its admins can remove members"),
                sentence!("!block {user:#} hides this user from you"),
            )
        } else if !outranks(charter, core.me, key) {
            sentence!("{user} is the founder or an admin of {group}, whom no admin can remove")
        } else if !(charter.has_room() || is_founder && charter.may_remove(key) && charter.has_reserve()) {
            Sentence::advising(
                sentence!("{group} has had its {CHARTER_MAX} removals and admins"),
                sentence!(
                    "its founder can renew it with !secret, or without this user with !secret {user:#}"
                ),
            )
        } else {
            return Ok((charter.clone(), key));
        };
        Err((ErrorCode::NotAllowed, why))
    }

    /// Lets a member remove others. An admin may do that only for a successor.
    pub(crate) fn appoint(&mut self, core: &mut Core, request: &Request, user: UserName, is_leaving: bool) {
        let Request { re, group, .. } = *request;
        match self.check(core, request, user) {
            Err((code, text)) => core.error(re, code, text),
            Ok((charter, _)) if charter.founder() != core.me && !is_leaving => {
                core.error(
                    re,
                    ErrorCode::NotAllowed,
                    sentence!("only the founder of {group} can name admins"),
                );
            }
            Ok((_, key)) if self.groups.get(&group).is_some_and(|known| known.is_visitor(key)) => {
                let text =
                    sentence!("{user} is a visitor, whose key the host has; a visitor cannot be an admin");
                core.error(re, ErrorCode::NotAllowed, text);
            }
            Ok((charter, key)) if charter.may_remove(key) => {
                core.report_change(re, PeopleNotice::Admin(group, user))
            }
            Ok((mut charter, key)) => {
                charter.decide(core.letters.user(), Decision::Admin(key, user.into()));
                self.adopt(core, (re, group), charter);
            }
        }
    }

    /// Removes a user, and gives all other members the group's new key.
    pub(crate) fn remove(&mut self, core: &mut Core, outbox: &mut Outbox, request: &Request, user: UserName) {
        match self.check(core, request, user) {
            Ok((charter, key)) => self.remove_key(core, outbox, request, charter, (user.into(), key)),
            Err((code, text)) => core.error(request.re, code, text),
        }
    }

    /// Does the same for a key that this user may remove under this charter.
    pub(super) fn remove_key(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        request: &Request,
        mut charter: Charter,
        (name, key): (Login, UserKey),
    ) {
        let Request { re, group, .. } = *request;
        let known = self.groups.entry(group).or_default();
        let shunned = core.shunned(group).into_iter().filter(|key| known.doubt(core, group, *key).is_none());
        let out = known.with_visitors(shunned.chain([key]).collect());
        known.answered_here.remove(&key);
        let mut stay = request.users(&known.stored.facts);
        stay.retain(|(other, _)| {
            !out.contains(other) && core.belonging_unless_retired(group, *other) != Belonging::Removed
        });
        stay.truncate(KEY_HOLDERS_MAX);
        let (left, secret) = (core.group_id(group, request.view.order), core.secrets.random());
        let (keys, gone) = (stay.iter().map(|(key, _)| *key).collect(), charter.removed_so_far());
        let mut removal = Removal { key, name, left, secret, stay: keys, gone };
        if core.people.is_retired(key) {
            removal.set_replacement(|other| core.people.has_replaced(other, key));
        }
        charter.decide(core.letters.user(), Decision::Removal(removal));
        let visitors = known.dismiss_visitors(core, group, &charter);
        known.stored.facts.key_holders = stay.iter().copied().collect();
        // A retired key that stays gets the news from the other members.
        stay.retain(|(key, _)| *key != core.me && !core.people.is_retired(*key));
        let is_absent = |key: UserKey| request.view.members.iter().all(|member| member.key != Some(key));
        // A visitor has no mailbox, and its node follows by itself.
        let addressed: Vec<_> = stay.iter().copied().filter(|(key, _)| !known.is_visitor(*key)).collect();
        known.stored.unposted = addressed.iter().copied().filter(|(key, _)| is_absent(*key)).collect();
        // The user may have missed earlier keys.
        let former = charter.removals().map(|(_, removal)| removal.left).collect();
        self.adopt_without(core, (re, group), charter, &visitors);
        self.post(core, outbox);
        for (key, name) in addressed {
            // Of a member whom this computer has never met, the roster says whether the program syncs.
            let syncs = core.member(group, key).is_expected();
            if !core.people.get(key).map_or(syncs, |person| person.has_card) {
                core.update_people(|people| people.know(name, key));
                invite(core, request, core.people.name_of(name, key));
            }
        }
        if core.people.is_retired(key) {
            return;
        }
        // As effects, these follow the recall, which would take them along.
        core.push(Effect::TellRemoved(group, name, key, left));
        if is_absent(key) {
            core.push(Effect::Dispatch(name, key, Box::new(ParcelContent::Removed(former))));
        }
    }

    /// Tells a user of a removal. `left` is the id that the group had before.
    pub(crate) fn tell_removed(
        core: &mut Core,
        outbox: &mut Outbox,
        group: GroupName,
        (name, key): (Login, UserKey),
        left: GroupId,
    ) {
        let note = Note::Removed(left);
        let user = core.people.name_of(name, key);
        if let Some((node, _)) = reader(core, user) {
            _ = core.send_private(&node, note.encode());
        } else {
            outbox.post_note(core, (user, key), Some(group), &note);
        }
    }

    /// Handles that the user with this key claims to have removed this one from the group with this id.
    pub(crate) fn handle_removed(&mut self, core: &mut Core, by: UserKey, id: GroupId) {
        for (&group, known) in &mut self.groups {
            let has_right = |charter: &Charter| charter.may_remove(by) && charter.founder() != core.me;
            if core.secrets.present_id(group) == Some(id)
                && core.returns_to(group)
                && known.stored.facts.charter.as_ref().is_some_and(has_right)
                && known.expel(core, group)
            {
                core.push(Effect::Expelled(group));
            }
            known.end_offer(core, group, by, id);
        }
    }

    /// Handles that another computer of the user has learnt of her removal.
    pub(crate) fn note_expelled(&mut self, core: &mut Core, group: GroupName) {
        if let Some(known) = self.groups.get_mut(&group) {
            known.expel(core, group);
        }
    }

    /// Merges another member's charter, which fits the group's key.
    pub(super) fn merge_charter(&mut self, core: &mut Core, group: GroupName, theirs: &GroupFacts) {
        let (Some(other), Some(key)) = (&theirs.charter, core.secrets.key(group)) else { return };
        let known = self.groups.entry(group).or_default();
        let own = known.stored.facts.charter.as_ref();
        let mut charter = own.cloned().unwrap_or_else(|| other.blank());
        // A thief may have signed them. A newcomer needs all, in order to arrive at the key that it has.
        let other = &other.without(|by| own.is_some() && core.people.is_retired(by));
        if !charter.merge(other) && !std::mem::replace(&mut known.has_overflowed, true) {
            core.report_change(None, PeopleNotice::CharterFull(group));
        }
        // A member who does not know the host may offer the new key to the visitor of a removed one.
        if core.config.host.is_some_and(|host| charter.gone().contains(&host)) && charter.key() != Some(key) {
            return;
        }
        // Otherwise a removed user could lead a newcomer back to an earlier key.
        let is_current = own.is_some()
            || Charter::founded(charter.founder(), key).is_some()
            || charter.key() == Some(key)
            || charter.removals().any(|(_, removal)| Some(removal.left) == core.secrets.present_id(group));
        if !is_current || own == Some(&charter) {
            return;
        }
        known.merge_visits(core, group, theirs, &charter.staying());
        let mut visitors = Vec::new();
        if let Some(new) = charter.key().filter(|new| *new != key).zip(core.secrets.order(group)) {
            visitors = known.dismiss_visitors(core, group, &charter);
            let (staying, id) = (charter.staying(), new.0.group(new.1));
            known.stored.facts.key_holders.retain(|key, _| staying.contains(key));
            known.enrol_theirs(core, group, theirs, |key| staying.contains(key));
            known.succeed(theirs.earlier.iter().copied().filter(|earlier| *earlier != id));
        }
        self.adopt_without(core, (None, group), charter, &visitors);
    }

    /// Adopts a charter that may remove the hosts of these visitors. After a change of the key, the user sees who stays.
    fn adopt_without(
        &mut self,
        core: &mut Core,
        (re, group): (Option<u64>, GroupName),
        charter: Charter,
        visitors: &[UserName],
    ) {
        let before = core.secrets.key(group);
        self.adopt(core, (re, group), charter);
        for &visitor in visitors {
            core.report_change(re, PeopleNotice::Removed(group, visitor));
        }
        if core.secrets.key(group) != before
            && let Some(known) = self.groups.get(&group)
        {
            // A member who has left still has the key, but a visitor's stays with her host.
            let is_gone = |key| {
                known.is_visitor(key)
                    && core.member(group, key).belonging.is_listed()
                    && !core.company(group).any(|(its, _)| its == key)
            };
            let others = known.other_holders(core, group).filter(|&(key, _)| !is_gone(key));
            let mut staying = Vec::from_iter(others.map(|(key, name)| core.people.name_of(name, key)));
            staying.sort();
            core.report_change(re, PeopleNotice::NewKey(group, staying));
        }
    }

    /// Makes a charter the group's, moves to its key, and reports what is new in it.
    pub(super) fn adopt(&mut self, core: &mut Core, (re, group): (Option<u64>, GroupName), charter: Charter) {
        let known: &mut KnownGroup = self.groups.entry(group).or_default();
        let before = known.stored.facts.charter.replace(charter.clone());
        let mut moved = None;
        if let Some((key, order)) = charter.key().zip(core.secrets.order(group)) {
            let (present, id, ids) = (core.group_id(group, order), key.group(order), charter.ids(order));
            if present != id {
                known.leave_id(present);
                known.note_own_id(present);
            }
            for (_, removal) in charter.removals().filter(|(_, removal)| removal.left != id) {
                known.leave_id(removal.left);
            }
            known.succeed(ids.iter().copied().filter(|earlier| *earlier != id));
            // A void removal keeps the key, but some may have signed under its key. Only a new stay accepts that.
            let has_new_ids = before.as_ref().is_some_and(|before| before.ids(order) != ids);
            moved = (present != id || has_new_ids).then_some((key, order));
        }
        let before = before.unwrap_or_else(|| charter.blank());
        known.told.clear();
        known.save(core, group);
        core.push(Effect::ShareFacts);
        for (key, name) in
            charter.admins().filter(|(key, _)| charter.may_remove(*key) && !before.may_remove(*key))
        {
            core.report_change(re, PeopleNotice::Admin(group, core.people.name_of(name, key)));
        }
        let Some((key, order)) = moved else { return };
        known.around_key_change = core.sort_times.highest_in(Chat::Group(group))..u64::MAX;
        core.change_key(group, key, order);
        core.push(Effect::Rekeyed(group));
        let mut unreported = charter.gone();
        let is_new = |removal: &Removal| before.removals().all(|(_, known)| known != removal);
        for (by, removal) in charter.removals().filter(|(_, it)| is_new(it) && unreported.remove(&it.key)) {
            let user = core.people.name_of(removal.name, removal.key);
            if core.people.is_retired(removal.key) || removal.is_replacement() {
                let person = core.people.person_of(removal.name, removal.key);
                if !core.people.is_own(removal.key) && removal.successor() != Some(core.me) {
                    core.report_change(re, KeyNotice::Rekeyed(group, person));
                }
            } else {
                core.report_change(re, PeopleNotice::Removed(group, user));
                core.push(Effect::Recall(user, removal.key, Recall::Removed));
                // Whoever has not followed yet knows none of the continuation's admins, and believes only its founder.
                if let Some(founding) = &known.stored.founding
                    && by != core.me
                    && !founding.arrived.contains(&removal.key)
                {
                    let note = Note::Removed(founding.key.group(order));
                    core.push(Effect::Announce(removal.name, removal.key, Box::new(note)));
                }
            }
        }
    }
}
