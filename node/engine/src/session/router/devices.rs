//! Follows what another computer of the user reports, and the decisions that the user has made there.

use std::collections::BTreeMap;

use decury::base::id::{GroupId, GroupName, Incarnation, UserName};
use decury::identity::GroupKey;
use decury::order::Order;
use decury_model::Chat;
use decury_model::groups::conversation::Conversation;
use decury_model::messages::erasure::Erasure;
use decury_model::messages::rows::{MessageRange, Receipt};
use decury_model::payload::device::{DeviceNote, GroupChoice, SharedChat, UNSHARED_MAX};
use decury_model::people::choice::{Choice, DatedChoice};

use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::context::{GroupState, JoinIntent};

impl Session {
    /// Handles a note from a node that has the user's key.
    pub(super) fn handle_device_note(&mut self, node: Incarnation, note: DeviceNote) {
        let core = &mut self.core;
        self.devices.look(core);
        match note {
            DeviceNote::Status(status) => {
                // The rosters say since when members are away, and whether they have left.
                for group in core.groups.joined().filter(|group| core.leader(*group).is_some()) {
                    self.sync.pull_again(core.now, Chat::Group(group), 0);
                }
                self.devices.handle_status(core, node, status);
                self.groups.handle_own_status(core);
                self.groups.tell_of_full_views(core);
            }
            DeviceNote::StatusWanted => self.devices.repeat_status(core, node),
            DeviceNote::Choices(choices) => {
                for dated in choices {
                    self.merge_choice(dated);
                }
            }
            DeviceNote::Group(choice) => self.merge_group(*choice),
            DeviceNote::Removed(choice) => self.take_removal(&choice),
            DeviceNote::Returned(identity, end) => core.note_return(&identity, end),
            DeviceNote::Receipt(name, key, id) => {
                let by = core.people.name_of(name, key);
                self.private.handle_receipt(core, by, id);
            }
            DeviceNote::Yields(yields) => core.devices.note_yields(node, yields),
            DeviceNote::PlaceWanted(id) => core.handle_place_wanted(node, id),
            DeviceNote::People(facts) => {
                core.update_people(|people| facts.into_iter().for_each(|it| people.adopt(it)))
            }
            DeviceNote::Reserved(never) => match never {},
            DeviceNote::DeliveredTo(id, name, key, range) => {
                // Two members of one name who have never been here would otherwise share a handle.
                core.update_people(|people| people.know(name, key));
                self.take_receipt(id, self.core.people.name_of(name, key), range);
            }
            DeviceNote::Subscribers(id, subscribers) => {
                let Some(group) = core.groups.with_id(id) else { return };
                match core.leader(group).map(|leader| leader.incarnation) {
                    None => self.keeper.add_subscribers(core, group, &subscribers),
                    Some(leader) if leader == node => {
                        self.keeper.adopt_subscribers(core, group, &subscribers)
                    }
                    Some(_) => {}
                }
            }
            DeviceNote::Erased(chat, dates, runs) => {
                self.follow_erasure(&chat, &Erasure::new(runs, dates, None))
            }
            DeviceNote::ErasedGroup(identity, dates) => {
                self.follow_dated_erasure(&SharedChat::Group(identity), dates)
            }
            DeviceNote::ErasedPrivate(name, key, dates) => {
                self.follow_dated_erasure(&SharedChat::Private(name, key), dates);
            }
            DeviceNote::UnsharedWanted => self.name_unshared(node),
            DeviceNote::Unshared(names) => self.files.handle_unshared(core, node, &names),
            DeviceNote::Pair(..) | DeviceNote::Asked | DeviceNote::Welcome(_) | DeviceNote::Refused => {}
        }
    }

    /// Tells another computer of the user what it does not get from this one.
    fn name_unshared(&mut self, node: Incarnation) {
        let core = &mut self.core;
        let Some(own) = core.devices.nodes.get(&node).map(|own| own.node.clone()) else { return };
        let names = core.screen_names();
        // A visitor's node must not run twice, so it is never copied.
        let visitors = core.own_visitors().into_iter();
        let mut unshared = Vec::from_iter(visitors.map(|user| format!("your visitor {}", names.name(user))));
        if self.files.room().opened > 0 {
            unshared.push("the files that you have opened".to_owned());
        }
        if self.files.room().stray > 0 {
            unshared.push("the files without a message".to_owned());
        }
        for (chat, highest) in core.sort_times.conversations() {
            let is_erased = core.intake.erasures.get(&chat).is_some_and(|it| it.dates.sort_time >= highest);
            if !is_erased && !self.sync.shares(chat, node) {
                let name = match chat {
                    Chat::Group(group) => {
                        names.title(group).map_or_else(|| group.to_string(), |it| it.to_string())
                    }
                    Chat::User(user) => names.name(user).to_string(),
                };
                unshared.push(name);
            }
        }
        let note = DeviceNote::Unshared(unshared.into_iter().take(UNSHARED_MAX).collect());
        _ = core.send_private(&own, note.encode());
    }

    /// Notes that a member has got this node's messages from another computer of the user.
    fn take_receipt(&mut self, id: GroupId, user: UserName, range: MessageRange) {
        let core = &mut self.core;
        if range.sender.incarnation == core.endpoint.incarnation()
            && let Some(group) = core.rosters.with_id(id)
        {
            core.record_receipt(Chat::Group(group), user, range, Receipt::Delivered);
            self.keeper.settle(core, group, user, range);
        }
    }

    pub(super) fn merge_choice(&mut self, dated: DatedChoice) {
        if let Some(choice) = self.devices.choices.merge(&mut self.core, dated) {
            self.adopt(choice);
        }
    }

    /// Tells the user that she was removed from a group, unless she has joined it again since.
    fn take_removal(&mut self, GroupChoice { at, conversation: theirs, .. }: &GroupChoice) {
        let core = &mut self.core;
        if let Some(group) = core.find_conversation(|own| own.identity.is_same(&theirs.identity))
            && core.returns_to(group)
            && self.devices.choices.date_of(group) < *at
        {
            self.facts.note_expelled(core, group);
        }
    }

    /// Takes a decision about a group, which may have another handle here, or none yet.
    fn merge_group(&mut self, GroupChoice { at, handle, conversation: theirs, order }: GroupChoice) {
        let core = &mut self.core;
        let place = order.map(|order| (order, theirs.identity.key));
        let continues = |later: &Conversation, earlier: &Conversation| {
            later.predecessor.as_ref().is_some_and(|predecessor| predecessor.is_same(&earlier.identity))
        };
        let same = core.find_conversation(|own| own.identity.is_same(&theirs.identity));
        if let Some(group) = same.or_else(|| core.find_conversation(|own| continues(&theirs, own))) {
            if !core.is_in_use(group) {
                core.endpoint.set_public_name(group, theirs.identity.name);
            }
            return self.merge_choice(DatedChoice { at, choice: Choice::Group(group, place) });
        }
        if let Some(group) = core.find_conversation(|own| continues(own, &theirs)) {
            // The other computer has not followed yet, but it may have left.
            if place.is_none() {
                self.merge_choice(DatedChoice { at, choice: Choice::Group(group, None) });
            }
        } else if place.is_some() && !core.phase.is_over() {
            let is_taken = core.returns_to(handle) || core.groups.get(handle).is_some();
            let group = if is_taken { core.free_handle(theirs.identity.name) } else { handle };
            core.assign_handle(group, theirs.identity.name);
            self.devices.choices.expect(DatedChoice { at, choice: Choice::Group(group, place) });
            self.adopt(Choice::Group(group, place));
        }
    }

    pub(super) fn adopt(&mut self, choice: Choice) {
        let core = &mut self.core;
        match choice {
            _ if core.phase.is_over() => {}
            Choice::Group(group, Some((order, key))) => self.adopt_group(group, order, key),
            Choice::Group(group, None) if core.returns_to(group) => match core.groups.get(group) {
                // The members keep this computer out, so a departure after the join would come when the user is back.
                Some(GroupState::Asking(_) | GroupState::Joining { .. }) => {
                    self.groups.leave_on_request(core, None, group);
                }
                _ => self.act_on(None, Some(group), GroupAction::Leave),
            },
            Choice::Group(_, None) => {}
            Choice::Keep(group, is_on) => {
                self.devices.choices.choose(core, choice);
                if !is_on && core.is_subscribed(group) {
                    self.keeper.set_own(core, group, None);
                }
            }
            Choice::Block(name, key, is_on) => {
                self.set_blocked(None, self.core.people.name_of(name, key), key, is_on)
            }
            Choice::Verified(..) => {}
            Choice::Nick(name) => self.set_nick(None, name),
        }
    }

    /// Joins a group, or follows it to a new founder. An open one of another order is left first, which leads here again.
    fn adopt_group(&mut self, group: GroupName, order: Order, key: Option<GroupKey>) {
        let core = &mut self.core;
        if core.returns_to(group) {
            let Some(key) = key else { return self.act_on(None, Some(group), GroupAction::Leave) };
            self.devices.choices.forget_expected(group);
            // The charter decides among its keys.
            if !self.facts.is_of_charter(group, key) && core.secrets.key(group) != Some(key) {
                self.facts.replace_key(core, group, (key, order), core.me, BTreeMap::new());
                core.rosters.await_first(group);
            }
        } else if core.groups.get(group).is_none() {
            core.secrets.set(group, key, order);
            if self.groups.current_chat().is_none() {
                self.groups.choose(core, None, group);
            }
            self.groups.join(core, group, JoinIntent::new(None, Some(order)));
        }
    }
}
