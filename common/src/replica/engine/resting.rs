//! Lets a replica rest with its node.
//!
//! A member *asks* the others for a status at each heartbeat, and answers those who ask. On a node that rests, it stops asking
//! once all have had the same log for a second. Proposals, entries and acknowledgements never wait for a heartbeat, so a command
//! goes through at once. Its author asks again from then on, and so finds out if the leader is dead. The others wake when they
//! see a status that differs from theirs.

use super::Engine;
use crate::replica::limits::LATE;
use crate::replica::message::{Stance, Status};

impl Engine {
    /// Returns whether this member needs no news at this heartbeat.
    pub(super) fn check_rest(&mut self) -> bool {
        if !self.may_rest || !self.is_idle() {
            self.busy_at = self.now;
        }
        self.now.since(self.busy_at) >= LATE
    }

    fn is_idle(&self) -> bool {
        let own = self.own_status();
        let position = |status: &Status| status.copy.map(|copy| (status.term, copy.lineage, copy.end));
        self.status().is_ok()
            && self.local.requests.deadline().is_none()
            && !self.is_watched()
            && is_settled(&own)
            && self.fellows().all(|(_, status)| is_settled(status) && position(status) == position(&own))
    }
}

/// Whether a member has a leader, and has committed, stored and applied its whole log.
fn is_settled(status: &Status) -> bool {
    let Some(copy) = status.copy else { return false };
    matches!(status.stance, Stance::Following | Stance::Leading)
        && status.is_fit
        && copy.is_holder
        && [copy.commit, copy.stored_commit, copy.applied] == [copy.end.index; 3]
}
