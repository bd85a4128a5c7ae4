//! The thread of a [`Replica`](super::Replica). It connects the replication with its group, and runs the application's code.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::task::{Context, Poll, Waker};
use std::thread;
use std::{error, pin};

use super::ReplicaError;
use super::desk::{Desk, Request};
use crate::base::id::UserName;
use crate::base::time::Instant;
use crate::io::SystemClock;
use crate::node::background::panic_text;
use crate::node::call::{unparker, wake_all};
use crate::node::queues::Shared;
use crate::node::{Group, GroupError, GroupEvent};
use crate::replica::{Replication, StateMachine};

/// Events in one turn, after which readers get the state.
const EVENTS_PER_TURN: usize = 64;

thread_local! {
    /// Whether this thread holds the state of a replica.
    static HOLDS_STATE: Cell<bool> = const { Cell::new(false) };
}

type Stop = Box<dyn error::Error>;

/// The state that the thread shares with the handles. Submitting takes only the desk's short lock.
pub(super) struct Replicated<S: StateMachine> {
    pub(super) replication: Mutex<Replication<S>>,
    pub(super) desk: Shared<Desk<S::Output>>,
    pub(super) group: Group,
}

impl<S: StateMachine> Replicated<S> {
    /// Ends all requests, and starts to leave the group.
    pub(super) fn stop(&self, reason: String, woken: &mut Vec<Waker>) {
        let mut desk = self.desk.lock();
        desk.close(reason, woken);
        // Whoever sees the end can start a new replica.
        self.group.leave_soon();
    }

    /// Lends the replication. A panic of the application's code passes through.
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut Replication<S>) -> T) -> Result<T, ReplicaError> {
        check_outside()?;
        let mut replication = self.replication.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        self.desk.lock().check_open()?;
        HOLDS_STATE.set(true);
        let result = catch_unwind(AssertUnwindSafe(|| work(&mut replication)));
        HOLDS_STATE.set(false);
        Ok(result.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    }
}

/// Fails if the calling code is lent a state, because a replica's thread may be waiting for it.
pub(super) fn check_outside() -> Result<(), ReplicaError> {
    if HOLDS_STATE.get() { Err(ReplicaError::Reentered) } else { Ok(()) }
}

pub(super) struct Worker<'a, S: StateMachine> {
    shared: &'a Replicated<S>,
    waker: Waker,
    /// The messages that the group had no room for.
    message: Option<Vec<u8>>,
    direct: Option<(UserName, Vec<u8>)>,
    woken: Vec<Waker>,
}

impl<S: StateMachine> Worker<'_, S> {
    /// Works until the replica stops. However it does, all calls learn of it.
    pub(super) fn run(shared: &Replicated<S>, clock: SystemClock) {
        let mut worker = Worker { shared, waker: unparker(), message: None, direct: None, woken: Vec::new() };
        while let Ok(Some(wait)) = shared.with(|replication| worker.guarded_turn(clock.now(), replication)) {
            wake_all(worker.woken.drain(..));
            match wait {
                Some(until) => thread::park_timeout(until.since(clock.now())),
                None => thread::park(),
            }
        }
        wake_all(worker.woken.drain(..));
        // The others must not wait for this member's reading.
        while shared.group.next_batch().wait().is_ok() {}
    }

    /// Returns until when to wait, or `None` at the end. No reader sees the state that a failure has left.
    fn guarded_turn(&mut self, now: Instant, replication: &mut Replication<S>) -> Option<Option<Instant>> {
        let reason = match catch_unwind(AssertUnwindSafe(|| self.turn(now, replication))) {
            Ok(Ok(wait)) => return Some(wait),
            Ok(Err(stop)) => stop.to_string(),
            Err(panic) => format!("its state machine has panicked: {}", panic_text(&*panic)),
        };
        if self.shared.desk.lock().end.is_none() {
            log::error!("the replica of #{} has stopped: {reason}", self.shared.group.name());
        }
        self.answer(replication);
        self.shared.stop(reason, &mut self.woken);
        None
    }

    fn turn(&mut self, now: Instant, replication: &mut Replication<S>) -> Result<Option<Instant>, Stop> {
        let requests = std::mem::take(&mut self.shared.desk.lock().new);
        for request in requests {
            match request {
                Request::Command(command) => replication.submit(now, Some(command)),
                Request::Barrier => replication.submit(now, None),
                Request::Recovery(era) => replication.recover(now, era),
            };
        }
        let has_more = self.read(now, replication)?;
        replication.handle_timeout(now);
        self.send(replication)?;
        self.answer(replication);
        Ok(if has_more { Some(now) } else { replication.poll_timeout().map(|wakeup| wakeup.at) })
    }

    fn poll<T>(&self, call: impl Future<Output = T>) -> Poll<T> {
        pin::pin!(call).poll(&mut Context::from_waker(&self.waker))
    }

    /// Handles some events. Returns whether there may be more.
    fn read(&self, now: Instant, replication: &mut Replication<S>) -> Result<bool, Stop> {
        for _ in 0..EVENTS_PER_TURN {
            match self.poll(self.shared.group.next())? {
                Poll::Ready(GroupEvent::Message(message)) => replication.handle_message(now, &message)?,
                Poll::Ready(GroupEvent::Direct(it)) => {
                    replication.handle_direct(now, it.from, &it.payload)?
                }
                Poll::Ready(GroupEvent::View(view)) => replication.handle_view(view.id, view.names()),
                Poll::Ready(_) => {}
                Poll::Pending => return Ok(false),
            }
        }
        Ok(true)
    }

    fn send(&mut self, replication: &mut Replication<S>) -> Result<(), GroupError> {
        while let Some(message) = self.message.take().or_else(|| replication.poll_message()) {
            if self.poll(self.shared.group.send(&message))?.is_pending() {
                self.message = Some(message);
                break;
            }
        }
        while let Some((to, message)) = self.direct.take().or_else(|| replication.poll_direct()) {
            // If the receiver is gone, a new view follows.
            if self.poll(self.shared.group.send_to(to, &message)).is_pending() {
                self.direct = Some((to, message));
                break;
            }
        }
        Ok(())
    }

    fn answer(&mut self, replication: &mut Replication<S>) {
        let mut desk = self.shared.desk.lock();
        while let Some((ticket, outcome)) = replication.poll_outcome() {
            desk.answer(ticket, outcome, &mut self.woken);
        }
    }
}
