//! Wakes the main loop from another thread, but only if the loop is about to sleep.
//!
//! A busy loop checks for news by itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use decury::io::Waker;

/// Wakes a loop that is about to sleep.
#[derive(Debug)]
pub(crate) struct LoopWaker {
    waker: Waker,
    armed: AtomicBool,
}

impl LoopWaker {
    pub(crate) fn new(waker: Waker) -> Arc<LoopWaker> {
        Arc::new(LoopWaker { waker, armed: AtomicBool::new(false) })
    }

    /// Announces that the loop is about to sleep. The loop must check for news once more after this call.
    pub(crate) fn arm(&self) {
        self.armed.store(true, Ordering::SeqCst);
    }

    /// Wakes the loop if it is asleep or about to sleep.
    pub(crate) fn wake(&self) {
        if self.armed.swap(false, Ordering::SeqCst) {
            self.waker.wake();
        }
    }

    /// Wakes the loop even if it is busy, for news that it must not miss.
    pub(crate) fn wake_always(&self) {
        self.waker.wake();
    }
}
