//! Finds the next hop to a node from the known links. Pure functions.
//!
//! A relay only passes on datagrams for nodes that it wants, and only knows the links of these. So a path is valid if
//! each relay on it wants all nodes after it. The shortest valid path wins. Among several, the first one wins, as
//! seen from its end and in the order of incarnations. So nodes that know the same links agree, and each hop leads
//! nearer to the end. Links that are poor or may be dead count only if there is no other path. While nodes know different links,
//! a datagram may go astray, but the number of its hops is limited.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::link_state::Sets;
use crate::base::id::Incarnation;
use crate::wire::mesh::Neighbour;

/// Number of paths considered from one relay to the end.
///
/// Different paths may be usable by different nodes. If all nodes want each other, the first path is as good as any.
const WAYS_MAX: usize = 4;

/// Says which nodes may relay.
type Via<'a> = &'a dyn Fn(Incarnation) -> bool;

/// The graph of links: which node receives from which.
pub(super) struct Graph<'a> {
    sets: &'a Sets,
    /// The nodes that want each node.
    wanted_by: BTreeMap<Incarnation, BTreeSet<Incarnation>>,
}

impl<'a> Graph<'a> {
    pub(super) fn new(sets: &'a Sets) -> Graph<'a> {
        let mut wanted_by: BTreeMap<Incarnation, BTreeSet<Incarnation>> = BTreeMap::new();
        for (&origin, links) in sets {
            for peer in &links.peers {
                wanted_by.entry(peer.node).or_default().insert(origin);
            }
        }
        Graph { sets, wanted_by }
    }

    /// Returns the first hop from one node to another, through some relays.
    ///
    /// It is `to` itself if that node receives from `from`.
    pub(super) fn first_hop(&self, from: Incarnation, to: Incarnation, via: Via<'_>) -> Option<Incarnation> {
        let steadily = self.search(Neighbour::is_heard_steadily, from, to, via, true);
        Some(steadily.or_else(|| self.search(Neighbour::is_heard, from, to, via, true))?.0)
    }

    /// Returns how many good links lead from one node to another, if any do.
    pub(super) fn good_hops(&self, from: Incarnation, to: Incarnation, via: Via<'_>) -> Option<u32> {
        Some(self.search(Neighbour::is_heard_steadily, from, to, via, true)?.1)
    }

    /// Returns the first hop of a path that avoids the direct link.
    pub(super) fn detour(&self, from: Incarnation, to: Incarnation, via: Via<'_>) -> Option<Incarnation> {
        Some(self.search(Neighbour::is_heard_steadily, from, to, via, false)?.0)
    }

    /// Returns the first hop and the length of a path. It searches backward from the end, and each path carries the set of nodes that know all of it.
    fn search(
        &self,
        counts: fn(&Neighbour) -> bool,
        from: Incarnation,
        to: Incarnation,
        via: Via<'_>,
        may_be_direct: bool,
    ) -> Option<(Incarnation, u32)> {
        let heard_by = |node| {
            let peers = self.sets.get(&node).into_iter().flat_map(|links| &links.peers);
            peers.filter(|peer| counts(peer)).map(|peer| peer.node)
        };
        let is_first_hop =
            |node| (node != to || may_be_direct) && heard_by(node).any(|before| before == from);
        // While a node joins, no one hears it yet, and the search would try every path.
        if !self.sets.keys().copied().any(is_first_hop) {
            return None;
        }
        let mut ways: BTreeMap<Incarnation, Vec<BTreeSet<Incarnation>>> = BTreeMap::new();
        let mut reached = VecDeque::from([(to, self.wanted_by.get(&to)?.clone(), 1)]);
        while let Some((node, knowers, hops)) = reached.pop_front() {
            if is_first_hop(node) {
                return Some((node, hops));
            }
            for before in heard_by(node).filter(|&before| before != from) {
                let Some(wanted_by) = self.wanted_by.get(&before) else { continue };
                if !knowers.contains(&before) || !via(before) {
                    continue;
                }
                let further: BTreeSet<Incarnation> = knowers.intersection(wanted_by).copied().collect();
                let known = ways.entry(before).or_default();
                if known.len() < WAYS_MAX && !known.iter().any(|known| known.is_superset(&further)) {
                    known.push(further.clone());
                    reached.push_back((before, further, hops + 1));
                }
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::mesh::Links;

    /// One case in each line: links, the first node, and the expected first hops.
    ///
    /// `1>2` means that 2 receives from 1; `1~2`, that it may no longer do so; `3!4`, that 3 does not want 4. All other
    /// nodes want each other. `4:2` means that the first hop to 4 is 2.
    const CASES: &str = "
        1>2 2>1                 | 1 | 2:2
        1>2 2>1                 | 2 | 1:1
        2>1                     | 1 |
        1>2 2>3 3>4             | 1 | 2:2 3:2 4:2
        1>2 2>3 3>4             | 3 | 4:4
        1>2 2>3 3>1             | 1 | 2:2 3:2
        1>2 2>3 3>1             | 2 | 1:3 3:3
        1>2 1>3 2>4 3>4         | 1 | 2:2 3:3 4:2
        1>2 1>3 2>4 3>4 2!4     | 1 | 2:2 3:3 4:3
        1>2 2>3 2!3             | 1 | 2:2
        1>2 2>3 2>4 3>4 2!4     | 1 | 2:2 3:2
        1>5 1>2 5>3 2>3 3>4 4>6 5!4     | 1 | 2:2 3:2 4:2 5:5 6:2
        1>5 5>3 3>4 4>6 5!4     | 1 | 3:5 5:5
        1>2 2>3 2>4 3>5 4>5 1!3 2!3     | 1 | 2:2 4:2 5:2
        1>2 2>3 1~3             | 1 | 2:2 3:2
        1>2 2~3                 | 1 | 2:2 3:2
        1~2                     | 1 | 2:2
        1>3 1>2 3>4 2>5 5>4     | 1 | 2:2 3:3 4:3 5:2
        1>2 2>1 3>4 4>3         | 1 | 2:2
        1>1 1>2 2>2             | 1 | 2:2
        1>9 9>2                 | 1 | 2:9 9:9
        2>3                     | 1 |
    ";

    fn sets(links: &str) -> Sets {
        let pairs = |sign| {
            let pair = move |word: &str| word.split_once(sign).map(|(a, b)| (number(a), number(b)));
            links.split_whitespace().filter_map(pair).collect::<Vec<_>>()
        };
        let (heard, slow, ignored) = (pairs('>'), pairs('~'), pairs('!'));
        let nodes: std::collections::BTreeSet<_> =
            heard.iter().chain(&slow).flat_map(|&(a, b)| [a, b]).collect();
        let set = |&origin: &Incarnation| {
            let way = |node| match (node, origin) {
                link if heard.contains(&link) => 0,
                link if slow.contains(&link) => Neighbour::SLOW,
                _ => Neighbour::UNHEARD,
            };
            let peers = nodes.iter().filter(|&&node| !ignored.contains(&(origin, node)));
            let peers = peers.map(|&node| Neighbour { node, way: way(node) }).collect();
            (origin, Links { origin, number: 0, peers })
        };
        nodes.iter().map(set).collect()
    }

    fn number(text: &str) -> Incarnation {
        Incarnation(text.trim().parse().unwrap())
    }

    #[test]
    fn the_shortest_path_through_the_lowest_numbers_wins() {
        for case in CASES.lines().map(str::trim).filter(|case| !case.is_empty()) {
            let [links, from, expected] = case.split('|').collect::<Vec<_>>()[..] else { panic!("{case}") };
            let (sets, from) = (sets(links), number(from));
            let graph = Graph::new(&sets);
            let others = sets.keys().filter(|&&to| to != from);
            let hops = others
                .filter_map(|to| Some(format!("{}:{}", to.0, graph.first_hop(from, *to, &|_| true)?.0)));
            assert_eq!(hops.collect::<Vec<_>>().join(" "), expected.trim(), "{case}");
        }
    }

    /// Follows the routes that the nodes choose independently: they must lead to the end.
    #[test]
    fn every_hop_leads_nearer_to_the_end() {
        let ring: String = (0..10).map(|n| format!("{}>{} ", n + 1, (n + 1) % 10 + 1)).collect();
        for links in [ring.as_str(), "1>2 2>1 2>3 3>2 3>4 4>3", "1>2 1>3 2>4 3>4 4>5 5>1 4>6 6>2"] {
            let sets = sets(links);
            let graph = Graph::new(&sets);
            for (&from, &to) in sets.keys().flat_map(|from| sets.keys().map(move |to| (from, to))) {
                let mut at = from;
                let mut hops = 0;
                while at != to {
                    at = graph.first_hop(at, to, &|_| true).unwrap();
                    hops += 1;
                }
                assert!(hops < sets.len(), "{links}: {hops} hops from {from} to {to}");
            }
        }
    }
}
