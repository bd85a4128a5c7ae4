//! What the two ends of a link tell each other about it, and what follows for the layers above.
//!
//! The receiver judges each direction, because only it sees what arrives and when. Reports are about the link between the two
//! nodes alone, and set no timer. So a false one can only make its own sender look badly connected.

use std::time::Duration;

use super::Mesh;
use super::peer::Peer;
use super::record::Record;
use super::timing::longest_trip;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::mesh::{Echo, LinkReport};

/// Number of suspicion times within which two lapses of a link make it poor.
const LAPSES_ADD_UP: u32 = 4;
/// The percentage of loss from which a peer's report shows that the link to it is bad.
const REPORTED_LOSSY: u8 = 25;
/// Number of heartbeats among which one has an echo if none is lost. The peer holds an echo until its own next heartbeat.
const ECHO_WITHIN: u32 = 3;

/// A round trip that is too long for a suspicion time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slowness {
    /// The slowest recent round trip.
    pub round_trip: Duration,
    /// Whether only the peer's suspicion time is too short for it.
    pub is_own: bool,
}

impl Peer {
    /// Returns this node's report, without an echo.
    pub(super) fn report(&self, now: Instant) -> LinkReport {
        let loss = self.inward_loss(now).unwrap_or(0);
        LinkReport { round: self.reports.round, echo: None, loss, is_too_slow: self.is_too_slow() }
    }

    /// Returns the percentage of its recent rounds that were lost. On a link that is down, each heartbeat's time counts as one.
    fn inward_loss(&self, now: Instant) -> Option<u8> {
        let record = self.link.record.as_ref()?;
        if self.link.is_up() {
            return Some(record.loss(0));
        }
        let silence = now.since(self.link.heard_at().unwrap_or(self.wanted_at));
        Some(record.loss(silence.div_duration_f32(self.timing.pace()) as u32))
    }

    /// Returns the report for the heartbeat that was made last, unless the peer can do without.
    pub(super) fn report_with_heartbeat(&mut self, now: Instant) -> Option<LinkReport> {
        self.link.record.as_ref()?;
        let report = self.report(now);
        let mut is_due = report.loss > 0 || report.is_too_slow;
        if self.is_direct() {
            let lead = Some((self.sent.newest() as u16).wrapping_sub(report.round));
            is_due |= lead != self.reports.reported_lead;
            self.reports.reported_lead = lead;
        }
        is_due.then_some(report)
    }

    /// Handles the report of a heartbeat with this number, or that it has none.
    pub(super) fn handle_report(&mut self, now: Instant, number: u64, report: Option<LinkReport>) {
        if self.is_newest(now, number) {
            self.reports.theirs = report.unwrap_or_default();
        }
    }

    /// Adds a heartbeat or ping that has come directly to the link's record. Call this before the link handles it.
    pub(super) fn judge_link(
        &mut self,
        now: Instant,
        number: u64,
        report: Option<LinkReport>,
        echo: Option<Echo>,
    ) {
        let is_late = echo.and_then(|echo| self.is_late(now, echo));
        let lapse_memory = self.lapse_memory();
        // A paused peer's first answer is late. That is still its outage, and not a second lapse.
        let memory = if self.link.is_up() { lapse_memory } else { Duration::ZERO };
        if let (Some(is_late), Some(record)) = (is_late, &mut self.link.record) {
            record.handle_trip(now, is_late, memory);
        }
        self.link.count_round(now, self.timing.pace(), number, report.map(|report| report.round));
        // Long round trips and losses together are the signs of a full queue. A detour would only add to it.
        if let (true, Some(record)) = (self.timing.is_stretched(), &mut self.link.record) {
            record.pardon(now, lapse_memory);
        }
    }

    /// Whether the round trip of an echo that has come directly is too long. `None` if it measures nothing.
    fn is_late(&self, now: Instant, echo: Echo) -> Option<bool> {
        let Some(sent) = self.sent.get(echo.number) else {
            // Its heartbeat is forgotten if many later ones have an echo.
            return self.sent.is_forgotten(echo.number).then_some(true);
        };
        let trip = sent.least_trip(now, Duration::from_micros(u64::from(echo.held_us)));
        let limit = self.timing.longest_trip();
        // If a relay carries the other direction, both links may be used again at the same moment. So each gets half.
        let half = longest_trip(self.timing.configured()) / 2;
        // A slow route stretches the limit, but is no reason to change to a link that is many times as slow.
        let margin = self.timing.trip().clamp(half, limit / 2);
        let route = self.rtt.map_or(trip, |rtt| rtt.smoothed);
        Some(trip > limit || !sent.is_direct && trip > route + margin)
    }

    pub(super) fn note_outage(&mut self, now: Instant) {
        let memory = self.lapse_memory();
        if let Some(record) = &mut self.link.record {
            record.handle_outage(now, memory);
        }
    }

    fn lapse_memory(&self) -> Duration {
        self.timing.suspect_after() * LAPSES_ADD_UP
    }

    /// Whether its answers take too long for this node's suspicion time.
    fn is_too_slow(&self) -> bool {
        let limit = self.timing.longest_trip();
        self.timing.trip() > limit && self.rtt.is_some_and(|rtt| rtt.smoothed > limit)
    }
}

impl Mesh {
    /// Returns since when good links have connected this node and a peer in both directions, if they do.
    pub fn well_since(&self, node: Incarnation) -> Option<Instant> {
        self.peers.get(&node).filter(|peer| peer.is_in_touch())?.well_since
    }

    /// Whether no good links lead to a peer, and the direct one is bad at present. It is not just on probation.
    pub fn is_failing(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        let is_bad = |record: &Record| record.is_lossy() || record.is_late();
        let is_bad_inward = !peer.link.is_up() || peer.link.record.as_ref().is_some_and(is_bad);
        // The reported loss covers 64 rounds, so it outlasts the fault.
        let is_echo_missing = !peer.is_mutual(now, peer.timing.pace() * ECHO_WITHIN);
        let is_bad_outward = !peer.hears_me || peer.reports.theirs.loss >= REPORTED_LOSSY && is_echo_missing;
        peer.well_since.is_none() && (is_bad_inward || is_bad_outward)
    }

    /// Whether the outside relay may serve a peer whose direct link is alive, but poor.
    pub fn bypasses_poor_link(&self, now: Instant, node: Incarnation) -> bool {
        let Some(peer) = self.peers.get(&node) else { return false };
        let is_poor = peer.link.record.as_ref().is_some_and(Record::is_poor);
        peer.uses_outside() && is_poor && peer.link.is_heard(now, peer.lapse_memory())
    }

    /// Returns the percentage of recent heartbeats that the direct link to a peer has lost, in its worse direction.
    ///
    /// Older releases don't tell which heartbeats they have sent there.
    pub fn loss(&self, now: Instant, node: Incarnation) -> Option<u8> {
        let peer = self.peers.get(&node)?;
        Some(peer.inward_loss(now)?.max(peer.reports.theirs.loss.min(100)))
    }

    /// Returns the percentage of a peer's recent heartbeats that relays have lost, if its direct link is not in use.
    pub fn relayed_loss(&self, now: Instant, node: Incarnation) -> Option<u8> {
        let peer = self.peers.get(&node).filter(|peer| !peer.link.is_heard(now, peer.lapse_memory()))?;
        // As on a link that is down, each heartbeat's time counts as one while none arrives.
        let silent_since = self.heard_at(node).filter(|_| !peer.is_in_touch());
        let silence = silent_since.map_or(Duration::ZERO, |at| now.since(at));
        Some(peer.relayed.as_ref()?.loss(silence.div_duration_f32(peer.timing.pace()) as u32))
    }

    /// Returns the round trip to a peer if it is too long for the suspicion time at either end.
    pub fn slowness(&self, node: Incarnation) -> Option<Slowness> {
        let peer = self.peers.get(&node)?;
        let is_own = !peer.is_too_slow();
        // The peer's word counts only if this node measures a long round trip too.
        let is_confirmed = peer.reports.theirs.is_too_slow && peer.timing.trip() > peer.timing.usual_pace();
        (!is_own || is_confirmed).then_some(Slowness { round_trip: peer.timing.trip(), is_own })
    }

    /// Returns the round trip to a slow peer if a quick one with a fixed suspicion time does not put up with it.
    pub fn slowness_for(&self, node: Incarnation, quick: Incarnation) -> Option<Duration> {
        let slow = self.peers.get(&node).filter(|peer| !peer.timing.is_timely())?;
        let judge = self.peers.get(&quick)?;
        let is_strict = judge.is_in_touch() && judge.timing.is_timely() && !judge.rests;
        let is_refused = self.links.hears(quick, node).is_none_or(|link| !link.is_heard_steadily());
        (is_strict && is_refused).then(|| slow.timing.trip())
    }

    /// Whether a peer says that it has a good link from a node other than this one.
    pub fn has_good_neighbour(&self, node: Incarnation) -> bool {
        let mut links = self.links.sets().get(&node).into_iter().flat_map(|set| &set.peers);
        links.any(|link| link.node != self.me && link.is_heard_steadily())
    }

    /// Returns when the last datagram of a peer came.
    pub fn heard_at(&self, node: Incarnation) -> Option<Instant> {
        self.peers.get(&node)?.heard_at
    }

    /// Whether a peer's datagrams still arrive, if only now and then.
    pub fn is_heard(&self, now: Instant, node: Incarnation) -> bool {
        self.heard_at(node).is_some_and(|at| now.since(at) < self.suspect_after() * 4)
    }

    /// Whether a peer still answers, however late.
    pub fn answers(&self, now: Instant, node: Incarnation) -> bool {
        let is_recent =
            |peer: &Peer| now.since(peer.mutual_at) < peer.timing.trip() + peer.timing.suspect_after();
        self.peers.get(&node).is_some_and(|peer| peer.met && is_recent(peer))
    }

    /// Whether a peer has echoed a heartbeat that left at this time or later.
    pub fn has_answered_since(&self, node: Incarnation, since: Instant) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.met && peer.mutual_at >= since)
    }

    /// Returns the slowest recent round trip to any peer that is quick enough for this node.
    pub fn slowest_trip(&self) -> Duration {
        self.timing.trip()
    }

    /// Returns the suspicion time without the effect of slow round trips.
    pub fn configured(&self) -> Duration {
        self.timing.configured()
    }

    /// Returns the suspicion time that is in force for a peer.
    pub fn suspect_after_of(&self, node: Incarnation) -> Duration {
        self.peers.get(&node).map_or(&self.timing, |peer| &peer.timing).suspect_after()
    }
}
