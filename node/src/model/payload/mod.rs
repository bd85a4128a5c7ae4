//! The bytes inside group messages, private messages and letters.

pub mod device;
pub mod extra;
pub(crate) mod group_codec;
pub mod holding;
pub mod note;
pub mod parcel;
pub mod private_codec;
pub mod stamp;
pub mod sync;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::chat::Chat;
use extra::Extra;

/// Returns the content of a message that is no line of its conversation, such as a reaction.
pub(crate) fn hidden(chat: Chat, payload: &Bytes) -> Option<Extra> {
    extra(chat, payload).filter(Extra::is_hidden)
}

/// Whether a payload only takes the place of an erased text.
#[cfg(feature = "io")]
pub(crate) fn is_erased(chat: Chat, payload: &Bytes) -> bool {
    matches!(extra(chat, payload), Some(Extra::Withdrawn | Extra::Void))
}

fn extra(chat: Chat, payload: &Bytes) -> Option<Extra> {
    if matches!(chat, Chat::Group(_)) { group_codec::extra(payload) } else { Extra::decode(payload) }
}

/// Encodes a value behind the byte that names its kind.
fn encode_kind(kind: u8, value: &impl Serialize) -> Bytes {
    // Encoding into memory cannot fail.
    postcard::to_extend(value, vec![kind]).unwrap_or_default().into()
}

fn decode_kind<T: DeserializeOwned>(kind: u8, payload: &[u8]) -> Option<T> {
    postcard::from_bytes(payload.strip_prefix(&[kind])?).ok()
}
