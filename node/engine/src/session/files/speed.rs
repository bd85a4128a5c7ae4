//! The speed of a transfer.

use std::time::Duration;

use decury::base::time::Instant;

/// Interval at which the progress of a file is reported.
const REPORT_EVERY: Duration = Duration::from_secs(1);

/// Measures the speed of a transfer, and limits the number of reports about it.
#[derive(Clone, Debug)]
pub(super) struct SpeedMeter {
    reported_at: Instant,
    reported: u64,
}

impl SpeedMeter {
    pub(super) fn new(now: Instant, done: u64) -> SpeedMeter {
        SpeedMeter { reported_at: now, reported: done }
    }

    /// Returns the speed since the last report, if it is time for another one.
    pub(super) fn poll(&mut self, now: Instant, done: u64) -> Option<u64> {
        let time = now.since(self.reported_at);
        if time < REPORT_EVERY {
            return None;
        }
        let bytes = done.saturating_sub(std::mem::replace(&mut self.reported, done));
        self.reported_at = now;
        Some((bytes as f64 / time.as_secs_f64()) as u64)
    }
}
