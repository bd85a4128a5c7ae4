//! What a node can do while another one of its user is signed in. It keeps its connection, and may send letters.

use decury::base::time::Instant;

use super::link::{Rights, Standby, TrackerLink};
use super::{BACK_OFF_MAX, QuestionFailure, TrackerClient, TrackerClientEvent};
use crate::protocol::messages::{TrackerAnswer, TrackerRefusal};

impl TrackerClient {
    /// Whether the tracker finds users for this node now, and stores and recalls its letters.
    pub fn can_post(&self) -> bool {
        matches!(&self.link, TrackerLink::Open(open) if matches!(open.rights, Rights::Letters | Rights::All))
    }

    /// Waits for the next attempt to sign in.
    pub(super) fn stand_by(&mut self, now: Instant) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        open.standby = Standby::Until(now + BACK_OFF_MAX);
        if open.rights == Rights::None {
            open.rights = Rights::Letters;
            self.events.push_back(TrackerClientEvent::StandingBy);
            self.send_pending(now);
        }
    }

    /// Handles the answer to a question that this node has asked while it stood by.
    pub(super) fn handle_answer_standing_by(
        &mut self,
        now: Instant,
        request: u32,
        result: Result<TrackerAnswer, TrackerRefusal>,
    ) {
        let TrackerLink::Open(open) = &mut self.link else { return };
        if result == Err(TrackerRefusal::NotSignedIn) && open.rights == Rights::Letters {
            open.rights = Rights::Denied;
        }
        // Such a refusal says nothing about the letter, which can go once this node has signed in.
        let is_early = matches!(result, Err(TrackerRefusal::NotSignedIn | TrackerRefusal::SignedInElsewhere));
        if let Some(mut answer) = self.pending.handle_answer(now, request, result) {
            if is_early && let TrackerClientEvent::Answer { result, .. } = &mut answer {
                *result = Err(QuestionFailure::Unavailable);
            }
            self.events.push_back(answer);
        }
    }
}
