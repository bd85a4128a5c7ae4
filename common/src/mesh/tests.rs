use std::collections::BTreeSet;

use super::thresholds::UNWANTED_KEPT;
use super::*;
use crate::base::address::outside_address;
use crate::base::limits::HOPS_MAX;
use crate::wire::Frame;
use crate::wire::mesh::{Echo, Links};

const A: Incarnation = Incarnation(1);
const B: Incarnation = Incarnation(2);

fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

fn address(node: Incarnation) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], u16::try_from(node.0).unwrap()))
}

/// A datagram on its way.
#[derive(Clone)]
struct MeshDatagram {
    at: Instant,
    from: Incarnation,
    to: Incarnation,
    hops: u8,
    /// The node that sends it on this hop, and the address that it goes to.
    hop: (Incarnation, SocketAddr),
    frames: Vec<Frame<'static>>,
}

/// Meshes connected by links that can be cut in each direction. A step takes a millisecond.
struct MeshNet {
    now: Instant,
    latency: Duration,
    nodes: BTreeMap<Incarnation, Mesh>,
    cut: BTreeSet<(u64, u64)>,
    /// Addresses at which nothing arrives. A node has its port at every IP address.
    dead: Vec<SocketAddr>,
    /// Nodes that send from another address than at first.
    sources: BTreeMap<Incarnation, SocketAddr>,
    under_way: Vec<MeshDatagram>,
    events: Vec<(Incarnation, MeshEvent)>,
    /// A link with a longer delay.
    slow: Option<((u64, u64), Duration)>,
    /// Number of datagrams passed on.
    passed_on: u64,
    /// Number of datagrams that an outside relay has passed on.
    outside: u64,
    is_outside_dead: bool,
    /// Number of datagrams that each node has sent, including those passed on.
    sent: BTreeMap<Incarnation, u64>,
}

impl MeshNet {
    /// Creates nodes that all want each other, with these links cut from the beginning.
    fn new(nodes: u64, suspect_after: Duration, cut: &[(u64, u64)]) -> MeshNet {
        let all = || (1..=nodes).map(Incarnation);
        let start = |me: Incarnation| {
            let mut mesh = Mesh::new(me, suspect_after, me.0);
            let others = all().filter(|&other| other != me);
            others.for_each(|other| mesh.want(Instant::ZERO, other, &[address(other)]));
            (me, mesh)
        };
        MeshNet {
            now: Instant::ZERO,
            latency: ms(1),
            nodes: all().map(start).collect(),
            cut: cut.iter().copied().collect(),
            dead: Vec::new(),
            sources: BTreeMap::new(),
            under_way: Vec::new(),
            events: Vec::new(),
            slow: None,
            passed_on: 0,
            outside: 0,
            is_outside_dead: false,
            sent: BTreeMap::new(),
        }
    }

    fn pair() -> MeshNet {
        MeshNet::new(2, ms(2000), &[])
    }

    /// Creates nodes with only these links open.
    fn only(nodes: u64, open: &[(u64, u64)]) -> MeshNet {
        let mut net = MeshNet::new(nodes, ms(2000), &[]);
        net.open_only(open);
        net
    }

    fn open_only(&mut self, open: &[(u64, u64)]) {
        let all = self.nodes.keys().map(|node| node.0);
        let links: Vec<(u64, u64)> =
            all.clone().flat_map(|from| all.clone().map(move |to| (from, to))).collect();
        self.cut = links.into_iter().filter(|link| !open.contains(link)).collect();
    }

    fn a(&mut self) -> &mut Mesh {
        self.nodes.get_mut(&A).unwrap()
    }

    fn via(&self, from: u64, to: u64) -> Option<u64> {
        self.nodes[&Incarnation(from)].relay(Incarnation(to)).map(|relay| relay.0)
    }

    fn all_reach_all(&self) -> bool {
        let reaches = |from: &Incarnation, to| self.nodes[from].reaches(self.now, to);
        let ids = || self.nodes.keys();
        ids().all(|from| ids().all(|to| from == to || reaches(from, *to)))
    }

    fn run(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end {
            self.step();
        }
    }

    /// Runs until the condition holds, and returns how long that took.
    fn until(&mut self, within: Duration, is_so: impl Fn(&MeshNet) -> bool) -> Duration {
        let began = self.now;
        while !is_so(self) {
            assert!(self.now.since(began) < within, "not within {within:?}: {:?}", self.events);
            self.step();
        }
        self.now.since(began)
    }

    fn step(&mut self) {
        self.now += ms(1);
        let due = |datagram: &MeshDatagram| datagram.at <= self.now;
        let (arrived, rest) = std::mem::take(&mut self.under_way).into_iter().partition(due);
        self.under_way = rest;
        let arrived: Vec<MeshDatagram> = arrived;
        arrived.into_iter().for_each(|datagram| self.arrive(datagram));
        for node in self.nodes.keys().copied().collect::<Vec<_>>() {
            let mesh = self.nodes.get_mut(&node).unwrap();
            mesh.handle_timeout(self.now);
            self.events.extend(std::iter::from_fn(|| mesh.poll_event()).map(|event| (node, event)));
            self.drain(node);
        }
    }

    fn drain(&mut self, node: Incarnation) {
        let now = self.now;
        while let Some(probe) = self.nodes.get_mut(&node).unwrap().poll_probe(now) {
            self.send(probe.node, (node, probe.to), probe.frames);
        }
        let mut peer = None;
        while let Some(to) = self.nodes[&node].peer_after(peer) {
            let mesh = self.nodes.get_mut(&node).unwrap();
            let Some(hop) = mesh.next_hop(to) else {
                peer = Some(to);
                continue;
            };
            let beat = mesh.is_heartbeat_due(now, to, false).then(|| mesh.heartbeat(now, to).unwrap());
            let mut frames = Vec::new();
            if let Some(beat) = beat {
                frames.extend(beat.report.map(Frame::LinkReport));
                frames.extend([Frame::Hello(beat.hello), Frame::Brief(beat.brief)]);
            }
            frames.extend(mesh.poll_links(now, to, beat.is_some(), 1_000).into_iter().map(Frame::Links));
            match frames.is_empty() {
                true => peer = Some(to),
                false => self.send(to, (node, hop), frames),
            }
        }
        // A drained machine must have nothing left to do now.
        let due = self.nodes[&node].poll_timeout().filter(|wakeup| wakeup.at <= now);
        assert!(due.is_none() || self.nodes[&node].peers.is_empty(), "{node} spins: {due:?}");
    }

    fn send(&mut self, to: Incarnation, hop: (Incarnation, SocketAddr), frames: Vec<Frame<'static>>) {
        let at = self.now + self.latency;
        self.put(MeshDatagram { at, from: hop.0, to, hops: 0, hop, frames });
    }

    fn put(&mut self, mut datagram: MeshDatagram) {
        if outside_node(&datagram.hop.1).is_some() {
            self.outside += 1;
            self.under_way.extend((!self.is_outside_dead).then_some(datagram));
            return;
        }
        let link = (datagram.hop.0.0, u64::from(datagram.hop.1.port()));
        if let Some((_, longer)) = self.slow.filter(|(slow, _)| *slow == link) {
            datagram.at += longer;
        }
        self.passed_on += u64::from(datagram.hops > 0);
        *self.sent.entry(datagram.hop.0).or_default() += 1;
        if !self.cut.contains(&link) && !self.dead.contains(&datagram.hop.1) {
            self.under_way.push(datagram);
        }
    }

    fn arrive(&mut self, datagram: MeshDatagram) {
        let MeshDatagram { from, to, hops, hop, .. } = datagram;
        let outside = outside_node(&hop.1);
        let at = outside.unwrap_or(Incarnation(u64::from(hop.1.port())));
        let source = self.sources.get(&hop.0).copied().unwrap_or(address(hop.0));
        let came_from = if outside.is_some() { outside_address(hop.0) } else { source };
        let Some(mesh) = self.nodes.get_mut(&at) else { return };
        let is_direct = hops == 0 && outside.is_none();
        let arrival = if is_direct { Arrival::Direct(came_from) } else { Arrival::Relayed(came_from) };
        if at == to {
            mesh.handle_heard(self.now, from, arrival);
            let mut report = None;
            for frame in datagram.frames {
                match frame {
                    Frame::LinkReport(it) => report = Some(it),
                    Frame::Hello(hello) => mesh.handle_hello(self.now, from, arrival, &hello, report),
                    Frame::Brief(brief) => _ = mesh.handle_brief(from, brief),
                    Frame::Ping(_) if !is_direct => break,
                    Frame::Ping(ping) => mesh.handle_ping(self.now, from, ping, report),
                    Frame::Links(links) => mesh.handle_links(self.now, from, &links),
                    frame => panic!("{frame:?}"),
                }
            }
        } else if from != at && mesh.wants(to) && hops < HOPS_MAX {
            if hops == 0 {
                mesh.handle_heard(self.now, from, arrival);
            }
            if let Some(next) = mesh.next_hop(to).filter(|&next| next != came_from) {
                let at_next = self.now + self.latency;
                self.put(MeshDatagram { at: at_next, hops: hops + 1, hop: (at, next), ..datagram });
            }
        }
    }

    fn suspicions(&self) -> usize {
        self.events.iter().filter(|(_, event)| matches!(event, MeshEvent::Suspected(_))).count()
    }
}

#[test]
fn two_nodes_meet_and_measure_their_round_trip() {
    let mut net = MeshNet::pair();
    net.run(ms(1000));
    assert_eq!(net.events, [(A, MeshEvent::Met(B)), (B, MeshEvent::Met(A))]);
    assert!(net.all_reach_all());
    assert!(net.a().rtt(B).unwrap().smoothed <= ms(3));
    assert_eq!(net.via(1, 2), None);
}

#[test]
fn without_a_relay_a_one_way_cut_leads_to_suspicion_and_probes_heal_it() {
    let mut net = MeshNet::pair();
    net.run(ms(1000));
    net.events.clear();
    net.cut.insert((1, 2));
    net.run(ms(1700));
    assert_eq!(net.events, []);
    net.run(ms(400));
    assert_eq!(net.events.len(), 2);
    assert!(net.nodes[&A].suspects(B) && net.nodes[&B].suspects(A));
    net.run(ms(60_000));
    net.cut.clear();
    net.events.clear();
    net.run(ms(2200));
    assert!(net.events.contains(&(A, MeshEvent::Back(B))) && net.events.contains(&(B, MeshEvent::Back(A))));
}

#[test]
fn a_dead_link_is_avoided_within_a_second_and_used_again_when_it_heals() {
    for cut in [&[(1, 2)][..], &[(2, 1)], &[(1, 2), (2, 1)]] {
        let mut net = MeshNet::new(3, ms(2000), &[]);
        net.run(ms(1000));
        assert_eq!((net.via(1, 2), net.via(2, 1)), (None, None));
        net.cut.extend(cut);
        net.until(ms(1000), |net| net.via(1, 2) == Some(3) && net.via(2, 1) == Some(3));
        net.run(ms(20_000));
        assert_eq!((net.suspicions(), net.all_reach_all()), (0, true));
        assert_eq!((net.via(1, 2), net.via(1, 3), net.via(3, 2)), (Some(3), None, None));
        net.cut.clear();
        net.until(ms(1000), |net| net.via(1, 2).is_none() && net.via(2, 1).is_none());
        net.run(ms(5_000));
        assert_eq!(net.suspicions(), 0);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn nodes_without_a_direct_link_meet_through_relays() {
    let ring: Vec<(u64, u64)> = (1..=10).map(|n| (n, n % 10 + 1)).collect();
    let chain: Vec<(u64, u64)> = (1..10).flat_map(|n| [(n, n + 1), (n + 1, n)]).collect();
    for open in [ring, chain] {
        let mut net = MeshNet::only(10, &open);
        net.until(ms(2_000), MeshNet::all_reach_all);
        net.run(ms(30_000));
        assert_eq!((net.suspicions(), net.all_reach_all()), (0, true));
        net.cut.clear();
        let is_direct = |net: &MeshNet| (1..=10).all(|a| (1..=10).all(|b| net.via(a, b).is_none()));
        net.until(ms(1_000), is_direct);
    }
}

#[test]
fn a_line_that_is_slow_from_the_beginning_is_not_avoided() {
    // Datagrams from 1 to 2 take five seconds, and both nodes are patient. So nothing is passed on through 3.
    let mut net = MeshNet::new(3, ms(30_000), &[]);
    net.slow = Some(((1, 2), ms(5_000)));
    net.until(ms(6_000), MeshNet::all_reach_all);
    net.run(ms(20_000));
    assert_eq!((net.passed_on, net.via(1, 2), net.via(2, 1)), (0, None, None));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_ring_that_closes_after_a_long_time_is_soon_connected_again() {
    let mut ring: Vec<(u64, u64)> = (1..=10).map(|n| (n, n % 10 + 1)).collect();
    let mut net = MeshNet::only(10, &ring);
    net.run(ms(3_000));
    let last = ring.pop().unwrap();
    net.open_only(&ring);
    net.run(ms(60_000));
    assert_eq!(net.suspicions(), 90, "in a one-way chain no two nodes hear each other");
    ring.push(last);
    net.open_only(&ring);
    net.until(ms(4_000), MeshNet::all_reach_all);
}

#[test]
#[ignore = "slow: .ci/run"]
fn flapping_links_cause_no_storm() {
    let mut net = MeshNet::new(10, ms(2000), &[]);
    net.run(ms(3_000));
    let sent = |net: &MeshNet| net.sent.values().sum::<u64>();
    let before = sent(&net);
    net.run(ms(10_000));
    let idle = sent(&net) - before;
    assert!(idle <= 90 * 80 + 90, "{idle} in ten seconds without a fault: more than heartbeats alone");
    let before = sent(&net);
    for round in 0..10 {
        match round % 2 {
            0 => net.cut.extend([(1, 2), (3, 4), (4, 3), (5, 6)]),
            _ => net.cut.clear(),
        }
        net.run(ms(1_000));
    }
    let flapping = sent(&net) - before;
    assert!(flapping <= 2 * idle, "{flapping} while links flap, {idle} without");
    assert_eq!(net.suspicions(), 0);
}

#[test]
fn a_peer_whose_datagrams_never_arrive_directly_reports_which_address_works() {
    let dead = |node: Incarnation| SocketAddr::from(([127, 0, 0, 1], u16::try_from(node.0).unwrap() + 100));
    let mut net = MeshNet::only(3, &[(1, 2), (2, 3), (3, 1)]);
    for (&me, mesh) in &mut net.nodes {
        *mesh = Mesh::new(me, ms(2000), me.0);
        let others = (1..=3).map(Incarnation).filter(|&node| node != me);
        others.for_each(|node| mesh.want(Instant::ZERO, node, &[dead(node), address(node), dead(node)]));
    }
    net.until(ms(2_000), MeshNet::all_reach_all);
    assert_eq!(net.a().next_hop(B), Some(address(B)));
}

#[test]
fn sets_of_unwanted_nodes_are_not_stored() {
    let mut net = MeshNet::pair();
    net.run(ms(1000));
    let now = net.now;
    let set = |origin, number| Links { origin: Incarnation(origin), number, peers: Default::default() };
    net.a().handle_links(now, B, &set(7, 1));
    net.a().handle_links(now, Incarnation(9), &set(2, 1_000));
    assert_eq!(net.a().links.sets().keys().map(|node| node.0).collect::<Vec<_>>(), [1, 2]);
    assert!(net.a().links.sets()[&B].number < 1_000, "only wanted peers are believed");
    net.a().retain(now, |_| false);
    assert_eq!(net.a().links.sets().len(), 1);
}

#[test]
fn a_flood_of_unknown_nodes_is_bounded_and_replaces_no_known_peer() {
    let mut net = MeshNet::pair();
    net.run(ms(1000));
    let now = net.now;
    for n in 10..10_000 {
        net.a().handle_heard(now, Incarnation(n), Arrival::Direct(address(Incarnation(9))));
    }
    assert_eq!(net.a().peers.len(), PEERS_MAX);
    assert!(net.a().reaches(now, B));
    net.run(UNWANTED_KEPT);
    let now = net.now;
    net.a().retain(now, |node| node == B);
    assert_eq!(net.a().peers.len(), 1);
}

#[test]
fn an_echo_of_a_heartbeat_sent_before_the_peer_was_forgotten_measures_nothing() {
    let mut net = MeshNet::pair();
    net.now = Instant::from_micros(3_600_000_000);
    net.run(ms(5000));
    // Cut the link for long enough that A forgets B. B keeps looking for A.
    net.cut.insert((2, 1));
    net.run(ms(11_000));
    let now = net.now;
    net.a().retain(now, |_| false);
    assert!(net.a().next_hop(B).is_none());
    net.cut.clear();
    net.run(ms(3000));
    let rtt = net.a().rtt(B);
    assert!(rtt.is_none_or(|rtt| rtt.smoothed < ms(100)), "{rtt:?}");
}

#[test]
fn heartbeats_do_not_multiply_on_a_slow_line() {
    let mut net = MeshNet::new(2, ms(30_000), &[]);
    net.latency = ms(3_000);
    // After a minute both know how slow the line is.
    net.run(ms(60_000));
    net.sent.clear();
    net.run(ms(60_000));
    assert!(net.events.iter().all(|(_, event)| matches!(event, MeshEvent::Met(_))), "{:?}", net.events);
    // One heartbeat every 250 ms.
    let sent = net.sent[&A];
    assert!((230..=250).contains(&sent), "{sent} heartbeats in a minute");
}

#[test]
fn a_round_trip_longer_than_the_suspicion_time_is_not_measured() {
    let mut net = MeshNet::pair();
    net.run(ms(1000));
    net.slow = Some(((2, 1), ms(2_500)));
    net.run(ms(200));
    net.slow = None;
    net.run(ms(5_000));
    assert!(net.a().rtt(B).unwrap().timeout() < ms(50));
}

/// 3 and 4 fall silent together, but become suspected one after the other. When the first one does, it is not yet
/// known that the second one does not lead to it.
#[test]
fn a_suspected_peer_is_expected_until_those_that_reached_it_are_suspected_too() {
    let mut net = MeshNet::only(4, &[(1, 2), (2, 1), (2, 3), (3, 2), (3, 4), (4, 3)]);
    net.run(ms(2_000));
    net.cut.extend([(2, 3), (3, 2)]);
    let suspects = |net: &MeshNet, node| net.nodes[&A].suspects(Incarnation(node));
    net.until(ms(3_000), |net| suspects(net, 3) || suspects(net, 4));
    let first = Incarnation(if suspects(&net, 3) { 3 } else { 4 });
    assert!(!(suspects(&net, 3) && suspects(&net, 4)) && net.a().expected_until(first) > Some(net.now));
    net.until(ms(300), |net| suspects(net, 3) && suspects(net, 4));
    assert_eq!([3, 4].map(|node| net.a().expected_until(Incarnation(node))), [None, None]);
}

#[test]
fn the_suspicion_time_starts_when_a_known_node_becomes_wanted() {
    let mut mesh = Mesh::new(A, ms(2000), 0);
    let at = |n| Instant::ZERO + ms(n);
    for n in 0..10 {
        mesh.handle_heard(at(1000 * n), B, Arrival::Direct(address(B)));
        mesh.handle_timeout(at(1000 * n));
    }
    mesh.want(at(9000), B, &[]);
    mesh.handle_timeout(at(10_999));
    assert_eq!(mesh.poll_event(), None);
    assert!(mesh.poll_timeout().is_some_and(|wakeup| wakeup.at <= at(11_000)));
    mesh.handle_timeout(at(11_000));
    assert_eq!(mesh.poll_event(), Some(MeshEvent::Suspected(B)));
}

#[test]
fn an_outside_relay_serves_until_the_direct_link_works() {
    for cut in [&[(1, 2)][..], &[(2, 1)], &[(1, 2), (2, 1)]] {
        let mut net = MeshNet::new(2, ms(2000), cut);
        net.run(ms(3000));
        let now = net.now;
        assert!(!net.all_reach_all());
        net.a().allow_outside_relay(now, B);
        net.until(ms(200), MeshNet::all_reach_all);
        net.run(ms(20_000));
        let uses = |net: &MeshNet| [(A, B), (B, A)].map(|(from, to)| net.nodes[&from].uses_outside_relay(to));
        assert_eq!(uses(&net), [true, true], "{cut:?}");
        net.events.clear();
        // The other addresses of each node lead nowhere.
        for (node, peer) in [(A, B), (B, A)] {
            let dead = [101, 102, 103, 104, 105].map(|port| address(Incarnation(port)));
            net.nodes.get_mut(&node).unwrap().want(now, peer, &dead);
        }
        net.cut.clear();
        net.until(ms(3_000), |net| uses(net) == [false, false]);
        let outside = net.outside;
        net.run(ms(10_000));
        assert_eq!((net.outside, net.events.len()), (outside, 0), "{cut:?}");
        net.cut.extend([(1, 2), (2, 1)]);
        net.run(ms(10_000));
        assert_eq!((uses(&net), net.events.len()), ([true, true], 0), "the relay takes over in time");
    }
}

#[test]
fn three_nodes_prefer_each_other_to_an_outside_relay() {
    let mut net = MeshNet::new(3, ms(2000), &[(1, 2), (2, 1)]);
    net.a().allow_outside_relay(Instant::ZERO, B);
    net.run(ms(3_000));
    let outside = net.outside;
    net.run(ms(10_000));
    assert_eq!((net.via(1, 2), net.via(2, 1), net.outside), (Some(3), Some(3), outside));
}

#[test]
fn an_outside_relay_counts_only_for_the_node_that_it_names() {
    let mut net = MeshNet::new(2, ms(2000), &[(1, 2), (2, 1)]);
    net.a().handle_heard(Instant::ZERO, B, Arrival::Relayed(outside_address(Incarnation(3))));
    assert_eq!(net.a().next_hop(B), None);
    net.a().handle_heard(Instant::ZERO, B, Arrival::Relayed(outside_address(B)));
    assert_eq!(net.a().next_hop(B), Some(outside_address(B)));
}

#[test]
fn an_outside_relay_that_fails_is_no_reason_for_suspicion() {
    let mut net = MeshNet::new(3, ms(2000), &[(1, 2), (2, 1), (1, 3), (3, 1)]);
    net.a().allow_outside_relay(Instant::ZERO, B);
    net.run(ms(5_000));
    net.cut.clear();
    net.run(ms(5_000));
    net.events.clear();
    net.is_outside_dead = true;
    // Node 1 still reaches 2 directly, and 2 reaches 1 over 3.
    for cut in [(2, 1), (1, 2)] {
        net.cut = [cut].into();
        net.run(ms(10_000));
        assert_eq!((net.events.len(), net.all_reach_all()), (0, true), "{cut:?}");
    }
}

#[test]
fn copies_from_other_addresses_do_not_replace_a_path_that_works() {
    // A gets nothing directly from B, so no true datagram would correct a wrong path.
    let mut net = MeshNet::new(3, ms(2000), &[(2, 1)]);
    net.run(ms(3_000));
    for source in [3, 3, 9, 9].map(Incarnation) {
        let now = net.now;
        net.a().handle_heard(now, B, Arrival::Direct(address(source)));
        assert_eq!(net.a().next_hop(B), Some(address(B)));
        net.run(ms(300));
    }
}

fn second_address(node: Incarnation) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 2], address(node).port()))
}

/// Checks that A sends to B at this address, soon and from then on.
fn settles_on(net: &mut MeshNet, within: Duration, path: SocketAddr) {
    net.run(within);
    for _ in 0..3_000 {
        assert_eq!(net.a().next_hop(B), Some(path));
        net.step();
    }
    assert_eq!(net.suspicions(), 0);
}

#[test]
fn a_peer_that_has_moved_is_followed() {
    let mut net = MeshNet::pair();
    net.run(ms(1_000));
    net.sources.insert(B, second_address(B));
    net.dead.push(address(B));
    settles_on(&mut net, ms(510), second_address(B));
}

#[test]
fn a_source_that_leads_nowhere_is_never_used() {
    let mut net = MeshNet::pair();
    net.run(ms(1_000));
    net.sources.insert(B, second_address(B));
    net.dead.push(second_address(B));
    settles_on(&mut net, ms(0), address(B));
}

#[test]
fn another_address_replaces_one_that_dies_although_datagrams_still_come_from_it() {
    for nodes in [2, 3] {
        let mut net = MeshNet::new(nodes, ms(2000), &[]);
        net.run(ms(1_000));
        for (_, mesh) in net.nodes.iter_mut().filter(|(node, _)| **node != B) {
            mesh.want(net.now, B, &[second_address(B)]);
        }
        net.dead.push(address(B));
        settles_on(&mut net, ms(1_500), second_address(B));
    }
}

#[test]
fn an_unwanted_peer_is_answered_the_way_that_its_datagrams_come() {
    let mut mesh = Mesh::new(A, ms(2000), 0);
    for _ in 0..2 {
        mesh.handle_heard(Instant::ZERO, B, Arrival::Relayed(outside_address(B)));
        assert_eq!(mesh.next_hop(B), Some(outside_address(B)));
        mesh.handle_heard(Instant::ZERO, B, Arrival::Direct(address(B)));
        assert_eq!(mesh.next_hop(B), Some(address(B)));
    }
}

#[test]
fn a_node_that_has_left_and_still_answers_is_no_relay() {
    for (left, other) in [(3, 4), (4, 3)] {
        let mut net = MeshNet::new(4, ms(2000), &[]);
        net.run(ms(1000));
        net.nodes.get_mut(&Incarnation(left)).unwrap().retain(net.now, |_| false);
        net.run(ms(3000));
        net.cut.insert((1, 2));
        net.run(ms(5000));
        assert_eq!((net.suspicions(), net.via(1, 2)), (0, Some(other)));
    }
}

#[test]
fn absurd_claims_about_a_link_stretch_no_timer_beyond_the_limit() {
    let mut net = MeshNet::pair();
    net.a().rest_when_idle();
    net.run(ms(1_000));
    let report = LinkReport { round: u16::MAX / 2, echo: None, loss: u8::MAX, is_too_slow: true };
    // The peer echoes each heartbeat an hour late, and denies having held it.
    let first = net.a().peers[&B].sent.newest();
    let arrival = Arrival::Direct(address(B));
    for round in 1..=10 {
        let now = net.now + ms(125 * round);
        net.a().heartbeat(now, B);
    }
    for round in 1..=10 {
        let now = net.now + ms(3_600_000 + 125 * round);
        let echo = Some(Echo { number: first + round, held_us: 0 });
        net.a().handle_hello(
            now,
            B,
            arrival,
            &Hello { number: u64::MAX, at: now, echo, probe: false },
            Some(report),
        );
    }
    let (now, mesh) = (net.now, net.a());
    assert_eq!(mesh.suspect_after_of(B), ms(30_000));
    assert!(mesh.suspect_after() <= ms(30_000) && mesh.repeat_after(Duration::ZERO) <= ms(4_000));
    assert!(mesh.rtt(B).unwrap().smoothed <= ms(30_000));
    assert_eq!(mesh.loss(now, B), Some(100));
}

/// Returns after how long a resting node would suspect a peer whose heartbeats all echo its first question.
/// The node asks at these times, and each heartbeat has a time of arrival and a round trip.
fn patience(asked_at: &[u64], heartbeats: &[(u64, u64)]) -> Duration {
    let mut net = MeshNet::pair();
    net.run(ms(1_000));
    let (start, mesh) = (net.now + ms(1), net.a());
    mesh.rest_when_idle();
    let peer = mesh.peers.get_mut(&B).unwrap();
    peer.heartbeats.beats = Beats::OnDemand;
    peer.rest.awaited_since = Some(start);
    let number = peer.sent.newest() + 1;
    for &at in asked_at {
        peer.hello(start + ms(at), true);
    }
    let theirs = peer.heartbeats.echo(start).unwrap().number;
    for (count, &(at, trip)) in (1..).zip(heartbeats) {
        let (now, echo) = (start + ms(at), Some(Echo { number, held_us: 1_000 * (at - trip) as u32 }));
        peer.handle_hello(now, &Hello { number: theirs + count, at: now, echo, probe: false });
    }
    peer.suspect_at().unwrap().since(start)
}

#[test]
fn a_filling_queue_delays_suspicion_and_a_pause_or_a_cut_does_not() {
    let steadily = [0, 125, 250, 375, 500];
    assert_eq!(patience(&steadily, &[(10, 10), (600, 500)]), ms(3_750), "a queue");
    assert_eq!(patience(&steadily, &[(10, 10), (600, 10)]), ms(2_000), "a cut in one direction");
    assert_eq!(patience(&[0, 600], &[(10, 10), (600, 500)]), ms(2_000), "a pause of this node");
    assert_eq!(patience(&steadily, &[(600, 600)]), ms(2_600), "a pause of the peer, and then its crash");
}

#[test]
fn new_peers_share_a_long_round_trip_until_they_answer_quickly() {
    for (age, shared) in [(500, 5_000), (2_000, 2_000)] {
        let (mut net, other) = (MeshNet::new(3, ms(2000), &[]), Incarnation(3));
        net.run(ms(age));
        let (mut now, mesh) = (net.now + ms(1), net.a());
        mesh.rest_when_idle();
        for (node, trip, limit) in [(B, 500, shared), (other, 1, 2_000)] {
            let Hello { number, echo, .. } = mesh.heartbeat(now, node).unwrap().hello;
            now += ms(trip);
            let answer = Hello {
                number: echo.unwrap().number + 1,
                at: now,
                echo: Some(Echo { number, held_us: 0 }),
                probe: false,
            };
            mesh.handle_hello(now, node, Arrival::Direct(address(node)), &answer, None);
            assert_eq!(mesh.suspect_after_of(other), ms(limit));
        }
    }
}
