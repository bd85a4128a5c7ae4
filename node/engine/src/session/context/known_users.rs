//! The keys of known users, and the marked names of others who have chosen the same names.

use std::collections::BTreeMap;

use decury::base::id::UserName;
use decury::base::recent::Recent;
use decury::endpoint::Endpoint;
use decury::identity::UserKey;
use decury_model::journal_record::{KNOWN_USERS_MAX, KnownUser};

/// The known users, and the keys that others have shown under their names.
#[derive(Clone, Debug)]
pub(crate) struct KnownUsers {
    users: BTreeMap<UserName, KnownUser>,
    /// The keys of other users, by their marked names. Each was reported once.
    others: Recent<UserName, UserKey>,
    /// The users for whom there was no room. Known users are never displaced, or a flood of names could free theirs.
    refused: Recent<UserName, ()>,
}

impl KnownUsers {
    /// Restores the users that a former session has met.
    pub(crate) fn new(endpoint: &mut Endpoint, users: Vec<KnownUser>) -> KnownUsers {
        users.iter().for_each(|known| endpoint.expect_user(known.user, known.key));
        let users = users.into_iter().map(|known| (known.user, known)).collect();
        KnownUsers { users, others: Recent::new(KNOWN_USERS_MAX), refused: Recent::new(KNOWN_USERS_MAX) }
    }

    /// Whether both users have compared a code.
    pub(crate) fn is_verified(&self, user: UserName) -> bool {
        self.get(user).is_some_and(|known| known.is_verified)
    }

    /// Returns the user that is known by this name.
    pub(crate) fn get(&self, user: UserName) -> Option<&KnownUser> {
        self.users.get(&user)
    }

    /// Returns the present name of a user who had this one, with a mark, before a code was compared.
    pub(crate) fn current_name(&self, user: UserName) -> UserName {
        let known = self.get(user.unmarked()).map(|known| known.user.marked(known.key.mark()));
        if known == Some(user) { user.unmarked() } else { user }
    }

    /// Returns the key of a known user, or of another one with a marked name.
    pub(crate) fn key(&self, user: UserName) -> Option<UserKey> {
        self.get(user).map(|known| known.key).or_else(|| self.others.get(&user).copied())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &KnownUser> {
        self.users.values()
    }

    /// Whether there is room for another user.
    pub(crate) fn has_room(&self) -> bool {
        self.users.len() < KNOWN_USERS_MAX
    }

    /// Adds a user, or replaces what is known.
    pub(crate) fn insert(&mut self, known: KnownUser) {
        self.others.remove(&known.user.marked(known.key.mark()));
        self.users.insert(known.user, known);
    }

    /// Notes the key of a user with a marked name. Returns whether it is new.
    pub(crate) fn insert_other(&mut self, other: UserName, key: UserKey) -> bool {
        let is_new = !self.others.contains(&other);
        self.others.insert(other, key);
        is_new
    }

    /// Notes that there is no room for a user. Returns whether that is news.
    pub(super) fn note_refused(&mut self, user: UserName) -> bool {
        let is_new = !self.refused.contains(&user);
        self.refused.insert(user, ());
        is_new
    }
}
