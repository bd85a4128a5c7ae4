//! The clock of a simulated host, which may be slightly fast or slow.

use decury::base::time::Instant;
use serde::{Deserialize, Serialize};

/// A host's clock, as fast as the world's or slightly faster or slower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostClock {
    /// Parts per million by which it is faster than the world's clock. Negative if it is slower.
    pub ppm: i32,
}

impl HostClock {
    const MILLION: u128 = 1_000_000;

    fn rate(self) -> u128 {
        u128::from(1_000_000u32.saturating_add_signed(self.ppm))
    }

    /// Converts the world's time to this clock's.
    pub fn local(self, world: Instant) -> Instant {
        let micros = u128::from(world.as_micros()) * self.rate() / HostClock::MILLION;
        Instant::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
    }

    /// Returns the first time of the world at which this clock shows `local` or more.
    pub fn world(self, local: Instant) -> Instant {
        let micros = (u128::from(local.as_micros()) * HostClock::MILLION).div_ceil(self.rate());
        Instant::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deadline_on_a_skewed_clock_is_reached_at_the_right_time() {
        for ppm in [-300_000, -50, 0, 50, 300_000] {
            let clock = HostClock { ppm };
            for micros in [0, 1, 999_999, 1_000_003, 123_456_789] {
                let local = Instant::from_micros(micros);
                assert!(clock.local(clock.world(local)) >= local);
            }
        }
    }
}
