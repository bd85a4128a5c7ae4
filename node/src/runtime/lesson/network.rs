//! Three sessions, the links between them, and their clock.
//!
//! Datagrams pass in memory, and the clock runs only inside [`Network::run_until`]. So a link can be held for hours while
//! the nodes see a few seconds, and nothing follows from a timeout unless a step wants it.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::endpoint::{HeldMessage, Protection};
use decury::identity::{NodeKeys, UserSecret};
use decury::machine::Machine as _;
use decury::order::Order;

use super::trace::{Event, Message, Trace};
use crate::model::{Arrival, Command, InputLine, SessionEvent, sanitise};
use crate::session::{Session, SessionConfig};
use crate::store::Database;

pub(super) const NAMES: [&str; 3] = ["ann", "bob", "cid"];
/// After a quarter of this without an answer, nodes begin to look for a relay.
pub(super) const SUSPECT_AFTER: Duration = Duration::from_secs(60);
/// The time that a datagram takes on an open link.
const LATENCY: Duration = Duration::from_millis(1);
/// The time after which the lesson stops waiting for a view change.
const PATIENCE: Duration = SUSPECT_AFTER.saturating_mul(4);
/// The time of day at which the nodes' clock is zero. The page shows no times.
const EPOCH: u64 = 1_700_000_000_000_000;

/// The sender and the receiver, by index.
pub(super) type Link = (usize, usize);

pub(super) struct Network {
    now: Instant,
    group: GroupName,
    pub(super) nodes: Vec<Node>,
    /// The links that keep their datagrams.
    pub(super) held: &'static [Link],
    /// The links that lose their datagrams.
    pub(super) cut: &'static [Link],
    /// The datagrams on all links, oldest first.
    flying: Vec<(Link, Vec<u8>)>,
    pub(super) trace: Trace,
}

pub(super) struct Node {
    session: Session,
    store: Database,
    shown: u64,
    pub(super) members: Vec<UserName>,
    pub(super) waiting: Vec<HeldMessage>,
}

/// Returns a node's address. No socket is bound to it.
fn address(node: usize) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, 7_001 + node as u16).into()
}

impl Node {
    /// Keys and seeds are fixed, so that a replay is exact. Nothing that they protect leaves the process.
    fn new(index: usize, name: UserName, now: Instant) -> io::Result<Node> {
        let user = UserSecret::from_bytes(&[index as u8 + 1; 32]);
        let (store, restored) = Database::in_memory(name, u64::MAX, &user).map_err(io::Error::other)?;
        let keys = NodeKeys::new(&restored.user, name, [index as u8 + 101; 32]);
        let config = SessionConfig {
            is_guest: true,
            addresses: [address(index)].into_iter().collect(),
            port: address(index).port(),
            peers: (0..index).map(|peer| address(peer).into()).collect(),
            suspect_after: SUSPECT_AFTER,
            seed: index as u64,
            epoch: Some(EPOCH),
            input_can_wait: false,
            ..SessionConfig::new(name, Protection::Sealed(Box::new(keys)))
        };
        let session = Session::new(config, restored, now);
        Ok(Node { session, store, shown: 0, members: Vec::new(), waiting: Vec::new() })
    }

    fn poll_event(&mut self, now: Instant) -> Option<SessionEvent> {
        self.session.handle_shown(self.shown);
        loop {
            if let Some(event) = self.session.poll_event(now) {
                self.shown += 1;
                return Some(event);
            }
            let task = (EPOCH + now.as_micros(), self.session.poll_task()?);
            let replies =
                self.store.run(&[task]).inspect_err(|error| log::error!("the lesson's store: {error}"));
            for reply in replies.ok()? {
                self.session.handle_store_reply(now, reply);
            }
        }
    }
}

impl Network {
    /// Starts the nodes, and lets them form a group with this order.
    pub(super) fn new(order: Order) -> io::Result<Network> {
        let group = "lesson".parse().map_err(io::Error::other)?;
        let (nodes, flying, trace) = Default::default();
        let mut network = Network { now: Instant::ZERO, group, nodes, held: &[], cut: &[], flying, trace };
        for (index, name) in NAMES.into_iter().enumerate() {
            network.nodes.push(Node::new(index, name.parse().map_err(io::Error::other)?, network.now)?);
            network.run_for(Duration::from_secs(1));
            network.submit(index, None, Command::Join { group, order: Some(order) });
            network.run_until(|network| network.nodes.iter().all(|node| node.members.len() > index));
        }
        network.run_for(Duration::from_secs(1));
        network.trace.events.clear();
        Ok(network)
    }

    /// Lets a node send a text to the group.
    pub(super) fn write(&mut self, node: usize, text: &str) {
        let (re, text) = (self.trace.messages.len() as u64, sanitise(text).to_string());
        self.trace.messages.push(Message { from: node, text: text.clone(), id: None });
        self.submit(node, Some(re), Command::Send { group: Some(self.group), text: text.into() });
    }

    /// Opens all links. The datagrams that were held arrive next.
    pub(super) fn release(&mut self) {
        (self.held, self.cut) = (&[], &[]);
        self.trace.events.push(Event::Released);
    }

    pub(super) fn run_for(&mut self, time: Duration) {
        self.run(self.now + time, |_| false);
    }

    pub(super) fn run_until(&mut self, is_done: impl Fn(&Network) -> bool) {
        self.run(self.now + PATIENCE, is_done);
    }

    fn run(&mut self, end: Instant, is_done: impl Fn(&Network) -> bool) {
        while self.now < end && !is_done(self) {
            let (held, arriving): (Vec<_>, Vec<_>) =
                std::mem::take(&mut self.flying).into_iter().partition(|(link, _)| self.held.contains(link));
            self.flying = held;
            let deadline = self.nodes.iter().filter_map(|node| Some(node.session.poll_timeout()?.at)).min();
            let next = if arriving.is_empty() { deadline.map_or(end, |at| at.min(end)) } else { self.now };
            self.now = next.max(self.now + LATENCY);
            for ((from, to), mut bytes) in arriving {
                self.nodes[to].session.handle_datagram(self.now, address(from), &mut bytes);
                self.observe(to);
            }
            for index in 0..self.nodes.len() {
                let session = &mut self.nodes[index].session;
                if session.poll_timeout().is_some_and(|wakeup| wakeup.at <= self.now) {
                    session.handle_timeout(self.now);
                }
                self.observe(index);
                self.transmit(index);
            }
        }
    }

    fn submit(&mut self, node: usize, re: Option<u64>, command: Command) {
        self.nodes[node].session.submit(self.now, InputLine { re, command });
        self.observe(node);
        self.transmit(node);
    }

    fn transmit(&mut self, from: usize) {
        while let Some(transmit) = self.nodes[from].session.poll_transmit(self.now) {
            let link = (0..self.nodes.len()).find(|&to| address(to) == transmit.to).map(|to| (from, to));
            if let Some(link) = link.filter(|link| !self.cut.contains(link)) {
                self.flying.extend(transmit.datagrams().map(|bytes| (link, bytes.to_vec())));
            }
        }
    }

    /// Records a node's events, and the messages that have begun to wait there.
    fn observe(&mut self, node: usize) {
        let (observed, trace) = (&mut self.nodes[node], &mut self.trace);
        while let Some(event) = observed.poll_event(self.now) {
            match event {
                SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
                    observed.members = view.members.iter().map(|member| member.name).collect();
                    observed.members.sort();
                    trace.events.push(Event::View { node, members: observed.members.clone() });
                }
                SessionEvent::Sent { re: Some(re), id, .. } => {
                    if let Some(message) = trace.messages.get_mut(re as usize) {
                        message.id = Some(id);
                        trace.events.push(Event::Wrote { node, message: re as usize });
                    }
                }
                SessionEvent::Message(Arrival { message, .. }) => {
                    let (index, caught_up) = (trace.index_of(message.id), message.caught_up);
                    trace.events.extend(index.map(|message| Event::Delivered { node, message, caught_up }));
                }
                other => log::debug!("{}: {other:?}", NAMES[node]),
            }
        }
        observed.waiting = observed.session.endpoint().held(self.group);
        for held in &observed.waiting {
            let event = trace.index_of(held.id).map(|message| Event::Waits { node, message });
            let event = event.filter(|event| !trace.events.contains(event));
            trace.events.extend(event);
        }
    }
}
