//! Wakes the event loop from another thread.

use std::sync::Arc;

use crate::base::logging;

/// Ends a [`Driver::wait`](super::Driver::wait), from any thread. Clones wake the same loop.
#[derive(Clone, Debug)]
pub struct Waker(Arc<mio::Waker>);

impl Waker {
    pub(super) fn new(registry: &mio::Registry) -> std::io::Result<Waker> {
        Ok(Waker(Arc::new(mio::Waker::new(registry, super::token::WAKER)?)))
    }

    /// Ends the current wait at once, or else the next one. Several calls may count as one.
    pub fn wake(&self) {
        if let Err(error) = self.0.wake() {
            logging::error!("cannot wake the loop: {error}");
        }
    }
}
