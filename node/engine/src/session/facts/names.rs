//! Passes the members' display names on, so that a name reaches all who see its user's messages.
//!
//! A card reaches only those who meet its user. So she also signs her name, and each of her groups keeps her latest statement among
//! its facts. If Ann changes her name while Cid is away, he gets it from the first member that he meets.

use std::collections::BTreeMap;

use decury::base::id::GroupName;
use decury::identity::UserKey;
use decury_model::groups::group_facts::{GroupFacts, NAMES_MAX};
use decury_model::payload::stamp::Stamp;
use decury_model::people::signed_name::SignedName;
use decury_model::{DisplayName, Login};

use super::{Facts, KnownGroup};
use crate::session::context::{Core, Effect};

impl Facts {
    /// Puts the name that the user has chosen at this time among the facts of each group.
    pub(crate) fn sign_name(&mut self, core: &mut Core, at: u64, name: Option<&DisplayName>) {
        let version = (at, name.map(DisplayName::as_str));
        for (&group, known) in &mut self.groups {
            if known.stored.facts.names.get(&core.me).is_none_or(|own| own.version() < version) {
                let own = SignedName::signed(core.letters.user(), at, name.cloned());
                known.keep_name(core, group, core.me, own);
                known.told.clear();
                known.save(core, group);
            }
        }
    }

    /// Gives the members of all groups the names that have come without them. Either a name or its user may have come first.
    pub(crate) fn show_names(&self, core: &mut Core) {
        let mut users = BTreeMap::new();
        for (&group, known) in &self.groups {
            users.extend(known.authors(core, group));
        }
        for (key, login) in users {
            let user = core.people.name_of(login, key);
            core.take_waiting_label(user, key);
            let statements = self.groups.values().filter_map(|known| known.stored.facts.names.get(&key));
            if let Some(latest) = statements.max_by_key(|it| it.version()) {
                core.take_stored_name(user, key, Stamp { micros: latest.at, name: latest.name.clone() });
            }
        }
    }
}

impl KnownGroup {
    /// Returns the users whose messages this node may show: the members, and those who have been removed.
    ///
    /// A key whose login name has passed to another one is left out, or the two would be shown as look-alikes.
    fn authors(&self, core: &Core, group: GroupName) -> BTreeMap<UserKey, Login> {
        let GroupFacts { key_holders, charter, .. } = &self.stored.facts;
        let mut authors = key_holders.clone();
        authors.extend(core.rosters.entries(group).map(|(key, entry)| (key, entry.name)));
        for (_, removal) in charter.iter().flat_map(|charter| charter.removals()) {
            if authors.values().all(|name| *name != removal.name) {
                authors.insert(removal.key, removal.name);
            }
        }
        authors.retain(|key, _| !core.people.is_retired(*key));
        authors
    }

    /// Takes the genuine statements from another member that are later than the known ones.
    pub(super) fn merge_names(&mut self, core: &mut Core, group: GroupName, theirs: &GroupFacts) {
        for (&key, new) in &theirs.names {
            let former = self.stored.facts.names.get(&key).cloned();
            let is_later = former.as_ref().is_none_or(|former| former.version() < new.version());
            if !is_later || !new.is_signed_by(key) {
                continue;
            }
            self.keep_name(core, group, key, new.clone());
            if self.stored.facts.names.get(&key) != Some(new) {
                continue;
            }
            // A member who has just come tells all others herself. Any other news may have reached only this node.
            if former.is_some() || !core.member(group, key).is_here {
                self.told.clear();
            }
            // A crash may have come between telling the members and saving the name.
            if key == core.me {
                core.push(Effect::OwnName(new.at, new.name.clone()));
            }
            let former_name = former.and_then(|former| former.name);
            core.take_renaming(key, former_name.as_ref(), Stamp { micros: new.at, name: new.name.clone() });
        }
    }

    /// Adds a statement. In a full table, that of the user who has been away longest makes room, or that of an unknown one.
    fn keep_name(&mut self, core: &Core, group: GroupName, key: UserKey, name: SignedName) {
        let names = &mut self.stored.facts.names;
        names.insert(key, name);
        let rank = |&key: &UserKey| {
            let is_here = key == core.me || core.member(group, key).is_here;
            (is_here, core.rosters.get(group, key).map(|entry| entry.seen))
        };
        if names.len() > NAMES_MAX
            && let Some(lowest) = names.keys().copied().min_by_key(rank)
        {
            names.remove(&lowest);
        }
        debug_assert!(names.len() <= NAMES_MAX && (key != core.me || names.contains_key(&key)));
    }
}
