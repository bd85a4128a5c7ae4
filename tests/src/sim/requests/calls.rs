//! The calls of a simulated application. Each is polled only when its node has woken it, so a lost wake-up shows.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

struct Flag(AtomicBool);

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A call that waits, with what its caller remembers about it.
pub(super) struct Call<N, T> {
    pub(super) note: N,
    future: Pin<Box<dyn Future<Output = T>>>,
    is_woken: Arc<Flag>,
}

impl<N, T: 'static> Call<N, T> {
    /// Polls a call for the first time, so that it takes its place among the others. Its result waits for the next poll.
    pub(super) fn begin(note: N, future: impl Future<Output = T> + 'static) -> Call<N, T> {
        let mut call = Call { note, future: Box::pin(future), is_woken: Arc::new(Flag(true.into())) };
        if let Poll::Ready(result) = call.poll() {
            call.future = Box::pin(std::future::ready(result));
            call.is_woken.wake_by_ref();
        }
        call
    }

    pub(super) fn is_woken(&self) -> bool {
        self.is_woken.0.load(Ordering::Relaxed)
    }

    pub(super) fn poll(&mut self) -> Poll<T> {
        if !self.is_woken.0.swap(false, Ordering::Relaxed) {
            return Poll::Pending;
        }
        self.future.as_mut().poll(&mut Context::from_waker(&Waker::from(self.is_woken.clone())))
    }
}
