//! Passes the events of the endpoint to the parts of the session that handle them.

use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::endpoint::{Cause, Correspondent, Event, Message, StoredMessage, ViewInfo};

use crate::model::payload::device::DeviceNote;
use crate::model::payload::extra::Extra;
use crate::model::payload::note::Note;
use crate::model::payload::parcel::CarrierNote;
use crate::model::payload::sync::SyncNote;
use crate::model::payload::{self, group_codec};
use crate::model::{Chat, JournalRecord, Notice, SessionEvent};
use crate::session::Session;
use crate::session::context::{Effect, SessionPhase};

/// The number of events, deliveries included, that wait for durable records. At this limit, the session takes no more
/// events from the endpoint.
const HELD_MAX: usize = 256;

impl Session {
    /// Returns the next event that can be reported: a queued one, or else one from the endpoint.
    pub(crate) fn next_event(&mut self, now: Instant) -> Option<SessionEvent> {
        while !matches!(self.core.phase, SessionPhase::Starting { .. }) {
            let next = self.core.poll_event();
            // Events that cannot be reported yet stay in the endpoint. Otherwise a private message would be
            // confirmed, and a crash would lose it before it is shown.
            if next.is_some() || self.core.phase.has_ended() || self.core.queued() >= HELD_MAX {
                return next;
            }
            if let Some(event) = self.core.endpoint.poll_event() {
                self.handle_endpoint(now, event);
            } else if !self.group_mail.deliver(
                &mut self.core,
                &mut self.inbox,
                now,
                &self.keeper,
                &self.groups,
            ) && !self.sync.advance(&mut self.core, &self.groups, now)
            {
                return self.core.poll_event();
            }
            self.settle(now);
        }
        None
    }

    pub(super) fn handle_endpoint(&mut self, now: Instant, event: Event) {
        let core = &mut self.core;
        match event {
            // The next stay continues this one's history, so it would not bring the message again.
            Event::Message(message) if self.groups.is_following(core, message.group) => {
                self.deliver(now, message)
            }
            Event::Message(Message { group, .. })
            | Event::View { group, .. }
            | Event::HistoryGap { group }
            | Event::HistoryKnown { group, .. }
            | Event::MergeRefused { group }
                if self.groups.is_unreported(group) => {}
            Event::Message(message) => self.deliver(now, message),
            Event::Joined { group, view } => self.handle_joined(now, group, view),
            Event::View { group, view, joined, left, cause } => {
                self.groups.report(core, now, group, &view);
                self.groups.record_presence(core, group, &view, &left, cause);
                core.enrol_view(now, group, Some(&view));
                self.note_view(now, group, &view, if cause == Cause::Leave { &left } else { &[] });
                self.core.emit(SessionEvent::View { group, view: view.clone(), joined, left, cause });
                if self.groups.is_member(group) {
                    self.facts.handle_view(&mut self.core, &self.groups, now, group, &view);
                }
                self.sleep.note_view(&mut self.core, now, group, cause);
            }
            Event::Left { group, clean } => self.groups.handle_end(core, now, group, clean),
            Event::Refused { group, reason } => self.groups.handle_refused(core, now, group, reason),
            Event::Suspected { group, member: user } => {
                core.notice(None, Notice::PeerSuspected { group, user })
            }
            Event::Back { group, member: user } => core.notice(None, Notice::PeerBack { group, user }),
            Event::Alone { group } => core.notice(None, Notice::Alone { group }),
            Event::WaitingFor { group, member: user } => {
                core.notice(None, Notice::WaitingFor { group, user })
            }
            Event::MergeRefused { group } => core.notice(None, Notice::MergeRefused { group }),
            Event::Writable { .. } => core.push(Effect::RetryLines),
            Event::HistoryGap { group } => {
                core.notice(None, Notice::HistoryGap { group });
                self.sync.pull_again(now, Chat::Group(group), 0);
            }
            Event::HistoryKnown { group, last } => core.append(JournalRecord::Known { group, last }),
            Event::Private { .. } | Event::Confirmed { .. } | Event::Unconfirmed { .. } => {
                self.handle_private(now, event)
            }
            Event::PrivateWritable { to } => {
                self.private.look_again(core, now, |other, _| other == to);
                self.sync.handle_writable(core, now);
                core.push(Effect::ShareFacts);
            }
        }
    }

    /// Handles an event of a private conversation, which carries messages and notes.
    fn handle_private(&mut self, now: Instant, event: Event) {
        let core = &mut self.core;
        match event {
            Event::Private { from, id, ref payload, .. } => {
                self.handle_notes(now, from, id.sender.incarnation, payload)
            }
            Event::Confirmed { id, .. } => self.carrier.handle_confirmed(core, id),
            Event::Unconfirmed { to, .. } => {
                self.sync.handle_unconfirmed(now, to);
                self.facts.handle_unconfirmed(core, to);
                self.carrier.handle_unconfirmed(core, to);
                if to == core.config.name {
                    self.devices.handle_unconfirmed(core);
                }
            }
            _ => {}
        }
        self.private.handle_event(&mut self.core, now, event);
    }

    /// Handles a private message if it is meant for this node, and not for its user.
    fn handle_notes(&mut self, now: Instant, from: UserName, incarnation: Incarnation, payload: &[u8]) {
        let core = &mut self.core;
        let Some(key) = core.endpoint.certificate(incarnation).map(|its| its.user) else { return };
        // The node has just sent something, so its address is known.
        let node = Correspondent { name: from, incarnation, addresses: Addresses::new() };
        if let Some(note) = Note::decode(payload) {
            self.handle_note(now, from, key, note);
        } else if let Some(note) = SyncNote::decode(payload) {
            self.sync.handle_note(core, &self.groups, now, (from, incarnation), note);
        } else if let Some(note) = CarrierNote::decode(payload) {
            self.carrier.handle_note(core, now, node, key, note);
        } else if let Some(note) = DeviceNote::decode(payload) {
            match note {
                DeviceNote::Pair(secret, number) => {
                    self.pairing.handle_request(core, now, node, secret, number)
                }
                note if key == core.me && from == core.config.name && core.host.is_none() => {
                    self.handle_device_note(now, incarnation, note);
                }
                _ => {}
            }
        }
    }

    fn deliver(&mut self, now: Instant, message: Message) {
        let (core, stored) = (&mut self.core, StoredMessage::of(&message));
        let Message { group, from, id, caught_up, .. } = message;
        core.note_received(now, Some(group), id, message.sent_at);
        if caught_up {
            core.note_seen(from);
            self.groups.note_shared(group);
            self.holdings.note_change(now, group);
        }
        let (label, times) = core.label(now, &message);
        self.keeper.handle_message(core, now, group, (&stored, label.as_ref()), caught_up);
        let placement = self.receipts.handle_message(core, &self.keeper, now, &message);
        core.record_delivery(group, stored, caught_up, times, placement);
        if caught_up && from == core.config.name {
            self.holdings.handle_recovered(core, group, id);
        }
        match payload::hidden(Chat::Group(group), &message.payload) {
            Some(Extra::Title(..)) => self.facts.handle_title(core, now, group, &StoredMessage::of(&message)),
            // The store reports what an amendment changes.
            Some(_) => {}
            None if core.is_blocked(from, message.proof.as_ref().map(|proof| proof.author)) => {}
            None => {
                self.groups.note_latest(group, from, id);
                let (order, text) = (self.groups.order(core, group), group_codec::decode(&message.payload));
                core.emit(SessionEvent::Message {
                    message,
                    order,
                    text: text.written(times.written),
                    again: false,
                });
            }
        }
    }

    /// Handles this node's first view of a group.
    fn handle_joined(&mut self, now: Instant, group: GroupName, view: ViewInfo) {
        if self.groups.handle_admitted(group) {
            self.note_view(now, group, &view, &[]);
            let core = &mut self.core;
            let has_letters = self.group_mail.handle_joined(group, core.secrets.id(group, view.order));
            self.groups.handle_joined(core, now, group, view.clone());
            self.groups.record_presence(core, group, &view, &[], Cause::Join);
            core.enrol_view(now, group, Some(&view));
            self.facts.show_title(core, group);
            self.facts.handle_view(core, &self.groups, now, group, &view);
            if has_letters || self.keeper.is_subscribed(core, group) {
                self.inbox.rewind(core, now);
            }
            core.push(Effect::RetryLines);
            self.subscribe_by_default(now);
        }
    }

    /// Notes who is here now. The users in `left` had all messages when they left.
    fn note_view(&mut self, now: Instant, group: GroupName, view: &ViewInfo, left: &[UserName]) {
        self.receipts.handle_view(&mut self.core, &self.keeper, group, Some(view));
        self.holdings.note_change(now, group);
        self.core.note_view(view);
        self.core.sort_times.begin_view(group);
        self.core.show_card(now);
        self.nearby.update(&self.core, now);
        self.groups.note_members(&mut self.core, group, view);
        self.private.look_again(&mut self.core, now, |to, _| view.names().any(|name| name == to));
        self.keeper.handle_view(&mut self.core, now, group, view, left);
    }

    /// Subscribes to the groups that this node is in, if the user wants that without `!keep`.
    pub(super) fn subscribe_by_default(&mut self, now: Instant) {
        let core = &mut self.core;
        if !self.keep_checks.is_default || self.keep_checks.obstacle(core).is_some() {
            return;
        }
        for group in self.groups.joined() {
            if !self.keeper.is_subscribed(core, group) && !core.choices.refuses_mail(group) {
                self.keeper.set_own(core, now, group, self.groups.id(group));
            }
        }
    }
}
