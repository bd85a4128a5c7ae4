//! Keeps this node out of views with a node that it refuses as outdated.
//!
//! Suppose that Ann's release is too old for Cid's, and that Bob's talks with both. Bob takes both into his view, where
//! they suspect each other. He drops one of them, still reaches that one, and takes it in again, without end.
//!
//! Only Cid can stop that, so he gives way. He takes no part in a change that includes Ann, and Bob continues without
//! him. From then on, Cid asks only those views to take him in whose members he all reaches. So the group has two
//! views, which merge once Ann has updated or gone.

use super::{Context, Membership};
use crate::base::id::Incarnation;
use crate::wire::membership::Prepare;

impl Membership {
    /// Gives way if a change includes an outdated node. Returns whether it does.
    pub(super) fn gives_way(&mut self, cx: &Context<'_>, prepare: &Prepare) -> bool {
        let mut participants = prepare.participants.iter();
        let Some(outdated) = participants.find(|it| cx.mesh.is_outdated(cx.now, it.id.incarnation)) else {
            return false;
        };
        // As a contact, the node is probed, and each refusal shows that it still runs.
        self.roster.add_contact(cx.now, outdated.id.incarnation, Some(outdated.name), &outdated.addresses);
        self.refresh_peers();
        // An attempt of this node that included the coordinator would only end his, and he would begin again.
        let coordinator = prepare.attempt.coordinator;
        if self.view.as_ref().is_some_and(|view| view.contains(coordinator)) {
            self.silent.insert(coordinator);
        }
        true
    }

    /// Whether this node of another view may be together with an outdated one.
    pub(super) fn is_beside_outdated(&self, cx: &Context<'_>, node: Incarnation) -> bool {
        if !self.peers.iter().any(|&peer| cx.mesh.is_outdated(cx.now, peer)) {
            return false;
        }
        let Some(known) = self.roster.node(node) else { return false };
        let is_with_it = |&&peer: &&Incarnation| {
            cx.mesh.reaches(cx.now, peer) && self.roster.node(peer).is_some_and(|it| it.view == known.view)
        };
        self.peers.iter().filter(is_with_it).count() < usize::from(known.beacon.members)
    }
}
