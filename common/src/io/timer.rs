//! Wakeups with a finer resolution than the poll's millisecond.
//!
//! Linux's `epoll_wait` counts in milliseconds, and mio rounds up. A retransmission due after half a millisecond
//! would be sent after one or two. A timer registered with the poll ends the wait in time. On other systems the poll
//! itself is precise enough.

use std::io;
use std::time::Duration;

use crate::base::time::Instant;

/// Deadlines further away than this are left to the poll, where one more millisecond does not matter.
#[cfg(target_os = "linux")]
const FINE: Duration = Duration::from_millis(20);

/// A timer that ends the next waits on time.
#[derive(Debug)]
pub(super) struct Timer {
    #[cfg(target_os = "linux")]
    fd: std::os::fd::OwnedFd,
    /// The time for which the timer was last set.
    #[cfg(target_os = "linux")]
    due: Instant,
}

#[cfg(target_os = "linux")]
impl Timer {
    pub(super) fn new(registry: &mio::Registry) -> io::Result<Timer> {
        use rustix::time::{TimerfdClockId, TimerfdFlags, timerfd_create};
        use std::os::fd::AsRawFd;

        let fd = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC)?;
        let raw = fd.as_raw_fd();
        registry.register(&mut mio::unix::SourceFd(&raw), super::token::TIMER, mio::Interest::READABLE)?;
        Ok(Timer { fd, due: Instant::ZERO })
    }

    /// Sets the timer for a poll that is about to wait until `due`. Returns the timeout that the poll needs.
    ///
    /// The timer is edge-triggered, so it need not be read. A timer left from an earlier wait ends a later one at
    /// most once.
    pub(super) fn arm(&mut self, now: Instant, due: Instant) -> io::Result<Option<Duration>> {
        use rustix::time::{Itimerspec, TimerfdTimerFlags, Timespec, timerfd_settime};

        let timeout = due.since(now);
        if timeout.is_zero() || timeout > FINE {
            return Ok(Some(timeout));
        }
        // Many turns leave the deadline as it is, and setting a timer takes microseconds in a virtual machine.
        if due == self.due {
            return Ok(None);
        }
        let once = Itimerspec {
            it_interval: Timespec { tv_sec: 0, tv_nsec: 0 },
            it_value: Timespec { tv_sec: 0, tv_nsec: timeout.subsec_nanos().into() },
        };
        timerfd_settime(&self.fd, TimerfdTimerFlags::empty(), &once)?;
        self.due = due;
        Ok(None)
    }
}

#[cfg(not(target_os = "linux"))]
impl Timer {
    pub(super) fn new(_registry: &mio::Registry) -> io::Result<Timer> {
        Ok(Timer {})
    }

    pub(super) fn arm(&mut self, now: Instant, due: Instant) -> io::Result<Option<Duration>> {
        Ok(Some(due.since(now)))
    }
}
