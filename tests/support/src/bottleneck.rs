//! The slowest part of a line, with the queue in front of it. All times count from an origin that the caller chooses.

use std::time::Duration;

/// A link that sends packets one after the other, and drops those that would wait too long.
#[derive(Clone, Debug)]
pub struct Bottleneck {
    bits_per_s: u64,
    queue: Duration,
    release_every: Option<Duration>,
    /// When the last packet has left.
    busy_until: Duration,
    /// The number of packets that have come.
    pub offered: u64,
    /// The number of those that found the queue full.
    pub dropped: u64,
}

impl Bottleneck {
    /// Creates a link on which a packet waits for at most `queue`. With `release_every`, an access point behind the link
    /// holds the packets, and passes them on at that interval.
    pub fn new(bits_per_s: u64, queue: Duration, release_every: Option<Duration>) -> Bottleneck {
        assert!(bits_per_s > 0 && release_every != Some(Duration::ZERO));
        Bottleneck { bits_per_s, queue, release_every, busy_until: Duration::ZERO, offered: 0, dropped: 0 }
    }

    /// Returns how long a packet that comes now waits in the queue.
    pub fn wait(&self, now: Duration) -> Duration {
        self.busy_until.saturating_sub(now)
    }

    /// Takes a packet. Returns when it comes out, unless it is dropped.
    pub fn pass(&mut self, now: Duration, bytes: usize) -> Option<Duration> {
        self.offered += 1;
        if self.wait(now) > self.queue {
            self.dropped += 1;
            return None;
        }
        let sending = Duration::from_secs_f64(8.0 * bytes as f64 / self.bits_per_s as f64);
        self.busy_until = self.busy_until.max(now) + sending;
        let Some(interval) = self.release_every else { return Some(self.busy_until) };
        let intervals = self.busy_until.as_micros().div_ceil(interval.as_micros());
        Some(interval * u32::try_from(intervals).unwrap())
    }
}
