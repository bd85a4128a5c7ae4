//! Wakes the main loop from another thread, but only if the loop is about to sleep.
//!
//! A busy loop checks for news by itself.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Wakes a loop that is about to sleep.
pub struct LoopWaker {
    end_wait: Box<dyn Fn() + Send + Sync>,
    armed: AtomicBool,
}

impl LoopWaker {
    /// `end_wait` ends the loop's present wait, or else its next one.
    pub fn new(end_wait: impl Fn() + Send + Sync + 'static) -> Arc<LoopWaker> {
        Arc::new(LoopWaker { end_wait: Box::new(end_wait), armed: AtomicBool::new(false) })
    }

    /// Announces that the loop is about to sleep. The loop must check for news once more after this call.
    pub fn arm(&self) {
        self.armed.store(true, Ordering::SeqCst);
    }

    /// Wakes the loop if it is asleep or about to sleep.
    pub fn wake(&self) {
        if self.armed.swap(false, Ordering::SeqCst) {
            (self.end_wait)();
        }
    }

    /// Wakes the loop even if it is busy, for news that it must not miss.
    pub fn wake_always(&self) {
        (self.end_wait)();
    }
}

impl fmt::Debug for LoopWaker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LoopWaker").field("armed", &self.armed).finish_non_exhaustive()
    }
}
