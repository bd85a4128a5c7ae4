//! Patterns for names: wildcards or regular expressions.

use std::fmt;
use std::str::FromStr;

use decury::base::id::UserName;
use regex::bytes::{Regex, RegexBuilder};
use thiserror::Error;

use super::person::Names;
use crate::base::fold::fold;

/// The size limit of a compiled pattern in bytes. Matching takes linear time in the name's length for every pattern.
const COMPILED_MAX: usize = 256 * 1024;

/// A pattern for names.
#[derive(Clone)]
pub struct Pattern {
    text: String,
    regex: Regex,
    /// Whether a text that fits no whole name is tried as a regular expression for the start of one.
    is_loose: bool,
}

/// The error for a text that is no pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadPattern {
    #[error("invalid or unsupported regular expression")]
    Expression,
    #[error("the pattern is too long")]
    TooLong,
}

impl Pattern {
    /// Returns the pattern as `/list` reads it. Programs rely on `!u`, for which a name means only that name.
    pub(crate) fn loosened(self) -> Pattern {
        Pattern { is_loose: may_be_expression(&self.text), ..self }
    }

    /// Returns those of these users whose login name or display name the pattern matches.
    ///
    /// A name or a wildcard that fits someone means just those. Otherwise the text of a loose pattern is a regular
    /// expression for the start of a name, and that is an error if it is an invalid one.
    pub fn select(&self, users: &[UserName], names: &Names) -> Result<Vec<UserName>, BadPattern> {
        let matching = |is_match: &dyn Fn(&[u8]) -> bool| {
            let is_meant = |user: &UserName| {
                let chosen = names.shown().get(user).map(|name| name.chosen());
                is_match(user.as_str().as_bytes())
                    || chosen.is_some_and(|name| {
                        is_match(name.as_str().as_bytes()) || is_match(fold(name.as_str()).as_bytes())
                    })
            };
            Vec::from_iter(users.iter().copied().filter(is_meant))
        };
        let found = matching(&|name| self.regex.is_match(name));
        if !found.is_empty() || !self.is_loose {
            return Ok(found);
        }
        let expression = compile(&self.text)?;
        Ok(matching(&|name| expression.find(name).is_some_and(|found| found.start() == 0)))
    }
}

/// Whether a text without slashes may be meant as a regular expression. As one, the wildcard `a*` would match everyone.
fn may_be_expression(text: &str) -> bool {
    let has_other_syntax = text.contains(['.', '+', '|', '^', '$', '\\', '(', ')', '[', ']', '{', '}']);
    let is_wildcard = text.starts_with(['*', '?']) || (text.contains(['*', '?']) && !has_other_syntax);
    between_slashes(text).is_none() && !is_wildcard
}

fn between_slashes(text: &str) -> Option<&str> {
    text.strip_prefix('/')?.strip_suffix('/')
}

fn compile(expression: &str) -> Result<Regex, BadPattern> {
    let built =
        RegexBuilder::new(expression).unicode(false).case_insensitive(true).size_limit(COMPILED_MAX).build();
    built.map_err(|error| match error {
        regex::Error::CompiledTooBig(_) => BadPattern::TooLong,
        _ => BadPattern::Expression,
    })
}

impl FromStr for Pattern {
    type Err = BadPattern;

    /// Parses `/expression/`, or a name in which `*` matches any text and `?` any one character.
    fn from_str(text: &str) -> Result<Pattern, BadPattern> {
        let expression = match between_slashes(text) {
            Some(expression) => expression.to_owned(),
            None => {
                let part = |c: char| match c {
                    '*' => ".*".to_owned(),
                    // One character of UTF-8.
                    '?' => r"[^\x80-\xbf][\x80-\xbf]*".to_owned(),
                    c => regex::escape(c.encode_utf8(&mut [0; 4])),
                };
                format!("^(?:{})$", fold(text).chars().map(part).collect::<String>())
            }
        };
        Ok(Pattern { text: text.to_owned(), regex: compile(&expression)?, is_loose: false })
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        (&self.text, self.is_loose) == (&other.text, other.is_loose)
    }
}

impl Eq for Pattern {}

impl fmt::Debug for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcards_mean_whole_names_and_expressions_any_part() {
        let mut names = Names::default();
        names.set("u1".parse().unwrap(), "李明".parse().ok());
        names.set("u2".parse().unwrap(), "Émile".parse().ok());
        for (pattern, name, is_meant) in [
            ("李?", "u1", true),
            ("李??", "u1", false),
            ("ém*", "u2", true),
            ("/^É/", "u2", true),
            ("ann", "ann", true),
            ("a*", "anna", true),
            ("*n*", "anna", true),
            ("a?n", "ann", true),
            ("a?n", "an", false),
            ("a.*", "a.x", true),
            ("AN*", "anna", true),
            ("/nn/", "anna", true),
            ("/^Ann$/", "ann", true),
            ("/^n/", "anna", false),
            ("/^(ann|bob)$/", "bob", true),
            ("*", "x", true),
        ] {
            let parsed: Pattern = pattern.parse().unwrap();
            let found = parsed.select(&[name.parse().unwrap()], &names).unwrap();
            assert_eq!(!found.is_empty(), is_meant, "{pattern} {name}");
        }
    }

    fn select(pattern: &str) -> Result<String, BadPattern> {
        let users = ["a.n", "ann", "anna", "dan", "eve"].map(|name| name.parse().unwrap());
        let found = pattern.parse::<Pattern>()?.loosened().select(&users, &Names::default())?;
        Ok(Vec::from_iter(found.iter().map(UserName::as_str)).join(" "))
    }

    #[test]
    fn a_loose_text_that_fits_no_whole_name_is_an_expression_for_the_start_of_one() {
        for (pattern, found) in [
            ("e", "eve"),
            (".a", "dan"),
            ("AN", "ann anna"),
            ("n", ""),
            ("e|d", "dan eve"),
            ("[de].*", "dan eve"),
            (".*", "a.n ann anna dan eve"),
            (".*n$", "a.n ann dan"),
            ("ann", "ann"),
            ("a.n", "a.n"),
            ("z*", ""),
            ("ex?", ""),
            ("*.x", ""),
        ] {
            assert_eq!(select(pattern).as_deref(), Ok(found), "{pattern}");
        }
    }

    #[test]
    fn invalid_and_expensive_expressions_are_refused() {
        assert_eq!("/(/".parse::<Pattern>(), Err(BadPattern::Expression));
        assert_eq!("/((a{999}){999}){999}/".parse::<Pattern>(), Err(BadPattern::TooLong));
        assert_eq!(select("("), Err(BadPattern::Expression));
        assert_eq!(select("((a{999}){999}){999}"), Err(BadPattern::TooLong));
    }
}
