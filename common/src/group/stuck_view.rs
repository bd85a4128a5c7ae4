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
/// How often this time doubles at most, after views that were replaced in vain.
///
/// A member whose application reads nothing can hold up `total` as well.
const DOUBLINGS_MAX: u32 = 5;

/// Watches the progress of one group or one conversation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Watchdog {
    /// The last progress, and the time since which it has not changed.
    last: Option<(u64, Instant)>,
    /// Number of views in a row that were replaced in vain.
    in_vain: u32,
}

impl Watchdog {
    /// Records the progress, or `None` if nothing waits. Returns whether the view is stuck.
    pub(crate) fn is_stuck(&mut self, now: Instant, progress: Option<u64>, suspect_after: Duration) -> bool {
        let Some(progress) = progress else {
            *self = Watchdog::default();
            return false;
        };
        let (last, since) = *self.last.get_or_insert((progress, now));
        if last != progress {
            self.last = Some((progress, now));
        } else if now.since(since) >= AFTER.0.max(suspect_after * AFTER.1) * (1 << self.in_vain) {
            *self = Watchdog { last: None, in_vain: DOUBLINGS_MAX.min(self.in_vain + 1) };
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
        let mut watchdog = Watchdog::default();
        let mut stuck_at = |progress: &dyn Fn(u64) -> Option<u64>, until: u64| -> Vec<u64> {
            let at = |second| Instant::ZERO + Duration::from_secs(second);
            (0..until)
                .filter(|&second| watchdog.is_stuck(at(second), progress(second), Duration::from_secs(2)))
                .collect()
        };
        assert_eq!(stuck_at(&|_| None, 100), []);
        assert_eq!(stuck_at(&|second| Some(second / 9), 100), []);
        assert_eq!(stuck_at(&|_| Some(100), 100), [10, 31, 72]);
    }
}
