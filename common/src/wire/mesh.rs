//! Frames of the mesh, exchanged between any two peers.

use serde::{Deserialize, Serialize};

use crate::base::id::Incarnation;
use crate::base::limits::{CHANNEL_OVERHEAD, DATAGRAM_MAX, PEERS_MAX};
use crate::base::list::List;
use crate::base::time::Instant;

/// A numbered heartbeat, which returns the newest number received from the peer.
///
/// The echo gives the round-trip time, as in RFC 6298, because it includes the time it was held. With the time of
/// sending, the two nodes exchange the same data as an NTP client and server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// Number of this heartbeat. It rises with each one that the sender sends to this peer.
    pub number: u64,
    /// When the heartbeat was sent, by the sender's clock.
    pub at: Instant,
    /// The newest heartbeat received from the peer, if any.
    pub echo: Option<Echo>,
    /// Whether the peer must answer at once, because the sender does not know whether it can be reached.
    pub probe: bool,
}

/// What the receiver must add to its next heartbeat.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Brief {
    /// Its beacons and acknowledgements, because the sender waits for it.
    pub groups: bool,
    /// Its buffer and its card.
    pub profile: bool,
}

/// The return of a peer's own heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Echo {
    /// Number of that heartbeat.
    pub number: u64,
    /// How long the sender held it before it returned it, in microseconds.
    pub held_us: u32,
}

/// A test of one of the receiver's addresses. It is sent directly to that address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ping {
    /// Number of this ping. It rises with each ping and heartbeat to this peer, and equals that of a
    /// heartbeat beside it.
    pub number: u64,
    /// Which of the receiver's addresses this is, as the sender counts them, starting at 1. 0 stands for an address
    /// that the receiver's datagrams came from.
    pub way: u8,
    /// Whether the sender sends rarely. Then the next ping may take as long as the longest wait between probes.
    pub slow: bool,
}

/// What the sender knows about the direct link to the receiver. It belongs to the heartbeat or ping that follows it.
///
/// Each ping has one. A heartbeat has none if its round follows from its number, and there is nothing to complain of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkReport {
    /// Number of the rounds in which the sender has used the link. Unlike a heartbeat's number, it has no gaps of its own.
    pub round: u16,
    /// The newest heartbeat received from the peer. It lets a ping measure a round trip.
    pub echo: Option<Echo>,
    /// The percentage of the receiver's recent rounds that the sender has missed.
    pub loss: u8,
    /// Whether the round trip is too long for the sender's suspicion time.
    pub is_too_slow: bool,
}

/// Link state of one node: the peers that it wants, and from which of these it receives directly.
///
/// Each node passes on the sets that it receives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Links {
    /// The node that this set describes.
    pub origin: Incarnation,
    /// Number of this set. It rises with each change, and only the newest set counts.
    pub number: u64,
    /// The peers that the node wants.
    pub peers: List<Neighbour, PEERS_MAX>,
}

impl Links {
    /// Largest size of the frame for a set of this many peers, in bytes.
    pub const fn frame_max(peers: usize) -> usize {
        24 + 9 * peers
    }
}

// Any set fits into a datagram, beside a heartbeat.
const _: () = assert!(Links::frame_max(PEERS_MAX) + CHANNEL_OVERHEAD + 80 <= DATAGRAM_MAX);

/// A peer that a node wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Neighbour {
    /// The peer.
    #[serde(with = "fixed")]
    pub node: Incarnation,
    /// Whether the node receives from the peer directly, and at which address.
    ///
    /// It is the `way` of the peer's [`Ping`], which shows the peer which address of the node works.
    /// [`Neighbour::SLOW`] or [`Neighbour::POOR`] may be added to it. If the node does not receive from the peer directly, it is
    /// [`Neighbour::UNHEARD`].
    pub way: u8,
}

impl Neighbour {
    /// Added to `way` if the peer sends rarely. Then the link may be dead by now.
    pub const SLOW: u8 = 0x40;
    /// Added to `way` if the link is too slow or loses too much.
    pub const POOR: u8 = 0x80;
    /// Replaces `way` if the node does not receive from the peer directly.
    pub const UNHEARD: u8 = u8::MAX;

    /// Whether the node receives from the peer directly.
    pub fn is_heard(&self) -> bool {
        self.way != Neighbour::UNHEARD
    }

    /// Whether the node receives from the peer directly, has done so recently, and finds the link good.
    pub fn is_heard_steadily(&self) -> bool {
        self.way < Neighbour::SLOW
    }

    /// Whether the node receives from the peer directly, but finds the link poor.
    pub fn is_heard_poorly(&self) -> bool {
        self.is_heard() && self.way >= Neighbour::POOR
    }
}

/// Encodes an incarnation in eight bytes. Random numbers would only get longer as varints.
mod fixed {
    use serde::{Deserializer, Serializer};

    use crate::base::id::Incarnation;

    pub(super) fn serialize<S: Serializer>(node: &Incarnation, serializer: S) -> Result<S::Ok, S::Error> {
        postcard::fixint::le::serialize(&node.0, serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Incarnation, D::Error> {
        postcard::fixint::le::deserialize(deserializer).map(Incarnation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{Frame, Header, Packer, Unpacker};

    #[test]
    fn the_largest_set_fits_beside_a_heartbeat_and_a_larger_one_is_refused() {
        let origin = Incarnation(u64::MAX);
        let peers = |n: usize| (0..n).map(|_| Neighbour { node: origin, way: 255 });
        let links = Links { origin, number: u64::MAX, peers: peers(PEERS_MAX).collect() };
        let mut packer = Packer::new(Header { from: origin, to: Some(Incarnation(1)), hops: 3 });
        let echo = Some(Echo { number: u64::MAX, held_us: u32::MAX });
        let hello = Hello { number: u64::MAX, at: Instant::from_micros(u64::MAX), echo, probe: true };
        assert!(packer.push(&Frame::Hello(hello)));
        assert!(packer.push(&Frame::Ping(Ping { number: u64::MAX, way: 8, slow: true })));
        let before = packer.room();
        assert!(packer.push(&Frame::Links(links.clone())));
        assert!(before - packer.room() <= Links::frame_max(PEERS_MAX));
        let bytes = packer.finish();
        let (header, mut frames) = Unpacker::new(&bytes).unwrap();
        assert_eq!(header.hops, 3);
        assert_eq!(std::iter::from_fn(|| frames.next_frame().unwrap()).count(), 3);

        let too_many: Vec<Neighbour> = peers(PEERS_MAX + 1).collect();
        let bytes = postcard::to_allocvec(&(origin, 1u64, too_many)).unwrap();
        assert!(postcard::from_bytes::<Links>(&bytes).is_err());
    }

    #[test]
    fn passing_a_datagram_on_only_changes_its_count_of_hops() {
        let header = Header { from: Incarnation(7), to: Some(Incarnation(9)), hops: 254 };
        let mut packer = Packer::new(header);
        assert!(packer.push(&Frame::Ping(Ping { number: 1, way: 1, slow: false })));
        let mut bytes = packer.finish();
        for hops in [255, 255] {
            let passed = Header::pass_on(&bytes);
            assert_eq!(Unpacker::new(&passed).unwrap().0, Header { hops, ..header });
            assert_eq!((&passed[2..], passed[0]), (&bytes[2..], bytes[0]));
            bytes = passed;
        }
    }
}
