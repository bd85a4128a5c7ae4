//! Makes the tracker of an invitation this node's own, until a run starts without any group.
//!
//! That happens only if the user has chosen no tracker and is in no group yet. So an invitation cannot take a node away
//! from the tracker of its groups.

use decury_model::{Invitation, JournalRecord, Restored};

use crate::session::context::{Core, TrackerChoice};

/// The state of the adoption in this run.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrackerAdoption {
    /// Whether the adopted tracker has not signed this node in yet.
    is_pending: bool,
    /// Whether it has refused that.
    is_refused: bool,
}

impl TrackerAdoption {
    /// Forgets the tracker of an earlier run, if this run has no use for it.
    pub(crate) fn expire(core: &mut Core, restored: &Restored) {
        let is_unused = restored.adopted.is_some_and(|at| !core.config.trackers.contains(&at.into()));
        if is_unused && restored.groups.is_empty() {
            core.append(JournalRecord::TrackerAdopted(None));
        }
    }

    /// Handles the invitation to this node's first group.
    pub(crate) fn begin(&mut self, core: &mut Core, invitation: &Invitation) {
        let (TrackerChoice::Open, Some(address)) = (core.config.tracker_choice, invitation.tracker) else {
            return;
        };
        core.config.trackers = vec![address.into()];
        core.tracker.move_to(core.now, address, invitation.tracker_key);
        core.append(JournalRecord::TrackerAdopted(Some(address)));
        *self = TrackerAdoption { is_pending: !core.is_signed_in(), is_refused: false };
    }

    pub(crate) fn handle_signed_in(&mut self, core: &mut Core) {
        super::tracker_token::handle_signed_in(core);
        if std::mem::take(self).is_refused {
            core.append(JournalRecord::TrackerAdopted(core.tracker.tracker()));
        }
    }

    /// Forgets a new tracker that refuses the user, because it would end each later run. Returns whether it is new.
    pub(crate) fn handle_refused(&mut self, core: &mut Core) -> bool {
        if self.is_pending && !std::mem::replace(&mut self.is_refused, true) {
            core.append(JournalRecord::TrackerAdopted(None));
        }
        self.is_pending
    }
}
