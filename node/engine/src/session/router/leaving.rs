//! Leaves a group for good, and takes in the departures of others.
//!
//! Ann sends each member those of her last messages that the member may read. She also posts a hidden group message, so that sync
//! spreads the news. If Bob gets it when she has rejoined his view, he ignores it, unless that view ends within a minute.

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, Incarnation, UserName};
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::Login;
use decury_model::groups::presence::Presence;
use decury_model::messages::times::Times;
use decury_model::payload::extra::Extra;
use decury_model::payload::group_codec;
use decury_model::people::choice::{Choice, DatedChoice};

use super::waiting_lines::GroupAction;
use crate::session::Session;
use crate::session::context::{Access, LASTING};
use crate::session::facts::send_presence;

/// How long before a member was last seen its departure may be dated, in microseconds: an hour. It has come back otherwise.
const SEEN_AFTER_MAX: u64 = 3_600 * 1_000_000;
/// How far in the future the user's own return may be dated. A later date stems from a wrong clock, and would hide messages.
const RETURN_AHEAD_MAX: u64 = 3_600 * 1_000_000;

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
            let others = others.iter().map(|&(key, name)| core.people.name_of(name, key)).collect();
            return self.departures.ask(core, re, group, core.people.name_of(*name, *key), others);
        }
        self.act_on(re, Some(group), GroupAction::Leave);
    }

    /// Leaves a group that this node is in. Those who are away hear of it later, by any route.
    pub(super) fn depart(&mut self, re: Option<u64>, group: GroupName) {
        let core = &mut self.core;
        self.keeper.withdraw_subscription(core, group);
        if !self.facts.is_expelled(group) {
            self.sync.announce_leave(core, group);
            self.facts.hand_over(core, group);
            self.departures.begin(core, group);
            // A program of the library would show the message.
            let has_card = |key| core.people.get(key).is_some_and(|person| person.has_card);
            let is_hidden = core.members(group, |member| !member.is_expected()).all(|(key, _)| has_card(key));
            if is_hidden && core.outside_view(group).next().is_some() {
                core.send_last_word(group, group_codec::encode_extra(&Extra::Departure));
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
        let author = core
            .rosters
            .entries(group)
            .find(|(key, entry)| core.people.name_of(entry.name, *key) == message.from);
        let at = times.sort_time.unwrap_or_default();
        let is_of_former_stay = core.endpoint.correspondent(group, message.id.sender).is_none();
        let author = author.filter(|(key, _)| !(is_of_former_stay && self.facts.is_back(group, *key)));
        if let Some((key, _)) = author.filter(|(_, entry)| entry.seen <= at.saturating_add(SEEN_AFTER_MAX)) {
            core.note_departure(group, key, Some(message.id.sender), at);
        }
    }

    /// Handles the note of a member who has left the group that had these ids.
    pub(super) fn handle_farewell(
        &mut self,
        from: UserName,
        key: UserKey,
        ids: &[GroupId],
        words: &Bytes,
        presence: Option<Presence>,
    ) {
        let Some(group) = self.core.group_with(ids, key) else {
            return log::info!("dropped a farewell of {from}: it is for none of the user's groups");
        };
        let is_claim = self.core.people.is_successor(key) && !self.core.people.is_accepted(key);
        let lacks_key = matches!(self.core.member(group, key).access, Access::Excluded | Access::Unknown);
        if is_claim && lacks_key {
            return log::info!("dropped a farewell of {from}: its key only claims to be a member's");
        }
        match StoredMessage::decode_all(words) {
            Some(messages) if messages.is_empty() => {}
            Some(messages) if messages.iter().all(|message| Login::from(from).is_of(message.from)) => {
                self.group_mail.take_last_words(group, messages);
            }
            _ => log::warn!("dropped the last words of {from}: they are malformed, or another user's"),
        }
        if let Some(presence) = presence.filter(|presence| presence.user == key) {
            self.facts.take_presence(&mut self.core, group, presence);
            if self.facts.is_back(group, key) {
                return;
            }
        }
        self.core.note_departure(group, key, None, 0);
    }

    /// Handles a presence, which proves itself. `node` has sent it if that waits for this user's answer.
    pub(super) fn handle_presence(&mut self, node: Option<Incarnation>, ids: &[GroupId], presence: Presence) {
        if presence.user == self.core.me {
            self.handle_own_presence(node, ids, &presence);
        } else if let Some(group) = self.facts.group_of(&self.core, ids, presence.user) {
            self.facts.take_presence(&mut self.core, group, presence);
        }
    }

    /// Handles what the user has signed, perhaps on another computer.
    fn handle_own_presence(&mut self, node: Option<Incarnation>, ids: &[GroupId], presence: &Presence) {
        let (core, Some(&id)) = (&self.core, ids.first()) else { return };
        let returned = core.rosters.groups().find(|group| self.facts.has_had_id(core, *group, id));
        let Some(group) = returned.or_else(|| core.groups.entering(id)) else { return };
        match presence.is_in {
            _ if !presence.is_genuine() => {}
            true => self.handle_own_return(group, presence.at),
            false => self.handle_own_departure(node, (group, id), presence),
        }
    }

    /// Notes the absence before a return of this date, unless this computer knows of that return.
    fn handle_own_return(&mut self, group: GroupName, at: u64) {
        let core = &mut self.core;
        let is_known = core.absence_end(group).is_some() && self.devices.choices.is_as_late(group, at);
        if !is_known && at <= core.time_of_day().saturating_add(RETURN_AHEAD_MAX) {
            core.prolong_absence(group, at);
        }
    }

    /// Leaves a group that the user has left on another computer, or tells a member that the user has joined it since.
    fn handle_own_departure(
        &mut self,
        node: Option<Incarnation>,
        (group, id): (GroupName, GroupId),
        presence: &Presence,
    ) {
        let core = &self.core;
        if presence.group == id || self.facts.has_had_id(core, group, presence.group) {
            self.merge_choice(DatedChoice { at: presence.at, choice: Choice::Group(group, None) });
        }
        let (core, choices) = (&mut self.core, &self.devices.choices);
        let is_leaving =
            choices.expected_of(group) == Some(Choice::Group(group, None)) || core.groups.is_leaving(group);
        if is_leaving {
            return;
        }
        // Her return goes by this member's clock, which is known after a round trip. He repeats his question.
        if node.is_some_and(|node| core.endpoint.time_of_day_at(core.now, node).is_none()) {
            return;
        }
        // She has returned before, or on another computer, or does so now.
        let returned_at = match core.returns_to(group) {
            true => Some(choices.date_of(group)),
            false => choices.joined_elsewhere_at(group),
        };
        if core.absence_end(group) <= Some(presence.at) {
            core.prolong_absence(group, returned_at.map_or(LASTING, |at| at.min(core.time_of_day())));
        }
        // A computer that has slept through it all takes this date for the end of her absence.
        let date = core.by_slowest_clock(group, node, returned_at.unwrap_or(core.time_of_day()));
        let end = core.absence_end(group).filter(|end| *end > presence.at).unwrap_or(LASTING);
        let at = date.min(end).max(presence.at.saturating_add(1));
        let back = Presence::signed(core.letters.user(), id, at, true);
        let members =
            core.view(group).into_iter().flat_map(|view| view.members).map(|member| member.id.incarnation);
        for node in node.map_or_else(|| Vec::from_iter(members), |node| vec![node]) {
            if core.is_messenger(node) {
                send_presence(core, node, id, back.clone());
            }
        }
    }
}
