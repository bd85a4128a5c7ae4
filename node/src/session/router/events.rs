//! Passes the events of the endpoint and the tracker client to the parts of the session that handle them.

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::endpoint::{self, Cause, StoredMessage, ViewInfo};
use decury_tracker::protocol::messages::{Closing, Joined, TrackerNotice};

use crate::model::payload::group_codec;
use crate::model::{AccountNotice, JournalRecord, Notice, SessionEvent};
use crate::session::Session;
use crate::session::account::sign_in;
use crate::session::context::phase::SessionPhase;
use crate::session::groups::join::node_contact;
use crate::tracker_client::{ConnectionTrouble, QuestionFailure, Reply, TrackerClientEvent, TrackerQuestion};

/// The number of events, deliveries included, that wait for durable records. At this limit, the session takes no more
/// events from the endpoint.
const HELD_MAX: usize = 256;

impl Session {
    /// Returns the next event that can be reported: a queued one, or else one from the endpoint.
    pub(crate) fn next_event(&mut self, now: Instant) -> Option<SessionEvent> {
        let is_ready = !matches!(self.core.phase, SessionPhase::Starting { .. });
        loop {
            if is_ready && let Some(event) = self.core.poll_event() {
                return Some(event);
            }
            // Events that cannot be reported yet stay in the endpoint. Otherwise a private message would be
            // confirmed, and a crash would lose it before it is shown.
            if !is_ready || self.core.phase.has_ended() || self.core.queued() >= HELD_MAX {
                return None;
            }
            let Some(event) = self.core.endpoint.poll_event() else {
                if self.deliver_group_mail(now) {
                    continue;
                }
                return None;
            };
            match self.handle_endpoint(now, event) {
                Some(event) if self.core.queued() == 0 => return Some(event),
                Some(event) => self.core.emit(event),
                None => {}
            }
        }
    }

    /// Handles an event of the endpoint. Returns a delivery instead of queueing it, since there are many.
    pub(crate) fn handle_endpoint(&mut self, now: Instant, event: endpoint::Event) -> Option<SessionEvent> {
        match event {
            endpoint::Event::Message(endpoint::Message { group, .. })
            | endpoint::Event::View { group, .. }
            | endpoint::Event::HistoryGap { group }
            | endpoint::Event::HistoryKnown { group, .. }
            | endpoint::Event::MergeRefused { group }
                if self.groups.is_unreported(group) => {}
            endpoint::Event::Message(message) => return Some(self.deliver(now, message)),
            endpoint::Event::Joined { group, view } => self.handle_joined(now, group, view),
            endpoint::Event::View { group, view, joined, left, cause } => {
                self.groups.report(&mut self.core, now, group, &view);
                self.note_members(now, &view);
                let complete = if cause == Cause::Leave { &left[..] } else { &[] };
                self.keeper.handle_view(&mut self.core, now, group, &view, complete);
                self.core.emit(SessionEvent::View { group, view, joined, left, cause });
                self.sleep.note_view(&mut self.core, now, group, cause);
            }
            endpoint::Event::Left { group, clean } => {
                let outcome = self.groups.handle_end(&mut self.core, now, group, clean);
                self.apply_outcome(now, group, outcome);
            }
            endpoint::Event::Refused { group, reason } => {
                let outcome = self.groups.handle_refused(&mut self.core, now, group, reason);
                self.apply_outcome(now, group, outcome);
            }
            endpoint::Event::Suspected { group, member: user } => {
                self.core.notice(None, Notice::PeerSuspected { group, user });
            }
            endpoint::Event::Back { group, member: user } => {
                self.core.notice(None, Notice::PeerBack { group, user });
            }
            endpoint::Event::Alone { group } => self.core.notice(None, Notice::Alone { group }),
            endpoint::Event::WaitingFor { group, member: user } => {
                self.core.notice(None, Notice::WaitingFor { group, user });
            }
            endpoint::Event::MergeRefused { group } => self.core.notice(None, Notice::MergeRefused { group }),
            endpoint::Event::Writable { .. } => self.retry_waiting(now),
            endpoint::Event::HistoryGap { group } => self.core.notice(None, Notice::HistoryGap { group }),
            endpoint::Event::HistoryKnown { group, last } => {
                self.core.append(JournalRecord::Known { group, last });
            }
            endpoint::Event::Private { .. }
            | endpoint::Event::Confirmed { .. }
            | endpoint::Event::Unconfirmed { .. } => {
                self.private.handle_event(&mut self.core, now, event);
                self.phase_due(now);
            }
            endpoint::Event::PrivateWritable { to } => {
                self.look_again(now, |other, _| other == to);
                self.phase_due(now);
            }
        }
        self.drain_tracker(now);
        None
    }

    /// Handles a delivery in a group.
    fn deliver(&mut self, now: Instant, message: endpoint::Message) -> SessionEvent {
        let stored = StoredMessage::of(&message);
        let endpoint::Message { group, from, id, caught_up, .. } = message;
        self.core.note_received(now, Some(group), id, message.sent_at);
        if caught_up {
            self.core.note_seen(from);
        }
        self.keeper.handle_message(&mut self.core, now, group, &stored, caught_up);
        if self.groups.record_delivery(&mut self.core, group, stored, caught_up) {
            self.retry_waiting(now);
        }
        let (order, text) = (self.groups.order(&self.core, group), group_codec::decode(&message.payload));
        SessionEvent::Message { message, order, text, again: false }
    }

    /// Handles this node's first view of a group.
    fn handle_joined(&mut self, now: Instant, group: GroupName, view: ViewInfo) {
        if self.groups.handle_admitted(group) {
            self.note_members(now, &view);
            self.keeper.handle_view(&mut self.core, now, group, &view, &[]);
            let has_letters = self.group_mail.handle_joined(group, self.core.secrets.id(group, view.order));
            self.groups.handle_joined(&mut self.core, now, group, view);
            if has_letters || self.keeper.is_subscribed(&self.core, group) {
                self.mailbox.rewind(&mut self.core, now);
            }
            self.retry_waiting(now);
        }
    }

    /// Handles all events of the tracker client. Call this after anything that may have caused one.
    pub(crate) fn drain_tracker(&mut self, now: Instant) {
        self.core.endpoint.set_outside_relay_down(now, !self.core.tracker.can_relay());
        while let Some(event) = self.core.tracker.poll_event() {
            self.handle_tracker(now, event);
        }
    }

    fn handle_tracker(&mut self, now: Instant, event: TrackerClientEvent) {
        match event {
            TrackerClientEvent::SignedIn { tracker, observed } => {
                self.sign_in.handle_signed_in();
                self.addresses.observe(&mut self.core, observed);
                self.adoption.handle_signed_in(&mut self.core);
                match self.core.phase {
                    SessionPhase::Starting { .. } => self.start(Some(tracker)),
                    _ => self.core.notice(None, Notice::TrackerBack { tracker, first: true }),
                }
                self.join_again(now);
            }
            TrackerClientEvent::Back { tracker, observed } => {
                self.addresses.observe(&mut self.core, observed);
                self.adoption.handle_signed_in(&mut self.core);
                self.core.notice(None, Notice::TrackerBack { tracker, first: false });
                self.sleep.handle_timeout(&mut self.core, now);
                self.join_again(now);
            }
            TrackerClientEvent::Unreachable { tracker, why } => {
                log::info!("no tracker at {tracker}: {why}");
                match why {
                    ConnectionTrouble::Stream(error) => {
                        self.foreign_traffic.report(&mut self.core, now, tracker, error.other_version())
                    }
                    ConnectionTrouble::Closing(Closing::TooManyConnections) => {
                        self.core.notice(None, Notice::TrackerFull { tracker });
                    }
                    _ => {}
                }
            }
            TrackerClientEvent::WrongKey { tracker, expected, found } => {
                sign_in::report_wrong_key(&mut self.core, tracker, expected, found);
            }
            TrackerClientEvent::NewTracker { tracker, key } => {
                self.core.append(JournalRecord::TrackerMet { tracker, key });
            }
            TrackerClientEvent::NoAccount => {
                let user = self.core.config.name;
                self.core.notice(None, Notice::Account(AccountNotice::NotStored { user }));
            }
            TrackerClientEvent::Lost { .. } => self.core.notice(None, Notice::TrackerLost),
            TrackerClientEvent::Refused(refusal) => {
                let is_adopted = self.adoption.handle_refused(&mut self.core);
                if let Some(ending) = self.sign_in.handle_refused(&mut self.core, refusal, is_adopted) {
                    self.end(now, ending);
                }
            }
            TrackerClientEvent::Answer { number, question, result } => {
                self.handle_answer(now, number, &question, result)
            }
            TrackerClientEvent::Notice(notice) => self.handle_tracker_notice(now, notice),
        }
    }

    /// Repeats the requests to join that no tracker has answered, now that this node is signed in.
    fn join_again(&mut self, now: Instant) {
        for (group, intent) in self.groups.unanswered() {
            self.join(now, group, intent);
        }
    }

    fn handle_answer(
        &mut self,
        now: Instant,
        number: u32,
        question: &TrackerQuestion,
        result: Result<Reply, QuestionFailure>,
    ) {
        match *question {
            TrackerQuestion::Find { .. } if self.keep_checks.handle_answer(number, &result) => {
                self.retry_waiting(now);
                self.keep_checks.forget_results();
            }
            TrackerQuestion::Join { group, .. } => {
                let joined = result.and_then(|reply| match reply {
                    Reply::Joined(joined) if joined.group == group => Ok(joined),
                    _ => Err(QuestionFailure::Unavailable),
                });
                let group = self.core.secrets.named(group);
                self.handle_join_answer(now, group, joined);
            }
            TrackerQuestion::Members { group } if self.groups.is_member(group) => {
                if let Some(re) = self.lists.take(number) {
                    self.list_members(re, group);
                }
            }
            TrackerQuestion::Groups
            | TrackerQuestion::Members { .. }
            | TrackerQuestion::Exists { .. }
            | TrackerQuestion::Users { .. } => {
                self.lists.handle_answer(&mut self.core, number, question, result);
            }
            TrackerQuestion::Find { user } => {
                self.note_reach(now);
                let asked = self.private.asked();
                self.reachability.handle_found(&mut self.core, now, user, &result, &asked);
                self.keeper.handle_found(&mut self.core, now, user, &result);
                let why = self.reachability.why(user);
                if self.private.handle_found(&mut self.core, now, user, result, why) {
                    self.retry_waiting(now);
                }
            }
            TrackerQuestion::Post { to, ref part } => {
                if !self.keeper.handle_posted(&mut self.core, now, to, part, &result) {
                    self.private.handle_posted(&mut self.core, now, to, part, &result);
                }
            }
            TrackerQuestion::Mail { .. } => self.handle_mail(now, result),
            TrackerQuestion::TakeMail { .. } | TrackerQuestion::DropMail { .. } => {
                self.mailbox.note_answer(now, &result)
            }
            TrackerQuestion::DeleteAccount => {
                if self.deletion.handle_answer(&mut self.core, &result) {
                    self.finish(now);
                }
            }
            TrackerQuestion::Leave { .. } => {}
        }
        self.phase_due(now);
    }

    fn handle_join_answer(
        &mut self,
        now: Instant,
        group: GroupName,
        result: Result<Joined, QuestionFailure>,
    ) {
        for contact in result.iter().flat_map(|joined| &joined.contacts) {
            self.expect_node(now, group, contact);
        }
        let outcome = self.groups.handle_join_answer(&mut self.core, now, group, result);
        self.apply_outcome(now, group, outcome);
    }

    fn handle_tracker_notice(&mut self, now: Instant, notice: TrackerNotice) {
        match notice {
            TrackerNotice::Contact { group, contact } => {
                let group = self.core.secrets.named(group);
                self.look_again(now, |to, _| to == contact.name);
                self.expect_node(now, group, &contact);
                if self.groups.get(group).is_some() {
                    self.core.endpoint.add_contacts(now, group, &[node_contact(&contact)]);
                }
            }
            TrackerNotice::MemberGone { group, incarnation } => {
                self.reachability.forget(self.core.secrets.named(group), incarnation);
                self.core.endpoint.probe(now, incarnation);
            }
            TrackerNotice::Sought { contact } => {
                self.core.endpoint.look_for(now, contact.incarnation, &contact.addresses);
            }
            TrackerNotice::MailWaiting { messages } => {
                self.mailbox.handle_waiting(&mut self.core, now, messages);
            }
            TrackerNotice::Outdated => self.core.notice(None, Notice::TrackerOutdated),
            // The tracker client keeps these apart.
            TrackerNotice::Relayed { .. } => {}
            TrackerNotice::GroupReplaced { group, .. } => {
                let group = self.core.secrets.named(group);
                let outcome = self.groups.handle_replaced(&mut self.core, now, group);
                self.apply_outcome(now, group, outcome);
            }
        }
    }
}
