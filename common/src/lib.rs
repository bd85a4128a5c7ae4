#![doc = include_str!("../README.md")]
//!
//! # Features
//!
//! - `io` (default): [`Node`], [`Group`], [`Replica`] and the module [`io`]. Without it, the crate opens no socket, starts no
//!   thread and reads no clock.
//! - `durable` (default): [`ReplicaOptions::directory`], with the database redb.
//! - `internals`: shows the layers below [`Endpoint`] in the documentation. They may change with every version.
#![warn(missing_docs)]

// The layers are hidden and not private, because the programs and the simulator use them. Making them private without
// the feature would compile the library in two ways, one of them full of unused code.
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod base;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod channel;
pub mod chat;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod endpoint;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod fault;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod gossip;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod group;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod identity;
#[cfg(feature = "io")]
pub mod io;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod machine;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod membership;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod mesh;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod multicast;
#[cfg(feature = "io")]
mod node;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod noise;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod order;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod replica;
#[cfg_attr(not(feature = "internals"), doc(hidden))]
pub mod wire;

#[doc(no_inline)]
pub use bytes::Bytes;

pub use base::id::{BadName, GroupName, MemberId, MessageId, UserName, ViewId};
pub use base::limits::PeerLimits;
pub use base::time::Instant;
pub use endpoint::{
    Batch, Cause, Config, Endpoint, Event, JoinError, Message, PeerLink, SendError, Stats, Traffic,
    VectorClock, ViewInfo, ViewMember,
};
pub use identity::{GroupKey, UserKey, UserSecret};
#[cfg(feature = "io")]
pub use io::random_bytes;
pub use machine::{Machine, Transmit, Wakeup};
#[cfg(feature = "io")]
#[doc(hidden)]
pub use node::rig;
#[cfg(feature = "io")]
pub use node::{
    Call, Direct, DirectoryError, DirectoryProblem, Error, GivenUp, Group, GroupError, GroupEvent,
    GroupOptions, Node, NodeBuilder, Replica, ReplicaError, ReplicaOptions, Request, TimedOut, TrySendError,
    ViewChange,
};
pub use order::Order;
pub use replica::{BadChange, CommandStamp, NoQuorum, ReplicaInfo, StateComparison, StateMachine};
pub use wire::membership::Refusal;

/// The types that only the details of messages, keys and [`Endpoint`] need.
pub mod details {
    pub use crate::base::address::Addresses;
    pub use crate::base::id::{BadMessageId, GroupId, Incarnation};
    pub use crate::base::list::List;
    pub use crate::base::member::NodeContact;
    pub use crate::base::order::BadOrder;
    pub use crate::base::version::OtherVersion;
    pub use crate::endpoint::{
        Correspondent, ForeignDatagram, Former, FoundGroup, HeldMessage, JoinGroup, Known, KnownGroup,
        Latency, MemberStatus, MissingNumber, OrderState, Priority, Protection, QueuedMessage, Reached,
        ReceivedDatagram, Spread, StoredMessage, WaitsFor,
    };
    pub use crate::group::BadClock;
    pub use crate::identity::{
        AuthorProof, BadUserKey, Certificate, KeyPair, KeyProof, NodeKeys, NodeProof, PublicNodeKey,
        SecretRng, Signature,
    };
    pub use crate::multicast::Counters;
    pub use crate::order::Placed;
}
