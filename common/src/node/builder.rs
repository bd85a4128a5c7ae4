//! The settings of a [`Node`], and its start.

use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, RwLock};
use std::time::Duration;

use super::background::Background;
use super::limits::INBOX_FRAGMENTS;
use super::log_thread;
use super::peers::NamedPeers;
use super::queues::Queues;
use super::shared::SharedNode;
use super::{Error, Node, Running, key_file};
use crate::base::address::canonical;
use crate::base::id::UserName;
use crate::base::limits::{ADDRESSES_MAX, PeerLimits};
use crate::base::logging;
use crate::base::time::Instant;
use crate::endpoint::{Config, Endpoint};
use crate::identity::UserSecret;
use crate::io::{Driver, LookUp, Resolver, ask_system, dialable, random_bytes};

/// The settings of a [`Node`]. Every setting has a useful default.
#[derive(Clone, Debug)]
pub struct NodeBuilder {
    name: String,
    bind: Option<String>,
    advertised: Vec<String>,
    peers: Vec<String>,
    discover: bool,
    multicast: bool,
    suspect_after: Option<Duration>,
    rests: bool,
    limits: PeerLimits,
    key: Key,
    look_up: LookUp,
}

/// Where a node gets its user's key.
#[derive(Clone, Debug)]
enum Key {
    New,
    Given(UserSecret),
    File(PathBuf),
}

impl NodeBuilder {
    pub(super) fn new(name: &str) -> NodeBuilder {
        NodeBuilder {
            name: name.to_owned(),
            bind: None,
            advertised: Vec::new(),
            peers: Vec::new(),
            discover: false,
            multicast: false,
            suspect_after: None,
            rests: false,
            limits: PeerLimits::default(),
            key: Key::New,
            look_up: ask_system,
        }
    }

    /// Uses this UDP address. By default, any free port on all interfaces.
    #[must_use]
    pub fn bind(mut self, address: &str) -> NodeBuilder {
        self.bind = Some(address.to_owned());
        self
    }

    /// Tells other nodes to reach this one at `HOST` or `HOST:PORT`, in place of the machine's own addresses.
    ///
    /// Use it behind a forwarded port, or in a container. Without a port, the socket's counts. A host name is looked up once, at
    /// the start. Repeat it for up to eight addresses.
    #[must_use]
    pub fn advertise(mut self, address: &str) -> NodeBuilder {
        self.advertised.push(address.to_owned());
        self
    }

    /// Uses the user's lasting key, so that others recognise the user. By default, each node has a new key.
    #[must_use]
    pub fn user(mut self, secret: UserSecret) -> NodeBuilder {
        self.key = Key::Given(secret);
        self
    }

    /// Keeps the user's key in this file, which the first start creates. Only its owner can read it.
    ///
    /// Give this to each program that talks with people, because the messenger warns them when a name returns with another key.
    /// The file has the 32 bytes that [`UserSecret::from_bytes`] takes.
    #[must_use]
    pub fn key_file(mut self, path: impl Into<PathBuf>) -> NodeBuilder {
        self.key = Key::File(path.into());
        self
    }

    /// Looks for another node at `HOST:PORT`. One node is enough to find all others.
    ///
    /// A host name is looked up in the background, and again every five seconds while no node answers there. So it need
    /// not exist yet. All its addresses are tried that fit the IP family of the node's socket, 64 for all peers together.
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

    /// Sends each message once, by IP multicast, to all members that have this option too and prove to receive it.
    ///
    /// The others, and all repairs, are served one by one as usual. It uses UDP port 7469, and pays in wired networks.
    #[must_use]
    pub fn multicast(mut self) -> NodeBuilder {
        self.multicast = true;
        self
    }

    /// Removes silent members from the groups after this time. By default, after two seconds.
    ///
    /// The time counts as at least 10 ms, and at most a day. It allows round trips of three quarters of it. If no peer is that
    /// quick, the node waits for ten round trips instead, up to 30 s.
    #[must_use]
    pub fn suspect_after(mut self, time: Duration) -> NodeBuilder {
        self.suspect_after = Some(time);
        self
    }

    /// Makes silence free: heartbeats go only to members that owe an answer, besides a keepalive every 20 s.
    ///
    /// A crash in a silent group then shows within a minute, and after the usual time once a member sends. For a slow member,
    /// that time grows to ten round trips, up to 30 s. A [`Replica`](crate::Replica) rests too, while no one uses it or asks for
    /// its status.
    #[must_use]
    pub fn rest_when_idle(mut self) -> NodeBuilder {
        self.rests = true;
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
        let advertised = self.advertised_addresses()?;
        let mut driver = Driver::new()?;
        let (asked, bound) = self.open_socket(&mut driver)?;
        let mut config = match &self.key {
            Key::New => Config::new(name, random_bytes()?),
            Key::Given(user) => Config::for_user(user, name, random_bytes()?),
            Key::File(path) => Config::for_user(&key_file::read_or_create(path)?, name, random_bytes()?),
        };
        config.addresses = dialable(bound, &advertised);
        config.suspect_after = self.suspect_after.unwrap_or(config.suspect_after);
        config.limits = self.limits;
        config.deliveries -= INBOX_FRAGMENTS;
        let now = driver.now();
        let mut endpoint = Endpoint::new(config, now);
        endpoint.show_clock(now, driver.clock().unix_micros(Instant::ZERO));
        endpoint.set_receive_buffer(driver.usable_receive_buffer());
        if self.multicast {
            match driver.open_multicast() {
                Ok(()) => endpoint.use_multicast(),
                Err(error) => logging::warn!("no IP multicast, so members are served one by one: {error}"),
            }
        }
        if self.rests {
            endpoint.rest_when_idle();
        }
        let mut peers = NamedPeers::new(bound, Resolver::asking(self.look_up, driver.waker()));
        for peer in &self.peers {
            peers.add(now, &mut endpoint, peer)?;
        }
        if self.discover {
            endpoint.start_announcing(now);
        }
        log_thread::install();
        let queues = Queues::new(endpoint);
        let inbox = queues.inbox.clone();
        let shared = Arc::new(SharedNode::new(queues, peers, &driver));
        let mut background = Background::new(driver, bound, advertised.clone(), asked.port() == 0);
        if self.discover {
            background.discover();
        }
        let thread = Mutex::new(Some(background.spawn(shared.clone())?));
        Ok(Node(Arc::new(Running {
            shared,
            inbox,
            joined: RwLock::default(),
            name,
            bound,
            advertised,
            thread,
        })))
    }

    /// Looks the advertised addresses up. Port 0 stands for the socket's.
    fn advertised_addresses(&self) -> Result<Vec<SocketAddr>, Error> {
        let mut addresses = Vec::new();
        for text in &self.advertised {
            let refuse = |why| {
                let reason = io::Error::new(io::ErrorKind::InvalidInput, why);
                Error::Address { address: text.clone(), reason }
            };
            let found = self.look_up_advertised(text);
            let found = found.map_err(|reason| Error::Address { address: text.clone(), reason })?;
            if found.iter().any(|address| address.ip().is_unspecified() || address.ip().is_multicast()) {
                return Err(refuse("no node can be reached there"));
            }
            let room = ADDRESSES_MAX - addresses.len();
            if room == 0 {
                return Err(refuse("a node advertises eight addresses at most"));
            }
            addresses.extend(found.into_iter().map(canonical).take(room));
        }
        Ok(addresses)
    }

    fn look_up_advertised(&self, text: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = text.trim_matches(['[', ']']).parse() {
            return Ok(vec![SocketAddr::new(ip, 0)]);
        }
        let port = if text.contains(':') { "" } else { ":0" };
        (self.look_up)(&format!("{text}{port}"))
    }

    /// Binds the socket to the first of the host's addresses that this machine has. Returns it, and the bound address.
    fn open_socket(&self, driver: &mut Driver) -> Result<(SocketAddr, SocketAddr), Error> {
        let unknown = |reason| Error::Address { address: self.bind.clone().unwrap_or_default(), reason };
        let addresses = match &self.bind {
            Some(text) => (self.look_up)(text).map_err(unknown)?,
            None => vec![SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), 0)],
        };
        let mut failure = None;
        for address in addresses {
            match driver.bind_udp(address) {
                Ok(bound) => return Ok((address, bound)),
                Err(reason) if reason.kind() == io::ErrorKind::AddrInUse => {
                    return Err(Error::Bind { address, reason });
                }
                Err(reason) => _ = failure.get_or_insert(Error::Bind { address, reason }),
            }
        }
        Err(failure.unwrap_or_else(|| unknown(io::Error::other("the name has no address"))))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;
    use crate::endpoint::Event;
    use crate::order::Order;

    /// Knows two names, each with `::1` first. `late.test` is unknown at the first attempt.
    fn look_up(text: &str) -> io::Result<Vec<SocketAddr>> {
        static WAS_ASKED: AtomicBool = AtomicBool::new(false);
        let (name, port) = text.split_once(':').unwrap();
        if name == "late.test" && !WAS_ASKED.swap(true, Ordering::Relaxed) {
            return Err(io::Error::other("unknown name"));
        }
        let hosts = if name.ends_with(".test") { vec!["[::1]", "127.0.0.1"] } else { vec![name] };
        Ok(hosts.iter().map(|host| format!("{host}:{port}").parse().unwrap()).collect())
    }

    /// Lets Bob find Ann under a name. Returns whether they were together in his first view.
    fn joins_directly(name: &str) -> bool {
        let ann = Node::builder("ann").bind("127.0.0.1:0").start().unwrap();
        ann.join("lobby", Order::Total).unwrap();
        let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&format!("{name}:{}", ann.address().port()));
        let bob = NodeBuilder { look_up, ..bob }.start().unwrap();
        bob.join("lobby", Order::Total).unwrap();
        loop {
            match bob.next_event_within(Duration::from_secs(30)).unwrap().unwrap() {
                Event::Joined { view, .. } if view.members.len() == 2 => return true,
                Event::View { view, .. } if view.members.len() == 2 => return false,
                _ => {}
            }
        }
    }

    #[test]
    fn a_join_waits_for_the_lookup_and_uses_the_address_that_fits_the_socket() {
        assert!(joins_directly("ann.test"));
    }

    #[test]
    #[ignore = "slow: .ci/run"]
    fn a_name_that_appears_after_the_start_is_found() {
        assert!(!joins_directly("late.test"));
    }
}
