//! Reachability: whether other nodes are reached directly, through a relay, or not at all.

use std::time::Duration;

use super::{Endpoint, MemberStatus, Reached};
use crate::base::id::{GroupName, Incarnation, UserName};
use crate::base::time::Instant;

impl Endpoint {
    /// Returns how each member of a group is reached, by rank.
    pub fn members(&self, group: GroupName) -> Vec<MemberStatus> {
        let members = self.group(group).map(|group| group.members(self.now, &self.mesh));
        let way = |member: MemberStatus| match member.reached {
            Reached::Direct => MemberStatus { reached: self.way_to(member.id.incarnation), ..member },
            Reached::Me | Reached::Via(_) | Reached::Relay | Reached::No => member,
        };
        let view = self.view(group).map(|view| view.members).unwrap_or_default();
        let named = |member: MemberStatus| {
            let shown = view.iter().find(|other| other.id == member.id);
            MemberStatus { name: shown.map_or(member.name, |shown| shown.name), ..member }
        };
        members.into_iter().flatten().map(way).map(named).collect()
    }

    /// Whether this node and another one of its groups reach each other, directly or through relays.
    pub fn reaches(&self, now: Instant, node: Incarnation) -> bool {
        self.mesh.reaches(now, node)
    }

    /// Allows datagrams for a node to go over an outside relay, such as a tracker, while no other way leads there.
    ///
    /// They leave for its [`outside_address`](crate::base::address::outside_address), where the program takes them out.
    /// Those that the relay delivers must come from the outside address of their sender. This node continues to try the
    /// other ways, and returns to them when one works.
    pub fn allow_outside_relay(&mut self, now: Instant, node: Incarnation) {
        self.mesh.allow_outside_relay(now, node);
        self.schedule.handle_command(now);
    }

    /// Sets whether the program has lost its outside relay. Until that is back, no datagrams leave for it.
    pub fn set_outside_relay_down(&mut self, now: Instant, is_down: bool) {
        if self.mesh.quietly().set_outside_relay_down(now, is_down) {
            self.schedule.handle_change();
            self.schedule.handle_command(now);
        }
    }

    /// Returns the nodes that this one reaches only because of the outside relay.
    pub fn reached_over_outside_relay(&self, now: Instant) -> impl Iterator<Item = Incarnation> + '_ {
        let peers =
            std::iter::successors(self.mesh.peer_after(None), |&node| self.mesh.peer_after(Some(node)));
        peers.filter(move |&node| self.mesh.reaches(now, node) && self.mesh.uses_outside_relay(node))
    }

    /// Returns how a user is reached, and the smoothed round-trip time if it has been measured.
    ///
    /// The user need not be in a group of this node.
    pub fn reached(&self, name: UserName) -> (Reached, Option<Duration>) {
        let Some((node, peer)) = self.peer_named(name) else { return (Reached::No, None) };
        // The mesh finds routes only to nodes that are relevant to it.
        let is_direct = peer.path().is_some() && !self.mesh.uses_outside_relay(node);
        let reached = if is_direct { Reached::Direct } else { self.way_to(node) };
        (reached, self.mesh.rtt(node).map(|rtt| rtt.smoothed))
    }

    /// Returns how a node in reach is reached: directly, or through which relay.
    pub(super) fn way_to(&self, node: Incarnation) -> Reached {
        if self.mesh.uses_outside_relay(node) {
            return Reached::Relay;
        }
        let Some(relay) = self.mesh.relay(node) else { return Reached::Direct };
        self.name_for_people(relay).map_or(Reached::No, Reached::Via)
    }

    /// Returns the name of a node's user. Its number stands in for a name that is not known yet.
    pub(super) fn name_for_people(&self, node: Incarnation) -> Option<UserName> {
        let by_gossip = || {
            let (_, peer) = self.gossip.peers().find(|(known, _)| *known == node)?;
            Some(self.translated(node, peer.name()))
        };
        self.name_of(node).or_else(by_gossip).or_else(|| node.to_string().parse().ok())
    }
}
