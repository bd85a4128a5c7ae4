//! The unit in which limits per address are counted.

use std::net::IpAddr;

/// A client's network: an IPv4 address, or the 64-bit prefix of an IPv6 address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClientNetwork(u64, bool);

impl ClientNetwork {
    pub(crate) fn of(ip: IpAddr) -> ClientNetwork {
        match ip.to_canonical() {
            IpAddr::V4(v4) => ClientNetwork(u64::from(v4.to_bits()), false),
            IpAddr::V6(v6) => ClientNetwork((v6.to_bits() >> 64) as u64, true),
        }
    }
}
