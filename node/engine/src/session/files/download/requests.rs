//! Which pieces of a file to request next, and which ones are lost.
//!
//! This follows RACK-TLP (RFC 8985), with requests in place of segments.
//!
//! 1. Requests leave when the [`Pace`] allows. They name lost pieces first, and then new ones.
//! 2. A piece is lost if a later request was answered some time ago. That margin grows if pieces overtake each other.
//! 3. If nothing arrives for two round trips, the last piece is requested again. Its answer shows what is lost.
//! 4. A piece that was requested twice may answer either request. If it is much quicker than any before, it answers the first,
//!    and the pace does not hear of it (Karn's rule, as RACK relaxes it).

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::time::Instant;

use super::pace::{Departure, Pace, WINDOW_MIN, WINDOW_START};
use crate::session::files::packet::REQUEST_PIECES;

/// The least margin for pieces that overtake each other. It covers the resolution of timers.
const REORDERING_MIN: Duration = Duration::from_millis(2);
/// What the source's disk and processor may add to two round trips before a silence counts.
const SILENCE_MARGIN: Duration = Duration::from_millis(200);
/// The pauses between the requests to a silent source grow to this, so a link that is back is soon used again.
const BACKOFF_MAX: Duration = Duration::from_secs(2);

/// Some of the [`REQUEST_PIECES`] pieces that begin with `first`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pieces {
    pub(super) first: u32,
    /// A bit for each, the lowest for the first one.
    pub(super) bits: u64,
}

impl Pieces {
    fn bit(self, number: u32) -> Option<u64> {
        1_u64.checked_shl(number.checked_sub(self.first)?)
    }

    fn has(self, number: u32) -> bool {
        self.bit(number).is_some_and(|bit| self.bits & bit != 0)
    }

    fn len(self) -> u32 {
        self.bits.count_ones()
    }

    pub(super) fn numbers(self) -> impl Iterator<Item = u32> {
        (0..REQUEST_PIECES).filter(move |n| self.bits >> n & 1 == 1).map(move |n| self.first + n)
    }
}

/// Why pieces are requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    New,
    Lost,
    /// It is the last piece of the request before, and nothing has arrived.
    Probe,
}

#[derive(Clone, Debug)]
struct SentRequest {
    /// The pieces that have not arrived.
    missing: Pieces,
    departure: Departure,
    reason: Reason,
    /// When a later request was first answered.
    overtaken_at: Option<Instant>,
}

/// The requests of one download.
#[derive(Clone, Debug)]
pub(super) struct Requests {
    pace: Pace,
    /// The first piece that no request has named.
    unrequested: u32,
    /// The first piece that must not be requested yet.
    end: u32,
    /// The requests whose pieces are under way, the oldest first.
    sent: VecDeque<SentRequest>,
    /// The number of those pieces.
    under_way: u32,
    /// The pieces that must be requested again.
    lost: BTreeSet<u32>,
    /// The longest time by which a piece has come after one that had overtaken it.
    reordering: Duration,
    /// When the last piece arrived, or the first request left after a time without any.
    heard_at: Instant,
    /// When the pace last heard of a piece.
    answered_at: Instant,
}

impl Requests {
    /// Begins with the piece `first`, at a source that is a `round_trip` away.
    pub(super) fn new(now: Instant, first: u32, round_trip: Duration) -> Requests {
        Requests {
            pace: Pace::new(now, round_trip, WINDOW_START),
            unrequested: first,
            end: first,
            sent: VecDeque::new(),
            under_way: 0,
            lost: BTreeSet::new(),
            reordering: Duration::ZERO,
            heard_at: now,
            answered_at: now,
        }
    }

    /// Allows requests for the pieces before `end`.
    pub(super) fn allow(&mut self, end: u32) {
        self.end = self.end.max(end);
    }

    /// Requests everything again, from a source that is a `round_trip` away.
    pub(super) fn change_source(&mut self, now: Instant, round_trip: Duration) {
        self.lost.extend(self.sent.drain(..).flat_map(|request| request.missing.numbers()));
        self.under_way = 0;
        self.reordering = Duration::ZERO;
        // The cause of a silence may be a full queue.
        let first_window = if self.lost.is_empty() { WINDOW_START } else { WINDOW_MIN };
        self.pace = Pace::new(now, round_trip, first_window);
    }

    /// Handles a piece. Returns whether it was requested, and has not arrived before.
    pub(super) fn handle_piece(&mut self, now: Instant, number: u32) -> bool {
        let Some(place) = self.sent.iter().position(|request| request.missing.has(number)) else {
            return self.lost.remove(&number);
        };
        let SentRequest { departure, reason, overtaken_at, .. } = self.take(place, number);
        self.heard_at = now;
        let is_possible = self.pace.is_possible_delay(now.since(departure.at));
        let is_answer = match reason {
            Reason::New => true,
            // If only such pieces have come for long, the way has become shorter.
            Reason::Lost => is_possible != Some(false) || now.since(self.answered_at) > self.patience(),
            Reason::Probe => is_possible == Some(true),
        };
        if is_answer {
            self.answered_at = now;
            let lateness = overtaken_at.map_or(Duration::ZERO, |at| now.since(at));
            self.reordering = self.reordering.max(lateness);
            self.pace.handle_pause(lateness);
            self.pace.handle_piece(now, &departure);
        }
        // Both requests for the piece of a probe have followed all others.
        if is_answer || reason == Reason::Probe {
            for earlier in self.sent.range_mut(..place).rev().take_while(|it| it.overtaken_at.is_none()) {
                earlier.overtaken_at = Some(now);
            }
        }
        true
    }

    /// Removes a piece from the request at this place, and returns the request.
    fn take(&mut self, place: usize, number: u32) -> SentRequest {
        let request = &mut self.sent[place];
        debug_assert!(request.missing.has(number));
        request.missing.bits ^= 1 << (number - request.missing.first);
        self.under_way -= 1;
        let request = request.clone();
        if request.missing.bits == 0 {
            self.sent.remove(place);
        }
        request
    }

    /// Returns the next pieces to request.
    pub(super) fn poll_request(&mut self, now: Instant) -> Option<Pieces> {
        while self.loss_at().is_some_and(|at| at <= now) {
            let request = self.sent.pop_front()?;
            self.under_way -= request.missing.len();
            self.lost.extend(request.missing.numbers());
            self.pace.handle_loss(&request.departure, request.missing.len());
        }
        if self.sent.is_empty() {
            self.heard_at = now;
        }
        let (missing, reason) = if self.request_at().is_some_and(|at| at <= now) {
            match self.lost_pieces() {
                Some(lost) => (lost, Reason::Lost),
                None => (self.new_pieces(), Reason::New),
            }
        } else if self.probe_at()? <= now {
            let last = self.sent.back()?.missing.numbers().last()?;
            self.take(self.sent.len() - 1, last);
            (Pieces { first: last, bits: 1 }, Reason::Probe)
        } else {
            return None;
        };
        self.under_way += missing.len();
        let departure = self.pace.depart(now, missing.len());
        self.sent.push_back(SentRequest { missing, departure, reason, overtaken_at: None });
        Some(missing)
    }

    fn burst(&self) -> u32 {
        self.pace.burst().min(REQUEST_PIECES)
    }

    fn lost_pieces(&mut self) -> Option<Pieces> {
        let mut pieces = Pieces { first: *self.lost.first()?, bits: 0 };
        while pieces.len() < self.burst()
            && let Some(bit) = self.lost.first().and_then(|&number| pieces.bit(number))
        {
            pieces.bits |= bit;
            self.lost.pop_first();
        }
        Some(pieces)
    }

    fn new_pieces(&mut self) -> Pieces {
        let (first, count) = (self.unrequested, self.burst().min(self.end - self.unrequested));
        self.unrequested += count;
        Pieces { first, bits: u64::MAX >> (REQUEST_PIECES - count) }
    }

    /// Returns when the next request leaves, if there is something to request and the window has room.
    fn request_at(&self) -> Option<Instant> {
        let is_wanted = !self.lost.is_empty() || self.unrequested < self.end;
        let has_room = self.under_way + self.burst() <= self.pace.window();
        (is_wanted && has_room).then(|| self.pace.next_at())
    }

    /// Returns when the rest of the oldest request is lost, if a later one has been answered.
    fn loss_at(&self) -> Option<Instant> {
        let margin = (self.pace.shortest() / 4).max(self.reordering.mul_f64(1.25)).max(REORDERING_MIN);
        Some(self.sent.front()?.overtaken_at? + margin)
    }

    /// Returns when to request the last piece again. While nothing arrives, the pauses become longer.
    fn probe_at(&self) -> Option<Instant> {
        let sent_at = self.sent.back()?.departure.at;
        let backoff = (sent_at.since(self.heard_at) / 2).min(BACKOFF_MAX);
        Some(sent_at.max(self.heard_at) + self.patience().max(backoff))
    }

    /// Returns the time within which a source that is there answers.
    pub(super) fn patience(&self) -> Duration {
        2 * self.pace.delay() + SILENCE_MARGIN
    }

    /// Returns for how long requests have had no answer.
    pub(super) fn silence(&self, now: Instant) -> Duration {
        if self.sent.is_empty() { Duration::ZERO } else { now.since(self.heard_at) }
    }

    /// Notes that no answer is expected now.
    pub(super) fn pause(&mut self, now: Instant) {
        self.heard_at = now;
    }

    /// Returns when to call [`Requests::poll_request`] again.
    pub(super) fn timeout(&self) -> Option<Instant> {
        [self.loss_at(), self.request_at(), self.probe_at()].into_iter().flatten().min()
    }
}
