//! Holds the codec in `traffic` to the derived encoding.

use super::numbers::{Reader, Writer};
use super::packet::Unpacker;
use super::traffic::{BATCH, Traffic};

/// Panics if the first frame in these bytes is read or written differently by hand and by serde.
///
/// Returns whether the reader by hand takes it.
pub fn check_by_hand(bytes: &[u8]) -> bool {
    let mut reader = Reader(bytes);
    let mut general = Unpacker::of(bytes);
    let mut compare = |by_hand: Traffic<'_>| {
        let derived = general.next_frame().ok().flatten();
        assert_eq!(derived.as_ref().and_then(|(_, frame)| frame.traffic()), Some(by_hand));
        let mut written = Vec::new();
        Writer(&mut written).traffic(by_hand);
        // No writer says that a batch has one message, or that a fragment without a head is one.
        let is_single =
            matches!(by_hand, Traffic::Data(data) if data.head.as_ref().is_none_or(|it| it.earlier == 0));
        assert!(bytes.starts_with(&written) || (bytes[0] == BATCH && is_single));
    };
    let is_taken = reader.traffic(&mut compare).is_some();
    assert!(!is_taken || reader.0 == general.rest());
    is_taken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;
    use crate::base::time::Instant;
    use crate::identity::AuthorProof;
    use crate::wire::Frame;
    use crate::wire::multicast::{Ack, Acks, DataFrame, Head, Newest, PacketNumber, Span};
    use crate::wire::order::{Agreed, Decided, Decisions, Proposals};

    fn frames<'a>(rng: &mut Rng, payload: &'a [u8]) -> [Frame<'a>; 6] {
        let len = rng.below(11);
        let mut any = || rng.bits() >> rng.below(64);
        let proof = AuthorProof::from_parts([1; 32], any() as u16, [[2; 32], [3; 32]]);
        let head = Head {
            count: any(),
            earlier: 0,
            deps: (0..len).map(|_| (any() as u8, any())).collect(),
            proposal: any(),
            sent_at: (any() % 2 == 0).then_some(Instant::from_micros(any())),
            proof: (any() % 2 == 0).then(|| Box::new(proof)),
        };
        let head = (any() % 4 > 0).then_some(head);
        let newest = (any() % 2 == 0).then_some(Newest { number: any(), held_us: any() as u32 });
        let ack = |_| {
            let beyond = (0..any() % 3).map(|_| Span { gap: any() as u32, len: any() as u32 }).collect();
            Ack { contiguous: any(), undelivered: any(), beyond }
        };
        let of = (0..len).map(ack).collect();
        let range = |_| Agreed { first: any(), len: any() as u32, counter: any(), rank: any() as u8 };
        let ranges = Vec::from_iter((0..len).map(range));
        [
            Frame::Data(DataFrame { sender: any() as u8, seq: any(), head, last: any() % 2 == 0, payload }),
            Frame::PacketNumber(PacketNumber(any())),
            Frame::Acks(Acks { stable: any(), newest, of }),
            Frame::Proposals(Proposals { ranges: ranges.iter().copied().collect() }),
            Frame::Decisions(Decisions { ranges: ranges.into_iter().collect() }),
            Frame::Decided(Decided { upto: (0..len).map(|_| any()).collect(), ask: any() % 2 == 0 }),
        ]
    }

    #[test]
    fn both_ways_write_and_read_the_same_also_after_damage() {
        let mut rng = Rng::from_seed(74);
        for _ in 0..3_000 {
            let payload = vec![7; rng.below(200) as usize];
            for frame in frames(&mut rng, &payload) {
                let mut bytes = postcard::to_stdvec(&frame).unwrap();
                if matches!(frame, Frame::Data(DataFrame { head: Some(_), .. })) && rng.chance(1, 2) {
                    bytes.splice(..0, postcard::to_stdvec(&Frame::Batch(rng.below(512) as u16)).unwrap());
                }
                assert!(check_by_hand(&bytes), "{frame:?}");
                let at = rng.below(bytes.len() as u64) as usize;
                assert!(!check_by_hand(&bytes[..at]));
                bytes[at] = rng.bits() as u8 >> rng.below(8);
                check_by_hand(&bytes);
            }
        }
    }
}
