//! Members who fetch one file take turns, so that it crosses a thin link about once.
//!
//! Suppose that Ann offers a video over a slow uplink, and nine members fetch it. Each begins at Ann, so a short download, as of a
//! photo, never gets here. One that lasts tells the others twice a second from whom it fetches, and when it expects to end.
//! Those who have the whole file answer so, and are *holders*. A *rival* is a fetcher who will end sooner. From that, each member
//! decides alone:
//!
//! 1. **Near comes first.** He uses no holder if another one is much nearer, and waits for a much nearer rival. If a holder proves
//!    slower than his first source, he goes back.
//! 2. **An unasked download leaves a source to a rival** who uses it. It takes a free holder, or waits. So Bob soon has Ann's
//!    uplink for himself, and then the holders double in each turn. The runner-up stays a second longer, in case Bob is slow.
//! 3. **A download that the user has asked for never waits for a shared source.** Nothing here tells whether the thin link is the
//!    source's or his own, and only in the first case would waiting pay.
//!
//! Only whole, checked files are served. Passing on a file's first part would be quicker, but would spread wrong bytes, and one slow
//! member would hold up all behind him.
//!
//! Anyone can lie. So all waits of a download end within twice the time that it had expected to take when the first one began.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::rng::Rng;
use decury::base::time::Instant;

/// The interval at which a download measures its rate, and reports.
const TICK: Duration = Duration::from_millis(500);
/// A fetcher who is silent for so long is no rival.
const HEARD_FOR: Duration = Duration::from_secs(2);
/// So many reports go to all members. Later ones go only to those who fetch too.
const REPORTS_TO_ALL: u32 = 3;
/// How long the runner-up stays. The best may be slow, which shows only once the others have left.
const RUNNER_UP_FOR: Duration = Duration::from_secs(1);
/// The ticks after which a holder's rate counts. The first ones have the slow start in them.
const TRIAL_TICKS: u32 = 4;
/// What a round trip must save, besides one half, to be much shorter. Within a LAN, all are equally near.
const NEARER_BY: Duration = Duration::from_millis(20);
/// The longest time that a download expects to take.
const TAKES_MAX: Duration = Duration::from_secs(30 * 60);

/// What a download does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Choice {
    /// It stays at its source, or looks for one as if it were alone.
    GoOn,
    Use(Incarnation),
    /// It requests nothing until this rival has ended.
    WaitFor(Incarnation),
}

/// Another member's last report.
#[derive(Clone, Copy, Debug)]
struct Fetcher {
    /// `None` while he waits.
    source: Option<Incarnation>,
    ends_at: Instant,
    heard_at: Instant,
}

/// The rate of a download at its present source.
#[derive(Clone, Copy, Debug, Default)]
struct Meter {
    /// The time of the last tick, and the bytes that were left then.
    at: Instant,
    left: u64,
    /// The ticks since the first piece.
    ticks: u32,
    bytes_per_s: f64,
}

/// What one download knows of the others who want its file.
#[derive(Clone, Debug, Default)]
pub(super) struct Crowd {
    fetchers: BTreeMap<Incarnation, Fetcher>,
    holders: BTreeSet<Incarnation>,
    /// Holders who were silent or slow. Their word no longer counts.
    dropped: BTreeSet<Incarnation>,
    /// The shortest round trips since the download began. Its own queue lengthens the later ones.
    distances: BTreeMap<Incarnation, Duration>,
    meter: Meter,
    /// The first source that has sent pieces, and its last rate.
    first: Option<(Incarnation, f64)>,
    /// The time that the rest took by the last measurement, and the end that the others have heard of.
    takes: Duration,
    ends_at: Instant,
    reports: u32,
    /// Since when it has exactly one rival at its source.
    second_since: Option<Instant>,
    waits_until: Option<Instant>,
}

impl Crowd {
    pub(super) fn handle_report(
        &mut self,
        now: Instant,
        from: Incarnation,
        source: Option<Incarnation>,
        takes: Duration,
    ) {
        self.fetchers.insert(from, Fetcher { source, ends_at: now + takes, heard_at: now });
    }

    pub(super) fn handle_complete(&mut self, from: Incarnation) {
        self.fetchers.remove(&from);
        if !self.dropped.contains(&from) {
            self.holders.insert(from);
        }
    }

    pub(super) fn drop_holder(&mut self, node: Incarnation) {
        if self.holders.remove(&node) {
            self.dropped.insert(node);
        }
    }

    pub(super) fn is_holder(&self, node: Incarnation) -> bool {
        self.holders.contains(&node)
    }

    pub(super) fn note_distance(&mut self, node: Incarnation, round_trip: Duration) {
        let distance = self.distances.entry(node).or_insert(round_trip);
        *distance = round_trip.min(*distance);
    }

    /// Begins to measure anew, with so many bytes left.
    pub(super) fn restart(&mut self, now: Instant, left: u64) {
        self.meter = Meter { at: now, left, ..Meter::default() };
        self.ends_at = now + self.takes;
        self.second_since = None;
    }

    pub(super) fn tick_at(&self) -> Instant {
        self.meter.at + TICK
    }

    /// Measures the rate at a source. Returns whether there is something to report.
    pub(super) fn tick(&mut self, now: Instant, source: Incarnation, left: u64) -> bool {
        debug_assert!(now >= self.tick_at() && left <= self.meter.left);
        let before = self.meter;
        self.meter = Meter { at: now, left, ..before };
        if before.ticks == 0 && left == before.left {
            return false;
        }
        let latest = (before.left - left) as f64 / now.since(before.at).as_secs_f64();
        let rate = if before.ticks <= 1 { latest } else { before.bytes_per_s.midpoint(latest) };
        self.meter.bytes_per_s = rate;
        self.meter.ticks += 1;
        self.takes = Duration::try_from_secs_f64(left as f64 / rate).unwrap_or(TAKES_MAX).min(TAKES_MAX);
        self.ends_at = now + self.takes;
        self.reports += 1;
        self.holders.insert(source);
        let (first, first_rate) = self.first.get_or_insert((source, rate));
        if *first == source {
            *first_rate = rate;
        } else if self.meter.ticks >= TRIAL_TICKS && rate < *first_rate && self.holders.contains(first) {
            self.drop_holder(source);
        }
        true
    }

    /// Returns the time until the expected end.
    pub(super) fn takes(&self) -> Duration {
        self.takes
    }

    /// Whether a node gets the next report.
    pub(super) fn reports_to(&self, node: Incarnation) -> bool {
        self.reports <= REPORTS_TO_ALL || self.fetchers.contains_key(&node)
    }

    /// Returns the nodes that may wait for the end of this download.
    pub(super) fn fetchers(&self) -> impl Iterator<Item = Incarnation> {
        self.fetchers.keys().copied()
    }

    pub(super) fn is_anyone_fetching(&self, now: Instant) -> bool {
        self.fetchers.values().any(|fetcher| fetcher.source.is_some() && now < fetcher.heard_at + HEARD_FOR)
    }

    /// Applies the rules for the node `me`, whose download uses the source `present`, or else waits.
    pub(super) fn choose(
        &mut self,
        now: Instant,
        me: Incarnation,
        present: Option<Incarnation>,
        is_asked: bool,
    ) -> Choice {
        // Until a source has been measured, there is nothing to compare.
        if self.first.is_none() {
            return Choice::GoOn;
        }
        let is_nearest =
            |holder: &Incarnation| !self.holders.iter().any(|other| self.is_nearer(*other, *holder));
        let nearest = Vec::from_iter(self.holders.iter().copied().filter(is_nearest));
        let rivals = |source| self.rivals(now, source, present.is_none(), is_asked);
        // Each member prefers another free holder.
        let free = nearest.iter().copied().filter(|holder| rivals(*holder).is_empty());
        let free = free.min_by_key(|holder| Rng::from_seed(me.0 ^ holder.0).bits());
        let awaited = nearest.iter().find_map(|holder| rivals(*holder).first().copied());

        let is_new = |source| self.meter.ticks == 0 && !self.holders.contains(&source);
        match present
            .filter(|source| nearest.contains(source) || is_new(*source))
            .map(|source| rivals(source).len())
        {
            Some(0) => {
                self.second_since = None;
                return Choice::GoOn;
            }
            Some(1) if free.is_none() && now < *self.second_since.get_or_insert(now) + RUNNER_UP_FOR => {
                return Choice::GoOn;
            }
            _ => {}
        }
        match (free, awaited) {
            (Some(holder), _) => Choice::Use(holder),
            (None, Some(rival)) => {
                self.waits_until.get_or_insert(now + 2 * self.takes);
                Choice::WaitFor(rival)
            }
            (None, None) => Choice::GoOn,
        }
    }

    /// Returns the fetchers to whom this download leaves a source.
    fn rivals(
        &self,
        now: Instant,
        source: Incarnation,
        is_waiting: bool,
        is_asked: bool,
    ) -> Vec<Incarnation> {
        // A rival's estimates are unsteady. One who has won stays a rival until he would take much longer.
        let own_end = (!is_waiting).then_some(self.ends_at);
        let Some(limit) = own_end.into_iter().chain(self.waits_until).min() else { return Vec::new() };
        let is_rival = |&(&node, fetcher): &(&Incarnation, &Fetcher)| {
            let is_ahead = now < fetcher.heard_at + HEARD_FOR && fetcher.ends_at.max(now) < limit;
            let is_at_source = !is_asked && fetcher.source == Some(source);
            is_ahead && fetcher.source.is_some() && (is_at_source || self.is_nearer(node, source))
        };
        self.fetchers.iter().filter(is_rival).map(|(node, _)| *node).collect()
    }

    fn is_nearer(&self, node: Incarnation, than: Incarnation) -> bool {
        match (self.distances.get(&node), self.distances.get(&than)) {
            (Some(&near), Some(&far)) => 2 * near + NEARER_BY < far,
            _ => false,
        }
    }
}
