//! Follows what another computer of the user reports, and the decisions that the user has made there.

use decury::base::id::{GroupName, Incarnation};
use decury::identity::GroupKey;
use decury::order::Order;

use super::waiting_lines::GroupAction;
use crate::model::Chat;
use crate::model::choice::Choice;
use crate::model::payload::device::DeviceNote;
use crate::model::rows::Receipt;
use crate::session::Session;
use crate::session::context::JoinIntent;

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
            }
            DeviceNote::Choices(choices) => {
                for dated in choices {
                    if let Some(choice) = self.devices.choices.merge(&mut self.core, dated) {
                        self.adopt(choice);
                    }
                }
            }
            DeviceNote::Delivered(id, user, range) => {
                let is_own = range.sender.incarnation == core.endpoint.incarnation();
                if let Some(group) = core.groups.with_id(id).filter(|_| is_own) {
                    core.record_receipt(Chat::Group(group), user, range, Receipt::Delivered);
                    self.keeper.settle(core, group, user, range);
                }
            }
            DeviceNote::Subscribers(id, subscribers) => {
                let leads = |group: &GroupName| core.leader(*group).is_some_and(|it| it.incarnation == node);
                if let Some(group) = core.groups.with_id(id).filter(leads) {
                    self.keeper.adopt_subscribers(core, group, &subscribers);
                }
            }
            DeviceNote::Pair(..) | DeviceNote::Asked | DeviceNote::Welcome(_) | DeviceNote::Refused => {}
        }
    }

    pub(super) fn adopt(&mut self, choice: Choice) {
        let core = &mut self.core;
        match choice {
            _ if core.phase.is_over() => {}
            Choice::Group(group, Some((order, key))) => self.adopt_group(group, order, key),
            Choice::Group(group, None) if core.returns_to(group) => {
                self.act_on(None, Some(group), GroupAction::Leave);
            }
            Choice::Group(_, None) => {}
            Choice::Keep(group, is_on) => {
                self.devices.choices.choose(core, choice);
                if !is_on && core.is_subscribed(group) {
                    self.keeper.set_own(core, group, None);
                }
            }
            Choice::Block(name, key, is_on) => core.set_blocked(None, core.name_of(name, key), key, is_on),
            Choice::Verified(name, key) => {
                if let Some(marked) = core.trust(None, core.name_of(name, key), key) {
                    self.rename(marked);
                }
            }
            Choice::Nick(name) => core.set_nick(None, name),
        }
    }

    /// Joins a group. Another one of its name is left first, and the end of that leads here again.
    fn adopt_group(&mut self, group: GroupName, order: Order, key: Option<GroupKey>) {
        let core = &mut self.core;
        if core.returns_to(group) {
            // The charter decides among its keys.
            if key.is_some_and(|key| self.facts.is_of_charter(group, key)) {
                self.devices.choices.forget_expected(group);
            } else {
                self.act_on(None, Some(group), GroupAction::Leave);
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
