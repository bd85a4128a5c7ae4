//! Requests the pieces of one file, and puts them in order.
//!
//! The receiver alone knows what it has and controls the pace. So the nodes that have the file remember nothing, any of
//! them can continue where another one stopped, and the file on the disk is complete up to its end at any time.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use decury::base::time::Instant;
use decury_model::FileOffer;

use super::pace::Pace;
use super::packet::{PIECE, PieceRequest, REQUEST_PIECES};

/// Bytes to pass to the disk at a time.
const WRITE_BYTES: usize = 256 * 1024;
/// The time after which fewer are passed, so that a slow transfer shows its progress.
const WRITE_WITHIN: Duration = Duration::from_secs(1);
/// Bytes that may wait for the disk. Beyond that, no further pieces are requested.
const UNWRITTEN_MAX: u64 = 4 * 1024 * 1024;
/// Time without any piece after which another node is asked.
const SILENT_FOR: Duration = Duration::from_secs(3);
/// Time without any piece after which other files get their turn.
const STALLED_AFTER: Duration = Duration::from_secs(1);
/// The longest pause between requests to a node that does not answer.
const TIMEOUT_MAX: Duration = Duration::from_secs(2);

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
    /// The first piece that no request has named.
    unrequested: u32,
    /// The unanswered requests, in the order of sending.
    requests: VecDeque<SentRequest>,
    pace: Pace,
    /// When the last piece arrived, or the last search for another source began.
    heard_at: Instant,
}

#[derive(Clone, Debug)]
struct SentRequest {
    first: u32,
    /// The pieces that have not arrived.
    missing: u64,
    sent_at: Instant,
    is_answered: bool,
    /// Whether a later request is answered already, so that the missing pieces are lost.
    is_lost: bool,
}

impl Download {
    /// Continues a file of which the disk has `done` bytes.
    pub(super) fn new(now: Instant, offer: FileOffer, done: u64) -> Download {
        // The last piece on the disk may be a part of one, and comes again.
        let next = u32::try_from(done / PIECE as u64).unwrap_or(u32::MAX);
        let written = u64::from(next) * PIECE as u64;
        Download {
            offer,
            next,
            early: BTreeMap::new(),
            ready: BytesMut::new(),
            written,
            confirmed: written,
            written_at: now,
            unrequested: next,
            requests: VecDeque::new(),
            pace: Pace::new(now),
            heard_at: now,
        }
    }

    /// Returns the number of a file's pieces, unless there are too many.
    pub(super) fn pieces(bytes: u64) -> Option<u32> {
        bytes.div_ceil(PIECE as u64).try_into().ok()
    }

    /// Returns how many bytes of the file are on the disk.
    pub(super) fn done(&self) -> u64 {
        self.confirmed
    }

    /// Returns how many bytes are missing.
    pub(super) fn left(&self) -> u64 {
        self.offer.bytes.saturating_sub(self.confirmed)
    }

    /// Whether the disk has confirmed the whole file.
    pub(super) fn is_complete(&self) -> bool {
        self.confirmed >= self.offer.bytes
    }

    /// Handles that the disk has this part of the file.
    pub(super) fn handle_written(&mut self, done: u64) {
        self.confirmed = done;
    }

    /// Handles a piece. Ignores it unless it was requested.
    pub(super) fn handle_piece(&mut self, now: Instant, number: u32, bytes: &[u8]) {
        let bit = |request: &SentRequest| match number.checked_sub(request.first) {
            Some(place) if place < REQUEST_PIECES => request.missing & 1 << place,
            _ => 0,
        };
        let Some(at) = self.requests.iter().position(|request| bit(request) != 0) else { return };
        if bytes.len() != self.len_of(number) {
            return;
        }
        self.heard_at = now;
        self.pace.handle_piece();
        let request = &mut self.requests[at];
        request.missing &= !bit(request);
        if !std::mem::replace(&mut request.is_answered, true) {
            self.pace.handle_answer(now, now.since(request.sent_at));
        }
        if request.missing == 0 {
            self.requests.remove(at);
            // The source answers requests in their order.
            self.requests.iter_mut().take(at).for_each(|earlier| earlier.is_lost = true);
        }
        self.early.insert(number, Bytes::copy_from_slice(bytes));
        while let Some(piece) = self.early.remove(&self.next) {
            self.ready.extend_from_slice(&piece);
            self.next += 1;
        }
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

    /// Returns the next request to send.
    pub(super) fn poll_request(&mut self, now: Instant) -> Option<PieceRequest> {
        let (first, missing) = match self.requests.iter().position(|request| self.due_at(request) <= now) {
            Some(at) => {
                self.pace.handle_loss(now);
                let lost = self.requests.remove(at)?;
                (lost.first, lost.missing)
            }
            None => {
                let first = self.unrequested;
                let count = self.new_pieces(now)?;
                self.unrequested += count;
                (first, u64::MAX >> (REQUEST_PIECES - count))
            }
        };
        let request = SentRequest { first, missing, sent_at: now, is_answered: false, is_lost: false };
        self.requests.push_back(request);
        Some(PieceRequest::new(self.offer.hash, first, missing))
    }

    /// Returns how many pieces to request now, if that is worth a request.
    fn new_pieces(&self, now: Instant) -> Option<u32> {
        let under_way: u32 = self.requests.iter().map(|request| request.missing.count_ones()).sum();
        let window = self.pace.window(now);
        let room = window.saturating_sub(under_way);
        let left = Download::pieces(self.offer.bytes)?.saturating_sub(self.unrequested);
        let waiting = u64::from(self.unrequested) * PIECE as u64;
        let has_room = waiting.saturating_sub(self.confirmed) < UNWRITTEN_MAX;
        let count = room.min(left).min(REQUEST_PIECES);
        (has_room && count > 0 && (count == left || room >= window / 4)).then_some(count)
    }

    /// Returns when to repeat a request. While no piece arrives, the pauses become longer.
    fn due_at(&self, request: &SentRequest) -> Instant {
        let silence = request.sent_at.since(self.heard_at);
        let pause = self.pace.timeout().max(silence / 2).min(TIMEOUT_MAX);
        if request.is_lost { request.sent_at } else { request.sent_at + pause }
    }

    /// Whether requests have had no answer for a while.
    pub(super) fn is_stalled(&self, now: Instant) -> bool {
        !self.requests.is_empty() && now >= self.heard_at + STALLED_AFTER
    }

    /// Notes that no answer is expected now.
    pub(super) fn pause(&mut self, now: Instant) {
        self.heard_at = now;
    }

    /// Returns whether to ask another node, since the current one does not answer. The next one then gets its time.
    pub(super) fn seeks_source(&mut self, now: Instant) -> bool {
        let is_silent = !self.requests.is_empty() && now >= self.heard_at + SILENT_FOR;
        if is_silent {
            self.change_source(now);
        }
        is_silent
    }

    /// Requests everything again, from another node.
    pub(super) fn change_source(&mut self, now: Instant) {
        self.heard_at = now;
        self.requests.iter_mut().for_each(|request| request.is_lost = true);
    }

    /// Returns when a request is due again.
    pub(super) fn timeout(&self) -> Option<Instant> {
        self.requests.iter().map(|request| self.due_at(request)).min()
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

    /// Downloads a file over a line that loses every piece for which `is_lost` returns true. Returns what was written.
    fn download(content: &[u8], done: usize, mut is_lost: impl FnMut(u32) -> bool) -> Vec<u8> {
        let mut now = Instant::ZERO;
        let mut download = Download::new(now, offer(content.len()), done as u64);
        let mut written = content[..done / PIECE * PIECE].to_vec();
        while !download.is_complete() {
            now += MS;
            assert!(now < Instant::ZERO + Duration::from_secs(600), "stuck at {}", download.done());
            let requests: Vec<_> = std::iter::from_fn(|| download.poll_request(now)).collect();
            now += 2 * MS;
            for number in requests.iter().flat_map(PieceRequest::pieces).filter(|number| !is_lost(*number)) {
                let piece = content.chunks(PIECE).nth(number as usize).unwrap();
                download.handle_piece(now, number, piece);
                download.handle_piece(now, number, piece);
            }
            while let Some((at, bytes)) = download.poll_write(now) {
                assert_eq!(at, written.len() as u64);
                written.extend_from_slice(&bytes);
                download.handle_written(written.len() as u64);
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
        let mut download = Download::new(Instant::ZERO, offer(100 * PIECE), 0);
        let request = download.poll_request(Instant::ZERO).unwrap();
        let outside = request.pieces().last().unwrap() + 1;
        download.handle_piece(Instant::ZERO, outside, &[0; PIECE]);
        download.handle_piece(Instant::ZERO, 0, &[0; PIECE - 1]);
        assert!(download.early.is_empty() && download.ready.is_empty());
    }

    #[test]
    fn a_slow_download_reaches_the_disk_piece_by_piece() {
        let mut download = Download::new(Instant::ZERO, offer(100 * PIECE), 0);
        download.poll_request(Instant::ZERO).unwrap();
        download.handle_piece(Instant::ZERO, 0, &[0; PIECE]);
        assert_eq!(download.poll_write(Instant::ZERO), None);
        assert_eq!(download.poll_write(Instant::ZERO + WRITE_WITHIN), Some((0, vec![0; PIECE].into())));
    }

    #[test]
    fn another_source_is_asked_after_a_silence() {
        let mut download = Download::new(Instant::ZERO, offer(100 * PIECE), 0);
        let first = download.poll_request(Instant::ZERO).unwrap();
        let later = Instant::ZERO + SILENT_FOR;
        assert!(!download.seeks_source(Instant::ZERO + MS));
        assert!(download.seeks_source(later) && !download.seeks_source(later));
        assert_eq!(download.poll_request(later), Some(first));
    }
}
