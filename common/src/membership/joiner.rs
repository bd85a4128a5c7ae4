//! The joining node's part: asks all nodes it knows of, and founds the group if none of them is in it.

use std::sync::Arc;
use std::time::Duration;

use super::{Context, Installed, Membership, MembershipOutcome, REQUEST_REPEAT, View};
use crate::base::id::{Incarnation, ViewId};
use crate::base::time::Instant;
use crate::wire::Frame;
use crate::wire::membership::{BulkKind, Digest, JoinRequest, Refusal};

impl Membership {
    /// Makes this joining node wait for members until `at` before it founds the group.
    pub fn found_after(&mut self, at: Instant) {
        self.found_at = self.found_at.max(Some(at));
    }

    /// Whether this node waits for members in that way, and none has begun to take it in.
    pub fn is_seeking(&self) -> bool {
        self.found_at.is_some() && self.view.is_none() && self.change.is_none()
    }

    /// Whether this node may found the group, and every contact has said that it is in no view.
    pub(crate) fn is_deserted(&self) -> bool {
        let is_joining = |node| self.roster.node(node).is_some_and(|known| known.view.is_none());
        self.may_found && self.roster.contacts().all(|(node, _)| is_joining(node))
    }

    /// Keeps this node from founding the group before these contacts have answered, or `until` has come.
    pub fn await_members(&mut self, nodes: &[Incarnation], until: Instant) {
        self.awaited = nodes.iter().map(|&node| (node, until)).collect();
    }

    pub(super) fn advance_joiner(&mut self, cx: &mut Context<'_>) {
        if let Some(at) = self.found_at.filter(|&at| cx.now < at) {
            self.check_by(at, "membership: found the group");
        } else if self.finds_no_member(cx) {
            match self.may_found {
                true => self.found(),
                false => self.outcomes.push(MembershipOutcome::Refused(Refusal::NotHere)),
            }
            return;
        }
        if cx.now >= self.request_at {
            self.request_at = cx.now + cx.mesh.repeat_after(REQUEST_REPEAT);
            let contacts = self.roster.contacts().map(|(node, _)| node);
            for node in Vec::from_iter(contacts.filter(|&node| self.may_admit(cx, node))) {
                self.post(node, Frame::Join(Box::new(JoinRequest { member: self.me.clone() })));
                self.beacons.insert(node);
            }
        }
        self.check_by(self.request_at, "membership: repeat a request to join");
    }

    /// Whether this node is in reach, and not in a view that has no place for this one.
    fn may_admit(&self, cx: &Context<'_>, node: Incarnation) -> bool {
        cx.mesh.reaches(cx.now, node) && !self.is_beside_outdated(cx, node)
    }

    /// Handles that a node has come into reach.
    ///
    /// A node that is relevant to the group gets a beacon at once, and a `JoinRequest` if this node has no view yet.
    pub fn handle_met(&mut self, node: Incarnation) {
        if !self.knows(node) {
            return;
        }
        self.beacons.insert(node);
        if self.view.is_none() {
            self.post(node, Frame::Join(Box::new(JoinRequest { member: self.me.clone() })));
        }
    }

    /// Whether the group seems to have no members, and this node is the one to found it.
    ///
    /// Without contacts, this is clear. Otherwise no contact that has a view may be in reach, and this node must either be
    /// the first of the joining nodes for a short while, or have waited so long that the first one seems to fail.
    fn finds_no_member(&self, cx: &Context<'_>) -> bool {
        let mut contacts = self.roster.contacts().peekable();
        if contacts.peek().is_none() {
            return true;
        }
        let is_awaited = |node| self.awaited.iter().any(|&(it, until)| it == node && cx.now < until);
        if self.roster.contacts().any(|(node, _)| is_awaited(node) && self.roster.node(node).is_none()) {
            return false;
        }
        let waited = cx.now.since(self.joining_since);
        let (brief, long) = (Duration::from_secs(1), self.suspect_after * 2 + Duration::from_secs(2));
        let in_reach = |node: Incarnation| self.may_admit(cx, node);
        let inhabited = |node: Incarnation| self.roster.node(node).is_some_and(|known| known.view.is_some());
        if self.roster.contacts().any(|(node, _)| in_reach(node) && inhabited(node)) {
            return false;
        }
        let first = contacts.all(|(node, _)| !in_reach(node) || node > self.me.id.incarnation);
        waited >= long || (waited >= brief && first)
    }

    /// Installs a view with this node alone, above any that it may have told others to install.
    pub(crate) fn found(&mut self) {
        let ready = self.change.as_ref().and_then(|change| change.ready.as_ref());
        let last = ready.map_or(0, |ready| ready.prepare.attempt.number);
        self.seen = self.seen.max(last).saturating_add(1);
        let id = ViewId { number: self.seen, coordinator: self.me.id };
        self.promised = Some(id);
        self.change = None;
        // A coordinator that has crashed would get the promise for ever.
        self.bulk.cancel(BulkKind::Promise);
        let view = View { id, members: vec![self.me.clone()] };
        self.view = Some(Arc::new(view.clone()));
        self.beacon_all();
        self.outcomes.push(MembershipOutcome::Installed(Box::new(Installed {
            view,
            cut: None,
            position: 0,
            joined: vec![self.me.name],
            origins: vec![None],
            backlogs: vec![0],
            known: Digest::new(),
            left: Vec::new(),
            lost: Vec::new(),
            merged: false,
            out: false,
        })));
    }
}
