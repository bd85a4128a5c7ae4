//! A member that forges IP multicast: it changes the messages in another member's cast, and seals it again.
//!
//! It has the key of the cipher, as every receiver does. Its copy arrives before the original.

use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::Endpoint;
use decury::wire::multicast::DataFrame;
use decury::wire::{Frame, Packer, Unpacker};

/// Forges some of the casts until a set time.
#[derive(Clone, Debug)]
pub(super) struct CastForger {
    rng: Rng,
    until: Instant,
    one_in: u64,
}

impl CastForger {
    pub(super) fn new(rng: Rng, until: Instant, one_in: u64) -> CastForger {
        CastForger { rng, until, one_in }
    }

    /// Returns a forged copy of a cast that `sender` has just sealed, if it is to have one.
    pub(super) fn forge(&mut self, now: Instant, sender: &Endpoint, cast: &[u8]) -> Option<Vec<u8>> {
        if now >= self.until || !self.rng.chance(1, self.one_in) {
            return None;
        }
        let (sealer, plain) =
            sender.cast_sealers().find_map(|sealer| Some((sealer, sealer.reveal(cast)?)))?;
        let (header, mut frames) = Unpacker::new(&plain).ok()?;
        let mut packer = Packer::new(header);
        while let Ok(Some((Some(section), frame))) = frames.next_frame() {
            let Frame::Data(data) = frame else { continue };
            let mut payload = data.payload.to_vec();
            *payload.last_mut()? ^= 1;
            packer.push_in(section, &Frame::Data(DataFrame { payload: &payload, ..data }));
        }
        packer.has_frames().then(|| sealer.forge(cast, packer.finish()))?
    }
}
