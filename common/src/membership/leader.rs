//! Selects the node that coordinates a view change: the same one at all members that see the same nodes.

use super::{Context, Membership, View};
use crate::base::id::{Incarnation, MemberId};

impl Membership {
    /// Whether this member of the view counts as present: not suspected, not in another view, and recently
    /// responsive.
    pub(super) fn is_present(&self, cx: &Context<'_>, view: &View, member: MemberId) -> bool {
        member == self.me.id
            || !(cx.mesh.suspects(member.incarnation)
                || self.roster.is_elsewhere(view, member)
                || self.silent.contains(&member))
    }

    /// Returns the view's coordinator: the present member with the lowest rank.
    pub(super) fn view_leader(&self, cx: &Context<'_>) -> Option<Incarnation> {
        let view = self.view.as_ref()?;
        let leader = view.members.iter().find(|member| self.is_present(cx, view, member.id));
        leader.map(|member| member.id.incarnation)
    }

    /// Whether this node leads its view and all others in reach.
    pub(super) fn leads_all(&self, cx: &Context<'_>) -> bool {
        let Some(view) = &self.view else { return false };
        self.view_leader(cx) == Some(self.me.id.incarnation) && self.foreign_leaders(cx, view).is_empty()
    }

    /// Returns the first member of each view that would merge with this one and has a lower id, in the order of those ids.
    ///
    /// The first one leads all views in reach. If there is none, a member of this view does.
    pub(super) fn foreign_leaders(&self, cx: &Context<'_>, view: &View) -> Vec<Incarnation> {
        let mut foreign = self.roster.foreign(cx.now, cx.mesh, view);
        foreign.retain(|_, other| !other.nodes.values().any(|&node| self.is_beside_outdated(cx, node)));
        let size = usize::from(self.beacon().members);
        let merging = self.roster.merging(view.id, size, &foreign);
        let lower = foreign.range(..view.id).filter(|(id, _)| merging.contains(id));
        lower.filter_map(|(_, other)| other.nodes.values().next().copied()).collect()
    }
}
