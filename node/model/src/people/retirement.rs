//! Keys that are no longer in use.

use crate::Login;

use decury::identity::{KeyChange, UserKey};
use serde::{Deserialize, Serialize};

/// The date in a statement whose author cannot tell the time. It lies so far ahead that every receiver replaces it with its own.
pub const UNDATED: u64 = i64::MAX as u64;

/// The replacement of a user's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retirement {
    /// The user's login name.
    pub name: Login,
    /// The retired key.
    pub old: UserKey,
    /// The key that claims its place.
    pub new: UserKey,
    /// The old key's messages count up to this time, in microseconds since 1970.
    pub cutoff: u64,
    /// The signed statement. There is none if this is a decision of this node's user.
    pub statement: Option<KeyChange>,
    /// Whether this node has drawn all consequences.
    pub is_handled: bool,
}

impl Retirement {
    /// Whether this node's user has said that both keys are one person's.
    pub fn is_acceptance(&self) -> bool {
        self.statement.is_none()
    }

    /// Returns what a statement says.
    pub fn of(statement: KeyChange) -> Retirement {
        let KeyChange { name, old, new, at, .. } = statement;
        Retirement { name: name.into(), old, new, cutoff: at, statement: Some(statement), is_handled: false }
    }
}

/// The user has taken back that two keys are one person's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recantation {
    pub name: Login,
    /// The key that the user's yes has retired.
    pub old: UserKey,
    /// The key that it has accepted.
    pub new: UserKey,
    /// When the user has said yes, in microseconds since 1970.
    pub since: u64,
    /// A yes up to this time is void.
    pub at: u64,
}

impl Recantation {
    /// Whether this takes back a retirement.
    pub fn voids(&self, retirement: &Retirement) -> bool {
        let Retirement { old, new, cutoff, .. } = *retirement;
        retirement.is_acceptance() && (old, new) == (self.old, self.new) && cutoff <= self.at
    }
}
