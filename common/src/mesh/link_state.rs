//! Link state: which peers each node wants, and from which of these it receives directly.
//!
//! Each node raises the number of its own set with each change. A node that receives a newer set passes it on, and repeats it
//! with the next heartbeats. After that, heartbeats carry the known sets in turn, so every loss heals without an acknowledgement.
//!
//! A peer that reads brief heartbeats gets a set until it has echoed a heartbeat that carried it. So other nodes pass it
//! on only to peers without a direct link to its origin, and to those that they do not hear.
//!
//! A forged set may have any number. Its origin receives it as well, and continues from that number. Numbers wrap
//! around, so no forger can use them up.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::time::Duration;

use super::{Carriers, Quality};
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::mesh::{Links, Neighbour};

/// The newest known set of each node.
pub(super) type Sets = BTreeMap<Incarnation, Links>;

/// How often a new set is sent to each peer before it waits for its turn.
const TIMES: u8 = 3;

/// Whether a number is newer than another: ahead of it by less than half of all numbers (RFC 1982).
fn is_newer(number: u64, than: u64) -> bool {
    (1..1 << 63).contains(&number.wrapping_sub(than))
}

/// Whether a node that knows one set would never accept the other, although they differ.
fn shuts_out(known: &Links, other: &Links) -> bool {
    is_newer(known.number, other.number) || known.number == other.number && known.peers != other.peers
}

/// All sets that a node knows, its own included.
#[derive(Clone, Debug)]
pub(super) struct LinkState {
    pub(super) me: Incarnation,
    sets: Sets,
    /// The number that this node skipped when it last dropped a peer from its set.
    skipped: Option<u64>,
}

impl LinkState {
    pub(super) fn new(me: Incarnation) -> LinkState {
        let own = Links { origin: me, number: 0, peers: Default::default() };
        LinkState { me, sets: BTreeMap::from([(me, own)]), skipped: None }
    }

    pub(super) fn sets(&self) -> &Sets {
        &self.sets
    }

    /// Returns an empty set of this node, for former peers. It replaces each set that names one of them.
    ///
    /// It reveals none of the current peers. If it is passed on to them, the real set wins, because that is newer.
    pub(super) fn withdrawal(&self) -> Option<Links> {
        self.skipped.map(|number| Links { origin: self.me, number, peers: Default::default() })
    }

    /// Updates this node's own set. Returns whether it has changed.
    pub(super) fn hear(&mut self, peers: impl Iterator<Item = Neighbour>) -> bool {
        let peers = peers.collect();
        let Some(own) = self.sets.get_mut(&self.me).filter(|own| own.peers != peers) else { return false };
        let former = std::mem::replace(&mut own.peers, peers);
        if former.iter().any(|former| own.peers.iter().all(|peer| peer.node != former.node)) {
            own.number = own.number.wrapping_add(1);
            self.skipped = Some(own.number);
        }
        own.number = own.number.wrapping_add(1);
        true
    }

    /// Stores a set. Returns whether it is newer than the known one.
    ///
    /// If the set claims to be this node's own but this node never sent it, this node's next number exceeds it.
    pub(super) fn take(&mut self, links: &Links) -> bool {
        match self.sets.get_mut(&links.origin) {
            Some(own) if links.origin == self.me && shuts_out(links, own) => {
                own.number = links.number.wrapping_add(1)
            }
            Some(known) if !is_newer(links.number, known.number) => return false,
            _ => _ = self.sets.insert(links.origin, links.clone()),
        }
        true
    }

    /// Whether a newer set of the same node is known, or a different one with the same number.
    pub(super) fn overtakes(&self, links: &Links) -> bool {
        self.sets.get(&links.origin).is_some_and(|known| shuts_out(known, links))
    }

    /// Forgets the sets of all nodes that are not `wanted`.
    pub(super) fn retain(&mut self, wanted: impl Fn(Incarnation) -> bool) {
        let me = self.me;
        self.sets.retain(|&origin, _| origin == me || wanted(origin));
    }

    /// Whether these two nodes say that they receive from each other directly, and not poorly.
    pub(super) fn are_mutual(&self, one: Incarnation, other: Incarnation) -> bool {
        let is_usable = |one, other| self.hears(one, other).is_some_and(|link| !link.is_heard_poorly());
        is_usable(one, other) && is_usable(other, one)
    }

    /// Whether another node sends its own sets to `node` directly.
    pub(super) fn is_told_by(&self, node: Incarnation, origin: Incarnation) -> bool {
        origin != self.me && self.is_good(origin, node) && self.is_good(node, origin)
    }

    /// Whether the link from one node to another is good, as its receiver says.
    pub(super) fn is_good(&self, from: Incarnation, to: Incarnation) -> bool {
        self.hears(to, from).is_some_and(|link| link.is_heard_steadily())
    }

    /// Returns the nodes whose links a set gives up and the known one does not, each with whether it has fallen silent.
    pub(super) fn newly_avoided(&self, links: &Links) -> Vec<(Incarnation, bool)> {
        let known = self.sets.get(&links.origin).map_or(&[][..], |known| &known.peers);
        let is_avoided = |link: &Neighbour| !Quality::of(*link).is_usable();
        let mut avoided = Vec::new();
        for link in links.peers.iter().filter(|link| is_avoided(link)) {
            let former = known.iter().find(|former| former.node == link.node);
            if !former.is_some_and(is_avoided) {
                let is_silent = !link.is_heard() && former.is_some_and(Neighbour::is_heard_steadily);
                avoided.push((link.node, is_silent));
            }
        }
        avoided
    }

    /// Returns how `node` receives from `other` directly, if it does.
    pub(super) fn hears(&self, node: Incarnation, other: Incarnation) -> Option<Neighbour> {
        let peers = &self.sets.get(&node)?.peers;
        peers.iter().find(|peer| peer.node == other && peer.is_heard()).copied()
    }

    fn after(&self, origin: Option<Incarnation>) -> Option<Incarnation> {
        let after = origin.map_or(Bound::Unbounded, Bound::Excluded);
        let next = self.sets.range((after, Bound::Unbounded)).next().or_else(|| self.sets.first_key_value());
        next.map(|(&origin, _)| origin)
    }
}

/// The sets that one peer must still get.
#[derive(Clone, Debug, Default)]
pub(super) struct LinkFlood {
    /// Origins of the sets, and how often to send each.
    due: BTreeMap<Incarnation, u8>,
    /// When to send them without waiting for a heartbeat.
    pub(super) at: Option<Instant>,
    /// When a set left last.
    pub(super) sent_at: Instant,
    /// Origin of the set that had its turn last.
    turn: Option<Incarnation>,
    /// The heartbeats that have carried all due sets.
    pub(super) carriers: Carriers,
}

impl LinkFlood {
    /// Adds a new set. It is sent at once, unless others were sent within `gap`.
    pub(super) fn add(&mut self, now: Instant, gap: Duration, origin: Incarnation) {
        self.due.insert(origin, TIMES);
        self.hurry(now, gap);
    }

    /// Adds one set, unless it is due anyway.
    pub(super) fn add_once(&mut self, now: Instant, gap: Duration, origin: Incarnation) {
        self.due.entry(origin).or_insert(1);
        self.hurry(now, gap);
    }

    fn hurry(&mut self, now: Instant, gap: Duration) {
        self.carriers = Carriers::default();
        let at = now.max(self.sent_at + gap);
        self.at = Some(self.at.map_or(at, |other| other.min(at)));
    }

    /// Whether any set must still be sent.
    pub(super) fn is_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Handles that the peer has got the heartbeat with this number.
    pub(super) fn handle_echo(&mut self, number: u64) {
        if self.carriers.contains(number) {
            self.due.clear();
        }
    }

    /// Adds the set whose turn it is, because a heartbeat is about to leave.
    pub(super) fn heartbeat(&mut self, state: &LinkState, to: Incarnation) {
        self.turn = state.after(self.turn);
        if let Some(origin) = self.turn.filter(|&origin| origin != to) {
            self.due.entry(origin).or_insert(1);
            self.carriers = Carriers::default();
        }
    }

    /// Keeps the sets that were just taken due, until the heartbeat with this number has an echo.
    pub(super) fn keep_until_echo(&mut self, sets: &[Links], number: u64) {
        // Sets that need several datagrams are only repeated.
        if self.at.is_none() {
            self.due.extend(sets.iter().map(|links| (links.origin, TIMES)));
            self.carriers.set(number, true);
        }
    }

    /// Returns the sets to send now, up to `room` bytes. If some don't fit, they are due at once.
    pub(super) fn take(&mut self, now: Instant, state: &LinkState, mut room: usize) -> Vec<Links> {
        let mut sets = Vec::new();
        let mut all = true;
        self.due.retain(|origin, times| {
            let Some(links) = state.sets.get(origin) else { return false };
            let needed = Links::frame_max(links.peers.len());
            if needed > room {
                all = false;
                return true;
            }
            room -= needed;
            sets.push(links.clone());
            *times -= 1;
            *times > 0
        });
        if !sets.is_empty() {
            self.sent_at = now;
        }
        self.at = if all { None } else { Some(now) };
        sets
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: Incarnation = Incarnation(5);
    const GAP: Duration = Duration::from_millis(30);

    fn set(origin: u64, number: u64, heard: &[u64]) -> Links {
        let peers = heard.iter().map(|&node| Neighbour { node: Incarnation(node), way: 0 }).collect();
        Links { origin: Incarnation(origin), number, peers }
    }

    fn at(ms: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(ms)
    }

    fn origins(sets: &[Links]) -> Vec<u64> {
        sets.iter().map(|links| links.origin.0).collect()
    }

    #[test]
    fn a_withdrawal_names_no_peer_and_replaces_only_the_sets_before_it() {
        let (mut state, mut other) = (LinkState::new(ME), LinkState::new(Incarnation(1)));
        state.hear(set(0, 0, &[1, 2]).peers.into_iter());
        assert_eq!(state.withdrawal(), None);
        assert!(other.take(&state.sets()[&ME]));
        state.hear(set(0, 0, &[2, 3]).peers.into_iter());
        let withdrawal = state.withdrawal().unwrap();
        assert!(withdrawal.peers.is_empty() && other.take(&withdrawal));
        assert!(other.take(&state.sets()[&ME]) && !other.take(&withdrawal));
    }

    #[test]
    fn a_set_is_news_once_and_an_older_one_never() {
        let mut state = LinkState::new(ME);
        assert!(state.take(&set(1, 7, &[5])));
        assert!(!state.take(&set(1, 7, &[5])) && !state.take(&set(1, 6, &[])));
        assert!(state.hears(Incarnation(1), ME).is_some());
        assert!(state.take(&set(1, 8, &[])));
        assert!(state.hears(Incarnation(1), ME).is_none());
        state.retain(|_| false);
        assert_eq!(state.sets().len(), 1, "it keeps its own set");
    }

    #[test]
    fn the_number_of_a_forged_own_set_is_exceeded() {
        let mut state = LinkState::new(ME);
        assert!(state.hear([Neighbour { node: Incarnation(1), way: 0 }].into_iter()));
        assert!(!state.hear([Neighbour { node: Incarnation(1), way: 0 }].into_iter()));
        assert!(!state.take(&set(5, 1, &[1])));
        assert!(state.take(&set(5, 1, &[9])));
        assert_eq!(state.sets()[&ME], set(5, 2, &[1]));
        assert!(state.take(&set(5, 40, &[9])));
        assert_eq!(state.sets()[&ME], set(5, 41, &[1]));
    }

    #[test]
    fn an_origin_overtakes_any_forged_number() {
        for forged in [2, 1 << 32, i64::MAX as u64, u64::MAX, u64::MAX - 1] {
            let (mut origin, mut other) = (LinkState::new(ME), LinkState::new(Incarnation(1)));
            assert!(other.take(&set(5, 1, &[1])));
            other.take(&set(5, forged, &[]));
            assert!(origin.hear([Neighbour { node: Incarnation(1), way: 0 }].into_iter()));
            if other.overtakes(&origin.sets()[&ME]) {
                assert!(origin.take(&other.sets()[&ME]), "{forged}");
                assert!(other.take(&origin.sets()[&ME]), "{forged}");
            }
            assert_eq!(other.sets()[&ME].peers, origin.sets()[&ME].peers);
        }
    }

    #[test]
    fn a_new_set_leaves_at_once_and_with_the_next_heartbeats_and_then_in_turn() {
        let mut state = LinkState::new(ME);
        state.take(&set(1, 1, &[]));
        state.take(&set(2, 1, &[]));
        let mut flood = LinkFlood::default();
        flood.add(at(100), GAP, Incarnation(2));
        assert_eq!(flood.at, Some(at(100)));
        assert_eq!(origins(&flood.take(at(100), &state, 1_000)), [2]);
        assert_eq!(flood.at, None);
        flood.add(at(110), GAP, Incarnation(1));
        assert_eq!(flood.at, Some(at(130)), "the next set waits a little");
        assert_eq!(origins(&flood.take(at(130), &state, 1_000)), [1, 2]);
        let mut heartbeat = || {
            flood.heartbeat(&state, Incarnation(9));
            origins(&flood.take(at(200), &state, 1_000))
        };
        assert_eq!(heartbeat(), [1, 2]);
        assert_eq!(heartbeat(), [1, 2]);
        assert_eq!([heartbeat(), heartbeat(), heartbeat()].concat(), [5, 1, 2]);
    }

    #[test]
    fn sets_that_do_not_fit_follow_at_once() {
        let mut state = LinkState::new(ME);
        (1..=4).for_each(|origin| _ = state.take(&set(origin, 1, &[1, 2, 3])));
        let mut flood = LinkFlood::default();
        state.sets().keys().for_each(|&origin| flood.add_once(at(100), GAP, origin));
        let room = 2 * Links::frame_max(3);
        assert_eq!(origins(&flood.take(at(100), &state, room)), [1, 2]);
        assert_eq!(flood.at, Some(at(100)));
        assert_eq!(origins(&flood.take(at(100), &state, room)), [3, 4]);
        assert_eq!(origins(&flood.take(at(100), &state, room)), [5]);
        assert_eq!(flood.at, None);
    }
}
