//! The sockets for IP multicast, of both IP families. They listen on all interfaces, and send on one.
//!
//! All groups share one multicast address, which no router forwards. Each node drops the casts for which it has no key.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use if_addrs::IfAddr;
use mio::Registry;
use mio::event::Event;

use super::clock::SystemClock;
use super::multicast_group::{Interface, Loopback, MulticastGroup, find_interfaces};
use super::token;
use super::udp::Udp;
use crate::base::address::canonical;
use crate::base::logging;
use crate::base::time::Instant;
use crate::machine::{Machine, Transmit};

/// The UDP port of casts.
const PORT: u16 = 7469;
/// The IPv4 group, of the administratively scoped block (RFC 2365).
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 68, 68);
/// The IPv6 group, of link-local scope (RFC 4291).
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0, 0, 0x4444);
/// The time after which the interfaces are read again.
const LOOK_EVERY: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct CastSockets {
    v4: MulticastGroup<Udp>,
    v6: MulticastGroup<Udp>,
    registry: Registry,
    interfaces: Vec<if_addrs::Interface>,
    look_at: Instant,
    /// The member's address that the last cast has named, and the group for which a socket is set up.
    last: Option<(SocketAddr, SocketAddr)>,
}

impl CastSockets {
    /// Opens the sockets. One IP family is enough, and so is a computer that is in no network yet.
    pub(super) fn open(now: Instant, registry: &Registry) -> io::Result<CastSockets> {
        let mut sockets = CastSockets {
            // A copy of each own cast would cost as much as a member's.
            v4: MulticastGroup::new((GROUP_V4, PORT), Loopback::Off),
            v6: MulticastGroup::new((GROUP_V6, PORT), Loopback::Off),
            registry: registry.try_clone()?,
            interfaces: Vec::new(),
            look_at: now + LOOK_EVERY,
            last: None,
        };
        match sockets.follow_interfaces() {
            Err(error) if sockets.all().next().is_none() && !sockets.interfaces.is_empty() => Err(error),
            _ => Ok(sockets),
        }
    }

    pub(super) fn handle_event(&mut self, event: &Event) {
        let group = match event.token() {
            token::CASTS_V4 => &mut self.v4,
            token::CASTS_V6 => &mut self.v6,
            _ => return,
        };
        for socket in group.sockets_mut() {
            socket.handle_event(event);
        }
    }

    pub(super) fn is_readable(&self) -> bool {
        self.all().any(Udp::is_readable)
    }

    pub(super) fn receive(&mut self, clock: &SystemClock, machine: &mut dyn Machine) {
        for socket in self.v4.sockets_mut().chain(self.v6.sockets_mut()) {
            socket.receive(clock, machine);
        }
    }

    /// Follows the interfaces now and then, also for a member that only listens.
    pub(super) fn handle_timeout(&mut self, now: Instant) {
        if self.look_at <= now {
            self.look_at = now + LOOK_EVERY;
            if let Err(error) = self.follow_interfaces() {
                logging::debug!("no IP multicast arrives: {error}");
            }
        }
    }

    /// Sends casts in the network of the member that they name. If this computer is not in it, they are lost.
    pub(super) fn send(&mut self, transmit: Transmit) {
        let member = canonical(transmit.to);
        if self.last.is_none_or(|(last, _)| last != member) {
            self.last = self.aim_at(member).map(|group| (member, group));
        }
        let group = if member.is_ipv4() { &mut self.v4 } else { &mut self.v6 };
        if let Some((socket, (_, to))) = group.sockets_mut().next().zip(self.last) {
            socket.send_to_group(Transmit { to, ..transmit });
        }
    }

    fn all(&self) -> impl Iterator<Item = &Udp> {
        self.v4.sockets().chain(self.v6.sockets())
    }

    /// Chooses the interface that leads to a member, and returns the group's address there. The first socket sends.
    fn aim_at(&self, member: SocketAddr) -> Option<SocketAddr> {
        let interface = self.interfaces.iter().find(|interface| leads_to(interface, member))?;
        let group = if member.is_ipv4() { &self.v4 } else { &self.v6 };
        group.aim(group.sockets().next()?, Interface::of(interface)?).ok()
    }

    /// Joins the groups on the interfaces that there are now. Returns an error if that works on none.
    fn follow_interfaces(&mut self) -> io::Result<()> {
        self.interfaces = find_interfaces()?;
        self.last = None;
        let v4 = self.v4.follow(&self.interfaces, |socket| Udp::of(socket, &self.registry, token::CASTS_V4));
        let v6 = self.v6.follow(&self.interfaces, |socket| Udp::of(socket, &self.registry, token::CASTS_V6));
        v6.or(v4)
    }
}

/// Whether an address is in the network of an interface.
fn leads_to(interface: &if_addrs::Interface, member: SocketAddr) -> bool {
    match (&interface.addr, member) {
        (IfAddr::V4(own), SocketAddr::V4(member)) => own.ip & own.netmask == *member.ip() & own.netmask,
        (IfAddr::V6(_), SocketAddr::V6(member)) if member.scope_id() != 0 => {
            interface.index == Some(member.scope_id())
        }
        (IfAddr::V6(own), SocketAddr::V6(member)) => own.ip & own.netmask == *member.ip() & own.netmask,
        _ => false,
    }
}
