//! Who is who: a state machine that sees nothing else of the session (`docs/internals/keys.md`).
//!
//! It is a set of facts that only grows, so their order does not matter. All else follows from them:
//!
//! - Each key has a *handle* from its first contact on. The first key under a login name gets that name, and later ones get
//!   it with a mark, as in `bob~7f3a91c2`. The rest of the session knows people by handles, and the endpoint translates.
//! - The keys that the user has accepted for each other are one *person*. The handle of its first key leads to its current one.
//!   `recanting` parts them again.
//! - A key that has no answer yet is a person of its own. `strangers` and `questions` ask about it, and `answers` has the replies.
//!
//! Outside of this module, a login name is only a `Login`, which leads to a person only together with a key. Clippy enforces that.

#![allow(clippy::disallowed_methods, reason = "handles are made here")]

mod answers;
mod keys;
mod own_key;
mod profiles;
mod questions;
mod recanting;
mod retirements;
mod screen_names;
mod strangers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use decury::base::id::UserName;
use decury::base::recent::Recent;
use decury::endpoint::Handles;
use decury::identity::UserKey;
use decury_model::people::person::{KnownUser, PersonFact, Replacement};
use decury_model::people::retirement::{Recantation, Retirement};
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{JournalRecord, Login, PeopleNotice, SessionEvent};

pub(crate) use answers::Reply;
pub(crate) use keys::BadStatement;
use profiles::Profiles;
use questions::Questions;
use retirements::Retirements;

/// The number of keys under one login name that contact alone makes known.
const NAMESAKES_MAX: usize = 32;
/// The number of statements under one name. Beyond that, only a key that the user relies on can be retired.
const STATEMENTS_MAX: usize = 16;
/// The number of retirements under all names. Beyond that, only the key of a member or of a verified user can be retired.
const RETIREMENTS_MAX: usize = 512;

/// All that this node knows about people.
#[derive(Clone, Debug)]
pub(crate) struct People {
    /// The login name and the key of this node's user.
    name: UserName,
    me: UserKey,
    /// The keys that have been in contact, by login name.
    known: BTreeMap<(Login, UserKey), KnownUser>,
    /// The keys that have come beside the others of their name.
    namesakes: BTreeSet<UserKey>,
    keys: Retirements,
    /// The genuine statements for which there was no room, by their new keys. The user may yet accept one.
    surplus: Recent<UserKey, Retirement>,
    /// What admins say about known keys. It outlasts the charter that has said it.
    replaced: BTreeMap<UserKey, Replacement>,
    /// Strangers of one name who have come into reach together. One of them has the plain handle while any is there.
    lent: BTreeMap<Login, BTreeSet<UserKey>>,
    profiles: Profiles,
    handles: Handles,
    questions: Questions,
    /// The users for whom there was no room. Known users are never displaced, or a flood of names could free theirs.
    refused: Recent<UserName, ()>,
    /// The known keys that have accepted another key as this user's. They say so at each meeting, so this is not stored.
    refusers: BTreeSet<UserKey>,
    /// The known keys that have accepted this user's in the place of one that this node has met. Nor is this stored.
    mistakers: BTreeMap<UserKey, UserKey>,
    outputs: VecDeque<Output>,
}

/// What follows for the rest of the session.
#[derive(Clone, Debug)]
pub(crate) enum Output {
    Record(JournalRecord),
    Event(SessionEvent),
    /// A handle leads to this key, or to none.
    Handle(UserName, Option<UserKey>),
    /// Nothing more may go to a key.
    Retired(Retirement),
    /// Two keys are two persons again.
    Recanted(Recantation),
    /// The key that had the first handle has the second one.
    Renamed(UserName, UserName),
}

impl People {
    /// Restores the facts of a former run.
    pub(crate) fn new(name: UserName, me: UserKey, stored: impl IntoIterator<Item = PersonFact>) -> People {
        let mut people = People {
            name,
            me,
            known: BTreeMap::new(),
            namesakes: BTreeSet::new(),
            keys: Retirements::default(),
            surplus: Recent::new(NAMESAKES_MAX),
            replaced: BTreeMap::new(),
            lent: BTreeMap::new(),
            profiles: Profiles::default(),
            handles: Handles::default(),
            questions: Questions::default(),
            refused: Recent::new(KNOWN_USERS_MAX),
            refusers: BTreeSet::new(),
            mistakers: BTreeMap::new(),
            outputs: VecDeque::new(),
        };
        people.give(name, Some(me));
        for mut fact in stored {
            // The computer that has said so may be the reason why the user has a new key.
            if let PersonFact::Known(known) = &mut fact
                && known.verified_under.is_some_and(|own| own != me)
            {
                (known.is_verified, known.verified_under) = (false, None);
            }
            people.learn(fact);
        }
        people.outputs.retain(|output| matches!(output, Output::Handle(..)));
        // A crash may have come between a retirement and its consequences.
        let unhandled = people.keys.iter().filter(|retirement| !retirement.is_handled);
        people.outputs.extend(unhandled.copied().map(Output::Retired));
        people
    }

    /// Returns the next consequence. Questions come last, since a later fact may answer them.
    pub(crate) fn poll_output(&mut self) -> Option<Output> {
        if self.outputs.is_empty() {
            self.update_questions();
        }
        self.outputs.pop_front()
    }

    /// Adds a fact.
    fn learn(&mut self, fact: PersonFact) {
        let name = match fact {
            // This computer may have met the user's key before it got it.
            PersonFact::Known(new) if new.key == self.me => return,
            PersonFact::Known(new) => {
                let place = (Login::from(new.user), new.key);
                let before = self.known.get(&place).copied();
                let known = before.map_or(new, |before| before.merged(new));
                if before == Some(known) {
                    return;
                }
                self.known.insert(place, known);
                self.outputs.push_back(Output::Record(JournalRecord::UserKeyKnown(known)));
                place.0
            }
            PersonFact::Retired(new) => {
                let is_new = !self.keys.has(&new);
                let Some(retirement) = self.keys.insert(*new) else { return };
                self.outputs.push_back(Output::Record(JournalRecord::Retired(Box::new(retirement))));
                self.outputs.extend(is_new.then_some(Output::Retired(retirement)));
                retirement.name
            }
            PersonFact::Recanted(recantation) => {
                if !self.learn_recantation(recantation) {
                    return;
                }
                recantation.name
            }
            PersonFact::Profile(person) => return self.merge_profile(person),
            PersonFact::Namesake(key) => {
                if self.namesakes.len() < KNOWN_USERS_MAX && self.namesakes.insert(key) {
                    self.outputs.push_back(Output::Record(JournalRecord::Namesake(key)));
                }
                let Some(&(name, _)) = self.known.keys().find(|known| known.1 == key) else { return };
                name
            }
        };
        self.arrange(name);
    }

    /// Works out to which keys the handles of a login name lead.
    fn arrange(&mut self, name: Login) {
        let persons = self.persons(name);
        let before = Vec::from_iter(persons.iter().map(|(_, key)| self.given(name, *key)));
        // A later key keeps its own handle too, so that no other one gets it.
        let others = self.bearers(name).filter(|known| persons.iter().all(|(user, _)| *user != known.user));
        for (handle, key) in Vec::from_iter(others.map(|known| (known.user, known.key))) {
            self.give(handle, Some(key));
        }
        for &(handle, key) in &persons {
            self.give(handle, Some(key));
        }
        for ((handle, key), before) in persons.into_iter().zip(before) {
            // After a recantation, the former handle is another person's, and all that stands under it stays there.
            let is_own = |former| self.key(former).is_none_or(|its| self.keys.of_person(key).contains(&its));
            let former = before.filter(|former| *former != handle && is_own(*former));
            self.outputs.extend(former.map(|former| Output::Renamed(former, handle)));
        }
        self.questions.note_change(name);
        self.profiles.is_stale = true;
        if cfg!(debug_assertions) {
            self.assert_invariants(name);
        }
    }

    fn assert_invariants(&self, name: Login) {
        assert_eq!(self.key(self.name), Some(self.me), "another key has the user's handle");
        let persons = self.persons(name);
        for &(handle, key) in &persons {
            assert_eq!(self.key(handle), Some(key), "{handle} does not lead to its person's current key");
        }
        for known in self.bearers(name) {
            assert!(name.is_of(known.user) && known.key != self.me);
            assert!(known.is_verified || known.verified_under.is_none());
            let current = self.keys.current(known.key);
            let owners = persons.iter().filter(|(_, key)| *key == current).count();
            assert_eq!(owners, usize::from(current != self.me), "{} is not one person", known.user);
        }
    }

    fn give(&mut self, handle: UserName, key: Option<UserKey>) {
        self.handles.give(handle, key);
        self.outputs.push_back(Output::Handle(handle, key));
    }

    /// Returns the handle of a key, if it has been given one.
    fn given(&self, name: Login, key: UserKey) -> Option<UserName> {
        Some(self.name_of(name, key)).filter(|handle| self.key(*handle) == Some(key))
    }

    /// Returns the known keys under a login name.
    fn bearers(&self, name: Login) -> impl Iterator<Item = &KnownUser> {
        self.known.range((name, UserKey([0; 32]))..=(name, UserKey([u8::MAX; 32]))).map(|(_, known)| known)
    }

    /// Returns the persons under a login name, each with its handle and its current key.
    fn persons(&self, name: Login) -> Vec<(UserName, UserKey)> {
        let mut bearers = Vec::from_iter(self.bearers(name));
        bearers.sort_by_cached_key(|it| (it.user.is_marked(), self.keys.ancestors(it.key).len(), it.user));
        let mut taken = BTreeSet::new();
        let persons = bearers.into_iter().map(|known| (known.user, self.keys.current(known.key)));
        persons.filter(|(_, key)| *key != self.me && taken.insert(*key)).collect()
    }

    /// Returns what this node calls the user with this login name and this key.
    pub(crate) fn name_of(&self, name: impl Into<Login>, key: UserKey) -> UserName {
        self.handles.of(name.into().first_handle(), key)
    }

    /// Returns the person who has this key, or has had it.
    pub(crate) fn person_of(&self, name: Login, key: UserKey) -> UserName {
        match (self.given(name, self.keys.current(key)), &self.persons(name)[..]) {
            (Some(person), _) | (None, &[(person, _)]) => person,
            (None, _) => self.heir_of(name, key).unwrap_or(self.name_of(name, key)),
        }
    }

    /// Returns the keys of the person with this handle.
    pub(crate) fn keys_of(&self, user: UserName) -> BTreeSet<UserKey> {
        self.key(user).map(|key| self.keys.of_person(key)).unwrap_or_default()
    }

    /// Returns the known keys under a login name, each with the handle of its person. The user's own former keys have none.
    pub(crate) fn persons_by_key(&self, name: Login) -> Vec<(KnownUser, UserName)> {
        let mut persons = Vec::new();
        for &known in self.bearers(name) {
            let current = self.keys.current(known.key);
            if current != self.me {
                persons.push((known, self.name_of(name, current)));
            }
        }
        persons
    }

    /// Returns the login names under which the user has ever accepted one key for another.
    pub(crate) fn answered_names(&self) -> BTreeSet<Login> {
        let accepted = self.keys.acceptances().map(|acceptance| acceptance.name);
        accepted.chain(self.keys.recantations().map(|recantation| recantation.name)).collect()
    }

    /// Whether another known key has this user's login name.
    fn is_ambiguous(&self, user: UserName) -> bool {
        user.is_marked() || self.bearers(user.into()).nth(1).is_some()
    }

    /// Whether a user has had the login name first. Trackers know only one user of each name.
    pub(crate) fn owns_name(user: UserName) -> bool {
        !user.is_marked()
    }

    /// Whether a key has been in contact.
    pub(crate) fn is_known(&self, name: impl Into<Login>, key: UserKey) -> bool {
        self.known.contains_key(&(name.into(), key))
    }

    /// Whether a key is the user's, has been, or claims the place of such a one.
    pub(crate) fn is_own(&self, key: UserKey) -> bool {
        let mut own = self.keys.ancestors(self.me);
        own.insert(self.me);
        own.contains(&key) || !own.is_disjoint(&self.keys.ancestors(key))
    }

    /// Returns the key to which a handle leads.
    pub(crate) fn key(&self, user: UserName) -> Option<UserKey> {
        self.handles.owner(user)
    }

    /// Returns the present handle of a user who had this one before the user's answer.
    pub(crate) fn current_name(&self, user: UserName) -> UserName {
        // Earlier releases have stored no marked names.
        let has_mark = |key: &UserKey| user.marked(key.mark()) == user;
        let key = self.key(user).or_else(|| self.key(user.unmarked()).filter(has_mark));
        key.map_or(user, |key| self.name_of(user, key))
    }

    /// Returns the handle and the key of each known key that has a handle.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (UserName, UserKey)> {
        self.known.keys().filter_map(|&(name, key)| Some((self.given(name, key)?, key)))
    }

    /// Whether both users have compared a code.
    pub(crate) fn is_verified(&self, user: UserName) -> bool {
        let known = self.key(user).and_then(|key| self.known.get(&(user.into(), key)));
        known.is_some_and(|known| known.is_verified)
    }

    /// Whether a handle leads to a retired key, so that nothing may be sent to it.
    pub(crate) fn has_retired_key(&self, user: UserName) -> bool {
        self.key(user).is_some_and(|key| self.keys.is_retired(key))
    }

    /// Makes a key known. A connection alone must not do that, or one node could claim any number of names.
    pub(crate) fn know(&mut self, name: impl Into<Login>, key: UserKey) {
        let name = name.into();
        let first = name.first_handle();
        if key == self.me || self.is_known(name, key) {
            return;
        }
        // A lent handle becomes permanent together with the marks that set others apart from it.
        if let Some(owner) = self.key(first).filter(|owner| *owner != key) {
            self.know(name, owner);
        }
        if self.known.len() < KNOWN_USERS_MAX && self.bearers(name).count() < NAMESAKES_MAX {
            self.learn(PersonFact::Known(KnownUser::new(self.name_of(name, key), key)));
            if self.lent.get(&name).is_some_and(|together| together.contains(&key)) {
                self.note_namesake(name, key);
            }
        } else if self.key(first).is_none() && !self.refused.contains(&first) {
            self.refused.insert(first, ());
            self.report(PeopleNotice::KeysFull(first));
        }
    }

    /// Notes a common group or a private message.
    pub(crate) fn meet(&mut self, name: impl Into<Login> + Copy, key: UserKey) {
        self.know(name, key);
        self.sight(name, key);
    }

    fn report(&mut self, notice: impl Into<decury_model::Notice>) {
        self.outputs.push_back(Output::Event(SessionEvent::Notice { re: None, notice: notice.into() }));
    }

    /// Returns all facts, for another computer of the user. In this order, a new one gives the same handles and asks nothing.
    pub(crate) fn facts(&self) -> Vec<PersonFact> {
        let known = |is_marked| self.known.values().filter(move |known| known.user.is_marked() == is_marked);
        let known = |is_marked| known(is_marked).copied().map(PersonFact::Known);
        let retired = self.keys.iter().copied().map(PersonFact::from);
        let namesakes = self.namesakes.iter().copied().map(PersonFact::Namesake);
        let recanted = self.keys.recantations().copied().map(PersonFact::Recanted);
        namesakes
            .chain(known(false))
            .chain(known(true))
            .chain(recanted)
            .chain(retired)
            .chain(self.profiles().cloned().map(PersonFact::Profile))
            .collect()
    }

    /// Takes a fact from another computer of the user, whose handles may differ.
    pub(crate) fn adopt(&mut self, fact: PersonFact) {
        match fact {
            PersonFact::Known(known) => {
                self.know(known.user, known.key);
                if self.is_known(known.user, known.key) {
                    let verified_under = known.is_verified.then_some(self.me);
                    self.learn(PersonFact::Known(KnownUser { verified_under, ..known }));
                }
            }
            // That computer has not heard yet.
            PersonFact::Retired(retirement) if self.keys.is_void(&retirement) => {}
            PersonFact::Recanted(recantation) => self.adopt_recantation(recantation),
            PersonFact::Retired(retirement) if self.may_adopt(&retirement) => {
                let is_news = retirement.is_acceptance() && !self.keys.has(&retirement);
                self.retire(Retirement { is_handled: false, ..*retirement });
                // That computer may be a thief's, so no conversation moves to another key unseen.
                if is_news {
                    self.report_accepted(retirement.name, retirement.new);
                }
            }
            PersonFact::Retired(_) => log::info!("ignored a retirement from another computer"),
            PersonFact::Profile(person) => self.adopt_profile(person),
            PersonFact::Namesake(_) => self.learn(fact),
        }
    }

    /// That computer may be a thief's, which must not retire this user's key without a statement, nor fill the disk.
    fn may_adopt(&self, retirement: &Retirement) -> bool {
        let Retirement { name, old, new, statement, .. } = *retirement;
        let is_genuine = match statement {
            Some(signed) => {
                (signed.name.into(), signed.old, signed.new) == (name, old, new) && signed.is_genuine()
            }
            None => old != new && !self.is_own(old) && !self.is_own(new),
        };
        self.keys.has(retirement) || (is_genuine && self.keys.iter().count() < 2 * RETIREMENTS_MAX)
    }

    /// Returns the handle under which a retired key's earlier group messages stand, if they stay with its person.
    pub(crate) fn heir_of(&self, name: impl Into<Login>, retired: UserKey) -> Option<UserName> {
        let name = name.into();
        let first = name.first_handle();
        if self.key(first).is_some_and(|key| self.keys.successors(retired).contains(&key)) {
            return Some(first);
        }
        let current = self.keys.current(retired);
        (current != retired).then(|| self.name_of(name, current))
    }
}

#[cfg(test)]
mod tests;
