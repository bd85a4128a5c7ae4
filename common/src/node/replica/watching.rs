//! Calls that wait for a change of the state or the leader. They cost nothing until one comes, and leave nothing when they are dropped.

use std::task::Waker;

use super::desk::Desk;
use super::error::ReplicaError;
use crate::node::queues::Shared;

/// One call's place among the watchers.
pub(super) struct Watch<'a, T> {
    desk: &'a Shared<Desk<T>>,
    key: u64,
}

impl<'a, T> Watch<'a, T> {
    pub(super) fn new(desk: &'a Shared<Desk<T>>) -> Watch<'a, T> {
        let mut locked = desk.lock();
        locked.watches += 1;
        Watch { desk, key: locked.watches }
    }

    /// Has the call woken by the next change, unless the replica has stopped.
    pub(super) fn renew(&self, waker: &Waker) -> Result<(), ReplicaError> {
        let mut desk = self.desk.lock();
        desk.check_open()?;
        let _former = desk.watchers.insert(self.key, waker.clone());
        // Dropping a waker may drop a task, and with it another watch.
        drop(desk);
        Ok(())
    }
}

impl<T> Drop for Watch<'_, T> {
    fn drop(&mut self) {
        let _waker = self.desk.lock().watchers.remove(&self.key);
    }
}
