//! Splits the reading of a range of keys into requests for which etcd counts each key only a few times.
//!
//! etcd counts all keys up to a request's `range_end`, whatever its `limit`. So each request ends about one page ahead.
//! The distance is a guess, which treats keys as binary fractions: as wide as the last full page, and twice as wide
//! after a page that was less than half full. A bad guess costs time, never an entry.

use super::messages::{Base64, Number, Range, RangeAnswer};

/// The state of reading one range.
#[derive(Debug)]
pub(super) struct RangePager {
    /// All keys before this one have been read.
    next: Vec<u8>,
    end: Vec<u8>,
    limit: usize,
    /// The next request ends where adding this bit to `next` leads. Bit 0 is the highest of the first byte.
    bit: usize,
    /// Keys that remain, by the count in the first answer.
    left: Option<usize>,
}

impl RangePager {
    /// Creates the pager for the keys from `start` to before `end`, with at most `limit` entries in an answer.
    pub(super) fn new(Base64(start): Base64, Base64(end): Base64, limit: usize) -> RangePager {
        RangePager { next: start, end, limit, bit: 0, left: None }
    }

    /// Returns the next request, or `None` once all keys are read.
    pub(super) fn request(&self, revision: Number) -> Option<Range> {
        (self.next < self.end).then(|| Range {
            key: Base64(self.next.clone()),
            range_end: Some(Base64(self.request_end())),
            limit: Number(i64::try_from(self.limit).unwrap_or(i64::MAX)),
            revision,
        })
    }

    /// Handles the answer to the last request.
    pub(super) fn handle_answer(&mut self, answer: &RangeAnswer) {
        let read = answer.kvs.len();
        if let (true, Some(first), Some(last)) = (answer.more, answer.kvs.first(), answer.kvs.last()) {
            self.next = [&last.key.0[..], &[0]].concat();
            self.bit = first_difference(&first.key.0, &last.key.0);
        } else {
            self.next = self.request_end();
            self.bit = self.bit.saturating_sub(usize::from(2 * read < self.limit));
        }
        let left = self.left.unwrap_or_else(|| usize::try_from(answer.count.0).unwrap_or(0));
        self.left = Some(left.saturating_sub(read));
    }

    fn request_end(&self) -> Vec<u8> {
        let is_far = self.left.is_some_and(|left| left > self.limit);
        let guess = add_bit(&self.next, self.bit).filter(|guess| is_far && *guess < self.end);
        guess.unwrap_or_else(|| self.end.clone())
    }
}

/// Returns the position of the first bit in which two keys differ, or the length of the shorter one.
fn first_difference(a: &[u8], b: &[u8]) -> usize {
    let equal = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    8 * equal + a.get(equal).zip(b.get(equal)).map_or(0, |(a, b)| (a ^ b).leading_zeros() as usize)
}

/// Adds a bit to a key, and drops the bytes behind that bit. The result is a larger key, or `None` at an overflow.
fn add_bit(key: &[u8], bit: usize) -> Option<Vec<u8>> {
    let mut sum = key.to_vec();
    sum.resize(bit / 8 + 1, 0);
    let mut carry = 0x80_u8 >> (bit % 8);
    for byte in sum.iter_mut().rev() {
        let overflows;
        (*byte, overflows) = byte.overflowing_add(carry);
        carry = u8::from(overflows);
    }
    (carry == 0).then_some(sum)
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::super::messages::Entry;
    use super::*;

    /// Reads sorted keys as from etcd, and checks that each comes once. Returns the requests and the keys counted.
    fn read_all(keys: &[Vec<u8>], limit: usize) -> (usize, usize) {
        let mut pager = RangePager::new(Base64(vec![0]), Base64(vec![255; 8]), limit);
        let (mut read, mut requests, mut counted) = (Vec::new(), 0, 0);
        // A request finds a key, or the next one is twice as wide.
        let bits = 8 * keys.iter().map(Vec::len).max().unwrap_or(0);
        let requests_max = (keys.len() + 1) * (bits + 3);
        while let Some(Range { key, range_end, .. }) = pager.request(Number(0)) {
            let [from, to] =
                [key, range_end.unwrap()].map(|Base64(at)| keys.partition_point(|key| *key < at));
            let page = keys[from..to].iter().take(limit);
            let kvs =
                page.clone().map(|key| Entry { key: Base64(key.clone()), ..Entry::default() }).collect();
            let (more, count) = (to - from > limit, Number((to - from) as i64));
            pager.handle_answer(&RangeAnswer { kvs, more, count, ..RangeAnswer::default() });
            read.extend(page);
            (requests, counted) = (requests + 1, counted + to - from);
            assert!(requests <= requests_max, "the pager makes no progress");
        }
        assert!(read.into_iter().eq(keys));
        (requests, counted)
    }

    #[test]
    fn each_key_is_counted_a_few_times_however_many_there_are() {
        fn letter(us: u64) -> String {
            format!("decury/mail/{:016x}/ann", 1_798_000_000_000_000 + us)
        }
        let layouts: [fn(u64) -> String; 6] = [
            letter,
            |n| letter(n * 1_000_003),
            |n| letter(n * n),
            |n| letter(n / 700 * 86_400_000_000 + n % 700 * 500),
            |n| format!("decury/live/user/user{n}"),
            |n| format!("decury/account/{:x}", n.wrapping_mul(0x9e37_79b9_7f4a_7c15)),
        ];
        // As with 50,000 to two million letters, the most that the default budget allows, and pages of 5,000.
        for (pages, layout) in
            [10, 40, 400].into_iter().flat_map(|pages| layouts.map(|layout| (pages, layout)))
        {
            let mut keys: Vec<Vec<u8>> = (0..pages as u64 * 100).map(|n| layout(n).into_bytes()).collect();
            keys.sort();
            let (requests, counted) = read_all(&keys, 100);
            assert!(requests <= 9 * pages, "{}: {requests} requests for {pages} pages", layout(1));
            assert!(counted <= 6 * keys.len(), "{}: {counted} counted for {pages} pages", layout(1));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn every_key_is_read_once_and_in_order(
            keys in btree_set(vec(prop_oneof![Just(0), Just(255), any::<u8>()], 1..6), 0..60),
            limit in 1..8_usize,
        ) {
            read_all(&Vec::from_iter(keys), limit);
        }
    }
}
