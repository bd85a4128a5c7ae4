//! The short texts that people choose: display names, titles and reactions. Each is one line with a stated limit.

use std::fmt;
use std::str::FromStr;

use caseless::Caseless as _;
use decury::base::id::{GroupName, UserName};
use ring::digest;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use unicode_normalization::UnicodeNormalization as _;
use unicode_segmentation::UnicodeSegmentation as _;

use super::fold::{fold, fold_case};
use super::sanitise::{is_invisible, is_unsafe};
use crate::{Argument, Sentence, sentence};

/// The length of a handle that is derived from a title.
const HANDLE_MAX: usize = 32;

/// The reason why a text is no display name, title or reaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{}", self.to_sentence())]
pub enum BadShortText {
    /// Nothing of it can be seen.
    Empty(Kind),
    /// It has more characters or bytes than these.
    TooLong(Kind, usize, usize),
    /// It could control a terminal.
    Control(Kind),
    /// It could pass for a part of the line around it.
    Reserved,
    /// It is more than one character.
    NoEmoji,
}

/// What a text is meant as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Name,
    Title,
}

impl Argument for BadShortText {
    fn to_sentence(&self) -> Sentence {
        match self {
            Self::Empty(Kind::Name) => sentence!("a name needs a visible character"),
            Self::Empty(Kind::Title) => sentence!("a title needs a visible character"),
            Self::TooLong(Kind::Name, chars, bytes) => {
                sentence!("a name has at most {chars} characters and {bytes} bytes")
            }
            Self::TooLong(Kind::Title, chars, bytes) => {
                sentence!("a title has at most {chars} characters and {bytes} bytes")
            }
            Self::Control(Kind::Name) => sentence!("a name cannot have control characters"),
            Self::Control(Kind::Title) => sentence!("a title cannot have control characters"),
            Self::Reserved => sentence!("a name cannot have any of : ~ @ # ( )"),
            Self::NoEmoji => sentence!("a reaction is one emoji or character, of at most 64 bytes"),
        }
    }
}

/// The reason why a text cannot be the title from which a group's handle follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{}", self.to_sentence())]
pub enum BadGroupTitle {
    /// It is one word in ASCII. That was meant as a handle, so the rules for handles explain it best.
    Word,
    /// It begins like an option or a user.
    Sign(char),
    /// It has only punctuation.
    NoLetter,
    /// It is no title.
    Title(#[from] BadShortText),
}

impl Argument for BadGroupTitle {
    fn to_sentence(&self) -> Sentence {
        match self {
            Self::Word => sentence!("this word is no group's name"),
            Self::Sign(sign) => {
                sentence!("a group's name cannot begin with '{sign}'", sign = sign.to_string())
            }
            Self::NoLetter => sentence!("a group's name needs a letter or a digit"),
            Self::Title(why) => why.to_sentence(),
        }
    }
}

macro_rules! short_text {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(try_from = "String")]
        pub struct $name(String);

        impl $name {
            /// Returns the text, which is safe to show.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl TryFrom<String> for $name {
            type Error = BadShortText;

            fn try_from(text: String) -> Result<$name, BadShortText> {
                text.parse()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

short_text! {
    /// The name that a user wants others to see, in any script.
    DisplayName
}
short_text! {
    /// The title of a group.
    Title
}
short_text! {
    /// A reaction to a message.
    Emoji
}

/// Returns a text on one line, with single spaces, if it keeps the limits.
fn line(what: Kind, text: &str, chars: usize, bytes: usize) -> Result<String, BadShortText> {
    let too_long = BadShortText::TooLong(what, chars, bytes);
    if text.len() > 4 * bytes {
        return Err(too_long);
    }
    let text: String = text.split_whitespace().collect::<Vec<_>>().join(" ").nfc().collect();
    if text.chars().any(is_unsafe) {
        Err(BadShortText::Control(what))
    } else if text.chars().all(|c| c == ' ' || c == '\u{2800}' || is_invisible(c)) {
        Err(BadShortText::Empty(what))
    } else if text.len() > bytes || text.graphemes(true).count() > chars {
        Err(too_long)
    } else {
        Ok(text)
    }
}

impl FromStr for DisplayName {
    type Err = BadShortText;

    fn from_str(text: &str) -> Result<DisplayName, BadShortText> {
        let name = line(Kind::Name, text, 32, 128)?;
        match name.nfkc().any(|c| ":~@#()".contains(c)) {
            true => Err(BadShortText::Reserved),
            false => Ok(DisplayName(name)),
        }
    }
}

impl Title {
    /// Parses a group's name in any script and with spaces. Returns the handle that follows from it, and the name as a title.
    pub fn as_name(text: &str) -> Result<(GroupName, Title), BadGroupTitle> {
        let text = text.trim_start_matches('#').trim();
        let is_word = text.is_ascii() && !text.contains(' ');
        if !is_word {
            return Title::with_handle(text);
        }
        // These are more likely a damaged invitation, or a handle that is too long.
        if text.contains(':') || text.len() > HANDLE_MAX {
            return Err(BadGroupTitle::Word);
        }
        Title::with_handle(text).map_err(|_| BadGroupTitle::Word)
    }

    fn with_handle(text: &str) -> Result<(GroupName, Title), BadGroupTitle> {
        if let Some(sign @ ('-' | '@')) = text.chars().next() {
            return Err(BadGroupTitle::Sign(sign));
        }
        let title: Title = text.parse()?;
        Ok((title.handle().ok_or(BadGroupTitle::NoLetter)?, title))
    }

    /// Returns the handle of a group that a person calls this: `familie-muller`, or `g` and a hash for other scripts.
    pub fn handle(&self) -> Option<GroupName> {
        let folded = fold(&self.0);
        let words = folded.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let latin = words.collect::<Vec<_>>().join("-");
        let is_whole = folded.chars().filter(|c| c.is_alphabetic()).all(|c| c.is_ascii());
        if is_whole && !latin.is_empty() {
            return latin[..latin.len().min(HANDLE_MAX)].trim_end_matches('-').parse().ok();
        }
        if folded.is_ascii() {
            return None;
        }
        Some(hashed_handle(&folded))
    }

    /// Does the same, and gives a title that has only punctuation a hash too.
    pub fn any_handle(&self) -> GroupName {
        self.handle().unwrap_or_else(|| hashed_handle(&self.0))
    }

    /// Whether a reader takes the other name for this title.
    pub fn is_like(&self, name: &str) -> bool {
        caseless(&self.0) == caseless(name)
    }
}

#[expect(clippy::expect_used, reason = "a letter and six digits are a group's name")]
fn hashed_handle(text: &str) -> GroupName {
    let hash = digest::digest(&digest::SHA256, text.as_bytes());
    format!("g{}", data_encoding::HEXLOWER.encode(&hash.as_ref()[..3])).parse().expect("a valid name")
}

impl FromStr for Title {
    type Err = BadShortText;

    fn from_str(text: &str) -> Result<Title, BadShortText> {
        line(Kind::Title, text, 100, 400).map(Title)
    }
}

impl FromStr for Emoji {
    type Err = BadShortText;

    fn from_str(text: &str) -> Result<Emoji, BadShortText> {
        line(Kind::Title, text, 1, 64).map(Emoji).map_err(|_| BadShortText::NoEmoji)
    }
}

impl DisplayName {
    /// Returns a login name for this person: `jose` for José, and a short hash for a name without Latin letters.
    pub fn login(&self) -> Option<UserName> {
        let folded = fold(&self.0);
        let words = folded.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let latin = words.collect::<Vec<_>>().join("-");
        // Folding makes punctuation of these two letters. A login name names a data directory, and must not change with that.
        let is_whole = folded.chars().filter(|c| c.is_alphabetic()).all(|c| c.is_ascii())
            && !self.0.nfkd().any(|c| matches!(c, '\u{2bb}' | '\u{2bc}'));
        UserName::unmarked_from(&latin).ok().filter(|_| is_whole).or_else(|| {
            let hash = digest::digest(&digest::SHA256, self.0.as_bytes());
            UserName::unmarked_from(&format!("u{}", data_encoding::HEXLOWER.encode(&hash.as_ref()[..3]))).ok()
        })
    }

    /// Returns this name with the user's login name behind it, unless that can be guessed.
    pub fn beside(&self, user: UserName) -> String {
        let is_clear = self.is_look_alike() || fold(&self.0) == user.as_str();
        if is_clear { self.0.clone() } else { format!("{self} ({user})") }
    }

    /// Returns this name as it is shown if it looks like another user's: `Sara (eve)`. No one can choose such a name.
    pub fn set_apart(&self, user: UserName) -> DisplayName {
        DisplayName(format!("{self} ({user})"))
    }

    /// Whether the login name is attached, because the chosen name looks like another user's.
    pub fn is_look_alike(&self) -> bool {
        self.0.ends_with(')')
    }

    /// Returns the name as its owner has chosen it. Only that form is stored and sent.
    pub fn chosen(&self) -> DisplayName {
        DisplayName(self.0.split(" (").next().unwrap_or_default().to_owned())
    }
}

/// Returns what can be seen of a name, with single spaces.
fn visible(name: &str) -> String {
    let name = name.replace('\u{2800}', " ").replace(is_invisible, "");
    name.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the form in which a typed name finds its bearer.
pub(crate) fn caseless(name: &str) -> String {
    fold_case(&visible(name))
}

/// Returns the forms in which a name is compared. Two names look alike if they share one.
///
/// These are the skeletons of Unicode TS 39, without case, because login names have none.
pub fn looks(name: &str) -> [String; 2] {
    let skeleton = |text: &str| unicode_security::skeleton(text).default_case_fold().collect();
    // A capital I looks like an l, and is the same name as an i.
    [skeleton(&visible(name)), skeleton(&caseless(name))]
}

/// Whether a reader could take one name for the other.
pub fn is_alike(one: &str, other: &str) -> bool {
    let others = looks(other);
    looks(one).iter().any(|look| others.contains(look))
}

impl Argument for DisplayName {
    fn to_sentence(&self) -> Sentence {
        self.as_str().to_sentence()
    }
}

impl Argument for Title {
    fn to_sentence(&self) -> Sentence {
        self.as_str().to_sentence()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_name_follows_from_any_display_name() {
        let login = |name: &str| name.parse::<DisplayName>().unwrap().login().unwrap().to_string();
        assert_eq!(["José", " Mary  Ann ", "Søren O'Neil"].map(login), ["jose", "mary-ann", "soren-o-neil"]);
        for name in ["李", "Иван 2", "🙂"] {
            assert!(login(name).len() == 7 && login(name) != login("王"), "{name}");
        }
    }

    #[test]
    fn limits_are_stated_and_kept() {
        let name = |text: &str| text.parse::<DisplayName>().err();
        assert_eq!([name(&"é".repeat(32)), name("<b>x</b>"), name("שרה")], [None; 3]);
        assert_eq!(name(&"é".repeat(33)), Some(BadShortText::TooLong(Kind::Name, 32, 128)));
        assert_eq!(
            name(&format!("e{}", "\u{301}".repeat(99))),
            Some(BadShortText::TooLong(Kind::Name, 32, 128))
        );
        assert_eq!([name("a\u{1b}"), name("\u{202e}a")], [Some(BadShortText::Control(Kind::Name)); 2]);
        assert_eq!(name("\u{200b} \u{3164}"), Some(BadShortText::Empty(Kind::Name)));
        assert_eq!([name("bob: hi"), name("bob\u{ff1a}")], [Some(BadShortText::Reserved); 2]);
        assert_eq!(
            ["👨‍👩‍👧", "🇩🇪", "👍👍", "ok", ""].map(|text| text.parse::<Emoji>().is_ok()),
            [true, true, false, false, false]
        );
    }

    #[test]
    fn names_that_a_reader_could_confuse_look_alike() {
        let alike = |a: &str, b: &str| looks(a).iter().any(|form| looks(b).contains(form));
        for (a, b) in [
            ("Аnn", "ann"),
            ("BiIl", "bill"),
            ("IAN", "ian"),
            ("José", "Jose\u{301}"),
            ("Ann\u{2800}", "Ａｎｎ"),
            ("b\u{200b}ob", "B0b"),
            ("Tom", "torn"),
        ] {
            assert!(alike(a, b), "{a} {b}");
        }
        for (a, b) in [("Ann", "Anna"), ("李", "王"), ("Hùng", "Hưng"), ("Hùng", "hung"), ("An Na", "Anna")]
        {
            assert!(!alike(a, b), "{a} {b}");
        }
    }
}
