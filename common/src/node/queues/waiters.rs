//! The threads and tasks that wait for a queue, and the short lock around it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

use crate::node::budget::QueueId;

/// A queue that the node's thread shares with the application. No one waits under its lock.
#[derive(Debug, Default)]
pub(in crate::node) struct Shared<T>(Arc<Mutex<T>>);

impl<T> Shared<T> {
    pub(in crate::node) fn new(queue: T) -> Shared<T> {
        Shared(Arc::new(Mutex::new(queue)))
    }

    pub(in crate::node) fn id(&self) -> QueueId {
        QueueId(Arc::as_ptr(&self.0).addr())
    }

    #[inline]
    pub(in crate::node) fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Shared<T> {
        Shared(self.0.clone())
    }
}

/// Wakers, each once. That of a dropped call stays until all are woken.
#[derive(Debug, Default)]
pub(in crate::node) struct Waiters(Vec<Waker>);

impl Waiters {
    pub(in crate::node) fn add(&mut self, waker: &Waker) {
        if !self.0.iter().any(|known| known.will_wake(waker)) {
            self.0.push(waker.clone());
        }
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn has_other_than(&self, waker: &Waker) -> bool {
        self.0.iter().any(|known| !known.will_wake(waker))
    }

    /// Moves all to a list that is woken once no lock is held.
    pub(in crate::node) fn wake(&mut self, woken: &mut Vec<Waker>) {
        woken.append(&mut self.0);
    }
}
