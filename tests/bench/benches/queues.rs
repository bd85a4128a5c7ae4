//! Measures what a message costs between arrival and delivery, without sockets.
//!
//! It measures the message order alone, and whole endpoints that are connected by hand. Figures are per delivery at
//! one member. Run it with `cargo bench -p decury-tests --features criterion --bench queues`.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark controls its own input")]

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use criterion::{BenchmarkId, Criterion, Throughput};
use decury::base::address::Addresses;
use decury::base::id::{GroupId, GroupName, Incarnation, Rank};
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::endpoint::{Config, Endpoint, Event, JoinGroup, Protection};
use decury::machine::Machine as _;
use decury::multicast::Arrived;
use decury::order::{DeliveryOrder, Order, OrderStamp};
use decury::wire::multicast::Head;
use decury::wire::{Header, Outgoing, Packer, Section, Unpacker};

/// Messages that each member sends at once: about as many of 64 bytes as fit into one datagram.
const BATCH: u64 = 20;

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    orders(&mut criterion);
    endpoints(&mut criterion);
    criterion.final_summary();
}

fn orders(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("order: accept to deliver");
    for kind in [Order::Fifo, Order::Causal, Order::Total, Order::Safe] {
        for members in [3, 10] {
            let mut all: Vec<DeliveryOrder> =
                (0..members).map(|me| DeliveryOrder::new(kind, me, members, 0)).collect();
            let mut sent = 0;
            group.throughput(Throughput::Elements(BATCH * (members * members) as u64));
            group.bench_function(BenchmarkId::new(kind.as_str(), members), |bencher| {
                bencher.iter(|| order_round(&mut all, &mut sent));
            });
        }
    }
    group.finish();
}

/// Sends a batch from every member, and delivers all messages at all members.
fn order_round(all: &mut [DeliveryOrder], sent: &mut u64) {
    let mut messages = Vec::new();
    for (sender, order) in all.iter_mut().enumerate() {
        for index in *sent + 1..=*sent + BATCH {
            let OrderStamp { deps, proposal } = order.stamp(1);
            let head = Head { count: index, earlier: 0, deps, proposal, sent_at: None, proof: None };
            messages.push(Arrived {
                sender,
                index,
                head,
                payload: Bytes::from_static(&[7; 64]),
                is_repair: false,
            });
        }
    }
    *sent += BATCH;
    for order in all.iter_mut() {
        messages.iter().for_each(|message| order.accept(message.clone()));
    }
    let expected = messages.len() as u64 * all.len() as u64;
    let mut delivered = 0;
    while delivered < expected {
        for from in 0..all.len() {
            (0..all.len()).filter(|&to| to != from).for_each(|to| pass_frames(all, from, to));
        }
        let before = delivered;
        for order in all.iter_mut() {
            delivered += std::iter::from_fn(|| order.poll_deliver()).count() as u64;
        }
        assert!(delivered > before || before == 0, "no progress");
    }
}

/// Passes everything that one member has to send about the order to another.
fn pass_frames(all: &mut [DeliveryOrder], from: Rank, to: Rank) {
    let section = Section { group: GroupId(1), view: None };
    loop {
        let mut packer = Packer::new(Header { from: Incarnation(1), to: None, hops: 0 });
        let more = all[from].write(&mut Outgoing { now: Instant::ZERO, to, section, packer: &mut packer });
        let bytes = packer.finish();
        let (_, mut frames) = Unpacker::new(&bytes).unwrap();
        while let Some((_, frame)) = frames.next_frame().unwrap() {
            all[to].handle_frame(from, &frame);
        }
        if !more {
            return;
        }
    }
}

fn endpoints(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("endpoints: send to deliver");
    for kind in [Order::Fifo, Order::Causal, Order::Total, Order::Safe] {
        for members in [3, 10] {
            let mut net = BenchNet::assembled(kind, members);
            group.throughput(Throughput::Elements(BATCH * (members * members) as u64));
            group.bench_function(BenchmarkId::new(kind.as_str(), members), |bencher| {
                bencher.iter(|| net.round());
            });
        }
    }
    group.finish();
}

/// Endpoints in one group. Every datagram arrives at once, and one turn of all endpoints takes 0.1 ms.
struct BenchNet {
    now: Instant,
    group: GroupName,
    nodes: Vec<Endpoint>,
}

impl BenchNet {
    fn assembled(order: Order, members: usize) -> BenchNet {
        let (now, group) = (Instant::ZERO, "bench".parse().unwrap());
        let mut nodes = Vec::new();
        for n in 0..members {
            let config = Config {
                protection: Protection::Plain(incarnation(n)),
                name: format!("m{n}").parse().unwrap(),
                addresses: Addresses::from_iter([address(n)]),
                suspect_after: Duration::from_secs(2),
                history: 0,
                store: 0,
                deliveries: decury::base::limits::DELIVERIES_MAX,
                limits: decury::PeerLimits::default(),
                seed: n as u64,
            };
            let contact = |m| NodeContact {
                incarnation: incarnation(m),
                addresses: Addresses::from_iter([address(m)]),
            };
            let contacts = (0..n).map(contact).collect();
            let mut node = Endpoint::new(config, now);
            node.join_through(now, JoinGroup { name: group, id: GroupId(1), order, contacts }).unwrap();
            nodes.push(node);
        }
        let mut net = BenchNet { now, group, nodes };
        let mut seen = vec![0; members];
        while seen.iter().any(|&count| count < members) {
            assert!(net.now < Instant::from_micros(60_000_000), "the members do not find each other");
            net.turn(|node, event| {
                if let Event::Joined { view, .. } | Event::View { view, .. } = event {
                    seen[node] = view.members.len();
                }
            });
        }
        net
    }

    /// Sends a batch from every member, and delivers all messages at all members.
    fn round(&mut self) {
        for node in &mut self.nodes {
            for _ in 0..BATCH {
                node.send(self.now, self.group, Bytes::from_static(&[7; 64])).expect("the window is open");
            }
        }
        let expected = BATCH * (self.nodes.len() * self.nodes.len()) as u64;
        let (mut delivered, mut turns) = (0, 0);
        while delivered < expected {
            turns += 1;
            assert!(turns < 1000, "no progress: {delivered} of {expected} delivered");
            self.turn(|_, event| delivered += u64::from(matches!(event, Event::Message(_))));
        }
    }

    fn turn(&mut self, mut handle: impl FnMut(usize, Event)) {
        self.now += Duration::from_micros(100);
        for from in 0..self.nodes.len() {
            if self.nodes[from].poll_timeout().is_some_and(|wakeup| wakeup.at <= self.now) {
                self.nodes[from].handle_timeout(self.now);
            }
            while let Some(mut transmit) = self.nodes[from].poll_transmit(self.now) {
                let to = usize::from(transmit.to.port()) - 1;
                let length = transmit.segment.unwrap_or(transmit.bytes.len()).max(1);
                for datagram in transmit.bytes.chunks_mut(length) {
                    self.nodes[to].handle_datagram(self.now, address(from), datagram);
                }
            }
            while let Some(event) = self.nodes[from].poll_event() {
                handle(from, event);
            }
        }
    }
}

fn incarnation(n: usize) -> Incarnation {
    Incarnation(n as u64 + 1)
}

fn address(n: usize) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], n as u16 + 1))
}
