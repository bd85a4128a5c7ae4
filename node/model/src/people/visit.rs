//! The tie between a visitor and the host on whose computer its node runs.
//!
//! A host has its visitors' keys, so removing the host must remove them, although the remover may never have met them. A
//! visitor's card names its host, and a group's key only goes to a node whose card has arrived. The visitor also signs
//! the tie, and members pass it on with the charter. So the host cannot reuse the key in an ordinary node, and no one can
//! declare another user a visitor.

use bytes::Bytes;
use decury::identity::{Signature, UserKey, UserSecret};
use serde::{Deserialize, Serialize};

const PURPOSE: &str = "visit";
/// Ends the display name on a card, and announces a host.
const HOST_FIELD: [u8; 2] = [0, b'h'];
/// Follows the host while the visitor's page is closed, and announces a time. There is room only for seconds.
const AWAY_FIELD: u8 = b'a';
const SECOND: u64 = 1_000_000;

/// The first half of a host's key. A card has no room for all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostTag(pub [u8; 16]);

impl HostTag {
    /// Returns the tag of the user with this key.
    pub fn of(host: UserKey) -> HostTag {
        HostTag(host.0.first_chunk().copied().unwrap_or_default())
    }

    /// Returns the host that a visitor's card names.
    pub fn from_card(card: &[u8]) -> Option<HostTag> {
        split_card(card).map(|(host, _)| HostTag(*host))
    }

    /// Returns a card that names this host.
    pub fn add_to_card(self, card: &[u8]) -> Bytes {
        [card, &HOST_FIELD, &self.0].concat().into()
    }
}

/// Returns the host on a visitor's card, and what follows it.
fn split_card(card: &[u8]) -> Option<(&[u8; 16], &[u8])> {
    let after_time = card.get(8..)?;
    let name_len = after_time.iter().position(|&byte| byte == 0)?;
    after_time[name_len..].strip_prefix(&HOST_FIELD)?.split_first_chunk()
}

/// Returns a visitor's card that says since when the page is closed, in microseconds since 1970.
pub fn mark_away(card: &[u8], since: u64) -> Bytes {
    let seconds = u32::try_from(since / SECOND).unwrap_or(u32::MAX);
    [card, &[AWAY_FIELD], &seconds.to_le_bytes()].concat().into()
}

/// Returns that time, if a card has it.
pub fn away_since(card: &[u8]) -> Option<u64> {
    let (_, rest) = split_card(card)?;
    let seconds = rest.strip_prefix(&[AWAY_FIELD])?.first_chunk()?;
    Some(u64::from(u32::from_le_bytes(*seconds)) * SECOND)
}

/// A user's statement to be a visitor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Visit {
    /// The host.
    pub host: HostTag,
    /// Lets members pass the statement on. Without it, anyone could tie other users to a removal. A card has none.
    pub signature: Option<Signature>,
}

impl Visit {
    /// Returns a visitor's own statement.
    pub fn signed(visitor: &UserSecret, host: HostTag) -> Visit {
        Visit { host, signature: Some(visitor.sign(PURPOSE, &host.0)) }
    }

    /// Whether this user has signed the statement.
    pub fn is_signed_by(&self, visitor: UserKey) -> bool {
        self.signature.as_ref().is_some_and(|signature| visitor.verifies(PURPOSE, &self.host.0, signature))
    }
}

#[cfg(test)]
mod tests {
    use decury::base::limits::LABEL_MAX;

    use super::*;
    use crate::payload::stamp::Stamp;

    #[test]
    fn a_card_has_room_for_the_host_and_stays_a_stamp() {
        let host = HostTag::of(UserKey([0; 32]));
        for name in [None, Some("𠀀".repeat(32).parse().unwrap())] {
            let stamp = Stamp { micros: 7, name };
            assert_eq!(HostTag::from_card(&stamp.encode()), None);
            let card = host.add_to_card(&stamp.encode());
            assert_eq!((HostTag::from_card(&card), away_since(&card)), (Some(host), None));
            assert_eq!(HostTag::from_card(&card[..card.len() - 1]), None);
            let card = mark_away(&card, 9 * SECOND + 1);
            assert!(card.len() <= LABEL_MAX);
            assert_eq!((HostTag::from_card(&card), away_since(&card)), (Some(host), Some(9 * SECOND)));
            assert_eq!(Stamp::decode(&card), Some(stamp));
        }
    }

    #[test]
    fn only_the_visitor_can_name_its_host() {
        let [pia, eve] = [1, 2].map(|n| UserSecret::from_bytes(&[n; 32]));
        let host = HostTag::of(eve.key());
        assert!(Visit::signed(&pia, host).is_signed_by(pia.key()));
        assert!(!Visit::signed(&eve, host).is_signed_by(pia.key()));
        assert!(!Visit { host, signature: None }.is_signed_by(pia.key()));
    }
}
