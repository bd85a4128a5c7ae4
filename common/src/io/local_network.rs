//! Sends and receives announcements in the local network by IP multicast, and by IPv4 broadcast for networks that drop it.
//!
//! There is one multicast group for each IP family, and one of them is enough. Announcements leave by each of the
//! machine's interfaces, end at the first router, and also reach all listeners on the same machine.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};

use mio::{Interest, Registry, Token};
use socket2::{Domain, Protocol, SockRef, Socket, Type};

use super::broadcast::Subnets;
use super::interfaces::Reach;
use crate::wire::gossip::ANNOUNCEMENT_PORT as PORT;

/// The IPv4 group, of the administratively scoped block (RFC 2365).
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 68, 67);
/// The IPv6 group, of link-local scope (RFC 4291).
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0, 0, 0x4443);
/// Largest announcement that is read, in bytes.
const CALL_MAX: usize = 512;
/// Announcements that one turn reads from each socket.
const PER_TURN: usize = 64;
/// Interfaces on which one socket listens. Linux allows 20.
const INTERFACES_PER_SOCKET: usize = 16;
/// Interfaces in use for each IP family. Real networks come first.
const INTERFACES_MAX: usize = 256;

/// The sockets for announcements.
#[derive(Debug)]
pub struct LocalNetwork {
    groups: Vec<MulticastGroup>,
    registry: Registry,
    token: Token,
    /// Whether the last announcement left by no interface.
    is_stuck: bool,
}

/// The sockets for announcements over one IP family.
#[derive(Debug)]
struct MulticastGroup {
    /// Address of the only interface to use, or a wildcard for all interfaces of its family.
    bound: IpAddr,
    listeners: Vec<MulticastSocket>,
    /// The machine's IPv4 networks, if this is that family.
    subnets: Subnets,
}

/// A socket, and the interfaces on which it is in the group.
#[derive(Debug)]
struct MulticastSocket {
    socket: mio::net::UdpSocket,
    interfaces: Vec<Interface>,
    readable: bool,
}

/// An interface, identified as its IP family requires. Its index tells it from a former one with the same address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Interface {
    V4(Ipv4Addr, Option<u32>),
    V6(u32),
}

impl LocalNetwork {
    /// Listens on the interface with the address `bound`, or on all if that is a wildcard.
    ///
    /// `[::]` stands for both IP families, of which one may be missing. Other programs on this machine may listen as
    /// well. Returns the system's error if there is no multicast.
    pub fn open(bound: IpAddr, registry: &Registry, token: Token) -> io::Result<LocalNetwork> {
        let v6 = bound.is_ipv6().then(|| MulticastGroup::open(bound, registry, token));
        let has_v4 = bound.is_ipv4() || bound.is_unspecified();
        let v4_bound = if bound.is_ipv4() { bound } else { Ipv4Addr::UNSPECIFIED.into() };
        let v4 = has_v4.then(|| MulticastGroup::open(v4_bound, registry, token));
        let mut groups = Vec::new();
        let mut failure = no_interface();
        for opened in [v4, v6].into_iter().flatten() {
            match opened {
                Ok(group) => groups.push(group),
                Err(error) => failure = error,
            }
        }
        if groups.is_empty() {
            return Err(failure);
        }
        Ok(LocalNetwork { groups, registry: registry.try_clone()?, token, is_stuck: false })
    }

    /// Sends an announcement on all interfaces.
    ///
    /// Returns an error if it left by none of them, but the previous one did leave.
    pub fn send(&mut self, bytes: &[u8]) -> Option<io::Error> {
        let sent = self.groups.iter_mut().map(|group| {
            if let Err(error) = group.follow_interfaces(&self.registry, self.token) {
                log::debug!("no announcements arrive at {}: {error}", group.bound);
            }
            group.send(bytes)
        });
        let sent = sent.reduce(Result::or);
        let sent = sent.unwrap_or_else(|| Err(no_interface()));
        let was_stuck = std::mem::replace(&mut self.is_stuck, sent.is_err());
        sent.err().filter(|_| !was_stuck)
    }

    /// Passes received announcements to `hand_over`. `is_readable` says whether the poll reported any.
    ///
    /// Returns whether there may be more.
    pub fn receive(&mut self, is_readable: bool, mut hand_over: impl FnMut(SocketAddr, &[u8])) -> bool {
        let mut more = false;
        for MulticastGroup { listeners, subnets, .. } in &mut self.groups {
            for listener in listeners {
                listener.readable |= is_readable;
                more |= listener.receive(&mut |from, bytes| {
                    if !subnets.is_unused(from.ip()) {
                        hand_over(from, bytes);
                    }
                });
            }
        }
        more
    }
}

impl MulticastGroup {
    fn open(bound: IpAddr, registry: &Registry, token: Token) -> io::Result<MulticastGroup> {
        let mut group = MulticastGroup { bound, listeners: Vec::new(), subnets: Subnets::default() };
        group.follow_interfaces(registry, token)?;
        Ok(group)
    }

    /// Joins the group on the interfaces that there are now. Returns an error if that works on none.
    ///
    /// If they have changed, new sockets replace the old ones. That also leaves the group on vanished interfaces, which
    /// would count against the system's limit.
    fn follow_interfaces(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        let mut found = if_addrs::get_if_addrs()?;
        found.sort_by_cached_key(Reach::of);
        if let IpAddr::V4(bound) = self.bound {
            self.subnets = Subnets::new(&found, bound, INTERFACES_MAX);
        }
        let interfaces = self.interfaces(found);
        if !self.listeners.iter().flat_map(|listener| &listener.interfaces).eq(&interfaces) {
            let open =
                |some: &[Interface]| MulticastSocket::open(self.bound.is_ipv6(), some, registry, token);
            self.listeners = interfaces.chunks(INTERFACES_PER_SOCKET).map(open).collect::<io::Result<_>>()?;
        }
        self.on_each(MulticastSocket::join)
    }

    fn send(&self, bytes: &[u8]) -> io::Result<()> {
        let multicast = self.on_each(|listener, interface| listener.send_by(interface, bytes));
        if self.subnets.broadcast(bytes, PORT) { Ok(()) } else { multicast }
    }

    /// Does something on all interfaces. One on which it works is enough.
    fn on_each(&self, action: impl Fn(&MulticastSocket, Interface) -> io::Result<()>) -> io::Result<()> {
        let all = self.listeners.iter().flat_map(|one| one.interfaces.iter().map(|&at| action(one, at)));
        all.reduce(Result::or).unwrap_or_else(|| Err(no_interface()))
    }

    /// Returns the interfaces to use, without duplicates.
    fn interfaces(&self, mut found: Vec<if_addrs::Interface>) -> Vec<Interface> {
        found.retain(|interface| {
            let ip = interface.ip();
            ip.is_ipv6() == self.bound.is_ipv6() && (self.bound.is_unspecified() || self.bound == ip)
        });
        let mut all = Vec::new();
        for interface in found {
            let named = match interface.ip() {
                IpAddr::V4(address) => Some(Interface::V4(address, interface.index)),
                IpAddr::V6(_) => interface.index.map(Interface::V6),
            };
            all.extend(named.filter(|named| all.len() < INTERFACES_MAX && !all.contains(named)));
        }
        all
    }
}

impl MulticastSocket {
    fn open(
        is_ipv6: bool,
        interfaces: &[Interface],
        registry: &Registry,
        token: Token,
    ) -> io::Result<MulticastSocket> {
        let domain = if is_ipv6 { Domain::IPV6 } else { Domain::IPV4 };
        let socket = Socket::new(domain, Type::DGRAM, Some(Protocol::UDP))?;
        socket.set_nonblocking(true)?;
        socket.set_reuse_address(true)?;
        #[cfg(not(any(target_os = "solaris", target_os = "illumos", windows)))]
        socket.set_reuse_port(true)?;
        let everywhere: IpAddr = if is_ipv6 {
            socket.set_only_v6(true)?;
            socket.set_multicast_hops_v6(1)?;
            socket.set_multicast_loop_v6(true)?;
            Ipv6Addr::UNSPECIFIED.into()
        } else {
            socket.set_multicast_ttl_v4(1)?;
            socket.set_multicast_loop_v4(true)?;
            Ipv4Addr::UNSPECIFIED.into()
        };
        // By default, Linux also passes on what the other sockets have joined. Duplicates do no harm.
        #[cfg(target_os = "linux")]
        let _ = if is_ipv6 { socket.set_multicast_all_v6(false) } else { socket.set_multicast_all_v4(false) };
        socket.bind(&SocketAddr::new(everywhere, PORT).into())?;
        let mut socket = mio::net::UdpSocket::from_std(socket.into());
        registry.register(&mut socket, token, Interest::READABLE)?;
        Ok(MulticastSocket { socket, interfaces: interfaces.to_vec(), readable: true })
    }

    fn send_by(&self, interface: Interface, bytes: &[u8]) -> io::Result<()> {
        let socket = SockRef::from(&self.socket);
        let to: SocketAddr = match interface {
            Interface::V4(address, _) => {
                socket.set_multicast_if_v4(&address)?;
                (GROUP_V4, PORT).into()
            }
            Interface::V6(index) => {
                socket.set_multicast_if_v6(index)?;
                SocketAddrV6::new(GROUP_V6, PORT, 0, index).into()
            }
        };
        self.socket.send_to(bytes, to).map(|_| ())
    }

    fn receive(&mut self, hand_over: &mut impl FnMut(SocketAddr, &[u8])) -> bool {
        let (mut buffer, mut has_read) = ([0; CALL_MAX], false);
        for _ in 0..PER_TURN {
            if !self.readable {
                break;
            }
            match self.socket.recv_from(&mut buffer) {
                Ok((length, from)) => {
                    hand_over(from, &buffer[..length]);
                    has_read = true;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.readable = false,
                // On Windows a long datagram is an error, and no event comes before `WouldBlock`.
                Err(_) => {}
            }
        }
        // A socket that always fails must not keep the loop awake.
        self.readable && has_read
    }

    /// Joins the group on an interface, unless this socket is in it there.
    fn join(&self, interface: Interface) -> io::Result<()> {
        let socket = SockRef::from(&self.socket);
        let joined = match interface {
            Interface::V4(address, _) => socket.join_multicast_v4(&GROUP_V4, &address),
            Interface::V6(index) => socket.join_multicast_v6(&GROUP_V6, index),
        };
        joined.or_else(|error| if error.kind() == io::ErrorKind::AddrInUse { Ok(()) } else { Err(error) })
    }
}

fn no_interface() -> io::Error {
    io::Error::new(io::ErrorKind::AddrNotAvailable, "no network interface")
}
