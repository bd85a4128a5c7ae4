//! Splits messages into fragments and joins them again.

use bytes::{Bytes, BytesMut};

use super::ring::Slot;
use crate::base::limits::{FRAGMENT_MAX, FRAGMENTS_MAX, MEMBERS_MAX, PAYLOAD_MAX};
use crate::wire::multicast::Head;

/// Largest encoded size of an author's proof: key, number of messages, signature.
const PROOF: usize = 32 + 3 + 64;

/// Returns the largest encoded size of a head: count, number of dependencies and the entries, proposal, time, proof.
const fn head_room(deps: usize, has_proof: bool) -> usize {
    10 + 1 + deps * 11 + 10 + 11 + 1 + if has_proof { PROOF } else { 0 }
}

/// Payload bytes that the first fragment has room for beside the largest head.
const FIRST_MIN: usize = FRAGMENT_MAX - head_room(MEMBERS_MAX, true);

const _: () = assert!(count(PAYLOAD_MAX) == FRAGMENTS_MAX as u64);

/// Returns the largest number of fragments for a message of `len` bytes.
pub(super) const fn count(len: usize) -> u64 {
    1 + len.saturating_sub(FIRST_MIN).div_ceil(FRAGMENT_MAX) as u64
}

/// Splits a message without copying any byte.
pub(super) fn split(head: Head, mut payload: Bytes) -> impl Iterator<Item = Slot> {
    let mut room = FRAGMENT_MAX - head_room(head.deps.len(), head.proof.is_some());
    let mut head = Some(Box::new(head));
    let mut ended = false;
    std::iter::from_fn(move || {
        if ended {
            return None;
        }
        let part = payload.split_to(payload.len().min(room));
        room = FRAGMENT_MAX;
        ended = payload.is_empty();
        Some(Slot { head: head.take(), last: ended, is_repair: false, payload: part })
    })
}

/// Joins fragments to a message.
///
/// Returns `None` if they don't form one. Only the first fragment must have a head, only the last must be marked as
/// the last, and the total size must not exceed the largest message.
pub(super) fn join<'a>(fragments: impl Iterator<Item = &'a Slot> + Clone) -> Option<(Head, Bytes)> {
    let mut rest = fragments.clone();
    let first = rest.next()?;
    let head = first.head.as_deref()?.clone();
    if first.last {
        return rest.next().is_none().then(|| (head, first.payload.clone()));
    }
    let len = fragments.clone().map(|slot| slot.payload.len()).sum();
    let (mut heads, mut ends, mut last) = (0, 0, false);
    for slot in fragments.clone() {
        heads += usize::from(slot.head.is_some());
        ends += usize::from(slot.last);
        last = slot.last;
    }
    if heads != 1 || ends != 1 || !last || len > PAYLOAD_MAX {
        return None;
    }
    let mut payload = BytesMut::with_capacity(len);
    fragments.for_each(|slot| payload.extend_from_slice(&slot.payload));
    Some((head, payload.freeze()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, Incarnation, MemberId};
    use crate::base::time::Instant;
    use crate::identity::{Author, AuthorProof, MessageHash, UserSecret};
    use crate::wire::multicast::Deps;

    fn largest_proof() -> AuthorProof {
        let member = MemberId { incarnation: Incarnation(1), join: 0 };
        let mut hash =
            MessageHash::new(&Author { group: GroupId(1), member, name: "ann".parse().unwrap() }, 1);
        while hash.has_room() {
            hash.add(b"");
        }
        hash.sign(&UserSecret::from_bytes(&[1; 32]))
    }

    fn head(deps: usize) -> Head {
        Head {
            count: u64::MAX,
            earlier: 0,
            deps: (0..deps).map(|_| (u8::MAX, u64::MAX)).collect(),
            proposal: u64::MAX,
            sent_at: Some(Instant::from_micros(u64::MAX)),
            proof: (deps > 0).then(|| Box::new(largest_proof())),
        }
    }

    #[test]
    fn every_length_comes_back_and_every_fragment_fits() {
        let around = [0, 1, FIRST_MIN, FIRST_MIN + 1, FRAGMENT_MAX, 2 * FRAGMENT_MAX + 7, PAYLOAD_MAX];
        for (len, deps) in around.into_iter().flat_map(|len| [(len, 0), (len, 3), (len, MEMBERS_MAX)]) {
            let payload: Bytes = (0..len).map(|i| i as u8).collect();
            let slots: Vec<Slot> = split(head(deps), payload.clone()).collect();
            assert!(slots.len() as u64 <= count(len), "{len} bytes, {deps} dependencies");
            for slot in &slots {
                let head = slot.head.as_ref().map_or(0, |head| postcard::to_stdvec(head).unwrap().len());
                assert!(head + slot.payload.len() <= FRAGMENT_MAX);
            }
            assert_eq!(join(slots.iter()), Some((head(deps), payload)));
        }
    }

    #[test]
    fn invalid_fragments_are_not_joined() {
        let part = |head: bool, last: bool, len: usize| Slot {
            head: head
                .then_some(Head {
                    count: 1,
                    earlier: 0,
                    deps: Deps::new(),
                    proposal: 0,
                    sent_at: None,
                    proof: None,
                })
                .map(Box::new),
            last,
            is_repair: false,
            payload: vec![0; len].into(),
        };
        let cases: [&[Slot]; 6] = [
            &[],
            &[part(false, true, 1)],
            &[part(true, false, 1), part(true, true, 1)],
            &[part(true, false, 1), part(false, false, 1)],
            &[part(true, true, 1), part(false, true, 1)],
            &[part(true, false, PAYLOAD_MAX), part(false, true, 1)],
        ];
        for case in cases {
            assert_eq!(join(case.iter()), None);
        }
    }
}
