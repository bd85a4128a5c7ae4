//! Endpoints in virtual time, on a network whose only faults are those that a test makes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use decury::base::address::Addresses;
use decury::base::id::{GroupId, Incarnation};
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::base::version::Capabilities;
use decury::endpoint::{Config, Endpoint, Event, JoinGroup, Message, Protection};
use decury::identity::{NodeKeys, UserSecret};
use decury::machine::Machine;
use decury::order::Order;
use decury::wire::CAPABILITIES;

const LATENCY: Duration = Duration::from_micros(200);

pub(crate) fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

/// Nodes by address. Every datagram travels for [`LATENCY`].
#[derive(Clone)]
pub(crate) struct EndpointNet {
    pub(crate) now: Instant,
    pub(crate) nodes: BTreeMap<SocketAddr, Endpoint>,
    pub(crate) wire: Vec<(Instant, SocketAddr, SocketAddr, Vec<u8>)>,
    pub(crate) events: BTreeMap<SocketAddr, Vec<Event>>,
    /// Links that are dead in both directions.
    pub(crate) dead: Vec<(u64, u64)>,
    /// Nodes whose events are not read.
    pub(crate) lazy: Vec<u64>,
    /// Whether all nodes accept private messages.
    pub(crate) accepts_private: bool,
    /// Whether datagrams are sealed. Otherwise tests can read and change them, and node `n` has the number `n`.
    pub(crate) is_sealed: bool,
    /// The card of the nodes that start from now on.
    pub(crate) card: Option<Bytes>,
    /// What the nodes that start from now on announce, and what they require.
    pub(crate) capabilities: (Capabilities, Capabilities),
    pub(crate) steps: u64,
    /// The order of the group.
    pub(crate) order: Order,
    /// Position in `log` of a datagram to lose, counting those still to be sent.
    pub(crate) lost: Option<usize>,
    /// All datagrams ever sent.
    pub(crate) log: Vec<(Instant, SocketAddr, SocketAddr, Vec<u8>)>,
}

pub(crate) fn address(n: u64) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, u8::try_from(n).unwrap()], 1))
}

pub(crate) fn addresses(n: u64) -> Addresses {
    Addresses::from_iter([address(n)])
}

impl EndpointNet {
    pub(crate) fn new() -> EndpointNet {
        EndpointNet {
            now: Instant::from_micros(1_000),
            nodes: BTreeMap::new(),
            wire: Vec::new(),
            events: BTreeMap::new(),
            dead: Vec::new(),
            lazy: Vec::new(),
            accepts_private: true,
            is_sealed: false,
            card: None,
            capabilities: (CAPABILITIES, CAPABILITIES),
            steps: 0,
            order: Order::Causal,
            lost: None,
            log: Vec::new(),
        }
    }

    pub(crate) fn protection(&self, n: u64, name: u64) -> Protection {
        if !self.is_sealed {
            return Protection::Plain(Incarnation(n));
        }
        let user = UserSecret::from_bytes(&[name as u8; 32]);
        let name = format!("user{name}").parse().unwrap();
        Protection::Sealed(Box::new(NodeKeys::new(&user, name, [n as u8; 32])))
    }

    /// Returns the number of node `n`. It must run under its own name, or not run yet.
    pub(crate) fn incarnation(&self, n: u64) -> Incarnation {
        self.nodes.get(&address(n)).map_or_else(|| self.protection(n, n).incarnation(), Endpoint::incarnation)
    }

    pub(crate) fn contact(&self, n: u64) -> NodeContact {
        NodeContact { incarnation: self.incarnation(n), addresses: addresses(n) }
    }

    /// Starts node `n` and joins the group through `contacts`.
    pub(crate) fn start(&mut self, n: u64, contacts: &[u64]) {
        self.start_as(n, n, contacts);
    }

    pub(crate) fn start_as(&mut self, n: u64, name: u64, contacts: &[u64]) {
        self.boot(n, name);
        self.rejoin(n, contacts);
    }

    /// Starts node `n` outside of any group.
    pub(crate) fn boot(&mut self, n: u64, name: u64) {
        let config = Config {
            protection: self.protection(n, name),
            name: format!("user{name}").parse().unwrap(),
            addresses: addresses(n),
            suspect_after: ms(2000),
            history: decury::base::limits::HISTORY_MAX,
            store: decury::base::limits::STORE_MESSAGES,
            deliveries: decury::base::limits::DELIVERIES_MAX,
            limits: decury::PeerLimits::default(),
            seed: n,
        };
        let mut endpoint = Endpoint::new(config, self.now);
        endpoint.set_capabilities(self.capabilities.0, self.capabilities.1);
        if let Some(card) = self.card.clone() {
            endpoint.set_card(self.now, card);
        }
        self.nodes.insert(address(n), endpoint);
        self.events.insert(address(n), Vec::new());
    }

    pub(crate) fn node(&mut self, n: u64) -> &mut Endpoint {
        self.nodes.get_mut(&address(n)).unwrap()
    }

    pub(crate) fn events(&self, n: u64) -> &[Event] {
        &self.events[&address(n)]
    }

    pub(crate) fn members(&self, n: u64) -> Vec<u64> {
        let view = self.nodes[&address(n)].view("lobby".parse().unwrap());
        let number = |node: Incarnation| match self.is_sealed {
            true => (1..=20).find(|&n| self.incarnation(n) == node).unwrap(),
            false => node.0,
        };
        view.map(|view| view.members.iter().map(|member| number(member.id.incarnation)).collect())
            .unwrap_or_default()
    }

    pub(crate) fn step(&mut self) {
        for (&from, node) in &mut self.nodes {
            while let Some(transmit) = node.poll_transmit(self.now) {
                for datagram in transmit.datagrams() {
                    self.wire.push((self.now + LATENCY, from, transmit.to, datagram.to_vec()));
                }
            }
            // There is no local network.
            while node.poll_announcement(self.now).is_some() {}
            if !self.lazy.iter().any(|&n| address(n) == from) {
                let events = self.events.get_mut(&from).unwrap();
                while let Some(event) = node.poll_event() {
                    if let Event::Private { id, .. } = event
                        && self.accepts_private
                    {
                        node.accept_private(self.now, id);
                    }
                    events.push(event);
                }
            }
        }
        let fresh = self.wire.iter().position(|(at, ..)| *at == self.now + LATENCY);
        let fresh = fresh.unwrap_or(self.wire.len());
        let lost = self.lost.and_then(|lost| lost.checked_sub(self.log.len()));
        self.log.extend_from_slice(&self.wire[fresh..]);
        if let Some(lost) = lost.filter(|lost| fresh + lost < self.wire.len()) {
            self.wire.remove(fresh + lost);
        }
        let arrival = self.wire.iter().map(|&(at, ..)| at).min();
        let wakeup = self.nodes.values().filter_map(|node| node.poll_timeout()).map(|wakeup| wakeup.at).min();
        let next = arrival.into_iter().chain(wakeup).min().unwrap_or(self.now + ms(1));
        self.now = self.now.max(next);
        let due: Vec<_> = self.wire.extract_if(.., |&mut (at, ..)| at <= self.now).collect();
        self.steps += 1;
        for (_, from, to, mut bytes) in due {
            let hit = |&(a, b): &(u64, u64)| {
                (address(a), address(b)) == (from, to) || (address(b), address(a)) == (from, to)
            };
            if self.dead.iter().any(hit) {
                continue;
            }
            if let Some(node) = self.nodes.get_mut(&to) {
                node.handle_datagram(self.now, from, &mut bytes);
            }
        }
        for node in self.nodes.values_mut() {
            if node.poll_timeout().is_some_and(|wakeup| wakeup.at <= self.now) {
                node.handle_timeout(self.now);
            }
        }
    }

    pub(crate) fn run_until(&mut self, limit: Duration, done: impl Fn(&EndpointNet) -> bool) {
        let end = self.now + limit;
        let (mut at, mut turns) = (self.now, 0);
        while !done(self) {
            assert!(self.now < end, "not within {limit:?}");
            turns = if self.now > at { 0 } else { turns + 1 };
            assert!(turns < 1_000, "a node spins at {at}");
            at = self.now;
            self.step();
        }
    }

    pub(crate) fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end {
            let next = self.now + ms(5);
            let wakeup = self.nodes.values().filter_map(|node| node.poll_timeout()).map(|w| w.at).min();
            if self.wire.is_empty() && wakeup.is_none_or(|at| at > next) {
                self.now = next;
            } else {
                self.step();
            }
        }
    }

    pub(crate) fn rejoin(&mut self, n: u64, contacts: &[u64]) {
        let now = self.now;
        let join = JoinGroup {
            name: "lobby".parse().unwrap(),
            id: GroupId(7),
            order: self.order,
            contacts: contacts.iter().map(|&n| self.contact(n)).collect(),
        };
        self.node(n).join_through(now, join).unwrap();
    }

    pub(crate) fn leave(&mut self, n: u64) {
        let now = self.now;
        self.node(n).leave(now, "lobby".parse().unwrap()).unwrap();
    }
}

pub(crate) fn texts(events: &[Event]) -> Vec<String> {
    let text = |event: &Event| match event {
        Event::Message(Message { payload, .. }) => Some(String::from_utf8(payload.to_vec()).unwrap()),
        _ => None,
    };
    events.iter().filter_map(text).collect()
}
