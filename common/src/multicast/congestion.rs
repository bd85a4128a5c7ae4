//! Limits how much may be under way to one peer, by what its path can carry.
//!
//! Two quantities are measured, as in BBR (Cardwell et al., ACM Queue 14(5), 2016; delivery rate as in
//! draft-ietf-ccwg-bbr): the *rate* at which the peer acknowledges bytes, of which the best of the last rounds
//! counts, and the *least round trip* of the last seconds, in which nothing had to queue. The path holds their
//! product. Anything beyond that waits in some queue. A queue of [`SLACK`] is useful: the path never runs dry while
//! acknowledgements are late, and a higher rate is found if there is one. More than that would only delay the
//! messages of all senders.
//!
//! Isolated loss says nothing about the path. If a good part of a round is lost, some queue is shorter than the
//! slack. Then a ceiling on the limit falls, and rises again slowly.
//!
//! A peer with a large socket buffer gives more credit than usual, but the queues of a slow path hold no more for that.
//! So the limit goes beyond the usual credit only after the start phase, in small steps, and while the queue is within
//! the slack.

use std::time::Duration;

use crate::base::limits::{DATAGRAM_MAX, WINDOW_BYTES};
use crate::base::time::Instant;

/// Queueing delay allowed on a saturated path.
const SLACK: Duration = Duration::from_millis(20);
/// Number of bytes that may be under way before anything is measured (RFC 6928).
const FIRST: u64 = 10 * DATAGRAM_MAX as u64;
/// Lower bound of the limit, unless the peer's buffer is smaller.
const FLOOR: u64 = 8 * DATAGRAM_MAX as u64;
/// Upper bound of the limit: all that one member may have under way, heads included.
const CEILING: u64 = 2 * WINDOW_BYTES as u64;
/// Number of rounds whose best rate counts.
const ROUNDS: usize = 8;
/// How long a least round trip counts.
const LEAST_FOR: Duration = Duration::from_secs(10);
/// Number of rounds without a rise by a quarter after which the start phase is over.
const FLAT_ROUNDS: u32 = 3;
/// Loss of less than one byte in this many is no sign of a full queue.
const CONGESTED_ONE_IN: u64 = 16;

/// The state when something was sent. Together with the acknowledgement, it gives the rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SendStamp {
    delivered: u64,
    delivered_at: Instant,
}

/// The path to one peer.
#[derive(Clone, Debug)]
pub(super) struct CongestionLimit {
    /// Limit from the measurements, in bytes under way.
    limit: u64,
    /// Limit from losses.
    ceiling: u64,
    /// Limit from the peer's buffer.
    credit: u64,
    /// The credit of a peer with a buffer of the usual size.
    usual: u64,
    /// The part of the credit that the path has shown room for. It is at least the usual one.
    tried: u64,
    /// Number of bytes acknowledged, and when the last of them were.
    delivered: u64,
    delivered_at: Instant,
    round: Round,
    /// Best rate of each of the last rounds, in bytes a second.
    best: [u64; ROUNDS],
    /// The least round trip of this period, and of the one before.
    least: [Option<Duration>; 2],
    period_ends: Instant,
    last_trip: Duration,
    heartbeat_trip: Option<Duration>,
    /// Number of rounds in a row without a higher rate.
    flat: u32,
}

/// The time from one moment until everything sent after it is acknowledged.
#[derive(Clone, Copy, Debug, Default)]
struct Round {
    number: usize,
    /// Number of bytes delivered when it began.
    from: u64,
    lost: u64,
    /// Whether the limit has held something back.
    limited: bool,
}

impl CongestionLimit {
    pub(super) fn new(now: Instant, usual_credit: u64) -> CongestionLimit {
        CongestionLimit {
            limit: FIRST,
            ceiling: CEILING,
            credit: usual_credit,
            usual: usual_credit,
            tried: usual_credit,
            delivered: 0,
            delivered_at: now,
            round: Round::default(),
            best: [0; ROUNDS],
            least: [None; 2],
            period_ends: now + LEAST_FOR,
            last_trip: Duration::ZERO,
            heartbeat_trip: None,
            flat: 0,
        }
    }

    /// Returns how many bytes may be under way.
    pub(super) fn limit(&self) -> u64 {
        self.limit.min(self.ceiling).min(self.credit).min(self.tried)
    }

    /// Sets the room that the peer has for this node's data, in bytes.
    pub(super) fn set_credit(&mut self, bytes: u64) {
        self.credit = bytes.max(2 * DATAGRAM_MAX as u64);
    }

    /// Returns the stamp for something sent now; `before` is the number of bytes under way without it.
    pub(super) fn stamp(&mut self, now: Instant, before: u64) -> SendStamp {
        if before == 0 {
            // A pause does not make the path slow.
            self.delivered_at = now;
        }
        SendStamp { delivered: self.delivered, delivered_at: self.delivered_at }
    }

    /// Notes that there was more to send than the limit allowed.
    pub(super) fn limited(&mut self) {
        self.round.limited = true;
    }

    /// Notes that this number of bytes is lost.
    pub(super) fn lost(&mut self, bytes: u64) {
        self.round.lost += bytes;
    }

    /// Lowers the limit to its minimum, because repeatedly nothing has come back.
    pub(super) fn silence(&mut self) {
        self.ceiling = FLOOR;
    }

    /// Notes the duration of a round trip.
    pub(super) fn measure(&mut self, now: Instant, trip: Duration) {
        if now >= self.period_ends {
            self.least = [None, self.least[0]];
            self.period_ends = now + LEAST_FOR;
        }
        self.least[0] = Some(self.least[0].map_or(trip, |least| least.min(trip)));
        self.last_trip = trip;
    }

    /// Sets the round trip of heartbeats. If all members begin to send at once, only those have seen empty queues.
    pub(super) fn set_heartbeat_trip(&mut self, trip: Duration) {
        self.heartbeat_trip = Some(trip);
    }

    /// Notes that this number of bytes is acknowledged.
    ///
    /// `newest` is the newest of them that was sent only once: when it left, and its stamp.
    pub(super) fn acknowledged(&mut self, now: Instant, bytes: u64, newest: Option<(Instant, SendStamp)>) {
        self.delivered += bytes;
        self.delivered_at = now;
        let Some((sent_at, stamp)) = newest else { return };
        let micros = now.since(stamp.delivered_at).max(now.since(sent_at)).as_micros() as u64;
        let rate = (self.delivered - stamp.delivered) * 1_000_000 / micros.max(1);
        let best = &mut self.best[self.round.number % ROUNDS];
        *best = rate.max(*best);
        if stamp.delivered >= self.round.from {
            self.end_round();
        }
    }

    fn end_round(&mut self) {
        let Round { number, from, lost, limited } = self.round;
        let delivered = self.delivered - from;
        self.round = Round { from: self.delivered, lost: 0, limited: false, number };
        if lost * CONGESTED_ONE_IN > delivered + lost {
            self.ceiling = (self.limit() * 3 / 4).max(FLOOR);
            self.flat = FLAT_ROUNDS;
            self.tried = self.usual;
        } else if limited {
            self.ceiling = (self.ceiling + self.ceiling / 8).min(CEILING);
        }
        // If there was too little to send in this round, it says nothing about the rate that the path allows.
        if limited {
            self.adjust();
            self.round.number += 1;
            self.best[self.round.number % ROUNDS] = 0;
        }
    }

    fn adjust(&mut self) {
        let now = self.best[self.round.number % ROUNDS];
        let others = self.best.iter().enumerate().filter(|&(at, _)| at != self.round.number % ROUNDS);
        let before = others.map(|(_, &rate)| rate).max().unwrap_or(0);
        self.flat = if now > before + before / 4 { 0 } else { self.flat + 1 };
        let trip = self.least.iter().flatten().min().copied().unwrap_or_default() + SLACK;
        let carried = u128::from(now.max(before)) * trip.as_micros() / 1_000_000;
        let carried = u64::try_from(carried).unwrap_or(u64::MAX);
        let longest = self.heartbeat_trip.map_or(trip, |idle| trip.min(idle + SLACK));
        let is_doubtful = self.flat < FLAT_ROUNDS || self.last_trip > longest;
        let tried = if is_doubtful { self.tried - self.tried / 8 } else { self.limit() + self.limit() / 8 };
        self.tried = tried.max(self.usual);
        let wanted = if self.flat < FLAT_ROUNDS { carried.max(self.limit * 2) } else { carried };
        self.limit = wanted.clamp(self.limit / 2, self.limit * 2).clamp(FLOOR, CEILING);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a path for `ms` milliseconds, with a sender that always has more to send.
    ///
    /// The path carries `bytes_per_ms`, delays by `trip` ms and has an endless queue. Returns the limit and the last
    /// round trip in ms.
    fn saturate(
        rate: &mut CongestionLimit,
        (bytes_per_ms, trip): (u64, u64),
        lost_one_in: u64,
        ms: u64,
    ) -> (u64, u64) {
        const PACKET: u64 = 1_000;
        let at = |ms: u64| Instant::from_micros(1_000_000 + ms * 1_000);
        let mut under_way = std::collections::VecDeque::new();
        let (mut bytes, mut free_at, mut number, mut last_trip) = (0, 0_u64, 0_u64, 0);
        for now in 0..ms {
            while let Some(&(back, sent, stamp, number)) = under_way.front()
                && back <= now * 1_000
            {
                under_way.pop_front();
                bytes -= PACKET;
                last_trip = now - sent;
                match number % lost_one_in {
                    1 => rate.lost(PACKET),
                    _ => {
                        rate.measure(at(now), Duration::from_millis(now - sent));
                        rate.acknowledged(at(now), PACKET, Some((at(sent), stamp)));
                    }
                }
            }
            while bytes < rate.limit() {
                let stamp = rate.stamp(at(now), bytes);
                free_at = free_at.max(now * 1_000) + PACKET * 1_000 / bytes_per_ms;
                number += 1;
                under_way.push_back((free_at + trip * 1_000, now, stamp, number));
                bytes += PACKET;
            }
            rate.limited();
        }
        (rate.limit(), last_trip)
    }

    fn roomy() -> CongestionLimit {
        CongestionLimit::new(Instant::from_micros(1_000_000), u64::MAX)
    }

    #[test]
    fn a_saturated_path_keeps_its_rate_and_queues_no_longer_than_the_slack() {
        for (bytes_per_ms, trip) in [(1_000, 10), (2_000, 100), (10_000, 2), (4_000, 40)] {
            let mut rate = roomy();
            let (limit, last_trip) = saturate(&mut rate, (bytes_per_ms, trip), u64::MAX, 5_000);
            let carried = bytes_per_ms * trip;
            assert!(limit >= carried, "the limit {limit} is less than the path holds, {carried}");
            let most = trip + SLACK.as_millis() as u64 * 3 / 2;
            assert!(last_trip <= most, "{bytes_per_ms} bytes/ms, {trip} ms: {last_trip} ms at the end");
        }
    }

    #[test]
    fn a_faster_path_is_detected() {
        let mut rate = roomy();
        saturate(&mut rate, (500, 20), u64::MAX, 2_000);
        let (limit, _) = saturate(&mut rate, (4_000, 20), u64::MAX, 2_000);
        assert!(limit >= 4_000 * 20, "{limit}");
    }

    #[test]
    fn isolated_loss_leaves_the_limit_alone_and_heavy_loss_lowers_it() {
        let limit = |one_in| saturate(&mut roomy(), (4_000, 20), one_in, 3_000).0;
        let lossless = limit(u64::MAX);
        assert!(limit(100) >= lossless * 9 / 10, "{} of {lossless}", limit(100));
        assert!(limit(5) < lossless / 2, "{} of {lossless}", limit(5));
    }

    #[test]
    fn a_sender_with_little_to_send_keeps_its_limit() {
        let mut rate = roomy();
        let (limit, _) = saturate(&mut rate, (4_000, 20), u64::MAX, 3_000);
        for ms in (10_000..20_000).step_by(100) {
            let now = Instant::from_micros(ms * 1_000);
            let stamp = rate.stamp(now, 0);
            let later = now + Duration::from_millis(20);
            rate.acknowledged(later, 100, Some((now, stamp)));
        }
        assert!(rate.limit() >= limit * 9 / 10, "{} of {limit}", rate.limit());
    }

    #[test]
    fn a_peer_with_a_small_buffer_gets_no_more_than_fits() {
        let mut rate = roomy();
        rate.set_credit(9_000);
        assert_eq!(saturate(&mut rate, (4_000, 20), u64::MAX, 1_000).0, 9_000);
    }
}
