//! The settings of a [`Node`], and its start.

use std::net::{Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::time::Duration;

use super::background::{self, Background};
use super::{Error, Node};
use crate::base::id::UserName;
use crate::base::limits::PeerLimits;
use crate::endpoint::{Config, Endpoint};
use crate::identity::UserSecret;
use crate::io::{Driver, dialable, random_bytes};

/// The settings of a [`Node`]. Every setting has a useful default.
#[derive(Clone, Debug)]
pub struct NodeBuilder {
    name: String,
    bind: Option<String>,
    peers: Vec<String>,
    discover: bool,
    suspect_after: Option<Duration>,
    limits: PeerLimits,
    user: Option<UserSecret>,
}

impl NodeBuilder {
    pub(super) fn new(name: &str) -> NodeBuilder {
        NodeBuilder {
            name: name.to_owned(),
            bind: None,
            peers: Vec::new(),
            discover: false,
            suspect_after: None,
            limits: PeerLimits::default(),
            user: None,
        }
    }

    /// Uses this UDP address. By default, any free port on all interfaces.
    #[must_use]
    pub fn bind(mut self, address: &str) -> NodeBuilder {
        self.bind = Some(address.to_owned());
        self
    }

    /// Uses the user's lasting key, so that others recognise the user. By default, each node has a new key.
    #[must_use]
    pub fn user(mut self, secret: UserSecret) -> NodeBuilder {
        self.user = Some(secret);
        self
    }

    /// Looks for another node at this address. One node is enough to find all others.
    #[must_use]
    pub fn peer(mut self, address: &str) -> NodeBuilder {
        self.peers.push(address.to_owned());
        self
    }

    /// Looks for other nodes in the local network.
    #[must_use]
    pub fn discover(mut self) -> NodeBuilder {
        self.discover = true;
        self
    }

    /// Removes silent members from the groups after this time. By default, after two seconds.
    #[must_use]
    pub fn suspect_after(mut self, time: Duration) -> NodeBuilder {
        self.suspect_after = Some(time);
        self
    }

    /// Limits how much of this node one network or one user can take.
    #[must_use]
    pub fn limits(mut self, limits: PeerLimits) -> NodeBuilder {
        self.limits = limits;
        self
    }

    /// Opens the socket and starts the node's thread.
    pub fn start(self) -> Result<Node, Error> {
        let name = UserName::unmarked_from(&self.name)
            .map_err(|reason| Error::Name { name: self.name.clone(), reason })?;
        let bind = match &self.bind {
            Some(address) => resolve(address)?,
            None => SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), 0),
        };
        let mut driver = Driver::new()?;
        let bound = driver.bind_udp(bind).map_err(|reason| Error::Bind { address: bind, reason })?;
        let mut config = match &self.user {
            Some(user) => Config::for_user(user, name, random_bytes()?),
            None => Config::new(name, random_bytes()?),
        };
        config.addresses = dialable(bound, &[]);
        config.suspect_after = self.suspect_after.unwrap_or(config.suspect_after);
        config.limits = self.limits;
        let mut endpoint = Endpoint::new(config, driver.now());
        for peer in &self.peers {
            endpoint.add_peer(driver.now(), resolve(peer)?);
        }
        if self.discover {
            endpoint.start_announcing(driver.now());
        }
        background::start(Background::new(driver, bound, self.discover), endpoint)
    }
}

fn resolve(text: &str) -> Result<SocketAddr, Error> {
    let found = text
        .to_socket_addrs()
        .and_then(|mut found| found.next().ok_or_else(|| std::io::Error::other("the name has no address")));
    found.map_err(|reason| Error::Address { address: text.to_owned(), reason })
}
