//! The tag that proves a cast's sender to one receiver.
//!
//! The cipher's own tag cannot do that, since every receiver has its key. So each receiver has a further key, which only the sender
//! shares, as in PBFT (Castro and Liskov, 1999).

use ring::{digest, hmac};

use crate::base::limits::{CAST_MAX, CAST_TAG};
use crate::noise::TrafficKey;

/// How a receiver's tags are computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TagKind {
    /// AES-GCM's tag under the datagram's counter. It takes a fifth of the time of a hash, or less.
    Gmac,
    /// An HMAC of the datagram's SHA-256 hash, for releases 0.3.0 and 0.4.0.
    Hmac,
}

/// The key of one receiver's tags.
#[derive(Clone, Debug)]
pub(super) enum TagKey {
    Gmac(Box<TrafficKey>),
    Hmac(hmac::Key),
}

/// A sealed datagram, with its hash once a tag has needed that.
pub(super) struct Tagged<'a> {
    datagram: &'a [u8],
    counter: u64,
    hash: Option<digest::Digest>,
    /// `ring` reads associated data block by block, so encrypting a copy is the faster way to a tag.
    copy: &'a mut Vec<u8>,
}

impl TagKey {
    pub(super) fn new(kind: TagKind, key: &[u8; 32]) -> Option<TagKey> {
        Some(match kind {
            TagKind::Gmac => TagKey::Gmac(Box::new(TrafficKey::new(key)?)),
            TagKind::Hmac => TagKey::Hmac(hmac::Key::new(hmac::HMAC_SHA256, key)),
        })
    }
}

impl<'a> Tagged<'a> {
    /// A sender must use each counter for one datagram only. A receiver shows no one the tags that it computes.
    pub(super) fn new(datagram: &'a [u8], counter: u64, copy: &'a mut Vec<u8>) -> Option<Tagged<'a>> {
        (datagram.len() <= CAST_MAX).then_some(Tagged { datagram, counter, hash: None, copy })
    }

    pub(super) fn tag(&mut self, key: &TagKey) -> Option<[u8; CAST_TAG]> {
        match key {
            TagKey::Gmac(key) => {
                // With one byte before the header, a padded datagram has only whole blocks, which the cipher takes faster.
                self.copy.clear();
                self.copy.push(0);
                self.copy.extend_from_slice(self.datagram);
                key.seal(self.counter, self.copy)?.first_chunk().copied()
            }
            TagKey::Hmac(key) => {
                let hash = self.hash.get_or_insert_with(|| digest::digest(&digest::SHA256, self.datagram));
                hmac::sign(key, hash.as_ref()).as_ref().first_chunk().copied()
            }
        }
    }
}
