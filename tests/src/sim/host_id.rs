//! The number of a simulated host, and its address.

use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};

use serde::{Deserialize, Serialize};

/// A host's number, starting at 0. It is shown, and used as the user's name there, as `n0`, `n1`, ...
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostId(pub usize);

impl HostId {
    /// Returns the address of the host's UDP socket.
    pub fn address(self) -> SocketAddr {
        let low = u8::try_from(self.0 + 1).unwrap_or(u8::MAX);
        SocketAddr::from((Ipv4Addr::new(10, 0, 0, low), 4000))
    }

    /// Returns the host whose UDP socket has this address.
    pub fn at(address: SocketAddr) -> Option<HostId> {
        match address {
            SocketAddr::V4(v4) => {
                let [a, b, c, low] = v4.ip().octets();
                ([a, b, c] == [10, 0, 0] && low > 0).then(|| HostId(usize::from(low) - 1))
            }
            SocketAddr::V6(_) => None,
        }
    }
}

impl fmt::Display for HostId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

impl fmt::Debug for HostId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_names_its_host() {
        for number in [0, 1, 9, 30] {
            assert_eq!(HostId::at(HostId(number).address()), Some(HostId(number)));
        }
    }
}
