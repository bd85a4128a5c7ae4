//! Who belongs to a secret group, and may have its next key.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, UserName};
use decury::endpoint::ViewInfo;
use decury::identity::UserKey;
use decury_model::groups::charter::{Charter, KEY_HOLDERS_MAX};
use decury_model::groups::group_facts::{GroupFacts, StoredFacts};
use decury_model::people::visit::{HostTag, Visit};
use decury_model::{Login, MembershipNotice, PeopleNotice};

use super::{Facts, KnownGroup};
use crate::session::context::{Access, Belonging, Core, Published};

/// The microseconds in a second. The facts of a group travel with seconds.
pub(super) const SECOND: u64 = 1_000_000;

impl Facts {
    /// Notes that the user sends an invitation to the person with this key.
    pub(crate) fn note_invited(&mut self, core: &Core, group: GroupName, key: UserKey) {
        if core.member(group, key).belonging == Belonging::Removed
            && let Some(known) = self.groups.get_mut(&group)
        {
            known.invited_back.insert(key);
        }
    }
}

impl KnownGroup {
    pub(super) fn published(&self) -> Published {
        let StoredFacts { facts, presences, .. } = &self.stored;
        // A removed user who has the present key has come back with a new invitation.
        let gone = facts.charter.iter().flat_map(Charter::gone);
        let removed = self.with_visitors(gone.filter(|key| !facts.key_holders.contains_key(key)).collect());
        let departed = presences.values().filter(|presence| !presence.is_in);
        Published {
            earlier: facts.earlier.iter().copied().collect(),
            entitled: &self.listed() - &removed,
            removed,
            departed: departed.map(|presence| presence.user).collect(),
            visitors: facts.details.visits.keys().copied().collect(),
        }
    }

    fn listed(&self) -> BTreeSet<UserKey> {
        let GroupFacts { charter, key_holders, .. } = &self.stored.facts;
        charter.iter().flat_map(Charter::staying).chain(key_holders.keys().copied()).collect()
    }

    /// Returns the other users who are entitled to the present key, with their login names.
    pub(super) fn other_holders(
        &self,
        core: &Core,
        group: GroupName,
    ) -> impl Iterator<Item = (UserKey, Login)> {
        let holders = self.stored.facts.key_holders.iter().map(|(key, name)| (*key, *name));
        holders.filter(move |&(key, _)| key != core.me && core.member(group, key).access == Access::Entitled)
    }

    /// Returns these users together with their visitors.
    pub(super) fn with_visitors(&self, mut users: BTreeSet<UserKey>) -> BTreeSet<UserKey> {
        let hosts: Vec<HostTag> = users.iter().copied().map(HostTag::of).collect();
        for (&visitor, visit) in &self.stored.facts.details.visits {
            if hosts.contains(&visit.host) {
                users.insert(visitor);
            }
        }
        users
    }

    pub(super) fn is_visitor(&self, user: UserKey) -> bool {
        self.stored.facts.details.visits.contains_key(&user)
    }

    /// Whether a key is that of a visitor whose host has replaced her own.
    ///
    /// The lost computer may have this key too. So its owner gets the group's next key only in the view, or else from her host.
    pub(super) fn is_exposed(&self, core: &Core, visitor: UserKey) -> bool {
        let visit = self.stored.facts.details.visits.get(&visitor).map(|visit| visit.host);
        let hosts = [visit, core.people.get(visitor).and_then(|person| person.host)];
        let mut replacements = core.people.retirements().filter(|it| it.statement.is_some());
        replacements.any(|it| [it.old, it.new].iter().any(|&key| hosts.contains(&Some(HostTag::of(key)))))
    }

    /// Whether the second host is the first one with a new key, and the group has shut the old key out.
    fn has_succeeded(&self, core: &Core, group: GroupName, old: HostTag, new: HostTag) -> bool {
        let mut gone = self.stored.facts.charter.iter().flat_map(Charter::gone);
        let Some(old) = gone.find(|&key| HostTag::of(key) == old) else { return false };
        core.belonging_unless_retired(group, old) == Belonging::Removed
            && core.people.successors(old).into_iter().any(|key| HostTag::of(key) == new)
    }

    /// Notes the members of a view.
    pub(super) fn enrol_view(&mut self, core: &mut Core, group: GroupName, view: &ViewInfo) {
        let GroupFacts { key_holders, details, .. } = &mut self.stored.facts;
        for member in &view.members {
            if let Some(key) = member.key {
                key_holders.entry(key).or_insert(member.name.into());
            }
        }
        if let Some(host) = core.config.host {
            details
                .visits
                .entry(core.me)
                .or_insert_with(|| Visit::signed(core.letters.user(), HostTag::of(host)));
        }
        for user in self.trim_key_holders(core, group) {
            self.report_dropped(core, group, user);
        }
    }

    /// Notes a user who is promised the key.
    pub(super) fn enrol(&mut self, core: &mut Core, group: GroupName, name: Login, key: UserKey) {
        self.stored.facts.key_holders.insert(key, name);
        core.note_member(group, key, name, core.time_of_day());
        for user in self.trim_key_holders(core, group) {
            self.report_dropped(core, group, user);
        }
    }

    /// Notes those of another member's key holders for whom `counts` is true.
    pub(super) fn enrol_theirs(
        &mut self,
        core: &mut Core,
        group: GroupName,
        theirs: &GroupFacts,
        counts: impl Fn(&UserKey) -> bool,
    ) {
        let key_holders = &mut self.stored.facts.key_holders;
        let before = key_holders.clone();
        for (&key, &name) in theirs.key_holders.iter().filter(|(key, _)| counts(key)) {
            key_holders.entry(key).or_insert(name);
            if let Some(seen) = theirs.details.seen.get(&key) {
                // A clock that is ahead must not keep a user here for ever.
                core.note_member(group, key, name, core.time_of_day().min(seen.saturating_mul(SECOND)));
            }
        }
        for user in self.trim_key_holders(core, group) {
            if before.contains_key(&user.0) {
                self.report_dropped(core, group, user);
            }
        }
    }

    /// Drops former members, and then those who have been away longest, until the list fits, and returns them.
    fn trim_key_holders(&mut self, core: &Core, group: GroupName) -> Vec<(UserKey, Login)> {
        let GroupFacts { key_holders, charter, .. } = &mut self.stored.facts;
        let rank = |&key: &UserKey| {
            let has_office = charter.as_ref().is_some_and(|charter| charter.may_remove(key));
            let member = core.member(group, key);
            let is_former = matches!(member.belonging, Belonging::Left | Belonging::Known);
            let seen = core.rosters.get(group, key).map(|entry| entry.seen);
            (key == core.me || member.is_here, has_office, !is_former, seen)
        };
        let mut dropped = Vec::new();
        while key_holders.len() > KEY_HOLDERS_MAX
            && let Some(oldest) = key_holders.keys().copied().min_by_key(rank)
        {
            dropped.extend(key_holders.remove_entry(&oldest));
        }
        dropped
    }

    /// Tells a user who may remove others that the next key may miss someone. Visitors come and go without a word.
    fn report_dropped(&self, core: &mut Core, group: GroupName, (key, name): (UserKey, Login)) {
        let may_remove =
            self.stored.facts.charter.as_ref().is_some_and(|charter| charter.may_remove(core.me));
        if may_remove && !self.is_visitor(key) {
            core.notice(None, PeopleNotice::RosterFull(group, core.people.name_of(name, key)));
        }
    }

    /// Tells a user who may remove others about the removed users who have come back since.
    pub(super) fn report_returned(&mut self, core: &mut Core, group: GroupName, before: &GroupFacts) {
        let GroupFacts { charter, key_holders, .. } = &self.stored.facts;
        let Some(charter) = charter.as_ref().filter(|charter| charter.may_remove(core.me)) else { return };
        for key in charter.gone().into_iter().filter(|key| !before.key_holders.contains_key(key)) {
            if let Some(&name) = key_holders.get(&key)
                && !self.invited_back.remove(&key)
            {
                core.report_change(
                    None,
                    MembershipNotice::InvitedAgain(group, core.people.name_of(name, key)),
                );
            }
        }
    }

    /// Forgets the details of users who no longer belong to the group.
    pub(super) fn prune_details(&mut self) {
        let listed = self.listed();
        self.stored.facts.details.visits.retain(|key, _| listed.contains(key));
    }

    /// Takes the genuine statements of visitors from another member. A visitor cannot take hers back, except to name her host's new key.
    pub(super) fn merge_visits(
        &mut self,
        core: &Core,
        group: GroupName,
        theirs: &GroupFacts,
        promised: &BTreeSet<UserKey>,
    ) {
        let listed = &self.listed() | promised;
        for (&visitor, visit) in &theirs.details.visits {
            let is_news = match self.stored.facts.details.visits.get(&visitor) {
                None => true,
                Some(own) if own.host == visit.host => own.signature.is_none(),
                Some(own) => self.has_succeeded(core, group, own.host, visit.host),
            };
            if is_news && listed.contains(&visitor) && visit.is_signed_by(visitor) {
                self.stored.facts.details.visits.insert(visitor, visit.clone());
                self.told.clear();
            }
        }
    }

    /// Notes the visitors that the cards of peers show. A key only goes to a node whose card has arrived.
    pub(super) fn read_cards(&mut self, core: &mut Core, group: GroupName, users: &BTreeSet<UserName>) {
        for &user in users {
            if let Some((node, key)) = super::reader(core, user)
                && let Some(host) = core.host_tag(node.incarnation)
                && !self.is_visitor(key)
                && self.listed().contains(&key)
            {
                self.stored.facts.details.visits.insert(key, Visit { host, signature: None });
                self.save(core, group);
            }
        }
    }

    /// Tells the user about each visitor of another member, once for each of the visitor's nodes.
    pub(super) fn show_visitors(&mut self, core: &mut Core, group: GroupName, view: &ViewInfo) {
        self.shown_visitors.retain(|node| core.endpoint.card(*node).is_some());
        for member in &view.members {
            let node = member.id.incarnation;
            if core.config.host.is_none()
                && let Some(host) = core.host_name(node).filter(|host| *host != core.config.name)
                && self.shown_visitors.insert(node)
            {
                core.notice(None, PeopleNotice::Visitor { group, user: member.name, host });
            }
        }
    }
}
