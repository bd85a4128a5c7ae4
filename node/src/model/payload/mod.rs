//! The bytes inside group messages, private messages and letters.

pub(crate) mod group_codec;
pub mod private_codec;
