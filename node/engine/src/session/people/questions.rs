//! The open questions, and the keys whose statements claim the place of a known person.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;
use decury::base::recent::Recent;
use decury::identity::UserKey;
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::{Claim, KeyNotice, Login, Notice};

use super::People;

/// What the user has been asked in this run.
#[derive(Clone, Debug)]
pub(super) struct Questions {
    /// The keys with marked names that have shown up, each with whether its question is open.
    pub(super) sighted: Recent<UserName, (UserKey, bool)>,
    /// The keys that claim the place of each person.
    pub(super) claims: BTreeMap<UserName, Vec<UserKey>>,
    /// The login names whose questions may have changed.
    changed: BTreeSet<Login>,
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
    pub(super) fn note_change(&mut self, name: Login) {
        self.changed.insert(name);
    }
}

impl People {
    /// Whether the user has told the person with this key apart from the others of that name.
    pub(crate) fn is_distinct(&self, name: impl Into<Login>, key: UserKey) -> bool {
        let keys = self.keys.of_person(key);
        self.bearers(name.into()).any(|known| known.is_distinct && keys.contains(&known.key))
    }

    /// Whether a key has claimed the place of a known one, and the user has not said yes. It may be a thief's.
    pub(crate) fn is_unaccepted(&self, name: impl Into<Login>, key: UserKey) -> bool {
        let name = name.into();
        let is_known = |key: &UserKey| self.known.contains_key(&(name, *key));
        self.keys.is_successor(key)
            && self.key(name.first_handle()) != Some(key)
            && self.keys.of_person(key).len() == 1
            && self.keys.ancestors(key).iter().any(is_known)
    }

    /// Whether a key claims the place of a person, and waits for the user's answer.
    pub(crate) fn is_claim(&self, name: impl Into<Login>, key: UserKey) -> bool {
        self.claimed_by(name.into(), key).is_some()
    }

    /// Returns the person whose place a key claims.
    pub(super) fn claimed_by(&self, name: Login, key: UserKey) -> Option<UserName> {
        let persons = if self.keys.is_successor(key) { self.persons(name) } else { Vec::new() };
        persons
            .into_iter()
            .find(|&(user, current)| self.claims(user, current).contains(&key))
            .map(|(user, _)| user)
    }

    /// Returns the keys that claim the place of a person.
    pub(super) fn claims(&self, user: UserName, current: UserKey) -> Vec<UserKey> {
        let name = Login::from(user);
        // The keys that follow a claim are claims on the same person.
        if self.is_own(current) || self.is_unaccepted(name, current) {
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
            let open =
                self.questions.sighted.iter().filter(|(user, (_, is_open))| *is_open && name.is_of(**user));
            for (user, key) in Vec::from_iter(open.map(|(user, (key, _))| (*user, *key))) {
                self.update_doubt(user, key);
            }
            for (user, current) in self.persons(name) {
                self.update_claims(user, current);
            }
        }
    }

    fn update_doubt(&mut self, user: UserName, key: UserKey) {
        if self.is_doubtful(self.name_of(user, key)) {
            return;
        }
        self.questions.sighted.insert(user, (key, false));
        let person = self.name_of(user, key);
        if person != user {
            self.report(Notice::Verified { user: person, former: Some(user) });
        } else if self.is_distinct(user, key) || self.namesakes.contains(&key) {
            self.report(KeyNotice::OtherPerson(user));
        }
    }

    /// Returns the keys among which the user must choose a person's, the one in use first.
    fn claimants(&self, user: UserName, current: UserKey) -> Vec<UserKey> {
        let mut keys = self.claims(user, current);
        if !keys.is_empty() && !self.keys.is_retired(current) {
            keys.insert(0, current);
        }
        keys
    }

    /// Whether a notice is a question of this part that no longer applies.
    pub(crate) fn is_moot(&self, notice: &Notice) -> bool {
        let still_claim = |user: UserName, claims: &[Claim]| {
            let current = self.persons(user.into()).into_iter().find(|(person, _)| *person == user);
            let keys = current.map(|(_, key)| self.claimants(user, key)).unwrap_or_default();
            keys.iter().map(|key| self.name_of(user, *key)).eq(claims.iter().map(|claim| claim.user))
        };
        match notice {
            Notice::KeyChanged { user, .. } => !self.is_doubtful(*user) || self.is_blocked(*user, None),
            Notice::Key(KeyNotice::KeyRetired(user, claim)) => {
                !still_claim(*user, std::slice::from_ref(claim))
            }
            Notice::Key(KeyNotice::KeyConflict(user, claims)) => !still_claim(*user, claims),
            Notice::Key(KeyNotice::TakenForOther { by, other, .. }) => !self.is_taken_for(*by, *other),
            Notice::Key(KeyNotice::OwnKeyRetired) => !self.keys.is_retired(self.me),
            Notice::Key(KeyNotice::OwnKeyRefused(user)) => !self
                .refusers
                .iter()
                .any(|&key| self.name_of(*user, key) == *user && self.is_known(*user, key)),
            _ => false,
        }
    }

    fn update_claims(&mut self, user: UserName, current: UserKey) {
        let keys = self.claimants(user, current);
        let before = self.questions.claims.remove(&user).unwrap_or_default();
        if keys != before {
            // Earlier releases have stored no handles for claims.
            keys.iter().for_each(|key| self.set_flags(user, *key, |_| ()));
            let claim = |key: &UserKey| Claim {
                user: self.name_of(user, *key),
                code: self.me.safety_code(key),
                is_revocable: self.is_revocable(*key),
            };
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
}
