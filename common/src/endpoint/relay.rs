//! Passes on datagrams that are for another node, along this node's own route.
//!
//! Only the count of hops changes. Each datagram leads to one other, or to two if the next link is lossy. None goes back
//! to where the first came from. The receiver must be a peer that this node wants, and the datagram must come from such a peer
//! or through one. So an unknown node cannot use this one to reach or flood others.

use std::collections::VecDeque;
use std::net::SocketAddr;

use crate::base::id::Incarnation;
use crate::base::limits::{DATAGRAM_MAX, HOPS_MAX, RELAYED_MAX};
use crate::machine::Transmit;
use crate::mesh::Mesh;
use crate::wire::Header;

/// The queue of datagrams to pass on.
#[derive(Clone, Debug, Default)]
pub(super) struct Relay {
    queue: VecDeque<Transmit>,
}

/// A datagram for another node.
#[derive(Clone, Copy, Debug)]
pub(super) struct RelayedDatagram<'a> {
    pub(super) from: Incarnation,
    pub(super) to: Incarnation,
    pub(super) hops: u8,
    /// The address that it came from: the sender's or that of another relay.
    pub(super) came_from: SocketAddr,
    pub(super) bytes: &'a [u8],
}

impl Relay {
    /// Queues a datagram for another node. Returns false if it is not passed on.
    #[must_use]
    pub(super) fn handle_datagram(&mut self, mesh: &Mesh, datagram: RelayedDatagram<'_>) -> bool {
        let RelayedDatagram { from, to, hops, came_from, bytes } = datagram;
        let is_for_peers = mesh.wants(to) && (mesh.wants(from) || mesh.wants_at(came_from));
        let is_possible = hops < HOPS_MAX && bytes.len() <= DATAGRAM_MAX;
        if !is_possible || self.queue.len() >= RELAYED_MAX || !is_for_peers {
            return false;
        }
        let Some(next) = mesh.next_hop(to).filter(|&next| next != came_from) else { return false };
        self.queue.push_back(Transmit { to: next, bytes: Header::pass_on(bytes), segment: None });
        true
    }

    /// Queues the copy of a datagram whose next link is lossy, if there is room.
    pub(super) fn add_copy(&mut self, copy: Transmit) {
        if self.queue.len() < RELAYED_MAX {
            self.queue.push_back(copy);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Returns the next datagram to pass on.
    pub(super) fn poll_transmit(&mut self) -> Option<Transmit> {
        self.queue.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::base::time::Instant;
    use crate::mesh::Arrival;

    const ME: Incarnation = Incarnation(1);
    const A: Incarnation = Incarnation(2);
    const B: Incarnation = Incarnation(3);
    const UNWANTED: Incarnation = Incarnation(4);

    fn address(node: Incarnation) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, 1], node.0 as u16))
    }

    /// Creates the mesh of a node that has received datagrams from all three, and wants A and B.
    fn mesh() -> Mesh {
        let mut mesh = Mesh::new(ME, Duration::from_secs(2), 0);
        for node in [A, B, UNWANTED] {
            mesh.handle_heard(Instant::ZERO, node, Arrival::Direct(address(node)));
        }
        mesh.want(Instant::ZERO, A, &[]);
        mesh.want(Instant::ZERO, B, &[]);
        mesh
    }

    fn passes(from: Incarnation, to: Incarnation, hops: u8, came_from: Incarnation) -> bool {
        let (came_from, bytes) = (address(came_from), &[1, hops, 7]);
        Relay::default().handle_datagram(&mesh(), RelayedDatagram { from, to, hops, came_from, bytes })
    }

    #[test]
    fn a_relay_serves_wanted_peers_and_never_sends_back() {
        assert!(passes(A, B, 0, A) && passes(A, B, HOPS_MAX - 1, UNWANTED));
        assert!(passes(UNWANTED, B, 1, A), "through a wanted peer");
        assert!(!passes(A, B, HOPS_MAX, A));
        assert!(!passes(A, UNWANTED, 0, A) && !passes(UNWANTED, B, 0, UNWANTED));
        assert!(!passes(A, Incarnation(9), 0, A), "an earlier incarnation");
        assert!(!passes(A, B, 1, B), "the next hop is where it came from");
    }

    #[test]
    fn a_datagram_that_no_node_sends_is_not_passed_on() {
        let passes = |len| {
            let bytes = &vec![1; len];
            let datagram = RelayedDatagram { from: A, to: B, hops: 0, came_from: address(A), bytes };
            Relay::default().handle_datagram(&mesh(), datagram)
        };
        assert!(passes(DATAGRAM_MAX) && !passes(DATAGRAM_MAX + 1));
    }

    #[test]
    fn only_the_count_of_hops_changes_and_the_queue_is_bounded() {
        let (mesh, mut relay) = (mesh(), Relay::default());
        let datagram = RelayedDatagram { from: A, to: B, hops: 4, came_from: address(A), bytes: &[1, 4, 7] };
        for _ in 0..2 * RELAYED_MAX {
            _ = relay.handle_datagram(&mesh, datagram);
        }
        let first = relay.poll_transmit().unwrap();
        assert_eq!((first.to, first.bytes), (address(B), vec![1, 5, 7]));
        assert_eq!(std::iter::from_fn(|| relay.poll_transmit()).count(), RELAYED_MAX - 1);
    }
}
