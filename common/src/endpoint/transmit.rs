//! Fills datagrams with what is due, peer by peer.

use std::net::SocketAddr;

use super::Endpoint;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::machine::Transmit;
use crate::mesh::Rtt;
use crate::wire::{BATCHES, Frame, Packer};

impl Endpoint {
    /// Packs datagrams with what is due for this peer. Returns `None` if nothing is.
    pub(super) fn pack(&mut self, now: Instant, node: Incarnation) -> Option<Transmit> {
        let Some(to) = self.mesh.next_hop(node) else {
            for group in self.groups.values_mut() {
                group.discard(now, node, || self.channel.packer(node));
            }
            self.conversations.discard(now, node, || self.channel.packer(node));
            return None;
        };
        let mut packer = self.channel.packer(node);
        let rtt = self.mesh.rtt(node);
        let hello = self.mesh.poll_hello(now, node);
        if let Some(hello) = hello {
            packer.push(&Frame::Hello(hello));
            if self.channel.understands(node, BATCHES) {
                packer.push(&Frame::Buffer(self.buffer));
            }
            for group in self.groups.values_mut().filter(|group| group.knows(node)) {
                group.heartbeat(node, rtt);
            }
            self.conversations.heartbeat(node, rtt);
        }
        self.write_card(node, hello.is_some(), &mut packer);
        for links in self.mesh.poll_links(now, node, hello.is_some(), packer.room()) {
            packer.push(&Frame::Links(links));
        }
        self.refusals.write(node, &mut packer);
        // Datagrams of other nodes do not wait for several of this one.
        while self.write(now, node, rtt, &mut packer) && self.relay.is_empty() && packer.begin_next() {}
        if packer.has_frames() { self.transmit(now, node, to, packer) } else { None }
    }

    /// Discards what is due for nodes that the mesh has no room for. Otherwise their deadlines would stay in the past.
    pub(super) fn discard_for_unknown(&mut self, now: Instant) {
        for group in self.groups.values_mut() {
            let unknown: Vec<Incarnation> = group.peers().filter(|&node| !self.mesh.knows(node)).collect();
            for node in unknown {
                group.discard(now, node, || self.channel.packer(node));
            }
        }
    }

    /// Writes what is due for this peer. Returns true if more is due than fitted.
    fn write(&mut self, now: Instant, node: Incarnation, rtt: Option<Rtt>, packer: &mut Packer) -> bool {
        if let Some(certificate) = self.channel.certificate(node) {
            self.conversations.check_user(node, self.names.of(certificate.name, Some(certificate.user)));
        }
        self.groups.values_mut().any(|group| group.write(now, node, rtt, packer))
            || self.conversations.write(now, node, packer)
            || self.gossip.write(now, node, packer)
            || self.datagrams.write(node, packer)
    }

    /// Returns the next datagram that this node relays for others.
    pub(super) fn poll_relayed(&mut self) -> Option<Transmit> {
        let transmit = self.relay.poll_transmit()?;
        self.stats.datagrams_sent += 1;
        Some(transmit)
    }

    /// Returns the next datagram of this node's own.
    pub(super) fn poll_own(&mut self, now: Instant) -> Option<Transmit> {
        while self.schedule.served.is_none()
            && let Some(probe) = self.mesh.poll_probe(now)
        {
            let mut packer = self.channel.packer(probe.node);
            probe.frames.iter().for_each(|frame| _ = packer.push(frame));
            if let Some(transmit) = self.transmit(now, probe.node, probe.to, packer) {
                return Some(transmit);
            }
        }
        if let Some(transmit) = self.poll_dialed(now) {
            return Some(transmit);
        }
        while let Some(node) = self.mesh.peer_after(self.schedule.served) {
            if let Some(transmit) = self.pack(now, node) {
                return Some(transmit);
            }
            self.schedule.served = Some(node);
        }
        self.schedule.served = None;
        for group in self.groups.values_mut() {
            group.pump(now);
        }
        None
    }

    /// Seals datagrams for a node. Returns `None` if there is no session yet, and no message to open one is due.
    fn transmit(
        &mut self,
        now: Instant,
        node: Incarnation,
        to: SocketAddr,
        packer: Packer,
    ) -> Option<Transmit> {
        let transmit = self.channel.seal(now, node, to, packer)?;
        self.stats.datagrams_sent += transmit.datagrams().count() as u64;
        Some(transmit)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::endpoint::Config;
    use crate::machine::Machine;
    use crate::mesh::Mesh;
    use crate::order::Order;

    fn address(node: usize) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, node as u8 + 1], 7401))
    }

    /// Returns two nodes that share a `total` group, and the time at which that is so.
    fn pair() -> ([Endpoint; 2], Instant) {
        let (mut now, lobby) = (Instant::ZERO, "lobby".parse().unwrap());
        let mut nodes = [(0, "ann"), (1, "bob")].map(|(node, name)| {
            let mut config = Config::new(name.parse().unwrap(), [node as u8; 32]);
            config.addresses.push(address(node));
            let mut endpoint = Endpoint::new(config, now);
            endpoint.add_peer(now, address(1 - node));
            endpoint.join(now, lobby, Order::Total).unwrap();
            endpoint
        });
        while now < Instant::ZERO + Duration::from_secs(5) {
            now += Duration::from_millis(5);
            for node in 0..2 {
                nodes[node].handle_timeout(now);
                while let Some(transmit) = nodes[node].poll_transmit(now) {
                    for datagram in transmit.datagrams() {
                        nodes[1 - node].handle_datagram(now, address(node), &mut datagram.to_vec());
                    }
                }
            }
        }
        assert_eq!(nodes[0].view(lobby).map(|view| view.members.len()), Some(2));
        (nodes, now)
    }

    #[test]
    fn a_member_that_the_mesh_has_no_room_for_leaves_no_deadline_in_the_past() {
        let ([mut ann, mut bob], mut now) = pair();
        bob.send(now, "lobby".parse().unwrap(), "never acknowledged".into()).unwrap();
        while let Some(transmit) = bob.poll_transmit(now) {
            transmit
                .datagrams()
                .for_each(|datagram| ann.handle_datagram(now, address(1), &mut datagram.to_vec()));
        }
        ann.mesh = Mesh::new(ann.me, ann.config.suspect_after, 0);
        for _ in 0..5 {
            now += Duration::from_millis(20);
            ann.handle_timeout(now);
            while ann.poll_transmit(now).is_some() {}
            assert_eq!(ann.poll_timeout().filter(|wakeup| wakeup.at <= now), None);
        }
    }
}
