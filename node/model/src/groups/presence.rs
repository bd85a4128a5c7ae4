//! A user's signed word on having left a group, or on being back.
//!
//! A computer that was off when its user left still returns to the group. The members keep it out, and show it this.

use decury::base::id::GroupId;
use decury::identity::{Signature, UserKey, UserSecret};
use serde::{Deserialize, Serialize};

const PURPOSE: &str = "presence";

/// Of two about one user and one group, the later one counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    pub user: UserKey,
    /// The id that the group had then.
    pub group: GroupId,
    /// The date of the user's decision, as the user's computers have it.
    pub at: u64,
    /// Whether the user is in the group.
    pub is_in: bool,
    signature: Signature,
}

fn signed(group: GroupId, at: u64, is_in: bool) -> Vec<u8> {
    [&group.0.to_le_bytes()[..], &at.to_le_bytes(), &[u8::from(is_in)]].concat()
}

impl Presence {
    pub fn signed(user: &UserSecret, group: GroupId, at: u64, is_in: bool) -> Presence {
        Presence {
            user: user.key(),
            group,
            at,
            is_in,
            signature: user.sign(PURPOSE, &signed(group, at, is_in)),
        }
    }

    /// Whether its user has made it.
    pub fn is_genuine(&self) -> bool {
        self.user.verifies(PURPOSE, &signed(self.group, self.at, self.is_in), &self.signature)
    }
}
