//! A user's signed word on her display name. Members pass it on, so that it reaches those who have not met her since.

use decury::identity::{Signature, UserKey, UserSecret};
use serde::{Deserialize, Serialize};

use crate::base::short_text::DisplayName;

const PURPOSE: &str = "display name";

/// Of two by one user, the later one counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedName {
    /// The date of the user's decision, as the user's computers have it.
    pub at: u64,
    /// The name, or none if the user goes by the login name again.
    pub name: Option<DisplayName>,
    signature: Signature,
}

fn signed(at: u64, name: Option<&DisplayName>) -> Vec<u8> {
    [&at.to_le_bytes()[..], name.map_or("", DisplayName::as_str).as_bytes()].concat()
}

impl SignedName {
    pub fn signed(user: &UserSecret, at: u64, name: Option<DisplayName>) -> SignedName {
        SignedName { at, signature: user.sign(PURPOSE, &signed(at, name.as_ref())), name }
    }

    /// Whether this user has made it.
    pub fn is_signed_by(&self, user: UserKey) -> bool {
        user.verifies(PURPOSE, &signed(self.at, self.name.as_ref()), &self.signature)
    }

    /// Returns what orders a user's statements. Two of her computers may have chosen at the same time.
    pub fn version(&self) -> (u64, Option<&str>) {
        (self.at, self.name.as_ref().map(DisplayName::as_str))
    }
}
