//! Leads all parts from one phase of the session to the next.

use std::net::SocketAddr;

use decury::base::time::Instant;
use decury::endpoint::Event;
use decury_model::PeopleNotice;

use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::context::{Ending, Part, SessionPhase};

impl Session {
    /// Returns how many messages of the user were neither sent nor kept, because the session ended or had no room.
    pub fn dropped_messages(&self) -> u64 {
        self.core.dropped_messages()
    }

    /// Takes the next step that waits for a time, or for other work to end. Returns false if there is none.
    pub(super) fn advance(&mut self) -> bool {
        if let Some(message) = self.facts.poll_gate(&mut self.core) {
            self.deliver(message);
            return true;
        }
        if self.core.advance_turns(|core, group| self.receipts.is_confirmed(core, group)) {
            return true;
        }
        if matches!(self.core.phase, SessionPhase::Finishing { .. }) && self.end_questions() {
            return true;
        }
        // A script's last line may send a large file, or wait for the user's place. No one is there to wait before it quits.
        if self.core.config.input_can_wait && (self.files.is_copying() || self.core.turns.has_claims()) {
            self.core.phase.postpone_finish(self.core.now);
        }
        match self.core.phase {
            SessionPhase::Starting { until } if until <= self.core.now => self.start(None),
            _ if self.is_deletion_due() => self.deletion.send(&mut self.core),
            SessionPhase::Finishing { until, end } if until <= self.core.now || self.is_idle() => {
                // It takes the suspicion time to miss a member, and another second to learn that he needs his mailbox.
                let waits = !self.keeper.is_idle(&self.core) && self.core.phase.extend_finish();
                if !waits {
                    self.leave_all(end);
                }
            }
            SessionPhase::Leaving { end } if end <= self.core.now || self.has_left() => {
                self.end(Ending::Asked)
            }
            _ => return false,
        }
        true
    }

    /// Leaves the groups for which the user has not named a successor. Returns whether there were any.
    pub(crate) fn end_questions(&mut self) -> bool {
        let groups = self.departures.take_asked();
        for &group in &groups {
            self.act_on(None, Some(group), GroupAction::Leave);
        }
        !groups.is_empty()
    }

    /// The deletion of the account signs this node out, so all private messages and offers must be sent before.
    fn is_deletion_due(&self) -> bool {
        let is_wanted = self.deletion.is_deferred() && self.core.phase.is_writing();
        is_wanted && self.private.is_idle(&self.core) && self.files.has_offered_all(&self.core)
    }

    fn is_idle(&self) -> bool {
        // The review of a withdrawal may begin a recall.
        self.parts().all(|part| part.is_idle(&self.core))
            && !self.core.endpoint.has_unconfirmed()
            && self.core.journal.is_reviewed()
    }

    /// Whether all groups are left, and all private messages are confirmed in both directions.
    ///
    /// A group accepts the messages sent to it before this node leaves it.
    fn has_left(&self) -> bool {
        self.core.groups.is_empty()
            && !self.core.endpoint.has_unconfirmed()
            && self.departures.is_done()
            && self.core.journal.is_accepted()
            && self.core.journal.is_reviewed()
    }

    /// Starts to accept input.
    pub(crate) fn start(&mut self, tracker: Option<SocketAddr>) {
        let earlier = self.core.start(tracker);
        self.for_each_part(|part, core| part.announce(core));
        for user in self.core.people.blocked() {
            self.core.notice(None, PeopleNotice::Blocked(user, true));
        }
        self.core.requeue(earlier);
        self.sign_in.report_absence(&mut self.core);
    }

    /// Starts to leave all groups. Every unanswered line gets its answer.
    pub(crate) fn leave_all(&mut self, end: Instant) {
        if self.core.give_up_turns() {
            self.retry_lines();
        }
        self.waiting.save(&mut self.core, self.private.unlocated());
        self.receipts.look(&mut self.core, &self.keeper);
        self.receipts.warn_of_unshared(&mut self.core);
        self.core.phase = SessionPhase::Leaving { end };
        self.for_each_part(|part, core| part.give_up(core));
    }

    /// Ends all conversations, and then the session. Messages that have arrived but were not accepted stay unconfirmed.
    pub(super) fn end(&mut self, ending: Ending) {
        while let Some(event) = self.core.endpoint.poll_event() {
            // The front end was too slow to take these before.
            if matches!(event, Event::Message(_) | Event::Confirmed { .. } | Event::Unconfirmed { .. }) {
                self.handle_endpoint(event);
                self.follow_records();
            }
        }
        self.receipts.look(&mut self.core, &self.keeper);
        self.core.endpoint.close_conversations();
        self.private.end(&mut self.core);
        self.core.end(ending);
    }
}
