//! Detects a stuck view, so that a new view can replace it.
//!
//! Members that reach each other never wait long for a message, its causes or its place in the order. But a hostile
//! member can send false frames. After a false acknowledgement a sender may not repeat a lost message. After a
//! false message two members may count differently, and wait for a message that will never come. All such numbers
//! belong to one view and end with it.

use std::time::Duration;

use crate::base::limits::MEMBERS_MAX;
use crate::base::time::Instant;

/// Time without progress after which a view is stuck: at least this long, and this many suspicion times.
const AFTER: (Duration, u32) = (Duration::from_secs(10), 5);
/// How often this time doubles at most, after views that were replaced in vain.
///
/// A member whose application reads nothing can hold up `total` as well.
const DOUBLINGS_MAX: u32 = 5;

/// A number for each thing that waits, which changes when that moves: the view as a whole, and then each sender's stream.
///
/// The streams count on their own, because the other senders' messages would hide that one of them is stuck.
pub(crate) type Progress = [Option<u64>; 1 + MEMBERS_MAX];

/// Watches the progress of one group or one conversation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Watchdog {
    /// Each part of the last progress, and the time since which it has not changed.
    last: [Option<(u64, Instant)>; 1 + MEMBERS_MAX],
    /// Number of views in a row that were replaced in vain.
    in_vain: u32,
}

impl Watchdog {
    /// Records the progress, or `None` if nothing waits. Returns whether the view is stuck.
    pub(crate) fn is_stuck(
        &mut self,
        now: Instant,
        progress: Option<Progress>,
        suspect_after: Duration,
    ) -> bool {
        let Some(progress) = progress else {
            *self = Watchdog::default();
            return false;
        };
        for (last, number) in self.last.iter_mut().zip(progress) {
            if last.map(|(former, _)| former) != number {
                *last = number.map(|number| (number, now));
            }
        }
        let limit = AFTER.0.max(suspect_after * AFTER.1) * (1 << self.in_vain);
        let is_stuck = self.last.iter().flatten().any(|&(_, since)| now.since(since) >= limit);
        if is_stuck {
            self.begin_view();
            self.in_vain = DOUBLINGS_MAX.min(self.in_vain + 1);
        }
        is_stuck
    }

    /// Forgets the progress, because a new view counts from the start.
    pub(crate) fn begin_view(&mut self) {
        self.last = Default::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds up to 100 at which a view is found stuck, given the progress of the whole and of one stream.
    fn stuck_at(progress: impl Fn(u64) -> Option<(u64, Option<u64>)>) -> Vec<u64> {
        let mut watchdog = Watchdog::default();
        let mut stuck = Vec::new();
        for second in 0..100 {
            let parts = progress(second).map(|(whole, stream)| {
                let mut parts = Progress::default();
                parts[..2].copy_from_slice(&[Some(whole), stream]);
                parts
            });
            if watchdog.is_stuck(Instant::ZERO + Duration::from_secs(second), parts, Duration::from_secs(2)) {
                stuck.push(second);
            }
        }
        stuck
    }

    #[test]
    fn a_group_without_progress_for_ten_seconds_is_stuck() {
        assert_eq!(stuck_at(|_| None), []);
        assert_eq!(stuck_at(|second| Some((second / 9, Some(second / 9)))), []);
        assert_eq!(stuck_at(|_| Some((100, None))), [10, 31, 72]);
    }

    #[test]
    fn later_messages_do_not_hide_a_stuck_stream() {
        assert_eq!(stuck_at(|second| Some((second, Some(7)))), [10, 31, 72]);
    }
}
