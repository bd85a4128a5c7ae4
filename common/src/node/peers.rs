//! The peers that the application has named: addresses, and host names that are looked up in the background.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::Error;
use super::strangers::Strangers;
use crate::base::address::canonical;
use crate::base::logging;
use crate::base::time::Instant;
use crate::endpoint::Endpoint;
use crate::gossip::{HostLookups, HostName, LookupNews};
use crate::io::Resolver;
use crate::machine::Wakeup;

/// Passes the addresses of the named peers to the endpoint, as they become known.
#[derive(Debug)]
pub(super) struct NamedPeers {
    bound: SocketAddr,
    /// The addresses that were given as such.
    fixed: Vec<SocketAddr>,
    lookups: HostLookups,
    resolver: Resolver,
    strangers: Strangers,
}

impl NamedPeers {
    pub(super) fn new(bound: SocketAddr, resolver: Resolver) -> NamedPeers {
        NamedPeers {
            bound,
            fixed: Vec::new(),
            lookups: HostLookups::default(),
            resolver,
            strangers: Strangers::default(),
        }
    }

    /// Looks for a peer at `HOST:PORT`.
    pub(super) fn add(&mut self, now: Instant, endpoint: &mut Endpoint, text: &str) -> Result<(), Error> {
        match parse(text)? {
            HostName::Address(address) => {
                self.fixed.push(on_this_machine(address));
                self.look_for(now, endpoint, text, &[on_this_machine(address)]);
            }
            HostName::Name(name) if self.lookups.add(now, &name) => endpoint.expect_peers(),
            HostName::Name(name) => logging::warn!("ignoring the peer {name}: there are too many"),
        }
        Ok(())
    }

    /// Handles finished lookups, and starts those that are due.
    pub(super) fn advance(&mut self, now: Instant, endpoint: &mut Endpoint) {
        while let Some((name, found)) = self.resolver.poll() {
            match self.lookups.handle_result(now, &name, found.map_err(|error| error.to_string())) {
                Some(LookupNews::NotFound(why)) => {
                    logging::warn!("cannot find {name}, but keep trying: {why}")
                }
                Some(LookupNews::Moved { gone }) => {
                    for address in gone.into_iter().filter(|gone| !self.fixed.contains(gone)) {
                        endpoint.release_peer(now, address);
                    }
                    self.look_for(now, endpoint, &name, self.lookups.addresses(&name));
                }
                None => {}
            }
        }
        self.lookups.handle_timeout(now, |_, found| found.iter().all(|&at| endpoint.user_at(at).is_none()));
        while let Some(name) = self.lookups.poll() {
            self.resolver.look_up(name);
        }
    }

    /// Warns of each peer that answers, but shares no group with this node. Call this every few seconds.
    pub(super) fn warn_of_strangers(&mut self, now: Instant, endpoint: &Endpoint) {
        let addresses = self.fixed.iter().copied().chain(self.lookups.all_addresses());
        for stranger in self.strangers.check(now, endpoint, addresses) {
            logging::warn!("{stranger}");
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        self.lookups.poll_timeout()
    }

    /// Looks for a peer at all of its addresses that the socket can send to.
    fn look_for(&self, now: Instant, endpoint: &mut Endpoint, peer: &str, addresses: &[SocketAddr]) {
        let has_both = self.bound.ip() == Ipv6Addr::UNSPECIFIED;
        let fitting = || addresses.iter().filter(|to| has_both || to.is_ipv4() == self.bound.is_ipv4());
        if fitting().next().is_none() {
            logging::warn!("cannot reach {peer} from {}, which has another IP family", self.bound);
        }
        for &address in fitting() {
            if !endpoint.add_peer(now, address) {
                logging::warn!("ignoring the peer {address}: there are too many");
            }
        }
    }
}

fn parse(text: &str) -> Result<HostName, Error> {
    // The system also reads IPv6 addresses without brackets, and with the name of an interface.
    let is_ipv6 = text.rsplit_once(':').is_some_and(|(host, port)| {
        let ip = host.split_once('%').map_or(host, |(ip, _)| ip);
        ip.parse::<Ipv6Addr>().is_ok() && port.parse::<u16>().is_ok_and(|port| port != 0)
    });
    match text.parse() {
        Ok(host) => Ok(host),
        Err(_) if is_ipv6 => Ok(HostName::Name(text.to_owned())),
        Err(_) => {
            let reason = io::Error::new(io::ErrorKind::InvalidInput, "not a host with a port");
            Err(Error::Address { address: text.to_owned(), reason })
        }
    }
}

/// Returns the address at which this machine reaches a socket that is bound to `bound`. `[::]` has both IP families.
pub(super) fn on_this_machine(bound: SocketAddr) -> SocketAddr {
    match bound.ip().is_unspecified() {
        true => SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), bound.port()),
        false => canonical(bound),
    }
}
