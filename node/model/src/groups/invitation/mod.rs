//! Invitations: one text that is all one needs to join a group.
//!
//! The text is `decury:`, and then base32 of the version, the fields (postcard), a closed tracker's token and a
//! checksum. Its case does not matter. It fits a QR code that a terminal with 24 lines can show, so a long name of a
//! group leaves room for fewer addresses.

mod device_code;
mod scan;

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::str::FromStr;

use crate::translatable;
use data_encoding::BASE32_NOPAD;
use decury::base::address::is_dialable;
use decury::base::id::{GroupId, GroupName, Incarnation};
use decury::base::list::List;
use decury::identity::GroupKey;
use decury::order::Order;
use decury_tracker::protocol::token::TrackerToken;
use decury_tracker::protocol::tracker_key::TrackerKey;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{Argument, Sentence};

pub use device_code::{DeviceCode, PairingSecret};

/// The beginning of each invitation.
const PREFIX: &str = "decury:";
/// The length of the longest invitation. A QR code of version 6 holds as many capitals and digits.
pub const INVITATION_MAX: usize = 195;
/// The length of the longest name of a secret group. A longer one would leave an invitation no room for an address.
pub const SECRET_NAME_MAX: usize = 40;
/// The number of the inviter's addresses. Most computers have fewer that others can use.
const ADDRESSES: usize = 3;
/// The version of an invitation with a tracker's token.
pub const VERSION: u8 = 3;
/// The version of all others.
const WITHOUT_TOKEN: u8 = 2;

/// An invitation to a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// The node that wrote it. Its number is a hash of its key, so no other node can take its place.
    pub inviter: Incarnation,
    pub group: GroupName,
    pub order: Order,
    /// The group's key, if the group is secret.
    pub key: Option<GroupKey>,
    /// The inviter's tracker, if others can reach it.
    pub tracker: Option<SocketAddr>,
    /// That tracker's key, if it is a lasting one and there is room for it.
    pub tracker_key: Option<TrackerKey>,
    /// The inviter's addresses, the most useful first.
    pub addresses: List<SocketAddr, ADDRESSES>,
    /// The tracker's token, if it is closed. The invitation is then a secret.
    #[serde(skip)]
    pub tracker_token: Option<TrackerToken>,
}

/// The reason why a text is not a usable invitation.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum BadInvitation {
    /// The text is something else.
    #[error("expected an invitation ({PREFIX}...); to join a group by its name, use --join GROUP")]
    Other,
    /// A part is missing or wrong.
    #[error(
        "{}",
        translatable("the invitation is incomplete or has a typing error; copy all of it once more")
    )]
    Damaged,
    /// The invitation has fields that this version does not know.
    #[error(
        "{}",
        translatable(
            "the invitation comes from another version of Decury; use the same version as the inviter"
        )
    )]
    Version,
    /// The text has different invitations.
    #[error(
        "{}",
        translatable("this text has several invitations; copy only the one that you want to accept")
    )]
    Several,
    /// The text is the code for another computer of the user.
    #[error(
        "{}",
        translatable(
            "this is no invitation but a code of !device; on the new computer, start with decury 'CODE'"
        )
    )]
    Device(Box<DeviceCode>),
}

impl Invitation {
    /// Returns the id that the group has had at the time.
    pub(crate) fn group_id(&self) -> GroupId {
        self.key.map_or_else(|| GroupId::of(self.group, self.order), |key| key.group(self.order))
    }

    /// Creates an invitation from a node that is in the group.
    ///
    /// `addresses` are the node's own ones, and `tracker` is the one that it uses, even if that is out of reach now.
    pub fn new(
        inviter: Incarnation,
        (group, order, key): (GroupName, Order, Option<GroupKey>),
        addresses: &[SocketAddr],
        tracker: Option<SocketAddr>,
    ) -> Invitation {
        let tracker = tracker.filter(|tracker| is_usable(tracker) && !tracker.ip().is_loopback());
        let addresses = most_useful(addresses);
        let mut invitation = Invitation {
            inviter,
            group,
            order,
            key,
            tracker,
            tracker_key: None,
            addresses,
            tracker_token: None,
        };
        while !invitation.fits() {
            let fewer = invitation.addresses.len().saturating_sub(1);
            if fewer == 0 && invitation.tracker.take().is_some() {
                continue;
            }
            invitation.addresses = invitation.addresses.iter().take(fewer).copied().collect();
        }
        invitation
    }

    /// Adds the token of a closed tracker, in place of all addresses but one if room is short.
    ///
    /// If that is not enough, the tracker is left out: it would refuse the invited user.
    #[must_use]
    pub fn with_tracker_token(self, token: Option<TrackerToken>) -> Invitation {
        let mut longer = Invitation { tracker_token: self.tracker.and(token), ..self.clone() };
        while !longer.fits() && longer.addresses.len() > 1 {
            longer.addresses = longer.addresses.iter().take(longer.addresses.len() - 1).copied().collect();
        }
        if longer.fits() { longer } else { Invitation { tracker: None, tracker_key: None, ..self } }
    }

    /// Returns the tracker's address with its token, if it is closed.
    pub fn closed_tracker(&self) -> Option<(SocketAddr, TrackerToken)> {
        self.tracker.zip(self.tracker_token)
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

    /// Finds everything in a text that is meant as an invitation, however damaged it is, each with its bytes' range.
    ///
    /// An invitation may be quoted or broken into lines, and may have lost its prefix. Its checksum shows where it ends.
    pub fn find_all(text: &str) -> impl Iterator<Item = (Range<usize>, Result<Invitation, BadInvitation>)> {
        scan::Scanner::new(text)
    }

    /// Whether only programs on the inviter's computer can use it.
    pub fn is_local(&self) -> bool {
        self.tracker.is_none() && self.addresses.iter().all(|address| address.ip().is_loopback())
    }
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = vec![if self.tracker_token.is_some() { VERSION } else { WITHOUT_TOKEN }];
        // Encoding into memory cannot fail.
        bytes.extend(postcard::to_stdvec(self).unwrap_or_default());
        bytes.extend(self.tracker_token.into_iter().flat_map(TrackerToken::to_bytes));
        write_code(f, bytes)
    }
}

/// Writes a version and its fields as text.
fn write_code(f: &mut fmt::Formatter<'_>, mut bytes: Vec<u8>) -> fmt::Result {
    bytes.extend(checksum(&bytes));
    write!(f, "{PREFIX}{}", BASE32_NOPAD.encode(&bytes))
}

impl FromStr for Invitation {
    type Err = BadInvitation;

    /// Finds the one invitation in a text, as mail and chat programs deliver it.
    fn from_str(text: &str) -> Result<Invitation, BadInvitation> {
        let mut best = Err(BadInvitation::Other);
        for (_, next) in Invitation::find_all(text) {
            best = match (best, next) {
                (Ok(first), Ok(second)) if first != second => return Err(BadInvitation::Several),
                (best @ Ok(_), _)
                | (best @ Err(BadInvitation::Version | BadInvitation::Device(_)), Err(_)) => best,
                (Err(_), next) => next,
            };
        }
        best
    }
}

/// Decodes the capitals after the prefix. Returns `None` if they are not a whole invitation.
fn unseal(base32: &[u8]) -> Option<Result<Invitation, BadInvitation>> {
    let bytes = BASE32_NOPAD.decode(base32).ok()?;
    let (content, _) = bytes.split_last_chunk().filter(|(content, sum)| checksum(content) == **sum)?;
    match content.split_first()? {
        (&WITHOUT_TOKEN, fields) => decode(fields).map(Ok),
        (&VERSION, rest) => {
            let (fields, token) = rest.split_last_chunk()?;
            let invitation = decode(fields).filter(|invitation| invitation.tracker.is_some())?;
            Some(Ok(Invitation { tracker_token: Some(TrackerToken::from_bytes(*token)), ..invitation }))
        }
        (&device_code::VERSION, fields) => {
            let code = DeviceCode::decode(fields).map(Box::new);
            Some(Err(code.map_or(BadInvitation::Version, BadInvitation::Device)))
        }
        _ => Some(Err(BadInvitation::Version)),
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
pub fn most_useful(own: &[SocketAddr]) -> List<SocketAddr, ADDRESSES> {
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

impl Argument for BadInvitation {
    fn to_sentence(&self) -> Sentence {
        Sentence::words(self)
    }
}

#[cfg(test)]
mod tests;
