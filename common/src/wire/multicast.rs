//! Frames of the reliable multicast. All belong to the view that their section names.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::base::limits::{ACK_RANGES_MAX, MEMBERS_MAX, REQUEST_RANGES_MAX};
use crate::base::list::List;
use crate::base::time::Instant;
use crate::identity::AuthorProof;

/// A message or one of its fragments. Fragments have consecutive `seq`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataFrame<'a> {
    /// Rank of the original sender. Another member that holds the fragment may send it as a repair.
    pub sender: u8,
    /// Sequence number among the sender's fragments in this view, starting at 1.
    pub seq: u64,
    /// The message's head, present in its first fragment only.
    pub head: Option<Head>,
    /// Whether this is the message's last fragment.
    pub last: bool,
    /// The fragment's bytes.
    #[serde(borrow, serialize_with = "super::as_bytes")]
    pub payload: &'a [u8],
}

/// The header of a message, or of a batch of messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// Sequence number of the last message among the sender's messages in the group, starting at 1.
    pub count: u64,
    /// Number of messages in the batch before that one. A [`Frame::Batch`](super::Frame::Batch) carries it.
    #[serde(skip)]
    pub earlier: u16,
    /// Number of each member's messages that the sender had delivered.
    ///
    /// Contains only the entries that changed since the sender's previous message in this view. Empty in `fifo`.
    pub deps: Deps,
    /// The counter that the sender proposes for the message's priority; 0 in `fifo` and `causal`.
    pub proposal: u64,
    /// When the application submitted the first message, by the sender's clock.
    ///
    /// Few of the messages sent in quick succession carry it.
    pub sent_at: Option<Instant>,
    /// The sender's signature under this message and maybe some before it.
    pub proof: Option<Box<AuthorProof>>,
}

impl Head {
    /// Returns the number of messages.
    pub fn messages(&self) -> u64 {
        u64::from(self.earlier) + 1
    }

    /// Returns the sequence numbers of the messages.
    pub fn counts(&self) -> RangeInclusive<u64> {
        self.count.saturating_sub(self.earlier.into())..=self.count
    }
}

/// Entries of a vector clock: a member's rank and the number of its messages in this view.
pub type Deps = List<(u8, u64), MEMBERS_MAX>;

/// Sequence number among the datagrams with the sender's own messages, for one receiver and view.
///
/// It starts at 1. Fragments are identified by their own numbers. Only the packet number shows which *copy* of a
/// fragment has arrived and how long it took, as in QUIC (RFC 9002).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketNumber(pub u64);

/// The echo of a packet number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Newest {
    /// The highest packet number that has arrived.
    pub number: u64,
    /// Time since its arrival, in microseconds.
    pub held_us: u32,
}

/// The receive vector: what the frame's sender holds of each member, by rank.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acks {
    /// The fragment up to which every member holds all of the frame sender's own.
    pub stable: u64,
    /// The newest packet from the frame's receiver, or `None` if none has arrived.
    pub newest: Option<Newest>,
    /// One entry for each member of the view.
    pub of: List<Ack, MEMBERS_MAX>,
}

/// The fragments held of one member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ack {
    /// Last fragment of the contiguous prefix.
    pub contiguous: u64,
    /// Number of these fragments that the application has not taken yet, plus all unread ones of former views.
    pub undelivered: u64,
    /// Ranges beyond the contiguous prefix, in rising order.
    pub beyond: List<Span, ACK_RANGES_MAX>,
}

/// A range, stored as its distance from the end of the one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// Number of missing fragments before the range; at least 1.
    pub gap: u32,
    /// Number of fragments in the range; at least 1.
    pub len: u32,
}

/// A repair request to any member that holds the fragments.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepairRequest {
    /// The missing fragments.
    pub ranges: List<Wanted, REQUEST_RANGES_MAX>,
}

/// The fragments `first` to `last` of the member with rank `sender`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    /// The sender's rank.
    pub sender: u8,
    /// The first missing fragment.
    pub first: u64,
    /// The last missing fragment.
    pub last: u64,
}
