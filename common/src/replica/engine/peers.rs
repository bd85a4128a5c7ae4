//! What this member knows of the others: their statuses, and how promptly they answer and apply.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::base::id::UserName;
use crate::base::time::Instant;
use crate::replica::entry::Run;
use crate::replica::limits::{HEARTBEAT, LATE};
use crate::replica::message::{Checks, LogEnd, Message, Ping, Status};
use crate::replica::voters::Voters;

/// Number of round trips without a status after which a member's node is no longer taken to run a replica. A status may queue
/// behind large entries.
const SILENT_TRIPS: u32 = 16;
/// The least and the greatest time that this comes to.
const SILENCE: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(120));
/// The age of a status at which even a resting member asks for a new one. Any message may have been lost.
const REFRESH_AFTER: Duration = Duration::from_secs(120);
/// Number of regular statuses in a round trip at most. More would fill the window of a slow link, and commands would queue.
const STATUSES_PER_TRIP: u32 = 8;

/// Notices that one number takes too long to catch up with another, such as the applied index with the committed one.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pace {
    /// The value that it must reach next, and since when.
    target: Option<(u64, Instant)>,
    pub(super) lags: bool,
}

impl Pace {
    pub(super) fn check(&mut self, now: Instant, reached: u64, goal: u64) {
        let open = self.target.filter(|&(target, _)| reached < target.min(goal));
        self.lags = open.is_some_and(|(_, since)| now.since(since) > LATE);
        self.target = open.or(Some((goal, now)));
    }
}

#[derive(Clone, Debug)]
pub(super) struct Peer {
    /// Its run and its last status, which may be old.
    pub(super) last: Option<(Run, Status)>,
    pub(super) is_reachable: bool,
    /// Whether the status has come since it was last out of reach.
    is_present: bool,
    /// Since when it is in reach.
    pub(super) since: Instant,
    pub(super) is_status_due: bool,
    /// When a heartbeat has last sent it a status.
    told_at: Instant,
    /// Whether it asks for a status at each heartbeat, and since when this member does.
    pub(super) is_asking: bool,
    asked_since: Option<Instant>,
    /// Its last ping, and when that arrived.
    ping: Option<(Instant, Instant)>,
    /// The last ping of this member that it has echoed, and that round trip.
    echoed: Instant,
    round_trip: Duration,
    /// The smoothed time that it takes to answer. It grows while an answer is missing.
    pub(super) delay: Duration,
    pub(super) pace: Pace,
    /// What has come with its last status.
    checks: Option<Checks>,
    /// The uncommitted voters that it has last told of, and whether this member's own may be due for it.
    pub(super) next_voters: Option<(LogEnd, Voters)>,
    pub(super) are_next_voters_due: bool,
    /// The answers to its comparisons.
    pub(super) hashes: VecDeque<Message>,
}

impl Peer {
    fn new(now: Instant, last: Option<(Run, Status)>) -> Peer {
        Peer {
            last,
            is_reachable: true,
            is_present: false,
            since: now,
            is_status_due: true,
            told_at: now,
            is_asking: true,
            asked_since: Some(now),
            ping: None,
            echoed: now,
            round_trip: Duration::ZERO,
            delay: Duration::ZERO,
            pace: Pace::default(),
            checks: None,
            next_voters: None,
            are_next_voters_due: false,
            hashes: VecDeque::new(),
        }
    }

    pub(super) fn run(&self) -> Option<Run> {
        self.last.as_ref().map(|(run, _)| *run)
    }

    pub(super) fn status(&self) -> Option<&Status> {
        self.last.as_ref().filter(|_| self.is_present).map(|(_, status)| status)
    }

    pub(super) fn is_asked(&self) -> bool {
        self.asked_since.is_some()
    }

    pub(super) fn ping(&self, now: Instant) -> Ping {
        Ping { sent_at: now, echo: self.ping.map(|(sent_at, arrived)| (sent_at, now.since(arrived))) }
    }

    /// Returns what its clock shows now.
    pub(super) fn time_of_day(&self, now: Instant) -> Option<u64> {
        let (checks, (_, arrived)) = self.checks.zip(self.ping)?;
        Some(checks.time_of_day + now.since(arrived).as_micros() as u64)
    }

    pub(super) fn handle_status(
        &mut self,
        now: Instant,
        run: Run,
        status: Status,
        checks: Checks,
        ping: Ping,
    ) {
        self.checks = Some(checks);
        self.is_status_due |= !self.is_present;
        self.is_present = true;
        self.is_asking = true;
        self.last = Some((run, status));
        self.ping = Some((ping.sent_at, now));
        if let Some((sent_at, held)) = ping.echo {
            self.echoed = self.echoed.max(sent_at);
            // After a rest, the drift of the two clocks could exceed the round trip.
            if held < LATE {
                self.round_trip = now.since(sent_at.max(self.since)).saturating_sub(held);
            }
        }
    }

    /// Handles a heartbeat. `is_resting` says that this member needs no news.
    pub(super) fn tick(&mut self, now: Instant, commit: u64, is_resting: bool) {
        let heard_at = self.ping.map_or(self.since, |(_, arrived)| arrived);
        let is_up_to_date = self.is_present && now.since(heard_at) < REFRESH_AFTER;
        let asks = !(is_resting && is_up_to_date);
        // An echo that is held for too long measures nothing, which limits the pause.
        let has_paused = now.since(self.told_at) >= (self.round_trip / STATUSES_PER_TRIP).min(LATE / 2);
        // The first status after the last question says that there are no more.
        if asks != self.is_asked() || has_paused && (asks || self.is_asking) {
            self.is_status_due = true;
            self.told_at = now;
        }
        self.asked_since = asks.then(|| self.asked_since.unwrap_or(now));

        let asked_since = self.asked_since.unwrap_or(now);
        // Ping and echo each wait for a heartbeat.
        let overdue = now.since(self.echoed.max(asked_since)).saturating_sub(2 * HEARTBEAT);
        self.delay = (self.delay * 7 + self.round_trip.max(overdue)) / 8;
        let silence = (self.round_trip * SILENT_TRIPS).clamp(SILENCE.0, SILENCE.1);
        self.is_present &= now.since(heard_at.max(asked_since)) < silence;
        let applied = self.status().and_then(|status| status.copy).map_or(0, |copy| copy.applied);
        self.pace.check(now, applied, commit);
    }
}

/// The members that the group knows of.
#[derive(Clone, Debug, Default)]
pub(super) struct Peers(pub(super) BTreeMap<UserName, Peer>);

impl Peers {
    /// Returns whether that is news.
    pub(super) fn set_reachable(&mut self, now: Instant, name: UserName, is_reachable: bool) -> bool {
        let known = self.0.get(&name);
        if known.is_some_and(|peer| peer.is_reachable) == is_reachable {
            return false;
        }
        let last = known.and_then(|peer| peer.last);
        self.0.insert(name, Peer { is_reachable, ..Peer::new(now, last) });
        true
    }

    pub(super) fn run(&self, name: UserName) -> Option<Run> {
        self.0.get(&name)?.run()
    }

    /// Returns the status of a member in reach.
    pub(super) fn status(&self, name: UserName) -> Option<&Status> {
        self.0.get(&name)?.status()
    }

    pub(super) fn checks(&self, name: UserName) -> Option<Checks> {
        self.0.get(&name).filter(|peer| peer.is_present)?.checks
    }

    pub(super) fn present(&self) -> impl Iterator<Item = (UserName, &Status)> {
        self.0.iter().filter_map(|(&name, peer)| Some((name, peer.status()?)))
    }

    pub(super) fn delay(&self, name: UserName) -> Duration {
        self.0.get(&name).map_or(Duration::ZERO, |peer| peer.delay)
    }

    pub(super) fn has_answered_since(&self, name: UserName, since: Instant) -> bool {
        self.0.get(&name).is_some_and(|peer| peer.echoed >= since)
    }

    pub(super) fn lags(&self, name: UserName) -> bool {
        self.0.get(&name).is_some_and(|peer| peer.pace.lags)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_link_gets_fewer_statuses_and_more_time() {
        let after_a_silent_minute = |millis| {
            let round_trip = Duration::from_millis(millis);
            let mut peer = Peer { round_trip, is_present: true, ..Peer::new(Instant::ZERO, None) };
            let mut statuses = 0;
            for beat in 1..=600 {
                peer.is_status_due = false;
                peer.tick(Instant::ZERO + HEARTBEAT * beat, 0, false);
                statuses += u32::from(peer.is_status_due);
            }
            (statuses, peer.is_present)
        };
        assert_eq!([1, 1_600, 10_000].map(after_a_silent_minute), [(600, false), (300, false), (120, true)]);
    }
}
