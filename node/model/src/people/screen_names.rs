//! What screens call people and groups.
//!
//! Commands and programs know them by handles, which the node often derives: `u8ac954`, `bob~7f3a91c2`, `#party-2`. The node
//! words and stores each sentence once, for line mode. A screen gets it through [`ScreenNames::reword`], with today's names.

use std::borrow::Cow;
use std::collections::BTreeMap;

use decury::base::id::{GroupName, UserName};

use crate::Names;

/// The longest name in a sentence, in bytes: a display name, and a handle in brackets.
const NAME_MAX: usize = 200;

/// The names that screens show in the place of handles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScreenNames {
    people: BTreeMap<UserName, String>,
    titles: BTreeMap<GroupName, String>,
    /// The words by which sentences refer to those people.
    spellings: BTreeMap<String, UserName>,
}

impl ScreenNames {
    /// Stands for a person whose display name has not reached this node, and whose login name is a hash.
    pub const UNNAMED: &str = "Unnamed";
    /// The same for a group.
    pub const UNTITLED: &str = "Unnamed group";

    /// Gives a user a name on screens. `names` are those of line mode.
    pub fn set_name(&mut self, user: UserName, name: String, names: &Names) {
        // A login name such as `will` or `20` may also be a word of the sentence.
        if !is_word(user) && !user.as_str().bytes().all(|byte| byte.is_ascii_digit()) {
            self.spellings.insert(user.to_string(), user);
        }
        if let Some(shown) = names.shown().get(&user) {
            self.spellings.insert(shown.to_string(), user);
            // A stored line may be from a time when the user had a look-alike.
            self.spellings.insert(shown.chosen().set_apart(user).to_string(), user);
        }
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
            None if user.is_marked() => format!("{} (other key)", self.of(user.unmarked())),
            None if is_hashed_login(user) => ScreenNames::UNNAMED.to_owned(),
            None => user.to_string(),
        }
    }

    /// Returns what a group is called, unless its handle will do.
    pub fn title(&self, group: GroupName) -> Option<&str> {
        let title = self.titles.get(&group).map(String::as_str);
        title.or(is_hashed_group(group).then_some(ScreenNames::UNTITLED))
    }

    /// Puts these names into a sentence. Commands keep their handles, and quoted text stays as its author wrote it.
    pub fn reword(&self, sentence: &str) -> String {
        self.replace_names(sentence, |name| name.into())
    }

    /// The same for a browser or the desktop, where a name must not change the direction of the words around it.
    pub fn reword_isolated(&self, sentence: &str) -> String {
        self.replace_names(sentence, isolated)
    }

    fn replace_names(&self, sentence: &str, wrap: fn(&str) -> Cow<'_, str>) -> String {
        let mut reworded = String::new();
        let mut rest = sentence;
        while !rest.is_empty() {
            if let Some((len, name)) = self.leading_name(rest) {
                reworded.push_str(&wrap(name));
                rest = &rest[len..];
            } else {
                let (piece, after) = rest.split_at(piece_len(rest));
                reworded.push_str(piece);
                rest = after;
            }
        }
        reworded
    }

    /// Returns the length of the group or person with which a text begins, and the name to show in its place.
    fn leading_name(&self, text: &str) -> Option<(usize, &str)> {
        if let Some(handle) = text.strip_prefix('#') {
            let len = word_len(handle);
            return Some((1 + len, self.title(handle[..len].parse().ok()?)?));
        }
        // Most words begin no name.
        let first = text.chars().next()?;
        let start = &text[..word_len(text).max(first.len_utf8())];
        let (next, _) = self.spellings.range(start.to_owned()..).next()?;
        if !next.starts_with(start) {
            return None;
        }
        // The longest name counts, since "Mary Ann" begins with "Mary".
        let ends = (1..=text.len().min(NAME_MAX)).rev().filter(|end| text.is_char_boundary(*end));
        ends.filter(|end| word_len(&text[*end..]) == 0).find_map(|end| {
            let user = self.spellings.get(&text[..end])?;
            Some((end, self.people.get(user)?.as_str()))
        })
    }
}

/// Returns the length of the word or handle with which a text begins, or 0.
fn word_len(text: &str) -> usize {
    let is_in_word = |c: char| c.is_alphanumeric() || matches!(c, '_' | '.' | '-' | '~');
    let word = text.split(|c| !is_in_word(c)).next().unwrap_or_default();
    // A full stop ends the sentence.
    word.trim_end_matches(['.', '-']).len()
}

/// Returns the length of the quotation, command, path, word or sign with which a text begins.
fn piece_len(text: &str) -> usize {
    let mut chars = text.chars();
    let (first, rest) = (chars.next().unwrap_or_default(), chars.as_str());
    let rest_len = match first {
        '"' | '`' => rest.find(first).map(|at| at + 1),
        // A title may have quotation marks itself, but the buttons that a sentence names have none.
        '“' => quotation_len(rest),
        '\u{2068}' => rest.find('\u{2069}'),
        // A command reaches at most to the end of its clause.
        '!' if word_len(rest) > 0 => [", ", "; ", ": ", ". "].iter().filter_map(|end| rest.find(end)).min(),
        '#' | '@' | '/' | '\\' => Some(word_len(rest)),
        _ => return word_len(text).max(first.len_utf8()),
    };
    first.len_utf8() + rest_len.unwrap_or(rest.len())
}

/// Returns the length of a quotation after its opening mark. One that ends the sentence has all of the rest.
fn quotation_len(rest: &str) -> Option<usize> {
    let end = if rest.ends_with('”') { rest.rfind('”') } else { rest.find('”') };
    end.map(|at| at + '”'.len_utf8())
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

#[cfg(test)]
mod tests {
    use super::*;

    fn names() -> ScreenNames {
        let (mut in_lines, mut names) = (Names::default(), ScreenNames::default());
        for (user, chosen, name) in [
            ("u8ac954", "王芳", "王芳"),
            ("u8ac954~7f3a91c2", "", "王芳 (2)"),
            ("will", "שרה", "שרה"),
            ("levi", "שרה לוי", "שרה לוי"),
        ] {
            in_lines.set(user.parse().unwrap(), chosen.parse().ok());
            names.set_name(user.parse().unwrap(), name.to_owned(), &in_lines);
        }
        names.set_title("camp".parse().unwrap(), "Our camp".to_owned());
        names
    }

    #[test]
    fn handles_are_replaced_except_in_commands_paths_and_quotations() {
        for (sentence, expected) in [
            ("#camp, #camp-2, # and #camp.", "Our camp, #camp-2, # and Our camp."),
            ("named #camp “a “b” #camp”", "named Our camp “a “b” #camp”"),
            ("\"#camp\" in #camp, \"#camp", "\"#camp\" in Our camp, \"#camp"),
            ("王芳 (u8ac954) will leave #g3c659f", "王芳 will leave Unnamed group"),
            ("u8ac954~7f3a91c2 is not u8ac954.", "王芳 (2) is not 王芳."),
            ("type !admin u8ac954 #camp, and tell u8ac954", "type !admin u8ac954 #camp, and tell 王芳"),
            ("cannot write /data/u8ac954/node.db", "cannot write /data/u8ac954/node.db"),
        ] {
            assert_eq!(names().reword(sentence), expected);
        }
    }

    #[test]
    fn only_right_to_left_names_are_isolated() {
        let reworded = names().reword_isolated("שרה לוי, שרה, 王芳");
        assert_eq!(reworded, "\u{2068}שרה לוי\u{2069}, \u{2068}שרה\u{2069}, 王芳");
    }
}
