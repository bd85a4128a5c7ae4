//! The datagrams that nodes exchange about files.

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury_model::{Chat, FileHash, FileReport, Login};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

/// Bytes of one piece of a file.
pub(super) const PIECE: usize = 1_100;
/// Pieces that one request can name.
pub(super) const REQUEST_PIECES: u32 = u64::BITS;

/// A datagram about a file.
///
/// Pieces name their file by the beginning of its hash, since there are many of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum FilePacket<'a> {
    /// The sender requests pieces.
    Want(PieceRequest),
    Piece {
        file: u64,
        number: u32,
        bytes: &'a [u8],
    },
    /// The sender does not have this file, or no longer offers it. If a tag follows, its user has offered it on another computer.
    Lacking {
        file: u64,
    },
    /// The sender has the whole file.
    Complete {
        hash: [u8; 32],
    },
    /// The sender expects to have the file from `source` in so many milliseconds. Without one, it waits for its turn.
    ///
    /// A node that has the file answers with [`FilePacket::Complete`].
    Fetching {
        hash: [u8; 32],
        source: Option<Incarnation>,
        millis: u32,
    },
    /// The sender has got pieces from the receiver, and the whole file had another hash.
    Spoiled {
        hash: [u8; 32],
    },
}

/// A request for up to [`REQUEST_PIECES`] pieces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PieceRequest {
    hash: [u8; 32],
    /// The number of the first piece that the request can name, starting at 0.
    first: u32,
    /// The wanted pieces: a bit for each, the lowest for the first one.
    wanted: u64,
}

/// Tells offers of equal content apart: a hash of the offer's author, group and file name.
///
/// It may follow any packet but a piece.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OfferTag([u8; 8]);

impl OfferTag {
    pub(super) fn of(file: &FileReport) -> OfferTag {
        let group = match &file.to {
            Chat::Group(group) => group.as_str(),
            Chat::User(_) => "",
        };
        let hash =
            digest(&SHA256, format!("{}/{group}/{}", Login::from(file.from), file.offer.name).as_bytes());
        OfferTag(std::array::from_fn(|n| hash.as_ref()[n]))
    }
}

impl PieceRequest {
    pub(super) fn new(hash: FileHash, first: u32, wanted: u64) -> PieceRequest {
        PieceRequest { hash: hash.0, first, wanted }
    }

    pub(super) fn hash(&self) -> FileHash {
        FileHash(self.hash)
    }

    /// Returns the numbers of the wanted pieces.
    pub(super) fn pieces(&self) -> impl Iterator<Item = u32> + use<> {
        let (first, wanted) = (self.first, self.wanted);
        (0..REQUEST_PIECES).filter(move |n| wanted >> n & 1 == 1).filter_map(move |n| first.checked_add(n))
    }

    /// Selects the wanted pieces, with their numbers, from those that begin with the first one.
    pub(super) fn pieces_of<'a>(&self, pieces: &[&'a [u8]]) -> impl Iterator<Item = (u32, &'a [u8])> {
        let first = self.first;
        self.pieces().filter_map(move |number| Some((number, *pieces.get((number - first) as usize)?)))
    }

    /// Returns the part of a file with `size` bytes that has all wanted pieces: its position and its length.
    pub(crate) fn range(&self, size: u64) -> (u64, usize) {
        let count = REQUEST_PIECES - self.wanted.leading_zeros();
        let at = u64::from(self.first) * PIECE as u64;
        let rest = usize::try_from(size.saturating_sub(at)).unwrap_or(usize::MAX);
        (at, rest.min(count as usize * PIECE))
    }
}

impl FilePacket<'_> {
    pub(super) fn encode(&self) -> Bytes {
        // Encoding into memory cannot fail.
        postcard::to_stdvec(self).unwrap_or_default().into()
    }

    /// Encodes the packet, followed by the offer that it is about.
    pub(super) fn encode_for(&self, file: &FileReport) -> Bytes {
        [&self.encode()[..], &OfferTag::of(file).0].concat().into()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<(FilePacket<'_>, Option<OfferTag>)> {
        let (packet, rest) = postcard::take_from_bytes(bytes).ok()?;
        Some((packet, rest.first_chunk().copied().map(OfferTag)))
    }
}

#[cfg(test)]
mod tests {
    use decury::base::limits::APP_DATAGRAM_MAX;
    use decury::base::rng::Rng;
    use decury_test_support::FixedBytes;

    use super::*;

    #[test]
    fn packets_have_their_fixed_bytes() {
        let mut fixed = FixedBytes::open("file-packets");
        fixed.postcard::<FilePacket<'_>>("FilePacket");
        fixed.finish();
    }

    #[test]
    fn the_largest_piece_fits_a_datagram() {
        let piece = FilePacket::Piece { file: u64::MAX, number: u32::MAX, bytes: &[7; PIECE] };
        let encoded = piece.encode();
        assert!(encoded.len() <= APP_DATAGRAM_MAX, "{}", encoded.len());
        assert_eq!(FilePacket::decode(&encoded), Some((piece, None)));
    }

    #[test]
    fn a_report_is_short_and_survives_and_so_does_whatever_a_damaged_one_decodes_to() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..2_000 {
            let (hash, millis) =
                (std::array::from_fn(|_| rng.bits() as u8), rng.bits() as u32 >> rng.below(32));
            let source = rng.chance(3, 4).then(|| Incarnation(rng.bits()));
            let report = FilePacket::Fetching { hash, source, millis };
            let mut bytes = report.encode().to_vec();
            assert!(bytes.len() <= 49);
            assert_eq!(FilePacket::decode(&bytes), Some((report, None)));
            assert!((0..bytes.len()).all(|len| FilePacket::decode(&bytes[..len]).is_none()));
            let place = rng.below(bytes.len() as u64) as usize;
            bytes[place] = rng.bits() as u8;
            if let Some((damaged, _)) = FilePacket::decode(&bytes) {
                assert_eq!(FilePacket::decode(&damaged.encode()), Some((damaged, None)));
            }
        }
    }

    #[test]
    fn a_request_names_its_pieces() {
        let request = PieceRequest::new(FileHash([1; 32]), 128, 0b1010);
        assert_eq!(request.pieces().collect::<Vec<_>>(), [129, 131]);
        let at = 128 * PIECE as u64;
        assert_eq!(request.range(u64::MAX), (at, 4 * PIECE));
        assert_eq!(request.range(at + 5), (at, 5));
        assert_eq!(request.range(5), (at, 0));
        let forged = PieceRequest::new(FileHash([1; 32]), u32::MAX, u64::MAX);
        assert_eq!(forged.pieces().collect::<Vec<_>>(), [u32::MAX]);
    }
}
