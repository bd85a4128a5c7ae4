//! Invitations that no member has answered.
//!
//! The endpoint founds the group if the inviter is out of reach, and merges later. Until then the user is not really in
//! the group that the invitation means.

use decury::base::id::GroupName;
use decury::endpoint::ViewInfo;

use super::Groups;
use crate::model::{Invitation, JournalRecord, Notice};
use crate::session::context::Core;

impl Groups {
    /// Records the inviter's addresses, where later runs look too.
    pub(super) fn begin_pending(&mut self, core: &mut Core, invitation: &Invitation) {
        let &Invitation { inviter, group, ref addresses, .. } = invitation;
        if inviter != core.endpoint.incarnation() {
            self.pending.insert(group);
            core.append(JournalRecord::Invited { group, addresses: Some(addresses.to_vec()) });
        }
    }

    pub(super) fn end_pending(&mut self, core: &mut Core, group: GroupName) {
        if self.pending.remove(&group) {
            core.append(JournalRecord::Invited { group, addresses: None });
        }
    }

    /// Ends the wait if a view has another member.
    pub(crate) fn note_members(&mut self, core: &mut Core, group: GroupName, view: &ViewInfo) {
        if view.members.len() > 1 {
            self.end_pending(core, group);
        }
    }

    pub(super) fn report_pending(&self, core: &mut Core, group: GroupName) {
        if self.pending.contains(&group) {
            core.notice(None, Notice::InvitationPending { group });
        }
    }
}
