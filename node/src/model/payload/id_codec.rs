//! A message's id as bytes: incarnation, join and count of its sender, each little endian.

use bytes::{BufMut, BytesMut};
use decury::base::id::{Incarnation, MemberId, MessageId};

/// Length of an id in bytes.
pub(super) const ID_LEN: usize = 8 + 4 + 8;

/// Appends an id.
pub(super) fn put_id(bytes: &mut BytesMut, id: MessageId) {
    let MessageId { sender, count } = id;
    bytes.put_u64_le(sender.incarnation.0);
    bytes.put_u32_le(sender.join);
    bytes.put_u64_le(count);
}

/// Reads the id at the beginning of these bytes.
pub(super) fn read_id(bytes: &[u8]) -> Option<MessageId> {
    let (incarnation, rest) = bytes.split_first_chunk()?;
    let (join, rest) = rest.split_first_chunk()?;
    let (count, _) = rest.split_first_chunk()?;
    let incarnation = Incarnation(u64::from_le_bytes(*incarnation));
    let sender = MemberId { incarnation, join: u32::from_le_bytes(*join) };
    Some(MessageId { sender, count: u64::from_le_bytes(*count) })
}
