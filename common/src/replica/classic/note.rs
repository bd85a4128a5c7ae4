//! The messages between replicas: a first byte, and then a [`Note`] in the format of `postcard`.

use serde::{Deserialize, Serialize};

use super::stamp::{Point, Report};
use crate::base::id::ViewId;
use crate::replica::limits::{COMMAND_MAX, NUMBER_MAX};
use crate::replica::packed::{Packed, is_whole, unpack};

/// The first byte of a note. Other messages in the group are ignored.
const MARK: u8 = 0xFE;

/// A message of a replica. It counts only in the view that it was written in, and among equal lists of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note<'a> {
    pub(super) view: ViewId,
    pub(super) voters: u64,
    #[serde(borrow)]
    pub(super) body: Body<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Body<'a> {
    /// A member's first note in each view. It has no content if the member has never had the state.
    Report(Option<Report>),
    /// The operator accepts a loss. The best remaining copy begins this era, or a later one.
    Recover { era: u64 },
    /// Packed requests, with a number by which their sender knows them.
    Commands { first: u64, packed: &'a [u8] },
    /// The member needs the state. The number counts its attempts.
    Need(u64),
    /// The member holds the state from now on.
    Loaded,
    /// A part of the answer to a need, for that member alone.
    Part { need: u64, index: u64, part: Part<'a> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Part<'a> {
    /// Bytes of the saved state.
    State(&'a [u8]),
    /// An entry of the log that the state does not include.
    Tail(&'a [u8]),
    /// The last part: where the log ends.
    End(Point),
    /// The state cannot be saved, for this reason.
    Failed(&'a str),
}

impl<'a> Note<'a> {
    /// Returns the note in a message, if it is a valid one.
    pub fn decode(message: &'a [u8]) -> Option<Note<'a>> {
        let note: Note<'_> = postcard::from_bytes(message.strip_prefix(&[MARK])?).ok()?;
        let is_valid = match note.body {
            Body::Commands { first, packed } => first < u64::MAX / 2 && is_packed(packed),
            Body::Part { part: Part::Tail(packed), .. } => is_packed(packed),
            Body::Part { part: Part::End(end), .. } => end.count < NUMBER_MAX,
            _ => true,
        };
        is_valid.then_some(note)
    }

    /// Returns the note as a message.
    pub fn encode(&self) -> Vec<u8> {
        let mut message = Vec::with_capacity(postcard::experimental::serialized_size(self).unwrap_or(0) + 1);
        message.push(MARK);
        postcard::to_io(self, message).unwrap_or_default()
    }
}

fn is_packed(packed: &[u8]) -> bool {
    let is_known = |request| !matches!(request, Packed::Once(..));
    packed.len() <= COMMAND_MAX + 4 && is_whole(packed) && unpack(packed).all(is_known)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{Incarnation, MemberId};
    use crate::base::limits::MESSAGE_MAX;
    use crate::base::rng::Rng;
    use crate::replica::classic::stamp::Stamp;

    #[test]
    fn notes_survive_and_damaged_ones_decode_only_to_valid_notes() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..2_000 {
            let commands: Vec<_> = (0..rng.below(5))
                .map(|_| rng.chance(3, 4).then(|| vec![7; rng.below(300) as usize]))
                .collect();
            let mut packed = Vec::new();
            for command in &commands {
                postcard::to_io(command, &mut packed).unwrap();
            }
            let requests = commands.iter().map(|it| it.as_deref().map_or(Packed::Barrier, Packed::Command));
            assert!(unpack(&packed).eq(requests));
            let coordinator = MemberId { incarnation: Incarnation(rng.bits()), join: 1 };
            let view = ViewId { number: rng.bits(), coordinator };
            let (stamp, end) = (Stamp { era: rng.bits(), view }, Point::origin(view));
            let body = match rng.below(5) {
                0 => Body::Report(Some(Report { stamp, end, is_used: true })),
                1 => Body::Need(rng.bits()),
                2 => Body::Part { need: 1, index: rng.bits(), part: Part::Tail(&packed) },
                _ => Body::Commands { first: rng.below(1 << 40), packed: &packed },
            };
            let note = Note { view, voters: rng.bits(), body };
            let mut message = note.encode();
            assert_eq!(Note::decode(&message), Some(note));
            assert_eq!(Note::decode(&message[..rng.below(message.len() as u64) as usize]), None);
            let at = rng.below(message.len() as u64) as usize;
            message[at] = rng.bits() as u8;
            if let Some(damaged) = Note::decode(&message) {
                assert_eq!(Note::decode(&damaged.encode()), Some(damaged));
            }
        }
    }

    #[test]
    fn the_longest_command_fits_a_message() {
        let mut packed = Vec::new();
        Packed::Command(&[0; COMMAND_MAX]).append_to(&mut packed);
        let coordinator = MemberId { incarnation: Incarnation(u64::MAX), join: u32::MAX };
        let body = Body::Part { need: u64::MAX, index: u64::MAX, part: Part::Tail(&packed) };
        let message =
            Note { view: ViewId { number: u64::MAX, coordinator }, voters: u64::MAX, body }.encode();
        assert!(message.len() <= MESSAGE_MAX && Note::decode(&message).is_some());
    }
}
