//! The user's answers about a key: it is a certain person's, or someone else's. A yes always has both the key and the person.

use std::collections::BTreeSet;

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::people::person::Replacement;
use decury_model::people::person::{KnownUser, PersonFact};
use decury_model::people::retirement::Retirement;
use decury_model::{ErrorCode, KeyNotice, Login, Notice, Replaced, Sentence, english, sentence};

use super::People;

type Refusal = (ErrorCode, Sentence);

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

fn ambiguous(user: UserName, candidates: &[UserName]) -> Refusal {
    let known = Sentence::list(candidates, Sentence::OR);
    let options = Sentence::list(candidates.iter().map(|person| english!("--as {person:#}")), " or ");
    let text = Sentence::advising(
        sentence!("{user} could be {known}, so nothing was changed"),
        english!("add {options}"),
    );
    (ErrorCode::KeyMismatch, text)
}

impl People {
    /// Takes what the user says about the one with this handle, who may be `person`. `latest` is a time after all messages so far.
    pub(crate) fn answer(
        &mut self,
        user: UserName,
        reply: Reply<'_>,
        person: Option<UserName>,
        latest: u64,
    ) -> Result<Notice, Refusal> {
        let user = self.current_name(user);
        if let Reply::Other(code) = reply
            && let Some(notice) = self.take_back(user, code, latest)?
        {
            return Ok(notice);
        }
        // The comparison with the person is the way to take a yes back.
        let user = match (reply, self.key(user)) {
            (Reply::Verify(None), Some(key)) if self.is_former_key(user) && self.is_revocable(key) => {
                self.person_of(user.into(), key)
            }
            _ => user,
        };
        let Some(key) = self.key(user).filter(|key| *key != self.me) else {
            let text = if user == self.name {
                Sentence::advising(
                    sentence!("you are {user}"),
                    sentence!("!verify compares a code with another user"),
                )
            } else {
                Sentence::advising(
                    sentence!("{user} has not been here yet"),
                    sentence!("!verify works once you have met"),
                )
            };
            return Err((ErrorCode::NoSuchUser, text));
        };
        if let Reply::Other(code) = reply {
            return self.tell_apart(user, key, code);
        }
        if person == Some(self.name)
            && matches!(reply, Reply::Trust(None))
            && Login::from(user).is_of(self.name)
        {
            self.decide(user.into(), key, self.me, latest);
            return Ok(Notice::Verified { user: self.name, former: Some(user) });
        }
        let (named, key) = (user, self.meant_key(user, key, reply)?);
        let user = self.name_of(user, key);
        // The named key may be one that a person has had, and then is no person.
        let claimed = Some(named).filter(|named| *named != user && !self.is_former_key(*named));
        let person = person.map(|person| self.current_name(person)).or(claimed);
        let implied = self.implied_persons(user, key, reply);
        let replaces = match (person, &implied[..]) {
            // The user has said so before.
            (Some(person), _) if person == user => None,
            (Some(person), _)
                if !self.candidates(user).contains(&person) || ![user, person].contains(&named) =>
            {
                let text = sentence!(
                    "{named} cannot be the new key of {person}; only a later key with the same login name can"
                );
                return Err((ErrorCode::NoSuchUser, text));
            }
            (Some(person), _) | (None, &[person]) => Some(person),
            (None, []) => None,
            (None, _) if matches!(reply, Reply::Verify(None)) => {
                return Ok(Notice::KeyChanged { user, candidates: implied });
            }
            (None, _) => return Err(ambiguous(user, &implied)),
        };
        let shows_code = match reply {
            Reply::Verify(None) => true,
            // A key that the user has turned down must be named, or have its code confirmed.
            Reply::Trust(None) => replaces.is_none() || (named != user && self.is_distinct(user, key)),
            _ => false,
        };
        if shows_code {
            let replaces =
                replaces.map(|person| Replaced { person, is_implied: implied == [person], is_online: false });
            let (code, is_revocable) = (self.me.safety_code(&key), self.is_revocable(key));
            return Ok(Notice::VerifyCode { user, code, replaces, is_revocable });
        }
        let replaces = replaces.map(|person| self.part_before(person, key, latest));
        self.set_flags(user, key, |known| known.is_verified = true);
        if self.replaced.contains_key(&key) {
            self.set_replacement(key, Some(Replacement::Refuted));
        }
        self.accept(replaces.unwrap_or(user), key, latest);
        self.questions.sighted.insert(user, (key, false));
        Ok(Notice::Verified { user: self.name_of(user, key), former: replaces.and(Some(user)) })
    }

    /// Whether a handle leads to a key in whose place the user has accepted another one.
    fn is_former_key(&self, user: UserName) -> bool {
        self.key(user).is_some_and(|key| self.keys.current(key) != key)
    }

    /// Takes "someone else" as the end of an earlier yes about this key, if there is one that may be wrong.
    fn take_back(
        &mut self,
        user: UserName,
        code: Option<&str>,
        latest: u64,
    ) -> Result<Option<Notice>, Refusal> {
        // A retired key has a handle only while it is in reach.
        let has_mark = |key: &UserKey| user.marked(key.mark()) == user;
        let key = self.key(user).or_else(|| self.bearers(user.into()).map(|known| known.key).find(has_mark));
        let Some((key, (old, new))) = key.and_then(|key| Some((key, self.latest_guess(key)?))) else {
            return Ok(None);
        };
        if let Some(code) = code {
            self.key_with_code(user, &[key], code)?;
            self.set_flags(user, key, |known| known.is_verified = true);
        }
        Ok(self.part(user.into(), old, new, latest).map(|second| KeyNotice::OtherPerson(second).into()))
    }

    /// Returns the key that a reply is about: the person's own, or one that claims its place. A code names the whole key.
    fn meant_key(&self, user: UserName, key: UserKey, reply: Reply<'_>) -> Result<UserKey, Refusal> {
        let mut keys = self.claims(user, key);
        // The user may have said "someone else" by mistake, and must be able to answer again.
        if keys.is_empty() && self.awaits_trust(user) {
            let later = self.successors(key).into_iter().chain(self.heirs(user));
            keys = Vec::from_iter(BTreeSet::from_iter(later));
            keys.retain(|later| !self.is_retired(*later) && !self.is_accepted(*later));
        }
        let is_in_use = !self.is_retired(key) && (keys.is_empty() || !self.awaits_trust(user));
        if is_in_use {
            keys.insert(0, key);
        }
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
            (Reply::Verify(None), _) if is_in_use => Ok(key),
            _ => {
                let advice = sentence!("ask {user} for the code, and type !trust {user:#} CODE");
                Err((
                    ErrorCode::KeyMismatch,
                    Sentence::advising(sentence!("several keys claim to be {user}"), advice),
                ))
            }
        }
    }

    fn key_with_code(&self, user: UserName, keys: &[UserKey], code: &str) -> Result<UserKey, Refusal> {
        let codes = Vec::from_iter(keys.iter().map(|key| self.me.safety_code(key)));
        let found = keys.iter().zip(&codes).find(|(_, mine)| digits(mine) == digits(code));
        found.map(|(key, _)| *key).ok_or_else(|| {
            let text = sentence!(
                "the codes differ, so you may not be connected to {user}; yours is {codes}",
                codes = Sentence::list(codes, Sentence::OR)
            );
            (ErrorCode::KeyMismatch, text)
        })
    }

    /// Returns the persons whom a yes may mean if it names none. Saying yes twice must not merge two persons.
    fn implied_persons(&self, user: UserName, key: UserKey, reply: Reply<'_>) -> Vec<UserName> {
        if let Some(person) = self.claimed_by(user.into(), key) {
            return vec![person];
        }
        let insists = matches!(reply, Reply::Trust(_)) && user.is_marked() && !self.is_accepted(key);
        if !insists && !self.is_doubtful(user) {
            return Vec::new();
        }
        let (candidates, ancestors) = (self.candidates(user), self.keys.ancestors(key));
        let is_predecessor = |its| !self.keys.of_person(its).is_disjoint(&ancestors);
        match candidates.iter().find(|person| self.key(**person).is_some_and(is_predecessor)) {
            Some(&person) => vec![person],
            None => candidates,
        }
    }

    /// Accepts a key in the place of another one on someone else's word.
    pub(crate) fn accept_after(&mut self, name: Login, old: UserKey, new: UserKey, latest: u64) {
        self.know(name, old);
        if let Some(person) = self.given(name, self.keys.current(old)) {
            self.accept(person, new, latest);
            self.report_accepted(name, new);
        }
    }

    /// Accepts a key if it claims the place of a person. Returns whether it does.
    pub(crate) fn accept_claim(&mut self, name: Login, key: UserKey, latest: u64) -> bool {
        let Some(person) = self.claimed_by(name, key) else { return false };
        self.accept(person, key, latest);
        self.report_accepted(name, key);
        true
    }

    /// Says that a person has a new key, for a decision that was not made on this computer's screen.
    pub(super) fn report_accepted(&mut self, name: Login, key: UserKey) {
        let (user, marked) = (self.name_of(name, key), self.known.get(&(name, key)).map(|known| known.user));
        if let Some((_, is_open)) = marked.and_then(|marked| self.questions.sighted.get_mut(&marked)) {
            *is_open = false;
        }
        self.questions.claims.remove(&user);
        self.report(Notice::Verified { user, former: marked });
    }

    /// Makes a key the person's only one.
    fn accept(&mut self, person: UserName, key: UserKey, latest: u64) {
        let name = Login::from(person);
        // This computer may have met the new key first. Groups wait for the user's word all the same.
        let mut earlier = Vec::new();
        if self.key(name.first_handle()) == Some(key) {
            let statements = self.keys.iter().filter(|it| it.new == key && !self.is_distinct(name, it.old));
            earlier.extend(statements.map(|it| it.old));
        }
        earlier.extend(self.key(person));
        if let Some(&statement) = self.surplus.get(&key) {
            self.retire(statement);
        }
        for old in earlier.into_iter().filter(|old| *old != key) {
            self.decide(name, old, key, latest);
        }
        let person = self.name_of(name, key);
        // The user may have been misled, and can then still accept a rival.
        for rival in self.claims(person, key) {
            if self.keys.is_accepted(rival) {
                self.decide(name, rival, key, latest);
            } else {
                self.set_flags(name, rival, |known| known.is_distinct = true);
            }
        }
        self.questions.claims.remove(&person);
    }

    /// Retires a key by the user's word, which overrules an earlier recantation whatever the clock says.
    fn decide(&mut self, name: Login, old: UserKey, new: UserKey, latest: u64) {
        debug_assert_ne!(old, new);
        let cutoff = self.keys.recanted_at(old, new).map_or(latest, |at| latest.max(at.saturating_add(1)));
        self.retire(Retirement { name, old, new, cutoff, statement: None, is_handled: false });
    }

    /// Notes that a namesake is someone else. The known person is marked too, for a computer that has met the two in the other order.
    fn tell_apart(&mut self, user: UserName, key: UserKey, code: Option<&str>) -> Result<Notice, Refusal> {
        let name = user.unmarked();
        if !user.is_marked() {
            let text = Sentence::advising(
                sentence!("this is the {user} you know"),
                sentence!("--other needs a name with a mark"),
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
    pub(super) fn set_flags(
        &mut self,
        name: impl Into<Login>,
        key: UserKey,
        set: impl FnOnce(&mut KnownUser),
    ) {
        let mut known = KnownUser::new(self.name_of(name, key), key);
        set(&mut known);
        self.learn(PersonFact::Known(known));
    }
}
