//! The state that a node's thread shares with its handles, and how they wake each other.

use std::cell::RefCell;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use super::budget::{Budget, QueueId};
use super::call::{Call, block_on, is_blocking, wake_all};
use super::limits::LINGER;
use super::peers::NamedPeers;
use super::queues::{Attempt, Inbox, Outbox, Queues, Readable, Shared, Waiters};
use super::{Error, GivenUp, GroupError};
use crate::base::logging;
use crate::base::time::Instant;
use crate::io::{Driver, SystemClock, Waker};

thread_local! {
    static BUDGET: RefCell<Budget> = RefCell::new(Budget::new());
}

/// The state that the thread and the handles share. Sending and reading never take its lock.
#[derive(Debug)]
pub(super) struct SharedNode {
    state: Mutex<State>,
    pub(super) clock: SystemClock,
    waker: Waker,
    /// Whether the thread will look at the queues without a further wake-up.
    is_coming: AtomicBool,
    /// The tasks that have yielded, until the thread's next turn. `None` once it has ended.
    yielded: Shared<Option<Waiters>>,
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
            yielded: Shared::new(Some(Waiters::default())),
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

    #[inline(always)]
    pub(super) fn next_event<'a, T>(&'a self, inbox: &'a Shared<Inbox>) -> Call<NextEvent<'a, T>> {
        Call(NextEvent { node: self, inbox, event: PhantomData })
    }

    /// Polls an inbox. Most messages take the short way, on which the event is built in the caller's place.
    #[inline(always)]
    pub(super) fn poll_event<T: Readable>(
        &self,
        inbox: &Shared<Inbox>,
        cx: &Context<'_>,
    ) -> Poll<Result<T, GroupError>> {
        let (queue, is_task) = (inbox.id(), !is_blocking());
        if is_task && self.must_yield(queue, cx) {
            return Poll::Pending;
        }
        let mut inbox = inbox.lock();
        if T::SPLITS
            && let Some(batch) = inbox.long_batch(cx)
        {
            if is_task {
                note_poll(queue, true);
            }
            return Poll::Ready(Ok(T::live(batch.split_first())));
        }
        match self.poll_any_event(inbox, is_task.then_some(queue), cx) {
            Poll::Ready(event) => Poll::Ready(*event),
            Poll::Pending => Poll::Pending,
        }
    }

    /// The event is boxed, since the compiler would otherwise keep that of the short way in memory too, and copy it.
    #[inline(never)]
    fn poll_any_event<T: Readable>(
        &self,
        mut inbox: MutexGuard<'_, Inbox>,
        budgeted: Option<QueueId>,
        cx: &Context<'_>,
    ) -> Poll<Box<Result<T, GroupError>>> {
        let event = inbox.poll(cx).map(Box::new);
        let needs_turn = inbox.take_needs_turn();
        drop(inbox);
        self.wake_if(needs_turn);
        if let Some(queue) = budgeted {
            note_poll(queue, event.is_ready());
        }
        event
    }

    /// Polls a queue that other members fill. They could keep a task busy for ever, so it yields now and then.
    pub(super) fn poll_fairly<T>(
        &self,
        queue: QueueId,
        cx: &Context<'_>,
        poll: impl FnOnce() -> Poll<T>,
    ) -> Poll<T> {
        if is_blocking() {
            return poll();
        }
        if self.must_yield(queue, cx) {
            return Poll::Pending;
        }
        let result = poll();
        note_poll(queue, result.is_ready());
        result
    }

    /// Whether a task has spent its budget, and will be woken.
    fn must_yield(&self, queue: QueueId, cx: &Context<'_>) -> bool {
        with_budget(|budget| budget.must_yield(queue)) && self.wake_later(cx)
    }

    /// Has the node's thread wake a task. Returns false if that thread has ended.
    ///
    /// A task that woke itself would leave its executor no idle moment. Tokio then looks at its timers only after 61 polls.
    fn wake_later(&self, cx: &Context<'_>) -> bool {
        let mut yielded = self.yielded.lock();
        let Some(tasks) = yielded.as_mut() else { return false };
        tasks.add(cx.waker());
        drop(yielded);
        self.wake_if(true);
        true
    }

    /// Adds the tasks that have yielded to the calls that will be woken.
    pub(super) fn resume_yielded(&self, state: &mut State) {
        if let Some(tasks) = self.yielded.lock().as_mut() {
            tasks.wake(&mut state.queues.woken);
        }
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

    /// Gives the last messages of a closing node a moment, since the program may be about to end.
    pub(super) fn linger(&self) {
        let groups = self.lock().queues.unacknowledged();
        if groups.is_empty() {
            return;
        }
        let ends =
            poll_fn(|cx| match groups.iter().all(|(.., outbox)| outbox.lock().poll_end(cx).is_ready()) {
                true => Poll::Ready(()),
                false => Poll::Pending,
            });
        block_on(ends, LINGER, || ());
        for (group, messages, _) in self.lock().queues.unacknowledged() {
            logging::warn!(
                "#{group}: {messages} messages are lost if the program ends now; `Node::close` would wait for them"
            );
        }
        logging::logger().flush();
    }

    /// Notes the end of the thread, which ends all waiting calls.
    pub(super) fn end(&self, error: GroupError) {
        let mut state = self.lock();
        state.queues.end(&error);
        state.ended = Some(error);
        if let Some(mut tasks) = self.yielded.lock().take() {
            tasks.wake(&mut state.queues.woken);
        }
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

/// The wait for an inbox's next event. Unlike a closure, its `poll` can be inlined for certain.
pub(super) struct NextEvent<'a, T> {
    node: &'a SharedNode,
    inbox: &'a Shared<Inbox>,
    event: PhantomData<fn() -> T>,
}

impl<T: Readable> Future for NextEvent<'_, T> {
    type Output = Result<T, GroupError>;

    #[inline(always)]
    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.node.poll_event(self.inbox, cx)
    }
}

/// Charges a task's poll to its thread's budget.
fn note_poll(queue: QueueId, is_ready: bool) {
    with_budget(|budget| if is_ready { budget.note_event(queue) } else { budget.note_wait(queue) });
}

/// Works on this thread's budget. A thread that is ending has none, and yields no more.
fn with_budget<T: Default>(work: impl FnOnce(&mut Budget) -> T) -> T {
    BUDGET.try_with(|budget| work(&mut budget.borrow_mut())).unwrap_or_default()
}
