//! What all front ends that print events have in common.

use std::io;

use crate::SessionEvent;

/// A front end that shows events.
pub trait FrontEnd {
    /// Shows an event that happened at `at` (microseconds since 1970). An error means that the output is closed.
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()>;

    /// Flushes the output, because no more events are waiting.
    fn flush(&mut self) -> io::Result<()>;
}
