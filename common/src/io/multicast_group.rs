//! Membership in an IP multicast group on all of this computer's interfaces, which come and go.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};

use socket2::{Domain, Protocol, SockRef, Socket, Type};

use super::interfaces::Reach;

/// Interfaces on which one socket listens. Linux allows 20.
const INTERFACES_PER_SOCKET: usize = 16;
/// Interfaces in use for each IP family. Real networks come first.
pub(super) const INTERFACES_MAX: usize = 256;

/// An interface, identified as its IP family requires. Its index tells it from a former one with the same address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interface {
    V4(Ipv4Addr, Option<u32>),
    V6(u32),
}

impl Interface {
    pub(super) fn of(found: &if_addrs::Interface) -> Option<Interface> {
        match found.ip() {
            IpAddr::V4(address) => Some(Interface::V4(address, found.index)),
            IpAddr::V6(_) => found.index.map(Interface::V6),
        }
    }
}

/// Returns this computer's interfaces, real networks first.
pub(super) fn find_interfaces() -> io::Result<Vec<if_addrs::Interface>> {
    let mut found = if_addrs::get_if_addrs()?;
    found.sort_by_cached_key(Reach::of);
    Ok(found)
}

/// A socket in the form in which the group's owner reads and writes it.
pub(super) trait GroupSocket {
    fn options(&self) -> SockRef<'_>;
}

/// Whether this computer gets a copy of what it sends to the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loopback {
    On,
    Off,
}

/// The sockets that listen to one group.
#[derive(Debug)]
pub(super) struct MulticastGroup<S> {
    address: SocketAddr,
    loopback: Loopback,
    /// Each socket with the interfaces on which it is in the group.
    listeners: Vec<(S, Vec<Interface>)>,
}

impl<S: GroupSocket> MulticastGroup<S> {
    /// Creates a group without sockets. [`MulticastGroup::follow`] opens them.
    pub(super) fn new(address: impl Into<SocketAddr>, loopback: Loopback) -> MulticastGroup<S> {
        MulticastGroup { address: address.into(), loopback, listeners: Vec::new() }
    }

    /// Joins the group on those of these interfaces that have its IP family. Returns an error if that works on none.
    ///
    /// If they have changed, new sockets replace the old ones. That also leaves the group on vanished interfaces, which
    /// would count against the system's limit.
    pub(super) fn follow(
        &mut self,
        found: &[if_addrs::Interface],
        register: impl Fn(Socket) -> io::Result<S>,
    ) -> io::Result<()> {
        let of_family = found.iter().filter(|interface| interface.ip().is_ipv6() == self.address.is_ipv6());
        let mut wanted = Vec::new();
        for interface in of_family.filter_map(Interface::of) {
            if wanted.len() < INTERFACES_MAX && !wanted.contains(&interface) {
                wanted.push(interface);
            }
        }
        if !self.listeners.iter().flat_map(|(_, interfaces)| interfaces).eq(&wanted) {
            let mut listeners = Vec::new();
            for interfaces in wanted.chunks(INTERFACES_PER_SOCKET) {
                listeners.push((register(self.open_socket()?)?, interfaces.to_vec()));
            }
            self.listeners = listeners;
        }
        self.on_each(|socket, interface| self.join(socket, interface))
    }

    /// Does something on all interfaces. One on which it works is enough.
    pub(super) fn on_each(&self, action: impl Fn(&S, Interface) -> io::Result<()>) -> io::Result<()> {
        let mut result = Err(no_interface());
        for (socket, interfaces) in &self.listeners {
            for &interface in interfaces {
                result = result.or(action(socket, interface));
            }
        }
        result
    }

    pub(super) fn sockets(&self) -> impl Iterator<Item = &S> {
        self.listeners.iter().map(|(socket, _)| socket)
    }

    pub(super) fn sockets_mut(&mut self) -> impl Iterator<Item = &mut S> {
        self.listeners.iter_mut().map(|(socket, _)| socket)
    }

    /// Makes a socket send by this interface, and returns the group's address there.
    pub(super) fn aim(&self, socket: &S, interface: Interface) -> io::Result<SocketAddr> {
        match (self.address, interface) {
            (SocketAddr::V4(_), Interface::V4(own, _)) => {
                socket.options().set_multicast_if_v4(&own)?;
                Ok(self.address)
            }
            (SocketAddr::V6(group), Interface::V6(index)) => {
                socket.options().set_multicast_if_v6(index)?;
                Ok(SocketAddrV6::new(*group.ip(), group.port(), 0, index).into())
            }
            _ => Err(no_interface()),
        }
    }

    /// Joins the group on an interface, unless this socket is in it there.
    fn join(&self, socket: &S, interface: Interface) -> io::Result<()> {
        let joined = match (self.address.ip(), interface) {
            (IpAddr::V4(group), Interface::V4(own, _)) => socket.options().join_multicast_v4(&group, &own),
            (IpAddr::V6(group), Interface::V6(index)) => socket.options().join_multicast_v6(&group, index),
            _ => Err(no_interface()),
        };
        match joined {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => Ok(()),
            joined => joined,
        }
    }

    /// Binds a socket to the group's port, which other programs on this computer may share. No router forwards what it sends.
    fn open_socket(&self) -> io::Result<Socket> {
        let is_ipv6 = self.address.is_ipv6();
        let socket = Socket::new(Domain::for_address(self.address), Type::DGRAM, Some(Protocol::UDP))?;
        socket.set_nonblocking(true)?;
        socket.set_reuse_address(true)?;
        #[cfg(not(any(target_os = "solaris", target_os = "illumos", windows)))]
        socket.set_reuse_port(true)?;
        let everywhere: IpAddr = if is_ipv6 {
            socket.set_only_v6(true)?;
            socket.set_multicast_hops_v6(1)?;
            socket.set_multicast_loop_v6(self.loopback == Loopback::On)?;
            Ipv6Addr::UNSPECIFIED.into()
        } else {
            socket.set_multicast_ttl_v4(1)?;
            socket.set_multicast_loop_v4(self.loopback == Loopback::On)?;
            Ipv4Addr::UNSPECIFIED.into()
        };
        // By default, Linux also passes on what the other sockets have joined. Duplicates do no harm.
        #[cfg(target_os = "linux")]
        let _ = if is_ipv6 { socket.set_multicast_all_v6(false) } else { socket.set_multicast_all_v4(false) };
        socket.bind(&SocketAddr::new(everywhere, self.address.port()).into())?;
        Ok(socket)
    }
}

pub(super) fn no_interface() -> io::Error {
    io::Error::new(io::ErrorKind::AddrNotAvailable, "no network interface")
}
