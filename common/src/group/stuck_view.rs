//! Detects a stuck view, so that a new view can replace it.
//!
//! Members that reach each other never wait long for a message, its causes or its place in the order. But a hostile
//! member can send false frames. After a false acknowledgement a sender may not repeat a lost message. After a
//! false message two members may count differently, and wait for a message that will never come. All such numbers
//! belong to one view and end with it.

use std::time::Duration;

use crate::base::time::Instant;

/// Time without progress after which a view is stuck: at least this long, and this many suspicion times.
const AFTER: (Duration, u32) = (Duration::from_secs(10), 5);
/// Largest factor by which this time grows after views that were replaced in vain.
///
/// A member whose application reads nothing can hold up `total` as well.
const TIMES_MOST: u32 = 32;

/// Watches the progress of one group or one conversation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Watchdog {
    /// The last progress, and the time since which it has not changed.
    last: Option<(u64, Instant)>,
    after: Duration,
    times: u32,
}

impl Watchdog {
    pub(crate) fn new(suspect_after: Duration) -> Watchdog {
        Watchdog { last: None, after: AFTER.0.max(suspect_after * AFTER.1), times: 1 }
    }

    /// Records the progress, or `None` if nothing waits. Returns whether the view is stuck.
    pub(crate) fn is_stuck(&mut self, now: Instant, progress: Option<u64>) -> bool {
        let Some(progress) = progress else {
            (self.last, self.times) = (None, 1);
            return false;
        };
        let (last, since) = *self.last.get_or_insert((progress, now));
        if last != progress {
            self.last = Some((progress, now));
        } else if now.since(since) >= self.after * self.times {
            (self.last, self.times) = (None, (self.times * 2).min(TIMES_MOST));
            return true;
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_without_progress_for_ten_seconds_is_stuck() {
        let mut watchdog = Watchdog::new(Duration::from_secs(2));
        let mut stuck_at = |progress: &dyn Fn(u64) -> Option<u64>, until: u64| -> Vec<u64> {
            let at = |second| Instant::ZERO + Duration::from_secs(second);
            (0..until).filter(|&second| watchdog.is_stuck(at(second), progress(second))).collect()
        };
        assert_eq!(stuck_at(&|_| None, 100), []);
        assert_eq!(stuck_at(&|second| Some(second / 9), 100), []);
        assert_eq!(stuck_at(&|_| Some(100), 100), [10, 31, 72]);
    }
}
