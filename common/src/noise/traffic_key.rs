//! The cipher of all sessions, behind one small type, so that it can be replaced.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};

/// Bytes by which sealing makes data longer.
pub const TAG: usize = 16;

/// A key for one direction of a session.
#[derive(Clone, Debug)]
pub struct TrafficKey(LessSafeKey);

impl TrafficKey {
    /// Returns `None` if the cipher refuses the key, which it does for no key of this length.
    pub fn new(key: &[u8; 32]) -> Option<TrafficKey> {
        UnboundKey::new(&AES_256_GCM, key).ok().map(|key| TrafficKey(LessSafeKey::new(key)))
    }

    /// Encrypts `body` in place and returns the tag that proves it.
    ///
    /// Each counter may be used once only.
    pub fn seal(&self, counter: u64, body: &mut [u8]) -> Option<[u8; TAG]> {
        let tag = self.0.seal_in_place_separate_tag(nonce(counter), Aad::empty(), body).ok()?;
        tag.as_ref().try_into().ok()
    }

    /// Decrypts a body with its tag in place. Returns `None` if it was changed, or sealed with another counter.
    pub fn open<'a>(&self, counter: u64, body: &'a mut [u8]) -> Option<&'a mut [u8]> {
        self.0.open_in_place(nonce(counter), Aad::empty(), body).ok()
    }
}

fn nonce(counter: u64) -> Nonce {
    let mut bytes = [0; 12];
    bytes[4..].copy_from_slice(&counter.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_sealed_opens() {
        let key = TrafficKey::new(&[7; 32]).unwrap();
        let mut sealed = b"text".to_vec();
        let tag = key.seal(3, &mut sealed).unwrap();
        sealed.extend(tag);
        let opens = |key: &TrafficKey, counter, change: usize| {
            let mut body = sealed.clone();
            body.iter_mut().skip(change).take(1).for_each(|byte| *byte ^= 1);
            key.open(counter, &mut body).map(|text| text.to_vec())
        };
        assert_eq!(opens(&key, 3, usize::MAX), Some(b"text".to_vec()));
        assert_eq!(opens(&key, 4, usize::MAX), None);
        assert_eq!(opens(&TrafficKey::new(&[8; 32]).unwrap(), 3, usize::MAX), None);
        for change in 0..sealed.len() {
            assert_eq!(opens(&key, 3, change), None, "byte {change}");
        }
    }
}
