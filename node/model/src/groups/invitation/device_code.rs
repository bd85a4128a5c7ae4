//! The code that `!device` shows. It is written like an invitation, with a version of its own.

use std::fmt;
use std::net::SocketAddr;
use std::str::FromStr;

use decury::base::id::{Incarnation, UserName};
use decury::base::list::List;
use serde::{Deserialize, Serialize};

use super::{ADDRESSES, BadInvitation, INVITATION_MAX, Invitation, is_usable, most_useful, write_code};
use crate::translatable;

/// The first byte of a code.
pub(super) const VERSION: u8 = 4;

/// What only the holder of a code knows.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairingSecret(pub [u8; 16]);

impl fmt::Debug for PairingSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PairingSecret")
    }
}

/// All that a new computer needs to ask a running node for its user's key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceCode {
    /// The node. Its number is a hash of its key, so no other node can take its place.
    pub node: Incarnation,
    pub name: UserName,
    /// Its addresses, the most useful first.
    pub addresses: List<SocketAddr, ADDRESSES>,
    /// The secret that the new computer must show.
    pub secret: PairingSecret,
}

impl DeviceCode {
    /// What a page says about a text that is no such code.
    pub const ADVICE: &str = translatable(
        "this is not the code of another computer; copy all of what “Add a computer” shows there",
    );

    /// Creates a code with as many of the addresses as fit.
    pub fn new(node: Incarnation, name: UserName, own: &[SocketAddr], secret: PairingSecret) -> DeviceCode {
        let mut code = DeviceCode { node, name, addresses: most_useful(own), secret };
        while code.to_string().len() > INVITATION_MAX {
            code.addresses = code.addresses.iter().take(code.addresses.len() - 1).copied().collect();
        }
        code
    }

    pub(super) fn decode(fields: &[u8]) -> Option<DeviceCode> {
        let (code, rest) = postcard::take_from_bytes::<DeviceCode>(fields).ok()?;
        let is_sound = code.addresses.iter().all(is_usable) && !code.name.is_marked();
        (rest.is_empty() && is_sound).then_some(code)
    }
}

impl fmt::Display for DeviceCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Encoding into memory cannot fail.
        write_code(f, postcard::to_extend(self, vec![VERSION]).unwrap_or_default())
    }
}

impl FromStr for DeviceCode {
    type Err = BadInvitation;

    fn from_str(text: &str) -> Result<DeviceCode, BadInvitation> {
        match text.parse::<Invitation>() {
            Err(BadInvitation::Device(code)) => Ok(*code),
            Err(bad) => Err(bad),
            Ok(_) => Err(BadInvitation::Other),
        }
    }
}
