//! The place from which a peer made its first contact, as far as limits are concerned.

use std::net::SocketAddr;

use crate::base::address::IpNetwork;
use crate::wire::Header;

/// The place from which a peer made its first contact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PeerOrigin {
    ThisMachine,
    Network(IpNetwork),
    /// The peer's address is unknown. Counting it for the relay's would give an attacker a share at every relay.
    Relayed,
}

impl PeerOrigin {
    pub(super) fn of(header: &Header, from: SocketAddr) -> PeerOrigin {
        match from.ip().to_canonical() {
            _ if header.hops > 0 => PeerOrigin::Relayed,
            ip if ip.is_loopback() => PeerOrigin::ThisMachine,
            ip => PeerOrigin::Network(IpNetwork::of(ip)),
        }
    }
}
