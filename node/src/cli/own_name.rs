//! The user's name, from the options or from a question.

use std::io::{self, BufRead, Read as _, Write};

use decury::base::id::UserName;
use decury_cli::small_text;

use crate::model::{BadShortText, DisplayName};

/// Longest answer to the question for a name, in bytes.
const ANSWER_MAX: u64 = 4096;

/// A name as the user has given it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnName {
    /// The name in commands, at the tracker and on the disk.
    pub login: UserName,
    /// The name that others see, if it is no login name.
    pub display: Option<DisplayName>,
}

impl From<UserName> for OwnName {
    fn from(login: UserName) -> OwnName {
        OwnName { login, display: None }
    }
}

impl OwnName {
    /// Parses the option. An invalid name in ASCII is more likely a script's mistake than a person's name.
    pub(super) fn of_option(text: &str) -> Result<OwnName, String> {
        match UserName::unmarked_from(text) {
            Ok(login) => Ok(login.into()),
            Err(bad) if text.is_ascii() => Err(bad.explain(text)),
            Err(_) => OwnName::of_person(text),
        }
    }

    fn of_person(text: &str) -> Result<OwnName, String> {
        let display: DisplayName = text.parse().map_err(|bad: BadShortText| bad.to_string())?;
        let login = display.login().ok_or("choose another name")?;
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
        let name = match proposal.filter(|_| answer.is_empty()).or(UserName::unmarked_from(answer).ok()) {
            Some(login) => Ok(login.into()),
            None if answer.starts_with(['!', '/']) => {
                Err("commands come later; first type your name".to_owned())
            }
            None => OwnName::of_person(answer),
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
}
