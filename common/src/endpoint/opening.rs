//! Joins groups by name: through peers that are in them, or by founding them.
//!
//! A group that no peer has mentioned may still exist. So a node that is looking for peers waits a little before it
//! founds the group. Founding it too early is harmless, because the two groups merge as soon as they meet.
//!
//! Nodes that start together and name each other need not wait, since no one else can appear. Once all have answered,
//! the one with the lowest incarnation founds the group, and the others join it.

use std::net::SocketAddr;
use std::time::Duration;

use super::{Endpoint, JoinError, JoinGroup, Protection, ViewInfo};
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId};
use crate::base::time::Instant;
use crate::gossip::GossipPeer;
use crate::group::Group;
use crate::identity::{GroupKey, NodeKeys};
use crate::order::Order;

/// The time to wait for peers before founding a group.
const FOUND_AFTER: Duration = Duration::from_secs(1);
/// The range of an additional delay in milliseconds. If many nodes start together, one founds the group and the others
/// join it.
const FOUND_APART_MS: u64 = 500;

/// How a node takes part in a group that it joins by name.
#[derive(Clone, Copy, Debug)]
pub struct Opening {
    /// The group's order.
    pub order: Order,
    /// The key of a closed group.
    pub key: Option<GroupKey>,
    /// Number of messages that new members get from this one, in place of [`Config::history`](super::Config).
    ///
    /// With 0, it stores none for sides that merge either.
    pub history: Option<usize>,
    /// Whether the node founds the group if no peer is in it. Otherwise it waits.
    pub may_found: bool,
    /// Whether [`Endpoint::poll_group`] reports transitional events, the sides of each view, and a gap before the history.
    pub shows_partitions: bool,
}

impl Opening {
    /// Returns the usual settings.
    pub fn new(order: Order) -> Opening {
        Opening { order, key: None, history: None, may_found: true, shows_partitions: false }
    }

    /// Returns the identity of the group with this name.
    pub fn id(&self, name: GroupName) -> GroupId {
        self.key.map_or_else(|| GroupId::of(name, self.order), |key| key.group(self.order))
    }
}

/// A group of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    /// Its name.
    pub name: GroupName,
    /// The name that others may see: an alias if the group is closed.
    pub public_name: GroupName,
    /// Its identity.
    pub id: GroupId,
    /// Its order.
    pub order: Order,
    /// The current view, or `None` while joining.
    pub view: Option<ViewInfo>,
}

/// Returns how long a node waits for its peers before it founds a group.
pub fn founding_delay(node: Incarnation) -> Duration {
    FOUND_AFTER + Duration::from_millis(node.0 % FOUND_APART_MS)
}

impl Endpoint {
    /// Joins a group. If no peer is in it, founds it after about a second.
    ///
    /// It does not wait without peers, or if the nodes have just started and all named addresses have answered.
    /// Groups with the same name but another order are different groups. [`Event::Joined`](super::Event::Joined) follows.
    pub fn join(&mut self, now: Instant, name: GroupName, order: Order) -> Result<(), JoinError> {
        self.open(now, name, Opening::new(order)).map(drop)
    }

    /// Whether this node founds the groups that no peer is in without its [`founding_delay`].
    ///
    /// That holds only while the peers are new. A node waits that long before it founds a group, so they have hardly
    /// founded one since they have told their groups. An older peer may have, with its list still on the way.
    #[doc(hidden)]
    pub fn founds_early(&self, now: Instant) -> bool {
        let follows = |(node, peer): (Incarnation, &GossipPeer)| {
            self.me < node && now.since(peer.since()) < FOUND_AFTER
        };
        self.gossip.has_peers() && self.gossip.peers().all(follows) && self.gossip.has_heard_all()
    }

    /// Tells the peers at once of the group that this node is founding early. They are waiting for it.
    #[doc(hidden)]
    pub fn announce_founding(&mut self, now: Instant) {
        self.gossip.list_at_once(now);
    }

    /// Founds the groups for which it is useless to wait any longer.
    pub(super) fn found_early(&mut self, now: Instant) {
        if !self.groups.values().any(Group::is_deserted) || !self.founds_early(now) {
            return;
        }
        for group in self.groups.values_mut().filter(|group| group.is_deserted()) {
            group.found(now, &self.mesh);
        }
        self.announce_founding(now);
    }

    /// Returns the keys of this node, with which it can sign in at a tracker.
    #[doc(hidden)]
    pub fn keys(&self) -> Option<&NodeKeys> {
        let Protection::Sealed(keys) = &self.config.protection else { return None };
        Some(keys)
    }

    /// Returns the addresses at which others may reach this node.
    #[doc(hidden)]
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.config.addresses
    }

    /// Returns the groups that this node is in or joining, as a tracker may know them.
    #[doc(hidden)]
    pub fn listings(&self) -> Vec<Listing> {
        let listing = |group: &Group| Listing {
            name: group.name(),
            public_name: group.key().map_or(group.name(), |key| key.alias()),
            id: group.id(),
            order: group.order(),
            view: group.view(),
        };
        self.groups.values().map(listing).collect()
    }

    /// Joins a group like [`Endpoint::join`], with further settings. Returns this node's member id there.
    #[doc(hidden)]
    pub fn open(&mut self, now: Instant, name: GroupName, opening: Opening) -> Result<MemberId, JoinError> {
        let Opening { order, key, history, may_found, shows_partitions } = opening;
        let contacts = if key.is_some() { self.peers_to_ask() } else { self.peers_in(name, order) };
        let wait = match () {
            () if !may_found => Duration::MAX,
            () if self.is_searching() => founding_delay(self.me),
            () => Duration::ZERO,
        };
        let join = JoinGroup { name, id: opening.id(name), order, contacts };
        self.start_group(now, join, history, |group| {
            group.found_after(now + wait);
            if !may_found {
                group.require_members();
            }
            key.into_iter().for_each(|key| group.keep_secret(key));
            if shows_partitions {
                group.show_partitions();
            }
        })
    }
}
