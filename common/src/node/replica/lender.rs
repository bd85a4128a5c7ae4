//! A lock around the state for which a task can wait without blocking its thread.

use std::cell::Cell;
use std::sync::{Condvar, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use crate::node::call::wake_all;
use crate::node::queues::{Shared, Waiters};

/// Time for which the applying thread leaves the state to readers that it has woken. Their calls may have been dropped.
const READERS_FIRST: Duration = Duration::from_millis(10);

thread_local! {
    /// Whether this thread holds the state of a replica.
    static HOLDS_STATE: Cell<bool> = const { Cell::new(false) };
}

/// Whether the calling code is lent a state. A replica's thread may be waiting for it then.
pub(super) fn is_borrowing() -> bool {
    HOLDS_STATE.get()
}

struct Shelf<T> {
    value: Option<Box<T>>,
    readers: Waiters,
    /// The number of readers that are woken and have not come.
    expected: usize,
    /// Whether the applying thread waits for the value.
    is_claimed: bool,
}

pub(super) struct Lender<T> {
    shelf: Shared<Shelf<T>>,
    returned: Condvar,
}

/// Gives the value back, also in a panic.
struct Loan<'a, T> {
    lender: &'a Lender<T>,
    value: Option<Box<T>>,
}

impl<T> Lender<T> {
    /// Begins without the value, which the first [`Lender::lend`] brings.
    pub(super) fn new() -> Lender<T> {
        let shelf = Shelf { value: None, readers: Waiters::default(), expected: 0, is_claimed: false };
        Lender { shelf: Shared::new(shelf), returned: Condvar::new() }
    }

    /// Takes the value for a reader, if it is free.
    pub(super) fn poll_take(&self, cx: &Context<'_>) -> Poll<Box<T>> {
        let mut shelf = self.shelf.lock();
        let may_take = !shelf.is_claimed || shelf.expected > 0;
        let Some(value) = shelf.value.take_if(|_| may_take) else {
            shelf.readers.add(cx.waker());
            return Poll::Pending;
        };
        shelf.expected = shelf.expected.saturating_sub(1);
        Poll::Ready(value)
    }

    /// Takes the value for the applying thread: after the readers that wait now, and before further ones.
    pub(super) fn take(&self) -> Box<T> {
        let mut shelf = self.shelf.lock();
        shelf.is_claimed = true;
        let waited = self.returned.wait_timeout_while(shelf, READERS_FIRST, |shelf| shelf.expected > 0);
        let (mut shelf, _) = waited.unwrap_or_else(PoisonError::into_inner);
        shelf.expected = 0;
        loop {
            if let Some(value) = shelf.value.take() {
                shelf.is_claimed = false;
                return value;
            }
            shelf = self.returned.wait(shelf).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Works on the value that was taken, and gives it back.
    pub(super) fn lend<R>(&self, value: Box<T>, work: impl FnOnce(&mut T) -> R) -> R {
        let mut loan = Loan { lender: self, value: None };
        HOLDS_STATE.set(true);
        work(loan.value.insert(value))
    }
}

impl<T> Drop for Loan<'_, T> {
    fn drop(&mut self) {
        HOLDS_STATE.set(false);
        let mut woken = Vec::new();
        let mut shelf = self.lender.shelf.lock();
        shelf.value = self.value.take();
        shelf.readers.wake(&mut woken);
        if shelf.is_claimed {
            self.lender.returned.notify_one();
        } else {
            shelf.expected = shelf.expected.max(woken.len());
        }
        drop(shelf);
        wake_all(woken);
    }
}
