//! A call that may wait. A thread blocks on it, or a task of asyncio polls it.

use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{self, Context, Poll, Wake};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::bell::Waker;
use crate::errors::{invalid, raise};
use crate::process::process_id;

/// The longest time for which the main thread does not look for Ctrl-C.
const SIGNALS_EVERY: Duration = Duration::from_millis(50);

/// Only Python's own threads poll the future, and they hold its lock.
type Work = Pin<Box<dyn Future<Output = PyResult<Py<PyAny>>> + Send>>;

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

thread_local! {
    /// The library recognises a thread by its waker.
    static WAKER: task::Waker = Arc::new(Unpark(thread::current())).into();
}

/// Polls a future once: for a task, or without its waker for this thread.
pub(crate) fn poll_once<F: Future + Unpin>(future: &mut F, waker: Option<&Waker>) -> Poll<F::Output> {
    let mut poll = |waker: &task::Waker| Pin::new(&mut *future).poll(&mut Context::from_waker(waker));
    match waker {
        Some(Waker(waker)) => poll(waker),
        None => WAKER.with(poll),
    }
}

/// Converts seconds. Times that are too long to count last for ever.
pub(crate) fn duration(seconds: f64) -> PyResult<Duration> {
    match seconds >= 0.0 {
        true => Ok(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)),
        false => Err(invalid(format_args!("a time is a number of seconds from 0 on, not {seconds}"))),
    }
}

fn is_main_thread(py: Python<'_>) -> PyResult<bool> {
    let threading = py.import("threading")?;
    threading.call_method0("main_thread")?.getattr("ident")?.eq(threading.call_method0("get_ident")?)
}

/// A call's work, and the process that has begun it.
#[pyclass(frozen, generic, module = "decury._native")]
pub(crate) struct Call(Mutex<Option<Work>>, u32);

impl Drop for Call {
    fn drop(&mut self) {
        self.cancel();
    }
}

impl Call {
    pub(crate) fn new<T>(work: impl Future<Output = PyResult<T>> + Send + 'static) -> Call
    where
        T: for<'py> IntoPyObject<'py>,
    {
        let converted = async { work.await.and_then(|value| Python::attach(|py| value.into_py_any(py))) };
        Call(Mutex::new(Some(Box::pin(converted))), process_id())
    }

    fn swap(&self, work: Option<Work>) -> Option<Work> {
        std::mem::replace(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), work)
    }

    fn take(&self) -> PyResult<Work> {
        self.swap(None).ok_or_else(|| invalid("the call has ended"))
    }
}

#[pymethods]
impl Call {
    /// Blocks until the result, the timeout or a signal.
    fn wait(&self, py: Python<'_>, timeout: Option<f64>) -> PyResult<Py<PyAny>> {
        let (mut work, time, since) =
            (self.take()?, timeout.map_or(Ok(Duration::MAX), duration)?, Instant::now());
        loop {
            // The library takes this thread for a task, and so says "pending" once in a while although it has a result.
            for _ in 0..2 {
                if let Poll::Ready(result) = poll_once(&mut work, None) {
                    return result;
                }
            }
            let left = time.checked_sub(since.elapsed());
            let left = left
                .ok_or_else(|| raise("Timeout", format_args!("the call has not finished within {time:?}")))?;
            // Only the main thread gets signals. The others first wait once in any case, since asking takes time too.
            let is_watchful = since.elapsed() < SIGNALS_EVERY || is_main_thread(py)?;
            py.detach(|| thread::park_timeout(if is_watchful { left.min(SIGNALS_EVERY) } else { left }));
            py.check_signals()?;
        }
    }

    /// Returns the result in a tuple, or nothing until the waker is woken.
    fn poll(&self, waker: Option<&Waker>) -> PyResult<Option<(Py<PyAny>,)>> {
        let mut work = self.take()?;
        let Poll::Ready(result) = poll_once(&mut work, waker) else {
            self.swap(Some(work));
            return Ok(None);
        };
        Ok(Some((result?,)))
    }

    /// Ends the call without a result. A message is not sent then, and an event stays in its queue.
    fn cancel(&self) {
        // Dropping the work takes the library's locks, which a thread that a fork has left behind may hold.
        if let Some(work) = self.swap(None)
            && self.1 != std::process::id()
        {
            std::mem::forget(work);
        }
    }
}

/// Runs a function that blocks on a thread of its own, and returns the future of its result.
pub(crate) fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> PyResult<impl Future<Output = T> + Send> {
    let place = Arc::new(Mutex::new((None, None::<task::Waker>)));
    let filled = place.clone();
    let run = move || {
        let result = work();
        let mut place = filled.lock().unwrap_or_else(PoisonError::into_inner);
        place.0 = Some(result);
        place.1.take().into_iter().for_each(task::Waker::wake);
    };
    thread::Builder::new().spawn(run).map_err(|error| raise("Failed", error))?;
    Ok(std::future::poll_fn(move |cx| {
        let mut place = place.lock().unwrap_or_else(PoisonError::into_inner);
        place.1 = Some(cx.waker().clone());
        place.0.take().map_or(Poll::Pending, Poll::Ready)
    }))
}
