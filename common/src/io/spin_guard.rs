//! Detects a machine that keeps requesting a wakeup in the past.

use std::time::Duration;

use super::limits::OVERDUE_SLEEP;
use crate::base::logging;
use crate::base::time::Instant;
use crate::machine::Wakeup;

/// Number of consecutive turns that began with a wakeup already due in the turn before.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Overdue {
    turns: u32,
}

impl Overdue {
    /// Returns the minimum sleep before this wakeup, if the machines were last given the time `given`.
    pub(super) fn check(&mut self, wakeup: Option<Wakeup>, given: Instant) -> Duration {
        let Some(wakeup) = wakeup.filter(|wakeup| wakeup.at <= given) else {
            self.turns = 0;
            return Duration::ZERO;
        };
        self.turns = self.turns.saturating_add(1);
        // The first time is legitimate: the wakeup was requested after the machine had been given the time.
        if self.turns == 1 {
            return Duration::ZERO;
        }
        if self.turns.is_power_of_two() {
            logging::debug!("`{}` at {} is overdue for {} turns", wakeup.reason, wakeup.at, self.turns);
        }
        OVERDUE_SLEEP
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wakeup_that_stays_due_costs_a_sleep() {
        let at = |micros| Some(Wakeup { at: Instant::from_micros(micros), reason: "test" });
        let mut overdue = Overdue::default();
        assert_eq!(overdue.check(None, Instant::from_micros(5)), Duration::ZERO);
        assert_eq!(overdue.check(at(6), Instant::from_micros(5)), Duration::ZERO);
        assert_eq!(overdue.check(at(6), Instant::from_micros(6)), Duration::ZERO);
        assert_eq!(overdue.check(at(6), Instant::from_micros(7)), OVERDUE_SLEEP);
        assert_eq!(overdue.turns, 2);
        assert_eq!(overdue.check(at(9), Instant::from_micros(7)), Duration::ZERO);
        assert_eq!(overdue.turns, 0);
    }
}
