//! The group size limit of ten, and every other limit of the protocol. Their consistency is checked at compile time.
//!
//! Data from the network is checked against these limits before anything is allocated for it.

use std::time::Duration;

/// Members of a group.
pub const MEMBERS_MAX: usize = 10;
/// Bytes of a user's or a group's name.
pub const NAME_MAX: usize = 50;
/// Bytes of one message.
pub const MESSAGE_MAX: usize = 65_536;
/// Bytes of a payload: one message, and the header that a node may put before it.
pub const PAYLOAD_MAX: usize = MESSAGE_MAX + 32;
/// Bytes of one datagram, without its UDP and IP headers.
///
/// Every IPv6 path carries packets of 1,280 bytes, of which 48 are headers. So paths are not probed. The rare one that
/// drops such a datagram is found by `mesh::narrow_path`, and given up.
pub const DATAGRAM_MAX: usize = 1_280 - 48;
/// Bytes of a datagram reserved for the tag that proves the rest.
pub const CHANNEL_OVERHEAD: usize = 16;
/// Bytes of the tag that proves a cast's sender to one receiver. These tags come on top of [`DATAGRAM_MAX`].
pub const CAST_TAG: usize = 12;
/// Bytes of one cast. Casts stay in a local network, where a probe of this size has passed.
pub const CAST_MAX: usize = DATAGRAM_MAX + (MEMBERS_MAX - 1) * CAST_TAG;
/// Largest total size of a datagram's header, a section, a packet number and a frame's own fields, in bytes.
const FRAMING: usize = 95;
/// Bytes of payload and head in one `Data` frame. A larger message is sent in several fragments.
pub const FRAGMENT_MAX: usize = 1_100;
/// Fragments of the largest message.
pub const FRAGMENTS_MAX: usize = PAYLOAD_MAX.div_ceil(FRAGMENT_MAX);

/// Bytes of a batch of several messages, with their lengths.
pub const BATCH_BYTES: usize = 16 * 1024;
/// Messages of one batch.
pub const BATCH_MESSAGES: usize = 512;
/// Bytes of the longest message that shares a batch with others.
pub const BATCHED_MAX: usize = BATCH_BYTES / 4;
/// Fragments that one sender may have in flight in a view, that is, not yet held by every member.
pub const WINDOW_SLOTS: usize = 1_024;
/// Payload bytes that one sender may have in flight in a view.
pub const WINDOW_BYTES: usize = 256 * 1024;
/// Assumed receive buffer of a node's socket, in bytes, unless the node reports it. Most systems grant this much.
pub const RECEIVE_BUFFER: usize = 208 * 1024;
/// Fragments of one sender that may wait for a member's application. At this limit the sender pauses too.
pub const UNDELIVERED_MAX: usize = WINDOW_SLOTS + WINDOW_SLOTS / 2;
/// Fragments of one sender that a member keeps because they are not stable or not yet delivered everywhere.
pub const RING_SLOTS: usize = 4 * WINDOW_SLOTS;
/// Ranges beyond the contiguous prefix that one acknowledgement reports for each sender.
pub const ACK_RANGES_MAX: usize = 16;
/// Ranges beyond the contiguous prefix that a `Promise` reports for each sender.
pub const HOLDING_RANGES_MAX: usize = 64;
/// Ranges that one repair request names.
pub const REQUEST_RANGES_MAX: usize = 16;
/// Fragments sent in answer to one repair request.
pub const REQUEST_FRAGMENTS_MAX: usize = 128;

/// Ranges of priorities that one frame carries.
pub const AGREED_MAX: usize = 64;
/// Ranges of priorities that a view change carries for each sender, one for each message that can be kept.
pub const REPORT_RANGES_MAX: usize = RING_SLOTS;

/// Messages that an application may queue before they enter the window. Beyond that, sending returns `Busy`.
pub const QUEUE_MESSAGES: usize = 256;
/// Payload bytes that an application may queue. A message of the largest size always fits an empty queue.
pub const QUEUE_BYTES: usize = 256 * 1024;
/// Bytes of one datagram of the application.
pub const APP_DATAGRAM_MAX: usize = 1_140;
/// Datagrams that the application may have queued for one node, and those received that it has not taken.
pub const APP_DATAGRAMS_MAX: usize = 1_024;
/// Deliveries in one group that may wait for the application, counted in fragments.
///
/// At the limit delivery pauses, and the senders pause with it.
pub const DELIVERIES_MAX: usize = 1_024;
/// Events other than messages that may wait for the application. Further ones replace those that they outdate.
pub const NEWS_MAX: usize = 1_024;

/// Messages of a burst that each have their own signature. After that, one covers up to ten milliseconds.
pub const SIGNATURES_AT_ONCE: u32 = 256;
/// Messages of history that a new member receives.
pub const HISTORY_MAX: usize = 100;

/// Number of a group's last stored messages among which the application can insert others. It has room for a newcomer's
/// messages with their amendments.
#[doc(hidden)]
pub const INSERTED_WITHIN: usize = 1_024;
/// Delivered messages of a group that a member keeps for new members and for sides that it merges with.
///
/// The limit doubles while another member may still request them.
pub const STORE_MESSAGES: usize = 8_192;
/// Payload bytes of the delivered messages that a member keeps. This limit doubles likewise.
pub const STORE_BYTES: usize = 8 * 1024 * 1024;
/// Senders in one digest. Members of a group that has had more compare them in several steps.
pub const KNOWN_MAX: usize = 1_024;
/// Senders of which a member remembers the last known message. The oldest are forgotten first.
pub const KNOWN_SENDERS_MAX: usize = 32_768;
/// Buckets into which members sort senders to compare them.
pub const SENDER_BUCKETS: usize = 128;
/// Messages in one part of the history that a member sends to another.
pub const PAST_MESSAGES_MAX: usize = 1_024;
/// Bytes of messages after which a part of the history ends.
pub const PAST_BYTES: usize = 64 * 1024;
/// Bytes that an application can keep beside a message, or tell all its peers.
#[doc(hidden)]
pub const LABEL_MAX: usize = 160;

/// Addresses at which a node tries to reach another one.
pub const ADDRESSES_MAX: usize = 8;
/// Groups that one node may be in.
pub const GROUPS_MAX: usize = 64;
/// Simultaneous private conversations of a node, in each direction.
pub const CONVERSATIONS_MAX: usize = 64;
/// Largest number of relays for one datagram: the longest path through two full groups that merge.
pub const HOPS_MAX: u8 = 2 * MEMBERS_MAX as u8;
/// Datagrams that may wait in one node to be relayed. Further ones are dropped, as in any router.
pub const RELAYED_MAX: usize = 1_024;

/// Bytes of one membership message (`Prepare`, `Promise`, `Cut`, `HistoryRequest`, `HistoryChunk`), fragmented or not.
pub const BULK_MAX: usize = BULK_FRAGMENTS_MAX * BULK_FRAGMENT;
/// Fragments of one membership message.
pub const BULK_FRAGMENTS_MAX: usize = 512;
/// Bytes of one fragment of a membership message.
pub const BULK_FRAGMENT: usize = 1_100;

/// Contacts that the tracker names for one group. More than [`MEMBERS_MAX`], because a partitioned group may have
/// more.
pub const CONTACTS_MAX: usize = 2 * MEMBERS_MAX;
/// Default time without a datagram from a peer after which the peer is suspected.
pub const SUSPECT_AFTER: Duration = Duration::from_secs(2);

// Limits on what nodes outside of its groups can make a node do and remember. See docs/reference/limits.md.

/// Nodes that one node stays in touch with: members of its groups, nodes it has met, and nodes that ask to join.
pub const PEERS_MAX: usize = 120;
/// Nodes with which one node may have sessions, or begin them.
pub const SESSIONS_MAX: usize = 2 * PEERS_MAX;
/// Nodes of one network or one user that have sessions if groups and conversations need all of them, although
/// [`PeerLimits`] allows fewer.
pub const NEEDED_NODES_MAX: usize = PEERS_MAX / 3 + MEMBERS_MAX;
/// Answers of handshakes that may wait to be sent. Further ones are dropped, as on a busy line.
pub const HANDSHAKE_ANSWERS_MAX: usize = 256;
/// Unknown nodes that may wait for an answer to their `PeerInfo`.
pub const GREETINGS_MAX: usize = 64;
/// Nodes that one node looks for at a time, because others have mentioned them.
pub const SOUGHT_MAX: usize = 64;
/// The share of these that one peer can cause.
pub const SOUGHT_OF_ONE_PEER: usize = SOUGHT_MAX / 4;
/// Addresses that a node tries, whichever node is there.
pub const SOUGHT_ADDRESSES_MAX: usize = 64;
/// Refusals that may wait to be sent to unknown nodes.
pub const REFUSALS_MAX: usize = 4 * MEMBERS_MAX;
/// Nodes outside of a group's view that a member remembers for it: contacts, and nodes that ask to join.
pub const CANDIDATES_MAX: usize = 4 * MEMBERS_MAX;
/// Nodes outside of a secret group's view whose proof of the key a member remembers.
pub const KEY_HOLDERS_MAX: usize = 4 * MEMBERS_MAX;
/// Incoming membership messages, of all nodes and kinds, that one group puts together or remembers.
pub const BULK_INCOMING_MAX: usize = 4 * MEMBERS_MAX;
/// Users whose last private conversation is remembered after its end, so that a late datagram does not restart it.
pub const FORMER_SPEAKERS_MAX: usize = 16 * CONVERSATIONS_MAX;

/// Limits on how much of a node one network or one user can take.
///
/// A network is an IPv4 address or an IPv6 /64. All nodes that make their first contact through a relay count as one
/// more network. Nodes that this node's groups need are admitted beyond the limits, up to 50 of a network or a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerLimits {
    /// Nodes of one network that have sessions with this node. Loopback addresses have no such limit.
    pub network_nodes: u32,
    /// Nodes with one user's key that have sessions with this node.
    pub user_nodes: u32,
    /// Handshakes that other nodes may begin in a second. Each takes this node about 0.3 ms.
    pub handshakes: u32,
    /// The same for the nodes of one network.
    pub network_handshakes: u32,
}

impl Default for PeerLimits {
    fn default() -> PeerLimits {
        // An attacker at one address can also claim to be relayed. Two shares still leave room for others.
        PeerLimits {
            network_nodes: PEERS_MAX as u32 / 3,
            user_nodes: 16,
            handshakes: 500,
            network_handshakes: 150,
        }
    }
}

const _: () = {
    assert!(FRAGMENT_MAX + CHANNEL_OVERHEAD + FRAMING <= DATAGRAM_MAX);
    assert!(APP_DATAGRAM_MAX + CHANNEL_OVERHEAD + 40 <= DATAGRAM_MAX);
    assert!(BULK_FRAGMENT + CHANNEL_OVERHEAD + FRAMING <= DATAGRAM_MAX);
    assert!(WINDOW_SLOTS >= 2 * FRAGMENTS_MAX);
    assert!(WINDOW_BYTES >= 2 * PAYLOAD_MAX);
    assert!(RING_SLOTS.is_power_of_two() && RING_SLOTS >= UNDELIVERED_MAX + WINDOW_SLOTS);
    assert!(UNDELIVERED_MAX >= WINDOW_SLOTS);
    assert!(QUEUE_BYTES >= PAYLOAD_MAX);
    // A range of priorities takes at most 12 bytes while numbers and counters are below
    // 2^28.
    assert!(MEMBERS_MAX * REPORT_RANGES_MAX * 12 + KNOWN_MAX * 32 <= BULK_MAX);
    // A part of the history, one more message of the largest size, and all that its sender knows.
    assert!(PAST_BYTES + PAYLOAD_MAX + 2 * LABEL_MAX + MEMBERS_MAX * 64 + KNOWN_MAX * 32 <= BULK_MAX);
    assert!(HISTORY_MAX <= STORE_MESSAGES);
    // Members compare half of the senders that they remember. That must cover a store of twice its usual size.
    assert!(2 * STORE_MESSAGES <= KNOWN_SENDERS_MAX / 2);
};
