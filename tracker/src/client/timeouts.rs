//! The deadlines of the connection: when to connect, to send a heartbeat, and to give up on a tracker.

use std::time::Duration;

use crate::protocol::messages::TrackerRequest;
use decury::base::time::Instant;
use decury::machine::Wakeup;

use super::link::{Open, TrackerLink};
use super::{ConnectionTrouble, TrackerClient};

/// Time after which the client gives up a connection that has not opened or an answer that has not arrived.
pub const OVERDUE_AFTER: Duration = Duration::from_secs(3);
/// The shortest wait for an answer before the client moves to another tracker.
pub(super) const FAIL_OVER_AFTER: Duration = Duration::from_secs(1);

/// The longest time that a recent answer has taken.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct AnswerTime(Duration);

impl AnswerTime {
    /// Adds the time of an answer. The weight of earlier ones falls.
    pub(super) fn add(&mut self, time: Duration) {
        self.0 = time.max(self.0 * 3 / 4);
    }

    /// Returns the time after which an answer is unusually late.
    fn limit(self) -> Duration {
        (2 * self.0).clamp(FAIL_OVER_AFTER, OVERDUE_AFTER)
    }
}

impl TrackerClient {
    /// Returns when the oldest unanswered request ends the connection.
    ///
    /// A machine that loses power closes no connection. So a client with other trackers to go to waits less, unless
    /// relayed datagrams may delay the answer.
    fn overdue_at(&self, open: &Open) -> Option<Instant> {
        let may_move = self.config.trackers.len() > 1 && open.terms.is_some() && !open.relayed.is_used();
        Some(open.waits_since()? + if may_move { self.answer_time.limit() } else { OVERDUE_AFTER })
    }

    pub(super) fn link_timeout(&self) -> Option<Wakeup> {
        match &self.link {
            TrackerLink::Waiting { until } => {
                Some(Wakeup { at: *until, reason: "tracker client: connect again" })
            }
            TrackerLink::Opening { since, .. } => {
                Some(Wakeup { at: *since + OVERDUE_AFTER, reason: "tracker client: connect timeout" })
            }
            TrackerLink::Open(open) => [
                open.heartbeat_at().map(|at| Wakeup { at, reason: "tracker client: heartbeat" }),
                open.sign_in_at().map(|at| Wakeup { at, reason: "tracker client: sign in again" }),
                self.overdue_at(open).map(|at| Wakeup { at, reason: "tracker client: answer timeout" }),
                open.paused_until.map(|at| Wakeup { at, reason: "tracker client: next request" }),
            ]
            .into_iter()
            .fold(None, Wakeup::earliest),
            TrackerLink::Ended => None,
        }
    }

    /// Handles that deadline, if it has come.
    pub(super) fn handle_link_timeout(&mut self, now: Instant) {
        let is_due = |at: Option<Instant>| at.is_some_and(|at| at <= now);
        if !is_due(self.link_timeout().map(|wakeup| wakeup.at)) {
            return;
        }
        match &self.link {
            TrackerLink::Waiting { .. } => self.connect(now),
            TrackerLink::Opening { .. } => self.drop_connection(now, ConnectionTrouble::NoAnswer),
            TrackerLink::Open(open) if is_due(self.overdue_at(open)) => {
                // The line may be slow, and then the next tracker needs more time too.
                self.answer_time.add(OVERDUE_AFTER);
                self.drop_connection(now, ConnectionTrouble::NoAnswer);
            }
            TrackerLink::Open(open) if is_due(open.heartbeat_at()) => {
                let number = self.number();
                self.send(now, number, TrackerRequest::Heartbeat);
            }
            TrackerLink::Open(open) if is_due(open.sign_in_at()) => self.sign_in(now),
            TrackerLink::Open(_) => self.send_pending(now),
            TrackerLink::Ended => {}
        }
    }
}
