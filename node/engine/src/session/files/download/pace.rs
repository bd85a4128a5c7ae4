//! How fast to request the pieces of a file, so that they fill the line but not its queue.
//!
//! This follows BBR (N. Cardwell et al., *BBR: Congestion-Based Congestion Control*, ACM Queue 14(5), 2016). Loss says
//! little on a radio link, so the pace rests on two measurements: the highest recent *rate* at which pieces have arrived,
//! and the *shortest delay* from a request to its piece. Requests leave evenly at that rate. The *window* bounds the
//! pieces under way, at a little more than the line holds. A *round* lasts from a request to its answer.
//!
//! 1. **Start.** The rate doubles in each round, until it has stopped growing.
//! 2. **Rest.** At half the rate, this download leaves no queue. So the delay and the loss that remain are the line's
//!    own, or other people's doing. They are the measure from now on, and further requests make up for that loss.
//! 3. **Cruise** at the rate, for some rounds.
//! 4. **Probe** for a round at a higher rate, and **drain** in the next what that may have queued. If more has arrived,
//!    probe again. Otherwise cruise.
//!
//! BBR rests every ten seconds. This pace rests whenever the delay or the loss exceeds the measure. So a good line is
//! never idle, and a message never waits long behind a file.
//!
//! The pace has weaknesses. Where a line drops what exceeds its rate and hardly queues, one download makes it drop 20 to 30 %, and
//! two up to 65 %, which leaves TCP's Reno a tenth. Behind a queue of seconds, CUBIC takes five times as much as a download. At 40 %
//! loss, a download gets a quarter of the line. At most 1,024 pieces are under way, which is 1.9 MB/s with a round trip of 600 ms.

use std::collections::VecDeque;
use std::time::Duration;

use decury::base::limits::APP_DATAGRAMS_MAX;
use decury::base::time::Instant;

use super::loss::LineLoss;

/// The first window, as in TCP (RFC 6928).
pub(super) const WINDOW_START: u32 = 10;
/// The smallest window. With a single piece, only a timeout would show a loss.
pub(super) const WINDOW_MIN: u32 = 2;
/// The largest window, whatever a source sends. No source has room for more pieces that are requested at once.
pub(super) const WINDOW_MAX: u32 = APP_DATAGRAMS_MAX as u32;
/// The delay that timers, disks and busy processors add on any line.
const SLACK: Duration = Duration::from_millis(10);
/// The time that the pieces of one request take on the line. They leave at once, so the shortest queues must hold them.
const BURST: Duration = Duration::from_millis(4);
/// A request names so many pieces if they take no longer than this. A thin way back has no room for a request for each.
const FEW_PIECES: f64 = 4.0;
const FEW_WITHIN: Duration = Duration::from_millis(20);
/// How late a timer may be without slowing the requests. Timers count in milliseconds.
const TIMER_SLACK: Duration = Duration::from_millis(2);
/// The longest pause for which the window allows. Wi-Fi that saves power holds packets for one or two beacons of 100 ms.
const PAUSE_MAX: Duration = Duration::from_millis(250);
/// A gap in which so many pieces would come is no pause. Other downloads cause such gaps, and each would add to the queue.
const GAP_PIECES: f64 = 2.0;
/// The rounds for which a rate counts: a cruise with its probe, and two to spare.
const RATE_ROUNDS: usize = 10;
/// The rounds for which a pause counts. A single hiccup must not allow a queue for long.
const PAUSE_ROUNDS: usize = 2;
/// The rounds whose rates count after a rest. The line may have become slower, but the last round alone may be short.
const RESTED_ROUNDS: usize = 2;
/// How long the delay must exceed the measure to show a queue. A busy processor holds pieces for less.
const QUEUED_FOR: Duration = Duration::from_millis(100);
/// The growth in one round that keeps the start going, as in BBR.
const START_GROWTH: f64 = 1.25;
/// The pieces before which only a queue ends the start. With fewer, a few losses look like the end of the growth.
const START_PIECES: u64 = 20;
/// The delay that the start accepts, as a multiple of the shortest. Earlier downloads rest at less, and so make room.
const START_DELAY: f64 = 2.0;
/// The queue with which a single round without growth ends the start.
const START_QUEUE: Duration = Duration::from_millis(250);
/// The further cut in a rest that must end an overflow. Each download may have measured the whole line while another rested.
const DEEP_REST: f64 = 0.25;
/// The growth after which another probe follows at once: half of what a probe tries.
const PROBE_GROWTH: f64 = 1.125;

/// A step of the list above.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Start,
    Rest,
    Cruise,
    Probe,
    Drain,
}

impl Phase {
    /// The rate of the requests, as a multiple of the line's. These are BBR's, and 2.89 doubles the rate in each round.
    fn rate_gain(self) -> f64 {
        match self {
            Phase::Start => 2.89,
            Phase::Rest => 0.5,
            Phase::Cruise => 1.0,
            Phase::Probe => 1.25,
            Phase::Drain => 0.75,
        }
    }

    /// The window, as a multiple of what the line holds. A lost piece takes room for a further quarter of a round.
    fn window_gain(self) -> f64 {
        match self {
            Phase::Start | Phase::Rest => self.rate_gain(),
            Phase::Cruise | Phase::Probe | Phase::Drain => self.rate_gain() + 0.25,
        }
    }

    /// The number of rounds, as in BBR. The start counts those without growth. A rest shows its effect in the second.
    fn rounds(self) -> u32 {
        match self {
            Phase::Start => 3,
            Phase::Rest => 2,
            Phase::Cruise => 6,
            Phase::Probe | Phase::Drain => 1,
        }
    }
}

/// How many pieces have come.
#[derive(Clone, Copy, Debug)]
struct Progress {
    pieces: u64,
    /// When the last of them was requested, and when it arrived.
    requested_at: Instant,
    arrived_at: Instant,
}

/// The state of the pace when a request left.
#[derive(Clone, Copy, Debug)]
pub(super) struct Departure {
    pub(super) at: Instant,
    progress: Progress,
    phase: Phase,
}

/// What one round has shown.
#[derive(Clone, Copy, Debug, Default)]
struct Round {
    /// The highest rate, in pieces a second.
    rate: f64,
    /// The longest time for which the line has held a piece that was due.
    pause: Duration,
    /// The longest time by which a piece has come after one that had overtaken it.
    reordering: Duration,
}

/// The pace of all downloads from one source.
#[derive(Clone, Debug)]
pub(super) struct Pace {
    phase: Phase,
    rounds_left: u32,
    first_window: u32,
    /// The rate with which the start or a probe compares.
    rate_before: f64,
    progress: Progress,
    round: Round,
    /// The number of pieces that had arrived when this round began.
    round_began: u64,
    /// The rounds before it, the latest first.
    past: VecDeque<Round>,
    /// The latest delay. Until a piece has come, it is the round trip.
    delay: Duration,
    /// The shortest delay since the last rest began, and of all.
    shortest: Option<Duration>,
    shortest_ever: Duration,
    /// The shortest delay of the requests of this rest.
    shortest_in_rest: Option<Duration>,
    /// Since when each delay has exceeded the measure.
    queued_since: Option<Instant>,
    loss: LineLoss,
    next_at: Instant,
}

impl Pace {
    /// Begins at a source that is a `round_trip` away.
    pub(super) fn new(now: Instant, round_trip: Duration, first_window: u32) -> Pace {
        Pace {
            phase: Phase::Start,
            rounds_left: Phase::Start.rounds(),
            first_window,
            rate_before: 0.0,
            progress: Progress { pieces: 0, requested_at: now, arrived_at: now },
            round: Round::default(),
            round_began: 0,
            past: VecDeque::new(),
            delay: round_trip,
            shortest: None,
            shortest_ever: Duration::MAX,
            shortest_in_rest: None,
            queued_since: None,
            loss: LineLoss::default(),
            next_at: now,
        }
    }

    /// Returns how many pieces may be under way.
    pub(super) fn window(&self) -> u32 {
        let gain = self.phase.window_gain();
        let time = match self.phase {
            Phase::Rest => self.shortest().mul_f64(gain),
            _ => self.line_time(gain),
        };
        let arriving = (self.rate() * time.as_secs_f64()).max(self.least_window().into());
        let requested = arriving * self.loss.requests_per_piece();
        (requested.ceil() as u32).min(WINDOW_MAX)
    }

    fn least_window(&self) -> u32 {
        if self.phase == Phase::Start { self.first_window } else { WINDOW_MIN }
    }

    /// Returns how many pieces a request should name. Two requests fit the window, so that one can show the other's loss.
    pub(super) fn burst(&self) -> u32 {
        if self.progress.pieces == 0 {
            return self.first_window;
        }
        let mut pieces = self.rate() * BURST.as_secs_f64();
        // The longer bursts of two downloads overflow a short queue, and the one that loses more gets ever less.
        if !self.loss.is_high() {
            pieces = pieces.max((self.rate() * FEW_WITHIN.as_secs_f64()).min(FEW_PIECES));
        }
        (pieces as u32).clamp(1, self.window() / 2)
    }

    /// Returns when the next request may leave.
    pub(super) fn next_at(&self) -> Instant {
        self.next_at
    }

    pub(super) fn has_pieces(&self) -> bool {
        self.progress.pieces > 0
    }

    pub(super) fn delay(&self) -> Duration {
        self.delay
    }

    pub(super) fn shortest(&self) -> Duration {
        self.shortest.unwrap_or(self.delay)
    }

    /// Whether the line has been nearly that quick before. `None` if nothing is known of it.
    pub(super) fn is_possible_delay(&self, delay: Duration) -> Option<bool> {
        self.shortest.map(|shortest| delay >= shortest - shortest / 4)
    }

    /// Notes that a request for so many pieces leaves.
    pub(super) fn depart(&mut self, now: Instant, pieces: u32) -> Departure {
        let late = now.since(self.next_at).saturating_sub(TIMER_SLACK);
        self.next_at += late + Duration::from_secs_f64(f64::from(pieces) / self.request_rate());
        Departure { at: now, progress: self.progress, phase: self.phase }
    }

    /// Returns how many pieces to request in a second.
    fn request_rate(&self) -> f64 {
        let rate = self.rate() * self.phase.rate_gain();
        let rate = match self.phase {
            // A rate of very few pieces is mostly chance, and must not keep itself low.
            Phase::Start | Phase::Probe => {
                rate.max(f64::from(self.least_window()) / self.shortest().max(TIMER_SLACK).as_secs_f64())
            }
            Phase::Rest if self.may_have_adopted_overflow() => return rate * DEEP_REST,
            // Making up for loss would keep up the overflow that may be its cause.
            Phase::Rest => return rate,
            Phase::Cruise | Phase::Drain => rate,
        };
        rate * self.loss.requests_per_piece()
    }

    /// Handles a piece that has arrived.
    pub(super) fn handle_piece(&mut self, now: Instant, departure: &Departure) {
        self.measure_delay(now, departure);
        self.measure_rate(now, departure);
        self.count(departure, 1, 0);
        if departure.progress.pieces >= self.round_began {
            self.end_round();
        }
    }

    fn measure_delay(&mut self, now: Instant, departure: &Departure) {
        self.delay = now.since(departure.at);
        self.shortest = Some(self.shortest().min(self.delay));
        self.shortest_ever = self.shortest_ever.min(self.delay);
        if departure.phase == Phase::Rest {
            self.shortest_in_rest = Some(self.shortest_in_rest.unwrap_or(self.delay).min(self.delay));
        }
        let due_at = self.progress.arrived_at.max(departure.at + self.shortest());
        let usual_gap = Duration::from_secs_f64(GAP_PIECES / self.rate().max(1.0));
        self.handle_pause(now.since(due_at).saturating_sub(usual_gap));

        // If the line holds pieces, one late burst shows no queue yet.
        let queued_for = QUEUED_FOR + 2 * self.pause();
        if self.phase == Phase::Rest || self.delay <= self.delay_without_queue() {
            self.queued_since = None;
        } else if now.since(*self.queued_since.get_or_insert(now)) >= queued_for {
            self.rest();
        }
    }

    /// Returns the longest delay that is no reason to rest.
    fn delay_without_queue(&self) -> Duration {
        self.line_time(if self.phase == Phase::Start { START_DELAY } else { Phase::Cruise.window_gain() })
    }

    /// Returns a multiple of the time that a piece can take on the empty line.
    fn line_time(&self, gain: f64) -> Duration {
        (self.shortest() + self.pause()).mul_f64(gain) + SLACK
    }

    /// Handles that a piece has come so long after one that had overtaken it.
    pub(super) fn handle_reordering(&mut self, lateness: Duration) {
        self.round.reordering = self.round.reordering.max(lateness);
        self.handle_pause(lateness);
    }

    /// Returns by how much pieces have overtaken each other in the last rounds. More than a round trip or a pause doesn't count.
    pub(super) fn reordering(&self) -> Duration {
        let recent =
            self.past.iter().map(|round| round.reordering).fold(self.round.reordering, Duration::max);
        recent.min(self.shortest().max(PAUSE_MAX))
    }

    /// Handles that the line has held a piece for so long, while nothing came or later ones overtook it.
    fn handle_pause(&mut self, pause: Duration) {
        self.round.pause = self.round.pause.max(pause.min(PAUSE_MAX));
    }

    fn measure_rate(&mut self, now: Instant, departure: &Departure) {
        let before = departure.progress;
        self.progress =
            Progress { pieces: self.progress.pieces + 1, requested_at: departure.at, arrived_at: now };
        // Pieces that arrive in a burst did not travel faster than they were requested, nor in less than a round trip.
        let (arriving, requesting) = (now.since(before.arrived_at), departure.at.since(before.requested_at));
        let time = arriving.max(requesting).max(self.shortest()).max(Duration::from_micros(1));
        let rate = (self.progress.pieces - before.pieces) as f64 / time.as_secs_f64();
        self.round.rate = self.round.rate.max(rate);
    }

    /// Handles that so many pieces of a request are lost.
    pub(super) fn handle_loss(&mut self, departure: &Departure, pieces: u32) {
        self.count(departure, 0, pieces);
    }

    /// Counts pieces for the loss. The start and the probes overflow a short queue on purpose, so theirs say nothing.
    fn count(&mut self, departure: &Departure, arrived: u32, lost: u32) {
        match departure.phase {
            Phase::Rest => self.loss.own.add(arrived, lost),
            Phase::Cruise if self.phase != Phase::Rest => self.loss.recent.add(arrived, lost),
            _ => {}
        }
    }

    fn end_round(&mut self) {
        let growth = self.rate() / self.rate_before;
        self.past.push_front(std::mem::take(&mut self.round));
        self.past.truncate(RATE_ROUNDS);
        self.round_began = self.progress.pieces;
        self.rounds_left -= 1;
        self.loss.end_round();
        match self.phase {
            Phase::Start if growth >= START_GROWTH || self.progress.pieces < START_PIECES => {
                self.enter(Phase::Start)
            }
            // Two more rounds would overflow such a queue for seconds, and lose people's messages.
            Phase::Start if self.delay > self.line_time(1.0) + START_QUEUE => self.rest(),
            Phase::Cruise | Phase::Probe | Phase::Drain if self.loss.shows_overflow() => self.rest(),
            _ if self.rounds_left > 0 => {}
            Phase::Start => self.rest(),
            Phase::Rest => self.end_rest(),
            Phase::Cruise => self.enter(Phase::Probe),
            Phase::Probe => self.enter(Phase::Drain),
            Phase::Drain if growth >= PROBE_GROWTH => self.enter(Phase::Probe),
            Phase::Drain if self.may_have_adopted_overflow() => self.rest(),
            Phase::Drain => self.enter(Phase::Cruise),
        }
    }

    /// Whether the measure has both much loss and a queue in it.
    ///
    /// Two downloads can each measure the other's overflow, and keep it up by making up for it. Only rests can end that.
    fn may_have_adopted_overflow(&self) -> bool {
        self.loss.is_high()
            && self.shortest() > self.shortest_ever.saturating_add(self.shortest_ever / 4 + SLACK)
    }

    fn rest(&mut self) {
        debug_assert_ne!(self.phase, Phase::Rest);
        self.past.truncate(RESTED_ROUNDS);
        self.round_began = self.progress.pieces;
        self.shortest_in_rest = None;
        self.loss.begin_rest();
        self.enter(Phase::Rest);
    }

    fn end_rest(&mut self) {
        self.shortest = self.shortest_in_rest.or(self.shortest);
        self.loss.end_rest();
        self.enter(Phase::Cruise);
    }

    fn enter(&mut self, phase: Phase) {
        self.phase = phase;
        self.rounds_left = phase.rounds();
        if matches!(phase, Phase::Start | Phase::Probe) {
            self.rate_before = self.rate();
        }
    }

    fn rate(&self) -> f64 {
        self.past.iter().map(|round| round.rate).fold(self.round.rate, f64::max)
    }

    fn pause(&self) -> Duration {
        self.past.iter().take(PAUSE_ROUNDS).map(|round| round.pause).fold(self.round.pause, Duration::max)
    }
}
