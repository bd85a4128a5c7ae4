//! The loop behind a [`Node`](super::Node), and its thread.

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
use super::seat::Turns;
use super::shared::{SharedNode, State};
use crate::base::limits::PEERS_MAX;
use crate::base::time::Instant;
use crate::endpoint::ForeignDatagram;
use crate::io::limits::UDP_TRANSMITS_PER_TURN;
use crate::io::{Driver, LocalNetwork, Standby, dialable};
use crate::machine::Wakeup;

/// The poll token of the socket for local discovery.
const LOCAL_NETWORK: Token = Token(3);
/// The time between two checks of the machine's addresses.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// Rounds of sending and delivering in one turn. Each can make room for the other.
const ROUNDS: usize = 4;
/// The shortest time between two warnings about nodes of another version.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The sockets of the loop, and what it keeps between turns.
pub(super) struct Background {
    driver: Driver,
    bound: SocketAddr,
    local: Option<LocalNetwork>,
    check_at: Instant,
    warn_at: Instant,
    /// Whether the system chose the port. Otherwise the node may come back there, and its peers must look for it.
    is_ephemeral: bool,
    wakeup: Wakeup,
    /// Whether a reader runs the present turn, and whether one has left tasks for the node's thread to wake.
    is_borrowed: bool,
    has_tasks: bool,
    outcome: Option<Result<(), String>>,
}

impl Background {
    pub(super) fn new(driver: Driver, bound: SocketAddr, is_ephemeral: bool) -> Background {
        Background {
            check_at: driver.now() + CHECK_EVERY,
            warn_at: Instant::ZERO,
            driver,
            bound,
            local: None,
            is_ephemeral,
            wakeup: Wakeup { at: Instant::ZERO, reason: "node: start" },
            is_borrowed: false,
            has_tasks: false,
            outcome: None,
        }
    }

    /// Opens the sockets for announcements, if the network allows it.
    pub(super) fn discover(&mut self) {
        let opened = LocalNetwork::open(self.bound.ip(), self.driver.registry(), LOCAL_NETWORK);
        self.local = opened.map_err(|error| log::warn!("no discovery in the local network: {error}")).ok();
    }

    /// Starts the thread. However it ends, the node's handles learn of it.
    pub(super) fn spawn(
        mut self,
        shared: Arc<SharedNode>,
        standby: Option<Standby>,
    ) -> io::Result<JoinHandle<()>> {
        self.driver.stay_awake();
        thread::Builder::new().name("decury".to_owned()).spawn(move || {
            let ended = shared.seat.attend(&shared, Box::new(self), standby);
            if let Err(reason) = &ended {
                log::error!("the node has stopped: {reason}");
            }
            shared.end(ended.map_or_else(GroupError::Failed, |()| GroupError::Closed));
        })
    }

    /// Takes one turn. Returns whether the node is closed.
    fn try_turn(&mut self, shared: &SharedNode, until: Option<Instant>) -> io::Result<bool> {
        self.is_borrowed = until.is_some();
        let until = until.map(|at| Wakeup { at, reason: "node: a reader's time limit" });
        self.driver.wait(Wakeup::earliest(Some(self.wakeup), until))?;
        shared.set_coming(true);
        let mut state = shared.lock();
        if shared.is_poisoned() {
            return Err(io::Error::other("a call has panicked"));
        }
        self.receive(&mut state);
        shared.set_coming(false);
        state = self.exchange(shared, state);
        if state.queues.is_closed() {
            self.announce_end(&mut state.queues);
            return Ok(true);
        }
        let check = Wakeup { at: self.check_at, reason: "network: check this computer's addresses" };
        let others = Wakeup::earliest(state.queues.poll_timeout(), state.peers.poll_timeout());
        self.wakeup = Wakeup::earliest(others, Some(check)).unwrap_or(check);
        self.unlock(state);
        Ok(false)
    }

    /// A task's waker is the application's code. It may be slow, or need a lock that the reader holds.
    fn unlock(&mut self, state: MutexGuard<'_, State>) {
        if self.is_borrowed {
            self.has_tasks = SharedNode::unlock_without_tasks(state);
        } else {
            self.has_tasks = false;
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
            node.endpoint.set_addresses(dialable(self.bound, &[]));
            node.tidy();
        }
        if let Some(ForeignDatagram { from, version: Some(version) }) = node.endpoint.take_foreign()
            && self.warn_at <= now
        {
            self.warn_at = now + WARN_EVERY;
            log::warn!("{from} {version}");
        }
        peers.advance(now, &mut node.endpoint);
        while let Some(local) = &mut self.local
            && let Some(bytes) = node.endpoint.poll_announcement(now)
        {
            if let Some(error) = local.send(&bytes) {
                log::debug!("no announcement in the local network: {error}");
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
            self.unlock(state);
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

impl Turns<SharedNode> for Background {
    fn driver(&mut self) -> &mut Driver {
        &mut self.driver
    }

    fn turn(&mut self, shared: &SharedNode, until: Option<Instant>) {
        self.outcome = match catch_unwind(AssertUnwindSafe(|| self.try_turn(shared, until))) {
            Ok(Ok(is_closed)) => is_closed.then_some(Ok(())),
            Ok(Err(error)) => Some(Err(error.to_string())),
            Err(panic) => Some(Err(format!("its thread has panicked: {}", panic_text(&*panic)))),
        };
    }

    fn due(&self) -> Instant {
        self.wakeup.at
    }

    fn needs_own_thread(&self) -> bool {
        self.has_tasks || self.outcome.is_some()
    }

    fn outcome(&mut self) -> &mut Option<Result<(), String>> {
        &mut self.outcome
    }
}

pub(super) fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}
