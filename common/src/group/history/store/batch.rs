//! Consecutive messages of one sender, as history keeps them.

use std::sync::Arc;

use super::StoredMessage;
use crate::base::id::{MessageId, UserName};
use crate::base::payloads::Payloads;
use crate::group::VectorClock;
use crate::identity::AuthorProof;

/// The part of a batch that a member stores for others. Id and clock are those of the first message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::group) struct StoredBatch {
    pub(in crate::group) id: MessageId,
    pub(in crate::group) from: UserName,
    pub(in crate::group) clock: VectorClock,
    /// The sender's entry in the clock.
    pub(in crate::group) rank: u8,
    pub(in crate::group) proven: bool,
    /// The signature of the last message.
    pub(in crate::group) proof: Option<Arc<AuthorProof>>,
    pub(in crate::group) payloads: Payloads,
}

impl StoredBatch {
    pub(in crate::group) fn last(&self) -> MessageId {
        MessageId { count: self.id.count + (self.payloads.len() as u64).saturating_sub(1), ..self.id }
    }

    pub(in crate::group) fn ids(&self) -> impl Iterator<Item = MessageId> + use<> {
        let id = self.id;
        (0..self.payloads.len() as u64).map(move |after| MessageId { count: id.count + after, ..id })
    }
}

impl From<StoredMessage> for StoredBatch {
    fn from(StoredMessage { id, from, clock, payload, proven, proof }: StoredMessage) -> StoredBatch {
        StoredBatch { id, from, clock, rank: 0, proven, proof, payloads: Payloads::one(payload) }
    }
}

impl Iterator for StoredBatch {
    type Item = StoredMessage;

    #[inline]
    fn next(&mut self) -> Option<StoredMessage> {
        let payload = self.payloads.pop()?;
        let (id, from, clock, proven) = (self.id, self.from, self.clock.clone(), self.proven);
        let proof = self.proof.take_if(|_| self.payloads.is_empty());
        if !self.payloads.is_empty() {
            self.id.count += 1;
            self.clock.tick(self.rank);
        }
        Some(StoredMessage { id, from, clock, payload, proven, proof })
    }
}
