//! What people say about themselves, who is blocked, and the names that screens show.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::people::visit::HostTag;
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{DisplayName, JournalRecord, Login, Names, Person, SessionEvent, looks};

use super::{Output, People};

/// The profiles by key, and what follows from them.
#[derive(Clone, Debug, Default)]
pub(super) struct Profiles {
    all: BTreeMap<UserKey, Person>,
    /// Those whose date may be later than the stored one.
    redated: BTreeSet<UserKey>,
    names: Names,
    blocked: BTreeSet<UserName>,
    /// Whether the last two may be out of date.
    pub(super) is_stale: bool,
}

impl People {
    pub(super) fn profiles(&self) -> impl Iterator<Item = &Person> {
        self.profiles.all.values()
    }

    /// Returns what is known about the user with this key.
    pub(crate) fn get(&self, key: UserKey) -> Option<&Person> {
        self.profiles.all.get(&key)
    }

    /// Returns the key of a user who is known only from the labels of messages.
    pub(crate) fn profile_key(&self, user: UserName) -> Option<UserKey> {
        self.profiles().find(|person| self.name_of(person.name, person.key) == user).map(|person| person.key)
    }

    /// Returns what people are called.
    pub(crate) fn names(&self) -> &Names {
        &self.profiles.names
    }

    /// Returns the display name that this node's user has chosen.
    pub(crate) fn own_name(&self) -> Option<&DisplayName> {
        self.get(self.me)?.display_name.as_ref()
    }

    pub(crate) fn blocked(&self) -> Vec<UserName> {
        self.profiles.blocked.iter().copied().collect()
    }

    /// Whether a user is blocked, under this handle or by this key.
    pub(crate) fn is_blocked(&self, user: UserName, key: Option<UserKey>) -> bool {
        let has_blocked_key =
            || key.or_else(|| self.key(user)).and_then(|key| self.get(key)).is_some_and(|it| it.is_blocked);
        !self.profiles.blocked.is_empty() && (self.profiles.blocked.contains(&user) || has_blocked_key())
    }

    /// Whether the user with this key is a computer at which no one answers questions.
    pub(crate) fn is_unattended(&self, key: UserKey) -> bool {
        self.get(key).is_some_and(|person| person.is_unattended)
    }

    /// Returns the known user who has this tag.
    pub(crate) fn host(&self, tag: HostTag) -> Option<UserName> {
        let mut users = [(self.name, self.me)].into_iter().chain(self.iter());
        users.find(|(_, key)| HostTag::of(*key) == tag).map(|(user, _)| user)
    }

    /// Returns the host of a user who has been met as a visitor.
    pub(crate) fn host_of(&self, user: UserName) -> Option<UserName> {
        self.host(self.get(self.key(user)?)?.host?)
    }

    /// Changes a profile, and stores it unless only its date has changed.
    pub(crate) fn edit(&mut self, name: impl Into<Login>, key: UserKey, change: impl FnOnce(&mut Person)) {
        let before = self.get(key).cloned().unwrap_or_else(|| Person::new(name, key));
        let mut person = before.clone();
        change(&mut person);
        let is_redated = person.named_at != before.named_at;
        let is_news = person != Person { named_at: person.named_at, ..before };
        let has_room = self.profiles.all.len() < KNOWN_USERS_MAX || person.is_blocked || key == self.me;
        if self.profiles.all.contains_key(&key) || (is_news && has_room) {
            self.profiles.all.insert(key, person.clone());
            if is_news {
                self.profiles.is_stale = true;
                self.outputs.push_back(Output::Record(JournalRecord::Person(Box::new(person))));
            } else if is_redated {
                self.profiles.redated.insert(key);
            }
        }
    }

    /// Stores a profile whose date has changed since.
    pub(crate) fn store_date(&mut self, key: UserKey) {
        if self.profiles.redated.remove(&key)
            && let Some(person) = self.get(key).cloned()
        {
            self.outputs.push_back(Output::Record(JournalRecord::Person(Box::new(person))));
        }
    }

    pub(super) fn merge_profile(&mut self, other: Person) {
        if self.get(other.key).is_none() {
            self.profiles.is_stale = true;
            self.profiles.all.insert(other.key, other);
        } else {
            self.edit(other.name, other.key, |person| person.merge(other));
        }
    }

    /// Blocks and the user's own name come as dated choices, since the user can take them back.
    pub(super) fn adopt_profile(&mut self, other: Person) {
        if other.key == self.me {
            self.edit(self.name, self.me, |me| me.typed_at = me.typed_at.max(other.typed_at));
        } else {
            self.edit(other.name, other.key, |person| person.merge(Person { is_blocked: false, ..other }));
        }
    }

    /// Works out which names to show and who is blocked, and reports the changes. Returns whether any fact was new.
    pub(crate) fn refresh(&mut self) -> bool {
        if !std::mem::take(&mut self.profiles.is_stale) {
            return false;
        }
        let all = self.profiles().map(|person| (self.name_of(person.name, person.key), person));
        // A key that has given its name to a successor is no look-alike of that one.
        let is_replaced = |user: UserName, key| {
            user.is_marked() && self.keys.is_retired(key) && self.owner_of_retired(user, key).is_some()
        };
        let profiles = Vec::from_iter(all.filter(|(user, it)| it.is_blocked || !is_replaced(*user, it.key)));
        let mut logins = Vec::from_iter(self.iter().filter(|&(user, key)| !is_replaced(user, key)));
        logins.extend(profiles.iter().map(|(user, person)| (*user, person.key)));
        logins.push((self.name, self.me));

        let blocked = profiles.iter().filter(|(_, it)| it.is_blocked).map(|(user, _)| *user).collect();
        // A display name is its owner's words too.
        let named = profiles.iter().filter(|(_, it)| !it.is_blocked);
        let named =
            Vec::from_iter(named.filter_map(|(user, it)| Some((*user, it.key, it.display_name.as_ref()?))));
        let names = distinct_names(&logins, &named);
        let (before, shown) = (self.profiles.names.shown(), names.shown());
        for &user in before.keys().chain(shown.keys()).collect::<BTreeSet<_>>() {
            if before.get(&user) != shown.get(&user) {
                self.outputs
                    .push_back(Output::Event(SessionEvent::Named { user, name: shown.get(&user).cloned() }));
            }
        }
        (self.profiles.names, self.profiles.blocked) = (names, blocked);
        true
    }
}

/// Sets apart each display name that looks like a name of another key.
fn distinct_names(logins: &[(UserName, UserKey)], named: &[(UserName, UserKey, &DisplayName)]) -> Names {
    let mut names = Names::default();
    for &(user, key) in logins {
        names.meet([user]);
        names.set_key(user, key);
    }
    if named.is_empty() {
        return names;
    }
    let mut owners = BTreeMap::<String, BTreeSet<UserKey>>::new();
    let logins = logins.iter().map(|(user, key)| (looks(user.unmarked().as_str()), *key));
    for (forms, key) in logins.chain(named.iter().map(|(_, key, name)| (looks(name.as_str()), *key))) {
        for form in forms {
            owners.entry(form).or_default().insert(key);
        }
    }
    for &(user, _, name) in named {
        let is_unique = looks(name.as_str()).iter().all(|form| owners[form].len() == 1);
        names.set(user, Some(if is_unique { name.clone() } else { name.set_apart(user) }));
    }
    names
}
