//! The one loop that does all follow-up work.

use decury::base::address::outside_address;
use decury::base::time::Instant;

use super::waiting_lines::GroupAction;
use crate::model::Chat;
use crate::model::payload::extra::Extra;
use crate::model::payload::group_codec;
use crate::session::Session;
use crate::session::context::Effect;

impl Session {
    /// Does everything that follows from an input. Each public method that takes input ends with this.
    pub(crate) fn settle(&mut self, now: Instant) {
        loop {
            self.follow_records(now);
            self.core.endpoint.set_outside_relay_down(now, !self.core.tracker.can_relay());
            if let Some(effect) = self.core.poll_effect() {
                self.handle_effect(now, effect);
            } else if let Some(event) = self.core.tracker.poll_event() {
                self.handle_tracker(now, event);
            } else if self.core.refresh_people(now) {
                self.core.push(Effect::ShareFacts);
            } else if self.core.endpoint.take_peers_changed() {
                self.handle_peer_changes(now);
            } else if let Some((from, datagram)) = self.core.tracker.poll_relayed() {
                self.handle_arrival(now, outside_address(from), &mut datagram.to_vec());
            } else if !self.advance(now) {
                self.waiting.save(&mut self.core, &self.groups, self.private.unlocated());
                self.refresh_screens(now);
                return self.follow_records(now);
            }
        }
    }

    fn handle_effect(&mut self, now: Instant, effect: Effect) {
        let Session { core, outbox, .. } = self;
        match effect {
            Effect::RetryLines => self.waiting.take().into_iter().for_each(|line| self.retry(now, line)),
            Effect::JoinFailed(group) => {
                self.devices.choices.forget_expected(group);
                self.waiting.refuse(core, group);
            }
            Effect::GroupOver(group) => {
                self.receipts.handle_view(core, &self.keeper, group, None);
                self.holdings.note_change(now, group);
                core.enrol_view(now, group, None);
                self.devices.look(core, &self.groups, now);
                self.sync.look(core, &self.groups, now);
                self.reachability.leave(group);
                self.nearby.update(core, now);
                if !core.journal.returns_to(group) {
                    self.keeper.forget(group);
                    self.facts.forget(group);
                    self.files.plan_cache(core, now);
                    if let Some(choice) = self.devices.choices.expected_of(group) {
                        self.adopt(now, choice);
                    }
                }
            }
            Effect::Locate(user) => self.reachability.locate(core, now, user),
            Effect::Located(user, place) => self.private.handle_located(core, outbox, now, user, place),
            Effect::Posted(label, result) => match label.group {
                Some(group) if label.is_note => self.facts.handle_posted(core, group, label.key, result),
                None if label.is_note => {}
                Some(group) => self.keeper.handle_posted(core, now, (group, label.to), result),
                None => self.private.handle_posted(core, outbox, now, label, result),
            },
            Effect::Receipt(by, id) => self.private.handle_receipt(core, by, id),
            Effect::GroupLetters => self.group_mail.receive(core, &mut self.inbox, &self.groups),
            Effect::Offer { re, chat: Chat::Group(group), offer } => {
                self.act_on(now, re, Some(group), GroupAction::Send(group_codec::encode_offer(&offer)));
            }
            Effect::Offer { re, chat: Chat::User(to), offer } => self.write(now, re, to, offer.encode()),
            Effect::Respond { re, chat: Chat::Group(group), extra: Extra::Reply(to, text) } => {
                self.act_on(now, re, Some(group), GroupAction::Send(group_codec::encode_reply(to, &text)));
            }
            Effect::Respond { re, chat: Chat::Group(group), extra } => {
                self.act_on(now, re, Some(group), GroupAction::Send(group_codec::encode_extra(&extra)));
            }
            Effect::Respond { re, chat: chat @ Chat::User(to), extra } => {
                if matches!(extra, Extra::Reply(..)) {
                    self.groups.written_to = Some(chat);
                }
                self.write(now, re, to, extra.encode());
            }
            Effect::Info(re, id) => {
                self.progress.emit_info(core, &self.keeper, now, (re, id), self.groups.joined())
            }
            Effect::NotificationsDue => self.notifications.look(core, now, |chat| self.sync.is_pulling(chat)),
            Effect::Note(from, key, note) => self.handle_note(now, from, key, *note),
            Effect::ShareFacts => {
                core.recognise_members();
                self.devices.look(core, &self.groups, now);
                self.facts.show_changes(core, &self.groups);
                self.facts.share(core, &self.groups, now);
                self.facts.ask_about_left_out(core);
                self.sync.look(core, &self.groups, now);
                self.files.handle_peers(core, now);
                core.push(Effect::Carry);
            }
            Effect::Carry => self.carrier.look(core, now, &self.private.stranded()),
            Effect::Carried { to, id, by } => self.private.handle_carried(core, to, id, by),
            Effect::Dispatch(user, key, content) => self.carrier.dispatch(core, user, key, &content),
            Effect::ShareSubscribers => self.devices.share_subscribers(core, &self.groups, now),
            Effect::StepAside(group) => self.groups.step_aside(core, now, group),
            Effect::Follow(group, order) => self.groups.follow(core, now, group, order),
            Effect::Rekeyed(group) => {
                self.facts.limit_roster(core, group);
                self.keeper.handle_rekeyed(core, now, group);
            }
            Effect::Expelled(group) => self.act_on(now, None, Some(group), GroupAction::Leave),
            Effect::Tell(to, text) => self.write(now, None, to, text),
            Effect::ReceiptsDue => self.receipts.look(core, &self.keeper),
            Effect::ProgressDue => self.progress.look(core, &self.keeper, now),
        }
    }

    fn handle_peer_changes(&mut self, now: Instant) {
        let core = &mut self.core;
        self.groups.handle_peer_changes(core, now);
        core.note_keys();
        core.push(Effect::ShareFacts);
        self.peers.update(core);
        self.nearby.update(core, now);
        self.groups.find_conflicts(core);
        self.reachability.update(core, now);
        self.address_book.update(core, now);
        self.name_conflicts.update(core, now);
        let users = core.users_in_reach();
        users.iter().for_each(|user| core.note_seen(*user));
        self.private.look_again(core, now, |to, _| users.contains(&to));
    }
}
