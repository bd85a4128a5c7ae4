//! A time and a display name, as a node's card or a message's label has them.

use bytes::Bytes;
use decury::base::stamp::{micros, split};

use crate::base::short_text::DisplayName;

/// Ends the display name on the card of an unattended node.
const UNATTENDED_FIELD: [u8; 2] = [0, b'u'];

/// A time in microseconds since 1970, and the user's display name then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    pub micros: u64,
    /// The name, if the user has one.
    pub name: Option<DisplayName>,
}

impl Stamp {
    pub fn encode(&self) -> Bytes {
        [&self.micros.to_le_bytes(), self.name.as_ref().map_or("", DisplayName::as_str).as_bytes()]
            .concat()
            .into()
    }

    /// Decodes a stamp. An invalid name counts as none. A later version may add fields behind a zero byte.
    pub fn decode(bytes: &[u8]) -> Option<Stamp> {
        let (name, _) = split(bytes);
        Some(Stamp {
            micros: micros(bytes)?,
            name: str::from_utf8(name).ok().and_then(|name| name.parse().ok()),
        })
    }

    /// Returns a card that says that no person is at its node.
    pub fn mark_unattended(stamp: &[u8]) -> Bytes {
        [stamp, &UNATTENDED_FIELD].concat().into()
    }

    /// Whether a card says so.
    pub fn is_unattended(card: &[u8]) -> bool {
        split(card).1.starts_with(&UNATTENDED_FIELD)
    }
}
