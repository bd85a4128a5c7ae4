//! Addresses of nodes that this node is trying to find, and when to try each again.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::address::Addresses;
use crate::base::address::is_dialable;
use crate::base::back_off::longer;
use crate::base::id::Incarnation;
use crate::base::limits::{SOUGHT_ADDRESSES_MAX, SOUGHT_MAX, SOUGHT_OF_ONE_PEER};
use crate::base::time::Instant;

/// First wait between two attempts. It doubles each time.
const WAIT_FIRST: Duration = Duration::from_millis(50);
/// Longest wait between two attempts.
const WAIT_LAST: Duration = Duration::from_secs(2);
/// Longest wait between two attempts at an address that the user has named.
const WAIT_NAMED: Duration = Duration::from_secs(1);
/// The time after which a resting node checks again that a peer is at an address.
const RESTING_CHECK: Duration = Duration::from_secs(5);
/// How long to look for a node after it was last mentioned. In all it is looked for at most twice as long, to make
/// room for others.
const HINT_COUNTS_FOR: Duration = Duration::from_secs(15);
/// How long to look for a former peer that stopped responding.
const LOST_PEER_FOR: Duration = Duration::from_secs(3600);

/// All nodes and addresses that this node is trying to find.
#[derive(Clone, Debug, Default)]
pub(super) struct Dialer {
    nodes: BTreeMap<Incarnation, DialedNode>,
    named: BTreeMap<SocketAddr, DialedAddress>,
    /// Addresses left to try in the current attempt.
    left: Vec<SocketAddr>,
    /// Whether attempts become rare after a while.
    pub(super) rests: bool,
}

#[derive(Clone, Debug)]
struct DialedNode {
    addresses: Addresses,
    attempts: Attempts,
    since: Instant,
    until: Instant,
    /// The peer that mentioned it first.
    source: Option<Incarnation>,
}

/// An address to try, whichever node is there.
#[derive(Clone, Copy, Debug)]
struct DialedAddress {
    attempts: Attempts,
    /// When to give it up. `None` if the user named it: it is tried forever.
    until: Option<Instant>,
}

/// When the next attempt is due, and how long to wait after it.
#[derive(Clone, Copy, Debug)]
struct Attempts {
    at: Instant,
    wait: Duration,
}

impl Attempts {
    fn new(now: Instant) -> Attempts {
        Attempts { at: now, wait: WAIT_FIRST }
    }

    fn made(&mut self, now: Instant, longest: Duration, rests: bool) {
        self.at = now + self.wait;
        self.wait = longer(self.wait, longest, rests);
    }
}

impl Dialer {
    /// Adds an address that the user has named, or tries it again at once. Returns false if there are too many.
    pub(super) fn add_address(&mut self, now: Instant, address: SocketAddr) -> bool {
        let is_full = self.named.len() >= SOUGHT_ADDRESSES_MAX && !self.named.contains_key(&address);
        let remembered =
            self.named.iter().find(|(_, named)| named.until.is_some()).map(|(&address, _)| address);
        let room = !is_full || remembered.is_some_and(|address| self.named.remove(&address).is_some());
        if room {
            self.named.insert(address, DialedAddress { attempts: Attempts::new(now), until: None });
        }
        room
    }

    /// Treats an address that the user had named like one from a former run.
    pub(super) fn release_address(&mut self, now: Instant, address: SocketAddr) {
        if let Some(named) = self.named.get_mut(&address) {
            named.until.get_or_insert(now + LOST_PEER_FOR);
        }
    }

    /// Whether the user has named this address.
    pub(super) fn is_named(&self, address: SocketAddr) -> bool {
        self.named.get(&address).is_some_and(|named| named.until.is_none())
    }

    /// Adds an address from a former run. It is tried for as long as a former peer.
    ///
    /// Addresses that the user names take precedence.
    pub(super) fn add_remembered(&mut self, now: Instant, address: SocketAddr) {
        if is_dialable(&address) && self.named.len() < SOUGHT_ADDRESSES_MAX {
            let remembered = DialedAddress { attempts: Attempts::new(now), until: Some(now + LOST_PEER_FOR) };
            self.named.entry(address).or_insert(remembered);
        }
    }

    /// Adds a node's addresses, which a peer or this node itself has learned.
    pub(super) fn add_node(
        &mut self,
        now: Instant,
        source: Option<Incarnation>,
        node: Incarnation,
        addresses: &[SocketAddr],
    ) {
        let of_source = || self.nodes.values().filter(|dialed| dialed.source == source).count();
        let may_add = source.is_none() || of_source() < SOUGHT_OF_ONE_PEER;
        if !(self.nodes.contains_key(&node) || (may_add && self.make_room())) {
            return;
        }
        let (attempts, since, until) = (Attempts::new(now), now, now);
        let new = || DialedNode { addresses: Addresses::new(), attempts, since, until, source };
        let dialed = self.nodes.entry(node).or_insert_with(new);
        dialed.until = dialed.until.max((now + HINT_COUNTS_FOR).min(dialed.since + 2 * HINT_COUNTS_FOR));
        for address in addresses.iter().filter(|address| is_dialable(address)) {
            if !dialed.addresses.contains(address) && dialed.addresses.try_push(*address).is_ok() {
                dialed.attempts = Attempts::new(now);
            }
        }
    }

    /// Makes room for a node that has just been mentioned. Returns false if there is none.
    ///
    /// Former peers stay for long, and most never return. So they give way while they have more than half of the room.
    fn make_room(&mut self) -> bool {
        let lost =
            || self.nodes.iter().filter(|(_, dialed)| dialed.until.since(dialed.since) >= LOST_PEER_FOR);
        if self.nodes.len() >= SOUGHT_MAX
            && lost().count() > SOUGHT_MAX / 2
            && let Some((&oldest, _)) = lost().min_by_key(|(_, dialed)| dialed.since)
        {
            self.nodes.remove(&oldest);
        }
        self.nodes.len() < SOUGHT_MAX
    }

    /// Adds a former peer that stopped responding. If there are too many nodes, the one that would expire
    /// first is dropped.
    pub(super) fn add_lost_peer(&mut self, now: Instant, node: Incarnation, addresses: &Addresses) {
        if self.nodes.len() >= SOUGHT_MAX {
            let oldest = self.nodes.iter().min_by_key(|(_, dialed)| dialed.until).map(|(&node, _)| node);
            oldest.map(|node| self.nodes.remove(&node));
        }
        let (addresses, attempts) = (addresses.clone(), Attempts::new(now));
        let until = now + LOST_PEER_FOR;
        self.nodes.insert(node, DialedNode { addresses, attempts, since: now, until, source: None });
    }

    pub(super) fn forget(&mut self, node: Incarnation) {
        self.nodes.remove(&node);
    }

    /// Forgets nodes that a peer at `path` has replaced: their former incarnations.
    ///
    /// A former incarnation had `path` among its addresses, and no address that the peer does not announce. A match
    /// of one address is not enough, because the same addresses are common in different local networks.
    pub(super) fn forget_at(&mut self, path: SocketAddr, is_there: impl Fn(&SocketAddr) -> bool) {
        let is_former =
            |node: &DialedNode| node.addresses.contains(&path) && node.addresses.iter().all(&is_there);
        self.nodes.retain(|_, dialed| !is_former(dialed));
    }

    pub(super) fn tidy(&mut self, now: Instant) {
        self.nodes.retain(|_, dialed| dialed.until > now);
        self.named.retain(|_, named| named.until.is_none_or(|until| until > now));
    }

    /// Returns the next address that is due, except this node's own addresses, `mine`.
    ///
    /// `is_there` says whether a peer announces an address, and `answers` whether one answers there.
    pub(super) fn poll(
        &mut self,
        now: Instant,
        mine: &Addresses,
        is_there: impl Fn(&SocketAddr) -> bool,
        answers: impl Fn(&SocketAddr) -> bool,
    ) -> Option<SocketAddr> {
        for (address, DialedAddress { attempts, until }) in &mut self.named {
            if attempts.at > now {
                continue;
            }
            let longest = if until.is_none() { WAIT_NAMED } else { WAIT_LAST };
            if is_there(address) || mine.contains(address) {
                let pause = if self.rests { RESTING_CHECK } else { longest };
                *attempts = Attempts { at: now + pause, wait: WAIT_FIRST };
                continue;
            }
            attempts.made(now, longest, self.rests);
            return Some(*address);
        }
        while self.left.is_empty() {
            let dialed = self.nodes.values_mut().find(|dialed| dialed.attempts.at <= now)?;
            dialed.attempts.made(now, WAIT_LAST, self.rests);
            let is_free = |address: &&SocketAddr| !mine.contains(address) && !answers(address);
            self.left.extend(dialed.addresses.iter().filter(is_free));
        }
        self.left.pop()
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        let nodes = self.nodes.values().map(|dialed| dialed.attempts.at.min(dialed.until));
        nodes.chain(self.named.values().map(|named| named.attempts.at)).min()
    }

    /// Whether no node is sought, and `is_there` holds for each address.
    pub(super) fn has_found_all(&self, is_there: impl Fn(&SocketAddr) -> bool) -> bool {
        self.nodes.is_empty() && self.named.keys().all(is_there)
    }

    /// Whether there is any node or address to look for.
    pub(super) fn is_searching(&self) -> bool {
        !self.nodes.is_empty() || !self.named.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(n: u64) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, 1], n as u16))
    }

    fn at(seconds: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn one_peer_cannot_use_up_all_places() {
        let mut dialer = Dialer::default();
        (1..=1_000).for_each(|n| dialer.add_node(at(0), Some(Incarnation(7)), Incarnation(n), &[address(n)]));
        dialer.add_node(at(0), Some(Incarnation(8)), Incarnation(2_000), &[address(2_000)]);
        assert_eq!(dialer.nodes.len(), SOUGHT_OF_ONE_PEER + 1);
    }

    #[test]
    fn former_peers_give_up_to_half_of_the_room_to_nodes_that_are_mentioned() {
        let mut dialer = Dialer::default();
        (1..=100).for_each(|n| dialer.add_lost_peer(at(n), Incarnation(n), &Addresses::new()));
        (201..=300).for_each(|n| dialer.add_node(at(200), None, Incarnation(n), &[address(n)]));
        let sought: Vec<u64> = dialer.nodes.keys().map(|node| node.0).collect();
        assert_eq!(sought, (69..=100).chain(201..=232).collect::<Vec<_>>());
    }

    #[test]
    fn a_released_address_makes_room_for_a_named_one() {
        let mut dialer = Dialer::default();
        (1..=SOUGHT_ADDRESSES_MAX as u64).for_each(|n| assert!(dialer.add_address(at(0), address(n))));
        assert!(!dialer.add_address(at(0), address(100)));
        dialer.release_address(at(0), address(7));
        assert!(dialer.add_address(at(0), address(100)));
        assert!(!dialer.named.contains_key(&address(7)));
    }

    #[test]
    fn a_node_that_never_answers_expires_however_often_it_is_mentioned() {
        let mut dialer = Dialer::default();
        for second in 0..30 {
            dialer.add_node(at(second), None, Incarnation(1), &[address(1)]);
            dialer.tidy(at(second));
            assert_eq!(dialer.nodes.len(), 1);
        }
        dialer.add_node(at(30), None, Incarnation(1), &[address(1)]);
        dialer.tidy(at(30));
        assert_eq!(dialer.nodes.len(), 0);
    }

    #[test]
    fn addresses_where_a_peer_answers_are_not_tried() {
        let mut dialer = Dialer::default();
        dialer.add_lost_peer(at(0), Incarnation(1), &[address(1), address(2)].into_iter().collect());
        let answers = |there: &SocketAddr| *there == address(2);
        assert_eq!(dialer.poll(at(0), &Addresses::new(), |_| true, answers), Some(address(1)));
        assert_eq!(dialer.poll(at(0), &Addresses::new(), |_| true, answers), None);
        dialer.forget_at(address(2), answers);
        dialer.forget_at(address(3), |_| true);
        assert_eq!(dialer.nodes.len(), 1);
        dialer.forget_at(address(2), |_| true);
        assert_eq!(dialer.nodes.len(), 0);
    }
}
