//! A paste whose start the terminal has marked. The mark at its end may get lost, and the keys must still come back.

use std::time::Duration;

use decury::base::time::Instant;

/// The longest pause within input that no person has typed.
pub(crate) const BURST_GAP: Duration = Duration::from_millis(15);
/// The time without further pasted text after which the end mark counts as lost.
const LOST_AFTER: Duration = Duration::from_millis(1_500);
/// The number of characters in a burst that show that a paste goes on.
const FLOW_MIN: usize = 16;

/// Tells when to stop waiting for the end of a paste. A person who tries keys does not put that off.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PasteTimer {
    last: Instant,
    /// The characters in the present burst.
    burst: usize,
    deadline: Instant,
}

impl PasteTimer {
    pub(crate) fn new(now: Instant) -> PasteTimer {
        PasteTimer { last: now, burst: 0, deadline: now + LOST_AFTER }
    }

    /// Notes one more character.
    pub(crate) fn note(&mut self, now: Instant) {
        self.burst = if now < self.last + BURST_GAP { self.burst + 1 } else { 1 };
        self.last = now;
        if self.burst >= FLOW_MIN {
            self.deadline = now + LOST_AFTER;
        }
    }

    pub(crate) fn deadline(&self) -> Instant {
        self.deadline
    }
}
