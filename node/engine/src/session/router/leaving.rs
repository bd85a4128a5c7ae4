//! Leaves a group for good, and takes in the departures of others.

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, UserName};
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::times::Times;

use super::waiting_lines::GroupAction;
use crate::session::Session;

/// How long before a member was last seen its departure may be dated, in microseconds: an hour. It has come back otherwise.
const SEEN_AFTER_MAX: u64 = 3_600 * 1_000_000;

impl Session {
    /// Leaves a group, by default the current one. A person who is its last admin is first asked for a successor.
    pub(super) fn leave(&mut self, re: Option<u64>, group: Option<GroupName>) {
        let core = &mut self.core;
        let Some(group) = self.groups.target(core, re, group) else { return };
        let is_person = self.is_aside || !core.config.input_can_wait;
        if is_person
            && !self.departures.is_asked(group)
            && let [(key, name), others @ ..] = &self.facts.heirs(core, group)[..]
            && !others.is_empty()
        {
            let others = others.iter().map(|&(key, name)| core.name_of(name, key)).collect();
            return self.departures.ask(core, re, group, core.name_of(*name, *key), others);
        }
        self.act_on(re, Some(group), GroupAction::Leave);
    }

    /// Leaves a group that this node is in. Those who are away hear of it later, by any route.
    pub(super) fn depart(&mut self, re: Option<u64>, group: GroupName) {
        let core = &mut self.core;
        self.keeper.withdraw_subscription(core, group);
        self.sync.announce_leave(core, group);
        if !self.facts.is_expelled(group) {
            self.facts.hand_over(core, group);
            self.departures.begin(core, group);
            // Release 0.1.0 and the library would show the message.
            let has_card = |key| core.people.get(key).is_some_and(|person| person.has_card);
            let is_hidden = core.rosters.entries(group).all(|(key, entry)| !entry.has_left || has_card(key));
            if is_hidden && core.outside_view(group).next().is_some() {
                _ = core.endpoint.send(core.now, group, group_codec::encode_extra(&Extra::Departure));
            }
        }
        self.groups.leave_on_request(core, re, group);
    }

    /// Handles a message of a group, which may be a departure.
    pub(super) fn follow_departure(&mut self, group: GroupName, message: &StoredMessage, times: Times) {
        if !message.proven || group_codec::extra(&message.payload) != Some(Extra::Departure) {
            return;
        }
        let core = &mut self.core;
        let author =
            core.rosters.entries(group).find(|(key, entry)| core.name_of(entry.name, *key) == message.from);
        let at = times.sort_time.unwrap_or_default();
        if let Some((key, _)) = author.filter(|(_, entry)| entry.seen <= at.saturating_add(SEEN_AFTER_MAX)) {
            core.note_departure(group, key, Some(message.id.sender), at);
        }
    }

    /// Handles the note of a member who has left the group that had these ids.
    pub(super) fn handle_farewell(&mut self, from: UserName, key: UserKey, ids: &[GroupId], words: &Bytes) {
        let Some(group) = self.core.group_with(ids, key) else {
            return log::info!("dropped a farewell of {from}: it is for none of the user's groups");
        };
        match StoredMessage::decode_all(words) {
            Some(messages) if messages.is_empty() => {}
            Some(messages) if messages.iter().all(|message| message.from == from.unmarked()) => {
                self.group_mail.take_last_words(group, messages);
            }
            _ => log::warn!("dropped the last words of {from}: they are malformed, or another user's"),
        }
        self.core.note_departure(group, key, None, 0);
    }
}
