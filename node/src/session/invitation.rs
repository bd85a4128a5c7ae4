//! Invitations: one text that is all one needs to join a group.
//!
//! The text is `decury:`, and then base32 of the version, the fields (postcard) and a checksum. Its case does not
//! matter. It fits a QR code that a terminal with 24 lines can show, so a long name of a group leaves room for fewer
//! addresses.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use data_encoding::BASE32_NOPAD;
use decury::base::address::is_dialable;
use decury::base::id::{GroupName, Incarnation};
use decury::base::list::List;
use decury::identity::GroupKey;
use decury::order::Order;
use decury_tracker::protocol::tracker_key::TrackerKey;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The beginning of each invitation.
const PREFIX: &str = "decury:";
/// The length of the longest invitation. A QR code of version 6 holds as many capitals and digits.
pub const INVITATION_MAX: usize = 195;
/// The number of the inviter's addresses. Most computers have fewer that others can use.
const ADDRESSES: usize = 3;
/// The version of the fields.
const VERSION: u8 = 2;

/// An invitation to a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// The node that wrote it. Its number is a hash of its key, so no other node can take its place.
    pub inviter: Incarnation,
    /// The group.
    pub group: GroupName,
    /// The group's order.
    pub order: Order,
    /// The group's key, if the group is secret.
    pub key: Option<GroupKey>,
    /// The inviter's tracker, if others can reach it.
    pub tracker: Option<SocketAddr>,
    /// That tracker's key, if it is a lasting one and there is room for it.
    pub tracker_key: Option<TrackerKey>,
    /// The inviter's addresses, the most useful first.
    pub addresses: List<SocketAddr, ADDRESSES>,
}

/// The reason why a text is not a usable invitation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BadInvitation {
    /// The text is something else.
    #[error("expected an invitation ({PREFIX}...); to join a group by its name, use --join GROUP")]
    Other,
    /// A part is missing or wrong.
    #[error("the invitation is incomplete or has a typing error; copy all of it once more")]
    Damaged,
    /// The invitation has fields that this version does not know.
    #[error("the invitation comes from another version of Decury; use the same version as the inviter")]
    Version,
}

impl Invitation {
    /// Creates an invitation from a node that is in the group.
    ///
    /// `addresses` are the node's own ones, and `tracker` is the one that it is signed in at.
    pub fn new(
        inviter: Incarnation,
        (group, order, key): (GroupName, Order, Option<GroupKey>),
        addresses: &[SocketAddr],
        tracker: Option<SocketAddr>,
    ) -> Invitation {
        let tracker = tracker.filter(|tracker| is_usable(tracker) && !tracker.ip().is_loopback());
        let addresses = most_useful(addresses);
        let mut invitation = Invitation { inviter, group, order, key, tracker, tracker_key: None, addresses };
        while !invitation.fits() {
            let fewer = invitation.addresses.len().saturating_sub(1);
            if fewer == 0 && invitation.tracker.take().is_some() {
                continue;
            }
            invitation.addresses = invitation.addresses.iter().take(fewer).copied().collect();
        }
        invitation
    }

    /// Adds the tracker's key, so that invited users need not take it on trust. Addresses matter more if room is short.
    #[must_use]
    pub fn with_tracker_key(self, key: Option<TrackerKey>) -> Invitation {
        let longer = Invitation { tracker_key: self.tracker.and(key), ..self.clone() };
        if longer.fits() { longer } else { self }
    }

    fn fits(&self) -> bool {
        self.to_string().len() <= INVITATION_MAX
    }

    /// Whether a text is meant as an invitation, however damaged it is.
    pub fn is_meant(text: &str) -> bool {
        text.get(..PREFIX.len()).is_some_and(|start| start.eq_ignore_ascii_case(PREFIX))
    }
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = vec![VERSION];
        // Encoding into memory cannot fail.
        bytes.extend(postcard::to_stdvec(self).unwrap_or_default());
        bytes.extend(checksum(&bytes));
        write!(f, "{PREFIX}{}", BASE32_NOPAD.encode(&bytes))
    }
}

impl FromStr for Invitation {
    type Err = BadInvitation;

    /// Ignores white space, because a terminal or a mail program may have broken the line.
    fn from_str(text: &str) -> Result<Invitation, BadInvitation> {
        let text = text.chars().filter(|c| !c.is_whitespace()).take(INVITATION_MAX + 1);
        let text = text.collect::<String>().to_ascii_uppercase();
        if !Invitation::is_meant(&text) {
            return Err(BadInvitation::Other);
        }
        let bytes = BASE32_NOPAD.decode(&text.as_bytes()[PREFIX.len()..]).unwrap_or_default();
        let content = bytes.split_last_chunk().filter(|(content, sum)| checksum(content) == **sum);
        match content.and_then(|(content, _)| content.split_first()) {
            Some((&VERSION, fields)) => decode(fields).ok_or(BadInvitation::Damaged),
            Some(_) => Err(BadInvitation::Version),
            None => Err(BadInvitation::Damaged),
        }
    }
}

fn decode(fields: &[u8]) -> Option<Invitation> {
    let (invitation, rest) = postcard::take_from_bytes::<Invitation>(fields).ok()?;
    let is_sound = invitation.addresses.iter().chain(&invitation.tracker).all(is_usable);
    (rest.is_empty() && is_sound).then_some(invitation)
}

/// Whether an address still leads to one node without its scope, which means nothing on another computer.
fn is_usable(address: &SocketAddr) -> bool {
    is_dialable(&SocketAddr::new(address.ip(), address.port()))
}

/// Selects a node's most useful addresses: global ones and those of its local networks, in turns.
///
/// Loopback counts only if there is nothing else, because it leads nowhere from another computer.
pub(super) fn most_useful(own: &[SocketAddr]) -> List<SocketAddr, ADDRESSES> {
    let mut own: Vec<SocketAddr> = own.iter().filter(|address| is_usable(address)).copied().collect();
    if own.iter().any(|address| !address.ip().is_loopback()) {
        own.retain(|address| !address.ip().is_loopback());
    }
    let (global, local): (Vec<_>, Vec<_>) = own.iter().copied().partition(|address| is_global(address.ip()));
    (0..own.len()).flat_map(|turn| [global.get(turn), local.get(turn)]).flatten().copied().collect()
}

/// Whether an address leads to the same node from everywhere.
fn is_global(ip: IpAddr) -> bool {
    match ip {
        // Providers and some VPNs use 100.64.0.0/10 inside their networks.
        IpAddr::V4(ip) => {
            let [first, second, ..] = ip.octets();
            !ip.is_private()
                && !ip.is_loopback()
                && !ip.is_link_local()
                && (first, second & 0xc0) != (100, 64)
        }
        IpAddr::V6(ip) => !ip.is_loopback() && !ip.is_unique_local(),
    }
}

/// Computes the CRC-16 (CCITT) of the bytes. It reveals every wrong character, and every two swapped neighbours.
fn checksum(bytes: &[u8]) -> [u8; 2] {
    let shift = |sum: u16, _| if sum & 0x8000 == 0 { sum << 1 } else { (sum << 1) ^ 0x1021 };
    let sum = bytes.iter().fold(0xffff, |sum, &byte| (0..8).fold(sum ^ (u16::from(byte) << 8), shift));
    sum.to_be_bytes()
}

#[cfg(test)]
mod tests {
    use decury::base::limits::NAME_MAX;
    use decury::base::rng::Rng;

    use super::super::secret_groups::SECRET_NAME_MAX;
    use super::*;

    const INVITER: Incarnation = Incarnation(u64::MAX);

    fn addresses(texts: &[&str]) -> Vec<SocketAddr> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    fn to_lobby(own: &[&str], tracker: Option<&str>) -> Invitation {
        let tracker = tracker.map(|tracker| tracker.parse().unwrap());
        Invitation::new(INVITER, ("lobby".parse().unwrap(), Order::Total, None), &addresses(own), tracker)
    }

    #[test]
    fn an_invitation_survives_other_case_and_broken_lines() {
        let invitation = to_lobby(&["192.0.2.7:40715", "[2001:db8::7]:40715"], Some("192.0.2.1:7400"));
        let text = invitation.to_string();
        assert!(text.starts_with("decury:") && Invitation::is_meant(&text));
        for text in [
            text.clone(),
            text.to_lowercase(),
            text.to_uppercase(),
            format!("{}\n {}\n", &text[..30], &text[30..]),
        ] {
            assert_eq!(text.parse(), Ok(invitation.clone()), "{text}");
        }
    }

    #[test]
    fn the_longest_name_leaves_room_for_at_least_one_address() {
        let own = [
            "[2001:db8:ffff:ffff:ffff:ffff:ffff:ffff]:65535",
            "[2001:db8:1::1]:65535",
            "[2001:db8:2::1]:65535",
        ];
        let tracker = Some("[2001:db8:ffff:ffff:ffff:ffff:ffff:fffe]:65535".parse().unwrap());
        let group = "x".repeat(NAME_MAX).parse().unwrap();
        let longest = Invitation::new(INVITER, (group, Order::Safe, None), &addresses(&own), tracker);
        let text = longest.to_string();
        assert!(text.len() <= INVITATION_MAX, "{} characters", text.len());
        assert_eq!(longest.addresses[..], addresses(&own[..1]));
        assert_eq!(text.parse(), Ok(longest.with_tracker_key(Some(TrackerKey([7; 32])))), "no room for it");
        assert_eq!(to_lobby(&own, None).addresses.len(), 3);
        let (group, key) = ("x".repeat(SECRET_NAME_MAX).parse().unwrap(), GroupKey::from_bytes([255; 32]));
        let secret = Invitation::new(INVITER, (group, Order::Safe, Some(key)), &addresses(&own), tracker);
        assert!(secret.to_string().len() <= INVITATION_MAX);
        assert_eq!((secret.tracker, secret.addresses.len()), (None, 1), "the address counts more");
        assert_eq!(secret.to_string().parse(), Ok(secret));
    }

    #[test]
    fn addresses_that_others_can_reach_come_first_and_loopback_only_alone() {
        for (own, chosen) in [
            (&["127.0.0.1:5"][..], &["127.0.0.1:5"][..]),
            (&["127.0.0.1:5", "10.0.0.1:5"], &["10.0.0.1:5"]),
            (
                &["192.168.0.7:5", "[fd00::1]:5", "172.17.0.1:5", "[2001:db8::7]:5", "203.0.113.9:5"],
                &["[2001:db8::7]:5", "192.168.0.7:5", "203.0.113.9:5"],
            ),
            (&["100.64.0.1:5", "[fe80::1%3]:5", "198.51.100.7:5"], &["198.51.100.7:5", "100.64.0.1:5"]),
        ] {
            assert_eq!(to_lobby(own, None).addresses[..], addresses(chosen), "{own:?}");
        }
        assert_eq!(to_lobby(&[], Some("127.0.0.1:7400")).tracker, None);
        assert_eq!(to_lobby(&[], Some("10.0.0.1:7400")).tracker, Some("10.0.0.1:7400".parse().unwrap()));
    }

    #[test]
    fn every_wrong_missing_or_swapped_character_is_noticed() {
        let text = to_lobby(&["192.0.2.7:40715"], None).to_string();
        for at in PREFIX.len()..text.len() {
            let other = if &text[at..=at] == "A" { "B" } else { "A" };
            let mut swapped = text.clone().into_bytes();
            swapped.swap(at - 1, at);
            let swapped = String::from_utf8(swapped).unwrap();
            let wrong = [format!("{}{other}{}", &text[..at], &text[at + 1..]), text[..at].to_owned()];
            for wrong in wrong.into_iter().chain((at > PREFIX.len() && swapped != text).then_some(swapped)) {
                assert_eq!(wrong.parse::<Invitation>(), Err(BadInvitation::Damaged), "{wrong}");
            }
        }
        assert_eq!("lobby".parse::<Invitation>(), Err(BadInvitation::Other));
    }

    /// Returns the text with these bytes and a valid checksum.
    fn sealed(mut bytes: Vec<u8>) -> String {
        bytes.extend(checksum(&bytes));
        format!("{PREFIX}{}", BASE32_NOPAD.encode(&bytes))
    }

    #[test]
    fn other_versions_and_useless_addresses_are_refused() {
        assert_eq!(sealed(vec![VERSION + 1, 7, 7]).parse::<Invitation>(), Err(BadInvitation::Version));
        for useless in ["224.0.0.1:9", "0.0.0.0:9", "10.0.0.1:0", "[ff02::1]:9"] {
            let invitation =
                Invitation { addresses: addresses(&[useless]).into_iter().collect(), ..to_lobby(&[], None) };
            assert_eq!(
                invitation.to_string().parse::<Invitation>(),
                Err(BadInvitation::Damaged),
                "{useless}"
            );
        }
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = Rng::from_seed(1);
        let valid = postcard::to_stdvec(&to_lobby(&["192.0.2.7:40715"], None)).unwrap();
        for _ in 0..20_000 {
            let length = rng.bits() as usize % 120;
            let noise: Vec<u8> = (0..length).map(|_| rng.bits() as u8).collect();
            let mut changed = [&[VERSION], &valid[..]].concat();
            let at = rng.bits() as usize % changed.len();
            changed[at] = rng.bits() as u8;
            for text in [String::from_utf8_lossy(&noise).into_owned(), sealed(noise), sealed(changed)] {
                if let Ok(invitation) = text.parse::<Invitation>() {
                    assert!(invitation.to_string().parse::<Invitation>().is_ok());
                }
                _ = format!("{PREFIX}{text}").parse::<Invitation>();
            }
        }
    }
}
