//! What the node says to its user. A sentence stays data until a front end draws it, and names enter last.
//!
//! Line mode, the terminal UI and the page each call people and groups differently, and those names change. So a sentence has
//! the people and groups themselves, and no one ever has to find a name in finished English.

use std::borrow::Cow;
use std::fmt;

use decury::base::id::{GroupName, UserName};

use crate::base::chat::Chat;
use crate::people::person::Names;
use crate::people::screen_names::{ScreenNames, isolated};

/// Makes a [`Sentence`] as `format!` makes a string, from named [`Argument`]s.
///
/// `{user}` is what the reader calls that person or group, and `{user:#}` is the handle that a command needs.
///
/// ```
/// let group: decury::base::id::GroupName = "camp".parse().unwrap();
/// let sentence = decury_model::sentence!("{count} are in {group}; type !j {group:#}", count = 3_u32);
/// assert_eq!(sentence.to_string(), "3 are in #camp; type !j camp");
/// ```
#[macro_export]
macro_rules! sentence {
    ($words:tt $(, $name:ident = $value:expr)* $(,)?) => {{
        $(let $name = $value;)*
        $crate::Sentence::fill($words, &$crate::captures!($words))
    }};
}

/// What a front end calls people and groups.
pub trait Naming {
    /// Returns a person's name.
    fn person(&self, user: UserName) -> String;

    /// Returns the name with all that a reader needs in order to address the person.
    fn person_in_full(&self, user: UserName) -> String {
        self.person(user)
    }

    /// Returns a group's name.
    fn group(&self, group: GroupName) -> String;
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

impl Naming for ScreenNames {
    fn person(&self, user: UserName) -> String {
        self.of(user)
    }

    fn group(&self, group: GroupName) -> String {
        self.title(group).map_or_else(|| format!("#{group}"), str::to_owned)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    /// The node's own words.
    Words(Cow<'static, str>),
    /// A user's text, a path, a number or a handle. It is shown as it is.
    Text(String),
    Person(UserName),
    PersonInFull(UserName),
    Group(GroupName),
}

impl Part {
    fn worded(&self, names: &dyn Naming) -> String {
        match self {
            Part::Words(words) => words.to_string(),
            Part::Text(text) => text.clone(),
            Part::Person(user) => names.person(*user),
            Part::PersonInFull(user) => names.person_in_full(*user),
            Part::Group(group) => names.group(*group),
        }
    }

    fn into_handle(self) -> Part {
        match self {
            Part::Person(user) | Part::PersonInFull(user) => Part::Text(user.to_string()),
            Part::Group(group) => Part::Text(group.to_string()),
            Part::Words(_) | Part::Text(_) => self,
        }
    }
}

/// A fact, perhaps with advice for a person who types commands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sentence {
    fact: Vec<Part>,
    /// It begins with the punctuation that joins it to the fact.
    advice: Vec<Part>,
}

impl Sentence {
    /// Does the work of [`sentence!`].
    #[doc(hidden)]
    pub fn fill(mut words: &'static str, arguments: &[(&str, &dyn Argument)]) -> Sentence {
        let mut fact = Vec::new();
        while let Some((before, rest)) = words.split_once('{')
            && let Some((field, after)) = rest.split_once('}')
        {
            fact.push(Part::Words(before.into()));
            let handle = field.strip_suffix(":#");
            let argument = arguments.iter().find(|(name, _)| *name == handle.unwrap_or(field));
            debug_assert!(argument.is_some(), "no argument for {field}");
            for part in argument.into_iter().flat_map(|(_, value)| value.to_sentence().into_parts()) {
                fact.push(if handle.is_some() { part.into_handle() } else { part });
            }
            words = after;
        }
        fact.push(Part::Words(words.into()));
        fact.retain(|part| !matches!(part, Part::Words(words) if words.is_empty()));
        Sentence { fact, advice: Vec::new() }
    }

    fn of(part: Part) -> Sentence {
        Sentence { fact: vec![part], advice: Vec::new() }
    }

    /// Names a person as [`Naming::person_in_full`] does.
    pub fn in_full(user: UserName) -> Sentence {
        Sentence::of(Part::PersonInFull(user))
    }

    /// Joins the items of a list.
    pub fn list(items: impl IntoIterator<Item: Argument>, separator: &'static str) -> Sentence {
        let items = Vec::from_iter(items.into_iter().map(|item| item.to_sentence().into_parts()));
        Sentence { fact: items.join(&Part::Words(separator.into())), advice: Vec::new() }
    }

    /// Joins a fact and advice. Advice that begins with a capital is a sentence of its own, and any other follows a semicolon.
    pub fn advising(fact: impl Into<Sentence>, advice: impl Into<Sentence>) -> Sentence {
        let (fact, mut advice) = (fact.into().into_parts(), advice.into().into_parts());
        let punctuation = match (fact.last(), advice.first()) {
            (Some(Part::Words(end)), _) if end.ends_with('?') => " ",
            (_, Some(Part::Words(start))) if start.starts_with(char::is_uppercase) => ". ",
            _ => "; ",
        };
        advice.insert(0, Part::Words(punctuation.into()));
        Sentence { fact, advice }
    }

    fn into_parts(self) -> Vec<Part> {
        self.fact.into_iter().chain(self.advice).collect()
    }

    fn parts(&self) -> impl Iterator<Item = &Part> {
        self.fact.iter().chain(&self.advice)
    }

    /// Returns the sentence without the advice, for a person who has typed nothing.
    #[must_use]
    pub fn fact(&self) -> Sentence {
        Sentence { fact: self.fact.clone(), advice: Vec::new() }
    }

    /// Gives the sentence a capital, unless it begins with a name or a user's text.
    #[must_use]
    pub fn capitalised(mut self) -> Sentence {
        if let Some(Part::Words(words)) = self.fact.first_mut()
            && let Some(first) = words.to_mut().get_mut(..1)
        {
            first.make_ascii_uppercase();
        }
        self
    }

    /// Ends the sentence with a full stop, unless it is a question.
    #[must_use]
    pub fn with_full_stop(self) -> Sentence {
        match self.parts().last() {
            Some(Part::Words(end)) if end.ends_with(['?', ':']) => self,
            _ => sentence!("{sentence}.", sentence = self),
        }
    }

    /// Hides a path that the reader must not see.
    pub fn hide(&mut self, path: &str) {
        for part in self.fact.iter_mut().chain(&mut self.advice) {
            match part {
                Part::Words(words) => *words = words.replace(path, "...").into(),
                Part::Text(text) => *text = text.replace(path, "..."),
                Part::Person(_) | Part::PersonInFull(_) | Part::Group(_) => {}
            }
        }
    }

    /// Returns the text with these names.
    pub fn worded(&self, names: &dyn Naming) -> String {
        self.parts().map(|part| part.worded(names)).collect()
    }

    /// The same for a browser or the desktop, where a name must not change the direction of the words around it.
    pub fn isolated(&self, names: &dyn Naming) -> String {
        let mut text = String::new();
        for part in self.parts() {
            match part {
                Part::Words(words) => text += words,
                _ => text += &isolated(&part.worded(names)),
            }
        }
        text
    }
}

/// Words that name no person and no group.
impl From<String> for Sentence {
    fn from(words: String) -> Sentence {
        Sentence::of(Part::Words(words.into()))
    }
}

impl From<&str> for Sentence {
    fn from(words: &str) -> Sentence {
        words.to_owned().into()
    }
}

/// Calls people and groups by their handles.
impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.worded(&Names::default()))
    }
}

/// What can stand in a sentence.
pub trait Argument {
    /// Returns it as a piece of one.
    fn to_sentence(&self) -> Sentence;
}

impl Argument for Sentence {
    fn to_sentence(&self) -> Sentence {
        self.clone()
    }
}

impl Argument for UserName {
    fn to_sentence(&self) -> Sentence {
        Sentence::of(Part::Person(*self))
    }
}

impl Argument for GroupName {
    fn to_sentence(&self) -> Sentence {
        Sentence::of(Part::Group(*self))
    }
}

impl Argument for Chat {
    fn to_sentence(&self) -> Sentence {
        match self {
            Chat::Group(group) => group.to_sentence(),
            Chat::User(user) => sentence!("@{user}"),
        }
    }
}

impl<T: Argument + ?Sized> Argument for &T {
    fn to_sentence(&self) -> Sentence {
        T::to_sentence(self)
    }
}

macro_rules! shown_as_text {
    ($($kind:ty),*) => {$(
        impl Argument for $kind {
            fn to_sentence(&self) -> Sentence {
                Sentence::of(Part::Text(self.to_string()))
            }
        }
    )*};
}

shown_as_text!(str, String, Cow<'_, str>, crate::DisplayName, crate::Title, crate::Obstacle);
shown_as_text!(u8, u32, u64, usize, std::net::SocketAddr, decury::order::Order, decury::base::id::MessageId);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fact_lacks_the_advice_and_commands_keep_their_handles() {
        let (group, mut names): (GroupName, _) = ("camp".parse().unwrap(), ScreenNames::default());
        names.set_title(group, "Our camp".to_owned());
        let sentence =
            Sentence::advising(sentence!("you are not in {group}"), sentence!("type !j {group:#}"));
        assert_eq!(sentence.worded(&names), "you are not in Our camp; type !j camp");
        assert_eq!(sentence.fact().capitalised().to_string(), "You are not in #camp");
    }

    #[test]
    fn any_name_stays_one_name() {
        let [user, other]: [UserName; 2] = ["will", "u8ac954"].map(|name| name.parse().unwrap());
        for name in ["\"Tom", "tom (u8ac954)", "!remove u8ac954", "{other}", "“a” #camp", "who?", "שרה לוי"]
        {
            let mut names = ScreenNames::default();
            names.set_name(user, name.to_owned());
            names.set_name(other, "王芳".to_owned());
            let sentence = sentence!("{user} will tell {other} of {name}");
            assert_eq!(sentence.worded(&names), format!("{name} will tell 王芳 of {name}"));
            let on_page = sentence.capitalised().with_full_stop().isolated(&names);
            assert_eq!(on_page, format!("{0} will tell 王芳 of {0}.", isolated(name)));
        }
    }
}
