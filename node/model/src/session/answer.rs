//! The input line that an event answers.

use crate::{Notice, SessionEvent};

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
            | SessionEvent::Upkeep { re, .. }
            | SessionEvent::Entrance { re, .. }
            | SessionEvent::PersonalCode { re, .. }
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
            | SessionEvent::Pinned { .. }
            | SessionEvent::Bell
            | SessionEvent::View { .. }
            | SessionEvent::Nearby { .. }
            | SessionEvent::Receipt { .. }
            | SessionEvent::Stored { .. }
            | SessionEvent::Message(_)
            | SessionEvent::Progress { .. }
            | SessionEvent::Over(_)
            | SessionEvent::Copies(_)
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

    /// Whether this event concerns only the front end that asked for it.
    pub fn is_answer(&self) -> bool {
        match self {
            // Pages have no current group: each of their lines names its group.
            SessionEvent::Current { .. }
            | SessionEvent::Talking { .. }
            | SessionEvent::Entrance { .. }
            | SessionEvent::PersonalCode { .. }
            | SessionEvent::Files { .. }
            | SessionEvent::Groups { .. }
            | SessionEvent::Users { .. }
            | SessionEvent::Members { .. }
            | SessionEvent::Held { .. }
            | SessionEvent::Info { .. }
            | SessionEvent::Invite { .. }
            | SessionEvent::History { .. }
            | SessionEvent::Found { .. }
            | SessionEvent::Figures { .. }
            | SessionEvent::Help { .. } => true,
            SessionEvent::Error { re, id, .. } => re.is_some() && id.is_none(),
            SessionEvent::Notice { notice: Notice::People(_) | Notice::Alerts { .. }, .. } => false,
            SessionEvent::Faults { re, .. } | SessionEvent::Notice { re, .. } => re.is_some(),
            _ => false,
        }
    }
}
