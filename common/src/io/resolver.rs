//! Resolves host names, each on its own thread, because the system may take half a minute to fail.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use super::waker::Waker;
use crate::base::address::check_host;

/// A host name with its port, and the system's result.
pub type ResolvedName = (String, io::Result<Vec<SocketAddr>>);

/// Looks up a host name with its port. It may block.
pub(crate) type LookUp = fn(&str) -> io::Result<Vec<SocketAddr>>;

/// Asks the system for the addresses of a host name with its port.
pub(crate) fn ask_system(name: &str) -> io::Result<Vec<SocketAddr>> {
    let host = name.rsplit_once(':').map_or(name, |(host, _)| host);
    check_host(host).map_err(|why| io::Error::new(io::ErrorKind::InvalidInput, why))?;
    name.to_socket_addrs().map(Iterator::collect)
}

/// Resolves host names and wakes the event loop when a result is ready.
#[derive(Debug)]
pub struct Resolver {
    ask: LookUp,
    waker: Waker,
    sender: Sender<ResolvedName>,
    found: Receiver<ResolvedName>,
}

impl Resolver {
    /// Creates a resolver for the loop that `waker` wakes.
    pub fn new(waker: Waker) -> Resolver {
        Resolver::asking(ask_system, waker)
    }

    pub(crate) fn asking(ask: LookUp, waker: Waker) -> Resolver {
        let (sender, found) = channel();
        Resolver { ask, waker, sender, found }
    }

    /// Resolves `name`, for example `ann.example:7401`. One result follows.
    ///
    /// The caller limits the number of simultaneous lookups.
    pub fn look_up(&self, name: String) {
        let (ask, sender, waker, asked) = (self.ask, self.sender.clone(), self.waker.clone(), name.clone());
        let look_up = move || {
            let found = ask(&asked);
            // This fails only if the program is exiting and has dropped the receiver.
            _ = sender.send((asked, found));
            waker.wake();
        };
        if let Err(error) = thread::Builder::new().name("resolver".to_owned()).spawn(look_up) {
            _ = self.sender.send((name, Err(error)));
            self.waker.wake();
        }
    }

    /// Returns the next result.
    pub fn poll(&self) -> Option<ResolvedName> {
        self.found.try_recv().ok()
    }
}
