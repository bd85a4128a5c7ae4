//! One peer: its addresses, its heartbeats, and whether it and this node reach each other.

use std::net::SocketAddr;
use std::time::Duration;

use super::carriers::Carriers;
use super::clock_offset::{ClockFilter, RoundTrip};
use super::keepalive::Keepalive;
use super::link::{Link, PROBE_LAST, is_news};
use super::link_state::{LinkFlood, LinkState};
use super::narrow_path::PathSize;
use super::path_validation::PathValidation;
use super::record::{Reports, RouteRecord};
use super::rtt::Rtt;
use super::timing::Timing;
use super::trips::{PauseFilter, Sent, SentLog};
use crate::base::address::{Addresses, outside_node};
use crate::base::back_off::longer;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::base::version::Capabilities;
use crate::wire::Frame;
use crate::wire::mesh::{Brief, Echo, Hello, Ping};

/// Number of heartbeats that are answered at once without a new proof. While a forged number counts at both ends, each
/// answer would request the next.
const ANSWERS_MAX: u32 = 4;
/// First wait between two probes of a peer that does not answer.
const PROBE_FIRST: Duration = Duration::from_millis(50);
/// Number of heartbeats for which the address of a datagram is pinged each time.
const PINGED_FOR: u32 = 16;
/// Number of heartbeats without proof after which another source address is tested, and between two such tests.
const TEST_AFTER: u32 = 3;
/// Number of heartbeats in which a resting node tries to reach a peer directly.
const TRIES: u32 = 16;
/// Number of slowest recent round trips above which a timeout is outdated. A first estimate has three.
const OUTDATED_FROM: u32 = 4;

/// How many bytes have been copied for a peer, and since when.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Copied {
    pub(super) bytes: usize,
    pub(super) since: Instant,
}

/// What a resting node expects of one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Rest {
    /// Since when this node has waited for the peer without a break.
    pub(super) awaited_since: Option<Instant>,
    /// Since when a question has been without an answer, and when the last one left.
    pub(super) asked_since: Option<Instant>,
    pub(super) asked_at: Instant,
    /// Since when another node has missed the peer, if that has caused the question.
    pub(super) missed_since: Option<Instant>,
    /// Until when to ask even if the peer answers, so that a link can prove itself.
    pub(super) testing_until: Instant,
    pub(super) keepalive: Keepalive,
    pub(super) keepalive_at: Instant,
}

#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub(super) timing: Timing,
    /// Addresses at which it may be, as it or others say.
    pub(super) addresses: Addresses,
    /// The address that direct datagrams go to.
    pub(super) path: Option<SocketAddr>,
    /// The address that its newest direct datagram came from.
    source: Option<SocketAddr>,
    validation: PathValidation,
    pub(super) size: PathSize,
    /// The relay's address from which its newest relayed datagram came.
    pub(super) relayed_by: Option<SocketAddr>,
    /// The address of an outside relay that reaches it, once one was needed.
    pub(super) outside: Option<SocketAddr>,
    /// Whether to use it while the direct link is not proven in both directions.
    pub(super) prefers_outside: bool,
    /// Whether the program has lost its connection to that relay.
    pub(super) is_outside_down: bool,
    /// The relay to use, if the route is not direct.
    pub(super) relay: Option<Incarnation>,
    /// The relay to use from `detour_at` on. If the peer has never been reached directly, its line may only be slow,
    /// so the direct way gets some time.
    pub(super) detour: Option<Incarnation>,
    pub(super) detour_at: Instant,
    /// Whether it is known to receive from this node directly.
    pub(super) hears_me: bool,
    /// Whether it finds that link poor.
    pub(super) hears_me_poorly: bool,
    /// Whether it has ever been known to receive from this node directly.
    pub(super) was_heard: bool,
    /// Whether this node receives from it directly.
    pub(super) link: Link,
    pub(super) reports: Reports,
    /// The record of its heartbeats that relays have brought since its direct link was last up.
    pub(super) relayed: Option<RouteRecord>,
    pub(super) copied: Copied,
    /// Number of direct heartbeats that it must still echo before a link that has come back needs no copies.
    pub(super) echoes_owed: u8,
    /// Since when it has been in reach over good links in both directions.
    pub(super) well_since: Option<Instant>,
    /// Sets of links that it must still get.
    pub(super) flood: LinkFlood,
    /// When a datagram of it arrived last.
    pub(super) heard_at: Option<Instant>,
    /// Whether a group or conversation needs it. Other peers only get answers.
    pub(super) wanted: bool,
    /// Since when it has been wanted. Before, no heartbeats were sent to it, so its silence means nothing.
    pub(super) wanted_at: Instant,
    /// The last time at which both reached each other, as far as known; at first, when the peer became known.
    pub(super) mutual_at: Instant,
    /// Whether both have ever reached each other.
    pub(super) met: bool,
    pub(super) suspected: bool,
    pub(super) suspected_at: Instant,
    /// Whether it reads brief heartbeats, and whether this node lets it rest.
    pub(super) is_brief: bool,
    pub(super) is_restful: bool,
    /// Whether it sends heartbeats only when it has a reason.
    pub(super) rests: bool,
    pub(super) rest: Rest,
    /// What its last heartbeat has asked for.
    pub(super) asked: Brief,
    /// Whether to ask for its state in the groups although nothing waits, and when that was asked for last.
    pub(super) needs_groups: bool,
    pub(super) groups_at: Instant,
    /// `Some` while it may lack this node's buffer or card.
    pub(super) profile: Option<Carriers>,
    /// When a heartbeat next repeats everything.
    pub(super) refresh_at: Instant,
    /// Whether it has announced its end.
    pub(super) has_ended: bool,
    /// Whether there has been no proof for so long that other relays are preferred.
    pub(super) doubted: bool,
    /// Whether it is doubted, and a relay claims to hear it. This matters only if either node rests.
    pub(super) is_heard_elsewhere: bool,
    /// Whether it is doubted, and relays that are not have good links around a bad one.
    pub(super) has_way_around: bool,
    pub(super) rtt: Option<Rtt>,
    /// Whether a round trip has been confirmed.
    pub(super) is_measured: bool,
    /// Whether an assumed queue has replaced its confirmed round trip.
    pub(super) is_assumed_slow: bool,
    /// The heartbeat whose echo was the last proof, and its round trip, be it unconfirmed.
    pub(super) proof: Option<(u64, Duration)>,
    pauses: PauseFilter,
    /// The size of its receive buffer, if it reports that.
    pub(super) buffer: Option<u32>,
    /// The capabilities that it shares with this node, once a heartbeat has come.
    pub(super) capabilities: Option<Capabilities>,
    /// What its application tells all peers.
    pub(super) card: Option<bytes::Bytes>,
    /// Measurements of its clock.
    pub(super) clock: ClockFilter,
    /// The number of its newest heartbeat, and when that arrived.
    pub(super) newest: Option<(u64, Instant)>,
    /// This node's recent heartbeats and pings.
    pub(super) sent: SentLog,
    /// When the next heartbeat is due, while both reach each other.
    pub(super) hello_at: Instant,
    /// Whether it has requested a heartbeat at once.
    answer: bool,
    /// Number of heartbeats answered at once since the last proof that both reach each other.
    answers: u32,
    /// When the next probe to all its addresses is due, while it does not answer.
    pub(super) probe_at: Instant,
    probe_wait: Duration,
    probed_at: Instant,
    /// When the next ping is due, while relays carry everything else.
    pub(super) ping_at: Instant,
    /// Whether a heartbeat has left since the last ping. A resting peer gets no other pings.
    has_beaten: bool,
    /// Position of the address pinged last.
    pinged: usize,
}

impl Peer {
    /// Creates a peer whose heartbeats continue after `number`. `timing` holds until a round trip is measured.
    pub(super) fn new(now: Instant, number: u64, timing: Timing, is_outside_down: bool) -> Peer {
        Peer {
            timing,
            addresses: Addresses::new(),
            path: None,
            source: None,
            validation: PathValidation::default(),
            size: PathSize::default(),
            relayed_by: None,
            outside: None,
            prefers_outside: false,
            is_outside_down,
            relay: None,
            detour: None,
            detour_at: now,
            hears_me: false,
            hears_me_poorly: false,
            was_heard: false,
            link: Link::default(),
            reports: Reports::default(),
            relayed: None,
            copied: Copied::default(),
            echoes_owed: 0,
            well_since: None,
            flood: LinkFlood::default(),
            heard_at: None,
            wanted: false,
            wanted_at: now,
            mutual_at: now,
            met: false,
            suspected: false,
            suspected_at: now,
            is_brief: false,
            is_restful: false,
            rests: false,
            rest: Rest::default(),
            asked: Brief::default(),
            needs_groups: false,
            groups_at: Instant::ZERO,
            profile: None,
            refresh_at: now,
            has_ended: false,
            doubted: false,
            is_heard_elsewhere: false,
            has_way_around: false,
            rtt: None,
            is_measured: false,
            is_assumed_slow: false,
            proof: None,
            pauses: PauseFilter::default(),
            buffer: None,
            capabilities: None,
            card: None,
            clock: ClockFilter::default(),
            newest: None,
            sent: SentLog::after(number),
            hello_at: now,
            answer: false,
            answers: 0,
            probe_at: now,
            probe_wait: PROBE_FIRST,
            probed_at: Instant::ZERO,
            ping_at: now,
            has_beaten: false,
            pinged: 0,
        }
    }

    /// Sets whether a group or conversation needs it. Returns whether one did before.
    pub(super) fn want(&mut self, now: Instant, wanted: bool) -> bool {
        if wanted && !self.wanted {
            self.wanted_at = now;
        }
        std::mem::replace(&mut self.wanted, wanted)
    }

    /// Whether heartbeats go both ways. If not, the peer is probed.
    pub(super) fn is_in_touch(&self) -> bool {
        self.wanted && self.met && !self.suspected
    }

    /// Whether it is suspected, or was never reached.
    pub(super) fn is_away(&self) -> bool {
        self.suspected || !self.met
    }

    /// Whether a wanted peer may take its place when there are too many.
    pub(super) fn is_dispensable(&self) -> bool {
        self.is_away() || !self.wanted
    }

    /// Whether its datagrams go directly to it.
    pub(super) fn is_direct(&self) -> bool {
        self.relay.is_none() && self.path.is_some() && self.outside_way().is_none()
    }

    /// Returns the outside relay's address while datagrams go there.
    ///
    /// The peer's last set of links does not count alone: it may be from before the link died.
    pub(super) fn outside_way(&self) -> Option<SocketAddr> {
        let is_proven = self.hears_me && !self.hears_me_poorly && self.link.is_good();
        self.outside
            .filter(|_| self.relay.is_none() && self.prefers_outside && !is_proven && !self.is_outside_down)
    }

    /// Whether the outside relay is between the two, in at least one direction, unless a peer relays.
    pub(super) fn uses_outside(&self) -> bool {
        self.outside_way().is_some() || self.outside.is_some() && !self.link.is_up()
    }

    /// Whether sets of links go to it by its route. Relays among the peers pass them on themselves.
    pub(super) fn takes_links(&self) -> bool {
        self.is_direct() || self.outside_way().is_some()
    }

    /// Whether its own set shows which sets it gets from their origins, so that this node can leave those out.
    ///
    /// Without a direct link, that set may be old: the nodes of a one-way ring would each hold back what the next needs.
    pub(super) fn reports_links(&self) -> bool {
        self.is_brief && self.link.is_good()
    }

    /// Allows the outside relay at this address, and uses it at once if nothing else works.
    pub(super) fn allow_outside(&mut self, address: SocketAddr) {
        if self.outside.replace(address).is_none() {
            self.prefers_outside = !self.is_in_touch();
        }
    }

    /// Tries the other way, because there has been no proof for a while that this one works.
    pub(super) fn doubt_way(&mut self) {
        self.prefers_outside = self.outside_way().is_none();
    }

    /// Whether this is its path, or the address that its datagrams come from.
    pub(super) fn is_at(&self, address: SocketAddr) -> bool {
        [self.path, self.source].contains(&Some(address))
    }

    /// Whether a direct datagram from this address is no news.
    #[inline]
    pub(super) fn is_heard_as_usual(&self, from: SocketAddr) -> bool {
        self.wanted && self.is_in_touch() && self.path == Some(from) && self.source == Some(from)
    }

    /// Notes the address that a direct datagram came from. Returns a probe for it, if it may be the better path.
    pub(super) fn handle_direct(&mut self, now: Instant, from: SocketAddr) -> Option<Vec<Frame<'static>>> {
        let pace = self.timing.pace();
        self.source = Some(from);
        // No heartbeats test the way to an unwanted peer, so answers go back the way that its datagrams come.
        self.prefers_outside &= self.wanted;
        if !self.is_in_touch() || self.path.is_none_or(|path| path == from) {
            self.path = self.source;
            return None;
        }
        let works = self.is_direct() && self.is_mutual(now, pace * TEST_AFTER);
        let is_due = !works && !self.validation.is_waiting(now, pace * TEST_AFTER);
        is_due.then(|| self.challenge(now, from, 0))
    }

    /// Notes the relay that a datagram came over. An outside relay counts only if it names the peer itself as the
    /// sender, since other nodes could repeat the peer's datagrams there.
    pub(super) fn handle_relay(&mut self, node: Incarnation, relay: SocketAddr) {
        match outside_node(&relay) {
            None => self.relayed_by = Some(relay),
            Some(sender) if sender == node => {
                self.allow_outside(relay);
                self.prefers_outside |= !self.wanted;
            }
            Some(_) => {}
        }
    }

    /// Notes which of its addresses works, as the peer says. A direct way that works in both directions stays.
    pub(super) fn handle_way(&mut self, way: u8, was_direct: bool) {
        let address = usize::from(way).checked_sub(1).and_then(|index| self.addresses.get(index));
        if !was_direct || !self.link.is_up() {
            self.path = address.copied().or(self.path);
        }
    }

    /// Whether both have reached each other within `limit`.
    pub(super) fn is_mutual(&self, now: Instant, limit: Duration) -> bool {
        self.met && now.since(self.mutual_at) < limit
    }

    /// Whether no heartbeat has overtaken the one with this number.
    pub(super) fn is_newest(&self, now: Instant, number: u64) -> bool {
        is_news(self.newest, now, self.timing.pace(), number)
    }

    /// Handles a heartbeat. Returns the round trip of its route, if it proves one.
    pub(super) fn handle_hello(&mut self, now: Instant, hello: &Hello) -> Option<Duration> {
        let is_newest = self.is_newest(now, hello.number);
        if is_newest {
            self.newest = Some((hello.number, now));
        }
        self.answer |= hello.probe;
        // A brief heartbeat replaces this with its next frame.
        self.asked = Brief { groups: true, profile: true };
        let echo = hello.echo?;
        let Some(sample) = self.handle_echo(now, echo, hello.at) else {
            return if is_newest { self.handle_repeated_echo(now, echo) } else { None };
        };
        let sample = self.timing.plausible(sample);
        if sample <= self.timing.usual_pace() && self.is_rtt_outdated() {
            self.is_measured = false;
        }
        let expected = match self.rtt {
            // At rest, the estimate has so few samples that it outlives a slow phase. A pause must not pass as usual then.
            Some(rtt) if self.is_measured => rtt.timeout().min(self.timing.trip() * OUTDATED_FROM),
            Some(_) | None => Duration::ZERO,
        };
        let usual = expected + self.timing.usual_pace();
        let trip = self.pauses.confirm(now, sample, usual);
        // Any first estimate is better than none, but a pause must not outlast the first confirmed one.
        let estimate = if self.rtt.is_some() { trip? } else { sample };
        if !self.is_measured {
            self.timing.forget_trips();
            self.is_measured = trip.is_some();
            self.rtt = None;
        }
        self.rtt = Some(Rtt::update(self.rtt, estimate));
        self.timing.note_trip(now, estimate);
        trip
    }

    /// Handles an echo; `at` is when the peer sent it, by its own clock. Returns its round trip if it is a new proof.
    ///
    /// Any other echo has been overtaken, and says nothing about the present route.
    fn handle_echo(&mut self, now: Instant, echo: Echo, at: Instant) -> Option<Duration> {
        let sent = self.sent.get(echo.number)?;
        let sent_at = sent.at;
        self.sent.handle_echo(echo.number);
        if self.sent.newest() - echo.number < Carriers::REMEMBERED {
            self.flood.handle_echo(echo.number);
            self.profile.take_if(|carriers| carriers.contains(echo.number));
        }
        self.size.handle_echo(echo.number, self.is_direct() && self.hears_me);
        self.path = self.validation.handle_echo(echo.number).or(self.path);
        let held = Duration::from_micros(u64::from(echo.held_us));
        self.clock.update(RoundTrip { left: sent_at, back: now, returned: at, held });
        self.needs_groups &= self.rest.asked_since.is_none_or(|since| sent_at < since.max(self.groups_at));
        if self.met && sent_at <= self.mutual_at {
            return None;
        }
        self.mutual_at = sent_at.max(self.mutual_at);
        self.proof = Some((echo.number, sent.least_trip(now, held)));
        self.met = true;
        self.answers = 0;
        self.echoes_owed = self.echoes_owed.saturating_sub(u8::from(sent.is_direct));
        self.probe_wait = PROBE_FIRST;
        let may_be_drift = held > self.timing.usual_pace() * 2 && sent.least_trip(now, held).is_zero();
        if may_be_drift && self.rtt.is_some() {
            // It is no sample, but it was quick. Otherwise the next pause would confirm the last one.
            self.pauses = PauseFilter::default();
            // A node that only answers keepalives gets no samples unless it asks.
            if self.is_rtt_outdated() {
                self.wake(now);
            }
            return None;
        }
        Some(now.since(sent_at).saturating_sub(held))
    }

    /// Whether the estimate is long, and no recent round trip accounts for that.
    fn is_rtt_outdated(&self) -> bool {
        let recent = self.timing.trip().max(self.timing.usual_pace());
        self.rtt.is_some_and(|rtt| rtt.timeout() > recent * OUTDATED_FROM)
    }

    /// When to answer its request for a heartbeat.
    pub(super) fn answer_due(&self) -> Option<Instant> {
        self.answer.then_some(if self.answers < ANSWERS_MAX { Instant::ZERO } else { self.hello_at })
    }

    /// When the link from it goes down, unless something arrives.
    pub(super) fn link_expires_at(&self) -> Option<Instant> {
        // A peer that does not rest, and is near enough, keeps its suspicion time. It must learn within that of a dead link.
        let is_patient = self.rests || !self.timing.is_timely();
        let silence = if is_patient { self.timing.silence() } else { self.timing.usual_silence() };
        let since = if self.may_rest() { self.rest.asked_since? } else { Instant::ZERO };
        self.link.expires_at(since, silence)
    }

    /// Keeps heartbeats and pings going for a while, so that the direct link can come up.
    pub(super) fn test_link(&mut self, now: Instant) {
        let pace = self.timing.pace();
        // A link that loses much would otherwise keep both nodes awake.
        if now.since(self.rest.testing_until) > pace * TRIES * 4 || self.rest.testing_until == Instant::ZERO {
            self.rest.testing_until = now + pace * TRIES;
        }
    }

    /// When to probe all its addresses, because it does not answer.
    pub(super) fn probe_due(&self) -> Option<Instant> {
        if !self.wanted || !self.has_ways() {
            return None;
        }
        let late_at = self.late_at(self.timing.suspect_after() / 2)?;
        Some(self.probe_at.max(late_at))
    }

    /// When to start using the relay, unless the peer is reached directly before.
    pub(super) fn detour_due(&self) -> Option<Instant> {
        self.detour.filter(|_| self.relay.is_none()).map(|_| self.detour_at)
    }

    /// Iterates over its addresses, each with the number that pings use for it.
    fn ways(&self) -> impl Iterator<Item = (SocketAddr, u8)> + '_ {
        let known = self.addresses.iter().copied().zip(1..);
        let seen = self.source.filter(|_| self.source != self.path).into_iter().chain(self.path);
        known.chain(seen.filter(|address| !self.addresses.contains(address)).map(|address| (address, 0)))
    }

    /// Whether there is any address to try.
    pub(super) fn has_ways(&self) -> bool {
        self.path.is_some() || !self.addresses.is_empty()
    }

    /// When a ping is due. Relayed datagrams don't show whether the direct link works again.
    pub(super) fn ping_due(&self) -> Option<Instant> {
        let pings = self.is_in_touch() && !self.is_direct() && self.has_ways();
        let links_at = self.flood.at().filter(|_| !self.takes_links());
        let ping_at = (self.has_beaten || !self.may_rest()).then_some(self.ping_at);
        links_at.into_iter().chain(ping_at).min().filter(|_| pings)
    }

    /// Returns the next pings, and which of the peer's addresses to send them to.
    ///
    /// These are the next address in turn, and the path, if direct datagrams arrive. Without the second, an
    /// address among several would get too few pings to prove that it works again.
    pub(super) fn ping(&mut self, now: Instant) -> Vec<(SocketAddr, Ping)> {
        let pace = self.timing.pace();
        self.reports.begin_round();
        // The peer may not have stretched its times, and would take each longer gap for an outage. One that rests gets a
        // ping only after a heartbeat, so its own questions set the pace.
        self.ping_at = now + if self.timing.rests { self.timing.usual_pace() } else { pace };
        self.has_beaten = false;
        self.pinged = (self.pinged + 1) % self.ways().count().max(1);
        let heard_at = self.path.filter(|_| self.link.is_heard(now, pace * PINGED_FOR));
        let is_next =
            |(place, (to, _)): &(usize, (SocketAddr, u8))| *place == self.pinged || Some(*to) == heard_at;
        let ways: Vec<_> = self.ways().enumerate().filter(is_next).map(|(_, way)| way).collect();
        let ping = |(to, way)| (to, Ping { number: self.next_number(now, true), way, slow: false });
        ways.into_iter().map(ping).collect()
    }

    /// Returns the next regular heartbeat.
    pub(super) fn hello(&mut self, now: Instant, probe: bool) -> Hello {
        self.hello_at = now + self.timing.usual_pace();
        self.answers += u32::from(self.answer);
        self.answer = false;
        self.has_beaten = true;
        if self.is_direct() {
            self.reports.begin_round();
        }
        self.next_hello(now, probe, self.is_direct())
    }

    /// When to send links to a peer that has no heartbeats. It may lack them because it does not know the links.
    pub(super) fn links_due(&self) -> Option<Instant> {
        self.flood.at().filter(|_| self.wanted && !self.is_in_touch() && self.has_ways())
    }

    /// Begins a round of probes. Returns its addresses, and a heartbeat for its route.
    ///
    /// If the wait for this probe is over, the next one waits longer.
    pub(super) fn probe(&mut self, now: Instant, timing: &Timing) -> (Vec<(SocketAddr, u8)>, Hello) {
        self.reports.begin_round();
        self.probed_at = now;
        if self.probe_at <= now {
            self.probe_at = now + timing.repeat_after(self.probe_wait);
            self.probe_wait = longer(self.probe_wait, PROBE_LAST, timing.rests);
        }
        (self.ways().collect(), self.next_hello(now, true, false))
    }

    /// Returns the frames that test one address. The ping comes before the heartbeat, so that a receiver ignores both behind a relay.
    pub(super) fn challenge(&mut self, now: Instant, to: SocketAddr, way: u8) -> Vec<Frame<'static>> {
        let hello = self.next_hello(now, true, true);
        self.validation.begin(now, hello.number, to);
        let ping = Ping { number: hello.number, way, slow: !self.is_in_touch() };
        vec![Frame::LinkReport(self.report(now)), Frame::Ping(ping), Frame::Hello(hello)]
    }

    fn next_hello(&mut self, now: Instant, probe: bool, is_direct: bool) -> Hello {
        Hello { number: self.next_number(now, is_direct), at: now, echo: self.echo(now), probe }
    }

    /// Returns the echo of its newest heartbeat.
    pub(super) fn echo(&self, now: Instant) -> Option<Echo> {
        let (number, at) = self.newest?;
        Some(Echo { number, held_us: u32::try_from(now.since(at).as_micros()).unwrap_or(u32::MAX) })
    }

    fn next_number(&mut self, now: Instant, is_direct: bool) -> u64 {
        let number = self.sent.push(Sent { at: now, is_direct });
        self.flood.carriers.set(number, false);
        if let Some(carriers) = &mut self.profile {
            carriers.set(number, false);
        }
        number
    }

    /// Probes the peer soon, because a datagram of it has arrived.
    pub(super) fn handle_sign_of_life(&mut self, now: Instant) {
        self.probe_wait = self.probe_wait.min(PROBE_LAST);
        if now.since(self.probed_at) >= self.timing.pace() {
            self.probe_at = now.min(self.probe_at);
        }
    }

    /// Makes all sets of links due that it does not get from their origins.
    pub(super) fn flood_all(&mut self, now: Instant, node: Incarnation, links: &LinkState) {
        self.flood.add_all(now, self.timing.flood_gap(), links, self.reports_links().then_some(node));
    }

    /// Probes the peer at once, and then frequently.
    pub(super) fn probe_soon(&mut self, now: Instant) {
        self.wake(now);
        self.hello_at = now;
        self.probe_at = now;
        self.probe_wait = PROBE_FIRST;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::address::outside_address;
    use crate::base::limits::{PEERS_MAX, SUSPECT_AFTER};
    use crate::mesh::Mesh;

    #[test]
    fn datagrams_go_directly_while_the_outside_relay_is_down() {
        let (now, node, address) = (Instant::ZERO, Incarnation(2), SocketAddr::from(([192, 0, 2, 2], 7401)));
        let mut mesh = Mesh::new(Incarnation(1), SUSPECT_AFTER, 0);
        mesh.want(now, node, &[address]);
        mesh.allow_outside_relay(now, node);
        mesh.peers.get_mut(&node).unwrap().path = Some(address);
        for (is_down, hop) in [(true, address), (false, outside_address(node))] {
            assert!(mesh.set_outside_relay_down(now, is_down));
            assert_eq!(mesh.next_hop(node), Some(hop));
        }
    }

    #[test]
    fn an_outside_relay_is_down_also_for_peers_that_get_it_later() {
        let (now, known, new) = (Instant::ZERO, Incarnation(2), Incarnation(3));
        let mut mesh = Mesh::new(Incarnation(1), SUSPECT_AFTER, 0);
        mesh.want(now, known, &[]);
        mesh.set_outside_relay_down(now, true);
        mesh.want(now, new, &[]);
        for node in [known, new] {
            mesh.allow_outside_relay(now, node);
            assert_eq!(mesh.next_hop(node), None);
        }
    }

    #[test]
    fn a_resting_node_with_stretched_times_pings_as_often_as_its_peer_asks() {
        let mut peer = Peer::new(Instant::ZERO, 0, Timing::new(SUSPECT_AFTER), false);
        (peer.wanted, peer.met, peer.relay) = (true, true, Some(Incarnation(3)));
        (peer.timing.rests, peer.rests, peer.is_restful) = (true, true, true);
        peer.path = Some(SocketAddr::from(([192, 0, 2, 2], 7401)));
        peer.timing.note_trip(Instant::ZERO, SUSPECT_AFTER);
        assert!(peer.timing.is_stretched());

        for question in 0..3 {
            let now = Instant::ZERO + peer.timing.usual_pace() * question;
            assert_eq!(peer.ping_due(), None, "no ping is due without a heartbeat");
            peer.hello(now, false);
            assert_eq!(peer.ping_due(), Some(now));
            peer.ping(now);
        }
    }

    #[test]
    fn a_wanted_peer_takes_the_place_of_an_unwanted_one() {
        let (now, unwanted, new) = (Instant::ZERO, Incarnation(2), Incarnation(1_000));
        let mut mesh = Mesh::new(Incarnation(1), SUSPECT_AFTER, 0);
        (2..).take(PEERS_MAX).for_each(|node| mesh.want(now, Incarnation(node), &[]));
        mesh.peers.values_mut().for_each(|peer| peer.met = true);
        assert!(!mesh.has_room());
        mesh.peers.get_mut(&unwanted).unwrap().want(now, false);
        assert!(mesh.has_room());
        mesh.want(now, new, &[]);
        assert!(mesh.wants(new) && !mesh.knows(unwanted));
    }
}
