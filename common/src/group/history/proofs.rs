//! The proofs of received messages that wait for their delivery.
//!
//! Few messages have an entry: those with a signature, and those that another member has sent in the sender's place. So
//! the order need not know about proofs, and a burst hardly pays for them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base::id::Rank;
use crate::base::payloads::Payloads;
use crate::identity::{Author, AuthorProof, MessageHash};
use crate::multicast::Arrived;

/// The proof of one message.
#[derive(Clone, Debug)]
pub(in crate::group) struct MessageProof {
    /// Whether the sender itself has sent the message to this node, or has signed it.
    pub(in crate::group) proven: bool,
    pub(in crate::group) proof: Option<Arc<AuthorProof>>,
}

/// The proofs by the sender's rank and the message's number in the view.
#[derive(Clone, Debug, Default)]
pub(in crate::group) struct MessageProofs(BTreeMap<(Rank, u64), MessageProof>);

impl MessageProofs {
    /// Takes a message's proof out of its head, and checks it if another member has sent the message.
    ///
    /// A signature that covers a burst does not prove one message of it alone.
    #[inline]
    pub(in crate::group) fn note(&mut self, arrived: &mut Arrived, author: impl FnOnce() -> Author) {
        if arrived.is_repair || arrived.head.proof.is_some() {
            self.insert(arrived, author);
        }
    }

    fn insert(&mut self, arrived: &mut Arrived, author: impl FnOnce() -> Author) {
        let proof = arrived.head.proof.take();
        let is_signed = |proof: &AuthorProof| {
            let mut hash = MessageHash::new(&author(), *arrived.head.counts().start());
            let payloads = Payloads::from_wire(arrived.payload.clone(), arrived.head.earlier + 1);
            payloads.iter().for_each(|payload| hash.add(payload));
            hash.is_signed(proof)
        };
        let proven = !arrived.is_repair || proof.as_deref().is_some_and(is_signed);
        let entry = MessageProof { proven, proof: proof.map(Arc::from) };
        self.0.insert((arrived.sender, arrived.index), entry);
    }

    /// Removes the proof of a message that is delivered now.
    #[inline]
    pub(in crate::group) fn take(&mut self, sender: Rank, index: u64) -> MessageProof {
        let noted = if self.0.is_empty() { None } else { self.0.remove(&(sender, index)) };
        noted.unwrap_or(MessageProof { proven: true, proof: None })
    }
}
