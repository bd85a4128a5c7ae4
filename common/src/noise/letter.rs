//! Letters: texts that only their receiver can read, for users who are away.
//!
//! Noise's pattern X agrees on a key with a single message. It proves the sender, and needs nothing but the receiver's
//! public key. The text follows under that key, so its length is not limited.

use super::{HandshakePattern, HandshakeSetup, TAG, TrafficKey};
use crate::identity::{UserKey, UserSecret};

/// Bytes by which sealing makes a text longer: the handshake's message, and a tag.
pub const LETTER_OVERHEAD: usize = OPENING + TAG;
/// Length of the handshake's message: a key, another one with a tag, and a last tag.
const OPENING: usize = 32 + 32 + TAG + TAG;

/// Seals a text for a user. Both names belong to the letter: it opens under no others.
///
/// The same text gives the same letter, so its parts may come from several attempts to send it. The random bytes of the
/// handshake follow from the sender's secret and the content.
pub fn seal_letter(from: &UserSecret, to: UserKey, names: &str, text: &[u8]) -> Option<Vec<u8>> {
    let random = from.derive("letter", &[&to.0, names.as_bytes(), &[0], text].concat());
    let keys = from.exchange_keys();
    let pattern = HandshakePattern::OneWay;
    let setup = HandshakeSetup { pattern, keys: &keys, random, prologue: names.as_bytes() };
    let mut handshake = setup.initiate(Some(&to.exchange_key()?))?;
    let mut letter = handshake.write(&())?;
    let (key, _) = handshake.finish()?;
    let mut body = text.to_vec();
    let tag = key.seal(0, &mut body)?;
    letter.extend(body);
    letter.extend(tag);
    Some(letter)
}

/// Opens a letter, if the user `from` has sealed it for this one, under these names.
pub fn open_letter(to: &UserSecret, from: UserKey, names: &str, letter: &[u8]) -> Option<Vec<u8>> {
    let (opening, sealed) = letter.split_at_checked(OPENING)?;
    let keys = to.exchange_keys();
    let pattern = HandshakePattern::OneWay;
    let setup = HandshakeSetup { pattern, keys: &keys, random: [0; 32], prologue: names.as_bytes() };
    let mut handshake = setup.respond()?;
    handshake.read::<()>(opening)?;
    let is_from = handshake.peer() == from.exchange_key();
    let (key, _): (TrafficKey, TrafficKey) = handshake.finish().filter(|_| is_from)?;
    key.open(0, &mut sealed.to_vec()).map(|text| text.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All letters use the same nonce, so two texts must never share a key.
    #[test]
    fn another_text_gets_another_key() {
        let [ann, bob] = [1, 2].map(|n| UserSecret::from_bytes(&[n; 32]));
        let [one, other] =
            [b"yes", b"no!"].map(|text| seal_letter(&ann, bob.key(), "ann bob", text).unwrap());
        assert_ne!(one[..OPENING], other[..OPENING]);
    }

    #[test]
    fn a_letter_opens_for_its_receiver_and_names_its_sender() {
        let [ann, bob, eve] = [1, 2, 3].map(|n| UserSecret::from_bytes(&[n; 32]));
        for text in [&b""[..], b"hello", &[7; 70_000]] {
            let letter = seal_letter(&ann, bob.key(), "ann bob", text).unwrap();
            assert_eq!(seal_letter(&ann, bob.key(), "ann bob", text).as_ref(), Some(&letter));
            assert_eq!(letter.len(), text.len() + LETTER_OVERHEAD);
            assert_eq!(open_letter(&bob, ann.key(), "ann bob", &letter).as_deref(), Some(text));
            assert_eq!(open_letter(&eve, ann.key(), "ann bob", &letter), None, "another receiver");
            assert_eq!(open_letter(&bob, eve.key(), "ann bob", &letter), None, "another sender");
            assert_eq!(open_letter(&bob, ann.key(), "eve bob", &letter), None, "another name");
            for change in (0..letter.len()).step_by(letter.len() / 100 + 1) {
                let mut changed = letter.clone();
                changed[change] ^= 1;
                assert_eq!(open_letter(&bob, ann.key(), "ann bob", &changed), None, "byte {change}");
            }
            assert_eq!(open_letter(&bob, ann.key(), "ann bob", &letter[..OPENING - 1]), None);
        }
    }
}
