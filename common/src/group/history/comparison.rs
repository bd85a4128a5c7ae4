//! Finds the senders of which a member lacks messages, when a digest cannot name all that it knows.
//!
//! The requester sorts its senders into buckets, and sends a hash of each. The source lists its senders in the buckets
//! that differ, and the requester marks those whose messages it lacks. So the cost follows what it has missed, not the
//! group's age. Each request repeats the hashes, so the source keeps no state.
//!
//! A larger digest would add hundreds of kilobytes to each `Promise`. The latest 16,384 senders are compared. A member who has missed
//! more joins than that may report a gap falsely, and after 24,576, the others may get his oldest messages again.

use std::collections::BTreeSet;

use crate::base::id::{MemberId, MessageId};
use crate::base::limits::{KNOWN_SENDERS_MAX, PAST_BYTES, SENDER_BUCKETS, STORE_BYTES};
use crate::base::rng::mix;
use crate::membership::{KnownSenders, latest};
use crate::wire::membership::{Comparison, Page};

/// Pages of a store of twice its usual size, with as much again for names, clocks and signatures.
const PAGES_MAX: usize = 4 * STORE_BYTES / PAST_BYTES;

/// The requester's side of a comparison with one source.
#[derive(Clone, Debug)]
pub(super) struct Comparing {
    pub(super) request: Comparison,
    /// For each listed sender, whether the requester lacks messages.
    lacking: Vec<bool>,
    /// Those of them of which it has the first ones.
    pub(super) partly_known: KnownSenders,
    /// Number of pages of messages so far.
    pages: usize,
}

/// The state of a comparison after a page of senders.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Listed {
    /// There is another page to ask for.
    Continues,
    /// The source knows nothing new.
    NoNews,
    /// The listing would never end.
    Invalid,
}

impl Comparing {
    /// Begins a comparison for a member that remembers at most `senders_max` senders.
    ///
    /// Once it has begun to forget, it compares only the later half. Otherwise a source that is a little behind would
    /// bring the forgotten senders back as news.
    pub(super) fn new(known: &KnownSenders, senders_max: usize) -> Comparing {
        let depth = if known.len() < senders_max { senders_max } else { senders_max / 2 };
        let hashes = hashes(latest(known.by_age(), depth)).into_iter().collect();
        let request = Comparison { depth: depth as u32, hashes, page: Page::Senders { skip: 0 } };
        Comparing { request, lacking: Vec::new(), partly_known: KnownSenders::default(), pages: 0 }
    }

    pub(super) fn is_listing(&self) -> bool {
        matches!(self.request.page, Page::Senders { .. })
    }

    /// Handles a page of the source's listing.
    pub(super) fn handle_senders(
        &mut self,
        known: &KnownSenders,
        page: &[(MemberId, u64)],
        more: bool,
    ) -> Listed {
        if (more && page.is_empty()) || self.lacking.len() + page.len() > KNOWN_SENDERS_MAX {
            return Listed::Invalid;
        }
        for &(sender, count) in page {
            let lacks = !known.covers(sender, count);
            self.lacking.push(lacks);
            if lacks && let Some(&count) = known.get(&sender) {
                self.partly_known.note([(sender, count)]);
            }
        }
        if more {
            self.request.page = Page::Senders { skip: self.lacking.len() as u32 };
        } else if self.lacking.contains(&true) {
            let byte = |bits: &[bool]| bits.iter().rev().fold(0, |byte, &bit| byte << 1 | u8::from(bit));
            self.request.page =
                Page::Messages { lacking: self.lacking.chunks(8).map(byte).collect(), after: None };
        } else {
            return Listed::NoNews;
        }
        Listed::Continues
    }

    /// Makes the next page of messages begin after this one. Returns false if no store has so many pages.
    pub(super) fn continue_after(&mut self, last: MessageId) -> bool {
        if let Page::Messages { after, .. } = &mut self.request.page {
            *after = Some(last);
        }
        self.pages += 1;
        self.pages <= PAGES_MAX
    }
}

/// Returns the source's entries in the buckets that differ, the oldest first.
pub(super) fn listing(known: &[(MemberId, u64)], comparison: &Comparison) -> Vec<(MemberId, u64)> {
    let compared = latest(known, comparison.depth as usize);
    let own = hashes(compared);
    let differs = |bucket: usize| comparison.hashes.get(bucket) != Some(&own[bucket]);
    compared.iter().copied().filter(|&(sender, _)| differs(bucket(sender))).collect()
}

/// Returns the senders of a listing whose bits are set.
pub(super) fn marked(listing: &[(MemberId, u64)], bits: &[u8]) -> BTreeSet<MemberId> {
    let bits = bits.iter().flat_map(|byte| (0..8).map(move |bit| byte >> bit & 1 == 1));
    listing.iter().zip(bits).filter_map(|(&(sender, _), is_set)| is_set.then_some(sender)).collect()
}

/// Hashes each bucket. The order of the entries does not count, because members learn of senders in different orders.
fn hashes(entries: &[(MemberId, u64)]) -> [u64; SENDER_BUCKETS] {
    let mut hashes = [0; SENDER_BUCKETS];
    for &(sender, count) in entries {
        hashes[bucket(sender)] ^= mix(hash(sender) ^ count);
    }
    hashes
}

fn bucket(sender: MemberId) -> usize {
    (hash(sender) % SENDER_BUCKETS as u64) as usize
}

fn hash(sender: MemberId) -> u64 {
    mix(mix(sender.incarnation.0) ^ u64::from(sender.join))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::Incarnation;
    use crate::base::limits::KNOWN_MAX;
    use crate::base::rng::Rng;

    fn sender(number: u64) -> MemberId {
        MemberId { incarnation: Incarnation(number / 3), join: (number % 3) as u32 }
    }

    fn known(senders: std::ops::Range<u64>) -> KnownSenders {
        senders.map(|number| (sender(number), 6)).collect()
    }

    /// Returns the length of the listing, and the senders whose messages the source then sends.
    fn compare(
        requester: &KnownSenders,
        source: &KnownSenders,
        senders_max: usize,
    ) -> (usize, BTreeSet<MemberId>) {
        let mut comparing = Comparing::new(requester, senders_max);
        loop {
            let sent = postcard::to_stdvec(&comparing.request).unwrap();
            let request: Comparison = postcard::from_bytes(&sent).unwrap();
            let listing = listing(source.by_age(), &request);
            let rest = match request.page {
                Page::Senders { skip } => &listing[skip as usize..],
                Page::Messages { lacking, .. } => return (listing.len(), marked(&listing, &lacking)),
            };
            let page = &rest[..rest.len().min(37)];
            if comparing.handle_senders(requester, page, page.len() < rest.len()) == Listed::NoNews {
                return (listing.len(), BTreeSet::new());
            }
        }
    }

    #[test]
    fn exactly_the_senders_with_missing_messages_are_found() {
        for seed in 0..100 {
            let mut rng = Rng::from_seed(seed);
            let mut draw = |number| (sender(number), if rng.chance(1, 1 + seed) { rng.below(9) } else { 4 });
            let requester: KnownSenders = (0..400).map(&mut draw).collect();
            let source: KnownSenders = (0..400).rev().map(&mut draw).collect();
            let lacking = source.keys().copied().filter(|sender| requester.get(sender) < source.get(sender));
            assert_eq!(compare(&requester, &source, 1_000).1, lacking.collect(), "seed {seed}");
        }
    }

    #[test]
    fn the_listing_grows_with_the_difference() {
        assert_eq!(compare(&known(0..5_000), &known(0..5_000), KNOWN_SENDERS_MAX).0, 0);
        assert!(compare(&known(0..5_000), &known(0..5_001), KNOWN_SENDERS_MAX).0 < 64);
    }

    #[test]
    fn forgotten_senders_do_not_return_from_a_source_that_is_behind() {
        assert_eq!(compare(&known(50..150), &known(0..100), 100).1, BTreeSet::new());
    }

    #[test]
    fn a_listing_without_an_end_is_refused() {
        let nothing = KnownSenders::default();
        let mut comparing = Comparing::new(&nothing, KNOWN_SENDERS_MAX);
        assert_eq!(comparing.handle_senders(&nothing, &[], true), Listed::Invalid);
        let page = vec![(sender(1), 1); KNOWN_MAX];
        for _ in 0..KNOWN_SENDERS_MAX / KNOWN_MAX {
            assert_eq!(comparing.handle_senders(&nothing, &page, true), Listed::Continues);
        }
        assert_eq!(comparing.handle_senders(&nothing, &page, true), Listed::Invalid);
    }
}
