//! A time and a display name. As a node's card, it has the time of day at which the node's clock was zero. As a message's
//! label, it has the time of writing, and the sort time follows it.

use bytes::Bytes;

use crate::base::short_text::DisplayName;

/// Ends the display name on a label, and announces a sort time.
const SORT_TIME_FIELD: [u8; 2] = [0, b's'];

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
            micros: Stamp::micros(bytes)?,
            name: str::from_utf8(name).ok().and_then(|name| name.parse().ok()),
        })
    }

    /// Decodes only the time.
    pub fn micros(bytes: &[u8]) -> Option<u64> {
        bytes.first_chunk().copied().map(u64::from_le_bytes)
    }

    /// Returns a card that says that no person is at its node.
    pub fn mark_unattended(stamp: &[u8]) -> Bytes {
        [stamp, &UNATTENDED_FIELD].concat().into()
    }

    /// Whether a card says so.
    pub fn is_unattended(card: &[u8]) -> bool {
        split(card).1.starts_with(&UNATTENDED_FIELD)
    }

    /// Returns a message's label with the name of an encoded stamp.
    pub fn label(stamp: &[u8], written: u64, sort_time: u64) -> Bytes {
        [&written.to_le_bytes(), split(stamp).0, &SORT_TIME_FIELD, &sort_time.to_le_bytes()].concat().into()
    }

    /// Decodes a label's sort time. Those of release 0.2.0 have none.
    pub fn sort_time(label: &[u8]) -> Option<u64> {
        Stamp::micros(split(label).1.strip_prefix(&SORT_TIME_FIELD)?)
    }
}

/// Returns the name in an encoded stamp, and the fields behind it.
fn split(stamp: &[u8]) -> (&[u8], &[u8]) {
    let rest = stamp.get(8..).unwrap_or_default();
    rest.split_at(rest.iter().position(|&byte| byte == 0).unwrap_or(rest.len()))
}
