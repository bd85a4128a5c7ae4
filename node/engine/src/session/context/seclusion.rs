//! An open group is open only where its user has used it.
//!
//! Two strangers each have an open `home`. If both laptops announced it in a café, the groups would merge although no one has
//! typed anything. So a node remembers the addresses at which its user has last joined, written or met a member in that network. Anywhere else
//! the group is *secluded*: it is not announced, and looks only for the members that it knows. Whoever comes through a tracker or
//! an invitation gets in as always.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use decury::base::address::IpNetwork;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::member::NodeContact;
use decury::endpoint::ViewInfo;
use decury::identity::UserKey;
use decury_model::{JournalRecord, Restored};

use super::Core;

/// Where each open group was last used, and which are secluded now.
#[derive(Clone, Debug)]
pub(super) struct Seclusion {
    used_at: BTreeMap<GroupName, Vec<IpAddr>>,
    secluded: BTreeSet<GroupName>,
}

impl Seclusion {
    pub(super) fn new(restored: &mut Restored) -> Seclusion {
        Seclusion { used_at: std::mem::take(&mut restored.used_at), secluded: BTreeSet::new() }
    }

    /// Changes as the store does.
    pub(super) fn handle_record(&mut self, record: &JournalRecord) {
        match record {
            JournalRecord::UsedAt { group, addresses } => _ = self.used_at.insert(*group, addresses.clone()),
            JournalRecord::Left { group } => _ = self.used_at.remove(group),
            _ => {}
        }
    }
}

impl Core {
    /// Returns the addresses that tell this network from others. Those of a link, a bridge or a tunnel are the same everywhere.
    fn telling_addresses(&self) -> impl Iterator<Item = IpAddr> + use<> {
        let own = || self.config.addresses.iter().map(|address| address.ip());
        let is_routed_v6 =
            |ip: &IpAddr| matches!(ip, IpAddr::V6(ip) if !ip.is_unicast_link_local() && !ip.is_loopback());
        own().find(IpAddr::is_ipv4).into_iter().chain(own().find(is_routed_v6))
    }

    /// Opens a group in this network, because its user has joined it or written there.
    pub(crate) fn note_used(&mut self, group: GroupName) {
        if !self.config.discover || !self.returns_to(group) || self.secrets.contains(group) {
            return;
        }
        let addresses = Vec::from_iter(self.telling_addresses());
        if self.seclusion.used_at.get(&group) != Some(&addresses) {
            self.append(JournalRecord::UsedAt { group, addresses });
        }
    }

    /// Does the same if a member has come in this network. One who is online elsewhere says nothing about it.
    pub(crate) fn note_met(&mut self, group: GroupName, view: &ViewInfo, is_new: impl Fn(&UserName) -> bool) {
        // The user's own computers and visitors travel with her.
        let is_other = |key: UserKey| key != self.me && !self.is_visitor(key);
        let newcomers = view.members.iter().filter(|it| is_new(&it.name) && it.key.is_none_or(is_other));
        let mut addresses =
            newcomers.filter_map(|member| self.endpoint.direct_address(member.id.incarnation));
        if addresses.any(|address| self.is_neighbour(address.ip())) {
            self.note_used(group);
        }
    }

    /// Whether an address is that of another computer in this network.
    ///
    /// It takes an IPv4 network for one of 256 addresses. In a larger one, the group may stay secluded until its user writes.
    pub(super) fn is_neighbour(&self, ip: IpAddr) -> bool {
        let is_beside = |own: IpAddr| match (own, ip) {
            (IpAddr::V4(own), IpAddr::V4(ip)) => own.octets()[..3] == ip.octets()[..3],
            _ => IpNetwork::of(own) == IpNetwork::of(ip),
        };
        let is_on_link = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        !self.is_own_address(ip) && (is_on_link || self.telling_addresses().any(is_beside))
    }

    pub(super) fn is_own_address(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.config.addresses.iter().any(|own| own.ip() == ip)
    }

    fn must_seclude(&self, group: GroupName) -> bool {
        // A visitor's node stands wherever her host's does, and that one speaks for the group.
        let is_visitor = self.config.host.is_some();
        let meets_strangers = self.config.discover && self.config.peers.is_empty();
        let is_used_here = || {
            let used_at = self.seclusion.used_at.get(&group);
            used_at.is_some_and(|used_at| self.telling_addresses().any(|ip| used_at.contains(&ip)))
        };
        (is_visitor || (meets_strangers && !is_used_here())) && !self.secrets.contains(group)
    }

    /// Tells the endpoint which groups are secluded now.
    pub(crate) fn update_seclusion(&mut self) {
        let wanted = || self.rosters.groups().filter(|group| self.must_seclude(*group));
        if wanted().eq(self.seclusion.secluded.iter().copied()) {
            return;
        }
        let secluded = BTreeSet::from_iter(wanted());
        let former = std::mem::replace(&mut self.seclusion.secluded, secluded.clone());
        self.endpoint.seclude(self.now, secluded);
        for group in former {
            let order = self.rosters.order(group);
            if let Some(found) = self.find_group(group, order).filter(|found| Some(found.order) == order) {
                self.endpoint.add_contacts(self.now, group, &found.contacts);
            }
        }
        self.look_for_known_members();
    }

    /// Asks the members in reach about each secluded group. They may not announce it either.
    pub(crate) fn look_for_known_members(&mut self) {
        for &group in &self.seclusion.secluded {
            let absent = self.members(group, |member| !member.is_here);
            let nodes =
                absent.map(|(key, _)| key).chain([self.me]).flat_map(|key| self.endpoint.nodes_of(key));
            let contacts = Vec::from_iter(
                nodes.map(|node| NodeContact { incarnation: node.incarnation, addresses: node.addresses }),
            );
            self.endpoint.add_contacts(self.now, group, &contacts);
        }
    }

    /// Whether this node may take a peer's word that it is in a group.
    pub(super) fn may_approach(&self, group: GroupName, node: Incarnation) -> bool {
        let is_known = |key| key == self.me || self.member(group, key).belonging.is_listed();
        !self.seclusion.secluded.contains(&group)
            || self.endpoint.certificate(node).is_some_and(|its| is_known(its.user))
    }
}
