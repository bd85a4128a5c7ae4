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
        self.view_leader(cx) == Some(self.me.id.incarnation) && self.foreign_leader(cx, view).is_none()
    }

    /// Returns the node that leads all views in reach, unless that is one of this view.
    ///
    /// It is the first member of the view with the lowest id, among the views that would merge.
    pub(super) fn foreign_leader(&self, cx: &Context<'_>, view: &View) -> Option<Incarnation> {
        let mut foreign = self.roster.foreign(cx.now, cx.mesh, view);
        foreign.retain(|_, other| !other.nodes.values().any(|&node| self.is_beside_outdated(cx, node)));
        let size = usize::from(self.beacon().members);
        let merging = self.roster.merging(view.id, size, &foreign);
        let first = merging.into_iter().min().filter(|&first| first < view.id)?;
        foreign.get(&first)?.nodes.values().next().copied()
    }
}
