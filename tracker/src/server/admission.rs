//! Decides which connections are admitted, so that one network cannot take all places.
//!
//! If the tracker is full, or a network has used up its share, a new connection replaces the oldest one without a
//! sign-in. A node signs in within a round trip, so its connection is never the oldest one unless thousands arrive at
//! once. Every step takes logarithmic time in the number of connections, and an idle connection costs nothing.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::address::IpNetwork;

use crate::stream_machine::StreamId;

use crate::limits::NETWORK_SHARE;

/// The connections of one network.
#[derive(Clone, Debug, Default)]
struct Share {
    connections: usize,
    /// The connections without a sign-in, the oldest first.
    unsigned: BTreeSet<StreamId>,
}

/// All connections, by network. Connection numbers rise, so the smallest is the oldest.
#[derive(Clone, Debug)]
pub(super) struct Admission {
    /// The largest number of connections.
    limit: usize,
    connections: usize,
    shares: BTreeMap<IpNetwork, Share>,
    unsigned: BTreeSet<StreamId>,
}

/// The decision on a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AdmissionVerdict {
    /// The connection is admitted.
    Admitted,
    /// The connection is admitted in place of this one, which must be closed.
    InPlaceOf(StreamId),
    /// The connection is not admitted, because all others have signed in.
    Full,
}

impl Admission {
    /// Creates an admission to this many places.
    pub(super) fn new(limit: usize) -> Admission {
        Admission { limit, connections: 0, shares: BTreeMap::new(), unsigned: BTreeSet::new() }
    }

    /// Decides on a new connection.
    ///
    /// Unless the result is [`AdmissionVerdict::Full`], the connection counts until [`Admission::remove`].
    pub(super) fn admit(&mut self, stream: StreamId, network: IpNetwork) -> AdmissionVerdict {
        let share = self.shares.get(&network);
        let oldest = match share {
            Some(share) if share.connections >= self.limit.div_ceil(NETWORK_SHARE) => share.unsigned.first(),
            _ if self.connections >= self.limit => self.unsigned.first(),
            _ => {
                self.add(stream, network);
                return AdmissionVerdict::Admitted;
            }
        };
        let Some(&oldest) = oldest else { return AdmissionVerdict::Full };
        self.add(stream, network);
        AdmissionVerdict::InPlaceOf(oldest)
    }

    /// Marks a connection as signed in. Others can no longer take its place.
    pub(super) fn sign_in(&mut self, stream: StreamId, network: IpNetwork) {
        self.unsigned.remove(&stream);
        if let Some(share) = self.shares.get_mut(&network) {
            share.unsigned.remove(&stream);
        }
    }

    /// Removes an admitted connection that is gone.
    pub(super) fn remove(&mut self, stream: StreamId, network: IpNetwork) {
        self.sign_in(stream, network);
        self.connections = self.connections.saturating_sub(1);
        if let Some(share) = self.shares.get_mut(&network) {
            share.connections = share.connections.saturating_sub(1);
            if share.connections == 0 {
                self.shares.remove(&network);
            }
        }
    }

    /// Whether there are no connections.
    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.connections == 0 && self.shares.is_empty() && self.unsigned.is_empty()
    }

    fn add(&mut self, stream: StreamId, network: IpNetwork) {
        let share = self.shares.entry(network).or_default();
        share.connections += 1;
        share.unsigned.insert(stream);
        self.connections += 1;
        self.unsigned.insert(stream);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: u64 = 1_000;

    fn network(ip: &str) -> IpNetwork {
        IpNetwork::of(ip.parse().unwrap())
    }

    #[test]
    fn an_ipv6_client_is_known_by_its_network() {
        assert_eq!(network("2001:db8:1:2::1"), network("2001:db8:1:2:ffff::9"));
        assert_ne!(network("2001:db8:1:2::1"), network("2001:db8:1:3::1"));
        assert_ne!(network("192.0.2.1"), network("192.0.2.2"));
        assert_eq!(network("::ffff:192.0.2.1"), network("192.0.2.1"));
        assert_ne!(network("0.0.0.1"), network("0:0:0:1::"));
    }

    #[test]
    fn a_full_tracker_gives_the_oldest_place_without_a_sign_in_to_a_new_one() {
        let mut admission = Admission::new(LIMIT as usize);
        let of = |n: u64| network(&format!("10.0.0.{}", n % 10));
        for n in 0..LIMIT {
            assert_eq!(admission.admit(StreamId(n), of(n)), AdmissionVerdict::Admitted);
        }
        admission.sign_in(StreamId(0), of(0));
        let new = StreamId(LIMIT);
        assert_eq!(admission.admit(new, network("192.0.2.1")), AdmissionVerdict::InPlaceOf(StreamId(1)));
        admission.remove(StreamId(1), of(1));
        (2..LIMIT).for_each(|n| admission.sign_in(StreamId(n), of(n)));
        admission.sign_in(new, network("192.0.2.1"));
        assert_eq!(admission.admit(StreamId(u64::MAX), of(3)), AdmissionVerdict::Full);
    }

    #[test]
    fn a_network_with_its_share_takes_no_place_of_others() {
        let mut admission = Admission::new(LIMIT as usize);
        let (greedy, other) = (network("192.0.2.1"), network("192.0.2.2"));
        assert_eq!(admission.admit(StreamId(0), other), AdmissionVerdict::Admitted);
        for n in 1..=LIMIT / 4 {
            assert_eq!(admission.admit(StreamId(n), greedy), AdmissionVerdict::Admitted);
        }
        assert_eq!(admission.admit(StreamId(1_000), greedy), AdmissionVerdict::InPlaceOf(StreamId(1)));
        admission.remove(StreamId(1), greedy);
        (2..=1_000).for_each(|n| admission.sign_in(StreamId(n), greedy));
        assert_eq!(admission.admit(StreamId(1_001), greedy), AdmissionVerdict::Full);
        assert_eq!(admission.admit(StreamId(1_002), other), AdmissionVerdict::Admitted);
    }
}
