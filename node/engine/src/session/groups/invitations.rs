//! Invitations that no member has answered.
//!
//! The endpoint founds the group if the inviter is out of reach, and merges later. Until then the user is not really in
//! the group that the invitation means.

use std::net::SocketAddr;

use decury::base::id::GroupName;
use decury::endpoint::ViewInfo;
use decury::order::Order;
use decury_model::{Invitation, JournalRecord, Notice};

use super::Groups;
use crate::session::context::{Core, GroupState, JoinIntent, Leave};

impl Groups {
    /// Records the inviter's addresses, where later runs look too.
    pub(super) fn begin_pending(&mut self, core: &mut Core, invitation: &Invitation) {
        let &Invitation { inviter, group, ref addresses, tracker, .. } = invitation;
        if inviter != core.endpoint.incarnation() {
            self.pending.insert(group, tracker);
            core.append(JournalRecord::Invited { group, addresses: Some(addresses.to_vec()), tracker });
        }
    }

    /// Records the addresses of a further invitation, if the first one is still pending.
    pub(crate) fn renew_pending(&mut self, core: &mut Core, invitation: &Invitation) {
        if self.pending.contains_key(&invitation.group) {
            self.begin_pending(core, invitation);
        }
    }

    /// Whether no member has answered the invitation to a group.
    pub(crate) fn is_pending(&self, group: GroupName) -> bool {
        self.pending.contains_key(&group)
    }

    /// Whether this node has nothing but a pending invitation to this group.
    pub(crate) fn has_only_pending(&self, core: &Core, group: GroupName) -> bool {
        self.pending.contains_key(&group) && core.groups.0.keys().eq([&group])
    }

    /// Whether an invitation leads elsewhere than the pending one to a group of its name.
    pub(crate) fn is_superseded(&self, core: &Core, invitation: &Invitation) -> bool {
        let &Invitation { group, order, key, .. } = invitation;
        let has_other_order =
            core.groups.is_member(group) && core.groups.get(group).and_then(GroupState::order) != Some(order);
        self.pending.contains_key(&group)
            && core.groups.get(group).is_some()
            && (core.secrets.key(group) != key || has_other_order)
    }

    /// Notes that a group's history may have messages of other users.
    pub(crate) fn note_shared(&mut self, group: GroupName) {
        self.shared.insert(group);
    }

    /// Whether a group's history may follow the user to another invitation.
    ///
    /// Nothing proves that both invitations mean the same people, so only the user's own messages may.
    pub(crate) fn may_carry_over(&self, core: &Core, group: GroupName, to: Order) -> bool {
        matches!(core.groups.get(group), Some(&GroupState::Member { order, .. }) if order == to)
            && !self.shared.contains(&group)
    }

    /// Joins a group again, whose key an invitation has replaced.
    pub(crate) fn rejoin_invited(&mut self, core: &mut Core, re: Option<u64>, invitation: &Invitation) {
        let intent = JoinIntent::new(re, Some(invitation.order));
        self.leave(core, invitation.group, Leave::Retry(intent));
    }

    pub(super) fn end_pending(&mut self, core: &mut Core, group: GroupName) {
        if self.pending.remove(&group).is_some() {
            core.append(JournalRecord::Invited { group, addresses: None, tracker: None });
        }
    }

    /// Ends the wait if a view has another member.
    pub(crate) fn note_members(&mut self, core: &mut Core, group: GroupName, view: &ViewInfo) {
        if view.members.len() > 1 {
            self.note_shared(group);
            if self.is_pending(group) {
                core.rosters.await_first(group);
            }
            self.end_pending(core, group);
        } else if self.pending.contains_key(&group) && !self.shared.contains(&group) {
            core.endpoint.stay_newcomer(group);
        }
    }

    pub(super) fn report_pending(&self, core: &mut Core, group: GroupName) {
        let Some(&tracker) = self.pending.get(&group) else { return };
        // A tracker at a loopback address is one on the inviter's computer.
        let is_foreign = |at: &SocketAddr| {
            let is_used = core.has_tracker_for(group) && core.config.trackers.contains(&(*at).into());
            !is_used && core.tracker.tracker() != Some(*at) && !at.ip().is_loopback()
        };
        core.notice(None, Notice::InvitationPending { group, other_tracker: tracker.filter(is_foreign) });
    }
}
