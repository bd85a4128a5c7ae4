//! Who is who: a state machine that sees nothing else of the session (`docs/internals/keys.md`).
//!
//! It is a set of facts that only grows, so their order does not matter. All else follows from them:
//!
//! - Each key has a *handle* from its first contact on. The first key under a login name gets that name, and later ones get
//!   it with a mark, as in `bob~7f3a91c2`. The rest of the session knows people by handles, and the endpoint translates.
//! - The keys that the user has accepted for each other are one *person*. The handle of its first key leads to its current one.
//! - A key that has no answer yet is asked about (`questions`), and is a person of its own until then.

mod profiles;
mod questions;
mod retirements;
mod screen_names;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use decury::base::id::UserName;
use decury::base::recent::Recent;
use decury::endpoint::Handles;
use decury::identity::{KeyChange, UserKey};
use decury_model::people::person::{KnownUser, PersonFact};
use decury_model::people::retirement::Retirement;
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{JournalRecord, KeyNotice, PeopleNotice, SessionEvent};
use thiserror::Error;

use profiles::Profiles;
use questions::Questions;
pub(crate) use questions::Reply;
use retirements::Retirements;

/// The number of keys under one login name that contact alone makes known.
const NAMESAKES_MAX: usize = 32;
/// The number of statements for one key. The second one already shows the conflict.
const CLAIMS_MAX: usize = 2;
/// The number of statements under one name. Beyond that, only a key that the user relies on can be retired.
const STATEMENTS_MAX: usize = 16;
/// The number of retirements under all names. Beyond that, only the key of a member or of a verified user can be retired.
const RETIREMENTS_MAX: usize = 512;
/// How far the time in a statement may be ahead of all that this node knows, in microseconds: an hour.
const AHEAD_MAX: u64 = 3_600 * 1_000_000;

/// All that this node knows about people.
#[derive(Clone, Debug)]
pub(crate) struct People {
    /// The login name and the key of this node's user.
    name: UserName,
    me: UserKey,
    /// The keys that have been in contact, by login name.
    known: BTreeMap<(UserName, UserKey), KnownUser>,
    pub(crate) keys: Retirements,
    profiles: Profiles,
    handles: Handles,
    questions: Questions,
    /// The users for whom there was no room. Known users are never displaced, or a flood of names could free theirs.
    refused: Recent<UserName, ()>,
    /// The known keys that have accepted another key as this user's. They say so at each meeting, so this is not stored.
    refusers: BTreeSet<UserKey>,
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
    /// The key that had the first handle has the second one.
    Renamed(UserName, UserName),
}

/// The reason why a statement changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(crate) enum BadStatement {
    #[error("it has come before")]
    Repeated,
    #[error("neither of its keys is known under its name")]
    Stranger,
    #[error("there are too many for its key or its name")]
    TooMany,
    #[error("its signatures are not genuine")]
    Forged,
}

impl People {
    /// Restores the facts of a former run.
    pub(crate) fn new(name: UserName, me: UserKey, stored: impl IntoIterator<Item = PersonFact>) -> People {
        let mut people = People {
            name,
            me,
            known: BTreeMap::new(),
            keys: Retirements::default(),
            profiles: Profiles::default(),
            handles: Handles::default(),
            questions: Questions::default(),
            refused: Recent::new(KNOWN_USERS_MAX),
            refusers: BTreeSet::new(),
            outputs: VecDeque::new(),
        };
        people.give(name, Some(me));
        stored.into_iter().for_each(|fact| people.learn(fact));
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
                let place = (new.user.unmarked(), new.key);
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
            PersonFact::Profile(person) => return self.merge_profile(person),
        };
        self.arrange(name);
    }

    /// Works out to which keys the handles of a login name lead.
    fn arrange(&mut self, name: UserName) {
        let persons = self.persons(name);
        let before = Vec::from_iter(persons.iter().map(|(_, key)| self.given(name, *key)));
        // A later key keeps its own handle too, so that no other one gets it.
        let others = self.bearers(name).filter(|known| persons.iter().all(|(user, _)| *user != known.user));
        for (handle, key) in Vec::from_iter(others.map(|known| (known.user, known.key))) {
            self.give(handle, Some(key));
        }
        for ((handle, key), before) in persons.into_iter().zip(before) {
            self.give(handle, Some(key));
            self.outputs.extend(before.filter(|it| *it != handle).map(|it| Output::Renamed(it, handle)));
        }
        self.questions.note_change(name);
        self.profiles.is_stale = true;
    }

    fn give(&mut self, handle: UserName, key: Option<UserKey>) {
        self.handles.give(handle, key);
        self.outputs.push_back(Output::Handle(handle, key));
    }

    /// Returns the handle of a key, if it has been given one.
    fn given(&self, name: UserName, key: UserKey) -> Option<UserName> {
        Some(self.name_of(name, key)).filter(|handle| self.key(*handle) == Some(key))
    }

    /// Returns the known keys under a login name.
    fn bearers(&self, name: UserName) -> impl Iterator<Item = &KnownUser> {
        self.known.range((name, UserKey([0; 32]))..=(name, UserKey([u8::MAX; 32]))).map(|(_, known)| known)
    }

    /// Returns the persons under a login name, each with its handle and its current key.
    fn persons(&self, name: UserName) -> Vec<(UserName, UserKey)> {
        let mut bearers = Vec::from_iter(self.bearers(name));
        bearers.sort_by_cached_key(|it| (it.user.is_marked(), self.keys.ancestors(it.key).len(), it.user));
        let mut taken = BTreeSet::new();
        let persons = bearers.into_iter().map(|known| (known.user, self.keys.current(known.key)));
        persons.filter(|(_, key)| *key != self.me && taken.insert(*key)).collect()
    }

    /// Returns what this node calls the user with this login name and this key.
    pub(crate) fn name_of(&self, name: UserName, key: UserKey) -> UserName {
        self.handles.of(name.unmarked(), key)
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
        let known = self.key(user).and_then(|key| self.known.get(&(user.unmarked(), key)));
        known.is_some_and(|known| known.is_verified)
    }

    /// Whether a handle leads to a retired key, so that nothing may be sent to it.
    pub(crate) fn has_retired_key(&self, user: UserName) -> bool {
        self.key(user).is_some_and(|key| self.keys.is_retired(key))
    }

    /// Whether a user drops what this computer writes, as far as is known here.
    pub(crate) fn refuses_me(&self, user: UserName) -> bool {
        self.keys.is_retired(self.me) || self.key(user).is_some_and(|key| self.refusers.contains(&key))
    }

    /// Notes that a user has accepted another key in the place of this user's. That concerns only the two of them.
    pub(crate) fn note_refusal(&mut self, user: UserName, key: UserKey) {
        if self.known.contains_key(&(user.unmarked(), key)) && self.refusers.insert(key) {
            self.report(KeyNotice::OwnKeyRefused(user));
        }
    }

    /// Makes a key known. A connection alone must not do that, or one node could claim any number of names.
    pub(crate) fn know(&mut self, name: UserName, key: UserKey) {
        let name = name.unmarked();
        if key == self.me || self.known.contains_key(&(name, key)) {
            return;
        }
        if self.known.len() < KNOWN_USERS_MAX && self.bearers(name).count() < NAMESAKES_MAX {
            self.learn(PersonFact::Known(KnownUser::new(self.name_of(name, key), key)));
        } else if self.key(name).is_none() && !self.refused.contains(&name) {
            self.refused.insert(name, ());
            self.report(PeopleNotice::KeysFull(name));
        }
    }

    /// Notes a common group or a private message.
    pub(crate) fn meet(&mut self, name: UserName, key: UserKey) {
        self.know(name, key);
        self.sight(name, key);
    }

    fn report(&mut self, notice: impl Into<decury_model::Notice>) {
        self.outputs.push_back(Output::Event(SessionEvent::Notice { re: None, notice: notice.into() }));
    }

    /// Retires the key that a statement names, by whichever route and from whomever that has come.
    ///
    /// `is_member` says that the old key is in a group of the user, and `latest` is a time after all messages so far.
    pub(crate) fn take_statement(
        &mut self,
        statement: KeyChange,
        is_member: bool,
        latest: u64,
    ) -> Result<(), BadStatement> {
        let KeyChange { name, old, new, at, .. } = statement;
        let retirement =
            Retirement { cutoff: at.min(latest.saturating_add(AHEAD_MAX)), ..Retirement::of(statement) };
        if self.keys.has(&retirement) {
            return Err(BadStatement::Repeated);
        }
        let statements = || self.keys.iter().filter(|it| it.name == name && it.statement.is_some());
        let is_known = |key| self.known.contains_key(&(name, key)) || self.key(name) == Some(key);
        let is_named = statements().any(|it| [it.old, it.new].contains(&old));
        if !(is_member || is_named || is_known(old) || is_known(new)) {
            return Err(BadStatement::Stranger);
        }
        let is_relied_on = self.key(name) == Some(old) || self.is_distinct(name, old);
        let is_close = is_member || self.known.get(&(name, old)).is_some_and(|known| known.is_verified);
        if statements().filter(|it| it.old == old).count() >= CLAIMS_MAX
            || (self.keys.iter().count() >= RETIREMENTS_MAX && !is_close)
            || (statements().count() >= STATEMENTS_MAX && !is_relied_on)
        {
            return Err(BadStatement::TooMany);
        }
        if !statement.is_genuine() {
            return Err(BadStatement::Forged);
        }
        self.retire(retirement);
        Ok(())
    }

    /// Adds a retirement. The name must not fall to whoever shows a key first, and the user must be able to name the new key.
    fn retire(&mut self, retirement: Retirement) {
        let Retirement { name, old, new, .. } = retirement;
        if self.key(name).is_none() {
            self.know(name, old);
        }
        self.learn(PersonFact::Known(KnownUser::new(self.name_of(name, new), new)));
        self.learn(retirement.into());
    }

    /// Retires a key that the user had before starting afresh, on a friend's word. It must not be known under another name.
    pub(crate) fn retire_own(&mut self, old: UserKey, latest: u64) {
        let (name, new) = (self.name, self.me);
        if old != new && self.known.keys().all(|known| known.1 != old || known.0 == name) {
            self.retire(Retirement { name, old, new, cutoff: latest, statement: None, is_handled: false });
        }
    }

    /// Notes that the session has drawn the consequences of a retirement.
    pub(crate) fn set_handled(&mut self, retirement: Retirement) {
        self.learn(Retirement { is_handled: true, ..retirement }.into());
    }

    /// Returns all facts, for another computer of the user. In this order, a new one gives the same handles and asks nothing.
    pub(crate) fn facts(&self) -> Vec<PersonFact> {
        let known = |is_marked| self.known.values().filter(move |known| known.user.is_marked() == is_marked);
        let known = |is_marked| known(is_marked).copied().map(PersonFact::Known);
        let retired = self.keys.iter().copied().map(PersonFact::from);
        known(false)
            .chain(known(true))
            .chain(retired)
            .chain(self.profiles().cloned().map(PersonFact::Profile))
            .collect()
    }

    /// Takes a fact from another computer of the user, whose handles may differ.
    pub(crate) fn adopt(&mut self, fact: PersonFact) {
        match fact {
            PersonFact::Known(known) => {
                self.know(known.user, known.key);
                if self.known.contains_key(&(known.user, known.key)) {
                    self.learn(PersonFact::Known(known));
                }
            }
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
        }
    }

    /// That computer may be a thief's, which must not retire this user's key without a statement, nor fill the disk.
    fn may_adopt(&self, retirement: &Retirement) -> bool {
        let Retirement { name, old, new, statement, .. } = *retirement;
        let is_genuine = match statement {
            Some(signed) => (signed.name, signed.old, signed.new) == (name, old, new) && signed.is_genuine(),
            None => name != self.name && old != new && ![old, new].contains(&self.me),
        };
        self.keys.has(retirement) || (is_genuine && self.keys.iter().count() < 2 * RETIREMENTS_MAX)
    }

    /// Returns the handle under which a retired key's earlier group messages stand, if they stay with its person.
    pub(crate) fn heir_of(&self, name: UserName, retired: UserKey) -> Option<UserName> {
        let name = name.unmarked();
        if self.key(name).is_some_and(|key| self.keys.successors(retired).contains(&key)) {
            return Some(name);
        }
        let current = self.keys.current(retired);
        (current != retired).then(|| self.name_of(name, current))
    }
}

#[cfg(test)]
mod tests;
