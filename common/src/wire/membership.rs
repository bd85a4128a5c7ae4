//! Frames for view changes: join, prepare, promise, cut, ready, install.
//!
//! `Prepare`, `Promise`, `Cut`, `HistoryRequest` and `HistoryChunk` can be larger than a datagram. They are sent as
//! [`BulkFragment`]s, which are fragmented and acknowledged.

use serde::{Deserialize, Serialize};

use super::DecodeError;
use super::multicast::Span;
use super::order_report::{OrderReport, OrderTable};
use crate::base::id::{MemberId, MessageId, UserName, ViewId};
use crate::base::limits::{
    BULK_FRAGMENTS_MAX, HOLDING_RANGES_MAX, KNOWN_MAX, KNOWN_SENDERS_MAX, MEMBERS_MAX, PAST_MESSAGES_MAX,
    PAYLOAD_MAX, SENDER_BUCKETS,
};
use crate::base::list::List;
use crate::base::order::Order;
use crate::identity::{AuthorProof, Member};

/// A request to join, repeated until a view is installed and forwarded to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The node that wants to join.
    pub member: Member,
}

/// A refusal to admit a joining node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRefused {
    /// The refused member.
    pub member: MemberId,
    /// The reason.
    pub reason: Refusal,
}

/// The reason why a node is not admitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// The group has ten members.
    Full,
    /// Another member has this name.
    NameTaken,
    /// The sender is not in that group.
    NotHere,
}

/// The answer to an attempt that the participant does not accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nack {
    /// The refused attempt.
    pub attempt: ViewId,
    /// The highest attempt that the participant has promised.
    pub promised: ViewId,
}

/// A participant's progress.
///
/// Once nothing is missing, it is sent to all participants and repeated until the install. Before that, only the
/// coordinator gets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ready {
    /// The attempt.
    pub attempt: ViewId,
    /// Approximate number of missing fragments of the attempt's cut. 0 means that the participant is ready.
    pub missing: u64,
}

/// All participants of this attempt were ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Install {
    /// The attempt, whose id is now that of a view.
    pub attempt: ViewId,
}

/// A fragment of an encoded [`BulkMessage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkFragment<'a> {
    /// The message's kind. A newer message replaces an older one of its kind.
    pub kind: BulkKind,
    /// Sequence number among all pieces that this node sends in the group, over all its memberships.
    pub number: u64,
    /// Index of this fragment, starting at 0.
    pub fragment: u16,
    /// Number of fragments in the piece.
    pub fragments: u16,
    /// The fragment's bytes.
    #[serde(borrow, serialize_with = "super::as_bytes")]
    pub bytes: &'a [u8],
}

/// An acknowledgement: the fragments of a piece that have arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkAck {
    /// The piece's kind.
    pub kind: BulkKind,
    /// The piece's number.
    pub number: u64,
    /// The fragments that have arrived.
    pub received: FragmentSet,
}

/// A set of fragments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FragmentSet([u64; BULK_FRAGMENTS_MAX / 64]);

impl FragmentSet {
    /// Whether the set contains this fragment.
    pub fn contains(&self, fragment: u16) -> bool {
        let (word, bit) = (usize::from(fragment) / 64, fragment % 64);
        self.0.get(word).is_some_and(|word| word >> bit & 1 == 1)
    }

    /// Adds a fragment. One beyond the limit is ignored.
    pub fn insert(&mut self, fragment: u16) {
        let (word, bit) = (usize::from(fragment) / 64, fragment % 64);
        if let Some(word) = self.0.get_mut(word) {
            *word |= 1 << bit;
        }
    }

    /// Adds all fragments of another set.
    pub fn extend(&mut self, other: &FragmentSet) {
        self.0.iter_mut().zip(other.0).for_each(|(mine, others)| *mine |= others);
    }
}

/// The kinds of pieces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum BulkKind {
    /// A [`Prepare`].
    Prepare,
    /// A [`Promise`].
    Promise,
    /// A [`Cut`].
    Cut,
    /// A [`HistoryRequest`].
    HistoryRequest,
    /// A [`HistoryChunk`].
    HistoryChunk,
}

impl BulkKind {
    /// All kinds.
    pub const ALL: [BulkKind; 5] = [
        BulkKind::Prepare,
        BulkKind::Promise,
        BulkKind::Cut,
        BulkKind::HistoryRequest,
        BulkKind::HistoryChunk,
    ];
}

/// A membership message that may be larger than a datagram.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BulkMessage {
    /// The coordinator asks the participants to take part.
    Prepare(Prepare),
    /// A participant has frozen its view and reports its state.
    Promise(Promise),
    /// The coordinator's decision.
    Cut(Cut),
    /// A request for history.
    HistoryRequest(HistoryRequest),
    /// The answer to such a request.
    HistoryChunk(HistoryChunk),
    /// A request for history in a group with more senders than a [`Digest`] holds.
    ComparingRequest(HistoryRequest, Comparison),
}

impl BulkMessage {
    /// Returns the message's kind.
    pub fn kind(&self) -> BulkKind {
        match self {
            BulkMessage::Prepare(_) => BulkKind::Prepare,
            BulkMessage::Promise(_) => BulkKind::Promise,
            BulkMessage::Cut(_) => BulkKind::Cut,
            BulkMessage::HistoryRequest(_) | BulkMessage::ComparingRequest(..) => BulkKind::HistoryRequest,
            BulkMessage::HistoryChunk(_) => BulkKind::HistoryChunk,
        }
    }

    /// Returns the attempt or view that the message belongs to.
    pub fn attempt(&self) -> ViewId {
        match self {
            BulkMessage::Prepare(m) => m.attempt,
            BulkMessage::Promise(m) => m.attempt,
            BulkMessage::Cut(m) => m.attempt,
            BulkMessage::HistoryRequest(m) | BulkMessage::ComparingRequest(m, _) => m.view,
            BulkMessage::HistoryChunk(m) => m.view,
        }
    }

    /// Encodes the message. This cannot fail, because the type of every list limits its length.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_stdvec(self).unwrap_or_default()
    }

    /// Decodes a message. All bytes must be used.
    pub fn decode(bytes: &[u8]) -> Result<BulkMessage, DecodeError> {
        match postcard::take_from_bytes(bytes) {
            Ok((message, [])) => Ok(message),
            _ => Err(DecodeError::Frame),
        }
    }
}

/// Members, each with the number of its last known message. The oldest comes first, and is left out first.
pub type Digest = List<(MemberId, u64), KNOWN_MAX>;

/// A member's request for the messages before a view, repeated until a [`HistoryChunk`] answers it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryRequest {
    /// The view before which the messages were sent.
    pub view: ViewId,
    /// Number of the requested part, which the answer repeats. It rises with each part that this member requests.
    pub part: u32,
    /// Which messages the requesting member needs.
    pub scope: HistoryScope,
    /// The messages that the requesting member knows already. They are not sent again.
    pub known: Digest,
}

/// Selects a *listing*: the source's senders in the buckets whose hashes differ from these, the oldest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    /// Number of its latest senders that each side compares.
    pub depth: u32,
    /// A hash of the requester's last known messages in each bucket.
    pub hashes: List<u64, SENDER_BUCKETS>,
    /// The requested part.
    pub page: Page,
}

/// A part of the answer to a [`Comparison`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Page {
    /// Entries of the listing, in [`HistoryChunk::known`].
    Senders {
        /// Number of entries that have arrived.
        skip: u32,
    },
    /// Messages, except for those that the request's digest covers.
    Messages {
        /// A bit for each entry of the listing, the lowest first: whether the requester lacks messages of this sender.
        lacking: List<u8, { KNOWN_SENDERS_MAX / 8 }>,
        /// The last message that has arrived.
        after: Option<MessageId>,
    },
}

/// The messages that a member requests. It gets only those that are still stored and not in its digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryScope {
    /// All messages of the side that the answering member comes from, for a member of another side.
    Side,
    /// The last messages of the group, for a newcomer.
    Latest,
    /// All messages of the group, for a member that returns.
    Missed,
}

/// A part of the history before a view.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryChunk {
    /// The view before which the messages were sent.
    pub view: ViewId,
    /// Number of this part.
    pub part: u32,
    /// Members of which the answering member knew more messages than the requesting one.
    ///
    /// `None` means that it no longer remembers what it knew before that view.
    pub known: Option<Digest>,
    /// The messages, in the order in which the answering member delivered them.
    ///
    /// Some may be missing, because it does not store all messages that it knew.
    pub said: List<HistoryMessage, PAST_MESSAGES_MAX>,
    /// Whether more parts follow.
    pub more: bool,
}

/// A message in the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryMessage {
    /// The message's id.
    pub id: MessageId,
    /// The sender's name.
    pub from: UserName,
    /// The message's vector clock. Empty in `fifo`.
    pub clock: List<(UserName, u64), MEMBERS_MAX>,
    /// The message's content.
    pub payload: List<u8, PAYLOAD_MAX>,
    /// The sender's signature under this message and maybe some before it.
    pub proof: Option<Box<AuthorProof>>,
}

/// Participants of one attempt: the members of the new view, and members that leave.
pub type Participants = List<Member, { 2 * MEMBERS_MAX }>;

/// The coordinator's request to freeze, to report, and to form a new view together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prepare {
    /// The attempt, whose id becomes the view's if it succeeds.
    pub attempt: ViewId,
    /// The group's order, for joining nodes.
    pub order: Order,
    /// The participants.
    pub participants: Participants,
    /// The members of the new view, by rank. All of them are participants.
    pub members: List<MemberId, MEMBERS_MAX>,
}

/// A participant's promise: it has frozen its view and reports what it holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    /// The promised attempt.
    pub attempt: ViewId,
    /// The participant's state in its current view, or `None` for a joining node.
    pub prior: Option<PriorState>,
    /// The participant's knowledge of all messages ever sent.
    ///
    /// For a joining node, this is what it has kept and can pass on.
    pub known: Digest,
}

/// A participant's state in its current view.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PriorState {
    /// The participant's view.
    pub view: ViewId,
    /// The participant's rank in it.
    pub rank: u8,
    /// Length of the group's sequence when that view began.
    pub position: u64,
    /// Number of fragments that wait for the participant's application, from all members and views.
    pub unread: u64,
    /// The messages that the participant holds of each member of that view.
    pub holdings: Holdings,
    /// The order layer's report on messages that are not stable yet.
    pub order: OrderReport,
}

/// The messages held of each member of a view, by rank.
pub type Holdings = List<Holding, MEMBERS_MAX>;

/// The messages held of one member. Only whole ones count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holding {
    /// Last fragment of the contiguous prefix of whole messages, or 0 if there is none.
    pub contiguous: u64,
    /// Number of messages in that prefix.
    pub messages: u64,
    /// Sequence number of its last message among the sender's messages in the group, or 0 if there is none.
    pub count: u64,
    /// Ranges of fragments of whole messages beyond the prefix, in rising order.
    pub beyond: List<Span, HOLDING_RANGES_MAX>,
    /// The same sequence number for the last message of each range.
    pub counts: List<u64, HOLDING_RANGES_MAX>,
}

/// The coordinator's decision with which messages each prior view ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The attempt that the cut belongs to.
    pub attempt: ViewId,
    /// Length of the group's sequence when the new view begins.
    pub position: u64,
    /// One cut for each view that participants come from.
    pub priors: List<PriorCut, { 2 * MEMBERS_MAX }>,
    /// Index into `priors` for each participant, in the order of the `Prepare`. `None` for a joining node.
    pub origins: List<Option<u8>, { 2 * MEMBERS_MAX }>,
    /// Number of fragments that wait for each participant's application when the new view begins.
    pub backlogs: List<u64, { 2 * MEMBERS_MAX }>,
    /// The participants' combined knowledge of all messages ever sent.
    pub known: Digest,
}

/// The messages with which one prior view ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PriorCut {
    /// The prior view.
    pub view: ViewId,
    /// Last fragment to deliver of each of its members, by rank. It always ends a message.
    pub upto: List<u64, MEMBERS_MAX>,
    /// The participants' holdings from which the cut was computed.
    pub holders: List<Holder, MEMBERS_MAX>,
    /// The order layer's decisions.
    pub order: OrderTable,
}

/// The holdings of one participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    /// The participant's rank in the prior view.
    pub rank: u8,
    /// The messages that it holds.
    pub holdings: Holdings,
}
