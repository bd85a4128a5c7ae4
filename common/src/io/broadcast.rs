//! IPv4 broadcast in the networks of this machine.

use std::io;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use if_addrs::{IfAddr, Interface};

use super::denial;
use crate::base::logging;

/// The machine's networks that have a broadcast address.
#[derive(Debug, Default)]
pub(super) struct Subnets {
    used: Vec<Subnet>,
    /// Those that the node stays out of. A socket gets their broadcasts anyway.
    unused: Vec<Subnet>,
}

/// The reason why a datagram has left by no network.
#[derive(Clone, Copy, Debug)]
pub(super) enum NoBroadcast {
    /// The system keeps this program out of the local network.
    Denied,
    /// There is no such network, or sending has failed for another reason.
    Failed,
}

#[derive(Clone, Copy, Debug)]
struct Subnet {
    own: Ipv4Addr,
    mask: Ipv4Addr,
}

impl Subnets {
    /// Uses the network with the address `bound`, or the first `most` networks if that is the wildcard.
    pub(super) fn new(interfaces: &[Interface], bound: Ipv4Addr, most: usize) -> Subnets {
        let mut subnets = Subnets::default();
        for interface in interfaces {
            let IfAddr::V4(address) = &interface.addr else { continue };
            if interface.is_loopback() || interface.is_p2p() || address.prefixlen > 30 {
                continue;
            }
            let subnet = Subnet { own: address.ip, mask: address.netmask };
            if (bound.is_unspecified() || bound == subnet.own) && subnets.used.len() < most {
                subnets.used.push(subnet);
            } else {
                subnets.unused.push(subnet);
            }
        }
        subnets
    }

    /// Sends a datagram to everyone in the used networks. It is enough that it leaves by one of them.
    pub(super) fn broadcast(&self, bytes: &[u8], port: u16) -> Result<(), NoBroadcast> {
        let mut result = Err(NoBroadcast::Failed);
        for subnet in &self.used {
            match subnet.broadcast(bytes, port) {
                Ok(()) => result = Ok(()),
                Err(error) => {
                    logging::debug!("no broadcast from {}: {error}", subnet.own);
                    if result.is_err() && denial::is_likely(&error, Ipv4Addr::BROADCAST.into()) {
                        result = Err(NoBroadcast::Denied);
                    }
                }
            }
        }
        result
    }

    /// Whether a sender is in a network that the node stays out of.
    pub(super) fn is_unused(&self, sender: IpAddr) -> bool {
        let IpAddr::V4(sender) = sender else { return false };
        let has_sender = |subnet: &Subnet| sender & subnet.mask == subnet.own & subnet.mask;
        self.unused.iter().any(has_sender) && !self.used.iter().any(has_sender)
    }
}

impl Subnet {
    /// Receivers answer to the source address, and only a socket of its own sets that on every system.
    fn broadcast(self, bytes: &[u8], port: u16) -> io::Result<()> {
        let socket = UdpSocket::bind((self.own, 0))?;
        socket.set_nonblocking(true)?;
        socket.set_broadcast(true)?;
        socket.set_ttl(1)?;
        socket.send_to(bytes, (self.own | !self.mask, port)).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_is_bound_to_one_network_ignores_the_others() {
        let subnet = |own: [u8; 4]| Subnet { own: own.into(), mask: [255, 255, 255, 0].into() };
        let unused = vec![subnet([192, 0, 2, 8]), subnet([198, 51, 100, 7])];
        let subnets = Subnets { used: vec![subnet([192, 0, 2, 7])], unused };
        assert!(subnets.is_unused([198, 51, 100, 9].into()));
        assert!(!subnets.is_unused([192, 0, 2, 9].into()));
        assert!(
            !subnets.is_unused([203, 0, 113, 9].into()),
            "multicast also comes from other networks on the link"
        );
    }
}
