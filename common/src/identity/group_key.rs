//! The keys of secret groups.

use std::fmt;

use ring::{digest, hmac};
use serde::{Deserialize, Serialize};

use crate::base::id::{GroupId, GroupName, Incarnation};
use crate::base::order::Order;

/// The key of a closed group, which the programs call secret. Only nodes that have it can join, or see the group.
///
/// Make one with `GroupKey::from_bytes(decury::random_bytes()?)`, and give its bytes to all members.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupKey([u8; 32]);

/// The proof that a node knows the key of a group. It is worth nothing to other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyProof([u8; 32]);

impl KeyProof {
    pub(crate) fn to_bytes(self) -> [u8; 32] {
        self.0
    }
}

impl GroupKey {
    /// Creates the key from 32 random bytes.
    pub fn from_bytes(bytes: [u8; 32]) -> GroupKey {
        GroupKey(bytes)
    }

    /// Returns the key's bytes, which only members may see.
    pub fn to_bytes(self) -> [u8; 32] {
        self.0
    }

    /// Returns the name by which trackers know the group. It is a hash of the key, and does not contain the real name.
    pub fn alias(&self) -> GroupName {
        let hash = digest::digest(&digest::SHA256, &[b"decury group", &self.0[..]].concat());
        GroupName::alias(
            hash.as_ref().iter().take(16).fold(0, |number, &byte| number << 8 | u128::from(byte)),
        )
    }

    /// Returns the group's identity, which follows from the key and the order.
    pub fn group(&self, order: Order) -> GroupId {
        GroupId::of(self.alias(), order)
    }

    /// Returns the proof that this node knows the key. The channel proves that the node itself sends it.
    pub fn prove(&self, node: Incarnation) -> KeyProof {
        let tag = hmac::sign(&self.for_proofs(), &node.0.to_le_bytes());
        let mut proof = [0; 32];
        proof.copy_from_slice(tag.as_ref());
        KeyProof(proof)
    }

    /// Whether the node knows the key.
    pub fn accepts(&self, node: Incarnation, proof: &KeyProof) -> bool {
        hmac::verify(&self.for_proofs(), &node.0.to_le_bytes(), &proof.0).is_ok()
    }

    fn for_proofs(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, &self.0)
    }
}

impl fmt::Debug for GroupKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GroupKey")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_is_for_one_key_and_one_node() {
        let (key, other) = (GroupKey::from_bytes([1; 32]), GroupKey::from_bytes([2; 32]));
        let proof = key.prove(Incarnation(7));
        assert!(key.accepts(Incarnation(7), &proof));
        assert!(!key.accepts(Incarnation(8), &proof) && !other.accepts(Incarnation(7), &proof));
    }

    #[test]
    fn the_alias_shows_neither_key_nor_name_and_no_other_name_looks_like_it() {
        let (key, other) = (GroupKey::from_bytes([1; 32]), GroupKey::from_bytes([2; 32]));
        assert!(key.alias().is_alias() && key.alias() != other.alias());
        assert_ne!(key.group(Order::Causal), key.group(Order::Total));
        assert!(!format!("{key:?}").contains('1'));
        for name in ["lobby", "secret-plans", "secret-0123456789abcdef0123456789abcdeg"] {
            assert!(!name.parse::<GroupName>().unwrap().is_alias(), "{name}");
        }
    }
}
