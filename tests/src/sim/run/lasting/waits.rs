//! How long the healthy members have waited for each other's messages.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::MessageId;
use decury::base::time::Instant;

use crate::sim::HostId;
use crate::sim::host_event::{HistoryRecord, HostEvent};

/// The time from the sending of a message until the last healthy member had it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    pub(super) message: MessageId,
    pub(super) from: Instant,
    pub(super) until: Instant,
}

impl Wait {
    pub(super) fn length(self) -> Duration {
        self.until.since(self.from)
    }
}

/// The waits for all messages of healthy members, in the order of sending.
#[derive(Clone, Debug)]
pub(super) struct Waits(Vec<Wait>);

impl Waits {
    /// Reads them from the records. The wait for a message that is still missing lasts until `now`.
    pub(super) fn of(records: &[HistoryRecord], healthy: &[HostId], now: Instant) -> Waits {
        let mut sent = Vec::new();
        let mut arrivals: BTreeMap<MessageId, Vec<Instant>> = BTreeMap::new();
        for record in records.iter().filter(|record| healthy.contains(&record.host)) {
            match &record.event {
                HostEvent::Sent { id, .. } => sent.push((*id, record.at)),
                HostEvent::Delivered { delivery, .. } | HostEvent::CaughtUp { delivery, .. } => {
                    arrivals.entry(delivery.id).or_default().push(record.at);
                }
                _ => {}
            }
        }
        let wait = |(id, from)| {
            let complete = arrivals.get(&id).filter(|times| times.len() == healthy.len());
            Wait { message: id, from, until: complete.and_then(|times| times.last().copied()).unwrap_or(now) }
        };
        Waits(sent.into_iter().map(wait).collect())
    }

    pub(super) fn messages(&self) -> BTreeSet<MessageId> {
        self.0.iter().map(|wait| wait.message).collect()
    }

    /// Returns the longest wait for a message that was sent at `since` or later.
    pub(super) fn longest(&self, since: Instant) -> Option<Wait> {
        self.0.iter().copied().filter(|wait| wait.from >= since).max_by_key(|wait| wait.length())
    }

    /// Returns for how long some message was under way that took longer than `usual`.
    pub(super) fn total(&self, usual: Duration) -> Duration {
        let mut total = Duration::ZERO;
        let mut counted_until = Instant::ZERO;
        for wait in self.0.iter().filter(|wait| wait.length() > usual) {
            total += wait.until.since(wait.from.max(counted_until));
            counted_until = counted_until.max(wait.until);
        }
        total
    }
}

/// Returns how many of these messages a host has got, live or by catching up.
pub(super) fn count_arrivals(
    records: &[HistoryRecord],
    host: HostId,
    messages: &BTreeSet<MessageId>,
) -> usize {
    let is_one = |record: &&HistoryRecord| match &record.event {
        HostEvent::Delivered { delivery, .. } | HostEvent::CaughtUp { delivery, .. } => {
            record.host == host && messages.contains(&delivery.id)
        }
        _ => false,
    };
    records.iter().filter(is_one).count()
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId};

    use super::*;

    #[test]
    fn waits_that_overlap_count_once_and_usual_ones_not_at_all() {
        let at = |seconds| Instant::ZERO + Duration::from_secs(seconds);
        let message = MessageId { sender: MemberId { incarnation: Incarnation(1), join: 0 }, count: 1 };
        let waits = [(0, 4), (1, 3), (2, 6), (7, 8), (10, 12)];
        let waits =
            Waits(waits.map(|(from, until)| Wait { message, from: at(from), until: at(until) }).to_vec());
        assert_eq!(waits.total(Duration::from_secs(1)), Duration::from_secs(8));
        assert_eq!(waits.longest(at(3)).map(Wait::length), Some(Duration::from_secs(2)));
    }
}
