//! The form in which messages are stored, served and merged.

use std::sync::Arc;

use bytes::Bytes;

use crate::base::id::{MessageId, UserName};
use crate::group::VectorClock;
use crate::identity::AuthorProof;

/// A delivered message, as a member stores it for others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredMessage {
    /// Its identity.
    pub id: MessageId,
    /// Its sender's name.
    pub from: UserName,
    /// Its clock; empty in `fifo`.
    pub clock: VectorClock,
    /// The message itself.
    pub payload: Bytes,
    /// Whether the sender itself has sent it here, or has signed it.
    pub proven: bool,
    /// The sender's signature under this message and maybe some before it.
    pub proof: Option<Arc<AuthorProof>>,
}
