//! The statement with which a user replaces their key.

use serde::{Deserialize, Serialize};

use super::{Signature, UserKey, UserSecret};
use crate::base::id::UserName;

const PURPOSE: &str = "key change";

/// Says that a key must no longer be used, and names its successor. Both keys have signed it.
///
/// A thief can make one too. So it suffices to retire the old key, but only a person can accept the new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyChange {
    /// The user's name.
    pub name: UserName,
    /// The retired key.
    pub old: UserKey,
    /// Its successor.
    pub new: UserKey,
    /// A time after all that the user has written with the old key, in microseconds since 1970.
    pub at: u64,
    signatures: [Signature; 2],
}

fn signed(name: UserName, old: UserKey, new: UserKey, at: u64) -> Vec<u8> {
    [&old.0[..], &new.0, &at.to_le_bytes(), name.as_str().as_bytes()].concat()
}

impl KeyChange {
    /// Makes the statement.
    pub fn signed(name: UserName, old: &UserSecret, new: &UserSecret, at: u64) -> KeyChange {
        let message = signed(name, old.key(), new.key(), at);
        let signatures = [old, new].map(|secret| secret.sign(PURPOSE, &message));
        KeyChange { name, old: old.key(), new: new.key(), at, signatures }
    }

    /// Whether the owner of both keys has made it.
    pub fn is_genuine(&self) -> bool {
        let KeyChange { name, old, new, at, signatures: [by_old, by_new] } = *self;
        let message = signed(name, old, new, at);
        old != new
            && !name.is_marked()
            && old.verifies(PURPOSE, &message, &by_old)
            && new.verifies(PURPOSE, &message, &by_new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_needs_both_keys_and_covers_all_its_fields() {
        let [old, new, other] = [1, 2, 3].map(|n| UserSecret::from_bytes(&[n; 32]));
        let bob = "bob".parse().unwrap();
        let change = KeyChange::signed(bob, &old, &new, 7);
        assert!(change.is_genuine());
        let forged = [
            KeyChange { old: old.key(), ..KeyChange::signed(bob, &other, &new, 7) },
            KeyChange { new: other.key(), ..change },
            KeyChange { old: new.key(), new: old.key(), ..change },
            KeyChange { name: "eve".parse().unwrap(), ..change },
            KeyChange { at: 8, ..change },
            KeyChange::signed(bob, &old, &old, 7),
            KeyChange::signed(bob.marked(1), &old, &new, 7),
        ];
        assert_eq!(forged.map(|change| change.is_genuine()), [false; 7]);
    }
}
