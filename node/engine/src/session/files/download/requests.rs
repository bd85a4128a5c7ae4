//! The requests to one source, for any number of files, and which of their pieces are lost.
//!
//! This follows RACK-TLP (RFC 8985), with requests in place of segments.
//!
//! 1. Requests leave when the [`Pace`] allows. They name lost pieces first, and then new ones.
//! 2. A piece is lost if a later request was answered some time ago. That margin is longer while pieces overtake each other.
//! 3. If nothing arrives for two round trips, the last piece is requested again. Its answer shows what is lost.
//! 4. A piece that was requested twice may answer either request. If it is much quicker than any before, it answers the first,
//!    and the pace does not hear of it (Karn's rule, as RACK relaxes it).

use std::collections::VecDeque;
use std::time::Duration;

use decury::base::time::Instant;

use super::missing::{Missing, Pieces};
use super::pace::{Departure, Pace, WINDOW_MIN, WINDOW_START};
use crate::session::files::packet::REQUEST_PIECES;

/// The least margin for pieces that overtake each other. It covers the resolution of timers.
const REORDERING_MIN: Duration = Duration::from_millis(2);
/// What the source's disk and processor may add to two round trips before a silence counts.
const SILENCE_MARGIN: Duration = Duration::from_millis(200);
/// The pauses between the requests to a silent source grow to this, so a link that is back is soon used again.
const BACKOFF_MAX: Duration = Duration::from_secs(2);

/// Tells the downloads at one source apart.
pub(crate) type Ticket = u64;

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
    ticket: Ticket,
    /// The pieces that have not arrived.
    missing: Pieces,
    departure: Departure,
    reason: Reason,
    /// When a later request was first answered.
    overtaken_at: Option<Instant>,
}

/// The requests to one source.
#[derive(Clone, Debug)]
pub(crate) struct Requests {
    pace: Pace,
    /// The requests whose pieces are under way, the oldest first.
    sent: VecDeque<SentRequest>,
    /// The number of those pieces.
    under_way: u32,
    /// When the last piece arrived, or the first request left after a time without any.
    heard_at: Instant,
    /// When the pace last heard of a piece.
    answered_at: Instant,
}

impl Requests {
    /// Begins at a source that is a `round_trip` away. The cause of an earlier silence may be a full queue.
    pub(crate) fn new(now: Instant, round_trip: Duration, follows_silence: bool) -> Requests {
        let first_window = if follows_silence { WINDOW_MIN } else { WINDOW_START };
        let pace = Pace::new(now, round_trip, first_window);
        Requests { pace, sent: VecDeque::new(), under_way: 0, heard_at: now, answered_at: now }
    }

    /// Forgets the requests of a download, and returns their pieces.
    pub(crate) fn cancel(&mut self, ticket: Ticket) -> Vec<Pieces> {
        let its = self.sent.iter().filter(|request| request.ticket == ticket);
        let pieces = Vec::from_iter(its.map(|request| request.missing));
        self.sent.retain(|request| request.ticket != ticket);
        self.under_way -= pieces.iter().map(|pieces| pieces.len()).sum::<u32>();
        pieces
    }

    /// Whether pieces of a download are under way.
    pub(crate) fn awaits(&self, ticket: Ticket) -> bool {
        self.sent.iter().any(|request| request.ticket == ticket)
    }

    /// Handles a piece. Returns whether it was under way.
    pub(crate) fn handle_piece(&mut self, now: Instant, ticket: Ticket, number: u32) -> bool {
        let is_it = |request: &SentRequest| request.ticket == ticket && request.missing.has(number);
        let Some(place) = self.sent.iter().position(is_it) else { return false };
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
            self.pace.handle_reordering(overtaken_at.map_or(Duration::ZERO, |at| now.since(at)));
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

    /// Returns the next pieces that count as lost.
    pub(crate) fn poll_lost(&mut self, now: Instant) -> Option<(Ticket, Pieces)> {
        self.loss_at().filter(|at| *at <= now)?;
        let SentRequest { ticket, missing, departure, .. } = self.sent.pop_front()?;
        self.under_way -= missing.len();
        self.pace.handle_loss(&departure, missing.len());
        Some((ticket, missing))
    }

    /// Returns the next pieces of a download to request, if the pace allows any.
    pub(crate) fn poll_request(
        &mut self,
        now: Instant,
        ticket: Ticket,
        missing: &mut Missing,
    ) -> Option<Pieces> {
        self.request_at().filter(|at| *at <= now)?;
        let (pieces, reason) = match missing.take_lost(self.burst()) {
            Some(lost) => (lost, Reason::Lost),
            None => (missing.take_new(self.burst())?, Reason::New),
        };
        if self.sent.is_empty() {
            self.heard_at = now;
        }
        self.send(now, ticket, pieces, reason);
        Some(pieces)
    }

    /// Returns the piece to request again, if nothing has arrived for long.
    pub(crate) fn poll_probe(&mut self, now: Instant) -> Option<(Ticket, Pieces)> {
        self.probe_at().filter(|at| *at <= now)?;
        let last = self.sent.back()?.missing.numbers().last()?;
        let (ticket, piece) = (self.take(self.sent.len() - 1, last).ticket, Pieces { first: last, bits: 1 });
        self.send(now, ticket, piece, Reason::Probe);
        Some((ticket, piece))
    }

    fn send(&mut self, now: Instant, ticket: Ticket, missing: Pieces, reason: Reason) {
        self.under_way += missing.len();
        let departure = self.pace.depart(now, missing.len());
        self.sent.push_back(SentRequest { ticket, missing, departure, reason, overtaken_at: None });
    }

    fn burst(&self) -> u32 {
        self.pace.burst().min(REQUEST_PIECES)
    }

    /// Returns when the next request may leave, if the window has room.
    fn request_at(&self) -> Option<Instant> {
        let has_room = self.under_way + self.burst() <= self.pace.window();
        has_room.then(|| self.pace.next_at())
    }

    /// Returns when the rest of the oldest request is lost, if a later one has been answered.
    fn loss_at(&self) -> Option<Instant> {
        let margin = (self.pace.shortest() / 4).max(self.pace.reordering().mul_f64(1.25)).max(REORDERING_MIN);
        Some(self.sent.front()?.overtaken_at? + margin)
    }

    /// Returns when to request the last piece again. While nothing arrives, the pauses become longer.
    fn probe_at(&self) -> Option<Instant> {
        let sent_at = self.sent.back()?.departure.at;
        let backoff = (sent_at.since(self.heard_at) / 2).min(BACKOFF_MAX);
        Some(sent_at.max(self.heard_at) + self.patience().max(backoff))
    }

    /// Returns the time within which a source that is there answers.
    pub(crate) fn patience(&self) -> Duration {
        2 * self.pace.delay() + SILENCE_MARGIN
    }

    /// Returns for how long requests have had no answer.
    pub(crate) fn silence(&self, now: Instant) -> Duration {
        if self.sent.is_empty() { Duration::ZERO } else { now.since(self.heard_at) }
    }

    /// Whether pieces have come lately.
    pub(crate) fn is_answering(&self, now: Instant) -> bool {
        self.pace.has_pieces() && now.since(self.answered_at) < self.patience()
    }

    /// Returns when to poll again. `is_wanted` says whether a download has something to request.
    pub(crate) fn timeout(&self, is_wanted: bool) -> Option<Instant> {
        [self.loss_at(), self.request_at().filter(|_| is_wanted), self.probe_at()].into_iter().flatten().min()
    }
}
