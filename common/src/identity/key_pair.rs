//! A key pair for handshakes.

use std::fmt;

use x25519_dalek::{PublicKey, StaticSecret};

/// An X25519 key pair. Its copies are erased from memory when they are dropped.
#[derive(Clone)]
pub struct KeyPair {
    secret: StaticSecret,
    /// Computing it from the secret takes longer than a tracker needs for a request.
    public: [u8; 32],
}

impl KeyPair {
    /// Restores a pair from the bytes that [`KeyPair::to_bytes`] returned, or creates one from 32 random bytes.
    pub fn from_bytes(bytes: [u8; 32]) -> KeyPair {
        let secret = StaticSecret::from(bytes);
        KeyPair { public: PublicKey::from(&secret).to_bytes(), secret }
    }

    /// Returns the secret, for storage.
    pub fn to_bytes(&self) -> [u8; 32] {
        self.secret.to_bytes()
    }

    /// Returns the public key.
    pub fn public(&self) -> [u8; 32] {
        self.public
    }
}

impl fmt::Debug for KeyPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeyPair")
    }
}
