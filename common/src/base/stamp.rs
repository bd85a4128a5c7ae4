//! The bytes of cards and labels: a time in microseconds since 1970, a display name, and fields behind a zero byte.
//!
//! A node's card has the time of day at which the node's clock was zero. A message's label has the time of writing, and
//! the sort time as its field.

use bytes::Bytes;

/// Ends the display name on a label, and announces a sort time.
const SORT_TIME_FIELD: [u8; 2] = [0, b's'];

/// Marks the card of a library program, which tells nothing but its clock.
const CLOCK_FIELD: [u8; 2] = [0, b'c'];

/// Decodes the time.
pub fn micros(stamp: &[u8]) -> Option<u64> {
    stamp.first_chunk().copied().map(u64::from_le_bytes)
}

/// Returns the name, and the fields behind it.
pub fn split(stamp: &[u8]) -> (&[u8], &[u8]) {
    let rest = stamp.get(8..).unwrap_or_default();
    rest.split_at(rest.iter().position(|&byte| byte == 0).unwrap_or(rest.len()))
}

/// Returns a message's label with the name of another stamp.
pub fn label(stamp: &[u8], written: u64, sort_time: u64) -> Bytes {
    [&written.to_le_bytes(), split(stamp).0, &SORT_TIME_FIELD, &sort_time.to_le_bytes()].concat().into()
}

/// Decodes a label's sort time.
pub fn sort_time(label: &[u8]) -> Option<u64> {
    micros(split(label).1.strip_prefix(&SORT_TIME_FIELD)?)
}

/// Returns the card of a library program.
pub(crate) fn clock(epoch: u64) -> Bytes {
    [&epoch.to_le_bytes()[..], &CLOCK_FIELD].concat().into()
}

/// Whether a card is that of a library program.
pub(crate) fn is_clock(card: &[u8]) -> bool {
    split(card).1.starts_with(&CLOCK_FIELD)
}
