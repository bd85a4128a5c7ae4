//! The state that a node's thread shares with its handles, and how the handles wait.

use std::ops::ControlFlow;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::queues::QueuedEndpoint;
use super::{Error, GivenUp};
use crate::base::time::Instant;
use crate::io::{Driver, SystemClock, Waker};

/// The state that the thread and the handles share.
#[derive(Debug)]
pub(super) struct SharedNode {
    state: Mutex<State>,
    /// Notified whenever there may be events, or room for messages.
    changed: Condvar,
    clock: SystemClock,
    waker: Waker,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) node: QueuedEndpoint,
    /// When the thread wakes up by itself.
    pub(super) wakes_at: Option<Instant>,
    /// Set once the thread has ended: because the node was closed, or for this reason.
    ended: Option<Result<(), String>>,
}

impl SharedNode {
    pub(super) fn new(node: QueuedEndpoint, driver: &Driver) -> SharedNode {
        SharedNode {
            state: Mutex::new(State { node, wakes_at: None, ended: None }),
            changed: Condvar::new(),
            clock: driver.clock(),
            waker: driver.waker(),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a thread has panicked in the middle of a change.
    pub(super) fn is_poisoned(&self) -> bool {
        self.state.is_poisoned()
    }

    /// Changes the node's state, and wakes the thread if that gives it something to do.
    pub(super) fn change<T>(
        &self,
        mut change: impl FnMut(&mut QueuedEndpoint, Instant) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.wait_for(|node, now| change(node, now).map(ControlFlow::Break))
    }

    /// Tries until `poll` has a result or the node stops. Otherwise `poll` says how long it can wait for a change.
    pub(super) fn wait_for<T>(
        &self,
        mut poll: impl FnMut(&mut QueuedEndpoint, Instant) -> Result<ControlFlow<T, Duration>, Error>,
    ) -> Result<T, Error> {
        let mut state = self.lock();
        loop {
            if let Some(ended) = &state.ended {
                return Err(ended.clone().map_or_else(Error::Stopped, |()| Error::closed()));
            }
            let step = poll(&mut state.node, self.clock.now())?;
            self.wake_if_due(&state);
            match step {
                ControlFlow::Break(result) => return Ok(result),
                ControlFlow::Continue(time) => {
                    state = self.changed.wait_timeout(state, time).unwrap_or_else(PoisonError::into_inner).0;
                }
            }
        }
    }

    /// Lets all waiting calls try again.
    pub(super) fn notify(&self) {
        self.changed.notify_all();
    }

    /// Makes the thread leave all groups and end.
    pub(super) fn close(&self) {
        self.lock().node.close(self.clock.now());
        self.waker.wake();
    }

    /// Notes the end of the thread, which ends all waiting calls.
    pub(super) fn end(&self, ended: Result<(), String>) {
        self.lock().ended = Some(ended);
        self.notify();
    }

    /// Returns what the node has given up, or why its thread has failed.
    pub(super) fn outcome(&self) -> Result<Vec<GivenUp>, Error> {
        let state = self.lock();
        match &state.ended {
            Some(Err(reason)) => Err(Error::Stopped(reason.clone())),
            _ => Ok(state.node.given_up()),
        }
    }

    fn wake_if_due(&self, state: &State) {
        let next = state.node.poll_timeout().map(|wakeup| wakeup.at);
        if next.is_some_and(|next| state.wakes_at.is_none_or(|wakes_at| next < wakes_at)) {
            self.waker.wake();
        }
    }
}
