//! The user's name, from the options or from a question.

use std::io::{self, BufRead, Read as _, Write};

use decury::base::id::UserName;
use decury_files::small_text;
use decury_model::{Argument, BadShortText, DisplayName, Sentence, sentence};

/// Longest answer to the question for a name, in bytes.
const ANSWER_MAX: u64 = 4096;

/// A name as the user has given it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnName {
    /// The name in commands, at the tracker and on the disk.
    pub login: UserName,
    /// The name that others see, if it differs from the login name.
    pub display: Option<DisplayName>,
}

impl From<UserName> for OwnName {
    fn from(login: UserName) -> OwnName {
        OwnName { login, display: None }
    }
}

impl OwnName {
    /// Parses the option. ASCII that no one is called, such as a path or another option, is a script's mistake.
    pub(super) fn of_option(text: &str) -> Result<OwnName, String> {
        let is_word = |word: &str| {
            word.starts_with(char::is_alphanumeric)
                && word.chars().all(|c| c.is_alphanumeric() || "'.-".contains(c))
        };
        let is_name = text.split(' ').all(is_word)
            && text.split(' ').any(|word| word.len() > 1)
            && text.parse::<DisplayName>().is_ok();
        let is_reserved = text.parse::<DisplayName>() == Err(BadShortText::Reserved);
        match UserName::unmarked_from(text) {
            Err(bad) if text.is_ascii() && !is_name && !is_reserved => Err(bad.explain(text)),
            _ => OwnName::of_person(text).map_err(|bad| bad.to_string()),
        }
    }

    /// Parses what a person has answered.
    pub(crate) fn of_person(text: &str) -> Result<OwnName, Sentence> {
        if let Ok(login) = UserName::unmarked_from(text) {
            return Ok(OwnName { login, display: text.parse().ok().filter(|_| text != login.as_str()) });
        }
        let display: DisplayName = text.parse().map_err(|bad: BadShortText| bad.to_sentence())?;
        let login = display.login().ok_or(sentence!("choose another name"))?;
        Ok(OwnName { login, display: Some(display) })
    }
}

/// Asks the user for a name until it is valid. An empty answer takes the `proposal`. Returns `None` at the end of the input.
pub fn ask_name(
    input: &mut impl BufRead,
    screen: &mut impl Write,
    proposal: Option<UserName>,
) -> io::Result<Option<OwnName>> {
    loop {
        write!(screen, "your name{}: ", proposal.map_or(String::new(), |name| format!(" [{name}]")))?;
        screen.flush()?;
        let mut line = Vec::new();
        if input.take(ANSWER_MAX).read_until(b'\n', &mut line)? == 0 {
            return Ok(None);
        }
        let line = String::from_utf8_lossy(&line);
        let answer = small_text::trim(&line);
        let name = match proposal.filter(|_| answer.is_empty()) {
            Some(login) => Ok(login.into()),
            None if answer.starts_with(['!', '/']) => {
                Err("commands come later; first type your name".to_owned())
            }
            None => OwnName::of_person(answer).map_err(|bad| bad.to_string()),
        };
        match name {
            Ok(name) => return Ok(Some(name)),
            Err(bad) => writeln!(screen, "{bad}")?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_question_is_repeated_until_the_answer_is_a_name_in_any_script() {
        let ask = |typed: &str, proposal| {
            let mut screen = Vec::new();
            let name = ask_name(&mut typed.as_bytes(), &mut screen, proposal).unwrap();
            let name = name.map(|name| (name.login.to_string(), name.display.map(|name| name.to_string())));
            (name, String::from_utf8(screen).unwrap().matches("your name").count())
        };
        assert_eq!(ask("a:b\n\n ann \nrest", None), (Some(("ann".to_owned(), None)), 3));
        assert_eq!(ask("José\r\n", None), (Some(("jose".to_owned(), Some("José".to_owned()))), 1));
        assert_eq!(ask("!j camp\n", None).0, None);
        assert_eq!(ask("\r\n", "root".parse().ok()).0, Some(("root".to_owned(), None)));
    }

    #[test]
    fn the_option_keeps_a_name_as_it_is_written() {
        for (text, login, display) in [
            ("bob", "bob", ""),
            ("Bob", "bob", "Bob"),
            ("Bot_1", "bot_1", "Bot_1"),
            ("Mary Ann", "mary-ann", "Mary Ann"),
            ("O'Neil", "o-neil", "O'Neil"),
        ] {
            assert_eq!(
                OwnName::of_option(text),
                Ok(OwnName { login: login.parse().unwrap(), display: display.parse().ok() })
            );
        }
        assert_eq!(OwnName::of_option("a:b"), Err(BadShortText::Reserved.to_string()));
        for text in ["", "$USER", "ann --stay", "home/ann", "bob~7f3a91c2"] {
            assert!(OwnName::of_option(text).is_err(), "{text}");
        }
    }
}
