//! Fills datagrams with what is due, peer by peer.

use std::net::SocketAddr;
use std::time::Duration;

use super::Endpoint;
use super::discovery::may_meet;
use super::schedule::Sweep;
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::group::Group;
use crate::machine::Transmit;
use crate::mesh::Original;
use crate::wire::{Frame, Packer};

/// The room that a heartbeat needs to ride on a datagram, with a card.
const HEARTBEAT_ROOM: usize = 256;

impl Endpoint {
    /// Packs datagrams with what is due for this peer. Returns `None` if nothing is.
    #[inline(never)] // `bench count` counts its calls.
    pub(super) fn pack(&mut self, now: Instant, node: Incarnation) -> Option<Transmit> {
        let Some(to) = self.mesh.next_hop(node) else {
            for group in self.groups.values_mut() {
                group.discard(now, node, || self.channel.packer(node));
            }
            self.conversations.discard(now, node, || self.channel.packer(node));
            return None;
        };
        let mut packer = self.channel.packer(node);
        if self.mesh.rests() {
            self.note_waits(now, node);
        }
        let has_heartbeat = self.mesh.is_heartbeat_due(now, node, false);
        self.write_all(now, node, has_heartbeat, &mut packer);
        if !packer.has_frames() {
            return None;
        }
        if !has_heartbeat {
            if packer.room() < HEARTBEAT_ROOM || !self.mesh.is_heartbeat_due(now, node, true) {
                // The pieces of a file may be lost because they overflow a queue, and copies would add to that.
                if packer.is_for_application {
                    return self.transmit(now, node, to, packer);
                }
                return self.transmit_and_copy(now, node, to, packer);
            }
            self.write_all(now, node, true, &mut packer);
        }
        self.transmit(now, node, to, packer)
    }

    fn write_all(&mut self, now: Instant, node: Incarnation, has_heartbeat: bool, packer: &mut Packer) {
        let has_profile = has_heartbeat && self.write_heartbeat(now, node, packer);
        self.write_card(node, has_profile, packer);
        for links in self.mesh.poll_links(now, node, has_heartbeat, packer.room()) {
            packer.push(&Frame::Links(links));
        }
        self.refusals.write(node, packer);
        // Datagrams of other nodes do not wait for several of this one.
        packer.allows_runs = self.relay.is_empty();
        while self.write(now, node, packer) && packer.allows_runs && packer.begin_next() {}
    }

    /// Writes a heartbeat, and lets groups and conversations prepare their parts. Returns whether the card goes with it.
    fn write_heartbeat(&mut self, now: Instant, node: Incarnation, packer: &mut Packer) -> bool {
        self.note_waits(now, node);
        let Some(heartbeat) = self.mesh.heartbeat(now, node) else { return false };
        if let Some(report) = heartbeat.report {
            packer.push(&Frame::LinkReport(report));
        }
        packer.push(&Frame::Hello(heartbeat.hello));
        packer.push(&Frame::Brief(heartbeat.brief));
        if self.mesh.rests() {
            packer.push(&Frame::Rests);
        }
        if heartbeat.has_profile && self.takes_batches {
            packer.push(&Frame::Buffer(self.buffer));
        }
        let rtt = self.mesh.rtt(node);
        for group in self.groups.values_mut().filter(|group| group.knows(node)) {
            group.set_rtt(node, rtt);
            group.follow_route(&self.mesh, node);
            if heartbeat.has_groups {
                group.heartbeat(node);
            }
        }
        // A resting node asks until it knows this one's state, even if this one has no use for it.
        if heartbeat.has_groups && self.mesh.rests() {
            for group in self.groups.values_mut().filter(|group| !group.knows(node) && group.has_heard(node))
            {
                group.heartbeat(node);
            }
        }
        if heartbeat.has_groups {
            self.conversations.heartbeat(node, rtt);
        }
        heartbeat.has_profile
    }

    /// Tells the mesh whether anything waits for this peer, and whether messages to it get lost.
    fn note_waits(&mut self, now: Instant, node: Incarnation) {
        let is_awaited = self.awaits_in_groups(now, node) || self.conversations.await_node(node);
        self.mesh.set_awaited(now, node, is_awaited);
        if is_awaited && self.has_timeouts(node) {
            self.mesh.handle_losses(now, node);
        }
    }

    fn awaits_in_groups(&self, now: Instant, node: Incarnation) -> bool {
        // A group asks a shunned node nothing, and would wait for its answer for ever.
        self.groups.values().any(|group| {
            group.awaits(now, &self.mesh, node) && !self.rules.shuns(group.name(), &self.channel, node)
        })
    }

    fn has_timeouts(&self, node: Incarnation) -> bool {
        self.groups.values().any(|group| group.has_timeouts(node))
    }

    /// Lets a resting mesh follow the messages without a sweep. It asks a peer only while something waits for that one.
    fn follow_waits(&mut self, now: Instant) {
        let mut has_moved = false;
        let mut served = None;
        let has_private = self.conversations.has_unconfirmed();
        while let Some(node) = self.mesh.peer_after(served) {
            served = Some(node);
            let is_awaited =
                self.awaits_in_groups(now, node) || (has_private && self.conversations.await_node(node));
            has_moved |= self.mesh.quietly().set_awaited(now, node, is_awaited);
            if is_awaited && self.has_timeouts(node) {
                self.mesh.quietly().handle_losses(now, node);
                has_moved = true;
            }
        }
        if has_moved && let Sweep::Done(deadlines) = &mut self.schedule.sweep {
            deadlines.mesh = self.mesh.poll_timeout();
        }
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
    fn write(&mut self, now: Instant, node: Incarnation, packer: &mut Packer) -> bool {
        self.check_conversations(node);
        let round_trip = self.mesh.repeat_after(Duration::ZERO);
        for group in self.groups.values_mut() {
            if self.rules.shuns(group.name(), &self.channel, node) {
                group.discard(now, node, || self.channel.packer(node));
            } else if group.write(now, node, &self.mesh, packer) {
                return true;
            }
        }
        let may_meet =
            |other, is_apart| may_meet(&self.channel, self.groups.values(), [node, other], is_apart);
        self.conversations.write(now, node, round_trip, packer)
            || self.gossip.write(now, node, self.mesh.rests(), round_trip, may_meet, packer)
            || self.datagrams.write(node, packer)
    }

    /// Returns the next datagrams: those of handshakes first, then relayed and own ones in turns.
    pub(super) fn next_transmit(&mut self, now: Instant) -> Option<Transmit> {
        if let Some(transmit) = self.channel.poll_transmit() {
            return Some(transmit);
        }
        if self.schedule.prefers_relayed()
            && let Some(transmit) = self.relay.poll_transmit()
        {
            return Some(transmit);
        }
        if let Some(transmit) = self.poll_own(now) {
            return Some(transmit);
        }
        let relayed = self.relay.poll_transmit();
        self.schedule.note_own_sent(relayed.is_none());
        relayed
    }

    /// Returns the next datagram of this node's own.
    fn poll_own(&mut self, now: Instant) -> Option<Transmit> {
        if self.has_changes() {
            self.schedule.handle_change();
        }
        if !self.schedule.needs_sweep(now) {
            let transmit = self.poll_traffic(now);
            // A new wait may have made a question due.
            if transmit.is_some() || !self.schedule.needs_sweep(now) {
                return transmit;
            }
        }
        let transmit = self.sweep(now);
        self.forget_changes();
        transmit
    }

    /// Returns the next frames about messages. All other layers have nothing to send.
    fn poll_traffic(&mut self, now: Instant) -> Option<Transmit> {
        if let Some(transmit) = self.poll_cast(now) {
            self.schedule.has_sent = true;
            return Some(transmit);
        }
        // A round that an earlier call has begun knows nothing of the input since.
        let mut is_fresh = false;
        loop {
            while let Some(node) = self.schedule.due.pop() {
                if let Some(transmit) = self.pack_traffic(now, node) {
                    self.schedule.has_sent = true;
                    return Some(transmit);
                }
            }
            if std::mem::replace(&mut is_fresh, true) {
                break;
            }
            for group in self.groups.quietly().values_mut() {
                group.find_due(now, &mut self.schedule.due);
            }
            self.schedule.due.reverse();
        }
        // A member delivers by its own decisions only once they have left.
        let has_sent = std::mem::take(&mut self.schedule.has_sent);
        for group in self.groups.quietly().values_mut().filter(|group| has_sent || group.is_paused()) {
            group.pump(now);
        }
        if self.mesh.rests() && (std::mem::take(&mut self.schedule.has_input) | has_sent) {
            self.follow_waits(now);
        }
        None
    }

    /// Packs datagrams with the frames about messages that are due for a member.
    fn pack_traffic(&mut self, now: Instant, node: Incarnation) -> Option<Transmit> {
        let is_shunned = |group: &Group| self.rules.shuns(group.name(), &self.channel, node);
        let is_shunned = self.rules.shuns_any() && self.groups.values().any(is_shunned);
        // At rest, a copy makes the mesh ask the peer.
        let may_be_copied = self.mesh.rests() && self.mesh.may_copy_to(now, node);
        let to = match self.mesh.plain_hop(now, node) {
            Some(to) if !is_shunned && !may_be_copied => to,
            _ => return self.pack(now, node),
        };
        let mut packer = self.channel.packer(node);
        packer.allows_runs = self.relay.is_empty();
        while self.groups.quietly().values_mut().any(|group| group.write_traffic(now, node, &mut packer))
            && packer.allows_runs
            && packer.begin_next()
        {}
        if packer.has_frames() { self.transmit_and_copy(now, node, to, packer) } else { None }
    }

    /// Asks all layers for each peer in turn.
    fn sweep(&mut self, now: Instant) -> Option<Transmit> {
        if self.schedule.served.is_none() {
            self.schedule.sweep = Sweep::Running;
        }
        if let Some(transmit) = self.poll_cast(now) {
            return Some(transmit);
        }
        while self.schedule.served.is_none()
            && let Some(probe) = self.mesh.poll_probe(now)
        {
            let mut packer = self.channel.packer(probe.node);
            for frame in &probe.frames {
                packer.push(frame);
            }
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
        let may_end = self.groups.values().all(Group::is_steady);
        if may_end && matches!(self.schedule.sweep, Sweep::Running) {
            self.schedule.sweep = Sweep::Done(self.outside_deadlines());
        }
        None
    }

    /// Seals datagrams without a heartbeat. If the link is lossy, a relay gets a copy.
    #[inline]
    fn transmit_and_copy(
        &mut self,
        now: Instant,
        node: Incarnation,
        to: SocketAddr,
        packer: Packer,
    ) -> Option<Transmit> {
        let original = match (packer.repeated, packer.has_repetition) {
            (Some(_), _) => Original::LargeRepetition,
            (None, true) => Original::Repetition,
            (None, false) => Original::New,
        };
        let transmit = self.transmit(now, node, to, packer)?;
        if let Some(relay) = self.mesh.quietly().second_hop(now, node, transmit.bytes.len(), original) {
            self.relay.add_copy(Transmit { to: relay, ..transmit.clone() });
        }
        Some(transmit)
    }

    /// Seals datagrams for a node. Returns `None` if there is no session yet, and no message to open one is due.
    fn transmit(
        &mut self,
        now: Instant,
        node: Incarnation,
        to: SocketAddr,
        packer: Packer,
    ) -> Option<Transmit> {
        if let Some(fragment) = packer.repeated
            && self.mesh.quietly().note_repetition(now, node, fragment)
        {
            self.mesh.begin_trial(now, node);
        }
        if let Some(is_overdue) = self.mesh.is_overdue(now, node) {
            self.channel.set_overdue(node, is_overdue);
        }
        if self.mesh.must_pad(node, to) {
            return self.transmit_padded(now, node, to, packer);
        }
        self.channel.seal(now, node, to, packer)
    }

    /// Seals datagrams for a node whose path is on trial, and extends the trial to the relays.
    #[cold]
    fn transmit_padded(
        &mut self,
        now: Instant,
        node: Incarnation,
        to: SocketAddr,
        mut packer: Packer,
    ) -> Option<Transmit> {
        packer.fill();
        let transmit = self.channel.seal(now, node, to, packer)?;
        while let Some((relay, address)) = self.mesh.untried_relay(now, node) {
            self.mesh.begin_trial(now, relay);
            if address != to {
                self.relay.add_copy(Transmit { to: address, ..transmit.clone() });
            }
        }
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
    fn addresses_that_have_not_changed_wake_no_one() {
        let ([mut ann, _], _) = pair();
        ann.forget_changes();
        ann.set_addresses(ann.config.addresses.clone());
        assert!(!ann.has_changes());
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
        *ann.mesh = Mesh::new(ann.me, ann.config.suspect_after, 0);
        for _ in 0..5 {
            now += Duration::from_millis(20);
            ann.handle_timeout(now);
            while ann.poll_transmit(now).is_some() {}
            assert_eq!(ann.poll_timeout().filter(|wakeup| wakeup.at <= now), None);
        }
    }
}
