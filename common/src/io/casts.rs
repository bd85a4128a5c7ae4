//! The sockets for IP multicast, one for each IP family. They listen on all interfaces, and send on one.
//!
//! All groups share one multicast address, which no router forwards. Each node drops the casts for which it has no key.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::time::Duration;

use if_addrs::{IfAddr, Interface};
use mio::Registry;
use mio::event::Event;
use socket2::{Domain, Protocol, Socket, Type};

use super::clock::SystemClock;
use super::interfaces::Reach;
use super::token;
use super::udp::Udp;
use crate::base::address::canonical;
use crate::base::time::Instant;
use crate::machine::{Machine, Transmit};

/// The UDP port of casts.
const PORT: u16 = 7469;
/// The IPv4 group, of the administratively scoped block (RFC 2365).
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 68, 68);
/// The IPv6 group, of link-local scope (RFC 4291).
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0, 0, 0x4444);
/// The time after which the interfaces are read again before a cast.
const LOOK_EVERY: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct CastSockets {
    v4: Option<Udp>,
    v6: Option<Udp>,
    interfaces: Vec<Interface>,
    look_at: Instant,
    /// The member's address that the last cast has named, and the group for which a socket is set up.
    last: Option<(SocketAddr, SocketAddr)>,
}

impl CastSockets {
    /// Opens the sockets. One IP family is enough.
    pub(super) fn open(now: Instant, registry: &Registry) -> io::Result<CastSockets> {
        let v4 = listen(Ipv4Addr::UNSPECIFIED.into())
            .and_then(|socket| Udp::of(socket, registry, token::CASTS_V4));
        let v6 = listen(Ipv6Addr::UNSPECIFIED.into())
            .and_then(|socket| Udp::of(socket, registry, token::CASTS_V6));
        let (v4, v6) = match (v4, v6) {
            (Err(error), Err(_)) => return Err(error),
            (v4, v6) => (v4.ok(), v6.ok()),
        };
        let mut sockets = CastSockets { v4, v6, interfaces: Vec::new(), look_at: now, last: None };
        sockets.follow_interfaces(now);
        Ok(sockets)
    }

    pub(super) fn handle_event(&mut self, event: &Event) {
        let socket = match event.token() {
            token::CASTS_V4 => &mut self.v4,
            token::CASTS_V6 => &mut self.v6,
            _ => return,
        };
        if let Some(socket) = socket {
            socket.handle_event(event);
        }
    }

    pub(super) fn is_readable(&self) -> bool {
        [&self.v4, &self.v6].into_iter().flatten().any(Udp::is_readable)
    }

    pub(super) fn receive(&mut self, clock: &SystemClock, machine: &mut dyn Machine) {
        for socket in [&mut self.v4, &mut self.v6].into_iter().flatten() {
            socket.receive(clock, machine);
        }
    }

    /// Sends casts in the network of the member that they name. If this computer is not in it, they are lost.
    pub(super) fn send(&mut self, now: Instant, transmit: Transmit) {
        if self.look_at <= now {
            self.follow_interfaces(now);
        }
        let member = canonical(transmit.to);
        if self.last.is_none_or(|(last, _)| last != member) {
            self.last = self.aim_at(member).map(|group| (member, group));
        }
        let socket = if member.is_ipv4() { &mut self.v4 } else { &mut self.v6 };
        if let Some((socket, (_, to))) = socket.as_mut().zip(self.last) {
            socket.send_to_group(Transmit { to, ..transmit });
        }
    }

    /// Chooses the interface that leads to a member, and returns the group's address there.
    fn aim_at(&self, member: SocketAddr) -> Option<SocketAddr> {
        let interface = self.interfaces.iter().find(|interface| leads_to(interface, member))?;
        match interface.ip() {
            IpAddr::V4(own) => {
                self.v4.as_ref()?.options().set_multicast_if_v4(&own).ok()?;
                Some((GROUP_V4, PORT).into())
            }
            IpAddr::V6(_) => {
                self.v6.as_ref()?.options().set_multicast_if_v6(interface.index?).ok()?;
                Some(SocketAddrV6::new(GROUP_V6, PORT, 0, interface.index?).into())
            }
        }
    }

    /// Joins the groups on new interfaces. A system allows only so many, so real networks come first.
    fn follow_interfaces(&mut self, now: Instant) {
        self.look_at = now + LOOK_EVERY;
        let Ok(mut found) = if_addrs::get_if_addrs() else { return };
        found.sort_by_cached_key(Reach::of);
        for interface in found.iter().filter(|interface| !self.interfaces.contains(interface)) {
            let joined = match (interface.ip(), &self.v4, &self.v6, interface.index) {
                (IpAddr::V4(own), Some(socket), _, _) => socket.options().join_multicast_v4(&GROUP_V4, &own),
                (IpAddr::V6(_), _, Some(socket), Some(index)) => {
                    socket.options().join_multicast_v6(&GROUP_V6, index)
                }
                _ => Ok(()),
            };
            if let Some(error) = joined.err().filter(|error| error.kind() != io::ErrorKind::AddrInUse) {
                log::debug!("no IP multicast arrives at {}: {error}", interface.ip());
            }
        }
        (self.interfaces, self.last) = (found, None);
    }
}

/// Whether an address is in the network of an interface.
fn leads_to(interface: &Interface, member: SocketAddr) -> bool {
    match (&interface.addr, member) {
        (IfAddr::V4(own), SocketAddr::V4(member)) => own.ip & own.netmask == *member.ip() & own.netmask,
        (IfAddr::V6(_), SocketAddr::V6(member)) if member.scope_id() != 0 => {
            interface.index == Some(member.scope_id())
        }
        (IfAddr::V6(own), SocketAddr::V6(member)) => own.ip & own.netmask == *member.ip() & own.netmask,
        _ => false,
    }
}

/// Binds a socket to the port of casts, which other nodes on this computer may share.
fn listen(everywhere: IpAddr) -> io::Result<Socket> {
    let address = SocketAddr::new(everywhere, PORT);
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    socket.set_nonblocking(true)?;
    socket.set_reuse_address(true)?;
    #[cfg(not(any(target_os = "solaris", target_os = "illumos", windows)))]
    socket.set_reuse_port(true)?;
    // A copy of each own cast would cost as much as a member's.
    if everywhere.is_ipv6() {
        socket.set_only_v6(true)?;
        socket.set_multicast_hops_v6(1)?;
        socket.set_multicast_loop_v6(false)?;
    } else {
        socket.set_multicast_ttl_v4(1)?;
        socket.set_multicast_loop_v4(false)?;
    }
    socket.bind(&address.into())?;
    Ok(socket)
}
