//! The input line that an event answers.

use super::SessionEvent;

impl SessionEvent {
    /// Returns the place for the number of the line that this event answers, if it can answer one.
    pub fn re_mut(&mut self) -> Option<&mut Option<u64>> {
        match self {
            SessionEvent::Joined { re, .. }
            | SessionEvent::Left { re, .. }
            | SessionEvent::Current { re, .. }
            | SessionEvent::Talking { re, .. }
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
            | SessionEvent::Progress { .. }
            | SessionEvent::Refused { .. }
            | SessionEvent::Bye { .. } => None,
        }
    }
}
