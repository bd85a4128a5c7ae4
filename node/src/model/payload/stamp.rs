//! A time and a display name. As a node's card, it has the time of day at which the node's clock was zero. As a message's
//! label, it has the time of writing.

use bytes::Bytes;

use crate::model::short_text::DisplayName;

/// A time in microseconds since 1970, and the user's display name then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The time.
    pub micros: u64,
    /// The name, if the user has one.
    pub name: Option<DisplayName>,
}

impl Stamp {
    /// Encodes the stamp.
    pub fn encode(&self) -> Bytes {
        [&self.micros.to_le_bytes(), self.name.as_ref().map_or("", DisplayName::as_str).as_bytes()]
            .concat()
            .into()
    }

    /// Decodes a stamp. An invalid name counts as none. A later version may add fields behind a zero byte.
    pub fn decode(bytes: &[u8]) -> Option<Stamp> {
        let name = bytes.get(8..)?.split(|&byte| byte == 0).next()?;
        Some(Stamp {
            micros: Stamp::micros(bytes)?,
            name: str::from_utf8(name).ok().and_then(|name| name.parse().ok()),
        })
    }

    /// Decodes only the time.
    pub(crate) fn micros(bytes: &[u8]) -> Option<u64> {
        bytes.first_chunk().copied().map(u64::from_le_bytes)
    }

    /// Returns an encoded stamp with another time.
    pub(crate) fn at(bytes: &[u8], micros: u64) -> Bytes {
        [&micros.to_le_bytes(), bytes.get(8..).unwrap_or_default()].concat().into()
    }
}
