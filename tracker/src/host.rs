//! A tracker over real sockets, in the foreground ([`Tracker::run`]) or on a thread of another program ([`Hosted`]).

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use decury::io::{Driver, random_bytes, reachable_at};
use decury_files::database::DatabaseError;
use thiserror::Error;

use crate::data::{DataPlace, KeyError, TrackerData};
use crate::limits::{CONNECTIONS_CLOSING, HEARTBEAT, LEASE, TrackerLimits};
use crate::metrics;
use crate::protocol::frame_stream::StreamProtection;
use crate::protocol::token::TrackerToken;
use crate::protocol::tracker_key::TrackerKey;
use crate::server::{Server, ServerConfig};
use crate::store::TrackerNumber;
use crate::store::etcd::{EtcdError, EtcdOptions, EtcdStore};
use crate::store::memory::MemoryStore;
use crate::store::sqlite::SqliteStore;
use crate::store::{DirectoryStore, KeyValue};
use crate::tcp::Streams;

/// The settings that a tracker starts with.
#[derive(Clone, Debug)]
pub struct TrackerOptions {
    /// The address to listen on. Port 0 picks a free one.
    pub listen: SocketAddr,
    /// The interval at which a client must send something.
    pub heartbeat: Duration,
    /// Silence after which a client counts as gone. It must be longer than `heartbeat`.
    pub lease: Duration,
    /// The limits for clients.
    pub limits: TrackerLimits,
    /// The place of the tracker's key and accounts.
    pub data: DataPlace,
    /// The address at which to serve metrics, if any.
    pub metrics: Option<SocketAddr>,
    /// The cluster that has the accounts and mailboxes in place of a file, if any.
    pub etcd: Option<EtcdOptions>,
    /// The token that clients must hold, if the tracker is closed.
    pub token: Option<TrackerToken>,
}

impl TrackerOptions {
    /// Returns the default settings for this address. Nothing is kept.
    pub fn at(listen: SocketAddr) -> TrackerOptions {
        TrackerOptions {
            listen,
            heartbeat: HEARTBEAT,
            lease: LEASE,
            limits: TrackerLimits::default(),
            data: DataPlace::Memory,
            metrics: None,
            etcd: None,
            token: None,
        }
    }
}

/// The reason why a tracker could not start.
#[derive(Debug, Error)]
pub enum StartError {
    #[error("cannot listen on {0}: the address is in use; another tracker may be running")]
    InUse(SocketAddr),
    /// The address does not belong to this machine, or the system refuses it.
    #[error("cannot listen on {listen}: {source}")]
    Listen { listen: SocketAddr, source: io::Error },
    /// There is no key.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The accounts cannot be read.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The cluster cannot be used.
    #[error("cannot use etcd: {0}")]
    Etcd(#[from] EtcdError),
    /// The system refuses another resource.
    #[error("cannot start the tracker: {0}")]
    System(#[from] io::Error),
}

/// The tracker's file, or memory.
type AnyStore = Box<dyn DirectoryStore + Send>;

/// A tracker that listens, and serves while it is [run](Tracker::run).
#[derive(Debug)]
pub struct Tracker {
    driver: Driver,
    streams: Streams,
    server: Server<AnyStore>,
    data: TrackerData,
    /// The requested address, with the real port.
    address: SocketAddr,
    /// The address that the system has bound.
    bound: SocketAddr,
    metrics: Option<SocketAddr>,
}

impl Tracker {
    /// Starts to listen. A wildcard address covers both IP families.
    pub fn bind(options: TrackerOptions) -> Result<Tracker, StartError> {
        let TrackerOptions { listen, heartbeat, lease, limits, ref data, metrics, token, .. } = options;
        let driver = Driver::new()?;
        let mut streams = Streams::new(&driver)?;
        streams.set_accepted_max(limits.connections.saturating_add(CONNECTIONS_CLOSING));
        let everywhere = SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), listen.port());
        let wanted = if listen.ip().is_unspecified() { everywhere } else { listen };
        let bound = streams.listen(wanted).map_err(|source| match source.kind() {
            io::ErrorKind::AddrInUse => StartError::InUse(listen),
            _ => StartError::Listen { listen, source },
        })?;
        // Opened only now, so that a second tracker on one port learns that the port is in use.
        let mut data = TrackerData::open(data, listen.port())?;
        let (store, entries) = open_store(&options, &mut data, &driver)?;
        let protection = StreamProtection::sealed(data.pair.clone(), random_bytes().map_err(KeyError::from)?);
        let keeps_key = data.directory.is_some();
        let config = ServerConfig { heartbeat, lease, keeps_key, limits, token };
        let server = Server::with_store(config, protection, store, entries);
        let address = if bound.is_ipv4() { bound } else { SocketAddr::new(listen.ip(), bound.port()) };
        let mut metrics = metrics;
        if let Some(at) = &mut metrics {
            let listen = *at;
            *at = metrics::serve(listen, reached_here(address), token)
                .map_err(|source| StartError::Listen { listen, source })?;
        }
        Ok(Tracker { driver, streams, server, data, address, bound, metrics })
    }

    /// The address that it listens on.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The address at which it serves metrics, if any.
    pub fn metrics(&self) -> Option<SocketAddr> {
        self.metrics
    }

    /// The key by which nodes recognise it.
    pub fn key(&self) -> TrackerKey {
        self.data.key()
    }

    /// Addresses at which others can reach it: all of this machine's if it listens on a wildcard address.
    pub fn reachable_at(&self) -> Vec<SocketAddr> {
        reachable_at(self.bound)
    }

    /// The main loop, to which the program can add event sources and wakers.
    pub fn driver(&self) -> &Driver {
        &self.driver
    }

    /// Serves until `stop` returns true. It is called after each wait. Then all clients learn that the tracker ends.
    pub fn run(&mut self, mut stop: impl FnMut(&Driver) -> bool) -> io::Result<()> {
        loop {
            self.driver.wait(self.streams.poll_timeout(&self.server))?;
            if stop(&self.driver) {
                self.server.end_all(self.driver.now());
                // The last frames fit into the buffers of the sockets. A client that does not read gets none.
                self.streams.transmit(&mut self.driver, &mut self.server);
                return Ok(());
            }
            let now = self.driver.now();
            self.server.set_time_of_day(now, self.driver.clock().unix_micros(now));
            self.streams.receive(&mut self.driver, &mut self.server);
            self.streams.transmit(&mut self.driver, &mut self.server);
        }
    }
}

/// Returns the address at which this machine reaches a tracker that listens here.
fn reached_here(listen: SocketAddr) -> SocketAddr {
    match listen.ip() {
        ip if !ip.is_unspecified() => listen,
        IpAddr::V4(_) => SocketAddr::new(Ipv4Addr::LOCALHOST.into(), listen.port()),
        IpAddr::V6(_) => SocketAddr::new(Ipv6Addr::LOCALHOST.into(), listen.port()),
    }
}

fn open_store(
    options: &TrackerOptions,
    data: &mut TrackerData,
    driver: &Driver,
) -> Result<(AnyStore, Vec<KeyValue>), StartError> {
    if let Some(etcd) = &options.etcd {
        let random: [u8; 32] = random_bytes().map_err(KeyError::from)?;
        let me = TrackerNumber(random.first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes)));
        let mut keys = data.pair.clone();
        let (store, entries) = EtcdStore::open(etcd.clone(), me, &mut keys, driver.waker())?;
        data.adopt(keys)?;
        return Ok((Box::new(store), entries));
    }
    let Some(directory) = &data.directory else { return Ok((Box::new(MemoryStore::default()), Vec::new())) };
    let (store, entries) = SqliteStore::open(directory.path(), driver.waker())?;
    Ok((Box::new(store), entries))
}

/// A tracker on its own thread, which ends when this value is dropped.
#[derive(Debug)]
pub struct Hosted {
    address: SocketAddr,
    bound: SocketAddr,
    key: TrackerKey,
    stop: Arc<AtomicBool>,
    waker: decury::io::Waker,
    thread: Option<JoinHandle<()>>,
}

impl Hosted {
    /// Starts to listen and serve.
    pub fn start(options: TrackerOptions) -> Result<Hosted, StartError> {
        let mut tracker = Tracker::bind(options)?;
        let (address, bound, waker) = (tracker.address, tracker.bound, tracker.driver().waker());
        let key = tracker.key();
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let serve = move || {
            if let Err(error) = tracker.run(|_| stopped.load(Ordering::Acquire)) {
                log::error!("the tracker at {address} has ended: {error}");
            }
        };
        let thread = Some(std::thread::Builder::new().name("tracker".to_owned()).spawn(serve)?);
        Ok(Hosted { address, bound, key, stop, waker, thread })
    }

    /// The key by which nodes recognise it.
    pub fn key(&self) -> TrackerKey {
        self.key
    }

    /// The address that it listens on.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Addresses at which others can reach it: all of this machine's if it listens on a wildcard address.
    pub fn reachable_at(&self) -> Vec<SocketAddr> {
        reachable_at(self.bound)
    }
}

impl Drop for Hosted {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Release);
        self.waker.wake();
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            log::error!("the tracker at {} has panicked", self.address);
        }
    }
}
