//! Frames that set up IP multicast between the members of a view. A *cast* is a datagram that travels that way.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The keys with which one member reads the casts of another. They travel in the session of these two.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CastKey {
    /// The number that the casts carry. It rises by one with each new key in a view.
    pub id: u32,
    /// The key of the cipher, which all receivers share.
    pub shared: [u8; 32],
    /// The key of the receiver's own tag, which proves the sender to it.
    pub own: [u8; 32],
}

impl fmt::Debug for CastKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CastKey({})", self.id)
    }
}
