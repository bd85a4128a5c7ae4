//! Passes the events of the endpoint to the parts of the session that handle them.

use bytes::Bytes;
use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation, MessageId, UserName};
use decury::base::limits::MESSAGE_MAX;
use decury::base::time::Instant;
use decury::chat;
use decury::endpoint::{Cause, Correspondent, Event, Message, StoredMessage, Tag, ViewInfo};
use decury_model::messages::times::Times;
use decury_model::payload::device::DeviceNote;
use decury_model::payload::{BadPayload, Payload};
use decury_model::{Chat, JournalRecord, LiveDelivery, Notice, Origin, SessionEvent};

use crate::session::Session;
use crate::session::context::{Core, Effect, Member, SessionPhase};

/// The number of events, deliveries included, that wait for durable records. At this limit, the session takes no more
/// events from the endpoint.
const HELD_MAX: usize = 256;

/// Decodes a private message. A program of the library sends text, whose tag the endpoint has checked and removed.
fn decode_private(
    core: &Core,
    from: UserName,
    node: Incarnation,
    payload: Bytes,
) -> Result<Payload, BadPayload> {
    if core.is_library_program(node) {
        let text = chat::read(&payload).map_or_else(|| payload.clone(), |line| payload.slice_ref(line.bytes));
        // Programs also exchange other data, such as a replica's, which is not for people.
        if (1..=MESSAGE_MAX).contains(&text.len()) && str::from_utf8(&text).is_ok() {
            return Ok(Payload::Message(core.id_for_program(from, node), text));
        }
    }
    Payload::decode(payload)
}

impl Session {
    /// Returns the next event that can be reported: a queued one, or else one from the endpoint.
    pub(crate) fn next_event(&mut self) -> Option<SessionEvent> {
        while !matches!(self.core.phase, SessionPhase::Starting { .. }) {
            while self.core.has_unrecorded {
                match self.core.endpoint.poll_event() {
                    Some(event) => self.handle_endpoint(event),
                    None => self.core.note_recorded(),
                }
                self.settle();
            }
            let next = self.core.poll_event();
            // Events that cannot be reported yet stay in the endpoint. Otherwise a private message would be
            // confirmed, and a crash would lose it before it is shown.
            if next.is_some() || self.core.phase.has_ended() || self.core.queued() >= HELD_MAX {
                return next;
            }
            if let Some(event) = self.core.endpoint.poll_event() {
                self.handle_endpoint(event);
            } else if !self.group_mail.deliver(&mut self.core, &mut self.inbox)
                && !self.sync.advance(&mut self.core)
            {
                // A view that has settled may have made records.
                self.follow_records();
                return self.core.poll_event();
            }
            self.settle();
        }
        None
    }

    pub(super) fn handle_endpoint(&mut self, event: Event) {
        let core = &mut self.core;
        match event {
            // The next stay continues this one's history, so it would not bring the message again.
            Event::Message(message) if self.groups.is_following(core, message.group) => self.deliver(message),
            Event::Message(Message { group, .. })
            | Event::View { group, .. }
            | Event::HistoryGap { group }
            | Event::HistoryKnown { group, .. }
            | Event::MergeRefused { group }
                if self.groups.is_unreported(group) => {}
            Event::Message(message) => self.deliver(message),
            Event::Joined { group, view } => self.handle_joined(group, view),
            Event::View { group, view, joined, left, cause } => {
                self.groups.report(core, group, &view);
                self.groups.forget_full_view(group);
                let before = core.census(group);
                core.enrol_view(group, Some(&view), cause);
                let is_steady = self.groups.is_steady(core, group);
                core.note_met(group, &view, |name| joined.contains(name));
                self.note_view(group, &view, if cause == Cause::Leave { &left } else { &[] });
                let core = &self.core;
                let expected = core.members(group, Member::is_expected);
                let expected = Vec::from_iter(expected.map(|(key, it)| core.people.name_of(it.name, key)));
                let away = left.iter().copied().filter(|user| expected.contains(user)).collect();
                self.core.emit(SessionEvent::View { group, view: view.clone(), joined, left, away, cause });
                if self.core.groups.is_member(group) {
                    self.facts.handle_view(&mut self.core, group, &view);
                }
                // Only now has a removed user who is invited again become a member.
                if is_steady {
                    self.core.record_member_lines(group, &before);
                }
                self.sleep.note_view(&mut self.core, group, cause);
            }
            Event::Left { group, clean } => self.groups.handle_end(core, group, clean),
            Event::Refused { group, reason } => self.groups.handle_refused(core, group, reason),
            Event::Suspected { group, member: user } => {
                core.notice(None, Notice::PeerSuspected { group, user })
            }
            Event::Back { group, member: user } => core.notice(None, Notice::PeerBack { group, user }),
            Event::Alone { group } => core.notice(None, Notice::Alone { group }),
            Event::WaitingFor { group, member: user } => {
                core.notice(None, Notice::WaitingFor { group, user })
            }
            Event::MergeRefused { group } => self.groups.handle_full_view(core, group),
            Event::Writable { .. } => core.push(Effect::RetryLines),
            Event::HistoryGap { group } => {
                core.notice(None, Notice::HistoryGap { group });
                core.rosters.note_gap(group);
                self.sync.pull_again(core.now, Chat::Group(group), 0);
            }
            Event::HistoryKnown { group, last } => core.append(JournalRecord::Known { group, last }),
            Event::Private { from, id, sent_at, payload } => {
                // A program has written in a group that this node has just left. It must not take that for delivered.
                let is_joined = |group| core.endpoint.listings().iter().any(|listing| listing.id == group);
                if Tag::group_of(&payload).is_some_and(|group| !is_joined(group)) {
                    return core.endpoint.refuse_private(id);
                }
                let payload = decode_private(core, from, id.sender.incarnation, payload);
                let is_text = matches!(payload, Ok(Payload::Message(..)));
                if is_text && (core.is_closed_to(from) || core.turns_away(from)) {
                    return core.endpoint.refuse_private(id);
                }
                self.handle_payload(from, (id, sent_at), payload);
                // A note becomes a record only with its effects.
                self.settle();
                self.core.journal.accept_when_stored(id);
                self.core.confirm_stored();
            }
            Event::Confirmed { to, id } => {
                self.carrier.handle_confirmed(core, id);
                self.private.handle_confirmed(core, to, id);
            }
            Event::Unconfirmed { to, .. } => {
                self.key_news.handle_unconfirmed(to);
                self.sync.handle_unconfirmed(core.now, to);
                self.facts.handle_unconfirmed(core, to);
                self.carrier.handle_unconfirmed(core, to);
                if to == core.config.name {
                    self.devices.tell_anew(core);
                }
                self.private.handle_unconfirmed(core, to);
            }
            Event::PrivateWritable { to } => {
                self.private.look_again(core, |other, _| other == to);
                self.sync.source.send(core);
                core.push(Effect::ShareFacts);
            }
        }
    }

    /// Handles what a node has sent in private. `id_here` counts in this conversation; a message has an id of its own too.
    fn handle_payload(
        &mut self,
        from: UserName,
        (id_here, sent_at): (MessageId, Option<Instant>),
        payload: Result<Payload, BadPayload>,
    ) {
        let (core, incarnation) = (&mut self.core, id_here.sender.incarnation);
        let key = core.endpoint.certificate(incarnation).map(|its| its.user);
        // The node has just sent something, so its address is known.
        let node = Correspondent { name: from, incarnation, addresses: Addresses::new() };
        match (payload, key) {
            (Ok(Payload::Note(note)), Some(key)) => self.handle_note(from, key, note),
            _ if core.is_retired_node(incarnation) => {
                log::info!("dropped a payload from the retired key of {from}")
            }
            (Ok(Payload::Message(id, text)), _) => {
                if core.accept_private(Origin::Direct(id_here.sender), (from, key), id, text) {
                    core.note_received(None, id_here, sent_at);
                }
            }
            (Ok(Payload::Sync(note)), Some(_)) => self.sync.handle_note(core, (from, incarnation), note),
            (Ok(Payload::Carrier(note)), Some(key)) => self.carrier.handle_note(core, node, key, note),
            (Ok(Payload::Device(DeviceNote::Pair(secret, number))), Some(_)) => {
                self.pairing.handle_request(core, node, secret, number);
            }
            (Ok(Payload::Device(note)), Some(key))
                if key == core.me && from == core.config.name && core.config.host.is_none() =>
            {
                self.handle_device_note(incarnation, note);
            }
            (Ok(_), _) => log::debug!("dropped a private payload from {from}: it is not for this node"),
            (Err(why), _) => log::debug!("dropped a private payload from {from}: {why}"),
        }
    }

    pub(super) fn deliver(&mut self, message: Message) {
        let Some(message) = self.facts.pass_gate(&mut self.core, message) else { return };
        let Message {
            group,
            from,
            id,
            clock,
            position,
            uniform,
            placed,
            caught_up,
            sent_at,
            proven,
            proof,
            payload,
            ..
        } = message;
        self.core.note_received(Some(group), id, sent_at);
        let origin = if caught_up {
            self.core.note_seen(from);
            Origin::CaughtUp
        } else {
            Origin::Live(LiveDelivery { position, uniform, placed, sent_at, opens_view: false })
        };
        let message = StoredMessage { id, from, clock, payload, proven, proof };
        self.core.accept(Chat::Group(group), None, origin, vec![(message, Times::default())]);
    }

    /// Handles this node's first view of a group.
    fn handle_joined(&mut self, group: GroupName, view: ViewInfo) {
        if self.groups.handle_admitted(&self.core, group) {
            let is_steady = self.core.returns_to(group) && self.groups.is_steady(&self.core, group);
            self.note_view(group, &view, &[]);
            let core = &mut self.core;
            if !core.returns_to(group) {
                core.note_entering(group, self.devices.choices.joined_elsewhere_at(group));
            }
            let has_letters = self.group_mail.handle_joined(group, core.group_id(group, view.order));
            self.groups.handle_joined(core, group, view.clone());
            let sent_before = self.waiting.saved.sent_before(core, group);
            if !sent_before.is_empty() {
                self.group_mail.take_last_words(group, sent_before);
            }
            let before = core.census(group);
            core.enrol_view(group, Some(&view), Cause::Merge);
            core.note_met(group, &view, |_| true);
            core.look_for_known_members();
            self.facts.show_title(core, group);
            self.facts.handle_view(core, group, &view);
            if is_steady {
                core.record_member_lines(group, &before);
            }
            if has_letters || core.is_subscribed(group) {
                self.inbox.rewind(core);
            }
            core.push(Effect::RetryLines);
            core.push(Effect::ShareSubscribers);
            self.subscribe_by_default();
        }
    }

    /// Notes who is here now. The users in `left` had all messages when they left.
    fn note_view(&mut self, group: GroupName, view: &ViewInfo, left: &[UserName]) {
        self.receipts.handle_view(&mut self.core, &self.keeper, group, Some(view));
        self.holdings.note_change(self.core.now, group);
        self.core.note_view(group, view);
        self.core.show_card();
        self.nearby.update(&self.core);
        self.groups.note_members(&mut self.core, group, view);
        self.private.look_again(&mut self.core, |to, _| view.names().any(|name| name == to));
        self.keeper.handle_view(&mut self.core, group, view, left);
    }

    /// Subscribes to the groups that this node is in, if the user wants that without `!keep`.
    pub(super) fn subscribe_by_default(&mut self) {
        let core = &mut self.core;
        if !core.config.subscribes || self.keep_checks.obstacle(core).is_some() {
            return;
        }
        for group in core.groups.joined() {
            if core.has_tracker_for(group)
                && !core.is_subscribed(group)
                && !self.devices.choices.refuses_mail(group)
            {
                self.keeper.set_own(core, group, core.groups.id(group));
            }
        }
    }
}
