//! Finds out which peers can be reached, and how. `thresholds.rs` has the main numbers.
//!
//! A node *wants* a peer while one of its groups or conversations needs it. It sends that peer numbered heartbeats, and each
//! heartbeat echoes the newest number from the other side. An echo is a *proof* that both directions work. At `rest`, a peer
//! gets heartbeats only while it owes an answer. These are the usual changes of state, with the default times:
//!
//! ```text
//! contact   New ── first proof ──> InTouch ── last proof 0.9 s old ──> Doubted ── 2 s old, or more ──> Suspected
//!                                     ^───────────── a proof younger than 0.9 s ───────────────────────────┘
//!
//! link      Dead ── heartbeats or pings ──> Good ── losses, or two lapses ──> Poor ── probation ──> Good
//!            └── a probe ──> Unproven ── heartbeat ──^     Silence leads to Dead, and a probation outlasts it.
//!
//! route     Relay <── link there is bad, or good again ──> Direct <── in turn, at each doubt ──> Outside (tracker)
//! ```
//!
//! 1. The receiver judges each direction of a direct `link`, by its `record` of heartbeats and pings.
//! 2. Each node floods its judgements (`link_state`), so all know the `graph` of links.
//! 3. The `route` to a peer follows from that graph (`routing`), so from the peer's judgement. Pings go on testing an avoided link.
//! 4. `contact` depends on the age of the last proof, by any route. A peer without proofs gets a `probe` at all its addresses,
//!    less and less often. That is how the sides of a partition find each other again.
//! 5. The layers above read the result as [`Health`].
//!
//! # An example
//!
//! The link from Ann to Bob starts to lose 90 %, and Cid has good links to both.
//!
//! 1. Bob's heartbeats report the loss. Ann then also sends a copy of each message through Cid.
//! 2. Within about a second, Bob finds the link dead or poor, and floods that. Ann's route to him now leads through Cid.
//! 3. If Ann has come to doubt Bob meanwhile, he gets extra time, because good links lead around.
//!    A timely proof through Cid ends the doubt. So he isn't suspected, and the view stays.
//! 4. Ann keeps pinging the direct link, so it stays dead or poor. Bob's datagrams to her still go directly.
//! 5. When the loss ends, the probation takes about 9 s. Ann then uses the link again.
//!
//! Without Cid or a tracker, Ann keeps to the bad link, and soon suspects Bob. The membership decides when he returns.

mod addresses;
mod audit;
mod carriers;
mod clock_offset;
mod congestion;
mod contact;
mod flooding;
mod graph;
mod health;
mod heartbeat;
mod judgement;
mod link;
mod link_state;
mod narrow_path;

mod outdated;
mod peer;
mod probe;
mod profile;
mod record;
mod rest;
mod route;
mod routing;
mod rtt;
mod second_way;
mod thresholds;
mod timing;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::ops::Bound;
use std::time::Duration;

use arrayvec::ArrayVec;

pub use clock_offset::{ClockOffset, Latency};
pub use health::{Health, Slowness};
pub use heartbeat::Heartbeat;
pub use probe::Probe;
pub use rtt::Rtt;
pub(crate) use second_way::Original;
pub use thresholds::{OVERDUE_AFTER, RESTING_OVERDUE_AFTER};
pub use timing::longest_trip;

use crate::base::address::outside_node;
use crate::base::id::Incarnation;
use crate::base::limits::{MEMBERS_MAX, PEERS_MAX};
use crate::base::logging;
use crate::base::rng::Rng;
use crate::base::time::Instant;
use crate::machine::{Earliest, Wakeup};
use crate::wire::mesh::{Hello, LinkReport, Ping};
use addresses::PeerAddresses;
use carriers::Carriers;
use contact::{Contact, ContactState, Grace};
use graph::Graph;
use heartbeat::{Beats, Heartbeats};
use link::{Link, Quality};
use link_state::{LinkFlood, LinkState};
use narrow_path::PathSize;
pub use outdated::REFUSAL_KEPT;
use probe::Probing;
use profile::Profile;
use record::{Record, Reports};
use rest::Rest;
use route::Routing;
use rtt::{RttEstimator, Sent, SentLog, Trust};
use second_way::Copies;
use thresholds::NEW_LINK_WAIT;
use timing::Timing;

/// The way on which a datagram has arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// Directly from its sender, which is at this address.
    Direct(SocketAddr),
    /// Through a relay, which is at this address.
    Relayed(SocketAddr),
}

impl Arrival {
    /// Returns the sender's address, if the datagram came directly.
    pub fn address(self) -> Option<SocketAddr> {
        match self {
            Arrival::Direct(address) => Some(address),
            Arrival::Relayed(_) => None,
        }
    }

    /// Whether the datagram may have sets of links: it came directly, or over an outside relay, which sends none
    /// itself.
    pub fn may_have_links(self) -> bool {
        match self {
            Arrival::Direct(_) => true,
            Arrival::Relayed(relay) => outside_node(&relay).is_some(),
        }
    }
}

/// A change that the mesh has detected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MeshEvent {
    /// This node and the peer reach each other for the first time.
    Met(Incarnation),
    /// For the suspicion time there has been no proof that the two reach each other.
    Suspected(Incarnation),
    /// This node and a suspected peer reach each other again.
    Back(Incarnation),
}

/// All that a node knows about one peer. Each part has a module, which has the methods that concern it.
#[derive(Clone, Debug)]
struct Peer {
    /// Whether it and this node reach each other.
    contact: Contact,
    /// Whether this node receives from it directly.
    link: Link,
    /// Which way its datagrams go.
    routing: Routing,
    addresses: PeerAddresses,
    round_trip: RttEstimator,
    /// The times in force for it, which slow round trips may stretch.
    timing: Timing,
    heartbeats: Heartbeats,
    /// This node's recent heartbeats and pings.
    sent: SentLog,
    probing: Probing,
    rest: Rest,
    reports: Reports,
    /// Sets of links that it must still get.
    flood: LinkFlood,
    copies: Copies,
    size: PathSize,

    profile: Profile,
}

impl Peer {
    /// Creates a peer whose heartbeats continue after `number`. `timing` holds until a round trip is measured.
    fn new(now: Instant, number: u64, timing: Timing, is_outside_down: bool) -> Peer {
        Peer {
            contact: Contact::new(now),
            link: Link::default(),
            routing: Routing { is_outside_down, ..Routing::default() },
            addresses: PeerAddresses::default(),
            round_trip: RttEstimator::default(),
            timing,
            heartbeats: Heartbeats::default(),
            sent: SentLog::after(number),
            probing: Probing::default(),
            rest: Rest::default(),
            reports: Reports::default(),
            flood: LinkFlood::default(),
            copies: Copies::default(),
            size: PathSize::default(),

            profile: Profile::default(),
        }
    }
}

/// All peers of one node.
#[derive(Clone, Debug)]
pub struct Mesh {
    timing: Timing,
    me: Incarnation,
    peers: BTreeMap<Incarnation, Peer>,
    links: LinkState,
    /// The most good links that the route to any peer has.
    hops_max: u32,
    is_outside_down: bool,
    /// False only if no peer may need copies, which saves a search for each datagram.
    may_need_copies: bool,
    /// Datagrams that go directly to a peer's address.
    probes: VecDeque<Probe>,
    events: Vec<MeshEvent>,
    /// The peers whose paths have failed a trial, until the application asks. It need not, so further ones are left out.
    narrow_paths: ArrayVec<Incarnation, MEMBERS_MAX>,
    /// When each node of an older release was last refused.
    outdated: BTreeMap<Incarnation, Instant>,
    /// The highest number of a heartbeat to a forgotten peer.
    forgotten: u64,
    rng: Rng,
}

impl Mesh {
    /// Creates the mesh of the node `me`, without peers.
    ///
    /// A peer is suspected after `suspect_after` without proof that the two nodes reach each other. `seed` determines
    /// the numbers of heartbeats. A peer that echoes one proves that it is at the address that the heartbeat went to.
    pub fn new(me: Incarnation, suspect_after: Duration, seed: u64) -> Mesh {
        Mesh {
            timing: Timing::new(suspect_after),
            me,
            peers: BTreeMap::new(),
            links: LinkState::new(me),
            hops_max: 0,
            is_outside_down: false,
            may_need_copies: false,
            probes: VecDeque::new(),
            events: Vec::new(),
            narrow_paths: ArrayVec::new(),
            outdated: BTreeMap::new(),
            forgotten: 0,
            rng: Rng::from_seed(seed),
        }
    }

    /// Marks a peer as wanted, and adds these addresses to the known ones.
    pub fn want(&mut self, now: Instant, node: Incarnation, addresses: &[SocketAddr]) {
        if !self.peers.contains_key(&node) && !self.make_room(now, |peer| !peer.contact.is_connected()) {
            return;
        }
        let number = self.first_number();
        let new = || Peer::new(now, number, self.timing, self.is_outside_down);
        let peer = self.peers.entry(node).or_insert_with(new);
        let was_wanted = peer.contact.is_wanted;
        peer.contact.set_wanted(now, true);
        for &address in addresses.iter().filter(|address| outside_node(address).is_none()) {
            if peer.addresses.add(address) {
                peer.probe_soon(now);
            }
        }
        if !was_wanted {
            peer.routing.direct_until = now + NEW_LINK_WAIT.of(peer.timing.suspect_after());
            peer.heartbeats.profile = Some(Carriers::default());
            peer.wake(now);
            self.refresh_links(now);
        }
    }

    /// Returns the number after which the heartbeats to a new peer begin. No one can guess it, and it is above all earlier ones.
    fn first_number(&mut self) -> u64 {
        self.forgotten.saturating_add(self.rng.below(1 << 32))
    }

    /// Whether there is room for another wanted peer, maybe in place of an existing one.
    pub fn has_room(&self) -> bool {
        self.peers.len() < PEERS_MAX || self.peers.values().any(|peer| !peer.contact.is_connected())
    }

    /// Whether there is room for this peer, or it is known already.
    pub fn has_room_for(&self, node: Incarnation) -> bool {
        self.knows(node) || self.has_room()
    }

    /// Forgets every peer that is not `wanted`, unless one of its datagrams arrived a moment ago.
    pub fn retain(&mut self, now: Instant, wanted: impl Fn(Incarnation) -> bool) {
        let (forgotten, count) = (&mut self.forgotten, self.peers.len());
        self.peers.retain(|&node, peer| {
            peer.contact.set_wanted(now, wanted(node));
            let kept = peer.contact.is_wanted || peer.is_recent(now);
            if !kept {
                *forgotten = peer.sent.newest().max(*forgotten);
            }
            kept
        });
        self.links.retain(wanted);
        self.refresh_links(now);
        if self.peers.len() != count {
            self.reroute(now);
        }
    }

    /// Forgets a peer at once, unless it is wanted.
    pub fn forget_unwanted(&mut self, node: Incarnation) {
        if !self.wants(node)
            && let Some(peer) = self.peers.remove(&node)
        {
            self.forgotten = peer.sent.newest().max(self.forgotten);
        }
    }

    /// Notes a datagram from this node. Returns false if the node is unknown and there is no room for it.
    pub fn handle_heard(&mut self, now: Instant, node: Incarnation, arrival: Arrival) -> bool {
        if !self.peers.contains_key(&node) {
            if !self.make_room(now, |peer| peer.contact.is_away()) {
                return false;
            }
            let number = self.first_number();
            self.peers.insert(node, Peer::new(now, number, self.timing, self.is_outside_down));
        }
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        peer.contact.heard_at = Some(now);
        if !peer.contact.is_connected() {
            peer.handle_sign_of_life(now);
        }
        match arrival {
            Arrival::Relayed(relay) => peer.handle_relay(node, relay),
            Arrival::Direct(from) => {
                let challenge = peer.handle_direct(now, from);
                self.probes.extend(challenge.map(|frames| Probe { node, to: from, frames }));
            }
        }
        true
    }

    /// Notes a direct datagram, if that changes nothing but its peer's last time. Otherwise call [`Mesh::handle_heard`].
    #[inline]
    pub fn handle_heard_again(&mut self, now: Instant, node: Incarnation, from: SocketAddr) -> bool {
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.is_heard_as_usual(from)) else {
            return false;
        };
        peer.contact.heard_at = Some(now);
        true
    }

    /// Handles a heartbeat, and the report before it. [`Mesh::handle_heard`] must have seen its datagram.
    pub fn handle_hello(
        &mut self,
        now: Instant,
        node: Incarnation,
        arrival: Arrival,
        hello: &Hello,
        report: Option<LinkReport>,
    ) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let (way, had_met) = (peer.link.way(), peer.contact.has_met());
        // If a relay has brought later ones, this is only the backlog of a slow link, and must not bring that link up.
        let is_backlog =
            !peer.link.is_up() && peer.contact.is_connected() && !peer.is_newest(now, hello.number);
        peer.link.record.get_or_insert_default();
        peer.handle_report(now, hello.number, report);
        self.may_need_copies |= peer.may_need_copies();

        // 1. The echo is a proof, and a round trip. That comes first, because the times say how long the link may take.
        self.measure(now, node, hello);

        // 2. A heartbeat that has come directly shows how good the link is.
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if arrival.address().is_some() && !is_backlog {
            peer.judge_link(now, hello.number, report.map(|it| it.round), hello.echo);
            peer.link.handle_hello(now, peer.timing.pace(), hello.number);
            if peer.link.needs_test() {
                peer.test_link(now);
            }
        }
        if peer.link.is_up() {
            peer.reports.relayed = None;
            if let Some(interval) = peer.rest.keepalive.handle_return(now) {
                logging::debug!("keepalives to {node} every {interval:?}, as a router forgets the link");
            }
        } else if arrival.address().is_none() {
            peer.reports.relayed.get_or_insert_default().handle_heartbeat(hello.number, report);
        }
        let has_link_changed = peer.link.way() != way && peer.contact.is_wanted;
        peer.note_proof(now, self.me < node);
        if hello.probe {
            peer.handle_question(now);
        }

        // 3. The proof may be the first one, or end a doubt or a suspicion.
        let is_first = !had_met && peer.contact.has_met();
        let was_suspected = peer.contact.is_suspected();
        let has_recovered = peer.contact.recover(now, &peer.timing, peer.routing.hops);
        let is_back = was_suspected && has_recovered;
        if is_first {
            logging::debug!("met {node}: {arrival:?}");
            self.events.push(MeshEvent::Met(node));
        }
        if is_back {
            logging::debug!("no longer suspecting {node}: {arrival:?}");
            self.events.push(MeshEvent::Back(node));
        }
        if is_first || is_back {
            peer.rest.asked_since = Some(now);
            if peer.is_outside() {
                peer.flood_all(now, node, &self.links);
            }
            if !peer.is_direct() {
                peer.test_link(now);
            }
        }

        // 4. The routes follow.
        if has_recovered {
            self.reroute(now);
        }
        if has_link_changed {
            self.refresh_links(now);
        }
        self.judge_trial(node);
    }

    /// Hands a heartbeat to its peer, and lets the times for all peers follow its round trip.
    fn measure(&mut self, now: Instant, node: Incarnation, hello: &Hello) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let was_overruled = peer.round_trip.trust == Trust::Overruled;
        let trip = peer.handle_hello(now, hello);
        // A peer that is too slow for this node is none of its other timers' concern.
        if let Some(trip) = trip.filter(|&trip| trip <= longest_trip(peer.suspect_after())) {
            self.timing.note_trip(now, trip);
            if was_overruled {
                self.review_shared_queue(node, trip);
            }
        }
        if let Some(echo) = hello.echo {
            self.assume_shared_queue(now, node, echo);
        }
    }

    /// Handles a ping from this peer. It came directly, and says which address of this node it was sent to.
    pub fn handle_ping(&mut self, now: Instant, node: Incarnation, ping: Ping, report: Option<LinkReport>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.judge_link(now, ping.number, report.map(|it| it.round), report.and_then(|it| it.echo));
        peer.link.handle_ping(now, peer.timing.pace(), ping);
        if peer.link.needs_test() {
            peer.test_link(now);
        }
        self.refresh_links(now);
    }

    /// Lets links go down and suspects peers, if it is time.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.timing.note_trip(now, Duration::ZERO);
        self.may_need_copies = self.may_need_copies && self.peers.values().any(Peer::may_need_copies);
        let mut has_lost_link = false;
        for (&node, peer) in &mut self.peers {
            match peer.round_trip.rtt {
                Some(_) => peer.timing.note_trip(now, Duration::ZERO),
                // Its datagrams will pass this node's queue as those of the others do.
                None => peer.timing = self.timing,
            }
            if peer.link_expires_at().is_some_and(|at| at <= now) {
                let was_usable = peer.contact.is_connected() && peer.link.quality().is_usable();
                has_lost_link |= was_usable;
                peer.lose_link(now);
                if was_usable && peer.heartbeats.are_brief() {
                    // It may lack sets that were left to their origins.
                    peer.flood_all(now, node, &self.links);
                }
                peer.note_proof(now, self.me < node);
            }
        }
        if has_lost_link {
            self.wake_all(now);
        }
        self.refresh_links(now);
        self.update_first_link();
        let takes_detour =
            self.peers.values().any(|peer| peer.routing.reroute_at.is_some_and(|at| at <= now));
        if self.suspect_silent(now) || takes_detour {
            self.reroute(now);
        }
        self.update_isolation();
    }

    /// Whether this node is among the peers.
    pub fn knows(&self, node: Incarnation) -> bool {
        self.peers.contains_key(&node)
    }

    /// Whether a wanted peer is at this address, as far as is known.
    pub fn wants_at(&self, address: SocketAddr) -> bool {
        self.peers.values().any(|peer| peer.contact.is_wanted && peer.addresses.is_at(address))
    }

    /// Whether a group or conversation needs this peer.
    pub fn wants(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.contact.is_wanted)
    }

    /// The peers at this address: those whose last datagram came from it, and those said to be there.
    pub fn nodes_at(&self, address: SocketAddr) -> impl Iterator<Item = Incarnation> + '_ {
        let there =
            move |peer: &Peer| peer.addresses.is_at(address) || peer.addresses.known.contains(&address);
        self.peers.iter().filter(move |(_, peer)| there(peer)).map(|(&node, _)| node)
    }

    /// Returns the peer after this one, in the order of incarnations, or the first one after `None`.
    pub fn peer_after(&self, node: Option<Incarnation>) -> Option<Incarnation> {
        let after = node.map_or(Bound::Unbounded, Bound::Excluded);
        self.peers.range((after, Bound::Unbounded)).next().map(|(&node, _)| node)
    }

    /// Returns the next change detected. The owner drains these after each call.
    pub fn poll_event(&mut self) -> Option<MeshEvent> {
        (!self.events.is_empty()).then(|| self.events.remove(0))
    }

    /// Returns the next deadline.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        let mut next = Earliest::default();
        for peer in self.peers.values() {
            next.offer(peer.hello_due().filter(|_| self.next_hop_to(peer).is_some()), "mesh: heartbeat");
            next.offer(peer.suspect_at(), "mesh: suspicion");
            next.offer(peer.probe_due(), "mesh: probe");
            next.offer(peer.ping_due(), "mesh: ping");
            if peer.contact.is_connected() && peer.takes_links() {
                next.offer(peer.flood.at, "mesh: send the state of links");
            }
            next.offer(peer.links_due(), "mesh: send the state of links");
            next.offer(peer.link_expires_at(), "mesh: link timeout");
            next.offer(peer.routing.reroute_at, "mesh: use a relay");
            next.offer(peer.doubt_at(), "mesh: relay timeout");
        }
        next.wakeup()
    }

    /// Makes room for one more peer. If need be, it forgets one of those that `may_go`.
    ///
    /// Peers that are not wanted go first, then those whose last datagram is oldest.
    fn make_room(&mut self, now: Instant, may_go: fn(&Peer) -> bool) -> bool {
        if self.peers.len() < PEERS_MAX {
            return true;
        }
        let unheard = |peer: &Peer| now.since(peer.contact.heard_at.unwrap_or(Instant::ZERO));
        let candidates = self.peers.iter().filter(|(_, peer)| may_go(peer));
        let oldest = candidates.max_by_key(|(_, peer)| (!peer.contact.is_wanted, unheard(peer)));
        let Some((&node, peer)) = oldest else { return false };
        self.forgotten = self.forgotten.max(peer.sent.newest());
        self.peers.remove(&node);
        true
    }
}

#[cfg(test)]
mod tests;
