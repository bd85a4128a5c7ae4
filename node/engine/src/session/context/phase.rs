//! The phases of a session: start, run, finish pending commands, leave the groups, end.

use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Wakeup;

/// The longest time that an end may take, even if peers have crashed. The driver needs the rest of the promised five
/// seconds.
const END_WITHIN: Duration = Duration::from_millis(3_800);
/// The part of that time for commands that came before the end.
const FINISH_WITHIN: Duration = Duration::from_millis(2_000);
/// The part that is left for leaving the groups if mailboxes need longer.
const LEAVE_WITHIN: Duration = Duration::from_millis(500);
/// The further time for a slow reader of the output. The rest is for the last records.
const SHOW_WITHIN: Duration = Duration::from_millis(700);

#[derive(Clone, Debug)]
pub(crate) enum SessionPhase {
    /// The session signs in. It does not accept input yet.
    Starting {
        /// When to continue without a tracker.
        until: Instant,
    },
    /// The session accepts input.
    Running,
    /// The session accepts no more input and finishes the pending commands.
    Finishing {
        /// When to abandon the pending commands.
        until: Instant,
        /// When the session ends in any case.
        end: Instant,
    },
    /// The session leaves its groups.
    Leaving {
        /// When the session ends in any case.
        end: Instant,
    },
    /// The session has ended. Only queued events remain.
    Ended {
        ending: Ending,
        /// When to stop waiting for the reader of the output.
        show_until: Instant,
    },
}

/// The reason why a session ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The user or the driver asked for it.
    Asked,
    /// The tracker refused the sign-in, for this reason.
    Refused(String),
}

impl SessionPhase {
    /// Whether the session starts nothing new any more.
    pub(crate) fn is_over(&self) -> bool {
        matches!(self, SessionPhase::Leaving { .. } | SessionPhase::Ended { .. })
    }

    /// Whether only queued events remain.
    pub(crate) fn has_ended(&self) -> bool {
        matches!(self, SessionPhase::Ended { .. })
    }

    /// Whether private messages can be sent now. They cannot before the start is complete, or while the session
    /// leaves its groups.
    pub(crate) fn is_writing(&self) -> bool {
        matches!(self, SessionPhase::Running | SessionPhase::Finishing { .. })
    }

    pub(crate) fn timeout(&self) -> Option<Wakeup> {
        let (at, reason) = match *self {
            SessionPhase::Starting { until } => (until, "sign-in"),
            SessionPhase::Finishing { until, .. } => (until, "finish"),
            SessionPhase::Leaving { end } => (end, "leave"),
            SessionPhase::Running | SessionPhase::Ended { .. } => return None,
        };
        Some(Wakeup { at, reason })
    }

    /// Stops to accept input, unless that has happened before.
    pub(crate) fn finish(&mut self, now: Instant) {
        if matches!(self, SessionPhase::Starting { .. } | SessionPhase::Running) {
            *self = SessionPhase::Finishing { until: now + FINISH_WITHIN, end: now + END_WITHIN };
        }
    }

    /// Lets the time for the pending commands begin anew.
    pub(crate) fn postpone_finish(&mut self, now: Instant) {
        if let SessionPhase::Finishing { until, end } = self {
            (*until, *end) = (now + FINISH_WITHIN, now + END_WITHIN);
        }
    }

    /// Gives the pending commands all the time that leaving can spare. Returns false if they have had it.
    pub(crate) fn extend_finish(&mut self) -> bool {
        let SessionPhase::Finishing { until, end } = self else { return false };
        let latest = *until + end.since(*until).saturating_sub(LEAVE_WITHIN);
        std::mem::replace(until, latest) < latest
    }

    /// Returns when the session must end if it starts to leave now, or `None` if it has started before.
    pub(crate) fn leave_by(&self, now: Instant) -> Option<Instant> {
        match *self {
            SessionPhase::Starting { .. } | SessionPhase::Running => Some(now + END_WITHIN),
            SessionPhase::Finishing { end, .. } => Some(end),
            SessionPhase::Leaving { .. } | SessionPhase::Ended { .. } => None,
        }
    }

    /// Enters the last phase.
    pub(crate) fn end(&mut self, now: Instant, ending: Ending) {
        let end = if let SessionPhase::Leaving { end } = *self { end } else { now };
        *self = SessionPhase::Ended { ending, show_until: end + SHOW_WITHIN };
    }

    /// Returns why the session has ended.
    pub(crate) fn ending(&self) -> Option<&Ending> {
        match self {
            SessionPhase::Ended { ending, .. } => Some(ending),
            _ => None,
        }
    }

    /// Returns when an ended session stops waiting for the reader of the output.
    pub(crate) fn show_until(&self) -> Option<Instant> {
        match *self {
            SessionPhase::Ended { show_until, .. } => Some(show_until),
            _ => None,
        }
    }
}
