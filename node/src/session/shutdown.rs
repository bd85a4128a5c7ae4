//! Moves the session from phase to phase, and ends it within the promised time.

use std::net::SocketAddr;
use std::time::Duration;

use decury::base::time::Instant;
use decury::endpoint;

use super::phase::{Ending, SessionPhase};
use super::{Session, SessionEvent};

/// The longest time that an end may take, even if peers have crashed. The driver needs the rest of the promised five
/// seconds.
const END_WITHIN: Duration = Duration::from_millis(3_800);
/// The part of that time for commands that came before the end.
const SETTLE_WITHIN: Duration = Duration::from_millis(2_000);
/// The further time for a slow reader of the output. The rest is for the last records.
const SHOW_WITHIN: Duration = Duration::from_millis(700);

impl Session {
    /// Ends the input: finishes the pending commands, leaves all groups, and ends within five seconds.
    pub fn finish(&mut self, now: Instant) {
        if matches!(self.core.phase, SessionPhase::Starting { .. } | SessionPhase::Running) {
            self.core.phase = SessionPhase::Settling { until: now + SETTLE_WITHIN, end: now + END_WITHIN };
            self.phase_due(now);
        }
    }

    /// Leaves all groups at once, and ends within five seconds.
    pub fn quit(&mut self, now: Instant) {
        match self.core.phase {
            SessionPhase::Starting { .. } | SessionPhase::Running => self.leave_all(now, now + END_WITHIN),
            SessionPhase::Settling { end, .. } => self.leave_all(now, end),
            SessionPhase::Leaving { .. } | SessionPhase::Ended { .. } => {}
        }
    }

    /// Returns why the session has ended, or `None` while it continues. The last events may still be queued.
    pub fn ended(&self) -> Option<&Ending> {
        match &self.core.phase {
            SessionPhase::Ended { ending, .. } => Some(ending),
            _ => None,
        }
    }

    /// Returns until when the driver waits for a slow reader of the output, or `None` while the session continues.
    pub fn show_until(&self) -> Option<Instant> {
        match self.core.phase {
            SessionPhase::Ended { show_until, .. } => Some(show_until),
            _ => None,
        }
    }

    /// Enters the next phase if its time has come or nothing is pending.
    pub(super) fn phase_due(&mut self, now: Instant) {
        match self.core.phase {
            SessionPhase::Starting { until } if until <= now => self.start(None),
            SessionPhase::Settling { until, end } if until <= now || self.is_settled() => {
                self.leave_all(now, end)
            }
            SessionPhase::Leaving { end } if end <= now || self.has_left() => self.end(now, Ending::Asked),
            _ => {}
        }
    }

    /// Starts to accept input.
    pub(super) fn start(&mut self, tracker: Option<SocketAddr>) {
        let (user, key) = (self.core.config.name, self.core.me);
        let udp = self.core.config.addresses.first().copied();
        let udp = udp.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 0)));
        self.core.phase = SessionPhase::Running;
        self.core.emit_first(|core| {
            core.emit(SessionEvent::Ready { user, udp, tracker, key });
            self.shown.show_again(core);
            self.faults.announce(core);
            self.private.announce_outbox(core);
        });
    }

    fn is_settled(&self) -> bool {
        self.waiting.is_empty()
            && self.lists.is_idle()
            && self.deletion.is_idle()
            && self.private.is_idle()
            && self.files.is_idle()
            && self.keeper.is_idle(&self.core, |group| self.groups.awaits_delivery(group))
            && !self.groups.is_joining()
            && self.history.is_idle()
            && !self.core.endpoint.has_unconfirmed()
    }

    /// Whether nothing is pending: all groups are left, and all private messages are confirmed in both directions.
    ///
    /// A group accepts the messages sent to it before this node leaves it.
    fn has_left(&self) -> bool {
        self.groups.is_empty() && !self.core.endpoint.has_unconfirmed() && self.core.journal.is_accepted()
    }

    /// Starts to leave all groups. Every unanswered line gets its answer.
    fn leave_all(&mut self, now: Instant, end: Instant) {
        self.core.phase = SessionPhase::Leaving { end };
        self.waiting.give_up(&mut self.core);
        self.private.give_up(&mut self.core);
        self.files.give_up(&mut self.core);
        self.history.give_up(&mut self.core);
        self.lists.give_up(&mut self.core);
        self.deletion.give_up(&mut self.core);
        for group in self.groups.names() {
            let outcome = self.groups.leave_at_end(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.phase_due(now);
    }

    /// Ends the session with its last event.
    pub(super) fn end(&mut self, now: Instant, ending: Ending) {
        self.end_conversations(now);
        let figures = Box::new(self.core.figures.figures(now, &self.core.endpoint));
        let mut reported = (*figures).clone();
        reported.groups =
            figures.groups.iter().filter(|(group, _)| !self.core.secrets.had(*group)).copied().collect();
        self.core.tracker.report_run(now, reported);
        self.core.tracker.sign_out(now);
        self.core.emit(SessionEvent::Bye { figures, why: None });
        let end = if let SessionPhase::Leaving { end } = self.core.phase { end } else { now };
        self.core.phase = SessionPhase::Ended { ending, show_until: end + SHOW_WITHIN };
    }

    /// Ends all conversations because this node ends.
    ///
    /// Messages that have arrived but were not accepted stay unconfirmed.
    fn end_conversations(&mut self, now: Instant) {
        while let Some(event) = self.core.endpoint.poll_event() {
            match event {
                endpoint::Event::Confirmed { .. } | endpoint::Event::Unconfirmed { .. } => {
                    self.private.handle_event(&mut self.core, now, event);
                }
                // The front end was too slow to take these deliveries before.
                endpoint::Event::Message { .. } => {
                    let message = self.handle_endpoint(now, event);
                    message.into_iter().for_each(|message| self.core.emit(message));
                }
                _ => {}
            }
        }
        self.core.endpoint.close_conversations();
        self.private.end(&mut self.core);
    }
}
