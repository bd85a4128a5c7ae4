//! The input line that an event answers.

use super::SessionEvent;

/// Borrows an event's field `re` in the way in which the event is borrowed.
macro_rules! re_of {
    ($event:expr) => {
        match $event {
            SessionEvent::Joined { re, .. }
            | SessionEvent::Left { re, .. }
            | SessionEvent::Current { re, .. }
            | SessionEvent::Talking { re, .. }
            | SessionEvent::Read { re, .. }
            | SessionEvent::Door { re, .. }
            | SessionEvent::Entrance { re, .. }
            | SessionEvent::Sent { re, .. }
            | SessionEvent::PrivateSent { re, .. }
            | SessionEvent::File { re, .. }
            | SessionEvent::Files { re, .. }
            | SessionEvent::Groups { re, .. }
            | SessionEvent::Users { re, .. }
            | SessionEvent::Members { re, .. }
            | SessionEvent::Held { re, .. }
            | SessionEvent::Info { re, .. }
            | SessionEvent::Invite { re, .. }
            | SessionEvent::History { re, .. }
            | SessionEvent::Found { re, .. }
            | SessionEvent::Figures { re, .. }
            | SessionEvent::Faults { re, .. }
            | SessionEvent::Help { re, .. }
            | SessionEvent::Notice { re, .. }
            | SessionEvent::Error { re, .. } => Some(re),
            SessionEvent::Ready { .. }
            | SessionEvent::Amended { .. }
            | SessionEvent::Named { .. }
            | SessionEvent::Titled { .. }
            | SessionEvent::View { .. }
            | SessionEvent::Nearby { .. }
            | SessionEvent::Private { .. }
            | SessionEvent::Receipt { .. }
            | SessionEvent::Stored { .. }
            | SessionEvent::Message { .. }
            | SessionEvent::Backfill { .. }
            | SessionEvent::Progress { .. }
            | SessionEvent::Refused { .. }
            | SessionEvent::Bye { .. } => None,
        }
    };
}

impl SessionEvent {
    /// Returns the number of the line that this event answers.
    pub fn re(&self) -> Option<u64> {
        re_of!(self).copied().flatten()
    }

    /// Returns the place for that number, if this event can answer a line.
    pub fn re_mut(&mut self) -> Option<&mut Option<u64>> {
        re_of!(self)
    }
}
