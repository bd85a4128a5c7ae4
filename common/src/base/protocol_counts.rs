//! The number of messages that the multicast and the order have sent, which shows what each order costs.

use std::ops::Add;

use serde::{Deserialize, Serialize};

/// The protocol's messages, each counted once for every receiver. Several of them can share a datagram.
///
/// Heartbeats, view changes and the news that ride on them are not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtocolCounts {
    /// Messages of the application. A batch of short ones counts once, and a long one counts for each fragment.
    pub data: u64,
    /// Confirmations of data or decisions to a member that waits for them, and requests for missing data.
    pub acknowledgements: u64,
    /// ISIS: proposed priorities. One message can cover a range.
    pub proposals: u64,
    /// ISIS: agreed priorities. One message can cover a range.
    pub decisions: u64,
    /// Data, proposals and decisions that were sent again. The other fields count only the first time.
    pub retransmissions: u64,
}

impl Add for ProtocolCounts {
    type Output = ProtocolCounts;

    fn add(self, other: ProtocolCounts) -> ProtocolCounts {
        ProtocolCounts {
            data: self.data + other.data,
            acknowledgements: self.acknowledgements + other.acknowledgements,
            proposals: self.proposals + other.proposals,
            decisions: self.decisions + other.decisions,
            retransmissions: self.retransmissions + other.retransmissions,
        }
    }
}
