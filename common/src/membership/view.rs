//! A view: the list of members that the group has agreed on.

use crate::base::id::{Incarnation, MemberId, Rank, ViewId};
use crate::identity::Member;

/// A list of members, by rank, with the id of the attempt that installed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// The view's id.
    pub id: ViewId,
    /// The members, by rank; at most ten.
    pub members: Vec<Member>,
}

impl View {
    /// Creates a view whose members have different names: a namesake of this node's user or of an earlier member gets a mark.
    pub(super) fn new(id: ViewId, members: impl IntoIterator<Item = Member>, me: &Member) -> View {
        let mut view = View { id, members: Vec::new() };
        for mut member in members {
            member.name = member.name.unmarked();
            let is_taken = view.members.iter().any(|other| other.name == member.name)
                || (member.name == me.name && member.user_key() != me.user_key());
            if let Some(key) = member.user_key().filter(|_| is_taken) {
                member.name = member.name.marked(key.mark());
            }
            view.members.push(member);
        }
        view
    }

    /// Whether this member is in the view.
    pub fn contains(&self, member: MemberId) -> bool {
        self.rank(member).is_some()
    }

    /// Returns the member's rank.
    pub fn rank(&self, member: MemberId) -> Option<Rank> {
        self.members.iter().position(|m| m.id == member)
    }

    /// Returns the rank of the member that runs on this node.
    pub fn rank_of_node(&self, node: Incarnation) -> Option<Rank> {
        self.members.iter().position(|m| m.id.incarnation == node)
    }
}

/// Lists members for a log, each with the id by which the mesh knows its node.
pub fn listed<'a>(members: impl IntoIterator<Item = &'a Member>) -> String {
    let each = members.into_iter().map(|member| format!("{} ({})", member.name, member.id.incarnation));
    each.collect::<Vec<_>>().join(", ")
}
