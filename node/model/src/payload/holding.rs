//! The datagram with which a member tells an author which of the author's messages it has stored.

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::list::List;
use serde::{Deserialize, Serialize};

use crate::messages::rows::MessageRange;

/// The first byte. No datagram about a file or an absent member begins with it.
pub const HOLDING: u8 = 0xfe;
/// The number of ranges that always fit into a datagram.
pub const RANGES_MAX: usize = 28;

/// A member's report, or the author's echo of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holding {
    /// The group of the messages.
    pub group: GroupName,
    /// Whether this is the author's echo.
    pub is_echo: bool,
    /// The messages that the member has.
    pub ranges: List<MessageRange, RANGES_MAX>,
}

impl Holding {
    pub fn encode(&self) -> Bytes {
        super::encode_kind(HOLDING, self)
    }

    /// Decodes a datagram, if it is of this kind.
    pub fn decode(bytes: &[u8]) -> Option<Holding> {
        super::decode_kind(HOLDING, bytes)
    }
}
