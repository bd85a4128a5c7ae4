//! Secret groups: only nodes that have proven that they know the group's key take part.
//!
//! Each node sends its proof with its beacons, so it reaches every member and every node that may be one. Until then,
//! all other frames of that node are ignored, as if this node were not in the group.

use std::collections::BTreeSet;

use super::Membership;
use crate::base::id::Incarnation;
use crate::base::limits::KEY_HOLDERS_MAX;
use crate::identity::GroupKey;
use crate::wire::Frame;
use crate::wire::membership::Refusal;

/// The key of a secret group, and the nodes that know it.
#[derive(Clone, Debug)]
pub(super) struct KeyHolders {
    key: GroupKey,
    proven: BTreeSet<Incarnation>,
}

impl Membership {
    /// Makes the group secret. Call this before the first frame is sent.
    pub fn keep_secret(&mut self, key: GroupKey) {
        self.key_holders = Some(KeyHolders { key, proven: BTreeSet::new() });
    }

    /// Returns the key of a secret group.
    pub fn key(&self) -> Option<GroupKey> {
        self.key_holders.as_ref().map(|holders| holders.key)
    }

    /// Whether only nodes with a key take part.
    pub fn is_secret(&self) -> bool {
        self.key_holders.is_some()
    }

    /// Whether a node is relevant to this group, and has proven that it knows the key, if there is one.
    pub(crate) fn may_take_part(&self, node: Incarnation) -> bool {
        self.knows(node) && self.key_holders.as_ref().is_none_or(|holders| holders.proven.contains(&node))
    }

    /// Whether to handle this frame of a node. Handles the proof that the node knows the group's key.
    pub fn admits(&mut self, from: Incarnation, frame: &Frame<'_>) -> bool {
        let Some(holders) = &mut self.key_holders else { return true };
        match frame {
            Frame::KeyProof(proof) => {
                if holders.key.accepts(from, proof) {
                    if holders.proven.len() >= KEY_HOLDERS_MAX {
                        holders.proven.retain(|node| self.peers.contains(node));
                    }
                    holders.proven.insert(from);
                }
                false
            }
            // The node is not in the group, and need not know the key to say so.
            Frame::Refuse(refuse) if refuse.reason == Refusal::NotHere => true,
            _ => holders.proven.contains(&from) || self.is_vouched_for(from),
        }
    }

    /// Whether a node with a proof has named this one as a member of its view, or of the next one.
    fn is_vouched_for(&self, node: Incarnation) -> bool {
        let members = self.view.iter().flat_map(|view| &view.members);
        let participants = self.change.iter().flat_map(|change| &change.prepare.participants);
        members.chain(participants).any(|member| member.id.incarnation == node)
    }

    /// Returns this node's proof that it knows the key of a secret group.
    pub(super) fn key_proof(&self) -> Option<Frame<'static>> {
        let proof = self.key_holders.as_ref()?.key.prove(self.me.id.incarnation);
        Some(Frame::KeyProof(proof))
    }
}
