//! The keys of one running node, and the certificate by which its user vouches for them.
//!
//! A node's id is the first eight bytes of its key's hash, so frames need not carry keys. Impersonating a running node
//! takes 2^64 attempts, and would still not yield its user's name.

use std::fmt;

use ring::digest;
use serde::{Deserialize, Serialize};

use super::{KeyPair, SecretRng, Signature, UserKey, UserSecret};
use crate::base::id::{Incarnation, UserName};

/// Purpose of the signature in a certificate.
const PURPOSE: &str = "node";

/// The public key of a running node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicNodeKey(pub [u8; 32]);

impl PublicNodeKey {
    /// Returns the number of the node with this key: the first eight bytes of its hash.
    ///
    /// To speak for a node, an attacker needs another key with the same number, which takes 2^64 attempts during one
    /// run of the node.
    pub fn incarnation(&self) -> Incarnation {
        let hash = digest::digest(&digest::SHA256, &[b"decury incarnation", &self.0[..]].concat());
        Incarnation(hash.as_ref().iter().take(8).fold(0, |number, &byte| number << 8 | u64::from(byte)))
    }
}

/// The proof that a running node belongs to a user.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The user's key.
    pub user: UserKey,
    /// The user's name.
    pub name: UserName,
    signature: Signature,
}

impl Certificate {
    fn new(user: &UserSecret, name: UserName, node: PublicNodeKey) -> Certificate {
        let signature = user.sign(PURPOSE, &certified(node, name));
        Certificate { user: user.key(), name, signature }
    }

    /// Whether the user has signed this certificate for the node with this key.
    pub fn is_for(&self, node: PublicNodeKey) -> bool {
        self.user.verifies(PURPOSE, &certified(node, self.name), &self.signature)
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}~{}", self.name, self.user.short())
    }
}

/// The proof that a node with a certain number belongs to a certain user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeProof {
    /// The node's key, whose hash is its number.
    pub key: PublicNodeKey,
    /// The user's signature of that key.
    pub certificate: Certificate,
}

fn certified(node: PublicNodeKey, name: UserName) -> Vec<u8> {
    [&node.0, name.as_str().as_bytes()].concat()
}

/// The keys of one running node: new at each start, and never stored.
#[derive(Clone)]
pub struct NodeKeys {
    user: UserSecret,
    pair: KeyPair,
    certificate: Certificate,
    rng: SecretRng,
}

impl NodeKeys {
    /// Creates the keys of a node that belongs to `user`, from 32 random bytes that are never used again.
    pub fn new(user: &UserSecret, name: UserName, random: [u8; 32]) -> NodeKeys {
        let mut rng = SecretRng::from_seed(random);
        let pair = KeyPair::from_bytes(rng.bytes());
        let public = PublicNodeKey(pair.public());
        NodeKeys { user: user.clone(), certificate: Certificate::new(user, name, public), pair, rng }
    }

    /// Returns the public key.
    pub fn public(&self) -> PublicNodeKey {
        PublicNodeKey(self.pair.public())
    }

    /// Returns the node's number.
    pub fn incarnation(&self) -> Incarnation {
        self.public().incarnation()
    }

    /// Returns the certificate of the node's user.
    pub fn certificate(&self) -> Certificate {
        self.certificate
    }

    /// Returns the proof that this node belongs to its user.
    pub fn proof(&self) -> NodeProof {
        NodeProof { key: self.public(), certificate: self.certificate }
    }

    /// Returns the user's secret key, which signs messages.
    pub fn user(&self) -> &UserSecret {
        &self.user
    }

    /// Returns the key pair, for handshakes.
    pub fn pair(&self) -> &KeyPair {
        &self.pair
    }

    /// Returns randomness for handshakes, different for each purpose.
    pub fn rng(&self, purpose: &str) -> SecretRng {
        let secret = self.rng.clone().bytes::<32>();
        let seed = digest::digest(&digest::SHA256, &[&secret[..], purpose.as_bytes()].concat());
        let mut bytes = [0; 32];
        bytes.copy_from_slice(seed.as_ref());
        SecretRng::from_seed(bytes)
    }
}

impl fmt::Debug for NodeKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "keys of {:?}", self.certificate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_for_one_node_and_one_name() {
        let ann = UserSecret::from_bytes(&[1; 32]);
        let name = "ann".parse().unwrap();
        let (first, second) = (NodeKeys::new(&ann, name, [1; 32]), NodeKeys::new(&ann, name, [2; 32]));
        assert_ne!(first.incarnation(), second.incarnation(), "a restart makes a new node");
        assert!(first.certificate().is_for(first.public()));
        assert!(!first.certificate().is_for(second.public()));
        let renamed = Certificate { name: "bob".parse().unwrap(), ..first.certificate() };
        assert!(!renamed.is_for(first.public()));
        let stolen = Certificate { user: UserSecret::from_bytes(&[2; 32]).key(), ..first.certificate() };
        assert!(!stolen.is_for(first.public()));
    }
}
