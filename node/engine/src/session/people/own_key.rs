//! What other people have answered about this user's key.

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::KeyNotice;

use super::People;

impl People {
    /// Whether a user drops what this computer writes, as far as is known here.
    pub(crate) fn refuses_me(&self, user: UserName) -> bool {
        self.keys.is_retired(self.me) || self.key(user).is_some_and(|key| self.refusers.contains(&key))
    }

    /// Notes that a user has accepted another key in the place of this user's. That concerns only the two of them.
    pub(crate) fn note_refusal(&mut self, user: UserName, key: UserKey) {
        if self.is_known(user, key) && self.refusers.insert(key) {
            self.report(KeyNotice::OwnKeyRefused(user));
        }
    }

    /// Notes that such a user has taken that back.
    pub(crate) fn end_refusal(&mut self, user: UserName, key: UserKey) {
        if self.refusers.remove(&key) {
            self.report(KeyNotice::OwnKeyRestored(user));
        }
    }

    /// Notes that a user has accepted this user's key in the place of `old`. Returns whether that is a new question.
    ///
    /// It is doubtful only if this node has met the old key, since a lost computer is rarely on beside its successor.
    pub(crate) fn note_mistake(&mut self, user: UserName, key: UserKey, old: UserKey) -> bool {
        let has_met = self.is_known(self.name, old) && self.get(old).is_some_and(|person| person.has_card);
        if !has_met || !self.is_known(user, key) {
            return false;
        }
        let before = self.mistakers.insert(key, old);
        before != Some(old) && self.is_undecided(old)
    }

    /// Notes that such a user has taken that back.
    pub(crate) fn end_mistake(&mut self, key: UserKey, old: UserKey) {
        if self.mistakers.get(&key) == Some(&old) {
            self.mistakers.remove(&key);
        }
    }

    /// Whether the user with this key would give this node another person's conversation, as far as is known here.
    pub(crate) fn mistakes_me(&self, key: UserKey) -> bool {
        self.mistakers.get(&key).is_some_and(|&old| !self.is_own(old))
    }

    /// Whether a user takes this one for the namesake with this handle, and this one has not said if that is right.
    pub(super) fn is_taken_for(&self, by: UserName, other: UserName) -> bool {
        let old = self.key(by).and_then(|key| self.mistakers.get(&key));
        old.is_some_and(|&old| self.key(other) == Some(old) && self.is_undecided(old))
    }

    /// Whether the user has yet to say if a key with the same login name was their own.
    pub(crate) fn is_undecided(&self, key: UserKey) -> bool {
        !self.is_own(key) && !self.is_distinct(self.name, key)
    }
}
