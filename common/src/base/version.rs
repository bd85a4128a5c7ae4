//! How programs of different versions get along.
//!
//! A protocol's version number changes only if two programs cannot even shake hands. Otherwise the handshake shows each
//! side's capabilities, and a program that lacks a required one gets no session. They stand behind the payload, so they
//! are authenticated, and known before the first frame.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Number of later versions that are recognised as such. A first byte beyond them belongs to another protocol.
const LATER_VERSIONS: u8 = 16;

/// The additions to a protocol that a program understands, one bit each.
///
/// Each protocol numbers its own, and never gives a number a second meaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capabilities(u64);

impl Capabilities {
    /// Those of a handshake that announces nothing.
    pub const NONE: Capabilities = Capabilities(0);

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

    /// Returns those that the other set lacks.
    #[must_use]
    pub const fn without(self, other: Capabilities) -> Capabilities {
        Capabilities(self.0 & !other.0)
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
    fn a_set_has_another_only_if_it_has_all_of_it() {
        let (three, second) = (Capabilities::below(3), Capabilities::numbered(1));
        assert_eq!([three, three.without(second)], [Capabilities(0b111), Capabilities(0b101)]);
        assert!(three.with(Capabilities::numbered(63)).has(three));
        assert!(!three.without(second).has(three));
    }
}
