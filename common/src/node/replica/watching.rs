//! Calls that wait for a change of the state. They cost nothing until one comes, and leave nothing when they are dropped.

use std::collections::BTreeMap;
use std::task::Waker;

use super::desk::Desk;
use super::error::ReplicaError;
use crate::node::queues::Shared;

#[derive(Debug, Default)]
pub(super) struct Watchers {
    wakers: BTreeMap<u64, Waker>,
    next_key: u64,
}

impl Watchers {
    /// Moves all to a list that is woken once no lock is held.
    pub(super) fn wake(&mut self, woken: &mut Vec<Waker>) {
        woken.extend(std::mem::take(&mut self.wakers).into_values());
    }
}

/// One call's place among the watchers.
pub(super) struct Watch<'a, T> {
    desk: &'a Shared<Desk<T>>,
    key: u64,
}

impl<'a, T> Watch<'a, T> {
    pub(super) fn new(desk: &'a Shared<Desk<T>>) -> Watch<'a, T> {
        let watchers = &mut desk.lock().watchers;
        watchers.next_key += 1;
        Watch { desk, key: watchers.next_key }
    }

    /// Has the call woken by the next change, unless the replica has stopped.
    pub(super) fn renew(&self, waker: &Waker) -> Result<(), ReplicaError> {
        let mut desk = self.desk.lock();
        desk.check_open()?;
        let _former = desk.watchers.wakers.insert(self.key, waker.clone());
        // Dropping a waker may drop a task, and with it another watch.
        drop(desk);
        Ok(())
    }
}

impl<T> Drop for Watch<'_, T> {
    fn drop(&mut self) {
        let _waker = self.desk.lock().watchers.wakers.remove(&self.key);
    }
}
