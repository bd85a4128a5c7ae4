//! Encodes and decodes frames. The format has a version and limits, and no input is trusted.
//!
//! A datagram is a [`Header`] followed by frames, each in postcard's encoding. A [`Frame::Section`] names the group
//! and the view of the frames after it. Padding may follow the last frame. Each family of frames has its own file:
//! `mesh`, `gossip`, `multicast`, `order`, `membership`.
//!
//! The type of every list in a frame limits its length, so a claimed length never causes a large allocation. Input
//! that does not decode, or has bytes left over, is refused as a whole.

pub mod application;
pub mod cast;
pub mod gossip;
pub mod membership;
pub mod mesh;
pub mod multicast;
mod numbers;
pub mod order;
pub mod order_report;
mod outgoing;
mod packer;
mod packet;
mod section;
mod traffic;
mod traffic_check;

use serde::{Deserialize, Serialize, Serializer};
use thiserror::Error;

use crate::base::version::{Capabilities, Reserved};
use crate::identity::KeyProof;
pub use outgoing::Outgoing;
pub use packer::Packer;
pub use packet::{DatagramKind, Header, Unpacker};
pub(crate) use section::EncodedSection;
pub use section::{Beacon, Section};
pub use traffic::AckList;
pub(crate) use traffic::Traffic;
pub use traffic_check::check_by_hand;

/// Fills a datagram behind its last frame. No frame begins with this byte.
const PADDING: u8 = u8::MAX;
/// The version of this wire format. Datagrams of other versions are refused.
pub const VERSION: u8 = 3;
/// The additions to this format that a node understands.
///
/// A frame that its receiver does not know drops the rest of its datagram, so each new one needs a capability.
pub const CAPABILITIES: Capabilities = Capabilities::NEGOTIATION
    .with(BATCHES)
    .with(CARDS)
    .with(LONG_HISTORY)
    .with(RECEIPTS)
    .with(SYNC)
    .with(QUIET)
    .with(IP_MULTICAST)
    .with(REPLICA_LEADER)
    .with(IDENTITIES)
    .with(REPLICA_CHECKS)
    .with(REPLICA_REST)
    .with(CAST_GMAC)
    .with(WITHDRAWN_LISTS)
    .with(LINK_REPORTS)
    .with(KEYED_RECEIPTS)
    .with(ERASED_RUNS)
    .with(KEYED_SYNC);

/// The capability to read [`Frame::Buffer`] and [`Frame::Batch`].
pub const BATCHES: Capabilities = Capabilities::numbered(1);
/// The capability to read [`Frame::Card`].
pub const CARDS: Capabilities = Capabilities::numbered(2);
/// The capability to read a [`membership::Comparison`], and to take more than a hundred messages as a newcomer.
pub const LONG_HISTORY: Capabilities = Capabilities::numbered(3);
/// The capability of a program to read which of its user's messages another member has stored.
pub const RECEIPTS: Capabilities = Capabilities::numbered(4);
/// The capability of a program to compare its stored messages with those of another one.
pub const SYNC: Capabilities = Capabilities::numbered(5);
/// The capability to read [`Frame::Brief`] and [`Frame::Rests`], and to wait for late confirmations.
pub const QUIET: Capabilities = Capabilities::numbered(6);
/// The capability to read [`Frame::CastKey`]. The other frames of IP multicast go only to a node that has sent one.
pub const IP_MULTICAST: Capabilities = Capabilities::numbered(7);
/// The capability of a node's replicas to elect a leader, and to talk in private conversations.
pub const REPLICA_LEADER: Capabilities = Capabilities::numbered(8);
/// The capability of the programs to read notes about retired keys, and about groups that share a name.
pub const IDENTITIES: Capabilities = Capabilities::numbered(9);
/// The capability of a node's replicas to compare their logs, clocks and states.
pub const REPLICA_CHECKS: Capabilities = Capabilities::numbered(10);
/// The capability of the programs to tell people apart by their keys, so that a view can have two users of one name.
///
/// It is not among the [`CAPABILITIES`]: the library promises that the members of a view have different names.
#[doc(hidden)]
pub const PEOPLE: Capabilities = Capabilities::numbered(11);
/// The capability of a node's replicas to send statuses only to members that ask for them.
pub(crate) const REPLICA_REST: Capabilities = Capabilities::numbered(12);
/// The capability to read [`Frame::GmacCastKey`].
pub(crate) const CAST_GMAC: Capabilities = Capabilities::numbered(13);
/// The capability of a program to list which of its stored messages are withdrawn.
pub const WITHDRAWN_LISTS: Capabilities = Capabilities::numbered(14);
/// The capability to read [`Frame::LinkReport`], and to send it.
pub(crate) const LINK_REPORTS: Capabilities = Capabilities::numbered(15);
/// The capability of a program to read a receipt that names its user by a key, from another computer of its own user.
#[doc(hidden)]
pub const KEYED_RECEIPTS: Capabilities = Capabilities::numbered(16);
/// The capability of a program to read a deletion that names messages, from another computer of its own user.
#[doc(hidden)]
pub const ERASED_RUNS: Capabilities = Capabilities::numbered(17);
/// The capability of a program to read with which key each private message was exchanged, from another computer of its own user.
#[doc(hidden)]
pub const KEYED_SYNC: Capabilities = Capabilities::numbered(18);

/// The reason why bytes were refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The first byte is not [`VERSION`].
    #[error("another version of the protocol")]
    Version,
    /// The input is shorter than a header.
    #[error("too short to be a datagram")]
    Short,
    /// A frame does not decode or exceeds a limit.
    #[error("a frame that does not decode")]
    Frame,
}

/// One unit of information that a node sends to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Frame<'a> {
    /// Mesh: a heartbeat.
    Hello(mesh::Hello),
    /// Mesh: a probe sent directly to one of the receiver's addresses.
    Ping(mesh::Ping),
    /// Mesh: the nodes that a node receives from.
    Links(mesh::Links),
    /// The group and view that the following frames belong to.
    Section(Section),
    /// Membership: the sender's state in this section's group.
    Beacon(Beacon),
    /// Multicast: a message, or a fragment of one.
    #[serde(borrow)]
    Data(multicast::DataFrame<'a>),
    /// Multicast: the number of this datagram.
    PacketNumber(multicast::PacketNumber),
    /// Multicast: the fragments that the sender holds of each member.
    Acks(multicast::Acks),
    /// Multicast: a request for missing fragments.
    RepairRequest(multicast::RepairRequest),
    /// Order: priorities that the sender proposes for the receiver's messages.
    Proposals(order::Proposals),
    /// Order: the priorities decided for the sender's own messages.
    Decisions(order::Decisions),
    /// Order: up to where the sender holds each member's decisions.
    Decided(order::Decided),
    /// Membership: a request to join. Boxed, because it is rare and much larger than the others.
    Join(Box<membership::JoinRequest>),
    /// Membership: a refusal to admit a node.
    Refuse(membership::JoinRefused),
    /// Membership: a refusal of an attempt, usually because a higher one is promised.
    Nack(membership::Nack),
    /// Membership: the sender's progress in fetching the cut of an attempt.
    Ready(membership::Ready),
    /// Membership: all participants were ready, and the attempt is now a view.
    Install(membership::Install),
    /// Membership: a fragment of a `Prepare`, `Promise`, `Cut`, `HistoryRequest` or `HistoryChunk`.
    #[serde(borrow)]
    BulkFragment(membership::BulkFragment<'a>),
    /// Membership: the fragments of a piece that have arrived.
    BulkAck(membership::BulkAck),
    /// Gossip: the sender's own description.
    PeerInfo(Box<gossip::PeerInfo>),
    /// Gossip: a group that the sender is in.
    GroupInfo(Box<gossip::GroupInfo>),
    /// Gossip: a peer of the sender.
    PeerHint(Box<gossip::PeerHint>),
    /// Membership: the proof that the sender knows the key of this section's group, which is secret.
    KeyProof(KeyProof),
    /// Application: a datagram that may be lost.
    #[serde(borrow)]
    App(application::AppDatagram<'a>),
    /// Mesh: the bytes that the sender's socket holds for all its peers. It also allows batches to the sender.
    Buffer(u32),
    /// Multicast: the next frame begins a batch that has this many messages before its last one.
    ///
    /// Only [`Packer`] and [`Unpacker`] see it. For all others it is [`Head::earlier`](multicast::Head::earlier).
    Batch(u16),
    /// Application: what the sender tells all its peers about itself.
    #[serde(borrow)]
    Card(application::AppDatagram<'a>),
    /// Mesh: what the heartbeat before it asks for. It also shows that the sender needs no repetitions unasked.
    Brief(mesh::Brief),
    /// Mesh: the sender sends heartbeats only when it has a reason, or is asked.
    Rests,
    /// No node sends this.
    Reserved(Reserved),
    /// IP multicast: a cast that asks for an answer.
    CastProbe,
    /// IP multicast: a probe with the keys of this number has arrived.
    CastHeard(u32),
    /// IP multicast: the keys of the sender's casts in this section's view.
    CastKey(Box<cast::CastKey>),
    /// Mesh: the state of the direct link, with the heartbeat or ping after it.
    LinkReport(mesh::LinkReport),
}

/// Encodes bytes in one piece. Serde itself encodes a slice item by item, with the same result.
fn as_bytes<S: Serializer>(bytes: &&[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}
