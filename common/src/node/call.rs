//! Calls that wait: futures that need no runtime, and that a thread can also wait for.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};
use std::{fmt, future};

use thiserror::Error;

use crate::io;

/// A call that may have to wait. Finish it with `.await` under any runtime, or block with [`wait`](Call::wait) or
/// [`within`](Call::within).
///
/// Dropping a call loses nothing, so it can stand in a `select!`: an event stays in the queue, and a message is not sent.
/// Only `shutdown`, and the commands and changes of a [`Replica`](crate::Replica), begin at once and go on without their call.
#[must_use = "finish a call with `.await`, `.wait()` or `.within(time)`"]
pub struct Call<F>(pub(super) F);

/// The time that [`Call::within`] was given has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the call has not finished within {0:?}")]
#[non_exhaustive]
pub struct TimedOut(pub Duration);

impl<T, E: From<TimedOut>, F: Future<Output = Result<T, E>>> Call<F> {
    /// Blocks this thread until the call has finished.
    #[inline]
    pub fn wait(self) -> Result<T, E> {
        self.within(Duration::MAX)
    }

    /// Blocks this thread until the call has finished, but no longer than this. With zero, it tries once.
    #[inline]
    pub fn within(self, time: Duration) -> Result<T, E> {
        block_on(self.0, time).unwrap_or_else(|| Err(TimedOut(time).into()))
    }
}

impl<F: Future + Unpin> Future for Call<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        Pin::new(&mut self.0).poll(cx)
    }
}

impl<F> fmt::Debug for Call<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Call").finish_non_exhaustive()
    }
}

/// Creates a call that polls this function.
pub(super) fn call<T, P: FnMut(&mut Context<'_>) -> Poll<T>>(poll: P) -> Call<future::PollFn<P>> {
    Call(future::poll_fn(poll))
}

/// A thread that waits for a call, parked or in a node's poll.
pub(super) struct Caller {
    thread: Thread,
    is_woken: AtomicBool,
    /// Ends the wait of the poll, while the thread runs a node's loop.
    poll: Mutex<Option<io::Waker>>,
}

/// Work that a thread can do instead of being parked, and that probably ends its wait.
pub(super) trait Errand {
    /// Works until the caller is woken or the time has passed. Returns false at once if that is not possible now.
    fn run(&self, caller: &Caller, time: Duration) -> bool;
}

impl Caller {
    fn current() -> Arc<Caller> {
        Arc::new(Caller {
            thread: thread::current(),
            is_woken: AtomicBool::new(false),
            poll: Mutex::new(None),
        })
    }

    pub(super) fn thread(&self) -> &Thread {
        &self.thread
    }

    /// Returns whether it was woken since the last call.
    pub(super) fn take_woken(&self) -> bool {
        self.is_woken.swap(false, Ordering::SeqCst)
    }

    /// Says where the thread waits from now on. It must then look whether it was woken before.
    pub(super) fn wait_in(&self, poll: Option<io::Waker>) {
        *self.poll.lock().unwrap_or_else(PoisonError::into_inner) = poll;
    }
}

impl Wake for Caller {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::SeqCst);
        let poll = self.poll.lock().unwrap_or_else(PoisonError::into_inner).clone();
        match poll {
            Some(_) if thread::current().id() == self.thread.id() => {}
            Some(poll) => poll.wake(),
            None => self.thread.unpark(),
        }
    }
}

/// Returns a waker that ends this thread's `park`.
#[cfg(test)]
pub(super) fn unparker() -> Waker {
    Caller::current().into()
}

/// What a thread keeps for its blocking calls.
struct Blocking {
    caller: Arc<Caller>,
    /// A thread always uses the same waker, by which the queues recognise it.
    waker: Waker,
    /// What the last poll of the present call has offered.
    errand: Cell<Option<Arc<dyn Errand>>>,
}

impl Blocking {
    fn new() -> Blocking {
        let caller = Caller::current();
        Blocking { waker: caller.clone().into(), caller, errand: Cell::new(None) }
    }

    /// Waits until the thread is woken, or the time has passed. It may return earlier.
    fn wait(&self, time: Duration) {
        if self.errand.take().is_some_and(|errand| errand.run(&self.caller, time)) {
            return;
        }
        if time == Duration::MAX { thread::park() } else { thread::park_timeout(time) }
    }
}

thread_local! {
    static BLOCKING: Blocking = Blocking::new();
}

/// Offers work to a call that is about to block. A task of an async runtime gets none, so its poll never blocks.
pub(super) fn offer(cx: &Context<'_>, errand: &Arc<impl Errand + 'static>) {
    _ = BLOCKING.try_with(|blocking| {
        if cx.waker().will_wake(&blocking.waker) {
            blocking.errand.set(Some(errand.clone()));
        }
    });
}

/// Whether a waker belongs to a blocking call of any thread, and so runs none of the application's code.
pub(super) fn is_blocking(waker: &Waker) -> bool {
    BLOCKING.try_with(|blocking| blocking.waker.vtable() == waker.vtable()).unwrap_or(false)
}

/// Wakes all. If a waker panics, the others are still woken, or their calls would wait for ever.
pub(super) fn wake_all(wakers: impl IntoIterator<Item = Waker>) {
    let panics = wakers.into_iter().filter_map(|waker| catch_unwind(AssertUnwindSafe(|| waker.wake())).err());
    if let Some(panic) = panics.reduce(|first, _| first) {
        resume_unwind(panic);
    }
}

/// Runs a future on this thread. Returns `None` if the time passes first. It reads the clock only if it must wait.
#[inline]
pub(super) fn block_on<F: Future>(future: F, time: Duration) -> Option<F::Output> {
    let (mut future, mut since) = (pin!(future), None);
    let mut run = |blocking: &Blocking| loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&blocking.waker)) {
            return Some(output);
        }
        let left = match time {
            Duration::MAX => Some(time),
            Duration::ZERO => None,
            _ => time.checked_sub(since.get_or_insert_with(Instant::now).elapsed()),
        };
        let Some(left) = left else {
            blocking.errand.take();
            return None;
        };
        blocking.wait(left);
    };
    // The thread's own is gone while the thread ends.
    BLOCKING.try_with(&mut run).unwrap_or_else(|_| run(&Blocking::new()))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    struct Flag(AtomicBool);

    impl Wake for Flag {
        fn wake(self: Arc<Self>) {
            assert!(!self.0.swap(true, Ordering::SeqCst), "woken twice");
        }
    }

    #[test]
    fn a_waker_that_panics_keeps_no_other_from_being_woken() {
        let [bad, good] = [true, false].map(|is_set| Arc::new(Flag(is_set.into())));
        assert!(catch_unwind(|| wake_all([bad.clone().into(), bad.into(), good.clone().into()])).is_err());
        assert!(good.0.load(Ordering::SeqCst));
    }
}
