//! The one question about an unknown key under a known name, and the user's answers: it is that person, or someone else.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;
use decury::base::recent::Recent;
use decury::identity::UserKey;
use decury_model::people::person::{KnownUser, PersonFact};
use decury_model::people::retirement::Retirement;
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{Claim, ErrorCode, KeyNotice, Notice, Sentence, sentence};

use super::People;

/// What the user has been asked in this run.
#[derive(Clone, Debug)]
pub(super) struct Questions {
    /// The keys with marked names that have shown up, each with whether its question is open.
    sighted: Recent<UserName, (UserKey, bool)>,
    /// The keys that claim the place of each person.
    claims: BTreeMap<UserName, Vec<UserKey>>,
    /// The login names whose questions may have changed.
    changed: BTreeSet<UserName>,
    knows_own_retirement: bool,
}

impl Default for Questions {
    fn default() -> Questions {
        Questions {
            sighted: Recent::new(KNOWN_USERS_MAX),
            claims: BTreeMap::new(),
            changed: BTreeSet::new(),
            knows_own_retirement: false,
        }
    }
}

impl Questions {
    pub(super) fn note_change(&mut self, name: UserName) {
        self.changed.insert(name);
    }
}

/// What the user says about a key, with the code that the other user has read out.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Reply<'a> {
    /// Without a code, this only shows it.
    Verify(Option<&'a str>),
    /// It is the known person, whatever the user has said before.
    Trust(Option<&'a str>),
    /// It is someone else.
    Other(Option<&'a str>),
}

fn digits(code: &str) -> String {
    code.chars().filter(char::is_ascii_digit).collect()
}

impl People {
    /// Notes a key that has shown up. Under a known name, it gets a handle for this run, and the user is asked about it.
    pub(crate) fn sight(&mut self, name: UserName, key: UserKey) {
        let user = self.name_of(name, key);
        if !user.is_marked() || self.questions.sighted.get(&user).is_some_and(|(known, _)| *known == key) {
            return;
        }
        let oldest = self.questions.sighted.oldest_first().next().map(|(user, (key, _))| (*user, *key));
        if let Some((oldest, its)) = oldest
            && self.questions.sighted.keys().count() == KNOWN_USERS_MAX
            && !self.known.contains_key(&(oldest.unmarked(), its))
        {
            self.give(oldest, None);
        }
        self.give(user, Some(key));
        self.profiles.is_stale = true;
        let is_open = self.is_doubtful(user, key);
        self.questions.sighted.insert(user, (key, is_open));
        if is_open {
            self.report(Notice::KeyChanged { user });
        }
    }

    /// Whether the user has yet to say if this namesake is the known person.
    pub(crate) fn is_asked_about(&self, user: UserName) -> bool {
        self.questions.sighted.get(&user).is_some_and(|(_, is_open)| *is_open)
    }

    /// Whether a key with a marked name may be the known person's. One with a statement is asked about as a claim.
    fn is_doubtful(&self, user: UserName, key: UserKey) -> bool {
        let is_explained =
            self.keys.is_retired(key) || self.keys.is_accepted(key) || self.is_unaccepted(user, key);
        user.is_marked() && user.unmarked() != self.name && !is_explained && !self.is_distinct(user, key)
    }

    /// Whether the user has told the person with this key apart from the others of that name.
    pub(super) fn is_distinct(&self, name: UserName, key: UserKey) -> bool {
        let keys = self.keys.of_person(key);
        self.bearers(name.unmarked()).any(|known| known.is_distinct && keys.contains(&known.key))
    }

    /// Whether a key has claimed the place of a known one, and the user has not said yes. It may be a thief's.
    pub(crate) fn is_unaccepted(&self, name: UserName, key: UserKey) -> bool {
        let name = name.unmarked();
        let is_known = |key: &UserKey| self.known.contains_key(&(name, *key));
        self.keys.is_successor(key)
            && self.key(name) != Some(key)
            && self.keys.of_person(key).len() == 1
            && self.keys.ancestors(key).iter().any(is_known)
    }

    /// Whether a key claims the place of a person, and waits for the user's answer.
    pub(crate) fn is_claim(&self, name: UserName, key: UserKey) -> bool {
        self.claimed_by(name.unmarked(), key).is_some()
    }

    /// Returns the person whose place a key claims.
    fn claimed_by(&self, name: UserName, key: UserKey) -> Option<UserName> {
        let persons = if self.keys.is_successor(key) { self.persons(name) } else { Vec::new() };
        persons
            .into_iter()
            .find(|&(user, current)| self.claims(user, current).contains(&key))
            .map(|(user, _)| user)
    }

    /// Returns the keys that claim the place of a person.
    fn claims(&self, user: UserName, current: UserKey) -> Vec<UserKey> {
        let name = user.unmarked();
        // The keys that follow a claim are claims on the same person.
        if name == self.name || self.is_unaccepted(name, current) {
            return Vec::new();
        }
        let own = self.keys.of_person(current);
        let mut claims = own.clone();
        for &key in &own {
            let is_other_person = |key: &UserKey| self.is_settled(self.name_of(name, *key), *key);
            claims.extend(self.keys.successors(key).into_iter().filter(|key| !is_other_person(key)));
        }
        claims.into_iter().filter(|key| *key != current && !self.keys.is_retired(*key)).collect()
    }

    /// Whether a key needs no answer to be a person's.
    fn is_settled(&self, user: UserName, key: UserKey) -> bool {
        !user.is_marked() || self.keys.of_person(key).len() > 1 || self.is_distinct(user, key)
    }

    /// Asks what new facts have left open, and ends the questions that they have answered.
    pub(super) fn update_questions(&mut self) {
        while let Some(name) = self.questions.changed.pop_first() {
            if self.keys.is_retired(self.me)
                && !std::mem::replace(&mut self.questions.knows_own_retirement, true)
            {
                self.report(KeyNotice::OwnKeyRetired);
            }
            let open = self
                .questions
                .sighted
                .iter()
                .filter(|(user, (_, is_open))| *is_open && user.unmarked() == name);
            for (user, key) in Vec::from_iter(open.map(|(user, (key, _))| (*user, *key))) {
                self.update_doubt(user, key);
            }
            for (user, current) in self.persons(name) {
                self.update_claims(user, current);
            }
        }
    }

    fn update_doubt(&mut self, user: UserName, key: UserKey) {
        if self.is_doubtful(self.name_of(user, key), key) {
            return;
        }
        self.questions.sighted.insert(user, (key, false));
        let person = self.name_of(user, key);
        if person != user {
            self.report(Notice::Verified { user: person, former: Some(user) });
        } else if self.is_distinct(user, key) {
            self.report(KeyNotice::OtherPerson(user));
        }
    }

    fn update_claims(&mut self, user: UserName, current: UserKey) {
        let mut keys = self.claims(user, current);
        if !keys.is_empty() && !self.keys.is_retired(current) {
            keys.insert(0, current);
        }
        let before = self.questions.claims.remove(&user).unwrap_or_default();
        if keys != before {
            // Earlier releases have stored no handles for claims.
            keys.iter().for_each(|key| self.set_flags(user, *key, |_| ()));
            let claim =
                |key: &UserKey| Claim { user: self.name_of(user, *key), code: self.me.safety_code(key) };
            match &keys[..] {
                [] if self.keys.is_retired(current) => {
                    before
                        .iter()
                        .for_each(|key| self.report(KeyNotice::OtherPerson(self.name_of(user, *key))));
                }
                [] => self.report(Notice::Verified { user, former: None }),
                [key] => self.report(KeyNotice::KeyRetired(user, claim(key))),
                _ => self.report(KeyNotice::KeyConflict(user, keys.iter().map(claim).collect())),
            }
        }
        if !keys.is_empty() {
            self.questions.claims.insert(user, keys);
        }
    }

    /// Takes what the user says about the one with this handle. `latest` is a time after all messages so far.
    pub(crate) fn answer(
        &mut self,
        user: UserName,
        reply: Reply<'_>,
        latest: u64,
    ) -> Result<Notice, (ErrorCode, Sentence)> {
        let user = self.current_name(user);
        let Some(key) = self.key(user).filter(|key| *key != self.me) else {
            let text = if user == self.name {
                Sentence::advising(sentence!("you are {user}"), "!verify compares a code with another user")
            } else {
                Sentence::advising(
                    sentence!("{user} has not been here yet"),
                    "!verify works once you have met",
                )
            };
            return Err((ErrorCode::NoSuchUser, text));
        };
        if let Reply::Other(code) = reply {
            return self.tell_apart(user, key, code);
        }
        let key = self.meant_key(user, key, reply)?;
        let user = self.name_of(user, key);
        let replaces = self.replaced_by(user, key, matches!(reply, Reply::Trust(_)));
        if let (Reply::Verify(None), _) | (Reply::Trust(None), None) = (reply, replaces) {
            return Ok(Notice::VerifyCode { user, code: self.me.safety_code(&key), replaces });
        }
        self.set_flags(user.unmarked(), key, |known| known.is_verified = true);
        self.accept(replaces.unwrap_or(user), key, latest);
        self.questions.sighted.insert(user, (key, false));
        Ok(Notice::Verified { user: self.name_of(user, key), former: replaces.and(Some(user)) })
    }

    /// Returns the key that a reply is about: the person's own, or one that claims its place. A code names the whole key.
    fn meant_key(
        &self,
        user: UserName,
        key: UserKey,
        reply: Reply<'_>,
    ) -> Result<UserKey, (ErrorCode, Sentence)> {
        let own = Some(key).filter(|key| !self.keys.is_retired(*key));
        let keys = Vec::from_iter(own.into_iter().chain(self.claims(user, key)));
        match (reply, &keys[..]) {
            (_, []) => {
                let text = sentence!(
                    "the key of {user} is retired, and cannot be trusted again; its user needs a new one"
                );
                Err((ErrorCode::NotAllowed, text))
            }
            (Reply::Verify(Some(code)) | Reply::Trust(Some(code)), _) => {
                self.key_with_code(user, &keys, code)
            }
            (_, &[only]) => Ok(only),
            (Reply::Verify(None), _) if own.is_some() => Ok(key),
            _ => {
                let advice = sentence!("ask {user} for the code, and type !trust {user:#} CODE");
                Err((
                    ErrorCode::KeyMismatch,
                    Sentence::advising(sentence!("several keys claim to be {user}"), advice),
                ))
            }
        }
    }

    fn key_with_code(
        &self,
        user: UserName,
        keys: &[UserKey],
        code: &str,
    ) -> Result<UserKey, (ErrorCode, Sentence)> {
        let codes = Vec::from_iter(keys.iter().map(|key| self.me.safety_code(key)));
        let found = keys.iter().zip(&codes).find(|(_, mine)| digits(mine) == digits(code));
        found.map(|(key, _)| *key).ok_or_else(|| {
            let text = sentence!(
                "the codes differ, so you may not be connected to {user}; yours is {codes}",
                codes = codes.join(" or ")
            );
            (ErrorCode::KeyMismatch, text)
        })
    }

    /// Returns the person whose key this one becomes if the user says yes. Saying yes twice must not merge two persons.
    fn replaced_by(&self, user: UserName, key: UserKey, is_trust: bool) -> Option<UserName> {
        let name = user.unmarked();
        if let Some(person) = self.claimed_by(name, key) {
            return Some(person);
        }
        let is_apart = self.keys.is_accepted(key) || (self.is_distinct(user, key) && !is_trust);
        if !user.is_marked() || name == self.name || is_apart {
            return None;
        }
        let (mut persons, ancestors) = (self.persons(name).into_iter(), self.keys.ancestors(key));
        let predecessor =
            persons.find(|(_, it)| *it != key && !self.keys.of_person(*it).is_disjoint(&ancestors));
        Some(predecessor.map_or(name, |(person, _)| person))
    }

    /// Accepts a key in the place of another one on someone else's word.
    pub(crate) fn accept_after(&mut self, name: UserName, old: UserKey, new: UserKey, latest: u64) {
        self.know(name, old);
        if let Some(person) = self.given(name, self.keys.current(old)) {
            self.accept(person, new, latest);
            self.report_accepted(name, new);
        }
    }

    /// Accepts a key if it claims the place of a person. Returns whether it does.
    pub(crate) fn accept_claim(&mut self, name: UserName, key: UserKey, latest: u64) -> bool {
        let Some(person) = self.claimed_by(name, key) else { return false };
        self.accept(person, key, latest);
        self.report_accepted(name, key);
        true
    }

    /// Says that a person has a new key, for a decision that was not made on this computer's screen.
    pub(super) fn report_accepted(&mut self, name: UserName, key: UserKey) {
        let (user, marked) = (self.name_of(name, key), self.known.get(&(name, key)).map(|known| known.user));
        if let Some((_, is_open)) = marked.and_then(|marked| self.questions.sighted.get_mut(&marked)) {
            *is_open = false;
        }
        self.questions.claims.remove(&user);
        self.report(Notice::Verified { user, former: marked });
    }

    /// Makes a key the person's only one.
    fn accept(&mut self, person: UserName, key: UserKey, latest: u64) {
        let name = person.unmarked();
        let decision =
            |old, new| Retirement { name, old, new, cutoff: latest, statement: None, is_handled: false };
        // This computer may have met the new key first. Groups wait for the user's word all the same.
        let statements = self.keys.iter().filter(|it| it.new == key && !self.is_distinct(name, it.old));
        let earlier = Vec::from_iter(statements.map(|it| it.old).filter(|_| self.key(name) == Some(key)));
        for old in earlier.into_iter().chain(self.key(person)).filter(|old| *old != key) {
            self.retire(decision(old, key));
        }
        let person = self.name_of(name, key);
        // The user may have been misled, and can then still accept a rival.
        for rival in self.claims(person, key) {
            if self.keys.is_accepted(rival) {
                self.retire(decision(rival, key));
            } else {
                self.set_flags(name, rival, |known| known.is_distinct = true);
            }
        }
        self.questions.claims.remove(&person);
    }

    /// Notes that a namesake is someone else. The known person is marked too, for a computer that has met the two in the other order.
    fn tell_apart(
        &mut self,
        user: UserName,
        key: UserKey,
        code: Option<&str>,
    ) -> Result<Notice, (ErrorCode, Sentence)> {
        let name = user.unmarked();
        if !user.is_marked() {
            let text = Sentence::advising(
                format!("this is the {name} you know"),
                "--other needs a name with a mark",
            );
            return Err((ErrorCode::BadCommand, text));
        }
        if let Some(code) = code {
            self.key_with_code(user, &[key], code)?;
            self.set_flags(name, key, |known| known.is_verified = true);
        }
        for key in [Some(key), self.key(name).filter(|key| *key != self.me)].into_iter().flatten() {
            self.set_flags(name, key, |known| known.is_distinct = true);
        }
        self.questions.sighted.insert(user, (key, false));
        self.questions.claims.retain(|_, claims| claims[..] != [key]);
        Ok(KeyNotice::OtherPerson(user).into())
    }

    /// Stores a key about which the user decides. For that there is always room.
    fn set_flags(&mut self, name: UserName, key: UserKey, set: impl FnOnce(&mut KnownUser)) {
        let mut known = KnownUser::new(self.name_of(name, key), key);
        set(&mut known);
        self.learn(PersonFact::Known(known));
    }

    /// Follows a computer of release 0.4.0, which cannot say whether a key is a new one of a known person.
    pub(crate) fn adopt_verified(&mut self, name: UserName, key: UserKey, latest: u64) {
        self.know(name, key);
        if self.known.get(&(name, key)).is_some_and(|known| !known.is_verified) {
            self.accept_claim(name, key, latest);
            self.set_flags(name, key, |known| known.is_verified = true);
        }
    }
}
