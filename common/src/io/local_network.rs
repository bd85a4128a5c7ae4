//! Sends and receives announcements in the local network by IP multicast, and by IPv4 broadcast for networks that drop it.
//!
//! There is one multicast group for each IP family, and one of them is enough. Announcements leave by each of the
//! machine's interfaces, end at the first router, and also reach all listeners on the same machine.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use mio::{Interest, Registry, Token};
use socket2::{SockRef, Socket};

use super::broadcast::{NoBroadcast, Subnets};
use super::denial;
use super::multicast_group::{
    GroupSocket, INTERFACES_MAX, Loopback, MulticastGroup, find_interfaces, no_interface,
};
use crate::base::logging;
use crate::wire::gossip::ANNOUNCEMENT_PORT as PORT;

/// The IPv4 group, of the administratively scoped block (RFC 2365).
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 68, 67);
/// The IPv6 group, of link-local scope (RFC 4291).
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0, 0, 0x4443);
/// Largest announcement that is read, in bytes.
const CALL_MAX: usize = 512;
/// Announcements that one turn reads from each socket.
const PER_TURN: usize = 64;

/// The sockets for announcements.
#[derive(Debug)]
pub struct LocalNetwork {
    families: Vec<FamilySockets>,
    registry: Registry,
    token: Token,
    /// Whether the last announcement left by no interface.
    is_stuck: bool,
}

/// The sockets for announcements over one IP family.
#[derive(Debug)]
struct FamilySockets {
    /// Address of the only interface to use, or a wildcard for all interfaces of its family.
    bound: IpAddr,
    group: MulticastGroup<Listener>,
    /// The machine's IPv4 networks, if this is that family.
    subnets: Subnets,
}

#[derive(Debug)]
struct Listener {
    socket: mio::net::UdpSocket,
    readable: bool,
}

impl LocalNetwork {
    /// Listens on the interface with the address `bound`, or on all if that is a wildcard.
    ///
    /// `[::]` stands for both IP families, of which one may be missing. Other programs on this machine may listen as
    /// well. Returns the system's error if there is no multicast.
    pub fn open(bound: IpAddr, registry: &Registry, token: Token) -> io::Result<LocalNetwork> {
        let v6 = bound.is_ipv6().then(|| FamilySockets::open(bound, registry, token));
        let has_v4 = bound.is_ipv4() || bound.is_unspecified();
        let v4_bound = if bound.is_ipv4() { bound } else { Ipv4Addr::UNSPECIFIED.into() };
        let v4 = has_v4.then(|| FamilySockets::open(v4_bound, registry, token));
        let mut families = Vec::new();
        let mut failure = no_interface();
        for opened in [v4, v6].into_iter().flatten() {
            match opened {
                Ok(family) => families.push(family),
                Err(error) => failure = error,
            }
        }
        if families.is_empty() {
            return Err(failure);
        }
        Ok(LocalNetwork { families, registry: registry.try_clone()?, token, is_stuck: false })
    }

    /// Sends an announcement on all interfaces.
    ///
    /// Returns an error if it left by none of them, but the previous one did leave. Its kind is `PermissionDenied` if the
    /// system keeps this program out of the local network.
    pub fn send(&mut self, bytes: &[u8]) -> Option<io::Error> {
        let mut sent = Err(no_interface());
        let mut is_denied = false;
        for family in &mut self.families {
            if let Err(error) = family.follow_interfaces(&self.registry, self.token) {
                logging::debug!("no announcements arrive at {}: {error}", family.bound);
            }
            sent = sent.or(family.multicast(bytes));
            match family.subnets.broadcast(bytes, PORT) {
                Ok(()) => sent = Ok(()),
                Err(NoBroadcast::Denied) => is_denied = true,
                Err(NoBroadcast::Failed) => {}
            }
        }
        // Multicast still works on loopback then, which reaches no other computer.
        if is_denied {
            sent = Err(denial::error());
        }
        let was_stuck = std::mem::replace(&mut self.is_stuck, sent.is_err());
        sent.err().filter(|_| !was_stuck)
    }

    /// Passes received announcements to `hand_over`. `is_readable` says whether the poll reported any.
    ///
    /// Returns whether there may be more.
    pub fn receive(&mut self, is_readable: bool, mut hand_over: impl FnMut(SocketAddr, &[u8])) -> bool {
        let mut more = false;
        for FamilySockets { group, subnets, .. } in &mut self.families {
            for listener in group.sockets_mut() {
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

impl FamilySockets {
    fn open(bound: IpAddr, registry: &Registry, token: Token) -> io::Result<FamilySockets> {
        let address: IpAddr = if bound.is_ipv6() { GROUP_V6.into() } else { GROUP_V4.into() };
        let group = MulticastGroup::new((address, PORT), Loopback::On);
        let mut family = FamilySockets { bound, group, subnets: Subnets::default() };
        family.follow_interfaces(registry, token)?;
        Ok(family)
    }

    /// Joins the group on the interfaces that there are now. Returns an error if that works on none.
    fn follow_interfaces(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        let mut found = find_interfaces()?;
        if let IpAddr::V4(bound) = self.bound {
            self.subnets = Subnets::new(&found, bound, INTERFACES_MAX);
        }
        found.retain(|interface| self.bound.is_unspecified() || self.bound == interface.ip());
        self.group.follow(&found, |socket| Listener::register(socket, registry, token))
    }

    fn multicast(&self, bytes: &[u8]) -> io::Result<()> {
        self.group.on_each(|listener, interface| {
            let to = self.group.aim(listener, interface)?;
            listener.socket.send_to(bytes, to).map(drop)
        })
    }
}

impl GroupSocket for Listener {
    fn options(&self) -> SockRef<'_> {
        SockRef::from(&self.socket)
    }
}

impl Listener {
    fn register(socket: Socket, registry: &Registry, token: Token) -> io::Result<Listener> {
        let mut socket = mio::net::UdpSocket::from_std(socket.into());
        registry.register(&mut socket, token, Interest::READABLE)?;
        Ok(Listener { socket, readable: true })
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
}
