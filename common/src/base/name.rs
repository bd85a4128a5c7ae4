//! The characters and the length of all names.

use std::fmt::{self, Write as _};
use std::str::FromStr;

use arrayvec::ArrayString;
use serde::{Deserialize, Deserializer, Serialize};
use thiserror::Error;

use super::limits::NAME_MAX;

/// The text is not a valid name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a name has 1 to {NAME_MAX} letters (a to z, without accents), digits, '.', '_' or '-'")]
pub struct BadName;

impl BadName {
    /// Returns the rule together with the part of it that `text` breaks, for the person who typed it.
    pub fn explain(self, text: &str) -> String {
        match text.chars().find(|&c| !is_allowed(c)) {
            Some(' ') => format!("a space is not allowed: {self}"),
            Some(c) if c.is_alphanumeric() || c.is_ascii_graphic() => format!("'{c}' is not allowed: {self}"),
            Some(c) => format!("the character U+{:04X} is not allowed: {self}", u32::from(c)),
            None if text.is_empty() => format!("the name is empty: {self}"),
            None => format!("{} characters are too many: {self}", text.len()),
        }
    }
}

fn is_allowed(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

/// A valid name: 1 to [`NAME_MAX`] ASCII letters, digits, `.`, `_`, `-`.
///
/// Names become lower case wherever they enter: typed, from the network, or from a file. So `Ann` and `ann` are the
/// same name everywhere.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Name(ArrayString<NAME_MAX>);

impl Name {
    /// Writes a valid name, which must not be too long.
    pub(super) fn formatted(name: fmt::Arguments<'_>) -> Name {
        let mut text = ArrayString::new();
        _ = text.write_fmt(name);
        Name(text)
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Name {
    type Err = BadName;

    fn from_str(text: &str) -> Result<Name, BadName> {
        if text.is_empty() || !text.chars().all(is_allowed) {
            return Err(BadName);
        }
        let mut name = ArrayString::from(text).map_err(|_| BadName)?;
        name.make_ascii_lowercase();
        Ok(Name(name))
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Name, D::Error> {
        <&str>::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}
