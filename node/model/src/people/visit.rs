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
/// Follows the host once the visitor has had a page.
const PAGE_FIELD: u8 = b'p';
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

/// What a visitor's card says about the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Page {
    /// When it was last known to be there, in microseconds since 1970. A card has room only for the seconds.
    pub seen_at: u64,
    /// While it is open, a number that changes whenever it confirms new messages.
    pub confirmation: Option<u8>,
}

impl Page {
    /// Returns what follows the host on a card.
    pub fn from_card(card: &[u8]) -> Option<Page> {
        let (_, rest) = split_card(card)?;
        let (seconds, rest) = rest.strip_prefix(&[PAGE_FIELD])?.split_first_chunk()?;
        let seen_at = u64::from(u32::from_le_bytes(*seconds)) * SECOND;
        Some(Page { seen_at, confirmation: rest.first().copied() })
    }

    /// Returns a card that has this after its host.
    pub fn add_to_card(self, card: &[u8]) -> Bytes {
        let seconds = u32::try_from(self.seen_at / SECOND).unwrap_or(u32::MAX);
        [card, &[PAGE_FIELD], &seconds.to_le_bytes(), self.confirmation.as_slice()].concat().into()
    }

    /// Whether a page is open, and answers.
    pub fn is_open(self) -> bool {
        self.confirmation.is_some()
    }
}

/// A user's statement to be a visitor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Visit {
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
            assert_eq!((HostTag::from_card(&card), Page::from_card(&card)), (Some(host), None));
            assert_eq!(HostTag::from_card(&card[..card.len() - 1]), None);
            for confirmation in [None, Some(0)] {
                let page = Page { seen_at: 9 * SECOND, confirmation };
                let card = page.add_to_card(&card);
                assert!(card.len() <= LABEL_MAX);
                assert_eq!((HostTag::from_card(&card), Page::from_card(&card)), (Some(host), Some(page)));
                assert_eq!(Stamp::decode(&card).as_ref(), Some(&stamp));
            }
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
