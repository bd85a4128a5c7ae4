//! Recognises users by their keys, so that no other user can take their place unnoticed.
//!
//! The first key that a node proves under a name counts. If another key appears under that name, its user gets a marked
//! name, as in `bob~7f3a91c2`. The endpoint translates the names in all events and commands. If it was the known user
//! after all, on a new computer, both compare a code, and the name changes to the new key.

use decury::base::id::{Incarnation, UserName};
use decury::identity::{Certificate, UserKey};
use decury_model::Sentence;
use decury_model::journal_record::KnownUser;
use decury_model::{ErrorCode, JournalRecord, Notice, PeopleNotice};

use super::Core;

impl Core {
    /// Notices other users who appear under known names.
    ///
    /// A new user becomes known with the first common group or private message. A connection alone is not enough:
    /// otherwise one node could claim any number of names.
    pub(crate) fn note_keys(&mut self) {
        let users: Vec<Certificate> = self.endpoint.certificates().copied().collect();
        for Certificate { name, user: key, .. } in users {
            if self.known_users.get(name).is_some() {
                self.note_key(name, key);
            }
        }
    }

    /// Notes the key of the user behind a node.
    pub(crate) fn note_key_of(&mut self, node: Incarnation) {
        if let Some(Certificate { name, user: key, .. }) = self.endpoint.certificate(node).copied() {
            self.note_key(name, key);
        }
    }

    /// Notes the key of the user who has chosen this name.
    pub(crate) fn note_key(&mut self, user: UserName, key: UserKey) {
        let other = user.marked(key.mark());
        match self.known_users.get(user).copied() {
            _ if user == self.config.name => {}
            None if self.known_users.has_room() => {
                self.know_user(KnownUser { user, key, is_verified: false });
            }
            None => {
                if self.known_users.note_refused(user) {
                    self.notice(None, PeopleNotice::KeysFull(user));
                }
            }
            Some(known) if known.key != key && self.known_users.insert_other(other, key) => {
                self.people.is_stale = true;
                // A retirement has its own notice.
                if !self.retirements.is_retired(key) && !self.retirements.is_successor(key) {
                    self.notice(None, Notice::KeyChanged { user: other });
                }
            }
            Some(_) => {}
        }
    }

    fn know_user(&mut self, known: KnownUser) {
        self.endpoint.expect_user(known.user, known.key);
        self.known_users.insert(known);
        self.people.is_stale = true;
        self.append(JournalRecord::UserKeyKnown(known));
    }

    /// Returns the name of the user behind a node if it has a mark.
    pub(crate) fn other_at(&self, node: Incarnation) -> Option<UserName> {
        let Certificate { name, user, .. } = self.endpoint.certificate(node)?;
        let is_other = self.known_users.get(*name).is_some_and(|known| known.key != *user);
        is_other.then(|| name.marked(user.mark()))
    }

    /// Returns another user in reach who has chosen the name of this one.
    pub(crate) fn other_with_name(&self, user: UserName) -> Option<UserName> {
        let mut present = self.users_in_reach().into_iter();
        present.find(|other| other.is_marked() && !user.is_marked() && other.unmarked() == user)
    }

    /// Shows the code that this user must compare with another one, or checks the code that the other one has read out.
    /// Returns the name that has lost its mark, because the codes match.
    #[must_use]
    pub(crate) fn verify(&mut self, re: Option<u64>, user: UserName, code: Option<&str>) -> Option<UserName> {
        self.meet_absent(user);
        let user = self.known_users.current_name(user);
        if user == self.config.name {
            let text =
                Sentence::advising(format!("you are {user}"), "!verify compares a code with another user");
            self.error(re, ErrorCode::NoSuchUser, text);
            return None;
        }
        let in_reach =
            || self.endpoint.certificates().find(|known| known.name == user).map(|known| known.user);
        let Some(key) = self.known_users.key(user).or_else(in_reach) else {
            let text = Sentence::advising(
                format!("{user} has not been here yet"),
                "!verify works once you have met",
            );
            self.error(re, ErrorCode::NoSuchUser, text);
            return None;
        };
        let mine = self.me.safety_code(&key);
        let Some(code) = code else {
            self.notice(re, Notice::VerifyCode { user, code: mine });
            return None;
        };
        if digits(code) != digits(&mine) {
            let text = format!("the codes differ, so you may not be connected to {user}; yours is {mine}");
            self.error(re, ErrorCode::KeyMismatch, text);
            return None;
        }
        self.trust(re, user, key)
    }

    /// Gives a name without its mark to the user with this key, as verified. Returns the former name, if it had a mark.
    #[must_use]
    pub(crate) fn trust(&mut self, re: Option<u64>, user: UserName, key: UserKey) -> Option<UserName> {
        let name = user.unmarked();
        self.know_user(KnownUser { user: name, key, is_verified: true });
        self.notice(re, Notice::Verified { user: name });
        (user != name).then_some(user)
    }
}

fn digits(code: &str) -> String {
    code.chars().filter(char::is_ascii_digit).collect()
}
