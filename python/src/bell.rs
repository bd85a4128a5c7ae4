//! Wakes the tasks of one event loop. The library's threads never take Python's lock for that.

#[cfg(unix)]
use std::io::{Read, Write};
#[cfg(unix)]
use std::os::{fd::AsRawFd, unix::net::UnixStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{self, Wake};

use pyo3::exceptions::PyNotImplementedError;
use pyo3::prelude::*;

use crate::news;

/// The way by which a loop learns that it has tasks to wake.
enum Line {
    /// The loop watches the second of two connected sockets.
    #[cfg(unix)]
    Sockets(UnixStream, UnixStream),
    /// The thread for news calls the loop that has this number. That is slower, but works with any loop.
    News(u64),
}

impl Line {
    #[cfg(unix)]
    fn sockets() -> PyResult<Line> {
        let (writer, reader) = UnixStream::pair()?;
        writer.set_nonblocking(true)?;
        reader.set_nonblocking(true)?;
        Ok(Line::Sockets(writer, reader))
    }

    #[cfg(not(unix))]
    fn sockets() -> PyResult<Line> {
        Err(PyNotImplementedError::new_err("this system has no pairs of sockets"))
    }

    fn ring(&self) {
        match self {
            // A socket that is full is readable anyway.
            #[cfg(unix)]
            Line::Sockets(writer, _) => _ = (&*writer).write(&[0]),
            Line::News(number) => news::post((*number, None)),
        }
    }

    fn silence(&self) {
        match self {
            #[cfg(unix)]
            Line::Sockets(_, reader) => _ = (&*reader).read(&mut [0; 16]),
            Line::News(_) => {}
        }
    }
}

struct Board {
    line: Line,
    /// The numbers of the tasks that are woken, until the loop takes them.
    woken: Mutex<Vec<u64>>,
}

impl Board {
    fn woken(&self) -> MutexGuard<'_, Vec<u64>> {
        self.woken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The library keeps wakers for long, so they must not keep the sockets of a loop open.
struct Task {
    board: Weak<Board>,
    number: u64,
}

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        let Some(board) = self.board.upgrade() else { return };
        let mut woken = board.woken();
        let is_first = woken.is_empty();
        woken.push(self.number);
        drop(woken);
        if is_first {
            board.line.ring();
        }
    }
}

/// Wakes a task by its number.
#[pyclass(frozen, module = "decury._native")]
pub(crate) struct Waker(pub(crate) task::Waker);

/// Collects the woken tasks of a loop, and calls the loop once for all of them.
#[pyclass(frozen, module = "decury._native")]
pub(crate) struct Bell(Arc<Board>);

#[pymethods]
impl Bell {
    /// With a number, it rings through the thread for news. Otherwise the loop must watch `fileno`.
    #[new]
    fn new(number: Option<u64>) -> PyResult<Bell> {
        let line = match number {
            Some(number) => Line::News(number),
            None => Line::sockets()?,
        };
        Ok(Bell(Arc::new(Board { line, woken: Mutex::default() })))
    }

    fn fileno(&self) -> PyResult<i32> {
        match &self.0.line {
            #[cfg(unix)]
            Line::Sockets(_, reader) => Ok(reader.as_raw_fd()),
            Line::News(_) => Err(PyNotImplementedError::new_err("this bell has no socket")),
        }
    }

    fn waker(&self, number: u64) -> Waker {
        Waker(Arc::new(Task { board: Arc::downgrade(&self.0), number }).into())
    }

    /// Returns the numbers of the tasks that were woken since the last call.
    fn take(&self) -> Vec<u64> {
        // In the other order, this could swallow the ring for a task that is woken in between.
        self.0.line.silence();
        std::mem::take(&mut self.0.woken())
    }
}
