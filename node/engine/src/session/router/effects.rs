//! The one loop that does all follow-up work.
//!
//! If each handler called that work itself, a forgotten call would be a stall that no type reveals. A handler's own events come
//! before those of the work that it causes.

use decury::base::address::outside_address;
use decury::endpoint::Cause;
use decury_model::payload::device::DeviceNote;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::people::choice::{Choice, DatedChoice};
use decury_model::{Chat, Management};

use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::context::{Effect, Label};
use crate::session::facts::Facts;
use crate::session::network::name_conflicts;
use crate::session::people::People;

impl Session {
    /// Does everything that follows from an input. Each public method that takes input ends with this.
    pub(crate) fn settle(&mut self) {
        loop {
            self.follow_records();
            self.core.update_seclusion();
            self.core.update_fence();
            self.core.endpoint.set_outside_relay_down(self.core.now, !self.core.tracker.can_relay());
            if let Some(effect) = self.core.poll_effect() {
                self.handle_effect(effect);
            } else if let Some(event) = self.core.tracker.poll_event() {
                self.handle_tracker(event);
            } else if self.core.read_cards() {
                self.core.push(Effect::ShareFacts);
                self.nearby.update(&self.core);
            } else if self.core.endpoint.take_peers_changed() {
                self.core.look_for_known_members();
                self.handle_peer_changes();
            } else if let Some(link) = self.core.endpoint.poll_bad_link() {
                log::info!("{link}");
                self.core.notice(None, link);
            } else if let Some((from, datagram)) = self.core.tracker.poll_relayed() {
                self.handle_arrival(outside_address(from), &mut datagram.to_vec());
            } else if !self.advance() {
                debug_assert!(self.facts.is_published(&self.core), "each change of the facts is published");
                self.drop_moot_questions();
                self.waiting.save(&mut self.core, self.private.unlocated());
                self.refresh_screens();
                return self.follow_records();
            }
        }
    }

    fn handle_effect(&mut self, effect: Effect) {
        let Session { core, outbox, .. } = self;
        match effect {
            Effect::RetryLines => self.retry_lines(),
            Effect::RosterMerged(group, before) => {
                core.strike_off_removed(group);
                self.facts.show_names(core);
                // A newcomer's first roster lists those who were there before.
                if !core.rosters.take_awaited(group) {
                    core.record_member_lines(group, &before);
                }
            }
            Effect::JoinFailed(group) => {
                self.devices.choices.forget_expected(group);
                self.waiting.refuse(core, group);
            }
            Effect::GroupOver(group) => {
                self.receipts.handle_view(core, &self.keeper, group, None);
                self.holdings.note_change(core.now, group);
                core.enrol_view(group, None, Cause::Merge);
                core.strike_off_removed(group);
                self.departures.handle_left(core, group);
                self.devices.look(core);
                self.sync.look(core);
                self.reachability.leave(group);
                self.nearby.update(core);
                if !core.returns_to(group) {
                    self.keeper.forget(group);
                    self.facts.forget(core, group);
                    self.files.handle_peers(core);
                    if let Some(choice) = self.devices.choices.expected_of(group) {
                        self.adopt(choice);
                    }
                }
            }
            Effect::OwnFilesDue => self.files.check_own_files(core, self.sync.is_in_step_with_own(core)),
            Effect::Locate(user) => self.reachability.locate(core, user),
            Effect::Located(user, place) => self.private.handle_located(core, outbox, user, place),
            Effect::Posted(Label { parcel: Some(parcel), .. }, result) => {
                self.carrier.handle_posted(core, parcel, result)
            }
            Effect::Posted(label, result) => match label.group {
                Some(group) if label.is_note => self.facts.handle_posted(core, group, label.key, result),
                None if label.is_note => {}
                Some(group) => self.keeper.handle_posted(core, (group, label.to), result),
                None => self.private.handle_posted(core, outbox, label, result),
            },
            Effect::Receipt(by, id) => {
                if self.private.queues.find(by, id).is_none()
                    && let Some(key) = core.people.key(by)
                {
                    self.devices.share(core, &DeviceNote::Receipt(by.into(), key, id));
                }
                self.private.handle_receipt(core, by, id);
            }
            Effect::MailOpened(done) => {
                if self.inbox.handle_opened(core, &done) {
                    self.group_mail.receive(core, &mut self.inbox);
                }
            }
            Effect::Announce(name, key, note) => self.carrier.announce_to(core, name, key, &note),
            Effect::LastWords(name, key, note, last) => {
                self.carrier.announce_last_words(core, (name, key), &note, last)
            }
            Effect::Post(name, key, note) => {
                let has_mailbox = People::owns_name(name)
                    && core.people.key(name) == Some(key)
                    && !core.people.is_retired(key);
                if has_mailbox
                    && core.tracker.can_post()
                    && core.config.host.is_none()
                    && core.capable_nodes(key).is_empty()
                {
                    outbox.post_note(core, (name, key), None, &note);
                }
            }
            Effect::Retired(retirement) => self.handle_retired(*retirement),
            Effect::Recanted(recantation) => self.handle_recanted(&recantation),
            Effect::Renamed(from, to) => self.rename(from, to),
            Effect::Recall(user, key, why) => self.recall(user, Some(key), &why),
            Effect::MailRecalled(to, letters) => {
                self.private.handle_mail_recalled(core, outbox, to, &letters)
            }
            Effect::SettledElsewhere(to, id) => _ = self.private.queues.settle(to, id),
            Effect::TellRemoved(group, name, key, left) => {
                Facts::tell_removed(core, outbox, group, (name, key), left)
            }
            Effect::LeaveDue(group) => self.act_on(None, Some(group), GroupAction::Leave),
            Effect::Offer { re, chat: Chat::Group(group), offer, note } => {
                self.act_on(re, Some(group), GroupAction::Send(group_codec::encode_offer(&offer, &note)));
                self.waiting.put_before_deletion(re, Chat::Group(group));
            }
            Effect::Offer { re, chat: Chat::User(to), offer, note } => {
                self.write(re, to, offer.encode(&note))
            }
            Effect::Respond { re, chat: Chat::Group(group), extra: Extra::Reply(to, text) } => {
                self.act_on(re, Some(group), GroupAction::Send(group_codec::encode_reply(to, &text)));
            }
            Effect::Respond { re, chat: Chat::Group(group), extra } => {
                self.act_on(re, Some(group), GroupAction::Send(group_codec::encode_extra(&extra)));
            }
            Effect::Respond { re, chat: chat @ Chat::User(to), extra } => {
                if matches!(extra, Extra::Reply(..)) {
                    self.groups.written_to = Some(chat);
                }
                self.write(re, to, extra.encode());
            }
            Effect::Info(re, id) => self.progress.emit_info(core, &self.keeper, re, id),
            Effect::NotificationsDue => self.notifications.look(core, |chat| self.sync.is_pulling(chat)),
            Effect::Note(from, key, note) => self.handle_note(from, key, *note),
            Effect::ShareFacts => {
                core.may_have_answers = true;
                core.recognise_members();
                self.key_news.share(core);
                self.facts.apply_retirements(core, outbox);
                self.facts.apply_handovers(core);
                self.facts.take_due_offers(core);
                self.devices.look(core);
                self.groups.tell_of_full_views(core);
                if let Some((at, name)) = self.devices.choices.nick() {
                    self.facts.sign_name(core, at, name);
                }
                self.facts.show_names(core);
                self.facts.show_changes(core);
                self.facts.share(core);
                self.facts.share_presences(core);
                self.introductions.look(core);
                self.name_conflicts.update(core);
                self.facts.ask_about_left_out(core);
                self.sync.look(core);
                self.files.handle_peers(core);
                core.push(Effect::Carry);
            }
            Effect::OwnName(at, name) => self.merge_choice(DatedChoice { at, choice: Choice::Nick(name) }),
            Effect::Outdated(address) => self.peers.note_answer(address),
            Effect::ShowNames => self.facts.show_names(core),
            Effect::Carry => {
                let mut stranded = self.private.queues.stranded();
                stranded.retain(|(to, _)| !core.is_known_program(*to));
                self.carrier.look(core, &stranded);
                self.carrier.post(core, outbox);
            }
            Effect::Carried { to, id, by } => self.private.handle_carried(core, to, id, by),
            Effect::Dispatch(name, key, content) => {
                self.carrier.dispatch(core, core.people.name_of(name, key), key, &content)
            }
            Effect::NameTaken(id) => name_conflicts::tell_members(core, id),
            Effect::GroupLetters(group) => self.sync.handle_group_letters(core, group),
            Effect::ShareFloors(group) => self.sync.share_floors(core, group),
            Effect::ShareSubscribers => self.devices.share_subscribers(core),
            Effect::StepAside(group) => {
                self.receipts.look(core, &self.keeper);
                self.groups.step_aside(core, group);
                self.devices.look(core);
            }
            Effect::StepBack(group) => self.groups.end_aside(core, group),
            Effect::Follow(group, order) => self.groups.follow(core, group, order),
            Effect::Rekeyed(group) => {
                self.facts.limit_roster(core, group);
                self.keeper.handle_rekeyed(core, group);
            }
            Effect::Expelled(group) => self.act_on(None, Some(group), GroupAction::Leave),
            Effect::Invite(group, user) => {
                self.act_on(None, Some(group), GroupAction::Manage(Management::Invite(user)))
            }
            Effect::RepeatOffer(to, key) => self.facts.repeat_offer(core, to, key),
            Effect::Tell(to, text) => self.write(None, to, text),
            Effect::ReceiptsDue => self.receipts.look(core, &self.keeper),
            Effect::ProgressDue => self.progress.look(core, &self.keeper),
        }
    }

    fn handle_peer_changes(&mut self) {
        let core = &mut self.core;
        self.groups.handle_peer_changes(core);
        core.sight_peers();
        core.note_programs();
        core.push(Effect::ShareFacts);
        self.peers.update(core);
        self.nearby.update(core);
        self.groups.find_conflicts(core);
        self.reachability.update(core);
        self.address_book.update(core);
        let users = core.users_in_reach();
        users.iter().for_each(|user| core.note_seen(*user));
        self.private.look_again(core, |to, _| users.contains(&to));
    }
}
