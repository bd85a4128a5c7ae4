//! Retransmission: finds the lost ones among the fragments that are under way to one peer. `resend` sends them again.
//!
//! Consecutive fragments sent at the same instant form one run, so a window costs a few entries. Datagrams are
//! numbered, and the peer returns the highest number that has arrived. A fragment is *lost* if its packet has a lower
//! number, and it is unacknowledged and overdue (RFC 9002, section 6.1).
//!
//! If nothing at all is acknowledged before a timeout, only the oldest fragment is sent again, as a probe (RFC 9002,
//! section 6.2). Its acknowledgement shows which of the others have arrived. So a peer that was only slow to answer
//! does not get everything twice. `congestion` decides how much may be under way.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

use super::congestion::{CongestionLimit, SendStamp};
use super::ranges::Ranges;
use super::timing::Timing;
use crate::base::limits::ACK_RANGES_MAX;
use crate::base::time::Instant;
use crate::machine::Earliest;
use crate::mesh::Rtt;
use crate::wire::multicast::{Newest, PacketNumber};

/// Number of timeouts in a row after which the path counts as dead.
const SILENT_AFTER: u32 = 2;
/// Number of casts in a row that only repairs have brought, after which IP multicast counts as dead.
const MISSES_MAX: u32 = 3;
/// Number of packets whose time of sending is remembered.
const PACKETS_MAX: usize = 1_024;
/// Interval at which a suspected peer gets one fragment.
const SUSPECTED_INTERVAL: Duration = Duration::from_secs(1);

/// The fragments `first` to `last`, sent in one packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct FragmentRun {
    first: u64,
    last: u64,
    /// Size on the wire.
    bytes: u64,
    /// When they were last sent, and in which packet.
    at: Instant,
    packet: u64,
    /// The state of the path at that time.
    stamp: SendStamp,
    /// Whether they were sent before. Then an acknowledgement may be for either copy.
    repeated: bool,
    /// Whether they must be sent again. If so, they no longer count as under way.
    lost: bool,
}

impl FragmentRun {
    fn len(&self) -> u64 {
        self.last - self.first + 1
    }
}

/// The stream to one peer.
#[derive(Clone, Debug)]
pub(super) struct Flight {
    timing: Timing,
    congestion: CongestionLimit,
    /// Disjoint, in ascending order.
    runs: VecDeque<FragmentRun>,
    /// The first fragment that was never sent to this peer.
    unsent: u64,
    /// Bytes in runs that are not lost.
    under_way: u64,
    /// Fragments in runs that are lost.
    lost: u64,
    /// A fragment to send again whatever the limit is, to make the peer answer.
    probe: Option<u64>,
    packets: Packets,
    /// The last fragment that the peer's newest acknowledgement covers. An acknowledgement has a limited
    /// number of ranges.
    covered: u64,
    /// When the retransmission timer was last started, by something that was sent or acknowledged.
    moved_at: Instant,
    timeouts: u32,
    suspected: bool,
    is_direct: bool,
    next_hop: Option<SocketAddr>,
    /// `Some` while casts reach the peer.
    cast: Option<CastHealth>,
}

#[derive(Clone, Copy, Debug, Default)]
struct CastHealth {
    /// Number of acknowledgements in a row that covered only repetitions, although casts had left before each.
    misses: u32,
    has_sent: bool,
}

impl Flight {
    pub(super) fn new(now: Instant, usual_credit: u64) -> Flight {
        Flight {
            timing: Timing::default(),
            congestion: CongestionLimit::new(now, usual_credit),
            runs: VecDeque::new(),
            unsent: 1,
            under_way: 0,
            lost: 0,
            probe: None,
            packets: Packets::default(),
            covered: 0,
            moved_at: now,
            timeouts: 0,
            suspected: false,
            is_direct: true,
            next_hop: None,
            cast: None,
        }
    }

    pub(super) fn timing(&self) -> &Timing {
        &self.timing
    }

    pub(super) fn set_rtt(&mut self, rtt: Rtt) {
        self.timing.set(rtt);
        self.congestion.set_heartbeat_trip(rtt.smoothed);
    }

    /// Sets the room that the peer has for this member's data, in bytes.
    pub(super) fn set_credit(&mut self, bytes: u64) {
        self.congestion.set_credit(bytes);
    }

    pub(super) fn is_suspected(&self) -> bool {
        self.suspected
    }

    pub(super) fn suspect(&mut self, suspected: bool) {
        if self.suspected && !suspected {
            self.timeouts = 0;
        }
        self.suspected = suspected;
    }

    /// Notes the route. Timeouts on the former one say nothing about a detour (RFC 9000, section 9.4).
    ///
    /// Each direction finds its detour by itself, so the next hop can change after the route has ceased to be direct.
    pub(super) fn set_route(&mut self, is_direct: bool, next_hop: Option<SocketAddr>) {
        if !is_direct && (self.is_direct || self.next_hop != next_hop) {
            self.timeouts = 0;
        }
        self.is_direct = is_direct;
        self.next_hop = next_hop;
    }

    pub(super) fn set_cast(&mut self, is_reached: bool) {
        self.cast = is_reached.then(|| self.cast.unwrap_or_default());
    }

    pub(super) fn is_cast(&self) -> bool {
        self.cast.is_some()
    }

    /// Whether the peer is neither suspected nor silent.
    pub(super) fn is_answering(&self) -> bool {
        !self.suspected && !self.has_timeouts()
    }

    pub(super) fn has_timeouts(&self) -> bool {
        self.timeouts >= SILENT_AFTER
    }

    /// The first fragment that was never sent to this peer.
    pub(super) fn unsent(&self) -> u64 {
        self.unsent
    }

    /// Returns the next fragment to send, if one is due and there is room. `end` is the last existing one.
    #[inline]
    pub(super) fn next(&self, end: u64) -> Option<u64> {
        let is_new_due = || self.lost == 0 && !self.suspected && self.unsent <= end && self.has_room();
        self.next_lost().or_else(|| is_new_due().then_some(self.unsent))
    }

    /// Returns the next fragment to send again: a probe, or a lost one if there is room.
    #[inline]
    pub(super) fn next_lost(&self) -> Option<u64> {
        if self.probe.is_some() || self.lost == 0 || !self.has_room() {
            return self.probe;
        }
        self.runs.iter().find(|run| run.lost).map(|run| run.first)
    }

    /// Returns how many bytes of the new fragments up to `end` may leave now, if those are full.
    pub(super) fn sendable(&self, end: u64) -> usize {
        let waiting = (end + 1).saturating_sub(self.unsent) * crate::base::limits::FRAGMENT_MAX as u64;
        waiting.min(self.congestion.limit().saturating_sub(self.under_way)) as usize
    }

    fn has_room(&self) -> bool {
        self.under_way < if self.suspected { 1 } else { self.congestion.limit() }
    }

    /// Notes that the limit has held something back, if there is more to send.
    pub(super) fn held_back(&mut self, end: u64) {
        if self.unsent <= end || self.lost > 0 {
            self.congestion.limited();
        }
    }

    /// Returns a new packet number for a datagram with messages, unless it has one already.
    #[inline(always)]
    pub(super) fn number_packet(&mut self, now: Instant) -> Option<PacketNumber> {
        self.packets.open(now).map(PacketNumber)
    }

    pub(super) fn last_packet(&self) -> u64 {
        self.packets.last
    }

    /// Notes that a cast with this packet number leaves.
    pub(super) fn note_packet(&mut self, now: Instant, number: u64) {
        self.packets.add(now, number);
    }

    /// Notes that a new fragment has left with that cast.
    pub(super) fn sent_by_cast(&mut self, now: Instant, seq: u64, bytes: u64) {
        // A cast does not restart a running timer. If multicast has stopped, no later one can show the gap, and a steady
        // sender would put the probe off until its window is full.
        let running_since = if self.under_way > 0 { self.moved_at } else { now };
        self.sent(now, seq, bytes);
        self.moved_at = running_since;
        if let Some(cast) = &mut self.cast {
            cast.has_sent = true;
        }
    }

    /// Notes an acknowledgement of new data, which has arrived at the first attempt or only as a repetition.
    fn judge_cast(&mut self, is_first_copy: bool) {
        let Some(cast) = &mut self.cast else { return };
        if is_first_copy {
            cast.misses = 0;
        } else {
            cast.misses += u32::from(std::mem::take(&mut cast.has_sent));
        }
        self.cast.take_if(|cast| cast.misses >= MISSES_MAX);
    }

    /// Ends the datagram. The next frames belong to another one.
    pub(super) fn end_packet(&mut self) {
        self.packets.is_open = false;
    }

    /// Notes that a fragment has left with the packet numbered last. Returns whether it is a repetition.
    pub(super) fn sent(&mut self, now: Instant, seq: u64, bytes: u64) -> bool {
        self.moved_at = now;
        self.probe = self.probe.filter(|&probe| probe != seq);
        let stamp = self.congestion.stamp(now, self.under_way);
        let packet = self.packets.last;
        let run =
            FragmentRun { first: seq, last: seq, bytes, at: now, packet, stamp, repeated: true, lost: false };
        if seq >= self.unsent {
            self.unsent = seq + 1;
            self.add(self.runs.len(), FragmentRun { repeated: false, ..run });
            return false;
        }
        let found = self.carve(seq, seq);
        if let Some(former) = self.runs.get(found.start).copied().filter(|_| !found.is_empty()) {
            self.forget(former);
            self.runs.remove(found.start);
            self.add(found.start, run);
        }
        true
    }

    /// Notes that a requested fragment has been sent. This copy replaces any repetition due.
    pub(super) fn repaired(&mut self, now: Instant, seq: u64, bytes: u64) {
        if seq < self.unsent {
            self.sent(now, seq, bytes);
        }
    }

    /// Inserts a run that is under way. It joins the run before if both were sent alike.
    #[inline]
    fn add(&mut self, place: usize, run: FragmentRun) {
        self.under_way += run.bytes;
        if let Some(before) = place.checked_sub(1).and_then(|place| self.runs.get_mut(place)) {
            let kind = |run: &FragmentRun| (run.packet, run.stamp, run.repeated, run.lost);
            let alike = kind(before) == kind(&run);
            if alike && before.last + 1 == run.first {
                before.last = run.last;
                before.bytes += run.bytes;
                return;
            }
        }
        if place == self.runs.len() { self.runs.push_back(run) } else { self.runs.insert(place, run) }
    }

    fn forget(&mut self, run: FragmentRun) {
        match run.lost {
            true => self.lost -= run.len(),
            false => self.under_way -= run.bytes,
        }
    }

    /// Handles an acknowledgement: the peer holds everything up to `contiguous`, and the ranges `beyond`.
    ///
    /// `newest` is the newest of this member's packets that has reached the peer.
    pub(super) fn acknowledge(
        &mut self,
        now: Instant,
        contiguous: u64,
        beyond: &Ranges,
        newest: Option<Newest>,
    ) {
        if let Some(trip) = newest.and_then(|newest| self.packets.acknowledge(now, newest)) {
            self.timing.sample(trip);
            self.congestion.measure(now, trip);
        }
        if self.runs.is_empty() && self.probe.is_none() && contiguous < self.unsent && beyond.is_empty() {
            self.covered = u64::MAX;
            return;
        }
        let mut acked = 0;
        let mut sample: Option<FragmentRun> = None;
        for (first, last) in std::iter::once((0, contiguous)).chain(beyond.iter()) {
            let found = self.carve(first, last);
            for run in self.runs.range(found.clone()) {
                acked += run.bytes;
                match run.lost {
                    true => self.lost -= run.len(),
                    false => self.under_way -= run.bytes,
                }
                if !run.repeated && sample.is_none_or(|sample| sample.packet < run.packet) {
                    sample = Some(*run);
                }
            }
            self.runs.drain(found);
        }
        self.unsent = self.unsent.max(contiguous + 1);
        self.covered = beyond.end().filter(|_| beyond.count() == ACK_RANGES_MAX).unwrap_or(u64::MAX);
        self.probe = self.probe.filter(|&probe| probe > contiguous && !beyond.contains(probe));
        if acked > 0 {
            self.timeouts = 0;
            self.moved_at = now;
            self.judge_cast(sample.is_some());
            self.congestion.acknowledged(now, acked, sample.map(|run| (run.at, run.stamp)));
        }
        self.find_gaps(now);
    }

    /// Splits runs so that whole ones cover `first` to `last`, and returns their positions.
    fn carve(&mut self, first: u64, last: u64) -> Range<usize> {
        let mut start = self.runs.partition_point(|run| run.last < first);
        if self.runs.get(start).is_some_and(|run| run.first < first) {
            self.split(start, first);
            start += 1;
        }
        let end = self.runs.partition_point(|run| run.first <= last);
        if end > start && self.runs[end - 1].last > last {
            self.split(end - 1, last + 1);
        }
        start..end.max(start)
    }

    /// Splits a run in two. The second part begins with `at`, and each part gets its share of the bytes.
    fn split(&mut self, place: usize, at: u64) {
        let run = self.runs[place];
        let bytes = run.bytes * (at - run.first) / run.len();
        self.runs[place] = FragmentRun { last: at - 1, bytes, ..run };
        self.runs.insert(place + 1, FragmentRun { first: at, bytes: run.bytes - bytes, ..run });
    }

    /// Runs that a later packet has overtaken, as far as the peer's acknowledgement covers them.
    fn overtaken(&self) -> impl Iterator<Item = &FragmentRun> {
        let known = self.runs.iter().take_while(|run| run.first <= self.covered);
        known.filter(|run| !run.lost && run.packet < self.packets.newest)
    }

    fn find_gaps(&mut self, now: Instant) {
        let overdue = |run: &FragmentRun, patience| now >= run.at + patience;
        let patience = self.timing.patience();
        if !self.overtaken().any(|run| overdue(run, patience)) {
            return;
        }
        let before = self.under_way;
        let (newest, covered) = (self.packets.newest, self.covered);
        for run in self.runs.iter_mut().take_while(|run| run.first <= covered) {
            if !run.lost && run.packet < newest && overdue(run, patience) {
                run.lost = true;
                self.lost += run.len();
                self.under_way -= run.bytes;
            }
        }
        self.congestion.lost(before - self.under_way);
    }

    /// Declares overdue fragments lost, and schedules a probe if nothing has been acknowledged for too long.
    pub(super) fn handle_timeout(&mut self, now: Instant) {
        self.find_gaps(now);
        if self.time_out_at().is_none_or(|at| now < at) {
            return;
        }
        self.probe = self.runs.front().map(|run| run.first);
        self.timeouts += 1;
        if self.has_timeouts() {
            self.congestion.silence();
        }
    }

    /// When a probe is due: something is under way, and nothing has been acknowledged.
    fn time_out_at(&self) -> Option<Instant> {
        if self.under_way == 0 || self.probe.is_some() {
            return None;
        }
        let timeout = if self.suspected { SUSPECTED_INTERVAL } else { self.timing.backed_off(self.timeouts) };
        Some(self.moved_at + timeout)
    }

    #[inline]
    pub(super) fn offer_timeouts(&self, next: &mut Earliest) {
        if !self.runs.is_empty() {
            let gap = self.overtaken().map(|run| run.at).min().map(|at| at + self.timing.patience());
            next.offer(gap, "multicast: resend a lost fragment");
            next.offer(self.time_out_at(), "multicast: retransmission timeout");
        }
    }
}

/// The numbered datagrams to one peer.
#[derive(Clone, Debug, Default)]
struct Packets {
    /// The last number assigned.
    last: u64,
    /// The highest number that has come back.
    newest: u64,
    /// Whether the datagram being written has the last number.
    is_open: bool,
    /// The last packets, and when they were sent. Casts make the numbers jump.
    sent_at: VecDeque<(u64, Instant)>,
}

impl Packets {
    fn open(&mut self, now: Instant) -> Option<u64> {
        if std::mem::replace(&mut self.is_open, true) {
            return None;
        }
        self.add(now, self.last + 1);
        Some(self.last)
    }

    fn add(&mut self, now: Instant, number: u64) {
        if self.sent_at.len() == PACKETS_MAX {
            self.sent_at.pop_front();
        }
        self.sent_at.push_back((number, now));
        self.last = number;
    }

    /// Returns the round trip that a newer number proves.
    fn acknowledge(&mut self, now: Instant, newest: Newest) -> Option<Duration> {
        let Newest { number, held_us } = newest;
        if number <= self.newest || number > self.last {
            return None;
        }
        self.newest = number;
        let answered = self.sent_at.partition_point(|&(sent, _)| sent <= number);
        let (_, sent_at) = self.sent_at.drain(..answered).next_back().filter(|&(sent, _)| sent == number)?;
        Some(now.since(sent_at).saturating_sub(Duration::from_micros(u64::from(held_us))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BYTES: u64 = 100;

    fn at(ms: u64) -> Instant {
        Instant::from_micros(ms * 1000)
    }

    /// Sends as much as allowed of a stream that ends with `end`, one fragment in each packet. Returns the fragments.
    fn send(flight: &mut Flight, now: Instant, end: u64) -> Vec<u64> {
        let mut sent = Vec::new();
        while let Some(seq) = flight.next(end) {
            flight.end_packet();
            flight.number_packet(now);
            flight.sent(now, seq, BYTES);
            sent.push(seq);
        }
        sent
    }

    /// Acknowledges everything up to `contiguous` and the ranges `beyond`. The newest packet that has arrived is the
    /// last one, except for `but` later ones.
    fn acknowledge(flight: &mut Flight, now: Instant, contiguous: u64, beyond: &[(u64, u64)], but: u64) {
        let mut ranges = Ranges::default();
        beyond.iter().for_each(|&(first, last)| ranges.insert_range(first, last));
        let newest = Newest { number: flight.packets.last - but, held_us: 0 };
        flight.acknowledge(now, contiguous, &ranges, Some(newest));
    }

    /// Creates a flight to a peer that is 10 ms away.
    fn measured() -> Flight {
        let mut flight = Flight::new(at(0), u64::MAX);
        for seq in 1..=50 {
            let now = at(20 * seq);
            assert_eq!(send(&mut flight, now, seq), [seq]);
            acknowledge(&mut flight, now + Duration::from_millis(10), seq, &[], 0);
        }
        flight
    }

    fn timeout(flight: &Flight) -> Option<crate::machine::Wakeup> {
        let mut next = Earliest::default();
        flight.offer_timeouts(&mut next);
        next.wakeup()
    }

    #[test]
    fn fragments_acknowledged_in_time_are_not_repeated_and_no_timer_runs() {
        let mut flight = measured();
        assert_eq!(send(&mut flight, at(2000), 60), (51..=60).collect::<Vec<_>>());
        flight.handle_timeout(at(2005));
        acknowledge(&mut flight, at(2010), 60, &[], 0);
        assert_eq!(send(&mut flight, at(2010), 60), []);
        assert_eq!(timeout(&flight), None);
        assert_eq!((flight.under_way, flight.lost), (0, 0));
    }

    #[test]
    fn fragments_in_a_gap_are_repeated_once_when_they_are_overdue() {
        let mut flight = measured();
        send(&mut flight, at(2000), 60);
        acknowledge(&mut flight, at(2010), 52, &[(55, 60)], 0);
        assert_eq!(send(&mut flight, at(2010), 60), []);
        let due = timeout(&flight).unwrap();
        assert!(due.at > at(2011) && due.at < at(2014), "{due:?}");
        flight.handle_timeout(due.at);
        assert_eq!(send(&mut flight, due.at, 60), [53, 54]);
        acknowledge(&mut flight, due.at, 52, &[(55, 60)], 0);
        assert_eq!(send(&mut flight, due.at, 60), [], "an old acknowledgement repeats nothing");
        acknowledge(&mut flight, at(2024), 60, &[], 0);
        assert_eq!(timeout(&flight), None);
    }

    #[test]
    fn without_answers_one_fragment_probes_at_growing_intervals() {
        let mut flight = measured();
        let mut now = at(2000);
        assert_eq!(send(&mut flight, now, 60).len(), 10);
        let mut gaps = Vec::new();
        for _ in 0..10 {
            let due = timeout(&flight).unwrap();
            gaps.push((due.at - now).as_millis());
            now = due.at;
            flight.handle_timeout(now);
            assert_eq!(send(&mut flight, now, 60), [51]);
        }
        assert!(gaps[0] >= 20 && gaps[0] < 40, "{gaps:?}");
        assert!(gaps.windows(2).all(|pair| pair[1] >= pair[0]));
        assert_eq!(gaps[9], 1000);
    }

    #[test]
    fn the_answer_to_a_probe_shows_which_fragments_are_lost() {
        let mut flight = measured();
        send(&mut flight, at(2000), 60);
        let now = timeout(&flight).unwrap().at;
        flight.handle_timeout(now);
        assert_eq!(send(&mut flight, now, 60), [51]);
        acknowledge(&mut flight, now + Duration::from_millis(10), 53, &[(58, 58)], 0);
        assert_eq!(send(&mut flight, now + Duration::from_millis(10), 60), [54, 55, 56, 57, 59, 60]);
    }

    #[test]
    fn a_peer_that_was_only_slow_to_answer_gets_one_fragment_twice() {
        let mut flight = measured();
        send(&mut flight, at(2000), 60);
        let now = timeout(&flight).unwrap().at;
        flight.handle_timeout(now);
        assert_eq!(send(&mut flight, now, 60), [51]);
        acknowledge(&mut flight, now + Duration::from_millis(1), 60, &[], 0);
        assert_eq!(send(&mut flight, now + Duration::from_millis(1), 60), []);
        assert_eq!(timeout(&flight), None);
    }

    #[test]
    fn a_suspected_peer_gets_one_fragment_a_second() {
        let mut flight = measured();
        send(&mut flight, at(2000), 60);
        flight.suspect(true);
        assert_eq!(send(&mut flight, at(2100), 90), []);
        flight.handle_timeout(at(3000));
        assert_eq!(send(&mut flight, at(3000), 90), [51]);
        flight.handle_timeout(at(3900));
        assert_eq!(send(&mut flight, at(3900), 90), []);
        flight.handle_timeout(at(4000));
        assert_eq!(send(&mut flight, at(4000), 90), [51]);
        flight.suspect(false);
        assert_eq!(send(&mut flight, at(4001), 90).len(), 30);
    }

    #[test]
    fn fragments_that_others_have_repaired_are_not_sent() {
        let mut flight = Flight::new(at(0), u64::MAX);
        acknowledge(&mut flight, at(1), 10, &[], 0);
        assert_eq!(send(&mut flight, at(1), 12), [11, 12]);
    }
}
