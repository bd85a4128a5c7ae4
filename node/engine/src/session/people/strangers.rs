//! Keys under a known name that no statement explains: whose they could be, and when that is worth a question.
//!
//! Most are simply other people. So the user is asked only about one who has been in contact while a known person of that name
//! is away, and about one whom a group's admin has accepted in that person's place.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::people::person::{PersonFact, Replacement};
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{JournalRecord, Login, Notice};

use super::{Output, People};

impl People {
    /// Gives the keys in reach their handles for this run, also two strangers of one name.
    pub(crate) fn sight_all(&mut self, peers: &[(Login, UserKey)]) {
        let mut by_name = BTreeMap::<Login, BTreeSet<UserKey>>::new();
        for &(name, key) in peers {
            by_name.entry(name).or_default().insert(key);
        }
        for name in Vec::from_iter(self.lent.keys().copied().filter(|name| !by_name.contains_key(name))) {
            self.lent.remove(&name);
            if self.bearers(name).next().is_none() {
                self.give(name.first_handle(), None);
            }
        }
        for (name, keys) in by_name {
            if keys.len() > 1 && self.key(name.first_handle()).is_none() {
                self.give(name.first_handle(), keys.first().copied());
                self.lent.insert(name, keys.clone());
            }
            for key in keys {
                self.sight(name, key);
            }
        }
    }

    /// Notes a key that has shown up. Under a known name, it gets a handle for this run.
    pub(crate) fn sight(&mut self, name: impl Into<Login>, key: UserKey) {
        let user = self.name_of(name, key);
        if !user.is_marked() || self.questions.sighted.get(&user).is_some_and(|(known, _)| *known == key) {
            return;
        }
        let oldest = self.questions.sighted.oldest_first().next().map(|(user, (key, _))| (*user, *key));
        if let Some((oldest, its)) = oldest
            && self.questions.sighted.keys().count() == KNOWN_USERS_MAX
            && !self.is_known(oldest, its)
        {
            self.give(oldest, None);
        }
        self.give(user, Some(key));
        self.profiles.is_stale = true;
        self.questions.sighted.insert(user, (key, false));
        if self.is_unexplained(user) {
            self.report(Notice::KeySighted { user, candidates: self.candidates(user) });
        }
    }

    /// Whether a key under a known name has had neither a statement nor an answer.
    ///
    /// Programs hear of each such key, even if its user has come beside the known one: they cannot see who is who.
    pub(crate) fn is_unexplained(&self, user: UserName) -> bool {
        let Some(key) = self.key(user) else { return false };
        let is_explained =
            self.is_answered(user, key) || self.is_verified(user) || self.is_unaccepted(user, key);
        user.is_marked()
            && !Login::from(user).is_of(self.name)
            && !is_explained
            && !self.candidates(user).is_empty()
    }

    /// Returns the persons whose new key this user's could be.
    pub(crate) fn candidates(&self, user: UserName) -> Vec<UserName> {
        let Some(key) = self.key(user) else { return Vec::new() };
        if !self.is_ambiguous(user) || self.awaits_trust(user) || self.is_own(key) {
            return Vec::new();
        }
        let mut persons = self.persons(user.into());
        persons.retain(|&(person, its)| its != key && !self.is_own(its) && !self.is_unaccepted(person, its));
        persons.into_iter().map(|(person, _)| person).collect()
    }

    /// Whether nothing says yet if this user is a known person. One with a statement is asked about as a claim.
    pub(crate) fn is_doubtful(&self, user: UserName) -> bool {
        let Some(key) = self.key(user) else { return false };
        if !user.is_marked() || self.is_answered(user, key) || self.is_unaccepted(user, key) {
            return false;
        }
        let is_apart = self.namesakes.contains(&key) || self.is_verified(user);
        let is_named_by_admin = |person| self.replacement(person) == Some(Replacement::By(key));
        self.candidates(user).into_iter().any(|person| !is_apart || is_named_by_admin(person))
    }

    fn is_answered(&self, user: UserName, key: UserKey) -> bool {
        self.is_accepted(key) || self.is_distinct(user, key)
    }

    /// Whether a person whom this user could be may have lost a computer.
    fn has_reason(&self, user: UserName, is_away: impl Fn(UserKey) -> bool) -> bool {
        let mut persons = self.candidates(user).into_iter();
        persons.any(|person| self.awaits_trust(person) || self.key(person).is_some_and(&is_away))
    }

    /// Asks about each doubtful user who has been in contact, if there is a reason.
    pub(crate) fn ask_about_strangers(&mut self, is_away: impl Fn(UserKey) -> bool) {
        let unasked = self.questions.sighted.iter().filter(|(_, (_, is_open))| !is_open);
        let met =
            unasked.map(|(user, (key, _))| (*user, *key)).filter(|&(user, key)| self.is_known(user, key));
        for (user, key) in Vec::from_iter(met) {
            if self.is_doubtful(user) && !self.is_blocked(user, Some(key)) && self.has_reason(user, &is_away)
            {
                self.questions.sighted.insert(user, (key, true));
                // Those who are away are the likely ones, and come first.
                let mut candidates = self.candidates(user);
                candidates.sort_by_key(|person| !self.key(*person).is_some_and(&is_away));
                self.report(Notice::KeyChanged { user, candidates });
            }
        }
    }

    /// Notes a member of a group. If he has come without a reason for a question, no one's later absence is one.
    pub(crate) fn note_member(&mut self, name: Login, key: UserKey, was_away: impl Fn(UserKey) -> bool) {
        let user = self.name_of(name, key);
        let is_asked = self.questions.sighted.get(&user).is_some_and(|(_, is_open)| *is_open);
        if self.is_doubtful(user) && !is_asked && !self.has_reason(user, was_away) {
            self.note_namesake(name, key);
        }
    }

    /// The first of that name is noted too, for a computer that has met the two in the other order.
    pub(super) fn note_namesake(&mut self, name: Login, key: UserKey) {
        for key in self.key(name.first_handle()).into_iter().chain([key]) {
            self.learn(PersonFact::Namesake(key));
        }
    }

    /// Notes if a person's former key is in reach at the moment at which the user accepts a new one.
    pub(crate) fn note_overlap(&mut self, person: UserName, in_reach: &BTreeSet<UserKey>) {
        let Some(key) = self.key(person) else { return };
        if self.keys.iter().any(|it| it.new == key && in_reach.contains(&it.old)) {
            self.learn(PersonFact::Namesake(key));
        }
    }

    /// Whether only the user's answer has retired a key that was in use beside its successor. They may be two people.
    pub(crate) fn is_contested(&self, key: UserKey) -> bool {
        !self.has_statement(key)
            && self.keys.iter().any(|it| it.old == key && self.namesakes.contains(&it.new))
    }

    /// Notes that an admin has shut out a key, because its user has a new one.
    pub(crate) fn note_replacement(&mut self, name: Login, old: UserKey, new: Option<UserKey>) {
        if !self.is_known(name, old) || self.is_retired(old) || self.replaced.contains_key(&old) {
            return;
        }
        self.set_replacement(old, Some(new.map_or(Replacement::ByUnknown, Replacement::By)));
        if let Some(new) = new {
            self.meet(name, new);
        }
    }

    /// Returns the keys that admins have shut out, unless the user has compared codes with them since.
    pub(crate) fn replaced_keys(&self) -> impl Iterator<Item = UserKey> {
        self.replaced.iter().filter(|(_, said)| **said != Replacement::Refuted).map(|(key, _)| *key)
    }

    /// Notes that such a key is back in all its groups, beside the one that was to replace it.
    pub(crate) fn forget_replacement(&mut self, key: UserKey) {
        if let Some(Replacement::By(other)) = self.set_replacement(key, None) {
            self.learn(PersonFact::Namesake(key));
            self.learn(PersonFact::Namesake(other));
        }
    }

    /// Changes what is said about a key, and returns what was said before.
    pub(super) fn set_replacement(&mut self, key: UserKey, said: Option<Replacement>) -> Option<Replacement> {
        self.outputs.push_back(Output::Record(JournalRecord::Replaced(key, said)));
        match said {
            Some(said) => self.replaced.insert(key, said),
            None => self.replaced.remove(&key),
        }
    }

    /// Adds what a former run has heard from admins.
    pub(crate) fn with_replacements(self, replaced: BTreeMap<UserKey, Replacement>) -> People {
        People { replaced, ..self }
    }

    fn replacement(&self, person: UserName) -> Option<Replacement> {
        self.replaced.get(&self.key(person)?).copied()
    }

    /// Returns the keys that such an admin may have meant.
    pub(super) fn heirs(&self, person: UserName) -> Vec<UserKey> {
        match self.replacement(person) {
            Some(Replacement::By(key)) => vec![key],
            Some(Replacement::ByUnknown) => {
                let others = self
                    .persons(person.into())
                    .into_iter()
                    .filter(|(user, _)| user.is_marked() && *user != person);
                others.map(|(_, key)| key).filter(|key| !self.namesakes.contains(key)).collect()
            }
            Some(Replacement::Refuted) | None => Vec::new(),
        }
    }

    /// Whether nothing private may go to a person until the user has answered a question about a new key.
    pub(crate) fn awaits_trust(&self, person: UserName) -> bool {
        match self.replacement(person) {
            _ if self.has_retired_key(person) => true,
            Some(Replacement::Refuted) | None => false,
            Some(_) => {
                let heirs = self.heirs(person);
                heirs.is_empty() || heirs.iter().any(|&key| !self.is_answered(person, key))
            }
        }
    }
}
