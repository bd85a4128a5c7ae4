//! A delivered message.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;

use super::VectorClock;
use crate::base::id::{GroupName, MessageId, UserName, ViewId};
use crate::base::time::Instant;
use crate::identity::AuthorProof;
use crate::order::Placed;

/// A message of a group, as a member delivers it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The group.
    pub group: GroupName,
    /// The view in which it was sent and delivered; for a caught-up message, the view that it precedes.
    pub view: ViewId,
    /// The sender's name.
    pub from: UserName,
    /// The message's identity. `id.count` is its sequence number among the sender's messages in the group.
    pub id: MessageId,
    /// The sender's vector clock when it sent the message, this message included. Empty in `fifo`.
    pub clock: VectorClock,
    /// `total` and `safe`: position in the group's sequence, starting at 1. It is the same at all
    /// members of a view.
    pub position: Option<u64>,
    /// `safe`: whether every member of the view is known to hold the message and its position.
    ///
    /// `Some(false)` marks a message with which a view ends that has lost a member: the lost members may lack it, or have
    /// it in another position. Those that continue together agree on it. `None` for caught-up messages.
    pub uniform: Option<bool>,
    /// `total` and `safe`: the step that fixed its position, for diagnosis. `None` for caught-up messages.
    pub placed: Option<Placed>,
    /// Whether the message is history: sent before this node joined, or on another side of a partition.
    ///
    /// These messages are outside the sequence. They follow the view through which this node learned of them, in
    /// the order in which the others delivered them.
    pub caught_up: bool,
    /// When the application submitted the message, by the sender's clock.
    ///
    /// Of messages sent in quick succession, only some have it.
    /// [`Endpoint::latency`](crate::endpoint::Endpoint::latency) computes the latency from it.
    pub sent_at: Option<Instant>,
    /// Whether the sender itself has sent the message to this node, or has signed it.
    ///
    /// If this is false, another member has passed it on, and could have changed or invented it.
    pub proven: bool,
    /// The sender's signature under this message and maybe some before it. Store it with the message.
    pub proof: Option<Arc<AuthorProof>>,
    /// The message's content.
    ///
    /// Short messages share blocks of up to 16 KiB. To keep only a few of many messages, copy their contents.
    pub payload: Bytes,
}

impl Message {
    /// Returns the content as text. Invalid characters become `\u{fffd}`.
    pub fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.payload)
    }
}
