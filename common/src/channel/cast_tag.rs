//! The tag that proves a cast's sender to one receiver.
//!
//! The cipher's own tag cannot do that, since every receiver has its key. So each receiver has a further key, which only the sender
//! shares, as in PBFT (Castro and Liskov, 1999). The tag is that of AES-GCM, under the datagram's counter.

use crate::base::limits::{CAST_MAX, CAST_TAG};
use crate::noise::TrafficKey;

/// Returns the tag of a sealed datagram for the receiver with this key.
///
/// A sender must use each counter for one datagram only. A receiver shows no one the tags that it computes.
pub(super) fn tag(
    key: &TrafficKey,
    counter: u64,
    datagram: &[u8],
    copy: &mut Vec<u8>,
) -> Option<[u8; CAST_TAG]> {
    if datagram.len() > CAST_MAX {
        return None;
    }
    // `ring` reads associated data block by block, so encrypting a copy is the faster way to a tag. With one byte before the
    // header, a padded datagram has only whole blocks, which the cipher takes faster.
    copy.clear();
    copy.push(0);
    copy.extend_from_slice(datagram);
    key.seal(counter, copy)?.first_chunk().copied()
}
