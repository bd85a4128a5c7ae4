//! A state of an exploration: some nodes, the datagrams between them, and the time.
//!
//! States count as equal if they differ only in absolute time, in the random generator, or in the details of a node that is
//! gone. `--exact` turns those rules off. A state is stored as a 64-bit digest, so two of `n` states collide with a
//! probability of about `n² / 2^65`.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use decury::base::limits::SUSPECT_AFTER;
use decury::base::time::Instant;

use super::action::Action;
use super::node::{Datagram, ExploredNode, ExploredStage, NodeInput, incarnation};
use super::turn_cache::TurnCache;

/// The time at which an exploration starts, late enough to look back a few seconds.
pub const START: Instant = Instant::from_micros(1_000_000_000);
/// Interval between heartbeats while nothing else happens.
///
/// Real heartbeats are more frequent. Nodes send news in their beacons at once; these heartbeats only repeat it.
const BEAT: Duration = Duration::from_secs(1);

/// The number of faults of each kind that may still happen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Budget {
    /// Crashes.
    pub crashes: u8,
    /// Lost datagrams.
    pub losses: u8,
    /// Datagrams that overtake another one on the same link.
    pub overtakings: u8,
    /// Timers that fire while something is in flight.
    pub hurries: u8,
}

/// One state of an exploration.
#[derive(Clone, Debug)]
pub struct ExploredState {
    /// The time, which is the same for all nodes.
    pub now: Instant,
    /// The nodes, by number.
    pub nodes: Vec<Arc<ExploredNode>>,
    /// The datagrams in flight, sorted by link; those of one link are in the order of sending.
    pub flying: Arc<Vec<Arc<Datagram>>>,
    /// The faults that may still happen.
    pub budget: Budget,
    /// The time of the next heartbeats.
    pub beat_at: Instant,
    /// Nodes with numbers below this one exchange nothing with the others.
    pub split: usize,
}

impl ExploredState {
    /// Creates the state of these nodes, with the datagrams that they send first.
    pub fn new(nodes: Vec<ExploredNode>) -> ExploredState {
        let nodes: Vec<Arc<ExploredNode>> = nodes.into_iter().map(Arc::new).collect();
        let flying = Arc::new(Vec::new());
        let mut state = ExploredState {
            now: START,
            nodes,
            flying,
            budget: Budget::default(),
            beat_at: START + BEAT,
            split: 0,
        };
        for node in 0..state.nodes.len() {
            state.turn(node, |_| ());
        }
        state
    }

    /// A digest of the whole state, the time included.
    pub fn digest_of_all(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.nodes.iter().for_each(|node| node.digest.hash(&mut hasher));
        (&self.flying, self.now, self.beat_at, self.budget).hash(&mut hasher);
        hasher.finish()
    }

    /// A digest of the views that each node has installed.
    pub fn outcome(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.nodes.iter().for_each(|node| node.steps.hash(&mut hasher));
        hasher.finish()
    }

    /// A digest of the part of the state that can matter.
    pub fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.nodes.iter().for_each(|node| node.canonical.hash(self.now, &mut hasher));
        for datagram in self.flying.iter() {
            datagram.hash(&mut hasher);
        }
        (self.beat_at.since(self.now), self.budget).hash(&mut hasher);
        hasher.finish()
    }

    /// Returns the state after an action.
    pub fn after(&self, action: &Action, cache: &mut TurnCache) -> ExploredState {
        let mut next = self.clone();
        match action {
            Action::Torn(action, sent) => {
                if let Some((node, datagrams)) = next.apply(action, cache) {
                    next.send(&datagrams[..datagrams.len().min(*sent)]);
                    next.crash(node);
                }
            }
            action => {
                if let Some((_, datagrams)) = next.apply(action, cache) {
                    next.send(&datagrams);
                }
            }
        }
        next
    }

    /// Applies an action. If it happens at a node, returns that node and the datagrams that it sends.
    fn apply(&mut self, action: &Action, cache: &mut TurnCache) -> Option<(usize, Arc<[Arc<Datagram>]>)> {
        let (node, input) = match action {
            Action::Deliver(datagram) => {
                if !self.take(datagram) {
                    self.budget.overtakings -= 1;
                }
                (datagram.to, NodeInput::Datagram(datagram.clone()))
            }
            Action::Suspect(node, gone) => (*node, NodeInput::Suspect(*gone)),
            Action::Fetch(node, holder) => (*node, NodeInput::Fetch(self.nodes[*holder].holds.clone()?)),
            Action::Fire(node) | Action::Hurry(node) => {
                if matches!(action, Action::Hurry(_)) {
                    self.budget.hurries -= 1;
                }
                self.now = self.nodes[*node].due.map_or(self.now, |at| at.max(self.now));
                (*node, NodeInput::Time)
            }
            Action::Lose(datagram) => {
                _ = self.take(datagram);
                self.budget.losses -= 1;
                return None;
            }
            Action::Crash(node) => {
                self.crash(*node);
                return None;
            }
            Action::Beat => {
                self.beat(cache);
                return None;
            }
            Action::Torn(..) => return None,
        };
        Some((node, self.turned(node, &input, cache)))
    }

    fn turned(&mut self, node: usize, input: &NodeInput, cache: &mut TurnCache) -> Arc<[Arc<Datagram>]> {
        let (after, sent) = cache.turn(&self.nodes[node], self.now, self.nodes.len(), input);
        self.nodes[node] = after;
        sent
    }

    fn crash(&mut self, node: usize) {
        self.budget.crashes -= 1;
        let crashed = Arc::make_mut(&mut self.nodes[node]);
        crashed.stage = ExploredStage::Gone(self.now);
        crashed.note_digest();
        Arc::make_mut(&mut self.flying).retain(|datagram| datagram.to != node);
    }

    /// Changes a node with `what`, and lets it take its turn.
    ///
    /// The datagrams that it sends are then in flight.
    pub fn turn(&mut self, node: usize, what: impl FnOnce(&mut ExploredNode)) {
        let (now, nodes) = (self.now, self.nodes.len());
        let turning = Arc::make_mut(&mut self.nodes[node]);
        what(turning);
        let sent: Vec<_> = turning.turn(now, nodes).into_iter().map(Arc::new).collect();
        self.send(&sent);
    }

    fn beat(&mut self, cache: &mut TurnCache) {
        self.now = self.beat_at.max(self.now);
        self.beat_at = self.now + BEAT;
        for node in 0..self.nodes.len() {
            if !matches!(self.nodes[node].stage, ExploredStage::Gone(_)) {
                let sent = self.turned(node, &NodeInput::Heartbeats, cache);
                self.send(&sent);
            }
        }
    }

    /// Removes a datagram from flight; returns false if it was not the first on its link.
    #[must_use]
    fn take(&mut self, datagram: &Arc<Datagram>) -> bool {
        let first = self.flying.partition_point(|other| other.link() < datagram.link());
        let flying = Arc::make_mut(&mut self.flying);
        let Some(place) = flying.iter().position(|other| other == datagram) else { return true };
        flying.remove(place);
        place == first
    }

    /// Puts datagrams in flight.
    ///
    /// Datagrams to nodes that are gone or cut off are dropped. So are those that only repeat the one before on the
    /// same link, because they change nothing.
    fn send(&mut self, sent: &[Arc<Datagram>]) {
        let flying = Arc::make_mut(&mut self.flying);
        for datagram in sent {
            let gone = |number: usize| matches!(self.nodes[number].stage, ExploredStage::Gone(_));
            let is_cut = (datagram.from < self.split) != (datagram.to < self.split);
            if is_cut || gone(datagram.to) {
                continue;
            }
            let place = flying.partition_point(|other| other.link() <= datagram.link());
            if place.checked_sub(1).is_none_or(|before| flying[before] != *datagram) {
                flying.insert(place, datagram.clone());
            }
        }
    }

    /// Number of views installed by all nodes together.
    pub fn steps(&self) -> usize {
        self.nodes.iter().map(|node| node.steps.len()).sum()
    }

    /// The nodes that are gone, and that this node knows and does not suspect yet.
    pub fn suspectable(&self, node: &ExploredNode) -> Vec<usize> {
        let gone = self.nodes.iter().filter(|other| matches!(other.stage, ExploredStage::Gone(_)));
        let gone = gone.filter(|other| node.membership.knows(incarnation(other.number)));
        gone.map(|other| other.number).filter(|other| !node.suspects.contains(other)).collect()
    }

    /// Whether this node has been gone for so long that the others must suspect it.
    pub fn is_overdue(&self, gone: usize) -> bool {
        matches!(self.nodes[gone].stage, ExploredStage::Gone(at) if self.now.since(at) >= SUSPECT_AFTER)
    }

    /// The nodes that are in the group to stay.
    pub fn staying(&self) -> impl Iterator<Item = &Arc<ExploredNode>> {
        self.nodes.iter().filter(|node| node.stage == ExploredStage::Here && !node.leaving)
    }

    /// Whether the group has settled.
    ///
    /// All staying nodes are in one view, no node is on its way out, and nothing is in flight.
    pub fn is_settled(&self) -> bool {
        let stay: Vec<_> = self.staying().map(|node| incarnation(node.number)).collect();
        let in_order = |node: &Arc<ExploredNode>| {
            let Some(view) = node.membership.view() else { return false };
            view.members.len() == stay.len()
                && view.members.iter().all(|member| stay.contains(&member.id.incarnation))
                && !node.membership.is_frozen()
        };
        let mut views = self.staying().map(|node| node.view());
        let first = views.next();
        self.flying.is_empty()
            && self.staying().all(in_order)
            && views.all(|view| Some(view) == first)
            && !self.nodes.iter().any(|node| node.stage == ExploredStage::Here && node.leaving)
    }
}
