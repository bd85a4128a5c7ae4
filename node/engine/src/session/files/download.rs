//! Requests the pieces of one file, and puts them in order.
//!
//! The receiver alone knows what it has and controls the pace. So the nodes that have the file remember nothing, any of
//! them can continue where another one stopped, and the file on the disk is complete up to its end at any time.
//!
//! `missing` has the pieces to request. `requests` notices their loss, and `pace` says when a request may leave. Those two belong to a
//! source, and outlast a file.

#[cfg(test)]
mod line;
#[cfg(test)]
mod line_tests;
mod loss;
mod missing;
mod pace;
mod requests;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use decury::base::time::Instant;
use decury_model::FileOffer;

use super::packet::{PIECE, PieceRequest};
use missing::Missing;
pub(super) use missing::Pieces;
pub(super) use requests::{Requests, Ticket};

/// Bytes to pass to the disk at a time.
const WRITE_BYTES: usize = 256 * 1024;
/// The time after which fewer are passed, so that a slow transfer shows its progress.
const WRITE_WITHIN: Duration = Duration::from_secs(1);
/// Bytes that may wait for the disk. Beyond that, no further pieces are requested.
const UNWRITTEN_MAX: u64 = 4 * 1024 * 1024;

/// A file that this node receives.
#[derive(Clone, Debug)]
pub(super) struct Download {
    offer: FileOffer,
    /// The first piece that has not arrived.
    next: u32,
    /// The pieces after it that have.
    early: BTreeMap<u32, Bytes>,
    /// Pieces in order that the disk does not have yet.
    ready: BytesMut,
    /// Bytes that the disk has got, and those of them that it has confirmed.
    written: u64,
    confirmed: u64,
    written_at: Instant,
    pub(super) missing: Missing,
}

impl Download {
    /// Continues a file of which the disk has `done` bytes.
    pub(super) fn new(now: Instant, offer: FileOffer, done: u64) -> Download {
        // The last piece on the disk may be a part of one, and comes again.
        let next = u32::try_from(done / PIECE as u64).unwrap_or(u32::MAX);
        let written = u64::from(next) * PIECE as u64;
        let mut download = Download {
            offer,
            next,
            early: BTreeMap::new(),
            ready: BytesMut::new(),
            written,
            confirmed: written,
            written_at: now,
            missing: Missing::new(next),
        };
        download.handle_written(if done == download.offer.bytes { done } else { written });
        download
    }

    /// Returns how many bytes of the file are on the disk.
    pub(super) fn done(&self) -> u64 {
        self.confirmed
    }

    /// Returns how many bytes have not arrived.
    pub(super) fn left(&self) -> u64 {
        let pieces = u64::from(self.next) + self.early.len() as u64;
        if self.is_complete() { 0 } else { self.offer.bytes.saturating_sub(pieces * PIECE as u64) }
    }

    /// Whether each piece has been requested once.
    pub(super) fn has_requested_all(&self) -> bool {
        self.missing.has_requested(self.offer.bytes.div_ceil(PIECE as u64))
    }

    /// Whether the disk has confirmed the whole file.
    pub(super) fn is_complete(&self) -> bool {
        self.confirmed >= self.offer.bytes
    }

    /// Handles that the disk has this part of the file.
    pub(super) fn handle_written(&mut self, done: u64) {
        self.confirmed = done;
        let end = self.offer.bytes.min(done.saturating_add(UNWRITTEN_MAX)).div_ceil(PIECE as u64);
        self.missing.allow(u32::try_from(end).unwrap_or(u32::MAX));
    }

    /// Handles a piece. `at` has the requests to its sender, if that is the present source. Returns whether the piece was wanted.
    pub(super) fn handle_piece(
        &mut self,
        now: Instant,
        at: Option<(&mut Requests, Ticket)>,
        number: u32,
        bytes: &[u8],
    ) -> bool {
        if bytes.len() != self.len_of(number) {
            return false;
        }
        let was_under_way = at.is_some_and(|(requests, ticket)| requests.handle_piece(now, ticket, number));
        if !was_under_way && !self.missing.find(number) {
            return false;
        }
        self.early.insert(number, Bytes::copy_from_slice(bytes));
        while let Some(piece) = self.early.remove(&self.next) {
            self.ready.extend_from_slice(&piece);
            self.next += 1;
        }
        true
    }

    fn len_of(&self, number: u32) -> usize {
        let rest = self.offer.bytes.saturating_sub(u64::from(number) * PIECE as u64);
        usize::try_from(rest).unwrap_or(usize::MAX).min(PIECE)
    }

    /// Returns the next part of the file for the disk, and its position.
    pub(super) fn poll_write(&mut self, now: Instant) -> Option<(u64, Bytes)> {
        let is_last = self.written + self.ready.len() as u64 == self.offer.bytes;
        let is_due = is_last || self.ready.len() >= WRITE_BYTES || now >= self.written_at + WRITE_WITHIN;
        if self.ready.is_empty() || !is_due {
            return None;
        }
        self.written_at = now;
        let at = self.written;
        self.written += self.ready.len() as u64;
        Some((at, self.ready.split().freeze()))
    }

    pub(super) fn request_for(&self, pieces: Pieces) -> PieceRequest {
        PieceRequest::new(self.offer.hash, pieces.first, pieces.bits)
    }
}

#[cfg(test)]
mod tests {
    use decury_model::FileHash;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn content(bytes: usize) -> Vec<u8> {
        (0..bytes).map(|n| (n * 7 + n / 251) as u8).collect()
    }

    fn offer(bytes: usize) -> FileOffer {
        FileOffer { name: "f".to_owned(), bytes: bytes as u64, hash: FileHash([1; 32]) }
    }

    /// A download with a source of its own.
    struct Alone {
        download: Download,
        requests: Requests,
    }

    impl Alone {
        fn new(bytes: usize, done: usize) -> Alone {
            let download = Download::new(Instant::ZERO, offer(bytes), done as u64);
            Alone { download, requests: Requests::new(Instant::ZERO, 100 * MS, false) }
        }

        fn poll_request(&mut self, now: Instant) -> Option<PieceRequest> {
            let pieces = line::poll(&mut self.requests, &mut self.download.missing, now)?;
            Some(self.download.request_for(pieces))
        }

        fn handle_piece(&mut self, now: Instant, number: u32, bytes: &[u8]) {
            self.download.handle_piece(now, Some((&mut self.requests, 0)), number, bytes);
        }

        fn write(&mut self, now: Instant) -> Option<(u64, Bytes)> {
            let (at, bytes) = self.download.poll_write(now)?;
            self.download.handle_written(at + bytes.len() as u64);
            Some((at, bytes))
        }
    }

    /// Downloads a file over a line that loses every piece for which `is_lost` returns true. Returns what was written.
    fn download(content: &[u8], done: usize, mut is_lost: impl FnMut(u32) -> bool) -> Vec<u8> {
        let mut now = Instant::ZERO;
        let mut it = Alone::new(content.len(), done);
        let mut written = content[..done / PIECE * PIECE].to_vec();
        while !it.download.is_complete() {
            now += MS;
            assert!(now < Instant::ZERO + Duration::from_secs(600), "stuck at {}", it.download.done());
            let requests: Vec<_> = std::iter::from_fn(|| it.poll_request(now)).collect();
            now += 2 * MS;
            for number in requests.iter().flat_map(PieceRequest::pieces).filter(|number| !is_lost(*number)) {
                let piece = content.chunks(PIECE).nth(number as usize).unwrap();
                it.handle_piece(now, number, piece);
                it.handle_piece(now, number, piece);
            }
            while let Some((at, bytes)) = it.write(now) {
                assert_eq!(at, written.len() as u64);
                written.extend_from_slice(&bytes);
            }
        }
        written
    }

    #[test]
    fn a_file_arrives_whole_and_in_order() {
        for len in [1, PIECE - 1, PIECE, PIECE + 1, 700 * PIECE + 5] {
            let content = content(len);
            assert!(download(&content, 0, |_| false) == content, "{len}");
        }
    }

    #[test]
    fn lost_pieces_come_again() {
        let content = content(500 * PIECE + 1);
        let mut n = 0_u32;
        let mut every_third = |_| {
            n += 1;
            n.is_multiple_of(3)
        };
        assert!(download(&content, 0, &mut every_third) == content);
        let mut silent = 0;
        let mut is_silent = |_| {
            silent += 1;
            (100..400).contains(&silent)
        };
        assert!(download(&content, 0, &mut is_silent) == content);
    }

    #[test]
    fn a_download_continues_where_it_was_interrupted() {
        let content = content(300 * PIECE);
        let mut first = u32::MAX;
        let written = download(&content, 100 * PIECE + 17, |number| {
            first = first.min(number);
            false
        });
        assert!(written == content && first == 100);
    }

    #[test]
    fn pieces_that_were_not_requested_are_ignored() {
        let mut it = Alone::new(100 * PIECE, 0);
        let request = it.poll_request(Instant::ZERO).unwrap();
        let outside = request.pieces().last().unwrap() + 1;
        it.handle_piece(Instant::ZERO, outside, &[0; PIECE]);
        it.handle_piece(Instant::ZERO, 0, &[0; PIECE - 1]);
        assert!(it.download.early.is_empty() && it.download.ready.is_empty());
    }

    #[test]
    fn a_slow_download_reaches_the_disk_piece_by_piece() {
        let mut it = Alone::new(100 * PIECE, 0);
        it.poll_request(Instant::ZERO).unwrap();
        it.handle_piece(Instant::ZERO, 0, &[0; PIECE]);
        assert_eq!(it.write(Instant::ZERO), None);
        assert_eq!(it.write(Instant::ZERO + WRITE_WITHIN), Some((0, vec![0; PIECE].into())));
    }

    #[test]
    fn a_distant_source_gets_the_time_that_its_answers_need() {
        let (mut it, trip) = (Alone::new(100 * PIECE, 0), 10_000 * MS);
        it.requests = Requests::new(Instant::ZERO, trip, false);
        it.poll_request(Instant::ZERO).unwrap();
        assert!(it.requests.patience() > trip);
        assert_eq!(it.poll_request(Instant::ZERO + trip), None);
    }

    #[test]
    fn the_margin_for_reordering_is_bounded_and_shrinks() {
        let (mut now, mut pace) = (Instant::ZERO, pace::Pace::new(Instant::ZERO, 500 * MS, 10));
        pace.handle_reordering(60_000 * MS);
        assert_eq!(pace.reordering(), 500 * MS);
        for _ in 0..20 {
            let departure = pace.depart(now, 1);
            now += 500 * MS;
            pace.handle_piece(now, &departure);
        }
        assert_eq!(pace.reordering(), Duration::ZERO);
    }

    #[test]
    fn no_source_opens_the_window_beyond_its_limit() {
        let mut now = Instant::ZERO;
        let mut it = Alone::new(1 << 40, 0);
        // This source claims an endless rate: it sends each piece as soon as it could be requested, and all others too.
        for number in 0..50_000 {
            now += Duration::from_micros(1);
            while it.poll_request(now).is_some() {}
            for forged in [number, number, number + 5_000, u32::MAX] {
                it.handle_piece(now, forged, &[0; PIECE]);
            }
            it.write(now);
        }
        let mut requested = std::collections::BTreeSet::new();
        for _ in 0..1_000 {
            now += MS;
            requested.extend(std::iter::from_fn(|| it.poll_request(now)).flat_map(|it| it.pieces()));
        }
        assert!((1..=pace::WINDOW_MAX as usize).contains(&requested.len()), "{}", requested.len());
        assert!(it.download.early.len() * PIECE <= UNWRITTEN_MAX as usize);
    }
}
