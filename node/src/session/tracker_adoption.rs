//! Makes the tracker of an invitation this node's own, also for later runs.
//!
//! That happens only if the user has chosen no tracker and is in no other group. So an invitation cannot take a node
//! away from the tracker of its groups.

use decury::base::time::Instant;

use super::core::Core;
use super::journal_record::AdoptedTracker;
use super::{Invitation, JournalRecord, TrackerChoice};

/// The tracker that has not signed this node in yet.
#[derive(Clone, Debug, Default)]
pub(super) struct TrackerAdoption(Option<AdoptedTracker>);

impl TrackerAdoption {
    /// Handles an invitation to this node's only group.
    pub(super) fn begin(&mut self, core: &mut Core, now: Instant, invitation: &Invitation) {
        let (TrackerChoice::Open, Some(address)) = (core.config.tracker_choice, invitation.tracker) else {
            return;
        };
        core.config.trackers = vec![address.into()];
        core.tracker.move_to(now, address, invitation.tracker_key);
        self.0 = Some(AdoptedTracker { address, group: invitation.group });
        self.finish(core);
    }

    /// Whether the sign-in is still missing.
    pub(super) fn is_pending(&self) -> bool {
        self.0.is_some()
    }

    /// Stores the tracker once it has signed this node in. One that refuses the user would end each later run.
    pub(super) fn finish(&mut self, core: &mut Core) {
        if let Some(tracker) = self.0.take_if(|tracker| core.tracker.tracker() == Some(tracker.address)) {
            core.append(JournalRecord::TrackerAdopted(tracker));
        }
    }
}
