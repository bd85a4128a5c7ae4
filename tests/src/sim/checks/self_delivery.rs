//! Self delivery: a member that stays in the group delivers its own messages.
//!
//! A member that leaves delivers them before it reports a clean leave.
//!
//! Promised: "A member delivers its own messages, as long as it stays in the group."

use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::members::{SimMembers, Stay};

#[derive(Clone, Debug, Default)]
pub(super) struct SelfDelivery;

impl Check for SelfDelivery {
    fn promise(&self) -> &'static str {
        "self delivery"
    }

    fn observe(&mut self, record: &HistoryRecord, before: &SimMembers) -> Verdict {
        if let HostEvent::Left { member, clean: true, .. } = &record.event
            && let Some(seat) = before.seat(*member)
            && let (Stay::Leaving(_, Some(_)), (sent, delivered)) = (&seat.stay, seat.own)
            && delivered < sent
        {
            return Err(format!("{member} left cleanly with {delivered} of its {sent} messages delivered"));
        }
        Ok(())
    }

    fn finish(&mut self, roster: &SimMembers) -> Verdict {
        self.complete(roster)
    }
}

impl SelfDelivery {
    /// Checks that every member still in its group has delivered its own messages.
    pub(super) fn complete(&self, roster: &SimMembers) -> Verdict {
        for (member, seat) in roster.seats() {
            let (sent, delivered) = seat.own;
            if matches!(seat.stay, Stay::In(_)) && delivered < sent {
                return Err(format!(
                    "{member} delivered {delivered} of the {sent} messages that it sent itself"
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::sim::scripted_history::ScriptedHistory;

    #[test]
    fn a_member_that_stays_delivers_what_it_sent() {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.send(0, 1);
        story.deliver(0, 0, 1);
        story.deliver(1, 0, 1);
        story.end();
        story.holds();
    }

    #[test]
    fn a_member_that_never_delivers_what_it_sent_is_detected() {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.send(0, 1);
        story.end();
        story.breaks("self delivery");
    }

    #[test]
    fn a_member_that_leaves_cleanly_without_what_it_sent_is_detected() {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.send(0, 1);
        story.leave(0);
        story.left(0);
        story.breaks("self delivery");
    }

    #[test]
    fn a_member_that_was_killed_owes_nothing() {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.send(0, 1);
        story.kill(0);
        story.end();
        story.holds();
    }
}
