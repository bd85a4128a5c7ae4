//! The bytes inside group messages, private messages and letters.

pub mod extra;
pub(crate) mod group_codec;
pub mod holding;
pub mod note;
pub mod private_codec;
pub mod stamp;
pub mod sync;

use bytes::Bytes;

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
