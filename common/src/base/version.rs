//! How programs of different versions get along.
//!
//! A protocol's version number changes only if old and new programs cannot talk at all. Everything else is a capability.
//!
//! Both handshakes carry the capabilities behind their payload, where release 0.1.0 ignores all bytes. So they are
//! authenticated, and known before the first frame. A connection without encryption has none.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Number of later versions that are recognised as such. A first byte beyond them belongs to another protocol.
const LATER_VERSIONS: u8 = 16;

/// The additions to a protocol that a program understands, one bit each.
///
/// Both sides announce theirs in the handshake. A frame or request that needs a capability goes only to a peer that has
/// announced it. Each protocol numbers its own, and never gives a number a second meaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capabilities(u64);

impl Capabilities {
    /// Those of release 0.1.0, which announces nothing.
    pub const NONE: Capabilities = Capabilities(0);
    /// Number 0 in every protocol: the program reads capabilities, and ignores those that it does not know.
    pub const NEGOTIATION: Capabilities = Capabilities::numbered(0);

    /// Returns the capability with this number, below 64.
    pub const fn numbered(number: u32) -> Capabilities {
        Capabilities(1 << number)
    }

    /// Returns all capabilities with a lower number than this one.
    pub const fn below(number: u32) -> Capabilities {
        Capabilities((1 << number) - 1)
    }

    /// Returns those that either set has.
    #[must_use]
    pub const fn with(self, other: Capabilities) -> Capabilities {
        Capabilities(self.0 | other.0)
    }

    /// Returns those that both sets have.
    #[must_use]
    pub const fn shared_with(self, other: Capabilities) -> Capabilities {
        Capabilities(self.0 & other.0)
    }

    /// Whether this set has all of `wanted`.
    pub const fn has(self, wanted: Capabilities) -> bool {
        self.0 & wanted.0 == wanted.0
    }
}

/// The content of a variant that no program sends. Postcard numbers variants by position, so it keeps its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reserved {}

/// The version of a program that this one cannot talk to.
///
/// As text it follows the program's address, and says which side must update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherVersion {
    /// The other program must be updated.
    Older,
    /// This program must be updated.
    Newer,
}

impl OtherVersion {
    /// Compares the numbers of two versions. Returns `None` if they are equal, or if `theirs` is no version at all.
    pub fn of(theirs: u8, ours: u8) -> Option<OtherVersion> {
        match theirs.checked_sub(ours) {
            None if theirs > 0 => Some(OtherVersion::Older),
            Some(1..=LATER_VERSIONS) => Some(OtherVersion::Newer),
            _ => None,
        }
    }
}

impl fmt::Display for OtherVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            OtherVersion::Older => {
                "uses an older version of Decury; it must be updated to talk to this program"
            }
            OtherVersion::Newer => "uses a newer version of Decury; update this program to talk to it",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_near_ours_are_versions() {
        let (older, newer) = (Some(OtherVersion::Older), Some(OtherVersion::Newer));
        let compared = [0, 1, 3, 4, 5, 20, 21, b'G'].map(|theirs| OtherVersion::of(theirs, 4));
        assert_eq!(compared, [None, older, older, None, newer, newer, None, None]);
    }

    #[test]
    fn a_capability_counts_only_if_both_sides_have_it() {
        let later = Capabilities::numbered(63);
        let shared = Capabilities::NEGOTIATION.with(later).shared_with(Capabilities::NEGOTIATION);
        assert!(shared.has(Capabilities::NEGOTIATION) && !shared.has(later));
        assert!(!shared.has(Capabilities::NEGOTIATION.with(later)));
    }
}
