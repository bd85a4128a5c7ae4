//! The state that a node's thread shares with its handles, and how they wake each other.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use super::call::wake_all;
use super::peers::NamedPeers;
use super::queues::{Attempt, Inbox, Outbox, Queues, Readable, Shared};
use super::{Error, GivenUp, GroupError};
use crate::base::time::Instant;
use crate::io::{Driver, SystemClock, Waker};

/// The state that the thread and the handles share. Sending and reading never take its lock.
#[derive(Debug)]
pub(super) struct SharedNode {
    state: Mutex<State>,
    pub(super) clock: SystemClock,
    waker: Waker,
    /// Whether the thread will look at the queues without a further wake-up.
    is_coming: AtomicBool,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) queues: Queues,
    pub(super) peers: NamedPeers,
    /// Why the thread has ended.
    ended: Option<GroupError>,
}

impl SharedNode {
    pub(super) fn new(queues: Queues, peers: NamedPeers, driver: &Driver) -> SharedNode {
        SharedNode {
            state: Mutex::new(State { queues, peers, ended: None }),
            clock: driver.clock(),
            waker: driver.waker(),
            is_coming: AtomicBool::new(false),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Releases the lock, and then wakes the calls that can continue.
    pub(super) fn unlock(mut state: MutexGuard<'_, State>) {
        let woken = std::mem::take(&mut state.queues.woken);
        drop(state);
        wake_all(woken);
    }

    /// Whether a thread has panicked in the middle of a change.
    pub(super) fn is_poisoned(&self) -> bool {
        self.state.is_poisoned()
    }

    /// Changes the node's state, unless its thread has ended.
    pub(super) fn change<T>(
        &self,
        change: impl FnOnce(&mut State, Instant) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut state = self.lock();
        state.ended.clone().map_or(Ok(()), Err)?;
        let now = self.clock.now();
        let result = change(&mut state, now);
        state.queues.collect(now);
        // A waker is the application's code, so the node's thread wakes the calls that can continue.
        drop(state);
        self.wake_if(true);
        result
    }

    /// Wakes the thread if there is a reason, unless it is coming anyway.
    #[inline]
    pub(super) fn wake_if(&self, needs_turn: bool) {
        if needs_turn && !self.is_coming.swap(true, Ordering::SeqCst) {
            self.waker.wake();
        }
    }

    /// Sets whether the thread will look at the queues without a wake-up. It must look once after it has said no.
    pub(super) fn set_coming(&self, is_coming: bool) {
        self.is_coming.store(is_coming, Ordering::SeqCst);
    }

    /// Polls an inbox.
    #[inline]
    pub(super) fn poll_event<T: Readable>(
        &self,
        inbox: &Shared<Inbox>,
        cx: &Context<'_>,
    ) -> Poll<Result<T, GroupError>> {
        let mut inbox = inbox.lock();
        let event = inbox.poll(cx);
        let needs_turn = inbox.take_needs_turn();
        drop(inbox);
        self.wake_if(needs_turn);
        event
    }

    /// Polls a call that works on an outbox. `is_sole` says whether no other handle could read the events.
    #[inline]
    pub(super) fn poll_attempt<T>(
        &self,
        attempt: &mut Attempt<'_>,
        cx: &Context<'_>,
        is_sole: impl FnOnce() -> bool,
        step: impl FnOnce(&mut Outbox) -> Result<Option<T>, GroupError>,
    ) -> Poll<Result<T, GroupError>> {
        let (result, needs_turn) = attempt.poll(cx, is_sole, step);
        self.wake_if(needs_turn);
        result
    }

    /// Makes the thread leave all groups and end.
    pub(super) fn close(&self) {
        // An error means that it has ended already.
        _ = self.change(|state, _| {
            state.queues.close();
            Ok(())
        });
    }

    /// Notes the end of the thread, which ends all waiting calls.
    pub(super) fn end(&self, error: GroupError) {
        let mut state = self.lock();
        state.queues.end(&error);
        state.ended = Some(error);
        SharedNode::unlock(state);
    }

    /// Returns what the node has given up, or why its thread has failed.
    pub(super) fn outcome(&self) -> Result<Vec<GivenUp>, Error> {
        let state = self.lock();
        match &state.ended {
            Some(error @ GroupError::Failed(_)) => Err(error.clone().into()),
            _ => Ok(state.queues.given_up()),
        }
    }
}
