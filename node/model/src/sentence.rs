//! What the node says to its user. A sentence stays data until a front end draws it, and names enter last.
//!
//! Line mode, the terminal UI and the page each call people and groups differently, and those names change. So a sentence has
//! the people and groups themselves, and no one ever has to find a name in finished English. It also keeps its template, which
//! is the key to its translations: pages in two languages may show the same one.

use std::borrow::Cow;
use std::fmt;

use decury::base::id::{GroupName, UserName};

use crate::language::{Language, isolated};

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
        $crate::Sentence::fill($words, None, &$crate::captures!($words))
    }};
}

/// The same for words that depend on `{count}`. It takes the singular and the plural, or one template if English has no more.
#[macro_export]
macro_rules! plural {
    ($words:tt $(, $name:ident = $value:expr)* $(,)?) => {
        $crate::plural!($words, $words $(, $name = $value)*)
    };
    ($one:tt, $other:tt $(, $name:ident = $value:expr)* $(,)?) => {{
        $(let $name = $value;)*
        $crate::Sentence::fill($one, Some($other), &$crate::captures!($other))
    }};
}

/// The same for words that no page shows, or that are a command's help. They are in no catalogue.
#[macro_export]
macro_rules! english {
    ($($sentence:tt)*) => { $crate::sentence!($($sentence)*) };
}

/// Puts a literal into the catalogues, although it travels as a string. [`Sentence::words`] finds it there.
pub const fn translatable(words: &'static str) -> &'static str {
    words
}

/// What a front end calls people and groups, and in which language.
pub trait Naming {
    fn language(&self) -> Language {
        Language::ENGLISH
    }

    fn person(&self, user: UserName) -> String;

    /// Returns the name with all that a reader needs in order to address the person.
    fn person_in_full(&self, user: UserName) -> String {
        self.person(user)
    }

    fn group(&self, group: GroupName) -> String;
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    /// English words with fields, their plural if `{count}` decides, and what stands in the fields.
    Template(&'static str, Option<&'static str>, Vec<(&'static str, Vec<Part>)>),
    /// Finished words. They are translated if a catalogue has exactly these.
    Words(Cow<'static, str>),
    /// A user's text, a path or a handle. It is shown as it is.
    Text(String),
    Number(u64),
    Person(UserName),
    PersonInFull(UserName),
    Group(GroupName),
    Capitalised(Vec<Part>),
}

/// A piece of a finished sentence.
enum Piece {
    /// The node's own words.
    Words(String),
    Text(String),
}

impl Part {
    /// Adds the pieces for this reader. In a field like `{user:#}`, people and groups are their handles.
    fn word(&self, names: &dyn Naming, is_handle: bool, pieces: &mut Vec<Piece>) {
        let text = match self {
            Part::Template(one, other, arguments) => {
                return fill((one, *other), arguments, names, is_handle, pieces);
            }
            Part::Words(words) => return pieces.push(Piece::Words(names.language().text(words).to_owned())),
            Part::Capitalised(parts) => {
                let mut inner = pieces_of(parts, names);
                if let Some(Piece::Words(words)) = inner.first_mut() {
                    capitalise(words);
                }
                return pieces.extend(inner);
            }
            Part::Text(text) => text.clone(),
            Part::Number(number) => number.to_string(),
            Part::Person(user) | Part::PersonInFull(user) if is_handle => user.to_string(),
            Part::Group(group) if is_handle => group.to_string(),
            Part::Person(user) => names.person(*user),
            Part::PersonInFull(user) => names.person_in_full(*user),
            Part::Group(group) => names.group(*group),
        };
        pieces.push(Piece::Text(text));
    }

    fn rewrite(&mut self, change: &dyn Fn(&str) -> String) {
        match self {
            Part::Template(.., arguments) => {
                arguments.iter_mut().flat_map(|(_, parts)| parts).for_each(|part| part.rewrite(change));
            }
            Part::Capitalised(parts) => parts.iter_mut().for_each(|part| part.rewrite(change)),
            Part::Words(words) => *words = change(words).into(),
            Part::Text(text) => *text = change(text),
            Part::Number(_) | Part::Person(_) | Part::PersonInFull(_) | Part::Group(_) => {}
        }
    }
}

fn pieces_of<'a>(parts: impl IntoIterator<Item = &'a Part>, names: &dyn Naming) -> Vec<Piece> {
    let mut pieces = Vec::new();
    parts.into_iter().for_each(|part| part.word(names, false, &mut pieces));
    pieces.retain(|piece| !matches!(piece, Piece::Words(words) if words.is_empty()));
    pieces
}

/// Adds the pieces of a template in the reader's language.
fn fill(
    (one, other): (&str, Option<&str>),
    arguments: &[(&str, Vec<Part>)],
    names: &dyn Naming,
    is_handle: bool,
    pieces: &mut Vec<Piece>,
) {
    let argument = |name| arguments.iter().find(|(its, _)| *its == name).map_or(&[][..], |(_, parts)| parts);
    let mut words = match (other, argument("count")) {
        (Some(other), &[Part::Number(count)]) => names.language().counted([one, other], count),
        _ => names.language().text(one),
    };
    while let Some((before, rest)) = words.split_once('{')
        && let Some((field, after)) = rest.split_once('}')
    {
        pieces.push(Piece::Words(before.to_owned()));
        let handle = field.strip_suffix(":#");
        for part in argument(handle.unwrap_or(field)) {
            part.word(names, is_handle || handle.is_some(), pieces);
        }
        words = after;
    }
    pieces.push(Piece::Words(words.to_owned()));
}

fn capitalise(words: &mut String) {
    // A Spanish question begins with its mark.
    if let Some((at, first)) = words.char_indices().find(|(_, sign)| !matches!(sign, '¿' | '¡')) {
        words.replace_range(at..at + first.len_utf8(), &first.to_uppercase().to_string());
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
    // Translators: this stands between the names in a list.
    /// Joins names.
    pub const COMMA: &str = translatable(", ");
    // Translators: this stands between names of which one is meant.
    /// Joins alternatives.
    pub const OR: &str = translatable(" or ");
    // Translators: this stands between two clauses of a sentence.
    /// Joins clauses.
    pub const SEMICOLON: &str = translatable("; ");
    // Translators: this stands between two sentences.
    /// Joins sentences.
    pub const FULL_STOP: &str = translatable(". ");

    /// Does the work of [`sentence!`] and [`plural!`].
    #[doc(hidden)]
    pub fn fill(
        one: &'static str,
        other: Option<&'static str>,
        arguments: &[(&'static str, &dyn Argument)],
    ) -> Sentence {
        let arguments = arguments.iter().map(|(name, value)| (*name, value.to_sentence().into_parts()));
        Sentence::of(Part::Template(one, other, arguments.collect()))
    }

    fn of(part: Part) -> Sentence {
        Sentence { fact: vec![part], advice: Vec::new() }
    }

    /// Takes finished words, such as the system's error. They stay English unless they are [`translatable`].
    pub fn words(words: impl ToString) -> Sentence {
        Sentence::of(Part::Words(words.to_string().into()))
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

    /// Joins a fact and advice. Advice whose English begins with a capital is a sentence of its own, and any other follows a
    /// semicolon. Translations keep that, since some scripts have no capitals.
    pub fn advising(fact: Sentence, advice: Sentence) -> Sentence {
        let punctuation = match advice.pieces(&Language::ENGLISH).first() {
            _ if fact.ends_with(&['?']) => " ",
            Some(Piece::Words(start)) if start.starts_with(char::is_uppercase) => Sentence::FULL_STOP,
            _ => Sentence::SEMICOLON,
        };
        let advice = [Part::Words(punctuation.into())].into_iter().chain(advice.into_parts()).collect();
        Sentence { fact: fact.into_parts(), advice }
    }

    fn into_parts(self) -> Vec<Part> {
        self.fact.into_iter().chain(self.advice).collect()
    }

    fn pieces(&self, names: &dyn Naming) -> Vec<Piece> {
        pieces_of(self.fact.iter().chain(&self.advice), names)
    }

    /// Whether its English ends with one of these signs.
    fn ends_with(&self, signs: &[char]) -> bool {
        matches!(self.pieces(&Language::ENGLISH).last(), Some(Piece::Words(end)) if end.ends_with(signs))
    }

    /// Returns the sentence without the advice, for a person who has typed nothing.
    #[must_use]
    pub fn fact(&self) -> Sentence {
        Sentence { fact: self.fact.clone(), advice: Vec::new() }
    }

    /// Gives the sentence a capital, unless it begins with a name or a user's text.
    #[must_use]
    pub fn capitalised(self) -> Sentence {
        Sentence { fact: vec![Part::Capitalised(self.fact)], advice: self.advice }
    }

    /// Ends the sentence with a full stop, unless it is a question.
    #[must_use]
    pub fn with_full_stop(self) -> Sentence {
        if self.ends_with(&['?', ':']) {
            return self;
        }
        // Translators: this ends a sentence.
        Sentence::list([self, sentence!(".")], "")
    }

    /// Hides a path that the reader must not see.
    pub fn hide(&mut self, path: &str) {
        self.fact
            .iter_mut()
            .chain(&mut self.advice)
            .for_each(|part| part.rewrite(&|text| text.replace(path, "...")));
    }

    /// Returns it as one fact, with each of its arguments changed.
    #[must_use]
    pub fn rewritten(self, change: impl Fn(&str) -> String) -> Sentence {
        let mut fact = self.into_parts();
        fact.iter_mut().for_each(|part| part.rewrite(&change));
        Sentence { fact, advice: Vec::new() }
    }

    /// Returns the text with these names, in their reader's language.
    pub fn worded(&self, names: &dyn Naming) -> String {
        self.pieces(names).into_iter().map(|(Piece::Words(text) | Piece::Text(text))| text).collect()
    }

    /// The same for a browser or the desktop, where a name must not change the direction of the words around it.
    pub fn isolated(&self, names: &dyn Naming) -> String {
        let isolated = |piece| match piece {
            Piece::Words(words) => words,
            Piece::Text(text) => isolated(&text).into_owned(),
        };
        self.pieces(names).into_iter().map(isolated).collect()
    }
}

/// Calls people and groups by their handles.
impl Naming for Language {
    fn language(&self) -> Language {
        *self
    }

    fn person(&self, user: UserName) -> String {
        user.to_string()
    }

    fn group(&self, group: GroupName) -> String {
        format!("#{group}")
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.worded(&Language::ENGLISH))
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

shown_as_text!(str, String, Cow<'_, str>);
shown_as_text!(std::net::SocketAddr, std::net::IpAddr, std::path::Display<'_>);
shown_as_text!(decury::gossip::HostName, decury::order::Order, decury::base::id::MessageId);

macro_rules! shown_as_number {
    ($($kind:ty),*) => {$(
        impl Argument for $kind {
            fn to_sentence(&self) -> Sentence {
                Sentence::of(Part::Number(*self as u64))
            }
        }
    )*};
}

shown_as_number!(u8, u16, u32, u64, usize);

impl Argument for std::io::Error {
    fn to_sentence(&self) -> Sentence {
        Sentence::words(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ScreenNames;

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
