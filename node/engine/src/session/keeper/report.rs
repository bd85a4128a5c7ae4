//! Reports of members to each other about absent ones. If a report is lost, a message may be stored twice.

use bytes::Bytes;
use decury::base::id::{GroupName, UserName};
use decury::base::list::List;
use decury_model::Subscription;
use decury_model::messages::rows::MessageRange;
use decury_model::payload::{decode_kind, encode_kind};
use serde::{Deserialize, Serialize};

/// The first byte of a report. No datagram about a file begins with it.
pub(crate) const REPORT: u8 = 0xff;
/// Senders in a report.
pub(super) const STORED_MAX: usize = 24;

/// A member's knowledge about a user who wants the group's messages while away.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeeperReport {
    pub(crate) group: GroupName,
    pub(crate) user: UserName,
    pub(crate) subscription: Subscription,
    /// The user or the mailbox has these messages.
    pub(crate) stored: List<MessageRange, STORED_MAX>,
}

impl KeeperReport {
    pub(crate) fn encode(&self) -> Bytes {
        encode_kind(REPORT, self)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<KeeperReport> {
        decode_kind(REPORT, bytes)
    }
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId};
    use decury::base::limits::{APP_DATAGRAM_MAX, NAME_MAX};
    use decury::identity::UserKey;
    use decury_model::Ticket;

    use super::*;

    #[test]
    fn the_largest_report_fits_a_datagram() {
        let name = "x".repeat(NAME_MAX);
        let sender = MemberId { incarnation: Incarnation(u64::MAX), join: u32::MAX };
        let range = MessageRange { sender, first: u64::MAX, last: u64::MAX };
        let report = KeeperReport {
            group: name.parse().unwrap(),
            user: name.parse().unwrap(),
            subscription: Subscription { key: UserKey([255; 32]), ticket: Ticket([255; 32]) },
            stored: std::iter::repeat_n(range, STORED_MAX).collect(),
        };
        let bytes = report.encode();
        assert!(bytes.len() <= APP_DATAGRAM_MAX, "{}", bytes.len());
        assert_eq!(KeeperReport::decode(&bytes), Some(report));
        assert_eq!(KeeperReport::decode(&bytes[1..]), None);
    }
}
