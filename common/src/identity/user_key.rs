//! A user's key pair.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;

use ed25519_dalek::{Signer as _, SigningKey, VerifyingKey};
use ring::{hmac, pbkdf2};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::KeyPair;

/// Number of hashes behind each part of a safety code.
const SAFETY_ROUNDS: NonZeroU32 = NonZeroU32::new(1 << 13).unwrap();

/// A user's public key. As text, it is 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct UserKey(pub [u8; 32]);

/// A user's signature. It has two halves, because serde has no arrays of 64 bytes.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature(pub(super) [u8; 32], pub(super) [u8; 32]);

impl Signature {
    fn from_dalek(signature: ed25519_dalek::Signature) -> Signature {
        Signature(*signature.r_bytes(), *signature.s_bytes())
    }

    fn to_dalek(self) -> ed25519_dalek::Signature {
        ed25519_dalek::Signature::from_components(self.0, self.1)
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Signature")
    }
}

/// The text is no user key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a key has 64 hexadecimal digits")]
pub struct BadUserKey;

impl UserKey {
    /// Returns the X25519 form of this key, with which others agree on secrets with its owner.
    ///
    /// One key can serve both purposes safely, so users need no second one that others would have to verify
    /// (Thormarker, "On using the same key pair for Ed25519 and an X25519 based KEM", 2021).
    pub fn exchange_key(&self) -> Option<[u8; 32]> {
        VerifyingKey::from_bytes(&self.0).ok().map(|key| key.to_montgomery().to_bytes())
    }

    /// Whether the owner of this key has signed `message` for `purpose`.
    pub fn verifies(&self, purpose: &str, message: &[u8], signature: &Signature) -> bool {
        let message = signed(purpose, message);
        VerifyingKey::from_bytes(&self.0)
            .is_ok_and(|key| key.verify_strict(&message, &signature.to_dalek()).is_ok())
    }

    /// Returns the beginning of the key, which tells two users apart in a name such as `bob~7f3a91c2`.
    ///
    /// Only the whole key identifies its owner.
    pub fn mark(&self) -> u32 {
        let [a, b, c, d, ..] = self.0;
        u32::from_be_bytes([a, b, c, d])
    }

    /// Returns the first eight digits, for logs.
    pub fn short(&self) -> String {
        format!("{:08x}", self.mark())
    }
}

impl UserKey {
    /// Returns a code of 30 digits that is the same for both users, so that they can compare it.
    ///
    /// It stands for both keys. An attacker between the users needs two keys of his own that give both users the same
    /// code. That takes about 2^50 attempts, and each computes 2^14 hashes, which is why this takes some milliseconds.
    pub fn safety_code(&self, other: &UserKey) -> String {
        let (first, second) = if self <= other { (self, other) } else { (other, self) };
        let mut hash = [0; 48];
        let (salt, keys) = (b"decury safety code", [first.0, second.0].concat());
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, SAFETY_ROUNDS, salt, &keys, &mut hash);
        let groups = hash.chunks(8).map(|chunk| {
            let number = chunk.iter().fold(0, |number, &byte| number << 8 | u64::from(byte));
            format!("{:05}", number % 100_000)
        });
        groups.collect::<Vec<_>>().join(" ")
    }
}

impl fmt::Display for UserKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for UserKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.short())
    }
}

impl FromStr for UserKey {
    type Err = BadUserKey;

    fn from_str(text: &str) -> Result<UserKey, BadUserKey> {
        if text.len() != 64 || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(BadUserKey);
        }
        let mut key = [0; 32];
        for (place, byte) in key.iter_mut().enumerate() {
            *byte = u8::from_str_radix(&text[2 * place..2 * place + 2], 16).map_err(|_| BadUserKey)?;
        }
        Ok(UserKey(key))
    }
}

/// A user's secret key. Its copies are erased from memory when they are dropped.
#[derive(Clone)]
pub struct UserSecret(SigningKey);

impl UserSecret {
    /// Restores a key from the bytes that [`UserSecret::to_bytes`] returned, or creates one from 32 random bytes.
    pub fn from_bytes(bytes: &[u8; 32]) -> UserSecret {
        UserSecret(SigningKey::from_bytes(bytes))
    }

    /// Returns the secret, for storage.
    pub fn to_bytes(&self) -> [u8; 32] {
        self.0.to_bytes()
    }

    /// Returns the public key.
    pub fn key(&self) -> UserKey {
        UserKey(self.0.verifying_key().to_bytes())
    }

    /// Returns the key pair behind [`UserKey::exchange_key`].
    pub fn exchange_keys(&self) -> KeyPair {
        KeyPair::from_bytes(self.0.to_scalar_bytes())
    }

    /// Signs a message. A signature for one purpose is never valid for another.
    pub fn sign(&self, purpose: &str, message: &[u8]) -> Signature {
        Signature::from_dalek(self.0.sign(&signed(purpose, message)))
    }

    /// Derives bytes from the secret and a message. To all others they are random. Each purpose has its own ones.
    pub fn derive(&self, purpose: &str, message: &[u8]) -> [u8; 32] {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.to_bytes());
        let mut bytes = [0; 32];
        bytes.copy_from_slice(hmac::sign(&key, &signed(purpose, message)).as_ref());
        bytes
    }
}

impl PartialEq for UserSecret {
    fn eq(&self, other: &UserSecret) -> bool {
        self.key() == other.key()
    }
}

impl Eq for UserSecret {}

impl fmt::Debug for UserSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "secret of {:?}", self.key())
    }
}

/// Returns a message with its purpose. The purpose has a fixed end, so no two pairs give the same bytes.
fn signed(purpose: &str, message: &[u8]) -> Vec<u8> {
    [b"decury ", purpose.as_bytes(), &[0], message].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_is_valid_for_its_key_purpose_and_message_only() {
        let (ann, bob) = (UserSecret::from_bytes(&[1; 32]), UserSecret::from_bytes(&[2; 32]));
        let signature = ann.sign("node", b"text");
        assert!(ann.key().verifies("node", b"text", &signature));
        assert!(!bob.key().verifies("node", b"text", &signature));
        assert!(!ann.key().verifies("nod", b"text", &signature));
        assert!(!ann.key().verifies("node", b"next", &signature));
        assert!(!UserKey([0; 32]).verifies("node", b"text", &Signature([0; 32], [0; 32])), "a weak key");
    }

    #[test]
    fn both_users_see_the_same_code_and_others_another_one() {
        let [ann, bob, eve] = [1, 2, 3].map(|n| UserSecret::from_bytes(&[n; 32]).key());
        assert_eq!(ann.safety_code(&bob), bob.safety_code(&ann));
        assert_eq!(ann.safety_code(&bob).len(), 6 * 5 + 5);
        assert_ne!(ann.safety_code(&bob), ann.safety_code(&eve));
    }

    #[test]
    fn a_key_survives_as_text_and_a_secret_as_bytes() {
        let secret = UserSecret::from_bytes(&[7; 32]);
        let key = secret.key();
        assert_eq!(key.to_string().parse(), Ok(key));
        assert_eq!(&key.to_string()[..8], key.short());
        assert_eq!(UserSecret::from_bytes(&secret.to_bytes()).key(), key);
        for bad in ["", "7f", &"ä".repeat(32), &key.to_string()[1..]] {
            assert_eq!(bad.parse::<UserKey>(), Err(BadUserKey), "{bad}");
        }
        assert!(!format!("{secret:?}").contains("070707"));
    }
}
