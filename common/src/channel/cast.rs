//! Seals and opens casts: datagrams that go to all members of a view at once, by IP multicast.
//!
//! A cast is sealed like any datagram, with a key that all its receivers know. So each of them could forge one, and a tag for
//! each receiver follows (`cast_tag.rs`).

use subtle::ConstantTimeEq as _;

use super::cast_tag::tag;
use super::replay_window::ReplayWindow;
use crate::base::limits::{CAST_TAG, CHANNEL_OVERHEAD};
use crate::identity::SecretRng;
use crate::machine::Transmit;
use crate::noise::TrafficKey;
use crate::wire::cast::CastKey;
use crate::wire::{DatagramKind, Header};

/// One member's keys for its own casts.
#[derive(Clone, Debug)]
pub struct CastSealer {
    cipher: TrafficKey,
    counter: u64,
    /// Each receiver's keys, in the order of their tags. One that has not been sent its keys gets no tag.
    receivers: Vec<(CastKey, Option<TrafficKey>)>,
    copy: Vec<u8>,
    id: u32,
}

/// One member's keys for the casts of another.
#[derive(Clone, Debug)]
pub struct CastOpener {
    id: u32,
    cipher: TrafficKey,
    own: TrafficKey,
    copy: Vec<u8>,
    window: ReplayWindow,
}

impl CastSealer {
    /// Draws keys for this many receivers.
    pub fn new(id: u32, receivers: usize, rng: &mut SecretRng) -> Option<CastSealer> {
        let shared = rng.bytes();
        let receivers = (0..receivers).map(|_| (CastKey { id, shared, own: rng.bytes() }, None)).collect();
        Some(CastSealer { cipher: TrafficKey::new(&shared)?, counter: 0, receivers, copy: Vec::new(), id })
    }

    /// Returns the number of these keys.
    pub fn id(&self) -> u32 {
        self.id
    }

    /// Returns the keys of the receiver whose tag has this place, and gives it tags from now on.
    pub(crate) fn key(&mut self, place: usize) -> CastKey {
        let (key, tag_key) = &mut self.receivers[place];
        if tag_key.is_none() {
            *tag_key = TrafficKey::new(&key.own);
        }
        key.clone()
    }

    /// Seals datagrams that end with room for the cipher's tag, and adds the receivers' tags.
    pub fn seal(&mut self, mut plain: Transmit) -> Option<Transmit> {
        let tags = self.receivers.len() * CAST_TAG;
        let mut bytes = Vec::with_capacity(plain.bytes.len() + plain.datagrams().count() * tags);
        for datagram in plain.datagrams_mut() {
            let counter = self.counter;
            self.counter += 1;
            self.encrypt(counter, datagram)?;
            bytes.extend_from_slice(datagram);
            for (_, key) in &self.receivers {
                let tag = match key {
                    Some(key) => tag(key, counter, datagram, &mut self.copy)?,
                    None => [0; CAST_TAG],
                };
                bytes.extend_from_slice(&tag);
            }
        }
        Some(Transmit { to: plain.to, bytes, segment: plain.segment.map(|segment| segment + tags) })
    }

    fn encrypt(&self, counter: u64, datagram: &mut [u8]) -> Option<()> {
        let (header, body) = datagram.split_at_mut_checked(Header::LEN)?;
        let (body, room) = body.split_last_chunk_mut()?;
        Header::write_sealed(header, self.id, counter);
        header[Header::KIND] = DatagramKind::Cast as u8;
        *room = self.cipher.seal(counter, body)?;
        Some(())
    }

    /// Returns one of these casts as it would be without protection.
    pub fn reveal(&self, cast: &[u8]) -> Option<Vec<u8>> {
        let (id, counter) =
            Header::sealed(cast).filter(|_| cast[Header::KIND] == DatagramKind::Cast as u8)?;
        let mut plain = cast[..cast.len().checked_sub(self.receivers.len() * CAST_TAG)?].to_vec();
        let body = plain.get_mut(Header::LEN..).filter(|_| id == self.id)?;
        let frames = self.cipher.open(counter, body)?.len();
        plain.truncate(Header::LEN + frames);
        plain[Header::KIND] = DatagramKind::Plain as u8;
        Some(plain)
    }

    /// Returns what a receiver can make of one of these casts: the frames of `plain`, with the tags of the original.
    pub fn forge(&self, cast: &[u8], mut plain: Vec<u8>) -> Option<Vec<u8>> {
        plain.resize(plain.len() + CHANNEL_OVERHEAD, 0);
        self.encrypt(Header::sealed(cast)?.1, &mut plain)?;
        plain.extend_from_slice(&cast[cast.len().checked_sub(self.receivers.len() * CAST_TAG)?..]);
        Some(plain)
    }
}

impl CastOpener {
    /// Prepares the keys that a sender has passed.
    pub(crate) fn new(key: &CastKey) -> Option<CastOpener> {
        Some(CastOpener {
            id: key.id,
            cipher: TrafficKey::new(&key.shared)?,
            own: TrafficKey::new(&key.own)?,
            copy: Vec::new(),
            window: ReplayWindow::new(),
        })
    }

    /// Returns the number of these keys.
    pub fn id(&self) -> u32 {
        self.id
    }

    /// Decrypts a cast in place and returns its frames. This receiver's tag has this place among so many.
    ///
    /// Returns `None` if it was forged, changed or opened before.
    pub fn open<'a>(&mut self, cast: &'a mut [u8], place: usize, receivers: usize) -> Option<&'a [u8]> {
        let (_, counter) = Header::sealed(cast)?;
        let (datagram, tags) = cast.split_at_mut_checked(cast.len().checked_sub(receivers * CAST_TAG)?)?;
        if !self.window.is_new(counter) {
            return None;
        }
        let expected = tag(&self.own, counter, datagram, &mut self.copy)?;
        if !bool::from(tags.chunks(CAST_TAG).nth(place)?.ct_eq(&expected)) {
            return None;
        }
        let frames = self.cipher.open(counter, datagram.get_mut(Header::LEN..)?)?;
        self.window.note(counter);
        Some(frames)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::Incarnation;
    use crate::base::rng::Rng;
    use crate::wire::{Frame, Packer};

    fn cast(sealer: &mut CastSealer, frame: &Frame<'_>) -> Vec<u8> {
        let mut packer = Packer::new(Header { from: Incarnation(1), to: None, hops: 0 });
        assert!(packer.push(frame));
        sealer.seal(packer.transmit_to_seal(([192, 0, 2, 1], 0).into())).unwrap().bytes
    }

    #[test]
    fn each_receiver_opens_a_cast_once_and_cannot_forge_one() {
        let mut sealer = CastSealer::new(7, 3, &mut SecretRng::from_seed([1; 32])).unwrap();
        let keys = [0, 1, 2].map(|place| sealer.key(place));
        let (genuine, other) = (cast(&mut sealer, &Frame::Buffer(1)), cast(&mut sealer, &Frame::Buffer(2)));
        let forged = sealer.forge(&genuine, sealer.reveal(&other).unwrap()).unwrap();
        assert_eq!(
            sealer.reveal(&forged).unwrap()[Header::LEN..],
            sealer.reveal(&other).unwrap()[Header::LEN..]
        );
        for (place, key) in keys.iter().enumerate() {
            let mut opener = CastOpener::new(key).unwrap();
            assert_eq!(opener.open(&mut forged.clone(), place, 3), None);
            assert_eq!(opener.open(&mut genuine.clone(), (place + 1) % 3, 3), None);
            assert!(opener.open(&mut genuine.clone(), place, 3).is_some());
            assert_eq!(opener.open(&mut genuine.clone(), place, 3), None);
        }
    }

    #[test]
    fn no_changed_or_shortened_cast_opens() {
        let (mut rng, mut sealer) =
            (Rng::from_seed(1), CastSealer::new(7, 1, &mut SecretRng::from_seed([1; 32])).unwrap());
        let mut opener = CastOpener::new(&sealer.key(0)).unwrap();
        let genuine = cast(&mut sealer, &Frame::CastProbe);
        for at in 0..genuine.len() {
            let mut changed = genuine.clone();
            changed[at] ^= 1 << rng.below(8);
            assert_eq!(opener.open(&mut changed, 0, 1), None, "byte {at}");
            assert_eq!(opener.open(&mut genuine[..at].to_vec(), 0, 1), None, "{at} bytes");
        }
    }
}
