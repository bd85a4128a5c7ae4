//! What the threads of a replica share. The engine runs on the node's thread, and no one waits under its lock.

use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, MutexGuard, PoisonError, Weak};
use std::task::Waker;
use std::time::Duration;

use super::desk::{Desk, End};
use super::error::{DirectoryError, DirectoryProblem};
use crate::base::id::{GroupName, Incarnation, UserName};
use crate::base::logging;
use crate::base::time::Instant;
use crate::endpoint::{Delivery, Endpoint};
use crate::io::SystemClock;
use crate::machine::Wakeup;
use crate::node::GroupError;
use crate::node::call::wake_all;
use crate::node::queues::{Shared, Tenant};
use crate::node::shared::SharedNode;
use crate::replica::{Broken, Engine, Links};

/// Interval at which sleeping calls are woken, so that they see their deadlines.
const WAKE_EVERY: Duration = Duration::from_millis(50);

pub(super) struct Protocol {
    pub(super) engine: Engine,
    links: Links,
    wake_at: Instant,
    /// The leader when the watchers were last woken for that.
    leader: Option<UserName>,
    pub(super) has_ended: bool,
}

/// `T` is the output of commands. A thread that takes both locks takes the protocol's first.
pub(super) struct Hub<T> {
    pub(super) group: GroupName,
    pub(super) protocol: Shared<Protocol>,
    pub(super) desk: Shared<Desk<T>>,
    pub(super) has_job: Condvar,
    pub(super) has_write: Condvar,
    pub(super) clock: SystemClock,
    directory: Option<PathBuf>,
    node: Weak<SharedNode>,
}

impl<T> Hub<T> {
    pub(super) fn new(
        node: &Arc<SharedNode>,
        group: GroupName,
        directory: Option<PathBuf>,
        engine: Engine,
    ) -> Hub<T> {
        let links = Links::new(group);
        Hub {
            group,
            protocol: Shared::new(Protocol {
                engine,
                links,
                wake_at: Instant::ZERO,
                leader: None,
                has_ended: false,
            }),
            desk: Shared::new(Desk::new()),
            has_job: Condvar::new(),
            has_write: Condvar::new(),
            clock: node.clock,
            directory,
            node: Arc::downgrade(node),
        }
    }

    pub(super) fn wake_node(&self) {
        if let Some(node) = self.node.upgrade() {
            node.wake_if(true);
        }
    }

    /// Waits until the engine has work of some kind, or the replica has ended.
    pub(super) fn wait_for(
        &self,
        signal: &Condvar,
        has_work: fn(&Engine) -> bool,
    ) -> MutexGuard<'_, Protocol> {
        let is_idle = |protocol: &mut Protocol| !protocol.has_ended && !has_work(&protocol.engine);
        signal.wait_while(self.protocol.lock(), is_idle).unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends all requests and threads, and lets the node leave the group.
    pub(super) fn stop(&self, end: End) {
        let mut woken = Vec::new();
        self.close(end, &mut woken);
        wake_all(woken);
    }

    fn close(&self, end: End, woken: &mut Vec<Waker>) {
        let mut protocol = self.protocol.lock();
        if std::mem::replace(&mut protocol.has_ended, true) {
            return;
        }
        protocol.engine.flush();
        self.desk.lock().close(end.clone(), woken);
        drop(protocol);
        let level = if matches!(end, End::Closed(_)) { log::Level::Info } else { log::Level::Error };
        logging::record!(level, "#{}: {}", self.group, end.into_error());
        self.has_job.notify_one();
        self.has_write.notify_one();
        self.wake_node();
    }

    fn end_of(&self, broken: &Broken) -> End {
        match (broken, self.directory.clone()) {
            (Broken::Diverged, Some(path)) => {
                End::Directory(DirectoryError { path, problem: DirectoryProblem::Diverged })
            }
            _ => End::Failed(broken.to_string()),
        }
    }

    fn running(&self) -> Option<MutexGuard<'_, Protocol>> {
        Some(self.protocol.lock()).filter(|protocol| !protocol.has_ended)
    }
}

impl<T: Send> Tenant for Hub<T> {
    fn handle_delivery(&self, now: Instant, endpoint: &Endpoint, delivery: Delivery) {
        if let Some(Protocol { engine, links, .. }) = self.running().as_deref_mut() {
            links.handle_delivery(engine, now, endpoint, delivery);
        }
    }

    fn handle_direct(
        &self,
        now: Instant,
        endpoint: &Endpoint,
        from: (UserName, Incarnation),
        message: &[u8],
    ) {
        if let Some(Protocol { engine, links, .. }) = self.running().as_deref_mut() {
            links.handle_direct(engine, now, endpoint, from, message);
        }
    }

    fn turn(&self, now: Instant, endpoint: &mut Endpoint, tag: &[u8], woken: &mut Vec<Waker>) {
        let Some(mut protocol) = self.running() else { return };
        let Protocol { engine, links, wake_at, leader, .. } = &mut *protocol;
        engine.set_time_of_day(now, self.clock.unix_micros(now));
        let requests = std::mem::take(&mut self.desk.lock().new);
        for request in requests {
            engine.submit(now, request);
        }
        links.exchange(engine, now, endpoint, tag);

        let mut desk = self.desk.lock();
        while let Some((ticket, outcome)) = engine.poll_outcome() {
            desk.answer(ticket, outcome, woken);
        }
        if *leader != engine.leader() {
            *leader = engine.leader();
            desk.wake_watchers(woken);
        }
        if *wake_at <= now {
            *wake_at = now + WAKE_EVERY;
            desk.sleepers.wake(woken);
        }
        drop(desk);

        let has_write = engine.has_write();
        let has_job = engine.has_job();
        let broken = engine.broken().map(|broken| self.end_of(broken));
        drop(protocol);
        if has_write {
            self.has_write.notify_one();
        }
        if has_job {
            self.has_job.notify_one();
        }
        if let Some(end) = broken {
            self.close(end, woken);
        }
    }

    fn poll_timeout(&self) -> Wakeup {
        self.protocol.lock().engine.poll_timeout()
    }

    fn has_ended(&self) -> bool {
        self.protocol.lock().has_ended
    }

    fn handle_end(&self, error: &GroupError, woken: &mut Vec<Waker>) {
        let end = if *error == GroupError::Closed { End::Closed } else { End::Failed };
        self.close(end(error.to_string()), woken);
    }
}

impl<T> fmt::Debug for Hub<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hub").field("group", &self.group).finish_non_exhaustive()
    }
}
