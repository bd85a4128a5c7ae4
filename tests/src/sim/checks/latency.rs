//! Latency: a receiver's measurement is right within the error it reports, whatever the network does.
//!
//! Clocks that run at different rates drift apart while an estimate of their offset is used. The simulated clocks
//! drift far more than real ones, and more than the reported error allows for. So the check adds this drift to the
//! error.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::MessageId;
use decury::base::time::Instant;
use decury::endpoint::Latency;

use super::{Check, Verdict};
use crate::sim::host_clock::HostClock;
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::host_id::HostId;
use crate::sim::members::SimMembers;

/// Longest time that an estimate of an offset is used.
const ESTIMATE_KEPT: Duration = Duration::from_secs(10);
/// The same at a host that rests.
const RESTING_ESTIMATE_KEPT: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default)]
pub(super) struct LatencyCheck {
    clocks: BTreeMap<HostId, HostClock>,
    resting: BTreeSet<HostId>,
    /// When each message was sent, and by which host.
    sent: BTreeMap<MessageId, (Instant, HostId)>,
}

impl LatencyCheck {
    fn measured(&self, at: Instant, host: HostId, id: MessageId, measured: Latency) -> Verdict {
        let Some(&(sent, from)) = self.sent.get(&id) else {
            return Err(format!("{host} measured {id}, which was never sent"));
        };
        let took = at.since(sent);
        let parts = |host| self.clocks.get(host).map_or(0, |clock: &HostClock| clock.ppm.unsigned_abs());
        let kept = if self.resting.contains(&host) { RESTING_ESTIMATE_KEPT } else { ESTIMATE_KEPT };
        let drift = (took + kept) * (parts(&host) + parts(&from)) / 1_000_000;
        let Latency { time, clock_error } = measured;
        let error = clock_error + drift;
        if time.abs_diff(took) > error {
            return Err(format!(
                "{host} measured {time:?} of {id}, give or take {error:?}; it took {took:?}"
            ));
        }
        if from == host && !clock_error.is_zero() {
            return Err(format!("{host} measured its own {id} by two clocks"));
        }
        Ok(())
    }
}

impl Check for LatencyCheck {
    fn promise(&self) -> &'static str {
        "latency"
    }

    fn observe(&mut self, record: &HistoryRecord, _before: &SimMembers) -> Verdict {
        match &record.event {
            HostEvent::Clock(clock) => _ = self.clocks.insert(record.host, *clock),
            HostEvent::Rests => _ = self.resting.insert(record.host),
            HostEvent::Sent { id, .. } | HostEvent::PrivateSent { id, .. } => {
                self.sent.insert(*id, (record.at, record.host));
            }
            HostEvent::Measured { id, latency } => {
                return self.measured(record.at, record.host, *id, *latency);
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::scripted_history::ScriptedHistory;

    /// n1 delivers a message that n0 sent 40 ms before, and reports this measurement.
    fn story(ppm: i32, time_ms: u64, error_ms: u64) -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.tell(0, HostEvent::Clock(HostClock { ppm }));
        story.send(0, 1);
        story.wait(Duration::from_millis(39));
        story.measure(1, 0, 1, (time_ms, error_ms));
        story
    }

    #[test]
    fn a_measurement_within_its_error_and_the_clock_drift_is_fine() {
        for (ppm, time, error) in [(0, 40, 0), (0, 37, 3), (0, 43, 3), (100, 44, 3), (-100, 41, 0)] {
            story(ppm, time, error).holds();
        }
    }

    #[test]
    fn a_measurement_beyond_its_error_is_detected() {
        for (ppm, time, error) in [(0, 41, 0), (0, 36, 3), (0, 44, 3), (100, 45, 3), (0, 3_600_000, 1_000)] {
            story(ppm, time, error).breaks("latency");
        }
    }

    #[test]
    fn an_unknown_message_and_a_clock_error_on_an_own_message_are_detected() {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.measure(1, 0, 1, (1, 1));
        story.breaks("latency");
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.send(0, 1);
        story.measure(0, 0, 1, (1, 1));
        story.breaks("latency");
    }
}
