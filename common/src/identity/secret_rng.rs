//! Random numbers for keys.

use chacha20::ChaCha20Rng;
use rand_core::{Rng as _, SeedableRng};

/// A cryptographic random number generator. The system's randomness seeds it once, or a simulation does.
pub struct SecretRng(ChaCha20Rng);

impl SecretRng {
    /// Creates the generator for `seed`. Only its owner may know the seed.
    pub fn from_seed(seed: [u8; 32]) -> SecretRng {
        SecretRng(ChaCha20Rng::from_seed(seed))
    }

    /// Fills `bytes` with random ones.
    pub fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }

    /// Returns random bytes.
    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        bytes
    }

    /// Creates a generator whose sequence reveals nothing about this one's.
    pub fn fork(&mut self) -> SecretRng {
        SecretRng::from_seed(self.bytes())
    }
}

/// A clone repeats the sequence, as a copy of a simulated node must.
impl Clone for SecretRng {
    fn clone(&self) -> SecretRng {
        SecretRng(ChaCha20Rng::deserialize_state(&self.0.serialize_state()))
    }
}

impl std::fmt::Debug for SecretRng {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SecretRng")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_gives_the_key_stream_of_chacha20_also_in_a_clone() {
        let mut rng = SecretRng::from_seed([0; 32]);
        assert_eq!(rng.bytes(), [0x76, 0xb8, 0xe0]);
        // The rest of a word is dropped.
        assert_eq!(rng.clone().bytes(), [0xa0, 0xf1, 0x3d, 0x90]);
        assert_eq!(rng.clone().bytes::<300>(), rng.bytes());
    }
}
