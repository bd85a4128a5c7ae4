//! Input and output types of an [`Endpoint`](super::Endpoint).

use std::collections::BTreeSet;
use std::time::Duration;

use thiserror::Error;

use crate::base::address::Addresses;
use crate::base::id::{GroupId, GroupName, Incarnation, UserName};
use crate::base::limits::{
    DELIVERIES_MAX, GROUPS_MAX, HISTORY_MAX, PeerLimits, STORE_MESSAGES, SUSPECT_AFTER,
};
use crate::base::member::NodeContact;
use crate::channel::Protection;
use crate::identity::{NodeKeys, SecretRng, UserSecret};
use crate::order::Order;

/// The settings that a node starts with.
#[derive(Clone, Debug)]
pub struct Config {
    /// How datagrams are protected. The node's number belongs to it.
    pub protection: Protection,
    /// The user's name.
    pub name: UserName,
    /// Addresses at which other nodes can reach this one.
    pub addresses: Addresses,
    /// Time without a sign of life after which a peer is suspected. The usual value is
    /// [`limits::SUSPECT_AFTER`](crate::base::limits::SUSPECT_AFTER). It counts as at least 10 ms, and at most a day.
    pub suspect_after: Duration,
    /// Number of a group's last messages that newcomers get, at most
    /// [`limits::HISTORY_MAX`](crate::base::limits::HISTORY_MAX).
    pub history: usize,
    /// Number of a group's last messages to store for sides that merge later. The usual value, and the largest, is
    /// [`limits::STORE_MESSAGES`](crate::base::limits::STORE_MESSAGES).
    pub store: usize,
    /// Number of a group's deliveries that may wait, as [`Endpoint::unread`](super::Endpoint::unread) counts them. When
    /// more would wait, the senders pause. The usual value, and the largest, is
    /// [`limits::DELIVERIES_MAX`](crate::base::limits::DELIVERIES_MAX).
    pub deliveries: usize,
    /// How much of this node one network or one user can take.
    pub limits: PeerLimits,
    /// Seed for random back-offs.
    pub seed: u64,
}

impl Config {
    /// Returns the usual settings for a user without a lasting key. `random` are 32 random bytes, never used before.
    ///
    /// Set [`addresses`](Config::addresses) to those of the node's socket.
    pub fn new(name: UserName, random: [u8; 32]) -> Config {
        let mut rng = SecretRng::from_seed(random);
        let user = UserSecret::from_bytes(&rng.bytes());
        Config::for_user(&user, name, rng.bytes())
    }

    /// Returns the usual settings for a user with a key. `random` are 32 random bytes, never used before.
    pub fn for_user(user: &UserSecret, name: UserName, random: [u8; 32]) -> Config {
        let mut rng = SecretRng::from_seed(random);
        let seed = u64::from_le_bytes(rng.bytes());
        let protection = Protection::Sealed(Box::new(NodeKeys::new(user, name, rng.bytes())));
        Config {
            protection,
            name,
            addresses: Addresses::new(),
            suspect_after: SUSPECT_AFTER,
            history: HISTORY_MAX,
            store: STORE_MESSAGES,
            deliveries: DELIVERIES_MAX,
            limits: PeerLimits::default(),
            seed,
        }
    }

    /// Returns the suspicion time within its limits. With less a node would spin, and with more its deadlines overflow.
    pub(super) fn usable_suspect_after(&self) -> Duration {
        self.suspect_after.clamp(Duration::from_millis(10), Duration::from_secs(24 * 60 * 60))
    }
}

/// A user's running node, as the partner of a private conversation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Correspondent {
    /// The user's name.
    pub name: UserName,
    /// The running node's identity.
    pub incarnation: Incarnation,
    /// Addresses at which it may be reached.
    pub addresses: Addresses,
}

/// A request to join a group.
#[derive(Clone, Debug)]
pub struct JoinGroup {
    /// The group's name.
    pub name: GroupName,
    /// The group's identity: [`GroupId::of`] its name and order.
    pub id: GroupId,
    /// The group's order. All members must have the same one.
    pub order: Order,
    /// Nodes that are said to be in the group, or to be joining it too. If empty, this node creates the group.
    pub contacts: Vec<NodeContact>,
}

/// A group that peers are in, as they report it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundGroup {
    /// Its order.
    pub order: Order,
    /// The peers that are in it.
    pub contacts: Vec<NodeContact>,
}

/// A group that this node or one of its peers is in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownGroup {
    /// Its name.
    pub name: GroupName,
    /// Its order.
    pub order: Order,
    /// The names of its members.
    pub members: BTreeSet<UserName>,
}

/// The reason why a join was refused at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum JoinError {
    /// This node is in the group already, or is joining or still leaving it.
    #[error("already in that group")]
    Already,
    /// This node is in [`limits::GROUPS_MAX`](crate::base::limits::GROUPS_MAX) groups.
    #[error("this node is in {GROUPS_MAX} groups already; leave one first")]
    TooManyGroups,
}

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Datagrams sent.
    pub datagrams_sent: u64,
    /// Datagrams received.
    pub datagrams_received: u64,
    /// Datagrams refused because they did not decode or were not for this node. A second copy of a genuine one is not counted.
    pub datagrams_refused: u64,
    /// Datagrams passed on for other nodes. They count as received and sent as well.
    pub datagrams_relayed: u64,
    /// `Data` frames sent for the first time, counted once for each peer.
    pub data_sent: u64,
    /// `Data` frames sent again, to their own receivers or on behalf of another sender.
    pub data_repeated: u64,
}

/// Bytes of datagrams since the start, without the headers of UDP and IP.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Traffic {
    /// Bytes sent. A datagram that leaves by IP multicast counts once.
    pub bytes_sent: u64,
    /// Bytes received.
    pub bytes_received: u64,
}
