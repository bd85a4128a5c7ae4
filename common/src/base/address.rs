//! IP addresses in the one form that every layer writes and compares.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use arrayvec::ArrayVec;

use super::id::Incarnation;
use super::limits::ADDRESSES_MAX;

/// The addresses at which a node may be reached.
pub type Addresses = ArrayVec<SocketAddr, ADDRESSES_MAX>;

/// Refuses a host that consists of numbers, but is no IPv4 address. Every host that a user writes passes here.
///
/// The system would make an address of it: 0.0.28.233 of the port `7401`, and 192.168.1.8 of `192.168.1.010`.
#[doc(hidden)]
pub fn check_host(host: &str) -> Result<(), &'static str> {
    let is_number = |part: &str| match part.to_ascii_lowercase().strip_prefix("0x") {
        Some(digits) => digits.bytes().all(|byte| byte.is_ascii_hexdigit()),
        None => part.bytes().all(|byte| byte.is_ascii_digit()),
    };
    if !host.is_empty() && host.split('.').all(is_number) && host.parse::<Ipv4Addr>().is_err() {
        return Err(
            "not an IP address or a host name; IPv4 has four numbers up to 255, without leading zeros",
        );
    }
    Ok(())
}

/// The unit in which limits per address are counted: an IPv4 address, or the first 64 bits of an IPv6 address.
///
/// One line usually has all IPv6 addresses behind those bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IpNetwork(IpAddr);

impl IpNetwork {
    /// Returns the network of an address.
    pub fn of(ip: IpAddr) -> IpNetwork {
        IpNetwork(match ip.to_canonical() {
            IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() & !u128::from(u64::MAX)).into(),
            ip => ip,
        })
    }
}

/// Returns the address in its canonical form: IPv4 is never written as IPv6 (`::ffff:192.0.2.7`).
///
/// A socket for both families reports its IPv4 peers in that form, and users may type it.
pub fn canonical(address: SocketAddr) -> SocketAddr {
    match address.ip().to_canonical() {
        IpAddr::V4(v4) => SocketAddr::new(v4.into(), address.port()),
        // A link-local address keeps its scope, the interface that it belongs to.
        IpAddr::V6(_) => address,
    }
}

/// The network of all outside addresses: 100::/64, which routers discard (RFC 6666). So no datagram comes from there.
const OUTSIDE: u128 = 0x0100 << 112;
/// The port of all outside addresses. It has no meaning.
const OUTSIDE_PORT: u16 = 9;

/// Returns the address that stands for a node behind an outside relay, such as a tracker.
///
/// The program takes datagrams for this address out of the endpoint's output and gives them to the relay. No other node
/// ever learns such an address.
pub fn outside_address(node: Incarnation) -> SocketAddr {
    SocketAddr::new(Ipv6Addr::from_bits(OUTSIDE | u128::from(node.0)).into(), OUTSIDE_PORT)
}

/// Returns the node that an outside address stands for, or `None` for all other addresses.
pub fn outside_node(address: &SocketAddr) -> Option<Incarnation> {
    let SocketAddr::V6(v6) = address else { return None };
    let (network, node) = (v6.ip().to_bits() >> 64, v6.ip().to_bits() as u64);
    (network == OUTSIDE >> 64).then_some(Incarnation(node))
}

/// Whether this address can belong to a single node.
pub fn is_dialable(address: &SocketAddr) -> bool {
    let is_one_host = match address {
        SocketAddr::V4(v4) => !v4.ip().is_broadcast(),
        SocketAddr::V6(v6) => !v6.ip().is_unicast_link_local() || v6.scope_id() != 0,
    };
    let ip = address.ip();
    let is_outside = outside_node(address).is_some();
    address.port() != 0 && is_one_host && !is_outside && !ip.is_unspecified() && !ip.is_multicast()
}

/// Returns the address that stands for IP multicast in the network of a member.
pub fn multicast_address(mut member: SocketAddr) -> SocketAddr {
    member.set_port(0);
    member
}

/// Whether an address stands for IP multicast. No socket has port 0.
pub fn is_multicast_address(address: &SocketAddr) -> bool {
    address.port() == 0 && outside_node(address).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ipv4_address_has_one_form() {
        for (written, shown) in [
            ("[::ffff:192.0.2.7]:9", "192.0.2.7:9"),
            ("192.0.2.7:9", "192.0.2.7:9"),
            ("[2001:db8::1]:9", "[2001:db8::1]:9"),
            ("[fe80::1%3]:9", "[fe80::1%3]:9"),
        ] {
            assert_eq!(canonical(written.parse().unwrap()).to_string(), shown);
        }
    }

    #[test]
    fn an_outside_address_stands_for_one_node() {
        for node in [Incarnation(0), Incarnation(7), Incarnation(u64::MAX)] {
            assert_eq!(outside_node(&outside_address(node)), Some(node));
        }
        for other in ["192.0.2.7:9", "[::]:9", "[::7]:9", "[100:0:0:1::7]:9"] {
            assert_eq!(outside_node(&other.parse().unwrap()), None, "{other}");
        }
    }

    #[test]
    fn a_link_local_address_needs_its_interface() {
        for (address, dialable) in [
            ("192.0.2.7:9", true),
            ("[2001:db8::1]:9", true),
            ("[fe80::1%3]:9", true),
            ("[fe80::1]:9", false),
            ("[ff02::1%3]:9", false),
            ("255.255.255.255:9", false),
            ("[::]:9", false),
            ("192.0.2.7:0", false),
            ("[100::7]:9", false),
            ("[100:0:0:1::7]:9", true),
        ] {
            assert_eq!(is_dialable(&address.parse().unwrap()), dialable, "{address}");
        }
    }
}
