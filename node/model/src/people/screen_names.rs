//! What screens call people and groups.
//!
//! Commands and programs know them by handles, which the node often derives: `u8ac954`, `bob~7f3a91c2`, `#party-2`.

use std::collections::BTreeMap;

use decury::base::id::{GroupName, UserName};

use crate::{Argument, Language, Naming, Sentence, sentence};

/// The names that screens show in the place of handles. Some are the node's own words, such as "Bob (old key)".
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScreenNames {
    people: BTreeMap<UserName, Sentence>,
    titles: BTreeMap<GroupName, Sentence>,
}

impl ScreenNames {
    /// Stands for a person whose display name has not reached this node, and whose login name is a hash.
    pub fn unnamed() -> Sentence {
        // Translators: a person whose name is not known yet.
        sentence!("Unnamed")
    }

    /// The same for a group.
    pub fn untitled() -> Sentence {
        sentence!("Unnamed group")
    }

    /// Gives a user a name on screens.
    pub fn set_name(&mut self, user: UserName, name: impl Argument) {
        self.people.insert(user, name.to_sentence());
    }

    /// Gives a group a name on screens.
    pub fn set_title(&mut self, group: GroupName, title: impl Argument) {
        self.titles.insert(group, title.to_sentence());
    }

    /// Returns what a user is called, for any language.
    pub fn name(&self, user: UserName) -> Sentence {
        match self.people.get(&user) {
            Some(name) => name.clone(),
            None if is_hashed_login(user) => ScreenNames::unnamed(),
            None if user.is_marked() => sentence!("{name} (other key)", name = user.unmarked().to_string()),
            None => user.as_str().to_sentence(),
        }
    }

    /// Returns what a group is called, unless its handle will do.
    pub fn title(&self, group: GroupName) -> Option<Sentence> {
        self.titles.get(&group).cloned().or_else(|| is_hashed_group(group).then(ScreenNames::untitled))
    }

    pub fn for_reader(&self, language: Language) -> ReadersNames<'_> {
        ReadersNames { names: self, language }
    }

    /// Returns what a user is called in English.
    pub fn of(&self, user: UserName) -> String {
        self.person(user)
    }
}

impl Naming for ScreenNames {
    fn person(&self, user: UserName) -> String {
        self.for_reader(Language::ENGLISH).person(user)
    }

    fn group(&self, group: GroupName) -> String {
        self.for_reader(Language::ENGLISH).group(group)
    }
}

/// Those names in one language.
#[derive(Clone, Copy, Debug)]
pub struct ReadersNames<'a> {
    names: &'a ScreenNames,
    language: Language,
}

impl ReadersNames<'_> {
    /// Returns what a group is called, unless its handle will do.
    pub fn title(&self, group: GroupName) -> Option<String> {
        self.names.title(group).map(|title| title.worded(&self.language))
    }
}

impl Naming for ReadersNames<'_> {
    fn language(&self) -> Language {
        self.language
    }

    fn person(&self, user: UserName) -> String {
        self.names.name(user).worded(&self.language)
    }

    fn group(&self, group: GroupName) -> String {
        self.title(group).unwrap_or_else(|| format!("#{group}"))
    }
}

/// Whether a handle has only letters, and so reads like a name.
pub fn is_word(user: UserName) -> bool {
    user.as_str().bytes().all(|byte| byte.is_ascii_alphabetic()) && !is_hashed_login(user)
}

/// Whether a login name has the form that `DisplayName::login` gives to names in other scripts.
pub fn is_hashed_login(user: UserName) -> bool {
    user.unmarked().as_str().strip_prefix('u').is_some_and(is_hash)
}

/// The same for a group's handle.
pub fn is_hashed_group(group: GroupName) -> bool {
    group.as_str().strip_prefix('g').is_some_and(is_hash)
}

fn is_hash(text: &str) -> bool {
    text.len() == 6 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
