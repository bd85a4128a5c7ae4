//! Gives each group a handle of its own, so that two groups of one name share neither a history nor an audience.
//!
//! A handle keeps its meaning for as long as the user is in the group. Only the history of a group that the user has left
//! makes room for another one, because a script or a half-typed line may refer to a handle. For the same reason, two computers
//! that have given one handle to different groups keep their own.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury::endpoint::Former;
use decury_model::groups::charter::Charter;
use decury_model::groups::conversation::{Conversation, GroupIdentity};
use decury_model::groups::group_facts::{EARLIER_MAX, GroupFacts, StoredFacts};
use decury_model::groups::invitation::SECRET_NAME_MAX;
use decury_model::people::screen_names::is_hashed_group;
use decury_model::{
    Argument, Chat, GroupNames, JournalRecord, MembershipNotice, NamedGroup, ScreenNames, Title, english,
};

use super::Core;

/// The group to which each stored history belongs.
#[derive(Clone, Debug)]
pub(crate) struct Conversations(pub(super) BTreeMap<GroupName, Conversation>);

impl Conversations {
    /// Changes as the store does.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match *record {
            JournalRecord::Joined { group, key, .. } => {
                let new = Conversation { identity: GroupIdentity::new(group, key), predecessor: None };
                self.0.entry(group).or_insert(new).identity.key = key;
            }
            JournalRecord::Named { group, name } => self.change(group, |it| it.identity.name = name),
            JournalRecord::Rekeyed { group, key } => self.change(group, |it| it.identity.key = Some(key)),
            JournalRecord::Facts { group, ref facts } => {
                self.change(group, |it| *it = facts.conversation(it.identity.name, it.identity.key));
            }
            JournalRecord::Renamed { from, to } => {
                let moved = self.0.remove(&from);
                self.0.extend(moved.map(|conversation| (to, conversation)));
            }
            _ => {}
        }
    }

    fn change(&mut self, group: GroupName, change: impl FnOnce(&mut Conversation)) {
        self.0.entry(group).and_modify(change);
    }

    fn find(&self, identity: &GroupIdentity) -> Option<GroupName> {
        self.0.iter().find(|(_, stored)| stored.identity.is_same(identity)).map(|(group, _)| *group)
    }
}

impl Core {
    /// Returns the name that a group has among its members.
    pub(crate) fn public_name(&self, group: GroupName) -> GroupName {
        self.endpoint.public_name(group)
    }

    /// Returns the groups that this node is in and that have this name among their members.
    pub(crate) fn groups_called(&self, name: GroupName) -> Vec<GroupName> {
        self.groups.joined().filter(|group| self.public_name(*group) == name).collect()
    }

    /// Returns the secret groups that this computer has or had, and that someone may mean by this name: as a handle, a name or a title.
    pub(crate) fn secret_groups_called(&self, name: GroupName) -> Vec<GroupName> {
        let is_titled = |group| self.titles.get(&group).and_then(Title::handle) == Some(name);
        let is_meant = |group: &GroupName| {
            let identity = self.conversation(*group).map(|it| it.identity).filter(|it| it.key.is_some());
            identity.is_some_and(|identity| *group == name || identity.name == name || is_titled(*group))
        };
        let handles = self.conversations.0.keys().chain(self.groups.0.keys());
        BTreeSet::from_iter(handles.copied()).into_iter().filter(is_meant).collect()
    }

    /// Whether a handle stands for a group that this node is in, is joining, or returns to.
    pub(crate) fn is_in_use(&self, group: GroupName) -> bool {
        self.returns_to(group) || (self.groups.get(group).is_some() && !self.groups.is_leaving(group))
    }

    /// Returns what a handle stands for.
    pub(crate) fn conversation(&self, group: GroupName) -> Option<Conversation> {
        if self.is_in_use(group) && !self.returns_to(group) {
            let identity = GroupIdentity::new(self.public_name(group), self.secrets.key(group));
            return Some(Conversation { identity, predecessor: None });
        }
        self.conversations.0.get(&group).cloned()
    }

    /// Returns the handle of a matching conversation. One that is in use counts before one that the user has left.
    pub(crate) fn find_conversation(&self, matches: impl Fn(&Conversation) -> bool) -> Option<GroupName> {
        let handles: BTreeSet<&GroupName> = self.conversations.0.keys().chain(self.groups.0.keys()).collect();
        let found = handles
            .into_iter()
            .copied()
            .filter(|group| self.conversation(*group).is_some_and(|it| matches(&it)));
        found.min_by_key(|group| !self.is_in_use(*group))
    }

    /// Returns the handle under which a group's messages are stored, also if the user has followed it to a new founder.
    pub(crate) fn find_history(&self, identity: &GroupIdentity) -> Option<GroupName> {
        let continues =
            |stored: &Conversation| stored.predecessor.as_ref().is_some_and(|it| it.is_same(identity));
        let continuation = self.conversations.0.iter().find(|(_, stored)| continues(stored));
        self.conversations.find(identity).or(continuation.map(|(group, _)| *group))
    }

    /// Returns the group whose messages are stored under a handle. The user may be joining another one of that name.
    pub(crate) fn history_of(&self, group: GroupName) -> Option<&GroupIdentity> {
        self.conversations.0.get(&group).map(|stored| &stored.identity)
    }

    /// Returns the group that has replaced this one, whose founder's key is retired. No one admits anyone to the old one.
    pub(crate) fn find_renewed(&self, identity: &GroupIdentity) -> Option<GroupName> {
        let is_replaced = |old: &GroupIdentity| {
            let founder = old.charter.as_ref().map(Charter::founder);
            old.is_same(identity) && founder.is_some_and(|founder| self.people.is_retired(founder))
        };
        let has_replaced = |known: &Conversation| {
            known.predecessor.as_ref().is_some_and(is_replaced) && !known.identity.is_same(identity)
        };
        self.find_conversation(has_replaced).filter(|group| self.is_in_use(*group))
    }

    /// Returns the group whose members have given up the one with this identity and id, to which the user has never moved.
    pub(crate) fn find_abandoned(&self, identity: &GroupIdentity, id: GroupId) -> Option<GroupName> {
        let is_visited = |known: &Conversation| {
            known.identity.is_same(identity)
                || known.predecessor.as_ref().is_some_and(|it| it.is_same(identity))
        };
        let has_id = |group: &GroupName| self.published.earlier_ids(*group).contains(&id);
        let group = self.rosters.groups().find(has_id)?;
        self.find_conversation(is_visited).is_none().then_some(group)
    }

    /// Returns the group that had this id before the user was removed from it.
    pub(crate) fn find_removed(&self, id: GroupId) -> Option<GroupName> {
        let had_id = |group: &GroupName| self.stays.void_ids.get(group).is_some_and(|ids| ids.contains(&id));
        self.stays.removed.iter().copied().find(|group| had_id(group) && !self.is_in_use(*group))
    }

    /// Returns the handle that a group has, or else the one that it would get. That is `wanted`, unless another group uses it.
    pub(crate) fn handle_for(&self, identity: &GroupIdentity, wanted: GroupName) -> GroupName {
        match self.find_conversation(|known| known.identity.is_same(identity)) {
            Some(known) if self.is_in_use(known) => known,
            _ if !self.is_in_use(wanted) => wanted,
            Some(left) => left,
            None => self.free_handle(identity.name),
        }
    }

    /// Returns the first of `party-2`, `party-3` and so on that means nothing here.
    pub(crate) fn free_handle(&self, name: GroupName) -> GroupName {
        let stem = &name.as_str()[..name.as_str().len().min(SECRET_NAME_MAX - 6)];
        let mut handles = (2..=u32::MAX).filter_map(|number| format!("{stem}-{number}").parse().ok());
        let is_free = |group: &GroupName| {
            self.groups.get(*group).is_none() && !self.conversations.0.contains_key(group)
        };
        handles.find(is_free).unwrap_or(name)
    }

    /// Returns the groups that input lines can name.
    pub(crate) fn group_names(&self) -> GroupNames {
        let mut names = GroupNames::default();
        for &group in self.conversations.0.keys().chain(self.groups.0.keys()) {
            let title = self.titles.get(&group).cloned();
            *names.entry(group) = NamedGroup { title, is_left: !self.is_in_use(group) };
        }
        names
    }

    /// Names the groups for screens. Of several with one name, all but the first get a number.
    pub(super) fn add_titles(&self, names: &mut ScreenNames) {
        let mut groups =
            BTreeMap::from_iter(self.conversations.0.iter().map(|(group, it)| (*group, it.identity.name)));
        groups.extend(self.groups.0.keys().map(|&group| (group, self.public_name(group))));
        // A group keeps its plain name when a namesake comes, or when it has only a former one.
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|&(group, name)| (!self.is_in_use(group), group != name));
        let mut counts = BTreeMap::<String, usize>::new();
        for (group, name) in &groups {
            let title = match self.titles.get(group) {
                Some(title) => title.to_sentence(),
                None if is_hashed_group(*name) => ScreenNames::untitled(),
                None => name.as_str().to_sentence(),
            };
            let count = counts.entry(title.to_string()).or_default();
            *count += 1;
            if *count > 1 {
                names.set_title(*group, english!("{title} ({number})", number = *count));
            } else if group != name || self.titles.contains_key(group) {
                names.set_title(*group, title);
            }
        }
    }

    /// Says which name a handle that is not in use stands for from now on.
    pub(crate) fn assign_handle(&mut self, group: GroupName, name: GroupName) {
        debug_assert!(!self.is_in_use(group));
        self.release_handle(group);
        self.endpoint.set_public_name(group, name);
        if group != name {
            self.notice(None, MembershipNotice::Namesake(group, name));
        }
    }

    /// Makes a handle mean the open group of that name again.
    pub(crate) fn release_handle(&mut self, group: GroupName) {
        self.secrets.forget(group);
        self.endpoint.set_public_name(group, group);
    }

    /// Keeps the endpoint from naming the senders of another group that had this handle. Members would miss their messages.
    pub(crate) fn forget_former_namesake(&mut self, group: GroupName, id: GroupId) {
        let identity = GroupIdentity::new(self.public_name(group), self.secrets.key(group));
        let occupant = self.conversations.0.get(&group).filter(|_| !self.returns_to(group));
        if occupant.is_some_and(|occupant| !occupant.identity.is_same(&identity)) {
            self.endpoint.remember_in_order(group, Former::nothing(id), Vec::new());
        }
    }

    /// Gives a group that this node enters its own history, or an empty one. Call this before the record of the join.
    pub(crate) fn prepare_history(&mut self, group: GroupName) {
        let identity = GroupIdentity::new(self.public_name(group), self.secrets.key(group));
        let occupant = self.conversations.0.get(&group).map(|stored| stored.identity.clone());
        if let Some(occupant) = occupant {
            if occupant.is_same(&identity) {
                return;
            }
            let aside = self.free_handle(occupant.name);
            if self.sort_times.has_messages(Chat::Group(group)) {
                self.notice(None, MembershipNotice::HistoryRenamed(aside, group));
            }
            self.rename_history(group, aside);
        }
        if let Some(former) = self.conversations.find(&identity).filter(|former| !self.is_in_use(*former)) {
            self.rename_history(former, group);
        }
    }

    fn rename_history(&mut self, from: GroupName, to: GroupName) {
        self.sort_times.rename(Chat::Group(from), Chat::Group(to));
        if let Some(erasure) = self.intake.erasures.remove(&Chat::Group(from)) {
            self.intake.erasures.insert(Chat::Group(to), erasure);
        }
        if let Some(title) = self.titles.remove(&from) {
            self.titles.insert(to, title);
        }
        self.append(JournalRecord::Renamed { from, to });
    }

    /// Records that the user has left a group. Its title stays known, and so does its founder, to recognise a later invitation.
    pub(crate) fn record_left(&mut self, group: GroupName) {
        if self.stays.removed.contains(&group) {
            let ids = self.known_ids(group).iter().copied().take(EARLIER_MAX).collect();
            self.stays.void_ids.insert(group, ids);
        }
        self.keep_floors(group);
        self.append(JournalRecord::Left { group });
        let has_founder = self.history_of(group).is_some_and(|identity| identity.charter.is_some());
        if has_founder || self.titles.contains_key(&group) {
            self.record_remains(group);
        }
    }

    /// Forgets the title of a group whose conversation the user has deleted, unless the user is still in it.
    pub(crate) fn forget_title(&mut self, group: GroupName) {
        if !self.is_in_use(group) && self.titles.remove(&group).is_some() {
            self.record_remains(group);
        }
    }

    /// Records what stays known of a group that the user has left.
    fn record_remains(&mut self, group: GroupName) {
        let Some(Conversation { identity, predecessor }) = self.conversations.0.get(&group).cloned() else {
            return;
        };
        let title = self.titles.get(&group).cloned();
        let facts = GroupFacts { title: (0, title), charter: identity.charter, ..GroupFacts::default() };
        let own_ids = self.stays.void_ids.get(&group).cloned().unwrap_or_default();
        let facts = Box::new(StoredFacts { facts, predecessor, own_ids, ..StoredFacts::default() });
        self.append(JournalRecord::Facts { group, facts });
    }
}
