//! The thread behind a [`Node`](super::Node).

use std::any::Any;
use std::io;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use mio::Token;

use super::GroupError;
use super::queues::Queues;
use super::shared::{SharedNode, State};
use crate::base::limits::PEERS_MAX;
use crate::base::logging;
use crate::base::time::Instant;
use crate::endpoint::ForeignDatagram;
use crate::io::limits::UDP_TRANSMITS_PER_TURN;
use crate::io::{Driver, LocalNetwork, dialable};
use crate::machine::Wakeup;

/// The poll token of the socket for local discovery.
const LOCAL_NETWORK: Token = Token(3);
/// The time between two checks of the machine's addresses.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// Rounds of sending and delivering in one turn. Each can make room for the other.
const ROUNDS: usize = 4;
/// The shortest time between two warnings about nodes of another version.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The sockets of the thread.
pub(super) struct Background {
    driver: Driver,
    bound: SocketAddr,
    advertised: Vec<SocketAddr>,
    local: Option<LocalNetwork>,
    check_at: Instant,
    warn_at: Instant,
    /// Whether the system chose the port. Otherwise the node may come back there, and its peers must look for it.
    is_ephemeral: bool,
}

impl Background {
    pub(super) fn new(
        driver: Driver,
        bound: SocketAddr,
        advertised: Vec<SocketAddr>,
        is_ephemeral: bool,
    ) -> Background {
        Background {
            check_at: driver.now() + CHECK_EVERY,
            warn_at: Instant::ZERO,
            driver,
            bound,
            advertised,
            local: None,
            is_ephemeral,
        }
    }

    /// Opens the sockets for announcements, if the network allows it.
    pub(super) fn discover(&mut self) {
        let opened = LocalNetwork::open(self.bound.ip(), self.driver.registry(), LOCAL_NETWORK);
        self.local =
            opened.map_err(|error| logging::warn!("no discovery in the local network: {error}")).ok();
    }

    /// Starts the thread. However it ends, the node's handles learn of it.
    pub(super) fn spawn(mut self, shared: Arc<SharedNode>) -> io::Result<JoinHandle<()>> {
        thread::Builder::new().name("decury".to_owned()).spawn(move || {
            let ended = match catch_unwind(AssertUnwindSafe(|| self.run(&shared))) {
                Ok(ended) => ended.map_err(|error| error.to_string()),
                Err(panic) => Err(format!("its thread has panicked: {}", panic_text(&*panic))),
            };
            if let Err(reason) = &ended {
                logging::error!("the node has stopped: {reason}");
            }
            // The program may end as soon as its calls return.
            logging::logger().flush();
            shared.end(ended.map_or_else(GroupError::Failed, |()| GroupError::Closed));
        })
    }

    fn run(&mut self, shared: &SharedNode) -> io::Result<()> {
        let mut wakeup = None;
        self.driver.stay_awake();
        loop {
            self.driver.wait(wakeup)?;
            shared.set_coming(true);
            let mut state = shared.lock();
            if shared.is_poisoned() {
                return Err(io::Error::other("a call has panicked"));
            }
            self.receive(&mut state);
            shared.set_coming(false);
            shared.resume_yielded(&mut state);
            state = self.exchange(shared, state);
            if state.queues.is_closed() {
                self.announce_end(&mut state.queues);
                return Ok(());
            }
            let check = Wakeup { at: self.check_at, reason: "network: check this computer's addresses" };
            let own = Wakeup::earliest(state.peers.poll_timeout(), Some(check));
            wakeup = Wakeup::earliest(state.queues.poll_timeout(), own);
            SharedNode::unlock(state);
        }
    }

    /// Handles datagrams, deadlines and lookups.
    fn receive(&mut self, State { queues: node, peers, .. }: &mut State) {
        self.driver.receive(&mut node.endpoint);
        let (now, is_readable) = (self.driver.now(), self.driver.has_event(LOCAL_NETWORK));
        if let Some(local) = &mut self.local
            && local.receive(is_readable, |from, bytes| node.endpoint.handle_announcement(now, from, bytes))
        {
            self.driver.stay_awake();
        }
        if self.check_at <= now {
            self.check_at = now + CHECK_EVERY;
            node.endpoint.show_clock(now, self.driver.clock().unix_micros(Instant::ZERO));
            node.endpoint.set_addresses(dialable(self.bound, &self.advertised));
            while let Some(link) = node.endpoint.poll_bad_link() {
                logging::warn!("{link}");
            }
            peers.warn_of_strangers(now, &node.endpoint);
            node.tidy();
        }
        if let Some(ForeignDatagram { from, version: Some(version), certificate }) =
            node.endpoint.take_foreign()
            && self.warn_at <= now
        {
            self.warn_at = now + WARN_EVERY;
            match certificate {
                Some(certificate) => logging::warn!("{} {version}", certificate.name),
                None => logging::warn!("{from} {version}"),
            }
        }
        peers.advance(now, &mut node.endpoint);
        while let Some(local) = &mut self.local
            && let Some(bytes) = node.endpoint.poll_announcement(now)
        {
            if let Some(error) = local.send(&bytes) {
                logging::debug!("no announcement in the local network: {error}");
            }
        }
    }

    /// Sends what the application has queued, and delivers. Readers get their events before the next round.
    fn exchange<'a>(
        &mut self,
        shared: &'a SharedNode,
        mut state: MutexGuard<'a, State>,
    ) -> MutexGuard<'a, State> {
        for _ in 0..ROUNDS {
            let (now, node) = (self.driver.renew_now(), &mut state.queues);
            node.pass_on(now);
            self.driver.transmit(&mut node.endpoint);
            if !node.collect(now) {
                return state;
            }
            SharedNode::unlock(state);
            state = shared.lock();
        }
        self.driver.stay_awake();
        state
    }

    /// Tells the peers that this node is gone for good, so that it takes none of their room.
    fn announce_end(&mut self, node: &mut Queues) {
        if self.is_ephemeral {
            node.endpoint.close_conversations();
            for _ in 0..PEERS_MAX.div_ceil(UDP_TRANSMITS_PER_TURN) {
                self.driver.transmit(&mut node.endpoint);
            }
        }
    }
}

pub(super) fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}
