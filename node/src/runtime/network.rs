//! The node's network access: UDP socket, own addresses, local discovery and name lookups.

use std::io::ErrorKind;
use std::net::{Ipv6Addr, SocketAddr};
use std::time::Duration;

use decury::base::address::Addresses;
use decury::base::time::Instant;
use decury::io::{Driver, LocalNetwork, Resolver, dialable, is_own};
use decury::machine::Wakeup;
use decury_engine::session::Session;
use decury_model::Program;
use decury_platform::status::print_status;
use mio::Token;

use super::error::RunError;
use crate::cli::NodeArgs;

/// The poll token of the local discovery socket.
const LOCAL_NETWORK: Token = Token(5);
/// The UDP port that `decury` tries first, so that a firewall's rule can name it.
pub(super) const USUAL_PORT: u16 = 7467;
/// Time between two checks of the machine's addresses.
const LOOK_EVERY: Duration = Duration::from_secs(2);

/// The node's network access, apart from datagrams and connections.
pub(crate) struct MachineNetwork {
    /// The UDP socket's address.
    pub(super) bound: SocketAddr,
    advertised: Vec<SocketAddr>,
    /// The addresses that this node has announced.
    pub(super) addresses: Addresses,
    look_at: Instant,
    /// Whether to try again to open local discovery, while the network does not support it.
    awaits_local: bool,
    /// Local discovery, if it is wanted and the network supports it.
    local: Option<LocalNetwork>,
    /// Whether the sockets for IP multicast are open.
    pub(super) has_multicast: bool,
    resolver: Resolver,
    /// Why the system keeps this node out of the local network, until the desktop has been told.
    denial: Option<String>,
}

impl MachineNetwork {
    /// Binds the UDP socket, if possible to the usual port or that of the `former` run, where known peers look for this node.
    pub(super) fn open(driver: &mut Driver, args: &NodeArgs, former: Option<u16>) -> Result<Self, RunError> {
        let usual = (args.program == Program::Decury && args.bind.port() == 0).then_some(USUAL_PORT);
        let mut ports = usual.into_iter().chain(former.filter(|_| args.bind.port() == 0));
        let bound = match ports.find_map(|port| driver.bind_udp(SocketAddr::new(args.bind.ip(), port)).ok()) {
            Some(bound) => bound,
            None => driver.bind_udp(args.bind).map_err(|error| RunError::Bind(args.bind, error))?,
        };
        if usual.is_some_and(|usual| usual != bound.port()) {
            print_status(&format!(
                "another program has the UDP port {USUAL_PORT}, so this one uses {}",
                bound.port()
            ));
        }
        let addresses = dialable(bound, &args.advertise);
        let awaits_local = args.program == Program::Decury && args.discover;
        let local = match args.discover {
            true if awaits_local && bound.ip().is_unspecified() && is_unplugged() => {
                print_status("this computer is in no network; others appear when it joins one");
                LocalNetwork::open(bound.ip(), driver.registry(), LOCAL_NETWORK).ok()
            }
            true => open_local(driver, bound),
            false => None,
        };
        let multicast = args.multicast.then(|| driver.open_multicast());
        if let Some(Err(error)) = &multicast {
            print_status(&format!(
                "--multicast does not work here, so each member gets its own copies: {error}"
            ));
        }
        Ok(MachineNetwork {
            has_multicast: matches!(multicast, Some(Ok(()))),
            awaits_local,
            local,
            bound,
            advertised: args.advertise.clone(),
            addresses,
            look_at: driver.now() + LOOK_EVERY,
            resolver: Resolver::new(driver.waker()),
            denial: None,
        })
    }

    /// Whether this node announces itself in the local network.
    pub(crate) fn is_discovering(&self) -> bool {
        self.local.is_some() || self.awaits_local
    }

    /// Returns when to check the machine's addresses next.
    pub(crate) fn poll_timeout(&self) -> Wakeup {
        Wakeup { at: self.look_at, reason: "network: check this computer's addresses" }
    }

    /// Processes local announcements, finished name lookups, and changes of the machine's addresses.
    pub(crate) fn receive(&mut self, driver: &mut Driver, session: &mut Session) {
        let (now, is_readable) = (driver.now(), driver.has_event(LOCAL_NETWORK));
        if let Some(local) = &mut self.local
            && local.receive(is_readable, |from, bytes| session.handle_announcement(now, from, bytes))
        {
            driver.stay_awake();
        }
        while let Some((name, found)) = self.resolver.poll() {
            session.handle_lookup(now, &name, found.map_err(|error| error.to_string()));
        }
        if self.look_at <= now {
            self.look_at = now + LOOK_EVERY;
            self.look(driver, session);
        }
    }

    /// Sends a local announcement if one is due, and starts name lookups.
    pub(crate) fn transmit(&mut self, now: Instant, session: &mut Session) {
        while let Some(name) = session.poll_lookup() {
            self.resolver.look_up(name);
        }
        while let Some(bytes) = session.poll_announcement(now) {
            if let Some(error) = self.local.as_mut().and_then(|local| local.send(&bytes))
                // A computer without a network has said so.
                && !(self.awaits_local && is_unplugged())
            {
                print_status(&format!("--discover cannot search the local network at the moment: {error}"));
                if error.kind() == ErrorKind::PermissionDenied {
                    self.denial = Some(error.to_string());
                }
            }
        }
    }

    /// Returns why the system has begun to keep this node out of the local network. Only the user can change that.
    pub(super) fn poll_denial(&mut self) -> Option<String> {
        self.denial.take()
    }

    /// Compares the machine's addresses with the announced ones.
    fn look(&mut self, driver: &mut Driver, session: &mut Session) {
        let lost = (!is_own(self.bound.ip())).then_some(self.bound);
        if lost.is_some() && !self.bind_anew(driver) {
            return;
        }
        if self.awaits_local && self.local.is_none() {
            self.local = LocalNetwork::open(self.bound.ip(), driver.registry(), LOCAL_NETWORK).ok();
        }
        let addresses = dialable(self.bound, &self.advertised);
        // A machine without a network keeps its announced addresses: they are more useful to others than loopback.
        let is_cut_off = addresses.iter().all(|address| address.ip().is_loopback());
        if lost.is_some() || (addresses != self.addresses && !is_cut_off) {
            self.addresses.clone_from(&addresses);
            session.handle_addresses(driver.now(), addresses, lost);
        }
    }

    /// Binds the socket to all addresses, since its own address is gone. Keeps the port if possible.
    fn bind_anew(&mut self, driver: &mut Driver) -> bool {
        let everywhere = |port| SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), port);
        driver.close_udp();
        let bound =
            driver.bind_udp(everywhere(self.bound.port())).or_else(|_| driver.bind_udp(everywhere(0)));
        match bound {
            Ok(bound) => self.bound = bound,
            Err(error) => {
                log::error!("lost the address {}, and cannot bind another one: {error}", self.bound);
                return false;
            }
        }
        if self.local.is_some() {
            self.local = None;
            self.local = open_local(driver, self.bound);
        }
        true
    }
}

/// Whether no link to another computer is up. One that is down may keep its address.
fn is_unplugged() -> bool {
    if_addrs::get_if_addrs().is_ok_and(|all| all.iter().all(|one| one.is_loopback() || !one.is_oper_up()))
}

/// Opens local discovery. If the network does not support it, the node logs one line and continues without it.
fn open_local(driver: &Driver, bound: SocketAddr) -> Option<LocalNetwork> {
    let opened = LocalNetwork::open(bound.ip(), driver.registry(), LOCAL_NETWORK);
    opened.map_err(|error| print_status(&format!("--discover cannot search the local network: {error}"))).ok()
}
