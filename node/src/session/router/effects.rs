//! Passes on what one part of a session has for another, and each new phase to all parts.

use std::net::SocketAddr;

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::endpoint::{self, ViewInfo};
use decury_tracker::protocol::messages::TrackerContact;

use crate::session::Session;
use crate::session::context::phase::{Ending, SessionPhase};
use crate::session::groups::GroupOutcome;
use crate::session::groups::state::JoinIntent;
use crate::session::mail::inbox::MailRead;
use crate::tracker_client::{QuestionFailure, Reply};

impl Session {
    /// Joins a group.
    pub(crate) fn join(&mut self, now: Instant, group: GroupName, intent: JoinIntent) {
        let outcome = self.groups.join(&mut self.core, now, group, intent);
        self.apply_outcome(now, group, outcome);
    }

    /// Does what follows from a change of a group's state.
    pub(crate) fn apply_outcome(&mut self, now: Instant, group: GroupName, outcome: GroupOutcome) {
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
    pub(crate) fn handle_mail(&mut self, now: Instant, result: Result<Reply, QuestionFailure>) {
        let MailRead { receipts, group_letters } = self.mailbox.handle_mail(&mut self.core, now, result);
        for (by, id) in receipts {
            self.private.handle_receipt(&mut self.core, by, id);
        }
        if self.group_mail.receive(&mut self.core, group_letters, &self.keeper, &self.groups) {
            self.mailbox.announce(&mut self.core);
        }
    }

    /// Gives the messages from the mailbox to their groups, when the endpoint has no event. Returns whether it may have
    /// one now.
    pub(crate) fn deliver_group_mail(&mut self, now: Instant) -> bool {
        let groups = &self.groups;
        if self.group_mail.deliver(&mut self.core, now, |group| groups.is_member(group)) {
            return true;
        }
        if let Some(numbers) = self.group_mail.finish() {
            self.mailbox.end_round(&mut self.core, now, &numbers);
        }
        if self.mailbox.was_full() {
            let subscribed = self.keeper.subscribed(&self.core);
            self.mailbox.report_full(&mut self.core, &subscribed, |group| groups.is_member(group));
        }
        false
    }

    /// Stores messages for absent members when it is this node's turn.
    pub(crate) fn keeper_due(&mut self, now: Instant) {
        self.keeper.handle_timeout(&mut self.core, now);
        self.drain_tracker(now);
    }

    /// Sends the private messages that wait for a user, or looks for the user's node.
    pub(crate) fn look_for(&mut self, now: Instant, to: UserName) {
        if self.private.look_for(&mut self.core, now, to) {
            self.retry_waiting(now);
        }
    }

    /// Looks again for the users whose private messages wait, if `is_due` returns true.
    pub(crate) fn look_again(&mut self, now: Instant, is_due: impl Fn(UserName, Instant) -> bool) {
        let due = self.private.due(&self.core, is_due);
        due.into_iter().for_each(|to| self.look_for(now, to));
    }

    /// Notes that the members of a view are online, and sends the private messages that wait for them.
    pub(crate) fn note_members(&mut self, now: Instant, view: &ViewInfo) {
        self.core.note_view(view);
        self.look_again(now, |to, _| view.names().any(|name| name == to));
    }

    /// Watches a node that the tracker lists in one of this node's groups.
    pub(crate) fn expect_node(&mut self, now: Instant, group: GroupName, contact: &TrackerContact) {
        self.faults.note_user(contact.incarnation, contact.name);
        if self.groups.get(group).is_some() {
            self.reachability.expect_node(&self.core, now, group, contact, &self.private.asked());
        }
    }

    /// Sends the private messages that wait for nodes which have come into reach.
    pub(crate) fn note_reach(&mut self, now: Instant) {
        let found = self.reachability.update(&self.core, now, &self.private.asked());
        found.into_iter().for_each(|to| self.look_for(now, to));
    }

    /// Processes changes among the peers, if there are any.
    pub(crate) fn handle_peer_changes(&mut self, now: Instant) {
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
    pub(crate) fn joins_due(&mut self, now: Instant) {
        for group in self.groups.due(now) {
            let outcome = self.groups.handle_timeout(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.drain_tracker(now);
    }

    /// Handles the deadlines of searches among the peers.
    pub(crate) fn peers_due(&mut self, now: Instant) {
        self.handle_peer_changes(now);
        for group in self.groups.due_to_found(now) {
            let outcome = self.groups.found(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.peers.handle_timeout(&mut self.core, now);
        self.drain_tracker(now);
    }

    /// Handles the deadlines of nodes that are out of reach.
    pub(crate) fn reach_due(&mut self, now: Instant) {
        if self.reachability.timeout().is_some_and(|wakeup| wakeup.at <= now) {
            self.note_reach(now);
            self.reachability.handle_timeout(&mut self.core, now, &self.private.asked());
            self.drain_tracker(now);
        }
    }

    /// Passes the known addresses of the trackers to the tracker client.
    pub(crate) fn set_trackers(&mut self, now: Instant) {
        let trackers = self.lookups.trackers(&self.core.config);
        self.core.tracker.set_trackers(now, trackers);
    }

    /// Requests the deletion of the account once all private messages and offers are sent.
    ///
    /// The deletion signs this node out, so the tracker would store no letter after it.
    pub(crate) fn deletion_due(&mut self, now: Instant) {
        let is_wanted = self.deletion.is_deferred() && self.core.phase.is_writing();
        if is_wanted && self.private.is_idle() && self.files.is_idle() {
            self.deletion.send(&mut self.core, now);
            self.drain_tracker(now);
        }
    }

    /// Enters the next phase if its time has come or nothing is pending.
    pub(crate) fn phase_due(&mut self, now: Instant) {
        self.deletion_due(now);
        match self.core.phase {
            SessionPhase::Starting { until } if until <= now => self.start(None),
            SessionPhase::Settling { until, end } if until <= now || self.is_settled() => {
                self.leave_all(now, end)
            }
            SessionPhase::Leaving { end } if end <= now || self.has_left() => self.end(now, Ending::Asked),
            _ => {}
        }
    }

    /// Starts to accept input.
    pub(crate) fn start(&mut self, tracker: Option<SocketAddr>) {
        self.core.start(tracker, |core| {
            self.shown.show_again(core);
            self.faults.announce(core);
            self.private.announce_outbox(core);
            self.history.announce_excess(core);
        });
    }

    fn is_settled(&self) -> bool {
        self.waiting.is_empty()
            && self.lists.is_idle()
            && self.deletion.is_idle()
            && self.private.is_idle()
            && self.files.is_idle()
            && self.keeper.is_idle(&self.core, |group| self.groups.awaits_delivery(group))
            && !self.groups.is_joining()
            && self.history.is_idle()
            && !self.core.endpoint.has_unconfirmed()
    }

    /// Whether nothing is pending: all groups are left, and all private messages are confirmed in both directions.
    ///
    /// A group accepts the messages sent to it before this node leaves it.
    fn has_left(&self) -> bool {
        self.groups.is_empty() && !self.core.endpoint.has_unconfirmed() && self.core.journal.is_accepted()
    }

    /// Starts to leave all groups. Every unanswered line gets its answer.
    pub(crate) fn leave_all(&mut self, now: Instant, end: Instant) {
        self.core.phase = SessionPhase::Leaving { end };
        self.waiting.give_up(&mut self.core);
        self.private.give_up(&mut self.core);
        self.files.give_up(&mut self.core);
        self.history.give_up(&mut self.core);
        self.lists.give_up(&mut self.core);
        self.deletion.give_up(&mut self.core);
        for group in self.groups.names() {
            let outcome = self.groups.leave_at_end(&mut self.core, now, group);
            self.apply_outcome(now, group, outcome);
        }
        self.phase_due(now);
    }

    /// Ends all conversations, and then the session.
    ///
    /// Messages that have arrived but were not accepted stay unconfirmed.
    pub(crate) fn end(&mut self, now: Instant, ending: Ending) {
        while let Some(event) = self.core.endpoint.poll_event() {
            match event {
                endpoint::Event::Confirmed { .. } | endpoint::Event::Unconfirmed { .. } => {
                    self.private.handle_event(&mut self.core, now, event);
                }
                // The front end was too slow to take these deliveries before.
                endpoint::Event::Message { .. } => {
                    let message = self.handle_endpoint(now, event);
                    message.into_iter().for_each(|message| self.core.emit(message));
                }
                _ => {}
            }
        }
        self.core.endpoint.close_conversations();
        self.private.end(&mut self.core);
        self.core.end(now, ending);
    }
}
