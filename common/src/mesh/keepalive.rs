//! The time between two keepalives to a resting peer, which follows the router between the two.
//!
//! A router lets datagrams in only for a while after the last one has gone out. Most wait 30 s or more, but some forget
//! sooner. A question from outside is then lost, and the link stays down until the node inside sends its own keepalive.
//! After such a loss, this node asks twice as often as the silence that was too long.

use std::time::Duration;

use super::thresholds::{KEEPALIVE, KEEPALIVE_MIN, REOPENS_WITHIN, SHORTENED_FOR};
use crate::base::time::Instant;

#[derive(Clone, Debug, Default)]
pub(super) struct Keepalive {
    /// When the link went down, and the silence before the question that was lost.
    loss: Option<(Instant, Duration)>,
    /// The shorter time, and until when it holds.
    shortened: Option<(Duration, Instant)>,
}

impl Keepalive {
    /// Returns when the next one is due. The node with the higher id waits longer, so that one exchange serves both.
    pub(super) fn next_after(&self, now: Instant, is_lower: bool) -> Instant {
        let interval = match self.shortened {
            Some((interval, until)) if now < until => interval,
            _ => KEEPALIVE,
        };
        if is_lower { now + interval } else { now + interval + interval / 5 }
    }

    /// Notes that the link went down over a question that followed this silence.
    pub(super) fn handle_loss(&mut self, now: Instant, silence: Duration) {
        // A link that breaks while it is in use says nothing about routers.
        if silence > KEEPALIVE_MIN {
            self.loss = Some((now, silence));
        }
    }

    /// Notes that the link is up. Returns the new time between keepalives, if that changes it.
    pub(super) fn handle_return(&mut self, now: Instant) -> Option<Duration> {
        let (lost_at, silence) = self.loss.take()?;
        if now.since(lost_at) > REOPENS_WITHIN {
            return None;
        }
        let interval = (silence / 2).clamp(KEEPALIVE_MIN, KEEPALIVE / 2);
        self.shortened = Some((interval, now + SHORTENED_FOR));
        Some(interval)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds between keepalives, some time after a link was down.
    fn interval(silence: u64, down_for: u64, later: u64) -> u64 {
        let seconds = Duration::from_secs;
        let mut keepalive = Keepalive::default();
        keepalive.handle_loss(Instant::ZERO, seconds(silence));
        keepalive.handle_return(Instant::ZERO + seconds(down_for));
        let now = Instant::ZERO + seconds(down_for + later);
        keepalive.next_after(now, true).since(now).as_secs()
    }

    #[test]
    fn only_a_brief_loss_after_silence_shortens_the_time_and_only_for_a_day() {
        assert_eq!(interval(20, 4, 0), 10);
        assert_eq!(interval(6, 4, 0), 4);
        assert_eq!(interval(1, 4, 0), 20, "the link was in use");
        assert_eq!(interval(20, 60, 0), 20, "the peer was away");
        assert_eq!(interval(20, 4, 25 * 60 * 60), 20);
    }
}
