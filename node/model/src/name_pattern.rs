//! Patterns for names: wildcards or regular expressions.

use std::fmt;
use std::str::FromStr;

use decury::base::id::UserName;
use regex::bytes::{Regex, RegexBuilder};
use thiserror::Error;

use super::fold::fold;
use super::person::Names;

/// The size limit of a compiled pattern in bytes. Matching takes linear time in the name's length for every pattern.
const COMPILED_MAX: usize = 256 * 1024;

/// A pattern for names.
#[derive(Clone)]
pub struct Pattern {
    text: String,
    regex: Regex,
}

/// The error for a text that is no pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadPattern {
    /// The regular expression is invalid.
    #[error("invalid or unsupported regular expression")]
    Expression,
    /// The pattern is too long.
    #[error("the pattern is too long")]
    TooLong,
}

impl Pattern {
    /// Whether the pattern matches a user's login name or display name.
    pub fn matches(&self, user: UserName, names: &Names) -> bool {
        let is_match = |name: &str| self.regex.is_match(name.as_bytes());
        let chosen = names.shown().get(&user).map(|name| name.chosen());
        is_match(user.as_str())
            || chosen.is_some_and(|name| is_match(name.as_str()) || is_match(&fold(name.as_str())))
    }
}

impl FromStr for Pattern {
    type Err = BadPattern;

    /// Parses `/expression/`, or a name in which `*` matches any text and `?` any one character.
    fn from_str(text: &str) -> Result<Pattern, BadPattern> {
        let expression = match text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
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
        let built = RegexBuilder::new(&expression)
            .unicode(false)
            .case_insensitive(true)
            .size_limit(COMPILED_MAX)
            .build();
        let regex = built.map_err(|error| match error {
            regex::Error::CompiledTooBig(_) => BadPattern::TooLong,
            _ => BadPattern::Expression,
        })?;
        Ok(Pattern { text: text.to_owned(), regex })
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        self.text == other.text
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
            ("ann", "anna", false),
            ("a*", "anna", true),
            ("*n*", "anna", true),
            ("a?n", "ann", true),
            ("a?n", "an", false),
            ("a.n", "ann", false),
            ("a.*", "a.x", true),
            ("AN*", "anna", true),
            ("/nn/", "anna", true),
            ("/^Ann$/", "ann", true),
            ("/^n/", "anna", false),
            ("/^(ann|bob)$/", "bob", true),
            ("*", "x", true),
        ] {
            let parsed: Pattern = pattern.parse().unwrap();
            assert_eq!(parsed.matches(name.parse().unwrap(), &names), is_meant, "{pattern} {name}");
        }
    }

    #[test]
    fn invalid_and_expensive_expressions_are_refused() {
        assert_eq!("/(/".parse::<Pattern>(), Err(BadPattern::Expression));
        assert_eq!("/((a{999}){999}){999}/".parse::<Pattern>(), Err(BadPattern::TooLong));
        assert!("(".parse::<Pattern>().is_ok(), "a name in which no name can match");
    }
}
