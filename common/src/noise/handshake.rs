//! One side of a handshake.

use std::fmt;

use serde::{Deserialize, Serialize};
use snow::params::{CipherChoice, DHChoice, HashChoice, NoiseParams};
use snow::resolvers::{CryptoResolver, DefaultResolver, RingResolver};
use snow::types::{Cipher, Dh, Hash, Random};
use snow::{Builder, HandshakeState};

use super::TrafficKey;
use crate::base::version::Capabilities;
use crate::identity::{KeyPair, SecretRng};

/// Largest message of a handshake, in bytes.
const MESSAGE_MAX: usize = 512;

/// The keys that are known at the beginning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandshakePattern {
    /// Noise's IK: the initiator knows the responder's key. Two messages.
    KnownResponder,
    /// Noise's XX: each side learns the other one's key. Three messages.
    Strangers,
    /// Noise's X: the initiator knows the responder's key, and gets no answer. One message.
    OneWay,
}

/// The beginning of a handshake.
#[derive(Clone, Copy, Debug)]
pub struct HandshakeSetup<'a> {
    /// The keys that are known at the beginning.
    pub pattern: HandshakePattern,
    /// This side's keys.
    pub keys: &'a KeyPair,
    /// Random bytes, never used for another handshake. The same bytes give the same messages.
    pub random: [u8; 32],
    /// The facts that both sides must agree on before they begin.
    pub prologue: &'a [u8],
}

/// One side of a handshake under way.
pub struct Handshake(HandshakeState);

impl HandshakeSetup<'_> {
    /// Begins as the initiator. `responder` is the other side's key, if the pattern needs it.
    pub fn initiate(self, responder: Option<&[u8; 32]>) -> Option<Handshake> {
        let secret = self.keys.to_bytes();
        let mut builder = self.builder(&secret)?;
        if let Some(responder) = responder {
            builder = builder.remote_public_key(responder).ok()?;
        }
        builder.build_initiator().ok().map(Handshake)
    }

    /// Begins as the responder.
    pub fn respond(self) -> Option<Handshake> {
        let secret = self.keys.to_bytes();
        self.builder(&secret)?.build_responder().ok().map(Handshake)
    }

    fn builder<'b>(&self, secret: &'b [u8; 32]) -> Option<Builder<'b>>
    where
        Self: 'b,
    {
        let pattern = match self.pattern {
            HandshakePattern::KnownResponder => "Noise_IK_25519_AESGCM_SHA256",
            HandshakePattern::Strangers => "Noise_XX_25519_AESGCM_SHA256",
            HandshakePattern::OneWay => "Noise_X_25519_AESGCM_SHA256",
        };
        let params: NoiseParams = pattern.parse().ok()?;
        let builder = Builder::with_resolver(params, Box::new(SeededResolver(self.random)));
        builder.prologue(self.prologue).ok()?.local_private_key(secret).ok()
    }
}

impl Handshake {
    /// Returns the next message, with this payload.
    pub fn write(&mut self, payload: &impl Serialize) -> Option<Vec<u8>> {
        self.write_announcing(payload, Capabilities::NONE)
    }

    /// Returns the next message, with capabilities behind the payload.
    pub fn write_announcing(&mut self, payload: &impl Serialize, ours: Capabilities) -> Option<Vec<u8>> {
        let mut payload = postcard::to_stdvec(payload).ok()?;
        if ours != Capabilities::NONE {
            payload = postcard::to_extend(&ours, payload).ok()?;
        }
        let mut message = vec![0; MESSAGE_MAX];
        let len = self.0.write_message(&payload, &mut message).ok()?;
        message.truncate(len);
        Some(message)
    }

    /// Reads the other side's next message, and returns its payload. A wrong message changes nothing.
    pub fn read<T: for<'de> Deserialize<'de>>(&mut self, message: &[u8]) -> Option<T> {
        self.read_announced(message).map(|(payload, _)| payload)
    }

    /// Reads like [`Handshake::read`], and also returns the capabilities behind the payload.
    ///
    /// Further bytes are ignored, so that later versions can add more.
    pub fn read_announced<T: for<'de> Deserialize<'de>>(
        &mut self,
        message: &[u8],
    ) -> Option<(T, Capabilities)> {
        let mut payload = [0; MESSAGE_MAX];
        if message.len() > MESSAGE_MAX {
            return None;
        }
        let len = self.0.read_message(message, &mut payload).ok()?;
        let (payload, rest) = postcard::take_from_bytes(&payload[..len]).ok()?;
        Some((payload, postcard::from_bytes(rest).unwrap_or_default()))
    }

    /// Returns the other side's key, once it has proved that it owns it.
    pub fn peer(&self) -> Option<[u8; 32]> {
        self.0.get_remote_static()?.try_into().ok()
    }

    /// Ends the handshake after the last message. Returns the initiator's key for sending, then the responder's.
    pub fn finish(&mut self) -> Option<(TrafficKey, TrafficKey)> {
        if !self.0.is_handshake_finished() {
            return None;
        }
        let (initiator, responder) = self.0.dangerously_get_raw_split();
        Some((TrafficKey::new(&initiator)?, TrafficKey::new(&responder)?))
    }
}

impl fmt::Debug for Handshake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Handshake")
    }
}

/// Gives a handshake its algorithms: those of `ring` where it has them, and randomness from a seed.
struct SeededResolver([u8; 32]);

impl CryptoResolver for SeededResolver {
    fn resolve_rng(&self) -> Option<Box<dyn Random>> {
        Some(Box::new(SecretRng::from_seed(self.0)))
    }

    fn resolve_dh(&self, choice: &DHChoice) -> Option<Box<dyn Dh>> {
        DefaultResolver.resolve_dh(choice)
    }

    fn resolve_hash(&self, choice: &HashChoice) -> Option<Box<dyn Hash>> {
        RingResolver.resolve_hash(choice)
    }

    fn resolve_cipher(&self, choice: &CipherChoice) -> Option<Box<dyn Cipher>> {
        RingResolver.resolve_cipher(choice)
    }
}

impl Random for SecretRng {
    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), snow::Error> {
        self.fill(bytes);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    /// Returns what a responder reads in a first message.
    fn passed(write: impl FnOnce(&mut Handshake) -> Option<Vec<u8>>) -> Option<(u8, Capabilities)> {
        let keys = &KeyPair::from_bytes([1; 32]);
        let setup =
            HandshakeSetup { pattern: HandshakePattern::Strangers, keys, random: [2; 32], prologue: b"" };
        let message = write(&mut setup.initiate(None)?)?;
        setup.respond()?.read_announced(&message)
    }

    #[test]
    fn capabilities_are_optional_and_any_bytes_may_follow_them() {
        assert_eq!(passed(|side| side.write(&7_u8)), Some((7, Capabilities::NONE)));
        let mut rng = Rng::from_seed(1);
        for _ in 0..50 {
            let ours = Capabilities::numbered(rng.below(64) as u32);
            let more = rng.bits().to_le_bytes();
            assert_eq!(passed(|side| side.write_announcing(&7_u8, ours)), Some((7, ours)));
            assert_eq!(passed(|side| side.write(&(7_u8, ours, more))), Some((7, ours)));
            assert_eq!(passed(|side| side.write(&(7_u8, more, more))).map(|(payload, _)| payload), Some(7));
        }
    }
}
