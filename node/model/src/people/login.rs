//! The name that a user has chosen. Several people may have the same one.

use std::fmt;
use std::str::FromStr;

use decury::base::id::UserName;
use serde::{Deserialize, Serialize};

/// A login name, as records and notes have it beside a key.
///
/// It is no [`UserName`], because that stands for one person in a session. Only a key leads from a login name to a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Login(UserName);

impl Login {
    /// Whether a user has chosen this name.
    pub fn is_of(self, user: UserName) -> bool {
        self == user.into()
    }

    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }

    /// Returns the handle of whoever has had this name first. Clippy allows that only to the table of people.
    pub fn first_handle(self) -> UserName {
        self.0
    }
}

impl From<UserName> for Login {
    fn from(user: UserName) -> Login {
        Login(user.unmarked())
    }
}

impl FromStr for Login {
    type Err = <UserName as FromStr>::Err;

    fn from_str(text: &str) -> Result<Login, Self::Err> {
        text.parse::<UserName>().map(Login::from)
    }
}

impl fmt::Display for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
