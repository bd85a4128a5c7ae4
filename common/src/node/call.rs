//! Calls that wait: futures that need no runtime, and that a thread can also wait for.
//!
//! `docs/decisions/0045-calls-are-futures-that-can-block.md` says why there is one set of calls.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};
use std::{fmt, future};

use thiserror::Error;

/// A call that may have to wait. Finish it with `.await` under any runtime, or block with [`wait`](Call::wait) or
/// [`within`](Call::within).
///
/// Dropping a call loses nothing, so it can stand in a `select!`: an event stays in the queue, and a message is not sent.
/// Only `shutdown`, and the commands and changes of a [`Replica`](crate::Replica), begin at once and go on without their call.
///
/// A task that awaits events in a loop yields after 32 of them, if that has taken some milliseconds. So one poll may be
/// pending although an event waits. To ask without waiting, use `within(Duration::ZERO)`.
#[must_use = "finish a call with `.await`, `.wait()` or `.within(time)`"]
pub struct Call<F>(pub(super) F);

/// The time that [`Call::within`] was given has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the call has not finished within {0:?}")]
#[non_exhaustive]
pub struct TimedOut(pub Duration);

impl<T, E: From<TimedOut>, F: Future<Output = Result<T, E>>> Call<F> {
    /// Blocks this thread until the call has finished.
    #[inline(always)]
    pub fn wait(self) -> Result<T, E> {
        self.within(Duration::MAX)
    }

    /// Blocks this thread until the call has finished, but no longer than this. With zero, it tries once.
    #[inline(always)]
    pub fn within(self, time: Duration) -> Result<T, E> {
        block_on(self.0, time, || Err(TimedOut(time).into()))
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

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Returns a waker that ends this thread's `park`.
pub(super) fn unparker() -> Waker {
    Arc::new(Unpark(thread::current())).into()
}

thread_local! {
    /// A thread always uses the same waker, by which the queues recognise it.
    static WAKER: Cell<Option<Waker>> = const { Cell::new(None) };
    static IS_BLOCKING: Cell<bool> = const { Cell::new(false) };
}

/// Whether a future is polled by [`block_on`], and not by a task that shares its thread with others.
#[inline]
pub(super) fn is_blocking() -> bool {
    IS_BLOCKING.get()
}

/// A thread that blocks on a future. It borrows the thread's waker meanwhile.
struct Blocked {
    waker: Option<Waker>,
    since: Option<Instant>,
}

impl Blocked {
    #[inline]
    fn begin() -> Blocked {
        IS_BLOCKING.set(true);
        // The thread's own waker is gone while the thread ends.
        Blocked { waker: WAKER.try_with(Cell::take).ok().flatten(), since: None }
    }

    #[inline]
    fn waker(&mut self) -> &Waker {
        self.waker.get_or_insert_with(unparker)
    }

    /// Sleeps until the thread is woken. Returns false if the time has passed. Only this reads the clock.
    #[cold]
    fn sleep(&mut self, time: Duration) -> bool {
        match time {
            Duration::MAX => thread::park(),
            Duration::ZERO => return false,
            _ => {
                let Some(left) = time.checked_sub(self.since.get_or_insert_with(Instant::now).elapsed())
                else {
                    return false;
                };
                thread::park_timeout(left);
            }
        }
        true
    }
}

impl Drop for Blocked {
    #[inline]
    fn drop(&mut self) {
        IS_BLOCKING.set(false);
        _ = WAKER.try_with(|own| own.set(self.waker.take()));
    }
}

/// Wakes all. If a waker panics, the others are still woken, or their calls would wait for ever.
pub(super) fn wake_all(wakers: impl IntoIterator<Item = Waker>) {
    let panics = wakers.into_iter().filter_map(|waker| catch_unwind(AssertUnwindSafe(|| waker.wake())).err());
    if let Some(panic) = panics.reduce(|first, _| first) {
        resume_unwind(panic);
    }
}

/// Runs a future on this thread, or returns `late` if the time passes first.
///
/// The output may be a large event, so it is wrapped in nothing on its way.
#[inline(always)]
pub(super) fn block_on<F: Future>(future: F, time: Duration, late: impl FnOnce() -> F::Output) -> F::Output {
    let (mut future, mut blocked) = (pin!(future), Blocked::begin());
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(blocked.waker())) {
            return output;
        }
        if !blocked.sleep(time) {
            return late();
        }
    }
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
