//! The bytes inside group messages, private messages and letters.

pub mod extra;
pub(crate) mod group_codec;
pub mod holding;
pub mod note;
pub mod private_codec;
pub mod stamp;

use bytes::Bytes;

use super::chat::Chat;
use extra::Extra;

/// Returns the content of a message that is no line of its conversation, such as a reaction.
pub(crate) fn hidden(chat: Chat, payload: &Bytes) -> Option<Extra> {
    let extra =
        if matches!(chat, Chat::Group(_)) { group_codec::extra(payload) } else { Extra::decode(payload) };
    extra.filter(Extra::is_hidden)
}
