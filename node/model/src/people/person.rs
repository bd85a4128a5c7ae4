//! What a node remembers about a person, and what people are called.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use decury::base::id::{GroupName, UserName};
use decury::base::recent::Recent;
use decury::identity::UserKey;
use serde::{Deserialize, Serialize};

use super::retirement::{Recantation, Retirement};
use super::visit::HostTag;
use crate::Login;
use crate::Naming;
use crate::base::fold::fold;
use crate::base::group_names::GroupNames;
use crate::base::key_tags;
use crate::base::short_text::{DisplayName, caseless};

/// The number of login names that [`Names`] remembers: as many known users as a node stores, and as many again in one run.
const LOGINS_MAX: usize = 8_192;

/// What a node can learn about people. A fact is never deleted, so a user's computers can exchange them in any order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PersonFact {
    /// A key has been in contact.
    Known(KnownUser),
    /// A key is no longer in use.
    Retired(Box<Retirement>),
    /// What a key's user has said about themselves.
    Profile(Person),
    /// A key has come beside the others of its name, and not in the place of one.
    Namesake(UserKey),
    /// A retirement by the user's word is void.
    Recanted(Recantation),
}

impl From<Retirement> for PersonFact {
    fn from(retirement: Retirement) -> PersonFact {
        PersonFact::Retired(Box::new(retirement))
    }
}

/// What an admin's removal says about a key that the user still relies on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replacement {
    By(UserKey),
    /// The new key was no member yet, or the removal is from release 0.5.0.
    ByUnknown,
    /// The user has compared codes with the old key since.
    Refuted,
}

/// A key that this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownUser {
    /// The handle that the key got at its first contact. It has a mark if another key had the name already.
    pub user: UserName,
    pub key: UserKey,
    /// Whether both users have compared a code.
    pub is_verified: bool,
    /// Whether the user has told its owner apart from the others of that name.
    pub is_distinct: bool,
    /// The user's own key at the time, if only another computer says that the code was compared. That may be a stolen one.
    #[serde(skip)]
    pub verified_under: Option<UserKey>,
}

impl KnownUser {
    /// Returns a key about which the user has decided nothing.
    pub fn new(user: UserName, key: UserKey) -> KnownUser {
        KnownUser { user, key, is_verified: false, is_distinct: false, verified_under: None }
    }

    /// Adds the decisions in another record of this key.
    #[must_use]
    pub fn merged(self, other: KnownUser) -> KnownUser {
        let proofs = [self, other].into_iter().filter(|it| it.is_verified);
        KnownUser {
            is_verified: self.is_verified || other.is_verified,
            is_distinct: self.is_distinct || other.is_distinct,
            // `None`, a comparison on this computer, is the least.
            verified_under: proofs.map(|it| it.verified_under).min().flatten(),
            ..self
        }
    }
}

/// The profile of another user, or of this node's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Person {
    pub key: UserKey,
    /// The login name that the user has chosen.
    pub name: Login,
    pub display_name: Option<DisplayName>,
    /// Whether the user is a computer at which no one answers questions.
    pub is_unattended: bool,
    /// When these two were last known to hold, in microseconds since 1970.
    pub named_at: u64,
    /// Whether the user's node has shown a card, which a program of the library does not.
    pub has_card: bool,
    /// The host, if the user is a visitor.
    pub host: Option<HostTag>,
    /// Whether this node's user has blocked this one.
    pub is_blocked: bool,
    /// About when this node's own user has last typed a message, or 0.
    pub typed_at: u64,
    /// When a visitor's page was last known to be there, or 0.
    ///
    /// Each computer notes that for itself.
    #[serde(skip)]
    pub page_seen_at: u64,
}

impl Person {
    /// Returns an empty profile.
    pub fn new(name: impl Into<Login>, key: UserKey) -> Person {
        Person {
            key,
            name: name.into(),
            display_name: None,
            is_unattended: false,
            named_at: 0,
            has_card: false,
            host: None,
            is_blocked: false,
            typed_at: 0,
            page_seen_at: 0,
        }
    }

    /// Adds what another profile of this key has.
    pub fn merge(&mut self, other: Person) {
        let dated =
            |it: &Person| (it.named_at, it.display_name.as_ref().map(ToString::to_string), it.is_unattended);
        if dated(&other) > dated(self) {
            (self.display_name, self.is_unattended) = (other.display_name, other.is_unattended);
            self.named_at = other.named_at;
        }
        self.has_card |= other.has_card;
        self.host = self.host.max(other.host);
        self.is_blocked |= other.is_blocked;
        self.typed_at = self.typed_at.max(other.typed_at);
    }
}

/// The names that people see, and the way from these back to login names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names {
    /// Copies share these until one of them changes, since there may be thousands.
    users: Arc<UserNames>,
    pub groups: GroupNames,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct UserNames {
    shown: BTreeMap<UserName, DisplayName>,
    /// The known users. No display name can stand in for one of them.
    logins: Recent<UserName, ()>,
    /// The marks of their keys, as far as those are known.
    marks: Recent<UserName, u32>,
}

impl Default for UserNames {
    fn default() -> UserNames {
        UserNames { shown: BTreeMap::new(), logins: Recent::new(LOGINS_MAX), marks: Recent::new(LOGINS_MAX) }
    }
}

impl Names {
    /// Returns the same users without the groups. That copies nothing.
    pub(crate) fn of_users(&self) -> Names {
        Names { users: self.users.clone(), groups: GroupNames::default() }
    }

    /// Takes the users of other names, and keeps the groups. That copies nothing either.
    pub fn share_users(&mut self, other: &Names) {
        self.users = other.users.clone();
    }

    /// Notes that these users exist.
    pub fn meet(&mut self, users: impl IntoIterator<Item = UserName>) {
        for user in users {
            Arc::make_mut(&mut self.users).logins.insert(user, ());
        }
    }

    /// Notes to which key a handle leads.
    pub fn set_key(&mut self, user: UserName, key: UserKey) {
        Arc::make_mut(&mut self.users).marks.insert(user, key.mark());
    }

    pub(crate) fn mark(&self, user: UserName) -> Option<u32> {
        self.users.marks.get(&user).copied()
    }

    /// Returns a text in which each mention of a key has the name that its user has here.
    pub fn with_mentions<'a>(&self, text: &'a str) -> Cow<'a, str> {
        key_tags::replaced(text, |_, mark| Some(self.of(self.with_mark(mark)?)))
    }

    /// Whether a known key has this mark.
    pub fn knows_mark(&self, mark: u32) -> bool {
        self.with_mark(mark).is_some()
    }

    /// Returns the user whose key has this mark.
    pub(crate) fn with_mark(&self, mark: u32) -> Option<UserName> {
        self.users.marks.iter().find(|(_, its)| **its == mark).map(|(user, _)| *user)
    }

    /// Shows a user under this display name, or else under the login name.
    pub fn set(&mut self, user: UserName, name: Option<DisplayName>) {
        self.meet([user]);
        let shown = &mut Arc::make_mut(&mut self.users).shown;
        match name {
            Some(name) => shown.insert(user, name),
            None => shown.remove(&user),
        };
    }

    pub fn shown(&self) -> &BTreeMap<UserName, DisplayName> {
        &self.users.shown
    }

    /// Returns a user's display name, or else the login name. No two users have the same one.
    pub fn of(&self, user: UserName) -> String {
        self.users.shown.get(&user).map_or_else(|| user.to_string(), DisplayName::to_string)
    }

    /// Whether a screen may show another user under this one's name, with an addition in brackets.
    pub(crate) fn has_namesake(&self, user: UserName) -> bool {
        let is_namesake = |other: &UserName| *other != user && other.unmarked() == user.unmarked();
        let name = caseless(&self.of(user));
        let is_alike = |(other, its): (&UserName, &DisplayName)| {
            its.is_look_alike() && (*other == user || caseless(its.chosen().as_str()) == name)
        };
        self.users.logins.keys().any(is_namesake) || self.users.shown.iter().any(is_alike)
    }

    /// Returns the users that a typed name may mean: the one with that login name, or else all with that display name.
    pub fn called(&self, typed: &str) -> Vec<UserName> {
        if let Some(user) = typed.parse().ok().filter(|user| self.users.logins.contains(user)) {
            return vec![user];
        }
        let wanted = caseless(typed);
        let bearers = self.users.shown.iter().filter(|(_, name)| caseless(name.chosen().as_str()) == wanted);
        let bearers: Vec<UserName> = bearers.map(|(user, _)| *user).collect();
        if bearers.is_empty() { self.registered_as(typed).into_iter().collect() } else { bearers }
    }

    /// Returns the known user whose login name was made from this name, and whose display name is hidden or yet to come.
    ///
    /// One word in Latin letters does not count, because too many names share its login name.
    fn registered_as(&self, typed: &str) -> Option<UserName> {
        let has_only_words = typed.split(' ').all(|word| word.starts_with(char::is_alphanumeric));
        let is_distinct =
            typed.contains(' ') || fold(typed).chars().any(|c| c.is_alphabetic() && !c.is_ascii());
        let user = typed.parse::<DisplayName>().ok()?.login()?;
        let is_unnamed = self.users.logins.contains(&user) && !self.users.shown.contains_key(&user);
        (has_only_words && is_distinct && is_unnamed).then_some(user)
    }
}

impl Naming for Names {
    fn person(&self, user: UserName) -> String {
        self.of(user)
    }

    fn person_in_full(&self, user: UserName) -> String {
        self.shown().get(&user).map_or_else(|| user.to_string(), |name| name.beside(user))
    }

    fn group(&self, group: GroupName) -> String {
        format!("#{group}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_table_still_guards_the_login_name_of_a_new_user() {
        let mut names = Names::default();
        names.meet((0..LOGINS_MAX).map(|number| format!("user{number}").parse().unwrap()));
        let bob = "bob".parse().unwrap();
        names.meet([bob]);
        names.set("eve".parse().unwrap(), "Bob".parse().ok());
        assert_eq!(names.called("bob"), [bob]);
    }
}
