//! The token of a closed tracker, and the proof that a client holds it.
//!
//! The proof is an HMAC-SHA-256 of the client's public key followed by the tracker's. The HMAC's key is the first 16 bytes
//! of the SHA-256 of `decury tracker token` followed by the token's text.

use std::fmt;
use std::str::FromStr;

use ring::{digest, hmac};
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The secret that admits its holders to a closed tracker. Parse it from the text that the operator has chosen.
///
/// It is a hash of that text, so that every token takes the same room in an invitation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TrackerToken([u8; 16]);

/// The text of a token is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the token is empty")]
#[non_exhaustive]
pub struct EmptyToken;

/// The proof that a client holds a token. It is worth nothing to another client, or at a tracker with another key.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenProof([u8; 32]);

/// The public keys that the two ends of a stream have proved. Only streams in tests have none.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StreamEnds {
    pub(crate) client: Option<[u8; 32]>,
    pub(crate) tracker: Option<[u8; 32]>,
}

impl TrackerToken {
    /// Restores a token from the bytes that [`TrackerToken::to_bytes`] returned.
    pub fn from_bytes(bytes: [u8; 16]) -> TrackerToken {
        TrackerToken(bytes)
    }

    /// Returns the bytes to store or to pass on. They are as secret as the text.
    pub fn to_bytes(self) -> [u8; 16] {
        self.0
    }

    pub(crate) fn prove(self, ends: StreamEnds) -> TokenProof {
        let mut proof = [0; 32];
        proof.copy_from_slice(hmac::sign(&self.for_proofs(), &ends.to_bytes()).as_ref());
        TokenProof(proof)
    }

    /// Whether the client holds this token. The comparison takes constant time.
    pub(crate) fn accepts(self, ends: StreamEnds, proof: &TokenProof) -> bool {
        hmac::verify(&self.for_proofs(), &ends.to_bytes(), &proof.0).is_ok()
    }

    fn for_proofs(self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, &self.0)
    }
}

impl StreamEnds {
    fn to_bytes(self) -> Vec<u8> {
        [self.client, self.tracker].map(Option::unwrap_or_default).concat()
    }
}

impl FromStr for TrackerToken {
    type Err = EmptyToken;

    /// Spaces, line ends and byte order marks around the text do not count.
    fn from_str(text: &str) -> Result<TrackerToken, EmptyToken> {
        let text = text.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
        if text.is_empty() {
            return Err(EmptyToken);
        }
        let hash = digest::digest(&digest::SHA256, &[b"decury tracker token", text.as_bytes()].concat());
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hash.as_ref()[..16]);
        Ok(TrackerToken(bytes))
    }
}

impl fmt::Debug for TrackerToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TrackerToken")
    }
}

impl fmt::Debug for TokenProof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenProof")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ends(client: u8, tracker: u8) -> StreamEnds {
        StreamEnds { client: Some([client; 32]), tracker: Some([tracker; 32]) }
    }

    #[test]
    fn a_proof_is_for_one_token_one_client_and_one_tracker() {
        let [token, other] = ["sesame", "Sesame"].map(|text| text.parse::<TrackerToken>().unwrap());
        let proof = token.prove(ends(1, 2));
        assert!(token.accepts(ends(1, 2), &proof) && !other.accepts(ends(1, 2), &proof));
        assert!([ends(3, 2), ends(1, 3), ends(2, 1)].iter().all(|ends| !token.accepts(*ends, &proof)));
        assert_eq!(format!("{token:?} {proof:?}"), "TrackerToken TokenProof");
    }

    #[test]
    fn a_text_gives_the_same_token_in_every_version() {
        let token = TrackerToken(0x973452c962ba670cfd0c82fddad21bd5_u128.to_be_bytes());
        assert_eq!(["sesame", "\u{feff} sesame\r\n"].map(str::parse), [Ok(token); 2]);
        assert_eq!(" \r\n".parse::<TrackerToken>(), Err(EmptyToken));
    }
}
