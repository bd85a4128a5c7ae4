//! Passes on what one part of a session has for another.

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::endpoint::ViewInfo;
use decury_tracker::protocol::messages::TrackerContact;

use super::Session;
use super::group_state::JoinIntent;
use super::groups::GroupOutcome;
use super::mailbox::MailRead;
use super::tracker_client::{QuestionFailure, Reply};

impl Session {
    /// Joins a group.
    pub(super) fn join(&mut self, now: Instant, group: GroupName, intent: JoinIntent) {
        let outcome = self.groups.join(&mut self.core, now, group, intent);
        self.apply_outcome(now, group, outcome);
    }

    /// Does what follows from a change of a group's state.
    pub(super) fn apply_outcome(&mut self, now: Instant, group: GroupName, outcome: GroupOutcome) {
        if outcome.is_over {
            self.reachability.leave(group);
            if !self.core.journal.returns_to(group) {
                self.keeper.forget(group);
            }
        }
        if outcome.has_failed {
            self.waiting.refuse(&mut self.core, group);
        }
        if outcome.may_retry {
            self.retry_waiting(now);
        }
        if outcome.is_over {
            self.phase_due(now);
        }
    }

    /// Handles what was in the user's mailbox.
    pub(super) fn handle_mail(&mut self, now: Instant, result: Result<Reply, QuestionFailure>) {
        let MailRead { receipts, group_letters } = self.mailbox.handle_mail(&mut self.core, now, result);
        for (by, id) in receipts {
            self.private.handle_receipt(&mut self.core, by, id);
        }
        let (core, keeper) = (&self.core, &self.keeper);
        if self.group_mail.receive(group_letters, |ticket| keeper.group_of(core, ticket)) {
            self.mailbox.announce(&mut self.core);
        }
    }

    /// Gives the messages from the mailbox to their groups, when the endpoint has no event. Returns whether it may have
    /// one now.
    pub(super) fn deliver_group_mail(&mut self, now: Instant) -> bool {
        let groups = &self.groups;
        if self.group_mail.deliver(&mut self.core, now, |group| groups.is_member(group)) {
            return true;
        }
        if let Some(numbers) = self.group_mail.finish() {
            self.mailbox.remove(&mut self.core, now, &numbers);
        }
        if self.mailbox.was_full() {
            let wished = self.keeper.wished(&self.core);
            self.mailbox.report_full(&mut self.core, &wished, |group| groups.is_member(group));
        }
        false
    }

    /// Stores messages for absent members when it is this node's turn.
    pub(super) fn keeper_due(&mut self, now: Instant) {
        self.keeper.handle_timeout(&mut self.core, now);
        self.drain_tracker(now);
    }

    /// Sends the private messages that wait for a user, or looks for the user's node.
    pub(super) fn look_for(&mut self, now: Instant, to: UserName) {
        if self.private.look_for(&mut self.core, now, to) {
            self.retry_waiting(now);
        }
    }

    /// Looks again for the users whose private messages wait, if `is_due` returns true.
    pub(super) fn look_again(&mut self, now: Instant, is_due: impl Fn(UserName, Instant) -> bool) {
        let due = self.private.due(&self.core, is_due);
        due.into_iter().for_each(|to| self.look_for(now, to));
    }

    /// Notes that the members of a view are online, and sends the private messages that wait for them.
    pub(super) fn note_members(&mut self, now: Instant, view: &ViewInfo) {
        self.core.note_view(view);
        self.look_again(now, |to, _| view.names().any(|name| name == to));
    }

    /// Watches a node that the tracker lists in one of this node's groups.
    pub(super) fn expect_node(&mut self, now: Instant, group: GroupName, contact: &TrackerContact) {
        self.faults.note_user(contact.incarnation, contact.name);
        if self.groups.get(group).is_some() {
            self.reachability.expect_node(&self.core, now, group, contact, &self.private.asked());
        }
    }

    /// Sends the private messages that wait for nodes which have come into reach.
    pub(super) fn note_reach(&mut self, now: Instant) {
        let found = self.reachability.update(&self.core, now, &self.private.asked());
        found.into_iter().for_each(|to| self.look_for(now, to));
    }

    /// Processes changes among the peers, if there are any.
    pub(super) fn handle_peer_changes(&mut self, now: Instant) {
        if !self.core.endpoint.take_peers_changed() {
            return;
        }
        for group in self.groups.sought() {
            let outcome = self.groups.join_through_peers(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.core.note_keys();
        self.peers.update(&mut self.core);
        self.groups.find_conflicts(&mut self.core);
        self.note_reach(now);
        self.address_book.update(&mut self.core, now);
        self.name_conflicts.update(&self.core, now);
        let users = self.core.endpoint.users_in_reach();
        users.iter().for_each(|user| self.core.note_seen(*user));
        self.look_again(now, |to, _| users.contains(&to));
        self.drain_tracker(now);
    }

    /// Handles the deadlines of joins.
    pub(super) fn joins_due(&mut self, now: Instant) {
        for group in self.groups.due(now) {
            let outcome = self.groups.handle_timeout(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.drain_tracker(now);
    }

    /// Handles the deadlines of searches among the peers.
    pub(super) fn peers_due(&mut self, now: Instant) {
        self.handle_peer_changes(now);
        for group in self.groups.due_to_found(now) {
            let outcome = self.groups.found(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.peers.handle_timeout(&mut self.core, now);
        self.drain_tracker(now);
    }

    /// Handles the deadlines of nodes that are out of reach.
    pub(super) fn reach_due(&mut self, now: Instant) {
        if self.reachability.timeout().is_some_and(|wakeup| wakeup.at <= now) {
            self.note_reach(now);
            self.reachability.handle_timeout(&mut self.core, now, &self.private.asked());
            self.drain_tracker(now);
        }
    }
}
