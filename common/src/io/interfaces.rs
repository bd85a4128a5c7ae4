//! The addresses of this machine, and which of them are useful to other nodes.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use if_addrs::{IfAddr, Interface};
use socket2::{Domain, Socket, Type};

use crate::base::logging;

/// Internet addresses reserved for documentation. Nothing is ever sent there.
const FAR: [SocketAddr; 2] = [
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(198, 51, 100, 1)), 9),
    SocketAddr::new(IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)), 9),
];

/// How the names of tunnels begin.
const TUNNELS: [&str; 7] = ["tun", "utun", "tap", "wg", "tailscale", "zt", "ppp"];
/// Words in the names that VPN clients, mobile networks and hypervisors give their interfaces.
const NOT_NEARBY: [&str; 16] = [
    "vpn",
    "tun",
    "wireguard",
    "tailscale",
    "zerotier",
    "nordlynx",
    "mullvad",
    "proton",
    "warp",
    "ipsec",
    "wwan",
    "cellular",
    "virtualbox",
    "vmware",
    "(wsl",
    "(default switch",
];
/// How the names begin that containers and virtual machines give to their networks.
const GUEST_NETWORKS: [&str; 16] = [
    "docker", "podman", "cni", "flannel", "cali", "cilium", "kube", "weave", "lxc", "lxd", "incus", "virbr",
    "vboxnet", "vmnet", "bridge1", "mpqemu",
];

/// The nodes that can probably reach an address, from the most to the fewest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reach {
    Network,
    Tunnel,
    /// The first address of a network. A machine that is not a router has such an address on a bridge for its guests.
    Gateway,
    Guests,
    /// The interface has no link.
    Nobody,
}

impl Reach {
    /// No portable call says what kind an interface is, so this goes by conventions. A wrong guess only changes an order.
    pub(super) fn of(interface: &Interface) -> Reach {
        match Reach::guess(&interface.name, interface.ip()) {
            _ if !interface.is_oper_up() => Reach::Nobody,
            Reach::Network | Reach::Gateway if interface.is_p2p() => Reach::Tunnel,
            reach => reach,
        }
    }

    fn guess(name: &str, ip: IpAddr) -> Reach {
        let is_among = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
        let is_of_docker =
            name.strip_prefix("br-").is_some_and(|id| id.chars().all(|c| c.is_ascii_hexdigit()));
        match ip {
            _ if is_of_docker || is_among(&GUEST_NETWORKS) => Reach::Guests,
            _ if is_among(&TUNNELS) => Reach::Tunnel,
            IpAddr::V4(ip) if ip.is_private() && ip.octets()[3] == 1 => Reach::Gateway,
            IpAddr::V6(ip) if ip.is_unique_local() && ip.to_bits() as u64 == 1 => Reach::Gateway,
            _ => Reach::Network,
        }
    }
}

/// Returns the addresses at which others can reach a socket bound to `bound`, the most useful first.
///
/// For a wildcard these are the addresses of all interfaces, of both families for `[::]`; otherwise it is `bound`
/// itself. The addresses from which this machine reaches the internet come first, then those of real networks, then
/// those of tunnels, containers and virtual machines. The families alternate. Loopback addresses are returned only if the machine has no others.
pub fn reachable_at(bound: SocketAddr) -> Vec<SocketAddr> {
    if !bound.ip().is_unspecified() {
        return vec![bound];
    }
    let talks_from: Vec<IpAddr> = FAR.into_iter().filter_map(source_toward).collect();
    let own: Vec<_> = interfaces().iter().map(|interface| (interface.ip(), Reach::of(interface))).collect();
    let useful = useful(&own, &talks_from, bound.is_ipv6());
    useful.into_iter().map(|ip| SocketAddr::new(ip, bound.port())).collect()
}

/// Returns the address at which a device in the same room most likely reaches this machine, if it is in any network.
///
/// Unlike in [`reachable_at`], a tunnel comes after all real networks even if it is the route to the internet.
pub fn nearby_address(has_ipv6: bool) -> Option<IpAddr> {
    let talks_from: Vec<IpAddr> = FAR.into_iter().filter_map(source_toward).collect();
    let mut own = Vec::new();
    for interface in interfaces().iter().filter(|interface| has_ipv6 || interface.ip().is_ipv4()) {
        let name = interface.name.to_lowercase();
        let has_no_neighbours = matches!(&interface.addr, IfAddr::V4(address) if address.prefixlen >= 31);
        let mut reach = Reach::of(interface);
        if reach < Reach::Guests && (has_no_neighbours || NOT_NEARBY.iter().any(|word| name.contains(word))) {
            reach = Reach::Tunnel;
        }
        own.push((interface.ip(), reach));
    }
    nearest(&own, &talks_from)
}

fn nearest(own: &[(IpAddr, Reach)], talks_from: &[IpAddr]) -> Option<IpAddr> {
    // A link-local IPv6 address needs a zone, which browsers do not take. One of IPv4 works in a network without DHCP.
    let usable = own.iter().filter(|&&(ip, reach)| {
        reach != Reach::Nobody && !ip.is_loopback() && (ip.is_ipv4() || !is_link_local(ip))
    });
    let best = usable.min_by_key(|&&(ip, reach)| {
        // A machine that runs a hotspot is its gateway.
        let kind = if reach == Reach::Gateway { Reach::Network } else { reach };
        (kind, is_link_local(ip), ip.is_ipv6(), !talks_from.contains(&ip), reach)
    });
    best.map(|&(ip, _)| ip)
}

/// Whether a socket bound to this address can still be reached there.
pub fn is_own(ip: IpAddr) -> bool {
    let own = interfaces();
    // An empty list means that the system does not report its addresses.
    ip.is_unspecified() || ip.is_loopback() || own.is_empty() || own.iter().any(|own| own.ip() == ip)
}

fn interfaces() -> Vec<Interface> {
    if_addrs::get_if_addrs().unwrap_or_else(|error| {
        logging::warn!("cannot list this machine's addresses: {error}");
        Vec::new()
    })
}

/// Returns the source address that the system would use to send to `far`, if it has a route.
fn source_toward(far: SocketAddr) -> Option<IpAddr> {
    let socket = Socket::new(Domain::for_address(far), Type::DGRAM, None).ok()?;
    socket.connect(&far.into()).ok()?;
    Some(socket.local_addr().ok()?.as_socket()?.ip())
}

/// Sorts a machine's addresses by their use to others, and drops useless ones.
fn useful(own: &[(IpAddr, Reach)], talks_from: &[IpAddr], has_ipv6: bool) -> Vec<IpAddr> {
    // `None` sorts first.
    let own = own.iter().map(|&(ip, reach)| (ip, Some(reach)));
    let mut all: Vec<(IpAddr, Option<Reach>)> = talks_from.iter().map(|&ip| (ip, None)).chain(own).collect();
    all.retain(|&(ip, _)| (has_ipv6 || ip.is_ipv4()) && !is_link_local(ip));
    all.sort_by_key(|&(ip, reach)| (ip.is_loopback(), reach));
    let mut chosen: Vec<(IpAddr, Option<Reach>)> = Vec::new();
    for (ip, reach) in all {
        let is_last_resort = ip.is_loopback() && !chosen.is_empty();
        if !is_last_resort && !chosen.iter().any(|&(other, _)| is_same_place(other, ip)) {
            chosen.push((ip, reach));
        }
    }
    let mut turns = [0; 2];
    chosen.sort_by_cached_key(|&(ip, reach)| {
        let turn = &mut turns[usize::from(ip.is_ipv6())];
        *turn += 1;
        (reach, *turn, ip.is_ipv6())
    });
    chosen.into_iter().map(|(ip, _)| ip).collect()
}

/// Whether an address is meaningless on another machine.
fn is_link_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}

/// Whether two addresses are equivalent. In an IPv6 network a machine has several, most of them for a day.
fn is_same_place(a: IpAddr, b: IpAddr) -> bool {
    match (a, b) {
        (IpAddr::V6(a), IpAddr::V6(b)) => a.segments()[..4] == b.segments()[..4],
        (a, b) => a == b,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each of the machine's addresses may follow the name of its interface.
    fn chosen(own: &[&str], talks_from: &[&str], has_ipv6: bool) -> Vec<String> {
        let parse = |text: &&str| {
            let (name, ip) = text.split_once(' ').unwrap_or(("eth0", text));
            (ip.parse().unwrap(), Reach::guess(name, ip.parse().unwrap()))
        };
        let own: Vec<(IpAddr, Reach)> = own.iter().map(parse).collect();
        let talks_from: Vec<IpAddr> = talks_from.iter().map(|ip| parse(ip).0).collect();
        useful(&own, &talks_from, has_ipv6).iter().map(IpAddr::to_string).collect()
    }

    #[test]
    fn real_networks_come_before_tunnels_and_bridges_for_guests() {
        let own = [
            "docker0 172.17.0.1",
            "br-3f2a9c 172.18.0.5",
            "mine 10.88.0.1",
            "wg0 10.6.0.2",
            "br-lan 192.168.1.20",
            "wlan0 192.168.7.3",
        ];
        let expected = ["192.168.1.20", "192.168.7.3", "10.6.0.2", "10.88.0.1", "172.17.0.1", "172.18.0.5"];
        assert_eq!(chosen(&own, &[], true), expected);
        assert_eq!(chosen(&own, &["10.6.0.2"], true)[..2], ["10.6.0.2", "192.168.1.20"]);
    }

    #[test]
    fn the_address_that_talks_to_the_internet_comes_first_and_families_take_turns() {
        let own = [
            "127.0.0.1",
            "::1",
            "172.17.0.1",
            "172.18.0.1",
            "192.0.2.7",
            "fe80::1",
            "2001:db8:1::aaaa",
            "2001:db8:1::bbbb",
            "fd00::7",
            "169.254.3.4",
        ];
        let talks_from = ["192.0.2.7", "2001:db8:1::bbbb"];
        let both = ["192.0.2.7", "2001:db8:1::bbbb", "fd00::7", "172.17.0.1", "172.18.0.1"];
        assert_eq!(chosen(&own, &talks_from, true), both);
        assert_eq!(chosen(&own, &talks_from[..1], false), ["192.0.2.7", "172.17.0.1", "172.18.0.1"]);
    }

    #[test]
    fn a_device_in_the_room_gets_any_real_network_before_a_tunnel() {
        let worst_first = [
            ("172.17.0.1", Reach::Guests),
            ("10.8.0.2", Reach::Tunnel),
            ("169.254.3.4", Reach::Network),
            ("fd00::7", Reach::Network),
            ("10.42.0.1", Reach::Gateway),
            ("192.168.1.20", Reach::Network),
        ];
        let useless =
            [("127.0.0.1", Reach::Network), ("fe80::1", Reach::Network), ("10.0.0.7", Reach::Nobody)];
        let mut own = Vec::from(useless.map(|(ip, reach)| (ip.parse().unwrap(), reach)));
        assert_eq!(nearest(&own, &[]), None);
        for (ip, reach) in worst_first {
            own.push((ip.parse().unwrap(), reach));
            assert_eq!(nearest(&own, &["10.8.0.2".parse().unwrap()]), ip.parse().ok());
        }
    }

    #[test]
    fn loopback_stands_for_a_machine_without_a_network() {
        assert_eq!(chosen(&["127.0.0.1", "::1", "fe80::1"], &[], true), ["127.0.0.1"]);
        assert_eq!(chosen(&["127.0.0.1", "fd00::7"], &[], true), ["fd00::7"]);
    }

    #[test]
    fn a_wildcard_stands_for_addresses_with_the_same_port() {
        let addresses = reachable_at(SocketAddr::from(([0, 0, 0, 0], 7400)));
        assert!(!addresses.is_empty());
        for address in addresses {
            assert!(address.is_ipv4() && !address.ip().is_unspecified() && address.port() == 7400);
        }
    }

    #[test]
    fn any_other_address_stands_for_itself() {
        let bound = SocketAddr::from(([127, 0, 0, 1], 7400));
        assert_eq!(reachable_at(bound), [bound]);
    }

    #[test]
    fn an_address_of_another_machine_is_not_own() {
        assert!(is_own("127.0.0.1".parse().unwrap()) && is_own("::".parse().unwrap()));
        assert!(!is_own("198.51.100.7".parse().unwrap()));
    }
}
