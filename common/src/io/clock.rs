//! The real clock, the only place where the library reads the time.
//!
//! The clock continues while the machine is suspended, as the clocks of other members do. After a suspend every
//! deadline is therefore overdue, just as after a stop of the process (SIGSTOP). Both cases behave the same, and this
//! node measures a peer's silence as the peers measure its own. On Linux the clock is `CLOCK_BOOTTIME`, because
//! `CLOCK_MONOTONIC`, the clock of [`std::time::Instant`], stops during a suspend. On macOS that clock continues,
//! and the standard library uses another one.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::base::time::Instant;

/// Difference between the system's time of day and this clock that counts as a clock adjustment.
///
/// Below this difference, [`SystemClock::unix_micros`] never runs backwards.
const STEP: Duration = Duration::from_millis(100);

/// A clock that never runs backwards. [`Instant::ZERO`] is the time at which it was started.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    /// The system's uptime when the clock was started.
    origin: Duration,
    origin_unix: Duration,
}

impl SystemClock {
    /// Starts a clock at [`Instant::ZERO`].
    pub fn start() -> SystemClock {
        SystemClock { origin: running_time(), origin_unix: unix_now() }
    }

    /// Returns the time since the start.
    pub fn now(&self) -> Instant {
        Instant::ZERO + self.elapsed()
    }

    fn elapsed(&self) -> Duration {
        running_time().saturating_sub(self.origin)
    }

    /// Converts an instant to microseconds since 1970.
    ///
    /// The result is based on the time of day at the start, unless the system's time has been set since.
    pub fn unix_micros(&self, instant: Instant) -> u64 {
        let since_origin = Duration::from_micros(instant.as_micros());
        let (elapsed, unix) = (self.elapsed(), unix_now());
        let expected = self.origin_unix + elapsed;
        let at = if expected.abs_diff(unix) < STEP {
            self.origin_unix + since_origin
        } else {
            (unix + since_origin).saturating_sub(elapsed)
        };
        u64::try_from(at.as_micros()).unwrap_or(u64::MAX)
    }
}

/// Returns the system's uptime, including the time in which it was suspended.
#[cfg(any(target_os = "linux", target_os = "macos"))]
fn running_time() -> Duration {
    use rustix::time::{ClockId, clock_gettime};

    #[cfg(target_os = "linux")]
    let clock = ClockId::Boottime;
    #[cfg(target_os = "macos")]
    let clock = ClockId::Monotonic;
    Duration::try_from(clock_gettime(clock)).unwrap_or_default()
}

/// Returns how long the program has been running. This may exclude suspends.
#[cfg(not(any(target_os = "linux", target_os = "macos")))]
fn running_time() -> Duration {
    static START: std::sync::OnceLock<std::time::Instant> = std::sync::OnceLock::new();
    START.get_or_init(std::time::Instant::now).elapsed()
}

/// Returns the time since 1970, or zero if the system's date is earlier.
fn unix_now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_starts_at_zero_and_knows_the_time_of_day() {
        let clock = SystemClock::start();
        let first = clock.now();
        assert!(first < Instant::from_micros(1_000_000));
        assert!(clock.now() >= first);
        let unix = clock.unix_micros(first);
        assert!(unix.abs_diff(unix_now().as_micros() as u64) < 5_000_000);
        assert_eq!(clock.unix_micros(first + Duration::from_secs(1)), unix + 1_000_000);
    }

    #[test]
    fn a_time_of_day_that_was_set_is_believed() {
        let mut clock = SystemClock::start();
        clock.origin_unix += Duration::from_secs(3600);
        let unix = clock.unix_micros(clock.now());
        assert!(unix.abs_diff(unix_now().as_micros() as u64) < 5_000_000);
    }
}
