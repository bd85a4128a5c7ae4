//! What screens call people and groups.
//!
//! Commands and programs know them by handles, which the node often derives: `u8ac954`, `bob~7f3a91c2`, `#party-2`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use decury::base::id::{GroupName, UserName};

/// The names that screens show in the place of handles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScreenNames {
    people: BTreeMap<UserName, String>,
    titles: BTreeMap<GroupName, String>,
}

impl ScreenNames {
    /// Stands for a person whose display name has not reached this node, and whose login name is a hash.
    pub const UNNAMED: &str = "Unnamed";
    /// The same for a group.
    pub const UNTITLED: &str = "Unnamed group";

    /// Gives a user a name on screens.
    pub fn set_name(&mut self, user: UserName, name: String) {
        self.people.insert(user, name);
    }

    /// Gives a group a name on screens.
    pub fn set_title(&mut self, group: GroupName, title: String) {
        self.titles.insert(group, title);
    }

    /// Returns what a user is called.
    pub fn of(&self, user: UserName) -> String {
        match self.people.get(&user) {
            Some(name) => name.clone(),
            None if is_hashed_login(user) => ScreenNames::UNNAMED.to_owned(),
            None if user.is_marked() => format!("{} (other key)", user.unmarked()),
            None => user.to_string(),
        }
    }

    /// Returns what a group is called, unless its handle will do.
    pub fn title(&self, group: GroupName) -> Option<&str> {
        let title = self.titles.get(&group).map(String::as_str);
        title.or(is_hashed_group(group).then_some(ScreenNames::UNTITLED))
    }
}

/// Keeps a text with right-to-left letters from reordering the sentence around it.
pub fn isolated(text: &str) -> Cow<'_, str> {
    let is_right_to_left = |c: char| {
        matches!(c, '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}')
            || matches!(c, '\u{10800}'..='\u{10fff}' | '\u{1e800}'..='\u{1efff}')
    };
    if text.contains(is_right_to_left) { format!("\u{2068}{text}\u{2069}").into() } else { text.into() }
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
