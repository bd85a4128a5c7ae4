//! Consecutive messages of one sender, which are delivered together.

use super::history::store::StoredBatch;
use super::{Message, StoredMessage, VectorClock};
use crate::base::id::{GroupName, MessageId, UserName, ViewId};
use crate::base::time::Instant;
use crate::identity::AuthorProof;
use crate::order::Placed;

/// Consecutive messages of one sender, as a member delivers them.
///
/// Short messages that are sent in quick succession travel together. [`Batch::payloads`] lends their contents, which is
/// the fastest way to read. As an [`Iterator`], a batch gives each [`Message`] with all its details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    pub(super) stored: StoredBatch,
    pub(super) group: GroupName,
    pub(super) view: ViewId,
    pub(super) position: Option<u64>,
    pub(super) uniform: Option<bool>,
    pub(super) placed: Option<Placed>,
    pub(super) caught_up: bool,
    pub(super) sent_at: Option<Instant>,
}

impl Batch {
    /// Creates the delivery of a message as history, before `view`.
    pub(super) fn history(message: StoredMessage, group: GroupName, view: ViewId) -> Batch {
        let (position, uniform, placed, sent_at) = (None, None, None, None);
        Batch { stored: message.into(), group, view, position, uniform, placed, caught_up: true, sent_at }
    }

    /// Returns the sender's name.
    pub fn sender(&self) -> UserName {
        self.stored.from
    }

    /// Returns the id of the first message. The counts of the others follow without a gap.
    pub fn id(&self) -> MessageId {
        self.stored.id
    }

    /// Returns the [position](Message::position) of the first message. The others follow without a gap.
    pub fn first_position(&self) -> Option<u64> {
        self.position
    }

    /// Returns the [clock](Message::clock) of the first message. Those of the others differ in the sender's own entry.
    pub fn clock(&self) -> &VectorClock {
        &self.stored.clock
    }

    /// Returns [`Message::uniform`], which is the same for all messages.
    pub fn uniform(&self) -> Option<bool> {
        self.uniform
    }

    /// Iterates over the contents of the messages.
    #[inline]
    pub fn payloads(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.stored.payloads.iter()
    }

    pub(crate) fn group(&self) -> GroupName {
        self.group
    }

    pub(crate) fn is_history(&self) -> bool {
        self.caught_up
    }

    pub(crate) fn proof(&self) -> Option<&AuthorProof> {
        self.stored.proof.as_deref()
    }

    /// Returns the room that the batch takes in flow control.
    pub(crate) fn fragments(&self) -> usize {
        self.stored.payloads.fragments()
    }

    /// Returns the size on the wire, in bytes.
    #[cfg(feature = "io")]
    pub(crate) fn size(&self) -> usize {
        self.stored.payloads.size()
    }

    /// Takes the first message, which must not be the last one.
    ///
    /// A [`Message`] is large. So this does all else first, and the compiler can build it in the caller's place.
    #[inline(always)]
    pub(crate) fn split_first(&mut self) -> Message {
        debug_assert!(self.len() > 1);
        let stored = &mut self.stored;
        let (id, clock, payload) = (stored.id, stored.clock.clone(), stored.payloads.split_first());
        let (position, sent_at) = (self.position, self.sent_at.take());
        stored.id.count += 1;
        stored.clock.tick(stored.rank);
        self.position = position.map(|position| position.saturating_add(1));
        Message {
            group: self.group,
            view: self.view,
            from: stored.from,
            id,
            clock,
            position,
            uniform: self.uniform,
            placed: self.placed,
            caught_up: self.caught_up,
            sent_at,
            proven: stored.proven,
            proof: None,
            payload,
        }
    }

    /// Returns the names in the batch, to change them.
    pub(crate) fn names_mut(&mut self) -> (&mut UserName, &mut VectorClock) {
        (&mut self.stored.from, &mut self.stored.clock)
    }
}

impl Iterator for Batch {
    type Item = Message;

    #[inline]
    fn next(&mut self) -> Option<Message> {
        if self.len() > 1 {
            return Some(self.split_first());
        }
        let StoredMessage { id, from, clock, payload, proven, proof } = self.stored.next()?;
        let Batch { group, view, position, uniform, placed, caught_up, .. } = *self;
        self.position = position.map(|position| position.saturating_add(1));
        let sent_at = self.sent_at.take();
        Some(Message {
            group,
            view,
            from,
            id,
            clock,
            position,
            uniform,
            placed,
            caught_up,
            sent_at,
            proven,
            proof,
            payload,
        })
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.stored.payloads.len(), Some(self.stored.payloads.len()))
    }
}

impl ExactSizeIterator for Batch {}
